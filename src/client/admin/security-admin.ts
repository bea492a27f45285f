/** ACLs, users and client quotas: the types of `Admin`'s methods, and their requests and results. */
import { OttlaError } from "../../core/model/errors.ts";
import {
  ACL_OPERATIONS,
  ACL_PERMISSIONS,
  type AclBinding,
  type AclOperation,
  type AclPermission,
  bindingOf,
  CLUSTER_RESOURCE_NAME,
  PATTERN_TYPES,
  type PatternType,
  RESOURCE_TYPES,
  type ResourceType,
  WILDCARD,
} from "../../core/security/acl/binding.ts";
import {
  type ClientQuota,
  QUOTA_ENTITY_FIELDS,
  type QuotaEntity,
  type QuotaKey,
} from "../../core/security/quota/entity.ts";
import type { ScramMechanism, UserDescription } from "../../core/security/scram-credential.ts";
import { checkObject, invalidArgument } from "../arguments.ts";
import type {
  AclMessage,
  CheckAccessRequest,
  CheckAccessResponse,
  ClientQuotaMessage,
  ExplainAclResponse,
  ItemResultMessage,
  QuotaChangeMessage,
  QuotaEntityMessage,
  UserMessage,
} from "../cluster/messages.ts";
import { throwIf } from "../errors.ts";
import {
  arrayOf,
  boolean,
  type Fields,
  object,
  oneOf,
  optional,
  recordOf,
  type Shape,
  string,
} from "../shapes.ts";

export type { AclBinding, AclOperation, ClientQuota, QuotaEntity, QuotaKey, UserDescription };
export type AclResourceType = ResourceType;

export interface NewAcl {
  /** Such as `User:alice` or `Group:shop`. `User:*` matches everyone. */
  readonly principal: string;
  readonly operation: AclOperation;
  readonly resourceType: AclResourceType;
  /** `*` matches every resource. Only the cluster needs no name. */
  readonly resourceName?: string | undefined;
  /** Default `literal`. */
  readonly patternType?: PatternType | undefined;
  /** An IP address. Default `*`, which is every host. */
  readonly host?: string | undefined;
  /** Default `allow`. */
  readonly permission?: AclPermission | undefined;
}

/** An absent field matches every value. */
export interface AclFilter {
  readonly principal?: string | undefined;
  readonly operation?: AclOperation | undefined;
  readonly resourceType?: AclResourceType | undefined;
  readonly resourceName?: string | undefined;
  /** `match` selects every pattern that applies to `resourceName`: literal, wildcard and prefixed. */
  readonly patternType?: PatternType | "match" | undefined;
  readonly host?: string | undefined;
  readonly permission?: AclPermission | undefined;
}

export interface AclQuestion {
  readonly principal: string;
  /** The groups of its token, without `Group:`. Default: the caller's for its own principal, else none. */
  readonly groups?: readonly string[] | undefined;
  readonly operation: AclOperation;
  readonly resourceType: AclResourceType;
  /** Only the cluster needs no name. */
  readonly resourceName?: string | undefined;
  /** The client's IP address. Without it, only ACLs for every host apply. */
  readonly host?: string | undefined;
}

export interface AclExplanation {
  readonly allowed: boolean;
  /** `no-acl`: the resource has no ACL. `no-match`: none of its ACLs applies. */
  readonly reason: "acl" | "super-user" | "no-acl" | "no-match" | "protected" | "no-authorizer";
  /** The reason in words. */
  readonly rule: string;
  /** The deciding rule, if the reason is `acl`. */
  readonly acl: AclBinding | null;
  /** The groups that the decision counted. Absent if there were none. */
  readonly groups?: readonly string[];
}

export interface CallerDescription {
  /** Such as `User:alice`. Without a login it is `User:ANONYMOUS`. */
  readonly principal: string;
  /** The token's groups, sorted, without `Group:`. */
  readonly groups: readonly string[];
  /** The token's `sub` claim. */
  readonly subject: string | null;
  readonly isSuperUser: boolean;
  /** Whether the broker applies the ACLs of groups: it has an authorizer and a groups claim. */
  readonly groupsEnabled: boolean;
  /** The client's IP address, as ACLs see it. */
  readonly host: string;
  /** False without an authorizer, and with `authorizer.mode=audit`. */
  readonly aclsEnforced: boolean;
}

