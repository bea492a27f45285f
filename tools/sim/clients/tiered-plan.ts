/** The settings that make the records of tiered topics remote within a run. */
import type { Prng } from "../../../src/core/base/prng.ts";
import type { TopicConfigs, WorkloadPlan } from "./workload-plan.ts";

export const STORE_URL = "s3://sim/tiered?region=sim";

/** Tiers every topic that is not compacted. */
export function withTiering(plan: WorkloadPlan, prng: Prng): WorkloadPlan {
  const topics = plan.topics.map((topic) =>
    topic.keysCount === undefined
      ? { ...topic, configs: { ...topic.configs, ...drawTiering(prng, ["3000", "20000"]) } }
      : topic,
  );
  // These topics get small records.
  const sideConfigs = { ...plan.sideConfigs, ...drawTiering(prng, ["800", "3000"]) };
  const properties = {
    ...plan.properties,
    "remote.log.storage.url": STORE_URL,
    "remote.log.manager.task.interval.ms": prng.pick(["300", "1000"]),
    "remote.log.object.bytes": prng.pick(["1024", "4096", "65536"]),
    "follower.fetch.last.tiered.offset.enable": prng.pick(["false", "true"]),
  };
  return { ...plan, topics, sideConfigs, properties };
}

function drawTiering(prng: Prng, segmentSizes: readonly string[]): TopicConfigs {
  return {
    "remote.storage.enable": "true",
    "internal.segment.bytes": prng.pick(segmentSizes),
    // No more than the `retention.*` that the workload and the final steps set.
    [prng.pick(["local.retention.ms", "local.retention.bytes"])]: "1",
  };
}
