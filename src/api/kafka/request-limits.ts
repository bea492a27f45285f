/** How large a Kafka request may be. docs/request-limits.md states these limits. */
import type { ApiName } from "../../core/kafka-wire/api-keys.ts";
import type { WireLimits, WireUsage } from "../../core/kafka-wire/reader.ts";

const MIB = 1024 * 1024;
const TEXT_BYTES = 8 * MIB;

/** A response without its record batches. */
export const RESPONSE_BYTES = 128 * MIB;

/** 10,000 topics with one partition each fit, with room to spare. */
const USUAL: WireLimits = { elementsCount: 50_000, textBytes: TEXT_BYTES };
/** For requests that clients fill with every partition or topic that they know. */
const WIDE: WireLimits = { elementsCount: 120_000, textBytes: TEXT_BYTES };
/** These are handled in one piece. Each of 10,000 topics may still name a partition. */
const MEDIUM: WireLimits = { elementsCount: 25_000, textBytes: TEXT_BYTES };
/** No client puts more than a few elements into these. */
const NARROW: WireLimits = { elementsCount: 1_000, textBytes: MIB };

const LIMITS_BY_API: Partial<Record<ApiName, WireLimits>> = {
  Fetch: WIDE,
  ListOffsets: WIDE,
  Metadata: WIDE,
  OffsetCommit: WIDE,
  OffsetFetch: WIDE,
  OffsetForLeaderEpoch: WIDE,
  ConsumerGroupHeartbeat: WIDE,
  CreateTopics: WIDE,
  AlterPartitionReassignments: WIDE,
  ElectLeaders: MEDIUM,
  AlterReplicaLogDirs: MEDIUM,
  AlterShareGroupOffsets: MEDIUM,
  JoinGroup: NARROW,
  DescribeQuorum: NARROW,
  UpdateFeatures: NARROW,
};

export function limitsOf(api: ApiName): WireLimits {
  return LIMITS_BY_API[api] ?? USUAL;
}

/** A request within these limits takes a few milliseconds, and needs no share of the work memory. */
export function smallLimitsOf(api: ApiName): WireLimits {
  return api === "Produce" || api === "Fetch" ? SMALL_DATA : SMALL;
}

const SMALL: WireLimits = { elementsCount: 250, textBytes: 64 * 1024 };
export const SMALL_DATA: WireLimits = { elementsCount: 1_000, textBytes: 64 * 1024 };

/** The memory that one list element takes, decoded and with its part of the response. */
const ELEMENT_BYTES = 1_000;
const DESCRIBED_CONFIG_BYTES = 16_000;
/** A name is decoded, and the response may have it twice. */
const TEXT_COPIES_COUNT = 6;

export function weightOf(api: ApiName, { elementsCount, textBytes }: WireUsage): number {
  const elementBytes =
    api === "DescribeConfigs" || api === "CreateTopics" ? DESCRIBED_CONFIG_BYTES : ELEMENT_BYTES;
  return elementsCount * elementBytes + textBytes * TEXT_COPIES_COUNT;
}
