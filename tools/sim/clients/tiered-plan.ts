/** The seeds whose topics are tiered, and the settings that make their records remote within a run. */
import type { Prng } from "../../../src/core/base/prng.ts";
import { FIRST_GROUP_SEED } from "./consumer-group-plan.ts";
import type { WorkloadPlan } from "./workload-plan.ts";

export const FIRST_TIERED_SEED = 4_190_000_000;
export const STORE_URL = "s3://sim/tiered?region=sim";

/** All seeds up to those with new groups, and one in a hundred of those. */
export function seedIsTiered(seed: number): boolean {
  return seed >= FIRST_TIERED_SEED && (seed < FIRST_GROUP_SEED || seed % 1_000 >= 990);
}

/** Tiers every topic that is not compacted. */
export function withTiering(plan: WorkloadPlan, prng: Prng): WorkloadPlan {
  const topics = plan.topics.map((topic) => {
    if (topic.keysCount !== undefined) return topic;
    const configs = {
      ...topic.configs,
      "remote.storage.enable": "true",
      "internal.segment.bytes": prng.pick(["3000", "20000"]),
      // No more than the `retention.*` that the workload and the final steps set.
      ...prng.pick([{ "local.retention.ms": "1" }, { "local.retention.bytes": "1" }]),
    };
    return { ...topic, configs };
  });
  const properties = {
    ...plan.properties,
    "remote.log.storage.url": STORE_URL,
    "remote.log.manager.task.interval.ms": prng.pick(["300", "1000"]),
    "remote.log.object.bytes": prng.pick(["4096", "65536"]),
    "follower.fetch.last.tiered.offset.enable": prng.pick(["false", "true"]),
  };
  return { ...plan, topics, properties };
}
