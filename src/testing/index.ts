/**
 * `ottla/testing`: a cluster of real brokers inside a Node test.
 *
 *     await using cluster = await startCluster({ brokers: 3, topics: ["orders"] });
 *     const producer = new Producer({ bootstrapServers: cluster.bootstrapServers });
 *     await cluster.killBroker(1);
 */
import { Cluster } from "./cluster.ts";
import type { StartClusterOptions } from "./options.ts";

/**
 * Starts brokers as child processes, on free ports and in a temporary directory. Resolves once a
 * write can be acknowledged. A rejection quotes the broker's log.
 */
export function startCluster(options: StartClusterOptions = {}): Promise<Cluster> {
  return Cluster.start(options);
}

export type { ClusterSecurity } from "../main/security/local-security.ts";
export type { Cluster } from "./cluster.ts";
export type { StartClusterOptions, StopOptions } from "./options.ts";
export type { ClusterClientOptions } from "./topics.ts";
