/** The client's side of SCRAM, written from RFC 5802 without the broker's code. */
import { createHash, createHmac, pbkdf2Sync } from "node:crypto";
import type { ScramVerifier } from "../../src/core/security/sasl/scram.ts";
import type { ScramCredential, ScramMechanism } from "../../src/core/security/scram-credential.ts";

/** RFC 5802 lets a client keep its salted password for later logins. */
const saltedPasswords = new Map<string, Buffer>();

function keys(mechanism: ScramMechanism, password: string, salt: Uint8Array, iterations: number) {
  const [algorithm, size] = mechanism === "SCRAM-SHA-256" ? ["sha256", 32] : ["sha512", 64];
  const hmac = (key: Uint8Array, data: string) => createHmac(algorithm, key).update(data).digest();
  const id = `${mechanism} ${salt.join()} ${iterations} ${password}`;
  const salted = saltedPasswords.get(id) ?? pbkdf2Sync(password, salt, iterations, size, algorithm);
  saltedPasswords.set(id, salted);
  const clientKey = hmac(salted, "Client Key");
  const storedKey = createHash(algorithm).update(clientKey).digest();
  return { hmac, clientKey, storedKey, serverKey: hmac(salted, "Server Key") };
}

export function scramVerifier(
  mechanism: ScramMechanism,
  password: string,
  salt: Uint8Array = Buffer.from("a salt"),
): ScramVerifier {
  const { serverKey, storedKey } = keys(mechanism, password, salt, 4_096);
  return { salt, iterations: 4_096, storedKey, serverKey };
}

/** A verifier as the metadata image holds it. */
export function scramCredential(
  mechanism: ScramMechanism,
  password: string,
  ownSalt?: Uint8Array,
): ScramCredential {
  const { iterations, salt, serverKey, storedKey } = scramVerifier(mechanism, password, ownSalt);
  const base64 = (bytes: Uint8Array): string => Buffer.from(bytes).toString("base64");
  return {
    iterations,
    salt: base64(salt),
    storedKey: base64(storedKey),
    serverKey: base64(serverKey),
  };
}

export function scramClientFinal(login: {
  readonly mechanism: ScramMechanism;
  readonly password: string;
  /** The client's first message without its header, which must be "n,,". */
  readonly bare: string;
  readonly serverFirst: string;
  /** Old librdkafka puts its own nonce before the server's. */
  readonly noncePrefix?: string;
}): string {
  const { bare, mechanism, noncePrefix = "", password, serverFirst } = login;
  const [nonce, salt = "", iterations] = serverFirst.split(",").map((part) => part.slice(2));
  const derived = keys(mechanism, password, Buffer.from(salt, "base64"), Number(iterations));
  const withoutProof = `c=biws,r=${noncePrefix}${nonce}`;
  const signature = derived.hmac(derived.storedKey, `${bare},${serverFirst},${withoutProof}`);
  const proof = derived.clientKey.map((byte, at) => byte ^ (signature[at] as number));
  return `${withoutProof},p=${Buffer.from(proof).toString("base64")}`;
}
