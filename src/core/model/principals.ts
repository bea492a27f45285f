/** The names that settings, logins and ACLs share. */

/** Kafka's principal for a client that has not authenticated. */
export const ANONYMOUS = "User:ANONYMOUS";
export const GROUP_PREFIX = "Group:";
export const GROUPS_CLAIM_KEY = "sasl.oauthbearer.groups.claim.name";
