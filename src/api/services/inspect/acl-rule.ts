/** Puts the rule that decided an authorization into words. */
import type { AclExplanation } from "../../../client/index.ts";
import { formatAcl } from "../../../core/security/acl/binding.ts";

export function ruleOf({ acl, allowed, reason }: AclExplanation): string {
  if (acl !== null) return formatAcl(acl);
  if (reason === "super-user") return "the principal is a super user";
  if (reason === "no-match") return "no ACL of the resource allows it";
  return `the resource has no ACL, and allow.everyone.if.no.acl.found is ${allowed}`;
}
