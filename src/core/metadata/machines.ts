/** The machine on which a broker runs. */
import { isLoopback } from "../config/quorum-bootstrap.ts";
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
