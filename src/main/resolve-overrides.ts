/** Resolves the hosts of `max.connections.per.ip.overrides` once at start, as Kafka does. */
import { lookup } from "node:dns/promises";
import { isIP, isIPv6, SocketAddress } from "node:net";
import type { BrokerConfig } from "../core/config/broker-config.ts";
import { connectionOverrides } from "../core/config/connection-overrides.ts";
import type { ConfigWarning, WarnedConfig } from "../core/config/warnings.ts";

type Resolver = (host: string) => Promise<readonly string[]>;

async function systemResolver(host: string): Promise<readonly string[]> {
  return (await lookup(host, { all: true })).map(({ address }) => address);
}

/** A host that does not resolve is skipped with a warning. Rejects with INVALID_CONFIG. */
export async function resolveOverrides(
  config: BrokerConfig,
  resolve: Resolver = systemResolver,
): Promise<WarnedConfig> {
  const connectionsPerIpOverrides = new Map<string, number>();
  const warnings: ConfigWarning[] = [];
  for (const [host, count] of connectionOverrides(config.properties)) {
    const addresses = isIP(host) === 0 ? await resolve(host).catch(() => []) : [host];
    for (const address of addresses) connectionsPerIpOverrides.set(canonical(address), count);
    if (addresses.length > 0) continue;
    warnings.push({
      message:
        "a host in max.connections.per.ip.overrides does not resolve; max.connections.per.ip applies to it",
      fields: { host },
    });
  }
  return { config: { ...config, connectionsPerIpOverrides }, warnings };
}

/** Normalizes an address to the form in which a socket reports its peer. */
function canonical(address: string): string {
  if (!isIPv6(address)) return address;
  return new SocketAddress({ address, family: "ipv6" }).address.replace(/^::ffff:(?=.*\.)/, "");
}
