/** Requests and results of the administrative operations that a broker handles itself. */

import type { ConfigFallback, ConfigSource } from "../../../core/config/values.ts";
import type { ItemError } from "../../../core/metadata/commands.ts";
import type { SettingOrigin } from "../../../core/metadata/origins.ts";
import type { ConfigResourceType } from "../../../core/metadata/records.ts";
import type { Offset, PartitionIndex, ProducerEpoch, ProducerId } from "../../../core/model/ids.ts";
import type { LeaderHint } from "../leader-hint.ts";

export interface DeleteRecordsOne {
  readonly topic: string;
  readonly partition: PartitionIndex;
  /** -1: the high watermark. */
  readonly beforeOffset: Offset;
  /** The id that the topic must have. Default: any. */
  readonly topicId?: string | undefined;
}

export interface DeleteRecordsResult {
  readonly topic: string;
  readonly partition: PartitionIndex;
  readonly error: ItemError | undefined;
  readonly lowWatermark: Offset;
  readonly leader: LeaderHint | undefined;
}

export interface ConfigResourceName {
  readonly resource: ConfigResourceType;
  readonly name: string;
}

export interface DescribeConfigsOne extends ConfigResourceName {
  /**
   * Describes the topic as if it had these overrides, for a new topic that this broker may not know
   * yet. Default: the topic must exist, and its own overrides apply.
   */
  readonly overrides?: ReadonlyMap<string, string>;
}

export interface DescribedProducers {
  readonly error: ItemError | undefined;
  /** The producers that the log remembers, in order of last use. */
  readonly producers: readonly {
    readonly producerId: ProducerId;
    readonly producerEpoch: ProducerEpoch;
    readonly lastSequence: number;
    readonly lastTimestamp: number;
    /** The coordinator epoch of the producer's last marker, or -1. */
    readonly coordinatorEpoch: number;
    /** The first offset of the producer's open transaction, or -1. */
    readonly currentTxnStartOffset: number;
  }[];
}

export interface DescribedLogDirectory {
  readonly path: string;
  readonly replicas: readonly {
    readonly topic: string;
    readonly partition: PartitionIndex;
    readonly sizeBytes: number;
    /** How many records a follower is behind the high watermark that it knows. */
    readonly offsetLag: number;
    /** Set for the unfinished copy of a replica that is moving here. */
    readonly future?: boolean;
  }[];
  /** The size of the directory's file system; -1: not known. */
  readonly totalBytes: number;
  readonly usableBytes: number;
  /** Set if the drive is dead or failing. */
  readonly offline?: boolean;
}

export interface MoveReplicaOne {
  readonly topic: string;
  readonly partition: PartitionIndex;
  /** An entry of this broker's `log.dirs`. */
  readonly path: string;
}

export interface DescribedConfigEntry {
  readonly key: string;
  readonly value: string;
  /** False: there is no value, and no default. */
  readonly isSet: boolean;
  readonly source: ConfigSource;
  /** The value from each source, the effective one first. Empty for passwords. */
  readonly fallbacks: readonly ConfigFallback[];
  readonly readOnly: boolean;
  readonly type: string;
  readonly documentation: string;
  readonly hasEffect: boolean;
  /** The value has no effect now, but gets one if it is set again. */
  readonly canActivate?: boolean;
  /** Only for some settings of a topic that is or was a mirror. */
  readonly origin?: SettingOrigin;
}

export interface DescribedConfigs extends ConfigResourceName {
  readonly error: ItemError | undefined;
  readonly entries: readonly DescribedConfigEntry[];
}