export interface QuotaAlteration {
  readonly entity: QuotaEntity;
  /** Null removes a quota. Quotas that are not named stay as they are. */
  readonly values: { readonly [Key in QuotaKey]?: number | null | undefined };
}

/** Selects the entities that have these names. Null is the default entity. */
export interface QuotaFilter extends QuotaEntity {
  /** Leaves out entities that have a field which the filter lacks. Default false. */
  readonly strict?: boolean | undefined;
}

/** What a change of one ACL, user, quota or limit did. */
export interface AccessChange {
  /** False if the cluster was already as requested. */
  readonly changed: boolean;
  /** Why the item does not have the effect that it seems to have, such as a Deny for a super user. */
  readonly warnings: readonly string[];
}

/** What `checkAccess` checks. */
export interface AccessPlan {
  readonly acls?: readonly NewAcl[] | undefined;
  /** The users that would get a password. */
  readonly users?: readonly string[] | undefined;
  readonly quotas?: readonly QuotaAlteration[] | undefined;
}

/** For each item of the plan, in its order: why the broker would refuse it, or its warnings. */
export type AccessFindings = Readonly<
  Record<
    keyof AccessPlan,
    readonly { readonly refusal: string | null; readonly warnings: readonly string[] }[]
  >
>;

/** Refuses unknown keys, because ignoring a misspelled one would widen an ACL or a deletion. */
export function exactObject<Value>(fields: Fields<Value>): Shape<Value> {
  const parse = object(fields);
  return (value, field) => {
    const parsed = parse(value, field);
    const unknown = Object.keys(value as object).find((key) => !Object.hasOwn(fields, key));
    if (unknown === undefined) return parsed;
    throw invalidArgument(`a key of ${field}`, unknown, Object.keys(fields).join(", "));
  };
}

const QUESTION: Fields<Omit<AclQuestion, "groups">> = {
  principal: string,
  operation: oneOf(...ACL_OPERATIONS),
  resourceType: oneOf(...RESOURCE_TYPES),
  resourceName: optional(string),
  host: optional(string),
};
const question = exactObject<AclQuestion>({ ...QUESTION, groups: optional(arrayOf(string)) });
const newAcl = exactObject<NewAcl>({
  ...QUESTION,
  patternType: optional(oneOf(...PATTERN_TYPES)),
  permission: optional(oneOf(...ACL_PERMISSIONS)),
});

function resourceNameOf({ resourceName, resourceType }: AclQuestion, field: string): string {
  if (resourceType === "cluster") return resourceName ?? CLUSTER_RESOURCE_NAME;
  return string(resourceName, `${field}.resourceName`);
}

export const newAcls: Shape<readonly AclBinding[]> = arrayOf((value, field) => {
  const acl = newAcl(value, field);
  const { host = WILDCARD, patternType = "literal", permission = "allow" } = acl;
  return { ...acl, resourceName: resourceNameOf(acl, field), host, patternType, permission };
});

export function aclQuestion(
  value: unknown,
  field: string,
): AclQuestion & {
  host: string;
  resourceName: string;
  groups: readonly string[];
  withoutGroups: boolean;
} {
  const parsed = question(value, field);
  return {
    ...parsed,
    groups: parsed.groups ?? [],
    withoutGroups: parsed.groups?.length === 0,
    host: parsed.host ?? "",
    resourceName: resourceNameOf(parsed, field),
  };
}

export const aclFilter: Shape<AclFilter> = exactObject<AclFilter>({
  principal: optional(string),
  operation: optional(oneOf(...ACL_OPERATIONS)),
  resourceType: optional(oneOf(...RESOURCE_TYPES)),
  resourceName: optional(string),
  patternType: optional(oneOf(...PATTERN_TYPES, "match")),
  host: optional(string),
  permission: optional(oneOf(...ACL_PERMISSIONS)),
});
export const aclFilters: Shape<readonly AclFilter[]> = arrayOf(aclFilter);

/** The error does not quote the value. */
export const password: Shape<string> = (value, field) => {
  if (typeof value === "string" && value !== "") return value;
  throw new OttlaError("INVALID_ARGUMENT", `${field} must be a string that is not empty`, {
    field,
  });
};

