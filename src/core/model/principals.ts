/** The names that settings, logins and ACLs share. */

/** Kafka's principal for a client that has not authenticated. */
export const ANONYMOUS = "User:ANONYMOUS";
export const GROUP_PREFIX = "Group:";
export const GROUPS_CLAIM_KEY = "sasl.oauthbearer.groups.claim.name";

export const GROUPS_DISABLED = `the broker applies no ACLs of groups; that needs an authorizer, ${GROUPS_CLAIM_KEY} and metadata.version 12`;

/** Why no client can have this principal. Brokers store its ACLs anyway, as in Kafka. */
export function principalProblem(principal: string): string | undefined {
  if (/^(?:User|Group):/.test(principal)) return undefined;
  return `${principal} matches no client; expected User:NAME or Group:NAME`;
}

/** For a name that is valid, but probably not what was meant. */
export function principalWarnings(principal: string): string[] {
  const name = principal.slice(principal.indexOf(":") + 1);
  if (name === "*" || !/^\s|\s$|\*/.test(name)) return [];
  return [
    `only the exact name ${JSON.stringify(name)} matches: spaces count, and * is a wildcard only on its own`,
  ];
}
