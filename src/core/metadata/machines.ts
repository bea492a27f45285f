/** The machine on which a broker runs. */
import { isLoopback } from "../config/quorum-bootstrap.ts";
import type { PlacedBroker } from "../placement/spread.ts";
import type { BrokerRegistration } from "./image.ts";

/**
 * `broker.machine`, or else the advertised host. The host for other brokers is preferred, because
 * the host for clients may be a load balancer that all brokers share.
 */
export function machineOf(broker: Pick<BrokerRegistration, "endpoints" | "machine">): string {
  const { endpoints, machine } = broker;
  if (machine !== undefined) return machine;
  const endpoint =
    endpoints.find(({ name }) => name === "INTERNAL" || name === "CONTROLLER") ??
    endpoints.find(({ host }) => !isLoopback(host)) ??
    endpoints[0];
  return endpoint?.host ?? "";
}

export function placeOf(broker: BrokerRegistration): PlacedBroker {
  const { id, rack, fenced, inControlledShutdown } = broker;
  return { id, rack, machine: machineOf(broker), live: !fenced && !inControlledShutdown };
}
