/**
 * Decides whether a change of a user ends a session. Provisioning tools cannot read a password back,
 * so they set it again on each run, with a new salt. That ends no session whose password the broker can compare.
 */
import type { PasswordChecks } from "./password-checks.ts";
import type { Account } from "./users.ts";

export interface WatchedLogin {
  readonly principal: string;
  readonly account: Account;
  readonly password: string | undefined;
}

/**
 * Returns a function that tells whether the login is revoked: its credential is deleted, or no longer
 * matches its password. After SCRAM the broker has no password to compare, so every change counts.
 */
export function watchCredential(passwords: PasswordChecks, login: WatchedLogin): () => boolean {
  const { password, principal } = login;
  let { account } = login;
  let isRevoked = false;
  return () => {
    if (isRevoked || account.isCurrent()) return isRevoked;
    const latest = account.latest();
    if (latest === undefined || password === undefined) return true;
    account = latest;
    const { mechanism, verifier } = latest;
    // The check counts against the user, because many users may share an address. Without a result
    // the session ends, and the client logs in again.
    void passwords
      .check({ host: principal, password, mechanism, verifier })
      .catch(() => "wrong")
      .then((result) => {
        isRevoked ||= result !== "right";
      });
    return false;
  };
}
