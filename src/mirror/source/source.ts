/** The Kafka or Ottla cluster that is mirrored. Nothing here changes it. */

import type { ApiName } from "../../core/kafka-wire/api-keys.ts";
import type { RequestInputs, Responses } from "../../core/kafka-wire/messages.ts";
import type { ItemError } from "../../core/metadata/commands.ts";
import type {
  BrokerId,
  ClusterId,
  LeaderEpoch,
  Offset,
  PartitionIndex,
  TopicId,
} from "../../core/model/ids.ts";
import type { AppendTimes } from "../../core/replica/append-times.ts";
import type { EpochEnd } from "../../core/replica/leader-epochs.ts";

export interface SourceTopic {
  readonly name: string;
  readonly topicId: TopicId;
  readonly isInternal: boolean;
  readonly replicationFactor: number;
  /** The index is the partition's number. The leader is -1 if there is none. */
  readonly partitions: readonly { readonly leader: BrokerId; readonly leaderEpoch: LeaderEpoch }[];
}

export interface SourceCluster {
  readonly clusterId: ClusterId;
  readonly brokers: readonly BrokerId[];
  readonly topics: readonly SourceTopic[];
  /** By topic name. These topics are not in `topics`. */
  readonly errors: ReadonlyMap<string, ItemError>;
}

export interface SourcePartition {
  readonly topic: string;
  readonly partition: PartitionIndex;
}

export interface FetchPosition extends SourcePartition {
  readonly topicId: TopicId;
  readonly leaderEpoch: LeaderEpoch;
  readonly offset: Offset;
  readonly lastFetchedEpoch: LeaderEpoch;
  readonly maxBytes: number;
}

export interface FetchedRecords {
  readonly logStartOffset: Offset;
  readonly lastStableOffset: Offset;
  readonly highWatermark: Offset;
  /** Uncommitted, with markers. It may end in a partial batch. The caller may change the bytes. */
  readonly records: Uint8Array;
  /** From an Ottla source, with records. */
  readonly appendTimes?: AppendTimes;
  /** With `readCommitted`: the aborted transactions in `records`. */
  readonly aborted?: readonly { readonly producerId: number; readonly firstOffset: Offset }[];
}

export type Failed = { readonly error: ItemError };
export type Fetched = FetchedRecords | { readonly diverging: EpochEnd } | Failed;

export interface SourceSetting {
  readonly value: string;
  /** Set on the topic, not inherited from the brokers. */
  readonly isOwn: boolean;
  /** A `SettingOrigin`. Only an Ottla source gives one. */
  readonly origin?: string;
}

export type SourceSettings = ReadonlyMap<string, SourceSetting>;

/**
 * `fetch` and `ask` make one attempt. The others retry until a timeout, and then fail the items that
 * are left. Results keep the order of the items. Errors are `OttlaError`s that name the source.
 */
export interface MirrorSource {
  /** Without names, all topics that the caller may describe. Successive calls ask different brokers. */
  describe(topics?: readonly string[]): Promise<SourceCluster>;
  /**
   * Rejects unless most brokers answer. Later calls take no metadata from a broker that one of them does
   * not list: a broker that is cut off from its cluster still names itself as leader, and serves old ends.
   */
  confirmBrokers(): Promise<void>;
  /** The broker serves the positions in this order. A throttled response may be empty. */
  fetch(
    leader: BrokerId,
    positions: readonly FetchPosition[],
    limits: {
      readonly maxBytes: number;
      readonly maxWaitMs: number;
      readonly readCommitted?: boolean;
    },
  ): Promise<{ readonly partitions: readonly Fetched[]; readonly isThrottled: boolean }>;
  listOffsets(
    partitions: readonly SourcePartition[],
    which: "start" | "stable" | "end",
  ): Promise<readonly ({ readonly offset: Offset } | Failed)[]>;
  epochEnds(
    partitions: readonly (SourcePartition & { readonly epoch: LeaderEpoch })[],
  ): Promise<readonly (EpochEnd | Failed)[]>;
  describeSettings(
    topics: readonly string[],
  ): Promise<readonly ({ readonly settings: SourceSettings } | Failed)[]>;
  /** Bytes of one replica, by topic. Undefined if the caller may not ask. */
  sizes(topics: readonly SourceTopic[]): Promise<ReadonlyMap<string, number> | undefined>;
  /** Uses the highest version that both sides have. Rejects with UNSUPPORTED_VERSION without one. */
  ask<Name extends ApiName>(
    broker: BrokerId | "any",
    api: Name,
    body: (version: number) => RequestInputs[Name],
  ): Promise<Responses[Name]>;
  /** Rejects the calls in flight. */
  close(): void;
}
