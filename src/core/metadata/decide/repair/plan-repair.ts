/** Chooses the moves of one repair job. */
import type { BrokerId } from "../../../model/ids.ts";
import { fullestOf, withRoom } from "../../../placement/disk-room.ts";
import { Draft } from "../../../placement/draft.ts";
import { evacuate, spreadReplicas } from "../../../placement/move-replicas.ts";
import { clusterLoadOf } from "../../cluster-load.ts";
import type { MetadataImage } from "../../image.ts";
import { placeOf } from "../../machines.ts";
import { partitionHosts } from "../../node-roles.ts";
import type { NamedMove } from "../../reassignment-commands.ts";
import { addedBy } from "../../reassignment-job.ts";
import { isDown } from "../partitions/reassignment-step.ts";
import type { RepairFacts } from "./facts.ts";
import type { SurveyedPartition } from "./survey.ts";

/** Planning blocks the controller. The next job takes the remaining partitions. */
const JOB_PARTITIONS = 5_000;

/** `full` are the brokers that lack the room for a replica that they should get. */
export function planRepair(
  image: MetadataImage,
  wanted: readonly SurveyedPartition[],
  storage: RepairFacts["storage"],
): { readonly moves: readonly NamedMove[]; readonly full: ReadonlySet<BrokerId> } {
  const sizes = new Map<string, number>();
  for (const { directories } of storage.values()) {
    for (const { topic, partition, sizeBytes } of directories.flatMap(({ replicas }) => replicas)) {
      const name = `${topic}-${partition}`;
      sizes.set(name, Math.max(sizes.get(name) ?? 0, sizeBytes));
    }
  }
  const unlisted = clusterLoadOf(image);
  const partitions = wanted.slice(0, JOB_PARTITIONS).map((each) => {
    unlisted.count(each.replicas, -1);
    // Even an empty partition must not go to a full disk.
    const sizeBytes = sizes.get(`${each.topic}-${each.partition}`) || 1;
    return { ...each, sizeBytes, hasLeader: true, moving: false };
  });
  const brokers = withRoom(partitionHosts(image).map(placeOf), (id) =>
    fullestOf(storage.get(id)?.directories),
  ).map((broker) => ({ ...broker, unlistedCount: unlisted.replicasOn(broker.id) }));
  const draft = new Draft({ brokers, partitions });
  const full = new Set<BrokerId>();
  const onFull = (id: BrokerId): void => void full.add(id);
  const leaves = (id: BrokerId): boolean => isDown(image, id);
  if (partitions.some(({ replicas }) => replicas.some(leaves))) evacuate(draft, leaves, onFull);
  else spreadReplicas(draft, onFull);
  const moves = draft.partitions.flatMap(({ replicas: to, source }) => {
    const { topic, partition, replicas: from, sizeBytes } = source;
    const bytes = addedBy({ from, to }).length * sizeBytes;
    return bytes === 0 || to.some(leaves) ? [] : [{ topic, partition, from, to, bytes }];
  });
  return { moves, full };
}
