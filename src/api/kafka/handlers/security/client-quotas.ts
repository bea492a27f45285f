/** DescribeClientQuotas and AlterClientQuotas (KIP-546). */
import type { Requests, ResponseInputs } from "../../../../core/kafka-wire/messages.ts";
import type { QuotaChange } from "../../../../core/metadata/security-commands.ts";
import { OttlaError } from "../../../../core/model/errors.ts";
import { LIMITS } from "../../../../core/model/limits.ts";
import {
  QUOTA_ENTITY_FIELDS,
  type QuotaEntityField,
  type QuotaFilter,
} from "../../../../core/security/quota/entity.ts";
import type { RequestContext } from "../../handler.ts";
import { errorFields, invalidRequest, refusalOf } from "../common/admin-requests.ts";
import { askForValid } from "../common/valid-items.ts";

const ENTITY_TYPES: Readonly<Record<QuotaEntityField, string>> = {
  user: "user",
  clientId: "client-id",
  ip: "ip",
};
const MATCH_EXACT = 0;
const MATCH_DEFAULT = 1;
const MATCH_ANY = 2;

export function describeClientQuotas(
  request: Requests["DescribeClientQuotas"],
  { broker }: RequestContext,
): ResponseInputs["DescribeClientQuotas"] {
  try {
    const entries = broker.describeClientQuotas(filterOf(request)).map(({ entity, values }) => ({
      entity: QUOTA_ENTITY_FIELDS.flatMap((field) => {
        const entityName = entity[field];
        return entityName === undefined ? [] : [{ entityType: ENTITY_TYPES[field], entityName }];
      }),
      values: Object.entries(values).map(([key, value]) => ({ key, value })),
    }));
    return { ...errorFields(null), entries };
  } catch (thrown) {
    return { ...errorFields(refusalOf(thrown)), entries: null };
  }
}

export async function alterClientQuotas(
  request: Requests["AlterClientQuotas"],
  { broker }: RequestContext,
): Promise<ResponseInputs["AlterClientQuotas"]> {
  const { validateOnly } = request;
  const errors = await askForValid(
    request.entries,
    changeOf,
    (error) => error,
    async (entries) =>
      (
        await broker.controller(
          "alter-client-quotas",
          { entries, validateOnly },
          LIMITS.kafkaAdminWaitMs,
        )
      ).errors,
  );
  return {
    entries: request.entries.map(({ entity }, index) => ({
      ...errorFields(errors[index]),
      entity,
    })),
  };
}

function fieldOf(
  entityType: string,
  seen: object,
  unknown: "INVALID_REQUEST" | "UNSUPPORTED_VERSION",
): QuotaEntityField {
  const field = QUOTA_ENTITY_FIELDS.find((each) => ENTITY_TYPES[each] === entityType);
  if (field === undefined) {
    const message = `entity_type is ${JSON.stringify(entityType.slice(0, 100))}; expected user, client-id or ip`;
    throw new OttlaError(entityType === "" ? "INVALID_REQUEST" : unknown, message);
  }
  if (field in seen) throw invalidRequest(`the entity type ${entityType} is listed more than once`);
  return field;
}

function filterOf({ components, strict }: Requests["DescribeClientQuotas"]): QuotaFilter {
  const filter: { [Field in QuotaEntityField]?: QuotaFilter[Field] } = {};
  for (const { entityType, match, matchType } of components) {
    const field = fieldOf(entityType, filter, "UNSUPPORTED_VERSION");
    if (matchType < MATCH_EXACT || matchType > MATCH_ANY) {
      throw invalidRequest(
        `match_type is ${matchType}; expected 0 (exact), 1 (default) or 2 (any)`,
      );
    }
    if ((matchType === MATCH_EXACT) !== (match !== null)) {
      throw invalidRequest("match_type 0 (exact) needs a name to match, and the others take none");
    }
    filter[field] =
      matchType === MATCH_EXACT || matchType === MATCH_DEFAULT ? match : { any: true };
  }
  if ("ip" in filter && components.length > 1) {
    throw invalidRequest("an ip cannot be combined with a user or a client id");
  }
  return { ...filter, strict };
}

function changeOf(entry: Requests["AlterClientQuotas"]["entries"][number]): QuotaChange {
  const entity: { [Field in QuotaEntityField]?: string | null } = {};
  for (const { entityName, entityType } of entry.entity) {
    entity[fieldOf(entityType, entity, "INVALID_REQUEST")] = entityName;
  }
  const operations = entry.ops.map(({ key, remove, value }) => {
    if (remove) return { key, value: null };
    // JSON would turn these into null, which removes the quota.
    if (!Number.isFinite(value))
      throw invalidRequest(`value is ${value}; expected a finite number`);
    return { key, value };
  });
  return { entity, operations };
}
