/**
 * Ways in which a leader may fall silent while its process lives and all else is well (L12): it stands
 * still, its disk hangs or takes nothing, or it hears clients and no broker.
 */
import type { Prng } from "../../src/base/prng.ts";
import { askController } from "./asker.ts";
import type { Cluster, SimBroker } from "./cluster/cluster.ts";
import { partitionsOf, topicOfKey } from "./cluster/run-context.ts";
import { linksBetween } from "./faults/stage.ts";

export const SILENCES = ["stands still", "has a disk that hangs", "hears no broker"] as const;
/** Shows with the next write of each partition, and by itself. */
export const REFUSES = "has a disk that takes nothing";
export type Silence = (typeof SILENCES)[number] | typeof REFUSES;

export interface Silenced {
  /** Whether others lead what it cannot lead any more. */
  readonly isReplaced: () => boolean;
  readonly mend: () => void;
}

export function silence(cluster: Cluster, broker: SimBroker, how: Silence): Silenced {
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

/**
 * The databases of a broker stall while nobody writes, and the metadata log grows by an entry: the only
 * write by which it can notice. It would never hear that it is elected, and so must not look alive.
 */
export function stallIdleDisk(cluster: Cluster, prng: Prng): Silenced {
  const [broker, asker] = prng.shuffle(cluster.brokers) as [SimBroker, SimBroker];
  cluster.world.note(`broker ${broker.id} has nothing to write, and databases that stall`);
  broker.node.disk.stallStores(Number.POSITIVE_INFINITY);
  const brokerEpoch = cluster.newestImage().brokers.get(asker.id)?.epoch;
  const body = { brokerId: asker.id, brokerEpoch };
  askController(cluster, prng, { from: "asker", name: "allocate-producer-ids", body }, () => {});
  return { isReplaced: () => cluster.isFenced(broker), mend: () => broker.node.disk.disarm() };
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
