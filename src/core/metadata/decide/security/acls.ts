/** Creates and deletes ACLs. */
import { OttlaError } from "../../../model/errors.ts";
import {
  ACL_OPERATIONS,
  ACL_PERMISSIONS,
  type AclBinding,
  aclKey,
  CLUSTER_RESOURCE_NAME,
  findAcls,
  PATTERN_TYPES,
  RESOURCE_TYPES,
  withOrigin,
} from "../../../security/acl/binding.ts";
import { isHostPattern } from "../../../security/acl/host.ts";
import { checkName, SECURITY_LIMITS } from "../../../security/limits.ts";
import type { MetadataImage } from "../../image.ts";
import type { MetadataRecord } from "../../records.ts";
import { type ChangeOutcomes, changeOutcomes, type ItemOutcome } from "../../security-commands.ts";
import * as is from "../../shapes.ts";
import { type Decision, itemErrorOf } from "../decision.ts";

export const CREATE_ACLS = is.object({
  /** From a copier: the id of its source cluster. */
  origin: is.optional(is.string(100)),
  acls: is.list(
    is.object({
      resourceType: is.oneOf(...RESOURCE_TYPES),
      resourceName: is.kafkaString,
      patternType: is.oneOf(...PATTERN_TYPES),
      principal: is.kafkaString,
      host: is.kafkaString,
      operation: is.oneOf(...ACL_OPERATIONS),
      permission: is.oneOf(...ACL_PERMISSIONS),
      isManual: is.optional(is.boolean),
    }),
    SECURITY_LIMITS.itemsPerRequestCount,
  ),
});

/** As in Kafka, creating an ACL that exists succeeds. It changes only its origin and its mark. */
export function decideCreateAcls(
  image: MetadataImage,
  request: is.Of<typeof CREATE_ACLS>,
): Decision<ChangeOutcomes> {
  const created = new Map<string, AclBinding>();
  let aclsCount = image.acls.size;
  const unchanged: number[] = [];
  const errors = request.acls.map((acl, at) =>
    itemErrorOf(() => {
      checkBinding(acl);
      const key = aclKey(acl);
      const old = image.acls.get(key);
      const isManual = (acl.permission === "deny" && acl.isManual) || undefined;
      const isSame =
        old !== undefined && old.origin === request.origin && old.isManual === isManual;
      if (isSame || created.has(key)) return void unchanged.push(at);
      if (old === undefined && aclsCount++ >= SECURITY_LIMITS.aclsCount) {
        const message = `the cluster has ${SECURITY_LIMITS.aclsCount} ACLs, which is the limit; use prefixed ACLs`;
        throw new OttlaError("POLICY_VIOLATION", message);
      }
      created.set(key, withOrigin({ ...acl, isManual }, request.origin));
    }),
  );
  const records = inOrder([...created.values()], "deny").map(
    (acl): MetadataRecord => ({ type: "acl", ...acl }),
  );
  return { records, reply: changeOutcomes(errors, unchanged) };
}

export const DELETE_ACLS = is.object({
  filters: is.list(
    is.object({
      resourceType: is.optional(is.oneOf(...RESOURCE_TYPES)),
      resourceName: is.optional(is.kafkaString),
      patternType: is.optional(is.oneOf(...PATTERN_TYPES, "match")),
      principal: is.optional(is.kafkaString),
      host: is.optional(is.kafkaString),
      operation: is.optional(is.oneOf(...ACL_OPERATIONS)),
      permission: is.optional(is.oneOf(...ACL_PERMISSIONS)),
      excludeSubjects: is.optional(is.boolean),
    }),
    SECURITY_LIMITS.itemsPerRequestCount,
  ),
});

export interface DeleteAclsResult {
  readonly error: ItemOutcome;
  readonly deleted: readonly AclBinding[];
}

/** An ACL that several filters match is reported for each of them. */
export function decideDeleteAcls(
  image: MetadataImage,
  request: is.Of<typeof DELETE_ACLS>,
): Decision<{ readonly filters: readonly DeleteAclsResult[] }> {
  const removed = new Set<AclBinding>();
  const { itemsPerRequestCount } = SECURITY_LIMITS;
  let [scannedCount, matchesCount] = [0, 0];
  const filters = request.filters.map((filter) => {
    let deleted: readonly AclBinding[] = [];
    const error = itemErrorOf(() => {
      // A filter that names every field, as tools send them, needs no scan.
      const exact = image.acls.get(aclKey(filter as AclBinding));
      scannedCount += exact === undefined ? image.acls.size : 1;
      if (scannedCount > SECURITY_LIMITS.aclComparisonsCount) {
        const message = `${request.filters.length} filters are too many for ${image.acls.size} ACLs; split the request`;
        throw new OttlaError("INVALID_REQUEST", message, { field: "filters" });
      }
      const found = findAcls(exact === undefined ? image.acls : new Map([["", exact]]), filter);
      if (matchesCount + found.length > itemsPerRequestCount) {
        // Later filters are refused without a scan.
        scannedCount = Number.POSITIVE_INFINITY;
        const message = `the filters match more than ${itemsPerRequestCount} ACLs, which is the limit of one request; use narrower filters`;
        throw new OttlaError("INVALID_REQUEST", message, { field: "filters" });
      }
      matchesCount += found.length;
      for (const acl of found) removed.add(acl);
      deleted = found;
    });
    return { error, deleted };
  });
  const records = inOrder([...removed], "allow").map(
    (acl): MetadataRecord => ({ type: "remove-acl", ...acl }),
  );
  return { records, reply: { filters } };
}

/**
 * A large change takes several log entries. Denies are created first and removed last, so that no
 * allow is in force without the deny that came with it.
 */
function inOrder(acls: readonly AclBinding[], first: AclBinding["permission"]): AclBinding[] {
  return [
    ...acls.filter(({ permission }) => permission === first),
    ...acls.filter(({ permission }) => permission !== first),
  ];
}

export function checkBinding({ host, principal, resourceName, resourceType }: AclBinding): void {
  checkName("resourceName", resourceName, "INVALID_REQUEST");
  checkName("principal", principal, "INVALID_REQUEST");
  checkName("host", host, "INVALID_REQUEST");
  if (!isHostPattern(host)) {
    const message = `host is ${JSON.stringify(host)}, which no client can match; expected an IP address, a range such as 10.0.0.0/8, or *`;
    throw new OttlaError("INVALID_REQUEST", message, { field: "host" });
  }
  if (resourceType === "cluster" && resourceName !== CLUSTER_RESOURCE_NAME) {
    const message = `resourceName is ${JSON.stringify(resourceName)}; the cluster's name is ${CLUSTER_RESOURCE_NAME}`;
    throw new OttlaError("INVALID_REQUEST", message, { field: "resourceName" });
  }
  if (!principal.includes(":")) {
    const message = `principal is ${JSON.stringify(principal)}; expected a type and a name, such as User:alice`;
    throw new OttlaError("INVALID_REQUEST", message, { field: "principal" });
  }
}
