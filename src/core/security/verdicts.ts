/**
 * What Ottla's own APIs answer to a new ACL, password or quota. A mistake is refused. If the cluster
 * stores the item already, the mistake is only a warning, so that an export still applies.
 */
import { type AclBinding, type Acls, aclKey } from "./acl/binding.ts";
import {
  type AccessFacts,
  aclMistake,
  aclWarnings,
  fileUserMistake,
  type Mistake,
  otherPassword,
  quotaMistake,
  userMistake,
} from "./ineffective.ts";
import {
  type ClientQuotas,
  type QuotaEntity,
  quotaEntityKey,
  unenforcedWarnings,
} from "./quota/entity.ts";
import type { ScramCredentials } from "./scram-credential.ts";

export interface Verdict {
  readonly refusal: Mistake | undefined;
  readonly warnings: readonly string[];
}

interface Stored {
  readonly acls: Acls;
  readonly scramCredentials: ScramCredentials;
  readonly clientQuotas: ClientQuotas;
}

function verdict(found: Mistake | undefined, isStored: boolean, warnings: string[]): Verdict {
  if (found === undefined) return { refusal: undefined, warnings };
  if (isStored) return { refusal: undefined, warnings: [found.message, ...warnings] };
  return { refusal: found, warnings: [] };
}

export function aclVerdict(acl: AclBinding, stored: Stored, facts: AccessFacts): Verdict {
  const warnings = [...aclWarnings(acl, facts), ...caseWarnings(acl.principal, stored, facts)];
  return verdict(aclMistake(acl, facts), stored.acls.has(aclKey(acl)), warnings);
}

/** A certificate or a token may have the name as it is written, so this is no mistake. */
function caseWarnings(principal: string, stored: Stored, facts: AccessFacts): string[] {
  const name = /^User:(.+)$/s.exec(principal)?.[1];
  if (name === undefined || stored.scramCredentials.has(name) || facts.staticUsers.has(name))
    return [];
  const lower = name.toLowerCase();
  const meant = [...stored.scramCredentials.keys(), ...facts.staticUsers].find(
    (user) => user.toLowerCase() === lower,
  );
  return meant === undefined
    ? []
    : [`${principal} does not match the user ${meant}, because case matters`];
}

/** For setting the user's password. */
export function userVerdict(name: string, stored: Stored, facts: AccessFacts): Verdict {
  const hidden = fileUserMistake(name, facts);
  if (hidden !== undefined) return verdict(hidden, false, []);
  const other = otherPassword(name, facts);
  const isStored = stored.scramCredentials.has(name);
  return verdict(userMistake(name), isStored, other === undefined ? [] : [other]);
}

/** A user that only the brokers' settings define cannot be deleted, and is not gone either. */
export function deletionVerdict(name: string, stored: Stored, facts: AccessFacts): Verdict {
  const message = otherPassword(name, facts);
  const found = message === undefined ? undefined : { field: "names", message };
  return verdict(found, stored.scramCredentials.has(name), []);
}

/** `keys` are the quotas that the change sets. A change that only removes is always accepted. */
export function quotaVerdict(
  entity: QuotaEntity,
  keys: readonly string[],
  stored: Stored,
  facts: AccessFacts,
): Verdict {
  const found = keys.length === 0 ? undefined : quotaMistake(entity, facts);
  return verdict(found, stored.clientQuotas.has(quotaEntityKey(entity)), unenforcedWarnings(keys));
}
