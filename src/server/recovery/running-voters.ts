/** Asks the other voters' addresses who runs there, so that a recovery does not override a live cluster. */
import type { BrokerConfig } from "../../core/config/broker-config.ts";
import type { PeerAddress } from "../../ports/peer-network.ts";
import type { Ports } from "../../ports/ports.ts";
import { probeHello } from "../quorum/bootstrap-discovery.ts";
import type { RaftHello } from "../quorum/cluster-formation.ts";
import { dialListOf } from "../quorum/dial-list.ts";
import type { StoredMetadata } from "./stored-metadata.ts";

/** This node may have missed a change of the voters, so it also asks the voters that the others name. */
export async function runningVoters(
  ports: Ports,
  { bootstrapServers = [], interBrokerListenerName, nodeId, voters }: BrokerConfig,
  stored: Pick<StoredMetadata, "image" | "voters">,
): Promise<readonly RaftHello[]> {
  const known = dialListOf({
    configured: bootstrapServers.length > 0 ? [] : voters,
    image: stored.image,
    listenerName: interBrokerListenerName,
    raftVoters: stored.voters,
    leads: false,
    hellos: [],
  }).addresses.filter(({ id }) => id !== nodeId);
  const first = await hellosAt(ports, [...bootstrapServers, ...known]);
  const named = first
    .flatMap((hello) => hello.voters ?? [])
    .filter(({ id }) => id !== nodeId && !first.some(({ node }) => node.id === id));
  return [...first, ...(await hellosAt(ports, named))];
}

/** Leaves out the addresses at which no node answers. */
export async function hellosAt(
  ports: Ports,
  addresses: readonly PeerAddress[],
): Promise<readonly RaftHello[]> {
  const hellos = await Promise.all(
    addresses.map(
      (address) =>
        new Promise<RaftHello | undefined>((resolve) => probeHello(ports, address, resolve)),
    ),
  );
  return hellos.filter((hello) => hello !== undefined);
}
