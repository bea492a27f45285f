/**
 * L12: a leader stops responding while its process is alive and the rest of the cluster is healthy.
 * It freezes, its disk hangs or refuses writes, or it can reach only clients.
 */

import type { SimBroker } from "../../../src/simulation/cluster/sim-cluster.ts";
import type { Cluster } from "../cluster/cluster.ts";
import { linksBetween } from "../faults/stage.ts";
import { partitionsOf, topicOfKey } from "../observers/run-context.ts";

export const LEADER_FAILURES = [
  "stands still",
  "has a disk that hangs",
  "hears no broker",
] as const;
/** Shows with the next write of each partition, and by itself. */
export const REFUSES = "has a disk that takes nothing";
export type LeaderFailure = (typeof LEADER_FAILURES)[number] | typeof REFUSES;

export interface FailedLeader {
  /** Whether others lead what it cannot lead any more. */
  readonly isReplaced: () => boolean;
  readonly mend: () => void;
}

export function failLeader(cluster: Cluster, broker: SimBroker, how: LeaderFailure): FailedLeader {
  const { node } = broker;
  const isReplaced = (): boolean => !cluster.leads(broker);
  switch (how) {
    case "stands still":
      cluster.pause(broker);
      return { isReplaced, mend: () => cluster.resume(broker) };
    case "hears no broker": {
      const right = cluster.nodes.filter((name) => name !== node.name);
      const links = linksBetween({ left: [node.name], right });
      return { isReplaced, mend: cluster.network.cut(links, "hold") };
    }
    case "has a disk that hangs":
      node.disk.hang(Number.POSITIVE_INFINITY);
      return { isReplaced, mend: () => node.disk.disarm() };
    case REFUSES:
      return { isReplaced: refuseWrites(cluster, broker), mend: () => node.disk.disarm() };
  }
}

/** The returned function says whether others lead every partition of which a write was refused. */
function refuseWrites(cluster: Cluster, broker: SimBroker): () => boolean {
  const { node } = broker;
  const refused = new Set<string>();
  const { onLog } = node;
  node.onLog = (line) => {
    const { topic, partition } = line.fields;
    if (line.message === "a storage error took a replica offline") {
      refused.add(`${topic}-${partition}`);
    }
    onLog(line);
  };
  node.disk.arm("write-error", { path: "/logs", times: Number.POSITIVE_INFINITY });
  return () => {
    const image = cluster.newestImage();
    for (const [key, { leader }] of partitionsOf(image)) {
      const partition = key.slice(key.lastIndexOf("-"));
      if (leader === broker.id && refused.has(`${topicOfKey(image, key)}${partition}`))
        return false;
    }
    return true;
  };
}
