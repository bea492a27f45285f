/** `ssl.cipher.suites` as options for Node. */
import { getCiphers, type SecureContextOptions } from "node:tls";
import type { TlsSettings } from "../../core/config/security/tls-config.ts";
import { OttlaError } from "../../core/model/errors.ts";

export interface CipherChoice {
  readonly options: Pick<SecureContextOptions, "ciphers" | "dhparam">;
  /** The listed suites that Node lacks. Lists written for Java usually have some. */
  readonly skipped: readonly string[];
}

/** Throws INVALID_CONFIG if the list leaves no suite for a handshake. */
export function chooseCiphers({ cipherSuites, maxVersion }: TlsSettings): CipherChoice {
  if (cipherSuites.length === 0) return { options: {}, skipped: [] };
  const known = new Set(getCiphers().map((name) => name.toUpperCase()));
  const names = cipherSuites.map(opensslNameOf).filter((name) => known.has(name));
  // In OpenSSL, only the suites of TLS 1.3 begin with TLS_.
  if (!names.some((name) => maxVersion === "TLSv1.3" || !name.startsWith("TLS_"))) {
    const field = "ssl.cipher.suites";
    const message = `${field} is ${JSON.stringify(cipherSuites.join())}; expected at least one suite that Node supports up to ${maxVersion}, such as TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384`;
    throw new OttlaError("INVALID_CONFIG", message, { field });
  }
  return {
    // Without parameters, Node would silently leave out the DHE suites.
    options: { ciphers: names.join(":"), dhparam: "auto" },
    skipped: cipherSuites.filter((suite) => !known.has(opensslNameOf(suite))),
  };
}

/** Java uses the standard names of cipher suites. OpenSSL has its own for those of TLS 1.2. */
function opensslNameOf(suite: string): string {
  const name = suite.toUpperCase();
  if (!name.includes("_WITH_")) return name;
  return name
    .replace(/^TLS_(?:RSA_WITH_)?|WITH_|CBC_|(?<=POLY1305)_SHA256/g, "")
    .replace("AES_", "AES")
    .replaceAll("_", "-");
}
