/** Bounds on what the metadata log stores for ACLs, users and quotas. */
import { type ErrorCode, OttlaError } from "../model/errors.ts";

export const SECURITY_LIMITS = {
  aclsCount: 100_000,
  usersCount: 10_000,
  quotaEntitiesCount: 10_000,
  /** Kafka's limit of records for one request. */
  itemsPerRequestCount: 10_000,
  /** Filters times ACLs in one deletion. It keeps the controller's event loop responsive. */
  aclComparisonsCount: 5_000_000,
  /** A principal, host, resource name, user name or client id. */
  nameCharacters: 1_024,
  /** A token's groups as JSON. Forwarded calls, audit lines and scheduled records repeat them. */
  groupsCharacters: 65_536,
  saltBytes: 512,
  passwordCharacters: 1_024,
} as const;

/** Throws `code` for a name that is empty, too long, or holds a NUL. */
export function checkName(field: string, name: string, code: ErrorCode): void {
  const most = SECURITY_LIMITS.nameCharacters;
  if (name === "" || name.length > most) {
    const message = `${field} has ${name.length} characters; expected 1 to ${most}`;
    throw new OttlaError(code, message, { field });
  }
  if (name.includes("\u0000")) {
    throw new OttlaError(code, `${field} must not hold a NUL character`, { field });
  }
}
