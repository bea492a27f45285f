/** The calls of the `backup` channel, which the broker that takes a cut makes on the others. */
import type { ItemError } from "../metadata/commands.ts";
import type {
  LeaderEpoch,
  LogIndex,
  Offset,
  PartitionIndex,
  TopicId,
  TopicPartition,
} from "../model/ids.ts";
import type { TopicDefaults } from "./inherited-settings.ts";
import type { PartitionBackup } from "./restore-point.ts";

/** The commits of one loaded partition of `__transaction_state`. */
export interface CommitsReport {
  readonly partition: PartitionIndex;
  readonly leaderEpoch: LeaderEpoch;
  /** The commits whose markers this coordinator has begun to write in its epoch. */
  readonly begunCount: number;
  /** Whether a commit still lacks a marker in a partition that the backup reads. */
  readonly isCommitting: boolean;
}

export interface HoldCommits {
  /** The hold ends by itself after this time. */
  readonly holdMs: number;
  /** Markers for these topics and partitions are not awaited. */
  readonly excluded: readonly TopicId[];
  readonly offline: readonly TopicPartition[];
}

export interface LedPartition extends TopicPartition {
  readonly leaderEpoch: LeaderEpoch;
}

export interface PartitionEnd extends TopicPartition {
  readonly endOffset: Offset;
}

/** Null while the upload is in progress. */
export type CaptureResult = PartitionBackup | ItemError | null;

export interface BackupCalls {
  readonly defaults: { readonly request: null; readonly reply: { readonly topic: TopicDefaults } };
  /**
   * Keeps the records on the disk until they are uploaded, and returns the log start offsets. Null
   * for a partition that the broker does not lead.
   */
  readonly pin: {
    readonly request: readonly TopicPartition[];
    readonly reply: readonly (Offset | null)[];
  };
  /** Delays new commit decisions, and answers once the earlier ones have all their markers. */
  readonly hold: { readonly request: HoldCommits; readonly reply: readonly CommitsReport[] };
  readonly release: { readonly request: null; readonly reply: readonly CommitsReport[] };
  /** Null for a partition that the broker does not lead in that epoch, or whose end it does not know yet. */
  readonly watermarks: {
    readonly request: readonly LedPartition[];
    readonly reply: readonly (Offset | null)[];
  };
  /** As `watermarks`, with the last stable offsets. */
  readonly "stable-ends": {
    readonly request: readonly LedPartition[];
    readonly reply: readonly (readonly [end: Offset, stable: Offset] | null)[];
  };
  /** Starts uploads, and answers within a few seconds. The controller asks again until they end. */
  readonly capture: {
    readonly request: {
      /** The index of the cut's metadata, in which the backup is running. */
      readonly index: LogIndex;
      readonly partitions: readonly PartitionEnd[];
    };
    readonly reply: readonly CaptureResult[];
  };
}

export type BackupCall = {
  readonly [Name in keyof BackupCalls]: {
    readonly name: Name;
    readonly request: BackupCalls[Name]["request"];
  };
}[keyof BackupCalls];

export type BackupReply = BackupCalls[keyof BackupCalls]["reply"];

export interface BackupUp {
  readonly id: number;
  readonly call: BackupCall;
}

export interface BackupDown {
  readonly id: number;
  readonly reply: BackupReply | ItemError;
}
