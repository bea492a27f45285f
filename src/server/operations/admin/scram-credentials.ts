/** Derives the verifiers that the cluster stores, so that no password reaches the controller. */
import { utf8 } from "../../../core/base/bytes.ts";
import type { UserChange } from "../../../core/metadata/security-commands.ts";
import { keysOf } from "../../../core/security/sasl/scram.ts";
import { toBase64 } from "../../../core/security/sasl/text.ts";
import {
  SCRAM_ITERATIONS_DEFAULT,
  SCRAM_MECHANISMS,
  type ScramCredential,
} from "../../../core/security/scram-credential.ts";
import type { Hash } from "../../../ports/login-crypto.ts";
import type { Ports } from "../../../ports/ports.ts";

/** As long as the salts that a login invents for unknown users, so that the two look alike. */
const SALT_BYTES = 32;

export function credentialOf(
  hash: Hash,
  saltedPassword: Uint8Array,
  salt: Uint8Array,
  iterations: number,
): ScramCredential {
  const { serverKey, storedKey } = keysOf(hash, saltedPassword);
  return {
    salt: toBase64(salt),
    storedKey: toBase64(storedKey),
    serverKey: toBase64(serverKey),
    iterations,
  };
}

/** One credential for each mechanism. They are derived in turn, because storage shares the thread pool. */
export async function credentialsOfPassword(
  { hashes, random }: Pick<Ports, "hashes" | "random">,
  password: string,
): Promise<UserChange["credentials"]> {
  const credentials: UserChange["credentials"][number][] = [];
  for (const mechanism of SCRAM_MECHANISMS) {
    const [hash, salt] = [hashes[mechanism], random.bytes(SALT_BYTES)];
    const salted = await hash.pbkdf2(utf8(password), salt, SCRAM_ITERATIONS_DEFAULT);
    credentials.push({
      mechanism,
      credential: credentialOf(hash, salted, salt, SCRAM_ITERATIONS_DEFAULT),
    });
  }
  return credentials;
}
