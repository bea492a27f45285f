/** Asks for the caller's right to a change that has no dry run. */
import type { Admin } from "../client/admin/admin.ts";
import { OttlaError, toOttlaError } from "../core/model/errors.ts";
import type { AclOperation, ResourceType } from "../core/security/acl/binding.ts";
import { isDenied } from "./target.ts";

/** The right that the comparison has already used, and the error for a denial. */
const TYPES = {
  topic: ["describe-configs", "TOPIC_AUTHORIZATION_FAILED"],
  subject: ["read", "SUBJECT_AUTHORIZATION_FAILED"],
} as const;

/**
 * An explanation knows neither the caller's address nor `authorizer.mode=audit`. So its denial does
 * not count if it also denies something that the caller can do.
 */
export async function requireRight(
  admin: Admin,
  needed: AclOperation,
  type: keyof typeof TYPES,
  items: readonly { readonly name: string }[],
): Promise<void> {
  const caller = await admin.whoAmI().catch((thrown: unknown) => {
    if (toOttlaError(thrown).code === "UNSUPPORTED_VERSION") return undefined;
    throw thrown;
  });
  if (caller === undefined || caller.isSuperUser) return;
  const { principal } = caller;
  const may = async (
    operation: AclOperation,
    resourceType: ResourceType,
    resourceName?: string,
  ): Promise<boolean> =>
    (await admin.explainAcl({ principal, operation, resourceType, resourceName })).allowed;
  const [used, code] = TYPES[type];
  for (const { name } of items) {
    if ((await may(needed, type, name)) || !(await may(used, type, name))) continue;
    if (!(await may("describe-configs", "cluster")) && (await readsQuotas(admin))) return;
    throw new OttlaError(code, `${principal} lacks the right to ${needed} on ${type} ${name}`);
  }
}

async function readsQuotas(admin: Admin): Promise<boolean> {
  try {
    await admin.describeClientQuotas();
    return true;
  } catch (thrown) {
    if (isDenied(thrown)) return false;
    throw thrown;
  }
}
