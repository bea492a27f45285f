/**
 * The server's side of SCRAM (RFC 5802), as three steps: `parseClientFirst`, `challenge` and
 * `verifyClientFinal`. As in Kafka, names and passwords are plain UTF-8, without SASLprep.
 */
import { utf8 } from "../../base/bytes.ts";
import { fromBase64, fromSaslName, splitGs2, strictText, toBase64 } from "./text.ts";

const CLIENT_FIRST = /^n=([^,]+),r=([!-+\--~]+)(,.*)?$/s;
const CLIENT_FINAL = /^(c=([^,]+),r=([^,]+)(?:,.*)?),p=([^,]+)$/s;
const EXTENSION = /^[A-Za-z]+=/;

/** The hash functions of one mechanism. */
export interface ScramHash {
  digest(data: Uint8Array): Uint8Array;
  hmac(key: Uint8Array, data: Uint8Array): Uint8Array;
  /** Takes the same time wherever the two differ. */
  equal(left: Uint8Array, right: Uint8Array): boolean;
}

/** What the server keeps of a password. */
export interface ScramVerifier {
  readonly salt: Uint8Array;
  readonly iterations: number;
  readonly storedKey: Uint8Array;
  readonly serverKey: Uint8Array;
}

export interface ClientFirst {
  readonly header: string;
  /** The message without its header. */
  readonly bare: string;
  /** Empty if the client names none. */
  readonly authorizationId: string;
  readonly username: string;
  readonly nonce: string;
}

/** The state between the server's first message and the client's last. */
export interface Challenge {
  readonly first: ClientFirst;
  readonly verifier: ScramVerifier;
  /** The client's nonce followed by the server's. */
  readonly nonce: string;
  /** The message to send. */
  readonly serverFirst: string;
}

export type ScramResult =
  | { readonly outcome: "proven"; readonly serverFinal: string }
  | { readonly outcome: "malformed" | "wrong-proof" };

/** Returns undefined for a malformed message, and for a login with a delegation token. */
export function parseClientFirst(bytes: Uint8Array): ClientFirst | undefined {
  const message = splitGs2(bytes);
  if (message === undefined) return undefined;
  const { authorizationId, header, rest: bare } = message;
  const [, name = "", nonce, more = ""] = CLIENT_FIRST.exec(bare) ?? [];
  const username = fromSaslName(name);
  if (nonce === undefined || username === undefined) return undefined;
  const extensions = more.split(",").slice(1);
  if (extensions.some((each) => !EXTENSION.test(each) || each === "tokenauth=true")) {
    return undefined;
  }
  return { header, bare, authorizationId, username, nonce };
}

/** `serverNonce` must be unpredictable, printable and without a comma. */
export function challenge(
  first: ClientFirst,
  verifier: ScramVerifier,
  serverNonce: string,
): Challenge {
  const nonce = first.nonce + serverNonce;
  const serverFirst = `r=${nonce},s=${toBase64(verifier.salt)},i=${verifier.iterations}`;
  return { first, verifier, nonce, serverFirst };
}

export function verifyClientFinal(
  hash: ScramHash,
  { first, nonce, serverFirst, verifier }: Challenge,
  bytes: Uint8Array,
): ScramResult {
  const [, withoutProof, binding, echoed, encodedProof = ""] =
    CLIENT_FINAL.exec(strictText(bytes) ?? "") ?? [];
  const proof = fromBase64(encodedProof);
  // librdkafka before 2.6.1 repeats its own nonce. Both forms hold the server's fresh part.
  const isFresh = echoed === nonce || echoed === first.nonce + nonce;
  if (proof === undefined || !isFresh || binding !== toBase64(utf8(first.header))) {
    return { outcome: "malformed" };
  }
  const signed = utf8(`${first.bare},${serverFirst},${withoutProof}`);
  const signature = hash.hmac(verifier.storedKey, signed);
  if (proof.length !== signature.length) return { outcome: "malformed" };
  const clientKey = signature.map((byte, at) => byte ^ (proof[at] as number));
  if (!hash.equal(hash.digest(clientKey), verifier.storedKey)) return { outcome: "wrong-proof" };
  return { outcome: "proven", serverFinal: `v=${toBase64(hash.hmac(verifier.serverKey, signed))}` };
}

/** The keys of a verifier, from the result of PBKDF2. */
export function keysOf(
  hash: ScramHash,
  saltedPassword: Uint8Array,
): Pick<ScramVerifier, "storedKey" | "serverKey"> {
  return {
    storedKey: hash.digest(hash.hmac(saltedPassword, utf8("Client Key"))),
    serverKey: hash.hmac(saltedPassword, utf8("Server Key")),
  };
}
