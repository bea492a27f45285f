/** The authorization decision of Kafka's StandardAuthorizer, with the rule that decided it. */

import { GROUP_PREFIX } from "../../model/principals.ts";
import { type Grantee, isListed, principalsOf } from "../identity.ts";
import { aclIndexOf } from "./acl-index.ts";
import {
  type AclBinding,
  type AclOperation,
  type Acls,
  type ResourceType,
  WILDCARD_GROUP,
  WILDCARD_PRINCIPAL,
} from "./binding.ts";
import { coversHost } from "./host.ts";

export interface AclPolicy {
  /** `super.users` */
  readonly superUsers: ReadonlySet<string>;
  /** `allow.everyone.if.no.acl.found` */
  readonly allowIfNoAcl: boolean;
}

export interface AclRequester extends Grantee {
  /** The client's IP address, without a port. */
  readonly host: string;
}

/**
 * `no-acl`: the resource has no ACL at all, so `allow.everyone.if.no.acl.found` decided.
 * `no-match`: the resource has ACLs, but none for this requester and operation.
 */
export type AclDecision =
  | { readonly allowed: boolean; readonly reason: "acl"; readonly acl: AclBinding }
  | {
      readonly allowed: boolean;
      readonly reason: "super-user" | "no-acl" | "no-match";
      readonly acl?: undefined;
    };

const SUPER_USER: AclDecision = { allowed: true, reason: "super-user" };
const NO_MATCH: AclDecision = { allowed: false, reason: "no-match" };

/** A matching deny wins over every allow. Among several of a kind, the most specific is named. */
export function decide(
  acls: Acls,
  policy: AclPolicy,
  requester: AclRequester,
  operation: AclOperation,
  resourceType: ResourceType,
  resourceName: string,
): AclDecision {
  if (isListed(requester, policy.superUsers)) return SUPER_USER;
  const patterns = aclIndexOf(acls, resourceType).patternsOf(resourceName);
  if (patterns.length === 0) return { allowed: policy.allowIfNoAcl, reason: "no-acl" };
  const principals = matchingPrincipals(requester);
  let allow: AclBinding | undefined;
  for (const pattern of patterns) {
    for (const principal of principals) {
      for (const acl of pattern.get(principal) ?? []) {
        if (!applies(acl, requester.host, operation)) continue;
        if (acl.permission === "deny") return { allowed: false, reason: "acl", acl };
        allow ??= acl;
      }
    }
  }
  return allow === undefined ? NO_MATCH : { allowed: true, reason: "acl", acl: allow };
}

/** No name that an ACL can hold starts with this, so only wildcard ACLs apply to it. */
const UNLISTED_NAME = "\u0000";

/**
 * Whether the operation is allowed on at least one resource of the type, whether or not that
 * resource exists. An idempotent producer needs this for Write on topics.
 */
export function decideAny(
  acls: Acls,
  policy: AclPolicy,
  requester: AclRequester,
  operation: AclOperation,
  resourceType: ResourceType,
): AclDecision {
  const unlisted = decide(acls, policy, requester, operation, resourceType, UNLISTED_NAME);
  if (unlisted.allowed || unlisted.reason === "acl") return unlisted;
  const index = aclIndexOf(acls, resourceType);
  let denied: AclDecision = NO_MATCH;
  for (const principal of matchingPrincipals(requester)) {
    for (const acl of index.ofPrincipal(principal)) {
      if (acl.permission === "deny" || !applies(acl, requester.host, operation)) continue;
      const name = acl.resourceName + (acl.patternType === "prefixed" ? UNLISTED_NAME : "");
      const decision = decide(acls, policy, requester, operation, resourceType, name);
      if (decision.allowed) return decision;
      denied = decision;
    }
  }
  return denied;
}

function matchingPrincipals(requester: AclRequester): readonly string[] {
  const principals = [...principalsOf(requester)];
  if (principals.some((each) => each.startsWith(GROUP_PREFIX))) principals.push(WILDCARD_GROUP);
  return [...principals, WILDCARD_PRINCIPAL];
}

function applies(acl: AclBinding, host: string, operation: AclOperation): boolean {
  if (!coversHost(acl.host, host)) return false;
  if (acl.operation === operation || acl.operation === "all") return true;
  // Only an allow implies other operations: denying Read does not deny Describe.
  if (acl.permission === "deny") return false;
  if (operation === "describe") return IMPLY_DESCRIBE.has(acl.operation);
  return operation === "describe-configs" && acl.operation === "alter-configs";
}

const IMPLY_DESCRIBE: ReadonlySet<AclOperation> = new Set(["read", "write", "delete", "alter"]);
