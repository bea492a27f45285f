/**
 * Decides by name resolution whether the only entry of `controller.quorum.bootstrap.servers` is this
 * broker. Reaching itself there is not enough: behind a load balancer or a shared DNS name every node
 * could reach itself, and each would found a cluster.
 */
import { lookup } from "node:dns/promises";
import { networkInterfaces } from "node:os";
import type { BrokerConfig } from "../core/config/broker-config.ts";
import {
  asOnlyVoter,
  isLoopback,
  isOwnServer,
  mayBeController,
} from "../core/config/quorum-bootstrap.ts";

export interface HostAddresses {
  /** Empty if the name does not resolve. */
  resolve(host: string): Promise<readonly string[]>;
  local(): readonly string[];
}

const systemAddresses: HostAddresses = {
  resolve: (host) =>
    lookup(host, { all: true }).then(
      (found) => found.map(({ address }) => address),
      () => [],
    ),
  local: () =>
    Object.values(networkInterfaces()).flatMap((each) => each?.map(({ address }) => address) ?? []),
};

export async function resolveOwnBootstrapServer(
  config: BrokerConfig,
  addresses: HostAddresses = systemAddresses,
): Promise<BrokerConfig> {
  const [server, ...others] = config.bootstrapServers ?? [];
  if (server === undefined || others.length > 0 || isOwnServer(config, server)) return config;
  const listener = config.listeners.find(({ name }) => name === config.interBrokerListenerName);
  if (listener?.port !== server.port || !mayBeController(config)) return config;
  const listed = await addresses.resolve(server.host);
  const local = addresses.local();
  const isLocal = (address: string): boolean => isLoopback(address) || local.includes(address);
  if (listed.length === 0 || !listed.every(isLocal)) return config;
  const bound = listener.host === "" ? listed : await addresses.resolve(listener.host);
  return bound.some((address) => listed.includes(address)) ? asOnlyVoter(config, server) : config;
}
