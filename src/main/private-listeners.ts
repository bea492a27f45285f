/**
 * A listener without a login or a host stays on loopback until the operator names an address beyond it, in
 * `advertised.listeners` or among the voters. In the image, the published port restricts access instead.
 */
import { isIP } from "node:net";
import type { BrokerConfig } from "../core/config/broker-config.ts";
import { splitList } from "../core/config/definitions.ts";
import { isLoopback } from "../core/config/quorum-bootstrap.ts";
import { isOpen } from "../core/config/security/check-security.ts";
import { LOOPBACK } from "./local-cluster.ts";

const WILDCARD = /^([^:]+):\/\/(?:0\.0\.0\.0|\[::\]|::(?=:))/;

export function withPrivateListeners(config: BrokerConfig, inImage: boolean): BrokerConfig {
  const { advertisedListeners, bootstrapServers = [], nodeId, properties, voters } = config;
  const addresses = [...advertisedListeners, ...voters, ...bootstrapServers];
  if (inImage || addresses.some(({ host }) => host !== "" && !isLoopback(host))) return config;
  const written = splitList(properties.get("listeners")?.toUpperCase() ?? "");
  const wildcards = written.map((part) => WILDCARD.exec(part)?.[1]);
  const listeners = config.listeners.map((listener) => {
    const { host, name } = listener;
    if (host !== "" || wildcards.includes(name) || !isOpen(config, listener)) return listener;
    const known =
      advertisedListeners.find((one) => one.name === name)?.host ||
      voters.find(({ id }) => id === nodeId)?.host;
    return { ...listener, host: isIP(known ?? "") === 0 ? LOOPBACK : known! };
  });
  return { ...config, listeners };
}
