/** The settings that make the records of tiered topics remote within a run. */
import type { Prng } from "../../../src/core/base/prng.ts";

type TopicConfigs = Readonly<Record<string, string>>;

/** The part of `WorkloadPlan` that matters here. That type depends on this file. */
interface Settings {
  readonly topics: readonly {
    readonly keysCount?: number | undefined;
    readonly configs: TopicConfigs;
  }[];
  readonly sideConfigs: TopicConfigs;
  readonly properties?: Readonly<Record<string, string>>;
}

export const STORE_URL = "s3://sim/tiered?region=sim";

/** Tiers every topic that is not compacted. */
export function withTiering<Plan extends Settings>(plan: Plan, prng: Prng): Plan {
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
