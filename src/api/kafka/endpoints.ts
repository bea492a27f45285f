/** Broker addresses for clients of one listener: the other brokers' listeners of the same name. */

import type { BrokerRegistration } from "../../core/metadata/image.ts";
import { endpointOf } from "../../core/metadata/image.ts";
import type { BrokerId } from "../../core/model/ids.ts";
import type { CallerApi } from "../../server/access/caller-api.ts";
import type { LeaderHint } from "../../server/operations/leader-hint.ts";

/** A broker's address, in the form that several responses share. */
export interface NodeEndpoint {
  readonly nodeId: BrokerId;
  readonly host: string;
  readonly port: number;
  readonly rack: string | null;
}

/** Brokers that clients of the listener can reach. */
export function nodeEndpoints(
  brokers: Iterable<BrokerRegistration>,
  listenerName: string,
): NodeEndpoint[] {
  const nodes: NodeEndpoint[] = [];
  for (const broker of brokers) {
    const endpoint = endpointOf(broker, listenerName);
    if (endpoint === undefined) continue;
    nodes.push({ nodeId: broker.id, host: endpoint.host, port: endpoint.port, rack: broker.rack });
  }
  return nodes;
}

/** The distinct leaders that results name (KIP-951), so that a client needs no Metadata request. */
export function hintedEndpoints(
  hints: Iterable<LeaderHint | undefined>,
  api: CallerApi,
): NodeEndpoint[] {
  const image = api.image();
  const brokers = new Set<BrokerRegistration>();
  for (const hint of hints) {
    const broker = hint === undefined ? undefined : image.brokers.get(hint.brokerId);
    if (broker !== undefined) brokers.add(broker);
  }
  return nodeEndpoints(brokers, api.caller.listenerName);
}
