/** The logins of one listener, by password, SCRAM, token or certificate. Each is audited and counted. */

import { base64Url, utf8 } from "../../../core/base/bytes.ts";
import type { LoginSettings } from "../../../core/config/security/login-config.ts";
import type { MetadataImage } from "../../../core/metadata/image.ts";
import { GROUP_PREFIX, GROUPS_CLAIM_KEY } from "../../../core/model/principals.ts";
import type { Acls } from "../../../core/security/acl/binding.ts";
import { type Identity, NO_GROUPS } from "../../../core/security/identity.ts";
import {
  type ClientFirst,
  challenge,
  verifyClientFinal,
} from "../../../core/security/sasl/scram.ts";
import type { ScramMechanism } from "../../../core/security/scram-credential.ts";
import type { Hash, Hashes, TokenVerifier } from "../../../ports/login-crypto.ts";
import type { Ports } from "../../../ports/ports.ts";
import type { Caller } from "../../operations/caller.ts";
import type { Audit } from "../guard/audit.ts";
import { watchCredential } from "./credential-watch.ts";
import { LOGIN_LIMITS } from "./limits.ts";
import type { PasswordChecks } from "./password-checks.ts";
import { REVOKED, type Session, type Sessions } from "./session.ts";
import type { Account, Users } from "./users.ts";

/** The same for an unknown user, so that a client cannot probe for names. */
const WRONG_PASSWORD = "the user name or the password is wrong";
const NO_USERS: ReadonlyMap<string, string> = new Map();
export const LOGIN_OUTCOMES = ["succeeded", "failed", "unavailable"] as const;

export interface SharedLogins {
  readonly ports: Ports;
  readonly hashes: Hashes;
  readonly audit: Audit;
  readonly users: Users;
  readonly passwords: PasswordChecks;
  readonly sessions: Sessions;
  /** False until the broker has caught up with the metadata log, which holds the users. */
  readonly knowsUsers: () => boolean;
  readonly image: () => MetadataImage;
  /** The principals that a token must not name, each with the reason. */
  readonly reserved: ReadonlyMap<string, string>;
}

export interface Attempt {
  /** The client, still anonymous. */
  readonly caller: Caller;
  /** A SASL mechanism, `Basic`, `Bearer` or `certificate`. */
  readonly mechanism: string;
  /** The name that the client claims. */
  readonly user?: string;
  /** The name that the client wants to act as, which must be its own. Empty means its own. */
  readonly authorizationId?: string;
  /** When a client re-authenticates, the principal that it must keep. */
  readonly principal?: string | undefined;
  /** The longest session; 0 or undefined means no limit. */
  readonly lifetimeMs?: number;
}

/** `unavailable` means that the broker could not decide, and that the client should retry. */
export interface LoginRefusal {
  readonly outcome: "failed" | "unavailable";
  readonly message: string;
}

export type LoginResult =
  | {
      readonly outcome: "succeeded";
      readonly session: Session;
      /** SCRAM's last message. */
      readonly reply?: Uint8Array;
    }
  | LoginRefusal;

export interface ScramChallenge {
  readonly outcome: "challenge";
  readonly reply: Uint8Array;
  finish(clientFinal: Uint8Array): LoginResult;
}

interface Proof extends Partial<Omit<Identity, "principal">> {
  readonly user: string;
  readonly expiresAtMs?: number;
  readonly account?: Account;
  /** What the client sent. SCRAM does not reveal it. */
  readonly password?: string;
}

export class ListenerLogin {
  readonly name: string;
  /** Undefined if the listener demands no login. */
  readonly settings: LoginSettings | undefined;
  readonly sessions: Sessions;
  /** SHA-256, for cookies and for comparing secrets. */
  readonly hash: Hash;
  readonly #shared: SharedLogins;
  readonly #tokens: TokenVerifier | undefined;
  #tokenChecksCount = 0;
  #checkedAcls: Acls | undefined;

  constructor(
    shared: SharedLogins,
    options: {
      readonly name: string;
      readonly settings: LoginSettings | undefined;
      readonly tokens: TokenVerifier | undefined;
    },
  ) {
    this.#shared = shared;
    this.name = options.name;
    this.settings = options.settings;
    this.#tokens = options.tokens;
    this.sessions = shared.sessions;
    this.hash = shared.hashes["SCRAM-SHA-256"];
  }

  async password(attempt: Attempt & { user: string }, password: string): Promise<LoginResult> {
    const { knowsUsers, passwords, users } = this.#shared;
    const { caller, user } = attempt;
    if (users.isConfigured(user, password, this.settings?.staticUsers ?? NO_USERS)) {
      return this.#accept(attempt, { user });
    }
    if (!knowsUsers()) return this.#defer(attempt, "the broker is starting");
    const account = users.forPassword(user);
    const { mechanism, verifier } = account;
    const result = await passwords.check({ host: caller.host, password, mechanism, verifier });
    if (result === "busy") return this.#defer(attempt, "too many logins are waiting");
    if (result === "right" && account.isCurrent()) {
      return this.#accept(attempt, { user, account, password });
    }
    return this.refuse(attempt, WRONG_PASSWORD);
  }

