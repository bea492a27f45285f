/**
 * Checks passwords against SCRAM verifiers. PBKDF2 is slow on purpose, so few derivations run at
 * once, the queue is bounded, and a password that matched is remembered under a keyed hash.
 */
import { utf8 } from "../../../core/base/bytes.ts";
import { keysOf, type ScramVerifier } from "../../../core/security/sasl/scram.ts";
import { toBase64 } from "../../../core/security/sasl/text.ts";
import type { ScramMechanism } from "../../../core/security/scram-credential.ts";
import type { Hashes } from "../../../ports/login-crypto.ts";
import type { Random } from "../../../ports/random.ts";
import { LOGIN_LIMITS } from "./limits.ts";

export type PasswordResult = "right" | "wrong" | "busy";

export interface PasswordCheck {
  readonly host: string;
  readonly password: string;
  readonly mechanism: ScramMechanism;
  readonly verifier: ScramVerifier;
}

export class PasswordChecks {
  readonly #hashes: Hashes;
  readonly #key: Uint8Array;
  /** The oldest first. An entry covers the verifier, so it is useless once the password changes. */
  readonly #remembered = new Set<string>();
  /** A client that opens many connections at once costs one derivation. */
  readonly #pending = new Map<string, Promise<PasswordResult>>();
  readonly #perHost = new Map<string, number>();
  readonly #waiting: (() => void)[] = [];
  #runningCount = 0;

  constructor(hashes: Hashes, random: Random) {
    this.#hashes = hashes;
    this.#key = random.bytes(32);
  }

  async check(check: PasswordCheck): Promise<PasswordResult> {
    const { host, password, verifier } = check;
    const subject = `${toBase64(verifier.salt)},${toBase64(verifier.storedKey)},${password}`;
    const id = toBase64(this.#hashes["SCRAM-SHA-256"].hmac(this.#key, utf8(subject)));
    if (this.#remembered.has(id)) return "right";
    const pending = this.#pending.get(id);
    if (pending !== undefined) return pending;
    const ownCount = this.#perHost.get(host) ?? 0;
    if (ownCount >= LOGIN_LIMITS.derivationsPerHostCount) return "busy";
    if (this.#waiting.length >= LOGIN_LIMITS.derivationsWaitingCount) return "busy";
    this.#perHost.set(host, ownCount + 1);
    const derived = this.#derive(check);
    this.#pending.set(id, derived);
    try {
      const result = await derived;
      if (result === "right") this.#remember(id);
      return result;
    } finally {
      this.#pending.delete(id);
      const leftCount = (this.#perHost.get(host) ?? 1) - 1;
      if (leftCount === 0) this.#perHost.delete(host);
      else this.#perHost.set(host, leftCount);
    }
  }

  async #derive({ mechanism, password, verifier }: PasswordCheck): Promise<PasswordResult> {
    if (this.#runningCount < LOGIN_LIMITS.derivationsRunningCount) this.#runningCount++;
    else await new Promise<void>((resolve) => this.#waiting.push(resolve));
    try {
      const hash = this.#hashes[mechanism];
      const salted = await hash.pbkdf2(utf8(password), verifier.salt, verifier.iterations);
      return hash.equal(keysOf(hash, salted).storedKey, verifier.storedKey) ? "right" : "wrong";
    } finally {
      const next = this.#waiting.shift();
      if (next === undefined) this.#runningCount--;
      else next();
    }
  }

  #remember(id: string): void {
    this.#remembered.add(id);
    for (const oldest of this.#remembered) {
      if (this.#remembered.size <= LOGIN_LIMITS.rememberedPasswordsCount) break;
      this.#remembered.delete(oldest);
    }
  }
}
