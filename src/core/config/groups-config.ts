/** The group coordinator's settings, read from the broker's properties. */
import { type Compression, compressionFromId } from "../model/compression.ts";
import { OttlaError } from "../model/errors.ts";
import { configNumber } from "./values.ts";

/** Each field corresponds to the Kafka key of the same name. */
export interface GroupsConfig {
  readonly initialRebalanceDelayMs: number;
  readonly minSessionTimeoutMs: number;
  readonly maxSessionTimeoutMs: number;
  readonly maxSize: number;
  /**
   * `group.coordinator.append.linger.ms`: how long records are batched. With -1, records that arrive
   * during an append go into the next one.
   */
  readonly appendLingerMs: number;
  readonly offsetMetadataMaxBytes: number;
  readonly offsetsCommitTimeoutMs: number;
  readonly offsetsLoadBufferBytes: number;
  readonly offsetsRetentionCheckIntervalMs: number;
  /** `offsets.retention.minutes` */
  readonly offsetsRetentionMs: number;
  /** Only the default retention comes with a limit on the offsets of abandoned groups. */
  readonly offsetsRetentionIsSet?: boolean;
  readonly offsetsTopicCompression: Compression;
  readonly offsetsTopicPartitions: number;
  readonly offsetsTopicReplicationFactor: number;
  /** An explicitly set replication factor is never lowered to fit a small cluster. */
  readonly offsetsTopicReplicationFactorIsSet?: boolean;
  readonly offsetsTopicSegmentBytes: number;
  /** For the settings that can change at run time, or be set on a group. */
  readonly properties: ReadonlyMap<string, string>;
}

const MINUTE_MS = 60_000;

/** Throws INVALID_CONFIG. */
export function groupsConfig(properties: ReadonlyMap<string, string>): GroupsConfig {
  const number = (key: string): number => configNumber("broker", key, { properties });
  const codecKey = "offsets.topic.compression.codec";
  const codec = number(codecKey);
  const offsetsTopicCompression = compressionFromId(codec);
  if (offsetsTopicCompression === undefined) {
    refuse(codecKey, codec, "0 (none), 1 (gzip), 2 (snappy), 3 (lz4) or 4 (zstd)");
  }
  // 0 turns the lower bound off, but a session still has to last.
  const minSessionTimeoutMs = Math.max(1, number("group.min.session.timeout.ms"));
  const maxSessionTimeoutMs = number("group.max.session.timeout.ms");
  if (maxSessionTimeoutMs < minSessionTimeoutMs) {
    refuse("group.max.session.timeout.ms", maxSessionTimeoutMs, `at least ${minSessionTimeoutMs}`);
  }
  return {
    initialRebalanceDelayMs: number("group.initial.rebalance.delay.ms"),
    minSessionTimeoutMs,
    maxSessionTimeoutMs,
    maxSize: number("group.max.size"),
    appendLingerMs: number("group.coordinator.append.linger.ms"),
    offsetMetadataMaxBytes: number("offset.metadata.max.bytes"),
    offsetsCommitTimeoutMs: number("offsets.commit.timeout.ms"),
    offsetsLoadBufferBytes: number("offsets.load.buffer.size"),
    offsetsRetentionCheckIntervalMs: number("offsets.retention.check.interval.ms"),
    offsetsRetentionMs: number("offsets.retention.minutes") * MINUTE_MS,
    offsetsRetentionIsSet: properties.has("offsets.retention.minutes"),
    offsetsTopicCompression,
    offsetsTopicPartitions: number("offsets.topic.num.partitions"),
    offsetsTopicReplicationFactor: number("offsets.topic.replication.factor"),
    offsetsTopicReplicationFactorIsSet: properties.has("offsets.topic.replication.factor"),
    offsetsTopicSegmentBytes: number("offsets.topic.segment.bytes"),
    properties,
  };
}

function refuse(key: string, value: number, allowed: string): never {
  throw new OttlaError("INVALID_CONFIG", `${key} is ${value}; expected ${allowed}`, {
    field: key,
  });
}
