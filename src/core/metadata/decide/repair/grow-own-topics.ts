/**
 * The brokers' own topics shrink to fit a small cluster, unless their replication factor is set. They get the
 * missing replicas when it grows, so that one broker's loss does not take every group's offsets with it.
 */
import { configNumber } from "../../../config/values.ts";
import type { BrokerId } from "../../../model/ids.ts";
import { NONE } from "../../../model/ids.ts";
import { internalTopic, OFFSETS_TOPIC } from "../../../model/internal-topics.ts";
import { least, Topology } from "../../../placement/spread.ts";
import type { MetadataImage } from "../../image.ts";
import { isBrokersTopic } from "../../limit-usage.ts";
import { placeOf } from "../../machines.ts";
import { isActive } from "../../reassignment-job.ts";
import type { MetadataRecord } from "../../records.ts";
import {
  decideReassignPartitions,
  type ReassignPartition,
} from "../partitions/reassign-partitions.ts";
import { isMoving } from "../partitions/reassignment-step.ts";
import { placeableBrokers } from "../topics/assignment.ts";
import type { RepairFacts } from "./facts.ts";

/** Brokers that start together are added together. */
const SETTLED_MS = 5_000;
const AT_ONCE_COUNT = 1_000;

export function decideGrowOwnTopics(
  image: MetadataImage,
  properties: ReadonlyMap<string, string>,
  unchangedMs: RepairFacts["unchangedMs"],
): readonly MetadataRecord[] {
  const brokers = placeableBrokers(image).map(placeOf);
  const live = brokers.filter((one) => one.live).map(({ id }) => id);
  if (isActive(image.reassignmentJob) || live.some((id) => unchangedMs(id) < SETTLED_MS)) return [];
  const topology = new Topology(brokers);
  const added = new Map<BrokerId, number>();
  const partitions: ReassignPartition[] = [];
  for (const { name: topic, partitions: states, restoring } of image.topics.values()) {
    if (restoring || !isBrokersTopic(topic)) continue;
    const like = (name: string) => internalTopic(name)?.replicationFactorKey;
    const key = like(topic) ?? like(OFFSETS_TOPIC)!;
    if (properties.has(key)) continue;
    const wantedCount = configNumber("broker", key, { properties });
    for (const [partition, state] of states.entries()) {
      // A move ends only when all of its replicas are in sync.
      const isWhole = state.leader !== NONE && state.isr.length === state.replicas.length;
      if (!isWhole || isMoving(state) || partitions.length >= AT_ONCE_COUNT) continue;
      const replicas = [...state.replicas];
      while (replicas.length < wantedCount) {
        const id = least(
          live.filter((one) => !replicas.includes(one)),
          (one) => topology.overlap(one, replicas),
          (one) => added.get(one) ?? 0,
        );
        if (id === undefined) break;
        replicas.push(id);
        added.set(id, (added.get(id) ?? 0) + 1);
      }
      if (replicas.length > state.replicas.length) partitions.push({ topic, partition, replicas });
    }
  }
  if (partitions.length === 0) return [];
  return decideReassignPartitions(image, { partitions, allowReplicationFactorChange: true })
    .records;
}
