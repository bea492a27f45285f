/** The addresses that a broker binds and registers. */

import { assert } from "../../core/base/assert.ts";
import type { BrokerConfig, VoterAddress } from "../../core/config/broker-config.ts";
import { BOOTSTRAP_SERVERS, isLoopback } from "../../core/config/quorum-bootstrap.ts";
import type { Endpoint } from "../../core/metadata/records.ts";
import { OttlaError } from "../../core/model/errors.ts";
import type { PeerAddress } from "../../ports/peer-network.ts";
import type { VoterDiscovery } from "./voter-discovery.ts";

const LOOPBACK = "127.0.0.1";

/** An advertised listener that is bound to every interface gets the host that the voters know. */
export function advertisedEndpoints(
  config: BrokerConfig,
  ownVoter: VoterAddress | undefined,
  internal: PeerAddress,
): readonly Endpoint[] {
  const reachable = ownVoter?.host ?? observerHost(config) ?? LOOPBACK;
  return config.advertisedListeners.map(({ name, host, port }) => ({
    name,
    host: host === "" ? reachable : host,
    port: name === config.interBrokerListenerName && port === 0 ? internal.port : port,
  }));
}

/**
 * Whether the broker knows the host to register. A listener on every interface is registered under the
 * broker's entry in the bootstrap servers, which discovery may still have to find.
 */
export function ownAddressState(
  config: BrokerConfig,
  discovery: Pick<VoterDiscovery, "mayFindSelf" | "ownVoter">,
  areVotersStored = false,
): "known" | "pending" | "missing" {
  const { advertisedListeners, bootstrapServers = [] } = config;
  const needsHost = advertisedListeners.some(
    ({ host, protocol }) => host === "" && protocol !== "HTTP",
  );
  if (!needsHost || bootstrapServers.length === 0 || discovery.ownVoter !== undefined)
    return "known";
  const hasOtherHost = observerHost(config) !== undefined;
  // A stored voter need not be listed, and a listed server may be gone for good.
  if (discovery.mayFindSelf && !(areVotersStored && hasOtherHost)) return "pending";
  return hasOtherHost ? "known" : "missing";
}

export function missingAddress(): OttlaError {
  const message = `advertised.listeners is needed: the listeners are bound to every interface, and ${BOOTSTRAP_SERVERS} does not list this broker`;
  return new OttlaError("INVALID_CONFIG", message, { field: "advertised.listeners" });
}

/** The host of a broker that is not among its bootstrap servers, if the configuration shows it. */
function observerHost(config: BrokerConfig): string | undefined {
  const { advertisedListeners, bootstrapServers = [] } = config;
  if (bootstrapServers.every(({ host }) => isLoopback(host))) return LOOPBACK;
  return advertisedListeners.find(({ host }) => host !== "" && !isLoopback(host))?.host;
}

export function internalListener(config: BrokerConfig): PeerAddress {
  const name = config.interBrokerListenerName;
  const listener = config.listeners.find((candidate) => candidate.name === name);
  assert(listener !== undefined, `listeners has no ${name}, which parsing refuses`);
  return { host: listener.host, port: listener.port };
}
