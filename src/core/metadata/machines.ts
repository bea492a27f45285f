/** The machine on which a broker runs. */
import { compareText } from "../base/text.ts";
import { isLoopback } from "../config/quorum-bootstrap.ts";
import { OttlaError } from "../model/errors.ts";
import { type BrokerId, sortedIds } from "../model/ids.ts";
import type { PlacedBroker } from "../placement/spread.ts";
import type { BrokerRegistration, MetadataImage } from "./image.ts";
import type { NodeChoice } from "./voters.ts";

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

/** Throws BROKER_ID_NOT_REGISTERED for a node or a machine that the cluster does not know. */
export function chosenNodes(
  { brokers }: MetadataImage,
  { brokerIds = [], machine }: NodeChoice,
): readonly BrokerId[] {
  const unknown = brokerIds.find((id) => !brokers.has(id));
  if (unknown !== undefined) {
    const message = `broker ${unknown} is not registered; the nodes are ${sortedIds(brokers.keys()).join(", ")}`;
    throw new OttlaError("BROKER_ID_NOT_REGISTERED", message, { field: "brokerId" });
  }
  const nodes = [...brokers.values()];
  const onMachine = nodes.filter((node) => machineOf(node) === machine).map(({ id }) => id);
  if (machine !== undefined && onMachine.length === 0) {
    const machines = [...new Set(nodes.map(machineOf))].sort(compareText).join(", ");
    const message = `no registered node is on machine ${JSON.stringify(machine)}; the machines are ${machines}`;
    throw new OttlaError("BROKER_ID_NOT_REGISTERED", message, { field: "machine" });
  }
  return sortedIds([...brokerIds, ...onMachine]);
}
