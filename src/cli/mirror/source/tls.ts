/** A client's `ssl.*` keys as options for Node. */
import type { ConnectionOptions } from "node:tls";
import { buildClientContext, readTlsFiles } from "../../../adapters/tls/context.ts";
import { type TlsSettings, tlsSettingsOf } from "../../../core/config/security/tls-config.ts";
import type { ClientProperties } from "./client-properties.ts";

/** The broker's key for each setting, then librdkafka's if it differs. */
const KEYS: readonly (readonly [string, ...string[]])[] = [
  ["ssl.truststore.location"],
  ["ssl.truststore.password"],
  ["ssl.truststore.certificates", "ssl.ca.pem"],
  ["ssl.ca.location"],
  ["ssl.keystore.location"],
  ["ssl.keystore.password"],
  ["ssl.keystore.certificate.chain", "ssl.certificate.pem"],
  ["ssl.keystore.key", "ssl.key.pem"],
  ["ssl.certificate.location"],
  ["ssl.key.location"],
  ["ssl.key.password"],
  ["ssl.enabled.protocols"],
  ["ssl.cipher.suites"],
];
const IDENTIFICATION = "ssl.endpoint.identification.algorithm";

/** Reads the stores again, so that a new connection has renewed certificates. */
export type CurrentTls = () => Promise<ConnectionOptions>;

export async function tlsOf(client: ClientProperties): Promise<CurrentTls> {
  const properties = new Map(KEYS.map((keys) => [keys[0], client.get(...keys) ?? ""]));
  if (properties.get("ssl.ca.location") === "probe") properties.delete("ssl.ca.location");
  properties.set("ssl.cipher.suites", client.get("ssl.cipher.suites")?.replaceAll(":", ",") ?? "");
  // The content of a store decides its format.
  for (const key of ["ssl.truststore.type", "ssl.keystore.type"])
    client.choice([key], ["JKS", "PKCS12", "PEM"]);
  const settings = tlsSettingsOf({ properties }, { name: "", tls: true }, "client") as TlsSettings;
  const skipsHostName =
    client.choice([IDENTIFICATION], ["https", "none"]) !== "https" && client.has(IDENTIFICATION);
  const checks = {
    rejectUnauthorized:
      client.choice(["enable.ssl.certificate.verification"], ["true", "false"]) !== "false",
    ...(skipsHostName && { checkServerIdentity: () => undefined }),
  };
  let files = await readTlsFiles(settings);
  let secureContext = buildClientContext(settings, files, Date.now());
  return async () => {
    try {
      const fresh = await readTlsFiles(settings);
      if (fresh.digest !== files.digest)
        secureContext = buildClientContext(settings, fresh, Date.now());
      files = fresh;
    } catch {
      // The files may be half rotated. The next connection reads them again.
    }
    return { secureContext, ...checks };
  };
}
