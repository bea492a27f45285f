/** The cluster of the suites in this folder. They kill no broker, and use distinct topics and groups. */
import { type GroupCluster, startGroupCluster } from "../../support/group-cluster.ts";

export let { bootstrapServers, cluster, admin, producer } = {} as GroupCluster;

/** Returns the function that stops the cluster. */
export async function startSharedCluster(): Promise<() => Promise<void>> {
  const started = await startGroupCluster();
  ({ bootstrapServers, cluster, admin, producer } = started);
  return started.stop;
}
