/**
 * In `advertised.listeners`, `NAME://:port` stands for the broker's own host, which it normally takes
 * from the voters. A loopback address there would send the clients in other containers to themselves.
 * In the image the broker then advertises the container's host name, as Kafka does.
 */
import { hostname } from "node:os";
import type { BrokerConfig } from "../core/config/broker-config.ts";
import { splitList } from "../core/config/definitions.ts";
import { isLoopback } from "../core/config/quorum-bootstrap.ts";
import { thisHost } from "./data-location.ts";

/** `container` is the host name, or null outside the image. */
export function withContainerHost(
  config: BrokerConfig,
  container: string | null = thisHost.inImage ? hostname() : null,
): BrokerConfig {
  const { bootstrapServers = [], listeners, properties, voters } = config;
  const quorum = bootstrapServers.length > 0 ? bootstrapServers : voters;
  if (container === null || !quorum.every(({ host }) => isLoopback(host))) return config;
  const written = splitList(properties.get("advertised.listeners")?.toUpperCase() ?? "");
  const advertisedListeners = config.advertisedListeners.map((listener) => {
    const { name, protocol } = listener;
    const meansOwnHost =
      protocol !== "INTERNAL" &&
      written.some((part) => part.startsWith(`${name}://:`)) &&
      listeners.some((bound) => bound.name === name && bound.host === "");
    return meansOwnHost && listener.host === "" ? { ...listener, host: container } : listener;
  });
  return { ...config, advertisedListeners };
}
