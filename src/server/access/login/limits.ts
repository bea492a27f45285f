/** The limits on what a client that has not logged in can cost. docs/security/logins.md lists them. */
export const LOGIN_LIMITS = {
  /** A Kafka client must finish a login within this time. */
  deadlineMs: 10_000,
  /** A Kafka request before the login. A token may have `sasl.server.max.receive.size`. */
  frameBytes: 16 * 1024,
  /** PBKDF2 shares libuv's thread pool with storage. */
  derivationsRunningCount: 2,
  derivationsWaitingCount: 256,
  /** Keeps one address from filling the queue. */
  derivationsPerHostCount: 32,
  rememberedPasswordsCount: 10_000,
  /** Token checks in progress, which may wait for the key set. */
  tokenChecksCount: 1_024,
  /** How often open sessions are checked for expiry and for changes of their user. */
  sessionCheckMs: 250,
} as const;