const entityName: Shape<string | null | undefined> = (value, field) => {
  if (value === undefined || value === null || (typeof value === "string" && value !== ""))
    return value;
  throw invalidArgument(field, value, "a name, or null for the default entity");
};
const ENTITY: Fields<QuotaEntity> = { user: entityName, clientId: entityName, ip: entityName };
const entity = exactObject(ENTITY);
const filter = exactObject<QuotaFilter>({ ...ENTITY, strict: optional(boolean) });
const quotaValues = recordOf((value, field) => {
  if (value === null || Number.isFinite(value)) return value as number | null;
  throw invalidArgument(field, value, "a number, or null to remove the quota");
});

/** On the wire the default entity has an empty name, and null is an absent field. */
function entityMessage({ clientId, ip, user }: QuotaEntity): QuotaEntityMessage {
  const name = (value: string | null | undefined): string | null =>
    value === null ? "" : (value ?? null);
  return { user: name(user), clientId: name(clientId), ip: name(ip) };
}

export const quotaChanges: Shape<readonly QuotaChangeMessage[]> = arrayOf((value, field) => {
  checkObject(field, value, "an object with entity, values");
  const given = value as QuotaAlteration;
  const values = Object.entries(quotaValues(given.values, `${field}.values`));
  return {
    entity: entityMessage(entity(given.entity, `${field}.entity`)),
    set: values.flatMap(([key, number]) => (number === null ? [] : [{ key, value: number }])),
    remove: values.flatMap(([key, number]) => (number === null ? [key] : [])),
  };
});

export function quotaFilter(
  value: unknown,
  field: string,
): { filter: QuotaEntityMessage; strict: boolean } {
  const parsed = filter(value, field);
  return { filter: entityMessage(parsed), strict: parsed.strict ?? false };
}

export function accessPlan(value: unknown, field: string): CheckAccessRequest {
  const plan = exactObject<Partial<CheckAccessRequest>>({
    acls: optional(newAcls),
    users: optional(arrayOf(string)),
    quotas: optional(quotaChanges),
  })(value, field);
  return { acls: plan.acls ?? [], users: plan.users ?? [], quotas: plan.quotas ?? [] };
}

const UNCHECKED = "the broker runs an older release, which does not check that this has an effect";

/** Without a response, the broker lacks the call. */
export function accessFindings(
  request: CheckAccessRequest,
  response: CheckAccessResponse | undefined,
): AccessFindings {
  const of = (list: keyof AccessPlan): AccessFindings["acls"] =>
    response?.[list].map(({ error, warnings }) => ({
      refusal: error?.message ?? null,
      warnings,
    })) ?? request[list].map(() => ({ refusal: null, warnings: [UNCHECKED] }));
  return { acls: of("acls"), users: of("users"), quotas: of("quotas") };
}

export function accessChange(result: ItemResultMessage | null): AccessChange {
  const { changed = null, warnings = [] } = result ?? {};
  return changed === null ? { changed: true, warnings: [UNCHECKED] } : { changed, warnings };
}

export function describedAcl(message: AclMessage): AclBinding {
  return bindingOf(message as AclBinding);
}

export function explanation(response: ExplainAclResponse): AclExplanation {
  const { acl, allowed, groups, reason, rule } = response;
  return {
    ...(groups.length > 0 && { groups }),
    allowed,
    rule,
    reason: reason as AclExplanation["reason"],
    acl: acl && describedAcl(acl),
  };
}

export function describedUser({ credentials, name }: UserMessage): UserDescription {
  return {
    name,
    credentials: credentials.map(({ iterations, mechanism }) => ({
      mechanism: mechanism as ScramMechanism,
      iterations,
    })),
  };
}

export function describedQuota(message: ClientQuotaMessage): ClientQuota {
  const names = QUOTA_ENTITY_FIELDS.flatMap((field) => {
    const name = message.entity?.[field] ?? null;
    return name === null ? [] : [[field, name === "" ? null : name]];
  });
  return {
    entity: Object.fromEntries(names),
    values: Object.fromEntries(message.values.map(({ key, value }) => [key, value])),
  };
}

/** Throws the first item's error. If there are several items, it names the item's position. */
export function throwFirstResult(
  results: readonly Pick<ItemResultMessage, "error">[],
  field: string,
): void {
  for (const [index, { error }] of results.entries()) {
    throwIf(error, results.length > 1 ? `${field}[${index}]: ` : "");
  }
}
