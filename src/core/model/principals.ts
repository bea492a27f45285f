/** The names that settings, logins and ACLs share. */

/** Kafka's principal for a client that has not authenticated. */
export const ANONYMOUS = "User:ANONYMOUS";
export const GROUP_PREFIX = "Group:";
export const GROUPS_CLAIM_KEY = "sasl.oauthbearer.groups.claim.name";

export const GROUPS_DISABLED = `the broker applies no ACLs of groups; that needs an authorizer, ${GROUPS_CLAIM_KEY} and metadata.version 12`;

/** How a broker's clients log in. */
export interface LoginFacts {
  /** The user of `admin.password.file`, which hides a stored user of its name. */
  readonly fileUser?: string | undefined;
  /** The users of the listeners' `sasl.jaas.config`, whose passwords work beside the stored ones. */
  readonly staticUsers: ReadonlySet<string>;
  /** An identity provider may give its users names such as `user:17`. */
  readonly takesTokens: boolean;
}
