/**
 * `controller.quorum.bootstrap.servers` lists the voters by address alone. It applies only where
 * `controller.quorum.voters` is not set; the brokers then ask each address for its node id.
 */

import { formatAddress } from "../base/text.ts";
import type { BrokerConfig } from "./broker-config.ts";
import { splitList } from "./definitions.ts";
import { parseAddress } from "./listeners.ts";
import { refuse } from "./refuse.ts";

export const BOOTSTRAP_SERVERS = "controller.quorum.bootstrap.servers";

export interface ServerAddress {
  readonly host: string;
  readonly port: number;
}

/** Each address once; empty if the setting does not apply. Throws INVALID_CONFIG. */
export function parseBootstrapServers(
  properties: ReadonlyMap<string, string>,
): readonly ServerAddress[] {
  if (splitList(properties.get("controller.quorum.voters") ?? "").length > 0) return [];
  const servers = new Map<string, ServerAddress>();
  for (const part of splitList(properties.get(BOOTSTRAP_SERVERS) ?? "")) {
    // Kafka accepts a listener name before the address and ignores it.
    const server = parseAddress(BOOTSTRAP_SERVERS, part.replace(/^[\w%.-]*:\/\//, ""), 0);
    if (server.port === 0 || server.host.includes("@")) {
      refuse(BOOTSTRAP_SERVERS, part, "host:port of a controller listener, without a node id");
    }
    // A connection to the wildcard address reaches the local machine.
    const address = { host: server.host.toLowerCase() || "localhost", port: server.port };
    servers.set(formatAddress(address), address);
  }
  if (servers.size > 1 && !properties.has("node.id") && !properties.has("broker.id")) {
    refuse("node.id", undefined, `a different id on each node of ${BOOTSTRAP_SERVERS}`);
  }
  return [...servers.values()];
}

export function isLoopback(host: string): boolean {
  return host === "localhost" || host === "::1" || /^127(\.\d+){3}$/.test(host);
}

/** A node without the controller role must never found a cluster alone. */
export function mayBeController({ properties }: BrokerConfig): boolean {
  return splitList(properties.get("process.roles") ?? "controller").includes("controller");
}

/** Whether the configuration alone shows that `server` is this broker's controller listener. */
export function isOwnServer(config: BrokerConfig, server: ServerAddress): boolean {
  if (!mayBeController(config)) return false;
  const canonical = (host: string): string =>
    host.toLowerCase() === "localhost" ? "127.0.0.1" : host.toLowerCase();
  const isInternal = ({ name }: { readonly name: string }): boolean =>
    name === config.interBrokerListenerName;
  const bound = config.listeners.find(isInternal);
  const advertised = config.advertisedListeners.find(isInternal);
  if (bound?.port === server.port) {
    if (bound.host === "" && isLoopback(server.host)) return true;
    if (canonical(bound.host) === canonical(server.host)) return true;
  }
  // An advertised loopback address is often left over from a sample file, and proves nothing.
  return (
    !isLoopback(server.host) &&
    advertised?.port === server.port &&
    advertised.host.toLowerCase() === server.host
  );
}

/** A broker whose only bootstrap server is itself has nothing to discover: it is the only voter. */
export function asOnlyVoter(config: BrokerConfig, server: ServerAddress): BrokerConfig {
  // The default voter address follows the listener, so it also fits a listener on one loopback address.
  const voters = isLoopback(server.host) ? config.voters : [{ id: config.nodeId, ...server }];
  return { ...config, voters, bootstrapServers: [] };
}
