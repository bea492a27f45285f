/** Asks the kernel for the connections, because a client need not report one that it replaces. */
import { type Cluster, PORTS } from "../hosts/cluster.ts";
import type { Host } from "../hosts/host.ts";
import type { Network } from "../hosts/network.ts";

/** The connections that the SDK and the brokers have opened, each named by its two ends. */
export async function openConnections(network: Network, cluster: Cluster): Promise<string[]> {
  const lists = await Promise.all([
    connectionsTo(PORTS.grpc, network.client),
    ...cluster.hosts.map((host) => connectionsTo(PORTS.internal, host)),
  ]);
  return lists.flat();
}

async function connectionsTo(port: number, from: Host): Promise<string[]> {
  const table = await from.run(["ss", "-Htn", "state", "established", "dport", `:${port}`]);
  return [...table.matchAll(/(\S+:\d+) +(\S+:\d+)/g)].map(([, own, peer]) => `${own} to ${peer}`);
}
