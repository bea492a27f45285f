/**
 * C17: no entry of the metadata log takes a topic further beyond a limit. The check compares images,
 * so it covers every request. It knows only a topic's own `retention.ms`.
 */
import type { MetadataImage, TopicImage } from "../../../../src/core/metadata/image.ts";
import type { TopicLimit } from "../../../../src/core/model/topic-limits.ts";
import type { Invariant, RunContext } from "../../observers/run-context.ts";

export function topicLimits(context: RunContext): Invariant {
  return {
    onMetadata({ index, before, after }) {
      for (const limit of before.topicLimits.values()) {
        for (const detail of breaches(limit, before, after)) {
          context.fail(
            "C17 topics keep their limits",
            `at ${index} ${detail}, against ${JSON.stringify(limit)}`,
          );
        }
      }
    },
  };
}

function* breaches(
  limit: TopicLimit,
  before: MetadataImage,
  after: MetadataImage,
): Generator<string> {
  const { maxPartitions = Infinity, maxRetentionMs = Infinity, minReplicationFactor = 0 } = limit;
  const covered = ({ topics }: MetadataImage) =>
    [...topics.values()].filter(({ name }) => name.startsWith(limit.prefix));
  const total = (image: MetadataImage) =>
    covered(image).flatMap(({ partitions }) => partitions).length;
  if (total(after) > maxPartitions && total(after) > total(before))
    yield `there are ${total(after)} partitions`;
  for (const { id, name } of covered(before)) {
    if (limit.deletionProtection && !after.topics.has(id)) yield `${name} is deleted`;
  }
  for (const topic of covered(after)) {
    const factor = factorOf(topic);
    if (factor < minReplicationFactor && factor < factorOf(before.topics.get(topic.id)))
      yield `${topic.name} has ${factor} replicas`;
    const ms = retentionOf(after, topic);
    if (ms > maxRetentionMs && ms > retentionOf(before, topic))
      yield `${topic.name} has a retention of ${ms} ms`;
  }
}

function factorOf(topic: TopicImage | undefined): number {
  return Math.min(
    ...(topic?.partitions ?? []).map(({ adding, replicas }) => replicas.length - adding.length),
  );
}

function retentionOf({ configs }: MetadataImage, { name }: TopicImage): number {
  const ms = Number(configs.get(`topic:${name}`)?.get("retention.ms") ?? 0);
  return ms < 0 ? Infinity : ms;
}
