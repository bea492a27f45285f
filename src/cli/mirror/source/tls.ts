/** A client's `ssl.*` keys as options for Node. */
import { readdir, readFile } from "node:fs/promises";
import { join } from "node:path";
import type { ConnectionOptions } from "node:tls";
import { savedPem } from "../../../adapters/system/saved-text.ts";
import { buildClientContext, readTlsFiles } from "../../../adapters/tls/context.ts";
import { type TlsSettings, tlsSettingsOf } from "../../../core/config/security/tls-config.ts";
import { type ClientProperties, invalid } from "./client-properties.ts";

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
/** OpenSSL trusts only the files of a directory that are named after their subject's hash. */
const HASHED_NAME = /^[0-9a-f]{8}\.\d+$/;

/** Reads the stores again, so that a new connection has renewed certificates. */
export type CurrentTls = () => Promise<ConnectionOptions>;

export async function tlsOf(client: ClientProperties): Promise<CurrentTls> {
  const properties = new Map(KEYS.map((keys) => [keys[0], client.get(...keys) ?? ""]));
  if (properties.get("ssl.ca.location") === "probe") properties.delete("ssl.ca.location");
  properties.set("ssl.cipher.suites", client.get("ssl.cipher.suites")?.replaceAll(":", ",") ?? "");
  // The content of a store decides its format.
  for (const key of ["ssl.truststore.type", "ssl.keystore.type"])
    client.choice([key], ["JKS", "PKCS12", "PEM"]);
  const given = tlsSettingsOf({ properties }, { name: "", tls: true }, "client") as TlsSettings;
  const skipsHostName =
    client.choice([IDENTIFICATION], ["https", "none"]) !== "https" && client.has(IDENTIFICATION);
  const checks = {
    rejectUnauthorized:
      client.choice(["enable.ssl.certificate.verification"], ["true", "false"]) !== "false",
    ...(skipsHostName && { checkServerIdentity: () => undefined }),
  };
  const first = await withDirectoryRead(given);
  let files = await readTlsFiles(first);
  let secureContext = buildClientContext(first, files, Date.now());
  return async () => {
    try {
      const settings = await withDirectoryRead(given);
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

/** librdkafka's `ssl.ca.location` may name a directory, such as /etc/ssl/certs. */
async function withDirectoryRead(settings: TlsSettings): Promise<TlsSettings> {
  const [source] = settings.trustStore.sources;
  if (source?.key !== "ssl.ca.location" || !("file" in source)) return settings;
  const { file, key } = source;
  const names = await readdir(file).catch(() => undefined);
  if (names === undefined) return settings;
  let text = "";
  // A removed authority often leaves a broken link, which OpenSSL skips too.
  for (const name of names.filter((each) => HASHED_NAME.test(each)))
    text += await readFile(join(file, name))
      .then((bytes) => savedPem(bytes, { name }))
      .catch(() => "");
  if (text === "")
    throw invalid(
      key,
      `names the directory ${file}, which has no readable certificate with a hashed name; run \`openssl rehash\` on it, or name a file`,
    );
  return { ...settings, trustStore: { ...settings.trustStore, sources: [{ key, text }] } };
}
