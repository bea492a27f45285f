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
  readonly topicIds: Pick<ReadonlyMap<string, unknown>, "keys">;
  readonly scramCredentials: ScramCredentials;
  readonly clientQuotas: ClientQuotas;
}

function verdict(found: Mistake | undefined, isStored: boolean, warnings: string[]): Verdict {
  if (found === undefined) return { refusal: undefined, warnings };
  if (isStored) return { refusal: undefined, warnings: [found.message, ...warnings] };
  return { refusal: found, warnings: [] };
}

export function aclVerdict(acl: AclBinding, stored: Stored, facts: AccessFacts): Verdict {
  const warnings = [
    ...aclWarnings(acl, facts),
    ...caseWarnings("user", /^User:(.+)$/s.exec(acl.principal)?.[1], usersOf(stored, facts)),
    ...(acl.permission === "deny" && acl.resourceType === "topic"
      ? caseWarnings("topic", acl.resourceName, [...stored.topicIds.keys()])
      : []),
  ];
  return verdict(aclMistake(acl, facts), stored.acls.has(aclKey(acl)), warnings);
}

/** A certificate, a token or a later topic may have the name as it is written, so this is no mistake. */
function caseWarnings(
  noun: "user" | "topic",
  name: string | null | undefined,
  known: readonly string[],
): string[] {
  if (typeof name !== "string" || known.includes(name)) return [];
  const lower = name.toLowerCase();
  const meant = known.find((each) => each.toLowerCase() === lower);
  return meant === undefined
    ? []
    : [`${name} does not match the ${noun} ${meant}, because case matters`];
}

const usersOf = (stored: Stored, facts: AccessFacts): string[] => [
  ...stored.scramCredentials.keys(),
  ...facts.staticUsers,
];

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
  return verdict(found, stored.clientQuotas.has(quotaEntityKey(entity)), [
    ...unenforcedWarnings(keys),
    ...caseWarnings("user", entity.user, usersOf(stored, facts)),
  ]);
}
