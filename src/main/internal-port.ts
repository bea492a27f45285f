import { once } from "node:events";
import { type AddressInfo, createServer } from "node:net";
import type { BrokerConfig, Listener } from "../core/config/broker-config.ts";

/**
 * Gives a standalone broker's internal listener a free port if it has port 0. The broker connects to
 * its own controller, so the port must be known before the listener opens.
 */
export async function withInternalPort(config: BrokerConfig): Promise<BrokerConfig> {
  if (!config.voters.some(({ port }) => port === 0)) return config;
  const server = createServer().listen(0, "127.0.0.1");
  await once(server, "listening");
  const { port } = server.address() as AddressInfo;
  await once(server.close(), "close");
  const placed = (listener: Listener): Listener =>
    listener.protocol === "INTERNAL" && listener.port === 0 ? { ...listener, port } : listener;
  return {
    ...config,
    listeners: config.listeners.map(placed),
    advertisedListeners: config.advertisedListeners.map(placed),
    voters: config.voters.map((voter) => ({ ...voter, port })),
  };
}
