/** Sorts the partitions by the repair that they need. */
import { type BrokerId, NONE } from "../../../model/ids.ts";
import type { LayoutPartition } from "../../../placement/draft.ts";
import type { Topology } from "../../../placement/spread.ts";
import type { MetadataImage } from "../../image.ts";
import { isDown, isMoving } from "../partitions/reassignment-step.ts";

export type SurveyedPartition = Pick<LayoutPartition, "topic" | "partition" | "replicas">;

export interface Survey {
  /** The brokers that hold replicas, and are fenced or unregistered. */
  readonly missing: Set<BrokerId>;
  /** Partitions with a replica on a missing broker, which can be copied. */
  readonly degraded: SurveyedPartition[];
  readonly badlySpread: SurveyedPartition[];
  /** Partitions that need a repair, but have no leader or a running replica that is out of sync. */
  noSourceCount: number;
  /** Degraded partitions with more replicas than there are live brokers. */
  noTargetCount: number;
  movingCount: number;
}

export function surveyPartitions(image: MetadataImage, topology: Topology): Survey {
  const liveCount = topology.machines.flat().filter(({ live }) => live).length;
  const survey: Survey = {
    missing: new Set(),
    degraded: [],
    badlySpread: [],
    noSourceCount: 0,
    noTargetCount: 0,
    movingCount: 0,
  };
  for (const { name: topic, partitions } of image.topics.values()) {
    for (const [partition, state] of partitions.entries()) {
      const { isr, leader, replicas } = state;
      const down = replicas.filter((id) => isDown(image, id));
      for (const id of down) survey.missing.add(id);
      if (isMoving(state)) survey.movingCount++;
      else if (down.length === 0 && !topology.isBadlySpread(replicas)) continue;
      // A move ends only when all of its replicas are in sync.
      else if (leader === NONE || isr.length + down.length < replicas.length)
        survey.noSourceCount++;
      else if (down.length === 0) survey.badlySpread.push({ topic, partition, replicas });
      else if (replicas.length > liveCount) survey.noTargetCount++;
      else survey.degraded.push({ topic, partition, replicas });
    }
  }
  return survey;
}
