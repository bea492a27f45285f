/** A topic's effective configuration: its override, else the broker's value, else the default. */
import type { Compression } from "../model/compression.ts";
import type { SchemaDemand } from "../model/schema-demand.ts";

/** How a tiered topic moves its records to the object store. */
export interface Tiering {
  /** Never -2. -1 means unlimited. */
  readonly localRetentionMs: number;
  readonly localRetentionBytes: number;
  /** `remote.log.copy.disable`: no more records are moved, and those that were stay readable. */
  readonly copyDisabled: boolean;
}

export interface TopicConfig {
  readonly cleanupPolicy: readonly ("delete" | "compact")[];
  /** Codec of stored batches; `producer` keeps the codec that each batch arrives with. */
  readonly compressionType: Compression | "producer";
  /** Levels for recompression; a codec without an entry uses its default. */
  readonly compressionLevels: Readonly<Partial<Record<Compression, number>>>;
  /** The broker's `compressed.batch.validation.enable`. */
  readonly validateCompressedBatches: boolean;
  readonly deleteRetentionMs: number;
  /** Brokers replay the topic to rebuild their state; see `state-topics.ts`. */
  readonly isStateTopic?: boolean;
  /** 1 (Ottla's default) fsyncs before acknowledging. Any other value acknowledges before the fsync. */
  readonly flushMessages: number;
  readonly flushMs: number;
  readonly maxMessageBytes: number;
  /** Of one record in a compressed batch. Default: unlimited. */
  readonly maxDecompressedMessageBytes?: number;
  /** Maximum time that a record stays uncompacted. */
  readonly maxCompactionLagMs: number;
  readonly messageTimestampType: "CreateTime" | "LogAppendTime";
  readonly messageTimestampBeforeMaxMs: number;
  readonly messageTimestampAfterMaxMs: number;
  /** Fraction of a compacted log that must be dirty before it is cleaned, from 0 to 1. */
  readonly minCleanableDirtyRatio: number;
  /** Minimum time that a record stays uncompacted. */
  readonly minCompactionLagMs: number;
  /** As configured. The effective value is capped at the replication factor. */
  readonly minInsyncReplicas: number;
  /** -1 means unlimited. */
  readonly retentionBytes: number;
  readonly retentionMs: number;
  readonly schemaDemand?: SchemaDemand | undefined;
  readonly segmentBytes: number;
  readonly segmentMs: number;
  /** Set only if the topic is tiered; see `tieringOf`. */
  readonly tiering?: Tiering | undefined;
  readonly leaderAcksEnable: boolean;
  readonly uncleanLeaderElectionEnable: boolean;
  /** Replicas throttled as leader or follower: `partition:broker`, or `*` for all (KIP-73). */
  readonly throttledReplicas: {
    readonly leader: readonly string[];
    readonly follower: readonly string[];
  };
}
