/** Sets and removes client quotas. The changes of one entity succeed or fail together. */
import { OttlaError } from "../../../model/errors.ts";
import { checkName, SECURITY_LIMITS } from "../../../security/limits.ts";
import {
  CLIENT_QUOTA_KEYS,
  IP_QUOTA_KEYS,
  QUOTA_ENTITY_FIELDS,
  type QuotaEntity,
  type QuotaKey,
  quotaEntityKey,
} from "../../../security/quota/entity.ts";
import type { MetadataImage } from "../../image.ts";
import type { ClientQuotaRecord } from "../../records.ts";
import { type ChangeOutcomes, changeOutcomes, type QuotaChange } from "../../security-commands.ts";
import * as is from "../../shapes.ts";
import { type Decision, itemErrorOf } from "../decision.ts";

/** The largest value of the keys that take integers, which are a Long or an Int in Kafka. */
const INTEGER_MAX: Partial<Record<QuotaKey, number>> = {
  producer_byte_rate: 2 ** 63,
  consumer_byte_rate: 2 ** 63,
  connection_creation_rate: 2 ** 31 - 1,
};

const entityName = is.optional(is.nullable(is.kafkaString));
const CHANGE: is.Shape<QuotaChange> = is.object({
  entity: is.object({ user: entityName, clientId: entityName, ip: entityName }),
  operations: is.list(is.object({ key: is.kafkaString, value: is.nullable(is.finite) }), 100),
});

export const ALTER_CLIENT_QUOTAS = is.object({
  entries: is.list(CHANGE, SECURITY_LIMITS.itemsPerRequestCount),
  validateOnly: is.boolean,
});

export function decideAlterClientQuotas(
  image: MetadataImage,
  request: is.Of<typeof ALTER_CLIENT_QUOTAS>,
): Decision<ChangeOutcomes> {
  const records: ClientQuotaRecord[] = [];
  const seen = new Set<string>();
  let entitiesCount = image.clientQuotas.size;
  const unchanged: number[] = [];
  const errors = request.entries.map((change, at) =>
    itemErrorOf(() => {
      checkEntity(change.entity);
      const id = quotaEntityKey(change.entity);
      if (seen.has(id)) throw invalid("entity", `the entity ${id} is listed more than once`);
      seen.add(id);
      const existing = image.clientQuotas.get(id);
      const changed = recordsOf(change).filter(
        ({ key, value }) => value !== (existing?.values[key] ?? null),
      );
      if (existing === undefined && changed.length > 0) {
        if (entitiesCount >= SECURITY_LIMITS.quotaEntitiesCount) {
          const message = `the cluster has quotas for ${SECURITY_LIMITS.quotaEntitiesCount} entities, which is the limit; use default entities`;
          throw new OttlaError("POLICY_VIOLATION", message);
        }
        entitiesCount++;
      }
      if (changed.length === 0) unchanged.push(at);
      records.push(...changed);
    }),
  );
  return { records: request.validateOnly ? [] : records, reply: changeOutcomes(errors, unchanged) };
}

function checkEntity(entity: QuotaEntity): void {
  const fields = QUOTA_ENTITY_FIELDS.filter((field) => entity[field] !== undefined);
  if (fields.length === 0) throw invalid("entity", "the entity needs a user, a client id or an ip");
  if (entity.ip !== undefined && fields.length > 1) {
    throw invalid("entity", "an ip cannot be combined with a user or a client id");
  }
  for (const field of fields) {
    const name = entity[field];
    if (typeof name === "string") checkName(field, name, "INVALID_REQUEST");
  }
}

function recordsOf({ entity, operations }: QuotaChange): ClientQuotaRecord[] {
  const keys: readonly QuotaKey[] = entity.ip === undefined ? CLIENT_QUOTA_KEYS : IP_QUOTA_KEYS;
  const seen = new Set<QuotaKey>();
  return operations.map(({ key: name, value }) => {
    const key = keys.find((each) => each === name);
    if (key === undefined) {
      throw invalid("key", `the quota is ${JSON.stringify(name)}; expected ${keys.join(", ")}`);
    }
    if (seen.has(key)) throw invalid(key, `${key} is listed more than once`);
    seen.add(key);
    if (value !== null) checkValue(key, value);
    return { type: "client-quota", entity, key, value };
  });
}

function checkValue(key: QuotaKey, value: number): void {
  if (value <= 0) throw invalid(key, `${key} is ${value}; expected a number above 0`);
  const most = INTEGER_MAX[key];
  if (most !== undefined && (!Number.isInteger(value) || value > most)) {
    throw invalid(key, `${key} is ${value}; expected an integer from 1 to ${most}`);
  }
}

function invalid(field: string, message: string): OttlaError {
  return new OttlaError("INVALID_REQUEST", message, { field });
}
