/** Converts between Kafka's messages and the values of `MirrorSource`. */

import { EMPTY_BYTES } from "../../../core/base/bytes.ts";
import type { Responses } from "../../../core/kafka-wire/messages.ts";
import { ZERO_UUID } from "../../../core/kafka-wire/reader.ts";
import type { ItemError } from "../../../core/metadata/commands.ts";
import { isDefaultLetterTopic } from "../../../core/model/dead-letters.ts";
import { ERRORS, type ErrorCode, OttlaError } from "../../../core/model/errors.ts";
import type {
  Failed,
  Fetched,
  FetchPosition,
  SourceCluster,
  SourcePartition,
  SourceSetting,
  SourceSettings,
  SourceTopic,
} from "../source.ts";

export const NEEDS_TOPIC_IDS =
  "mirroring needs topic ids, which Kafka has from version 2.8 with inter.broker.protocol.version 2.8 or later";
const DYNAMIC_TOPIC_CONFIG = 1;
const CODES = Object.keys(ERRORS) as readonly ErrorCode[];

/** `what` continues "the source cannot". `right` is the ACL that the request needs. */
export function sourceError(kafkaCode: number, what: string, right?: string): ItemError {
  const code = CODES.find((each) => ERRORS[each].kafka === kafkaCode);
  const isDenied = right !== undefined && code?.endsWith("AUTHORIZATION_FAILED");
  const reason = isDenied ? `the user needs ${right}` : (code ?? `Kafka error ${kafkaCode}`);
  return { code: code ?? "UNKNOWN_SERVER_ERROR", message: `the source cannot ${what}: ${reason}` };
}

export function throwIfFailed(kafkaCode: number, what: string, right?: string): void {
  if (kafkaCode === 0) return;
  const { code, message } = sourceError(kafkaCode, what, right);
  throw new OttlaError(code, message);
}

export function omitted(name: string): Failed {
  return { error: { code: "NETWORK_EXCEPTION", message: `the source's response omits ${name}` } };
}

export function nameOf({ topic, partition }: SourcePartition): string {
  return `${topic}-${partition}`;
}

/** Groups only neighbours, which keeps the order. */
export function topicRuns<Item extends SourcePartition>(
  items: readonly Item[],
): [Item, ...Item[]][] {
  const runs: [Item, ...Item[]][] = [];
  for (const item of items) {
    const last = runs.at(-1);
    if (last?.[0].topic === item.topic) last.push(item);
    else runs.push([item]);
  }
  return runs;
}

export function clusterOf(response: Responses["Metadata"]): SourceCluster {
  const topics: SourceTopic[] = [];
  const errors = new Map<string, ItemError>();
  for (const { errorCode, isInternal, name, partitions, topicId } of response.topics) {
    if (name === null) continue;
    const sorted = partitions.toSorted((left, right) => left.partitionIndex - right.partitionIndex);
    if (errorCode !== 0) {
      errors.set(name, sourceError(errorCode, `describe topic ${name}`, "Describe on the topic"));
    } else if (topicId === ZERO_UUID) {
      const message = `topic ${name} of the source has no id; ${NEEDS_TOPIC_IDS}`;
      throw new OttlaError("UNSUPPORTED_VERSION", message);
    } else if (sorted.at(-1)?.partitionIndex !== sorted.length - 1) {
      errors.set(name, omitted(`a partition of ${name}`).error);
    } else {
      topics.push({
        name,
        topicId,
        // Dead letters count as internal so that patterns skip them, but they are the users' data.
        isInternal: isInternal && !isDefaultLetterTopic(name ?? ""),
        // A partition has extra replicas during a reassignment.
        replicationFactor: Math.min(...new Set(sorted.map((each) => each.replicaNodes.length))),
        partitions: sorted.map(({ leaderId, leaderEpoch }) => ({ leader: leaderId, leaderEpoch })),
      });
    }
  }
  const brokers = response.brokers.map(({ nodeId }) => nodeId);
  return { clusterId: response.clusterId ?? "", brokers, topics, errors };
}

export function fetchedOf(
  response: Responses["Fetch"],
  positions: readonly FetchPosition[],
): Fetched[] {
  throwIfFailed(response.errorCode, "serve a fetch");
  if (response.responses.length === 0 && response.throttleTimeMs > 0) return [];
  const found = new Map(
    response.responses.flatMap(({ partitions, topic, topicId }) =>
      partitions.map((each) => [`${topic || topicId}-${each.partitionIndex}`, each]),
    ),
  );
  return positions.map((position): Fetched => {
    const name = nameOf(position);
    const each = found.get(`${position.topicId}-${position.partition}`) ?? found.get(name);
    if (each === undefined) return omitted(name);
    const { divergingEpoch, errorCode, highWatermark, lastStableOffset, logStartOffset } = each;
    if (errorCode !== 0) {
      const what = `serve ${name} at offset ${position.offset}`;
      return { error: sourceError(errorCode, what, "Read on the topic") };
    }
    if (divergingEpoch && divergingEpoch.endOffset >= 0) return { diverging: divergingEpoch };
    return {
      logStartOffset,
      lastStableOffset,
      highWatermark,
      records: each.records ?? EMPTY_BYTES,
      aborted: each.abortedTransactions ?? [],
      appendTimes: each.appendTimes,
    };
  });
}

export function settingsOf({
  configs,
  errorCode,
  resourceName,
}: Responses["DescribeConfigs"]["results"][number]):
  | { readonly settings: SourceSettings }
  | Failed {
  if (errorCode !== 0) {
    const what = `list the settings of topic ${resourceName}`;
    return { error: sourceError(errorCode, what, "DescribeConfigs on the topic") };
  }
  const settings = new Map<string, SourceSetting>();
  for (const { configSource, name, origin, value } of configs) {
    if (value !== null)
      settings.set(name, {
        value,
        isOwn: configSource === DYNAMIC_TOPIC_CONFIG,
        ...(origin && { origin }),
      });
  }
  return { settings };
}

/** Counts the largest replica of each partition. */
export function sizesOf(responses: readonly Responses["DescribeLogDirs"][]): Map<string, number> {
  const largest = new Map<string, number>();
  const sizes = new Map<string, number>();
  const directories = responses.flatMap(({ results }) => results);
  for (const { name, partitions } of directories.flatMap(({ topics }) => topics)) {
    for (const { partitionIndex, partitionSize } of partitions) {
      const key = `${name}-${partitionIndex}`;
      const extra = partitionSize - (largest.get(key) ?? 0);
      if (extra < 0) continue;
      largest.set(key, partitionSize);
      sizes.set(name, (sizes.get(name) ?? 0) + extra);
    }
  }
  return sizes;
}
