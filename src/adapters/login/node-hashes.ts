/** The hash functions of SCRAM, from OpenSSL. */
import { createHash, createHmac, pbkdf2, timingSafeEqual } from "node:crypto";
import { promisify } from "node:util";
import type { Hash, Hashes } from "../../ports/login-crypto.ts";

const derive = promisify(pbkdf2);

function hashOf(algorithm: string, digestBytes: number): Hash {
  return {
    digest: (data) => createHash(algorithm).update(data).digest(),
    hmac: (key, data) => createHmac(algorithm, key).update(data).digest(),
    equal: (left, right) => left.length === right.length && timingSafeEqual(left, right),
    pbkdf2: (password, salt, iterations) =>
      derive(password, salt, iterations, digestBytes, algorithm),
  };
}

export const NODE_HASHES: Hashes = {
  "SCRAM-SHA-256": hashOf("sha256", 32),
  "SCRAM-SHA-512": hashOf("sha512", 64),
};
