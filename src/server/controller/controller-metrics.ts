/** Sets the cluster-wide gauges. Only the active controller reports them. */

import {
  badlySpreadTopics,
  badlySpreadVoters,
  hasTooFewVoters,
} from "../../core/metadata/bad-spread.ts";
import type { QuorumDescription } from "../../core/metadata/commands.ts";
import type { RepairWait } from "../../core/metadata/decide/repair/facts.ts";
import { differingSettings } from "../../core/metadata/differing-settings.ts";
import type { MetadataImage } from "../../core/metadata/image.ts";
import { describeTopicLimits, type Settings } from "../../core/metadata/limit-usage.ts";
import { NONE } from "../../core/model/ids.ts";
import type { SetAsideBroker } from "../../core/model/set-aside.ts";
import type { SetGauge } from "../../ports/meter.ts";

export function showCluster(
  set: SetGauge,
  image: MetadataImage,
  setAside: readonly SetAsideBroker[],
): void {
  const { brokers, topics, reassignmentJob: job } = image;
  let partitionsCount = 0;
  let offlineCount = 0;
  let imbalancedCount = 0;
  for (const { partitions } of topics.values()) {
    partitionsCount += partitions.length;
    for (const { leader, replicas } of partitions) {
      if (leader === NONE) offlineCount++;
      if (leader !== replicas[0]) imbalancedCount++;
    }
  }
  let fencedCount = 0;
  for (const { fenced } of brokers.values()) if (fenced) fencedCount++;
  const activeCount = brokers.size - fencedCount;
  set("kafka_controller_kafkacontroller_activebrokercount", {}, activeCount);
  set("kafka_controller_kafkacontroller_fencedbrokercount", {}, fencedCount);
  set("kafka_controller_kafkacontroller_globaltopiccount", {}, topics.size);
  set("kafka_controller_kafkacontroller_globalpartitioncount", {}, partitionsCount);
  set("kafka_controller_kafkacontroller_offlinepartitionscount", {}, offlineCount);
  set("kafka_controller_kafkacontroller_preferredreplicaimbalancecount", {}, imbalancedCount);
  for (const [id, { fenced }] of brokers) {
    if (fenced) continue;
    const aside = setAside.find(({ brokerId }) => brokerId === id);
    const labels = { broker: String(id), cause: aside?.cause ?? "none" };
    set("ottla_controller_broker_set_aside", labels, aside ? 1 : 0);
  }
  const moves = [...(job?.moving ?? []), ...(job?.waiting ?? [])];
  const bytes = moves.reduce((sum, move) => sum + move.bytes, 0);
  set("ottla_controller_reassignment_remaining_moves", {}, moves.length);
  set("ottla_controller_reassignment_remaining_bytes", {}, bytes);
}

export function showPlacement(
  set: SetGauge,
  image: MetadataImage,
  { missingVoterIds = [], wantedVoterIds = [] }: QuorumDescription,
  wait: RepairWait | undefined,
): void {
  const partitionsCount = [...badlySpreadTopics(image).values()].reduce((sum, one) => sum + one, 0);
  set("ottla_controller_badly_spread_partitions", {}, partitionsCount);
  set("ottla_controller_badly_spread_voters", {}, badlySpreadVoters(image, wantedVoterIds).length);
  const lackingCount = hasTooFewVoters(image, wantedVoterIds) ? 3 - wantedVoterIds.length : 0;
  set("ottla_controller_missing_voters", {}, missingVoterIds.length + lackingCount);
  set("ottla_controller_differing_settings", {}, differingSettings(image).length);
  set("ottla_controller_repair_waiting", { reason: wait?.reason ?? "none" }, wait ? 1 : 0);
}

export function showLimits(set: SetGauge, image: MetadataImage, properties: Settings): void {
  for (const limit of describeTopicLimits(image, properties)) {
    const labels = { prefix: limit.prefix || "*" };
    set("ottla_controller_limit_violations", labels, limit.violationsCount);
    if (limit.maxPartitions === undefined) continue;
    set(
      "ottla_controller_limit_remaining_partitions",
      labels,
      limit.maxPartitions - limit.partitionsCount,
    );
  }
}
