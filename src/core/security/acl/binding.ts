/** ACL bindings and filters, with Kafka's meaning. The names are stored in the metadata log. */
import { compareText } from "../../base/text.ts";

/** `subject` is a subject of the schema registry. Kafka's APIs neither show nor change its ACLs. */
export const RESOURCE_TYPES = [
  "topic",
  "group",
  "cluster",
  "transactional-id",
  "delegation-token",
  "user",
  "subject",
] as const;
export type ResourceType = (typeof RESOURCE_TYPES)[number];

/** In the order of their numbers in Kafka's protocol, which the Kafka listener relies on. */
export const ACL_OPERATIONS = [
  "all",
  "read",
  "write",
  "create",
  "delete",
  "alter",
  "describe",
  "cluster-action",
  "describe-configs",
  "alter-configs",
  "idempotent-write",
  "create-tokens",
  "describe-tokens",
  "two-phase-commit",
] as const;
export type AclOperation = (typeof ACL_OPERATIONS)[number];

export const PATTERN_TYPES = ["literal", "prefixed"] as const;
export type PatternType = (typeof PATTERN_TYPES)[number];

export const ACL_PERMISSIONS = ["allow", "deny"] as const;
export type AclPermission = (typeof ACL_PERMISSIONS)[number];

/** The only name of the `cluster` resource. */
export const CLUSTER_RESOURCE_NAME = "kafka-cluster";
/** As a literal resource name it matches every resource, and as a host every host. */
export const WILDCARD = "*";
export const WILDCARD_PRINCIPAL = "User:*";
/** Matches every caller that has a group. */
export const WILDCARD_GROUP = "Group:*";

export interface AclBinding {
  readonly resourceType: ResourceType;
  readonly resourceName: string;
  readonly patternType: PatternType;
  /** Such as `User:alice` or `Group:shop`. */
  readonly principal: string;
  /** An IP address, a range such as `10.0.0.0/8`, or `*`. */
  readonly host: string;
  readonly operation: AclOperation;
  readonly permission: AclPermission;
}

export interface MarkedAcl extends AclBinding {
  /** It was last added by something other than resource files. Only a Deny stores this. */
  readonly isManual?: boolean | undefined;
}

export interface StoredAcl extends MarkedAcl {
  /** The id of the cluster from which a copier took it, or one of the two below. Absent for the cluster's own. */
  readonly origin?: string | undefined;
}

/** The cluster had the ACL when it was demoted, so the ACL follows the cluster that took over. */
export const DEMOTED_ORIGIN = "demoted";
/** With a cluster id after it: the ACL was this cluster's own while it mirrored that one, and is not copied back. */
export const LOCAL_ORIGIN = "local:";

/** An absent field matches every value. A present field must be equal, even if it is a wildcard. */
export interface AclFilter {
  readonly resourceType?: ResourceType | undefined;
  readonly resourceName?: string | undefined;
  /** `match` selects every pattern that applies to `resourceName`: literal, wildcard and prefixed. */
  readonly patternType?: PatternType | "match" | undefined;
  readonly principal?: string | undefined;
  readonly host?: string | undefined;
  readonly operation?: AclOperation | undefined;
  readonly permission?: AclPermission | undefined;
  /** Leaves out the ACLs of subjects, which the Kafka protocol cannot express. */
  readonly excludeSubjects?: boolean | undefined;
}

/** The ACLs of a cluster by `aclKey`. Immutable: every change makes a new map. */
export type Acls = ReadonlyMap<string, StoredAcl>;

/** Equal for equal bindings, and different for all others. */
export function aclKey(acl: AclBinding): string {
  return JSON.stringify([
    acl.resourceType,
    acl.resourceName,
    acl.patternType,
    acl.principal,
    acl.host,
    acl.operation,
    acl.permission,
  ]);
}

/** Copies the binding's fields out of a value that has more, such as a metadata record. */
export function bindingOf(from: AclBinding): AclBinding {
  const { resourceType, resourceName, patternType, principal, host, operation, permission } = from;
  return { resourceType, resourceName, patternType, principal, host, operation, permission };
}

export function withOrigin(acl: MarkedAcl, origin: string | undefined): StoredAcl {
  const marked = acl.isManual ? { isManual: true, ...bindingOf(acl) } : bindingOf(acl);
  return origin === undefined ? marked : { origin, ...marked };
}

/** One line for logs and messages. */
export function formatAcl(acl: AclBinding): string {
  const name = `${acl.patternType === "prefixed" ? "prefix " : ""}${acl.resourceName}`;
  return `${acl.permission} ${acl.principal} from ${acl.host} to ${acl.operation} ${acl.resourceType} ${name}`;
}

/** Whether the binding's pattern applies to the resource of this name. */
export function coversName(acl: AclBinding, name: string): boolean {
  if (acl.patternType === "prefixed") return name.startsWith(acl.resourceName);
  return acl.resourceName === name || acl.resourceName === WILDCARD;
}

export function matchesFilter(acl: AclBinding, filter: AclFilter): boolean {
  if (filter.excludeSubjects === true && acl.resourceType === "subject") return false;
  if ((filter.resourceType ?? acl.resourceType) !== acl.resourceType) return false;
  if ((filter.principal ?? acl.principal) !== acl.principal) return false;
  if ((filter.host ?? acl.host) !== acl.host) return false;
  if ((filter.operation ?? acl.operation) !== acl.operation) return false;
  if ((filter.permission ?? acl.permission) !== acl.permission) return false;
  if (filter.patternType === "match") {
    return filter.resourceName === undefined || coversName(acl, filter.resourceName);
  }
  return (
    (filter.patternType ?? acl.patternType) === acl.patternType &&
    (filter.resourceName ?? acl.resourceName) === acl.resourceName
  );
}

/** The matching bindings, in an order that is the same on every broker. */
export function findAcls(acls: Acls, filter: AclFilter): AclBinding[] {
  const keys: string[] = [];
  for (const [key, acl] of acls) if (matchesFilter(acl, filter)) keys.push(key);
  return keys.sort(compareText).map((key) => acls.get(key) as AclBinding);
}
