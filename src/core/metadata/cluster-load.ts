/**
 * The load of all topics. It is counted when it is first needed, and from then on follows each
 * change, so that creating a topic does not visit every partition of the cluster.
 */
import type { PartitionIndex, TopicId } from "../model/ids.ts";
import { Load } from "../placement/load.ts";
import type { MetadataImage } from "./image.ts";

type Topics = MetadataImage["topics"];

const loads = new WeakMap<Topics, Load>();

/** The caller may change the result. */
export function clusterLoadOf({ topics }: MetadataImage): Load {
  let load = loads.get(topics);
  if (load === undefined) {
    load = new Load();
    for (const { partitions } of topics.values()) {
      for (const { replicas } of partitions) load.count(replicas);
    }
    loads.set(topics, load);
  }
  return new Load(load);
}

export function carryLoad(
  before: Topics,
  after: Topics,
  changed: ReadonlyMap<TopicId, ReadonlySet<PartitionIndex>>,
  deleted: ReadonlySet<TopicId>,
): void {
  if (before === after || !loads.has(before)) return;
  const load = new Load(loads.get(before));
  for (const id of deleted) {
    for (const { replicas } of before.get(id)?.partitions ?? []) load.count(replicas, -1);
  }
  for (const [id, partitions] of changed) {
    const [old, next] = [deleted.has(id) ? undefined : before.get(id), after.get(id)];
    for (const index of partitions) {
      const [from, to] = [old?.partitions[index]?.replicas, next?.partitions[index]?.replicas];
      if (from === to) continue;
      load.count(from ?? [], -1);
      load.count(to ?? []);
    }
  }
  loads.set(after, load);
}
