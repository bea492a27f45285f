/** Asks the other voters' addresses who runs there, so that a recovery does not override a live cluster. */
import type { BrokerConfig } from "../../core/config/broker-config.ts";
import type { PeerAddress } from "../../ports/peer-network.ts";
import type { Ports } from "../../ports/ports.ts";
import { probeHello } from "../quorum/bootstrap-discovery.ts";
import type { RaftHello } from "../quorum/cluster-formation.ts";

export async function runningVoters(
  ports: Ports,
  { bootstrapServers = [], nodeId, voters }: BrokerConfig,
): Promise<readonly RaftHello[]> {
  const addresses: readonly PeerAddress[] =
    bootstrapServers.length > 0 ? bootstrapServers : voters.filter(({ id }) => id !== nodeId);
  const hellos = await Promise.all(
    addresses.map(
      (address) =>
        new Promise<RaftHello | undefined>((resolve) => probeHello(ports, address, resolve)),
    ),
  );
  return hellos.filter((hello) => hello !== undefined);
}
