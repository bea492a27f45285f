/** Finds the SCRAM verifier of a name. An unknown name gets a made-up one that no password matches. */

import { EMPTY_BYTES, utf8 } from "../../../core/base/bytes.ts";
import { ADMIN_USER } from "../../../core/config/security/access-config.ts";
import type { MetadataImage } from "../../../core/metadata/image.ts";
import { partitionHosts } from "../../../core/metadata/node-roles.ts";
import { keysOf, type ScramVerifier } from "../../../core/security/sasl/scram.ts";
import { fromBase64, toBase64 } from "../../../core/security/sasl/text.ts";
import {
  SCRAM_ITERATIONS_DEFAULT,
  type ScramCredential,
  type ScramMechanism,
  sameCredential,
} from "../../../core/security/scram-credential.ts";
import type { Hashes } from "../../../ports/login-crypto.ts";
import type { Random } from "../../../ports/random.ts";

export interface Account {
  readonly mechanism: ScramMechanism;
  readonly verifier: ScramVerifier;
  /** False once the credential has been changed or deleted. */
  isCurrent(): boolean;
  /** The account as it is now. Undefined once the credential has been deleted. */
  latest(): Account | undefined;
}

export interface UsersOptions {
  readonly hashes: Hashes;
  readonly random: Random;
  readonly image: () => MetadataImage;
  /** The content of `admin.password.file`. It hides a stored user of the same name. */
  readonly adminPassword: string | undefined;
}

export class Users {
  readonly #options: UsersOptions;
  readonly #unguessable: Uint8Array;
  readonly #admin = new Map<ScramMechanism, { salt: string; verifier: Promise<ScramVerifier> }>();

  constructor(options: UsersOptions) {
    this.#options = options;
    this.#unguessable = options.random.bytes(32);
  }

  /** Whether `password` is the configured one: the administrator's, or one of `sasl.jaas.config`. */
  isConfigured(user: string, password: string, others: ReadonlyMap<string, string>): boolean {
    const { adminPassword, hashes } = this.#options;
    const hash = hashes["SCRAM-SHA-256"];
    // Digests have one length, so the comparison does not reveal the password's.
    const given = hash.digest(utf8(password));
    return [user === ADMIN_USER ? adminPassword : undefined, others.get(user)].some(
      (known) => hash.equal(given, hash.digest(utf8(known ?? ""))) && known !== undefined,
    );
  }

  /** The account to check a password against, after `isConfigured` has refused it. */
  forPassword(user: string): Account {
    return (
      this.#stored(user, "SCRAM-SHA-256") ??
      this.#stored(user, "SCRAM-SHA-512") ??
      this.#madeUp(user, "SCRAM-SHA-256")
    );
  }

  async forScram(user: string, mechanism: ScramMechanism): Promise<Account> {
    const { adminPassword } = this.#options;
    if (user !== ADMIN_USER || adminPassword === undefined) {
      return this.#stored(user, mechanism) ?? this.#madeUp(user, mechanism);
    }
    const verifier = await this.#adminVerifier(adminPassword, mechanism);
    const account: Account = { mechanism, verifier, isCurrent: () => true, latest: () => account };
    return account;
  }

  #adminVerifier(password: string, mechanism: ScramMechanism): Promise<ScramVerifier> {
    const { salt, iterations } = this.#madeUp(ADMIN_USER, mechanism).verifier;
    const derived = this.#admin.get(mechanism);
    if (derived?.salt === toBase64(salt)) return derived.verifier;
    const hash = this.#options.hashes[mechanism];
    const verifier = hash
      .pbkdf2(utf8(password), salt, iterations)
      .then((salted) => ({ salt, iterations, ...keysOf(hash, salted) }));
    this.#admin.set(mechanism, { salt: toBase64(salt), verifier });
    return verifier;
  }

  #stored(user: string, mechanism: ScramMechanism): Account | undefined {
    const { adminPassword, image } = this.#options;
    if (user === ADMIN_USER && adminPassword !== undefined) return undefined;
    const find = (): ScramCredential | undefined =>
      image().scramCredentials.get(user)?.get(mechanism);
    const credential = find();
    if (credential === undefined) return undefined;
    const bytesOf = (text: string): Uint8Array => fromBase64(text) ?? EMPTY_BYTES;
    const verifier = {
      salt: bytesOf(credential.salt),
      iterations: credential.iterations,
      storedKey: bytesOf(credential.storedKey),
      serverKey: bytesOf(credential.serverKey),
    };
    const isCurrent = (): boolean => sameCredential(find(), credential);
    return { mechanism, verifier, isCurrent, latest: () => this.#stored(user, mechanism) };
  }

  /**
   * A real salt is the same on every broker and after a restart, so this one must be too. Its key is
   * the random directory id of the first broker, which only a logged-in client can learn.
   */
  #madeUp(user: string, mechanism: ScramMechanism): Account {
    const { hashes, image } = this.#options;
    const { clusterId } = image();
    const [first] = partitionHosts(image()).toSorted((left, right) => left.id - right.id);
    const directory = first?.directories[0];
    const key = utf8(`${clusterId},${directory}`);
    const salt = hashes["SCRAM-SHA-256"].hmac(key, utf8(`${mechanism},${user}`));
    const keys = keysOf(hashes[mechanism], this.#unguessable);
    const verifier = { salt, iterations: SCRAM_ITERATIONS_DEFAULT, ...keys };
    return { mechanism, verifier, isCurrent: () => false, latest: () => undefined };
  }
}
