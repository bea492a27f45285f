/** Asks a broker how it applies ACLs. */
import type { Admin } from "../client/admin/admin.ts";
import { OttlaError } from "../core/model/errors.ts";
import type { AclOperation } from "../core/security/acl/binding.ts";

const DENIALS = {
  topic: "TOPIC_AUTHORIZATION_FAILED",
  subject: "SUBJECT_AUTHORIZATION_FAILED",
} as const;

/** For a change that has no dry run. */
export async function requireRight(
  admin: Admin,
  operation: AclOperation,
  resourceType: keyof typeof DENIALS,
  items: readonly { readonly name: string }[],
): Promise<void> {
  const caller = await admin.whoAmI();
  if (!caller.aclsEnforced || caller.isSuperUser) return;
  const { host, principal } = caller;
  for (const { name: resourceName } of items) {
    const question = { principal, host, operation, resourceType, resourceName };
    if ((await admin.explainAcl(question)).allowed) continue;
    const message = `${principal} lacks the right to ${operation} on ${resourceType} ${resourceName}`;
    throw new OttlaError(DENIALS[resourceType], message);
  }
}