  async scram(
    given: Attempt & { mechanism: ScramMechanism },
    first: ClientFirst,
  ): Promise<ScramChallenge | LoginRefusal> {
    const { hashes, knowsUsers, ports, users } = this.#shared;
    const { authorizationId, username: user } = first;
    const attempt = { ...given, user, authorizationId };
    if (!knowsUsers()) return this.#defer(attempt, "the broker is starting");
    const account = await users.forScram(user, attempt.mechanism);
    const sent = challenge(first, account.verifier, base64Url(ports.random.bytes(24)));
    const finish = (clientFinal: Uint8Array): LoginResult => {
      const result = verifyClientFinal(hashes[attempt.mechanism], sent, clientFinal);
      if (result.outcome === "malformed") return this.malformed(attempt);
      if (result.outcome !== "proven" || !account.isCurrent()) {
        return this.refuse(attempt, WRONG_PASSWORD);
      }
      const accepted = this.#accept(attempt, { user, account });
      return "session" in accepted ? { ...accepted, reply: utf8(result.serverFinal) } : accepted;
    };
    return { outcome: "challenge", reply: utf8(sent.serverFirst), finish };
  }

  async token(attempt: Attempt, token: string): Promise<LoginResult> {
    if (this.#tokens === undefined) return this.refuse(attempt, "this listener accepts no tokens");
    if (this.#tokenChecksCount >= LOGIN_LIMITS.tokenChecksCount) {
      return this.#defer(attempt, "too many logins are waiting");
    }
    this.#tokenChecksCount++;
    const result = await this.#tokens.verify(token);
    this.#tokenChecksCount--;
    const named = result.user === undefined ? attempt : { ...attempt, user: result.user };
    if (result.outcome === "valid") return this.#acceptToken(named, result);
    const { outcome, reason } = result;
    return outcome === "invalid" ? this.refuse(named, reason) : this.#defer(attempt, reason);
  }

  /** Records a login with a certificate that the TLS handshake has verified. */
  certificate(caller: Caller, principal: string): Session {
    return this.#open({ caller, mechanism: "certificate" }, principal, {});
  }

  malformed(attempt: Attempt): LoginRefusal {
    return this.refuse(attempt, `the ${attempt.mechanism} message is malformed`);
  }

  /** `message` goes to the client and the audit log, so it must hold no secret. */
  refuse(attempt: Attempt, message: string): LoginRefusal {
    return this.#report(attempt, { outcome: "failed", message });
  }

  #defer(attempt: Attempt, reason: string): LoginRefusal {
    return this.#report(attempt, { outcome: "unavailable", message: `${reason}; try again` });
  }

  #report({ caller, mechanism, user }: Attempt, refusal: LoginRefusal): LoginRefusal {
    const reason = refusal.message;
    this.#count(refusal.outcome);
    this.#shared.audit.record(caller, {
      event: "login",
      outcome: "failed",
      mechanism,
      user,
      reason,
    });
    return refusal;
  }

  #acceptToken(attempt: Attempt, proof: Proof): LoginResult {
    const { image, reserved } = this.#shared;
    const principal = `User:${proof.user}`;
    const meaning = reserved.get(principal);
    if (meaning !== undefined)
      return this.refuse(attempt, `the token names ${principal}, which ${meaning}`);
    if (this.settings?.oauth?.groupsClaimName === undefined) this.#warnOfGroupAcls(image().acls);
    return this.#accept(attempt, proof);
  }

  #warnOfGroupAcls(acls: Acls): void {
    if (acls === this.#checkedAcls) return;
    this.#checkedAcls = acls;
    if (![...acls.values()].some(({ principal }) => principal.startsWith(GROUP_PREFIX))) return;
    const message = `the ACLs of groups do not apply to this listener's tokens; set ${GROUPS_CLAIM_KEY}`;
    this.#shared.ports.logger.warn(message, { listener: this.name });
  }

  #accept(attempt: Attempt, proof: Proof): LoginResult {
    const principal = `User:${proof.user}`;
    if (attempt.authorizationId && attempt.authorizationId !== proof.user) {
      return this.refuse(attempt, "the authorization id must be empty or the user's own name");
    }
    if (attempt.principal !== undefined && attempt.principal !== principal) {
      return this.refuse(attempt, "a connection must re-authenticate as the same user");
    }
    return { outcome: "succeeded", session: this.#open(attempt, principal, proof) };
  }

  #open(attempt: Attempt, principal: string, proof: Omit<Proof, "user">): Session {
    const { audit, passwords, ports } = this.#shared;
    const { caller, lifetimeMs, mechanism } = attempt;
    const { account, password, expiresAtMs = Number.POSITIVE_INFINITY } = proof;
    const isRevoked = account && watchCredential(passwords, { account, password, principal });
    const identity = { principal, groups: proof.groups ?? NO_GROUPS, subject: proof.subject };
    this.#count("succeeded");
    audit.record({ ...caller, ...identity }, { event: "login", outcome: "succeeded", mechanism });
    return this.sessions.open({
      ...identity,
      mechanism,
      expiresAtMs: lifetimeMs
        ? Math.min(expiresAtMs, ports.clock.wallMs() + lifetimeMs)
        : expiresAtMs,
      isOutdated: () => account?.isCurrent() === false,
      endedEarly: () => (isRevoked?.() ? REVOKED : undefined),
    });
  }

  #count(outcome: (typeof LOGIN_OUTCOMES)[number]): void {
    this.#shared.ports.meter.count("ottla_logins_total", { listener: this.name, outcome }, 1);
  }
}
