/** Turns `--source` and `--source-config` into a client of the source. */
import { systemClock } from "../../../adapters/system/system-clock.ts";
import { systemTimers } from "../../../adapters/system/system-timers.ts";
import { splitList } from "../../../core/config/definitions.ts";
import { parseAddress } from "../../../core/config/listeners.ts";
import { OttlaError, toOttlaError } from "../../../core/model/errors.ts";
import { kafkaSource } from "../../../mirror/source/kafka-source.ts";
import type { MirrorSource } from "../../../mirror/source/source.ts";
import type { PeerAddress } from "../../../ports/peer-network.ts";
import {
  ClientProperties,
  formatKeys,
  invalid,
  readClientProperties,
} from "./client-properties.ts";
import { loginOf } from "./logins.ts";
import { connectWith } from "./sockets.ts";
import { tlsOf } from "./tls.ts";

const KAFKA_PORT = 9092;
const PROTOCOLS = ["PLAINTEXT", "SSL", "SASL_PLAINTEXT", "SASL_SSL"] as const;
/** These tune Java's implementation, or belong to a mechanism that is not in use. */
const HARMLESS_KEY =
  /^ssl\.(?:protocol|provider|client\.auth|\w+manager\.algorithm|secure\.random)|^sasl\.(?:kerberos|username|password|enabled\.|mechanism\.|login\.(?:refresh|retry|connect|read)|oauthbearer\.(?!assertion|metadata))/;

/** Checks the file and its stores. The first call of `source` connects. */
export async function openSource({
  configFile,
  servers: given,
  timeoutMs,
}: {
  readonly servers: readonly string[];
  readonly configFile?: string | undefined;
  readonly timeoutMs: number;
}): Promise<{ source: MirrorSource; warnings: string[] }> {
  const client =
    configFile === undefined ? new ClientProperties(new Map()) : readClientProperties(configFile);
  const listed = splitList(client.get("bootstrap.servers", "metadata.broker.list") ?? "");
  const servers =
    given.length > 0 ? addressesOf("--source", given) : addressesOf("bootstrap.servers", listed);
  if (servers.length === 0)
    throw invalid("--source", "is required, unless --source-config has bootstrap.servers");
  try {
    const protocol = client.choice(["security.protocol"], PROTOCOLS) ?? "PLAINTEXT";
    const login = protocol.startsWith("SASL") ? await loginOf(client, timeoutMs) : undefined;
    const tls = protocol.endsWith("SSL") ? await tlsOf(client) : undefined;
    const unread = client.unreadKeys();
    for (const key of unread) {
      const applies = (login && key.startsWith("sasl.")) || (tls && key.startsWith("ssl."));
      if (applies && !client.isEmpty(key) && !HARMLESS_KEY.test(key))
        throw invalid(key, "is not a supported security setting");
    }
    const warnings = unread.length > 0 ? [`${configFile}: ignoring ${formatKeys(unread)}`] : [];
    if ((await tls?.())?.rejectUnauthorized === false) {
      warnings.push(`${configFile}: the source's certificates are not verified`);
    }
    const ports = { clock: systemClock, timers: systemTimers };
    return {
      source: kafkaSource({ ports, servers, timeoutMs, login, connect: connectWith(tls) }),
      warnings,
    };
  } catch (thrown) {
    const { code, message } = toOttlaError(thrown);
    throw new OttlaError(code, `${configFile}: ${message}`, { field: "--source-config" });
  }
}

function addressesOf(key: string, servers: readonly string[]): PeerAddress[] {
  return servers.map((server) => {
    if (server.includes("@")) throw invalid(key, "must be host:port, without a user or password");
    const { host, port } = parseAddress(key, server, KAFKA_PORT);
    return { host: host || "localhost", port };
  });
}
