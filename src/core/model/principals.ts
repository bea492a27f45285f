/** The names that settings, logins and ACLs share. */

/** Kafka's principal for a client that has not authenticated. */
export const ANONYMOUS = "User:ANONYMOUS";
export const GROUP_PREFIX = "Group:";
export const GROUPS_CLAIM_KEY = "sasl.oauthbearer.groups.claim.name";

export const GROUPS_DISABLED = `the broker applies no ACLs of groups; that needs an authorizer, ${GROUPS_CLAIM_KEY} and metadata.version 12`;
