/** What the metadata log knows of the object store: each partition's manifest, and the cluster's tokens. */
import { assert } from "../base/assert.ts";
import { compareText } from "../base/text.ts";
import type { ErrorCode } from "../model/errors.ts";
import type {
  BrokerEpoch,
  BrokerId,
  LeaderEpoch,
  Offset,
  PartitionIndex,
  TopicId,
  TopicPartition,
} from "../model/ids.ts";
import type { Marker } from "../model/marker.ts";
import { CopyOnWrite } from "./copy-on-write.ts";

/** The offsets `[startOffset, endOffset)` of a partition are in the store. */
export interface RemoteLog {
  /** Rises with each commit, from 1. DeleteRecords raises only the start. */
  readonly revision: number;
  /** The name in the partition's folder. Null once the remote log is given up. */
  readonly manifest: string | null;
  /**
   * Whether the store is part of the log. Replicas may then drop what it holds, and a new leader
   * continues it. Otherwise the objects are only a copy for backups.
   */
  readonly tiered: boolean;
  /** The first object may begin below it. DeleteRecords may raise it above `endOffset`. */
  readonly startOffset: Offset;
  /** The tiered end. */
  readonly endOffset: Offset;
  /** The leader epoch of the last batch, or -1. */
  readonly lastEpoch: LeaderEpoch;
  /** The size of the batches in all listed objects. */
  readonly sizeBytes: number;
  /** The markers above `endOffset` of transactions below it, in case the log loses them. */
  readonly markers?: readonly Marker[] | undefined;
}

export const NO_REMOTE_LOG: Omit<RemoteLog, "revision"> = {
  manifest: null,
  tiered: false,
  startOffset: 0,
  endOffset: 0,
  lastEpoch: -1,
  sizeBytes: 0,
};

export interface StoredRemoteLog extends RemoteLog {
  readonly manifest: string;
}

export type RemoteLogs = ReadonlyMap<TopicId, ReadonlyMap<PartitionIndex, RemoteLog>>;

export interface RemoteLogRecord extends RemoteLog, TopicPartition {
  readonly type: "remote-log";
}

/** Replaces the tokens that this cluster may have stored. Any other token is a clone's. */
export interface RemoteTokensRecord {
  readonly type: "remote-tokens";
  readonly tokens: readonly string[];
}

export interface RemoteLogCommit extends RemoteLog, TopicPartition {
  readonly leaderEpoch: LeaderEpoch;
}

/** A leader whose store is newer than its metadata first raises its epoch, and then commits what it found. */
export interface RejoinStep extends TopicPartition {
  readonly leaderEpoch: LeaderEpoch;
  /** The epoch to raise the partition to. A long way takes several requests. */
  readonly nextEpoch: LeaderEpoch;
  /** Unlike in the commit of an upload, its revision may skip ahead. */
  readonly log: RemoteLog | null;
}

interface CommitRefusal {
  readonly code: ErrorCode;
  readonly message: string;
}

export interface RemoteLogRequests {
  readonly "commit-remote-logs": {
    readonly request: {
      readonly brokerId: BrokerId;
      readonly brokerEpoch: BrokerEpoch;
      readonly partitions: readonly RemoteLogCommit[];
    };
    /** In the order of the request. */
    readonly reply: { readonly errors: readonly (CommitRefusal | null)[] };
  };
  readonly "rejoin-remote-log": {
    readonly request: RejoinStep & {
      readonly brokerId: BrokerId;
      readonly brokerEpoch: BrokerEpoch;
    };
    readonly reply: { readonly leaderEpoch: LeaderEpoch };
  };
  readonly "add-remote-token": {
    /** `stored` has the tokens that the sender found in the store. */
    readonly request: { readonly token: string; readonly stored: readonly string[] };
    readonly reply: Record<string, never>;
  };
}

/** The part of a metadata image that this file reads. */
interface RemoteImage {
  readonly remoteLogs: RemoteLogs;
  readonly remoteTokens: readonly string[];
}

/** Undefined if the partition has no manifest. */
export function remoteLogOf(
  image: RemoteImage,
  topicId: TopicId,
  partition: PartitionIndex,
): StoredRemoteLog | undefined {
  const log = image.remoteLogs.get(topicId)?.get(partition);
  return log?.manifest === null ? undefined : (log as StoredRemoteLog | undefined);
}

/** 0 before the partition's first commit. */
export function remoteRevisionOf(image: RemoteImage, at: TopicPartition): number {
  return image.remoteLogs.get(at.topicId)?.get(at.partition)?.revision ?? 0;
}

export class RemoteDelta {
  readonly #logs: CopyOnWrite<TopicId, ReadonlyMap<PartitionIndex, RemoteLog>>;
  /** The maps that this delta made and may change in place. */
  readonly #own = new Map<TopicId, Map<PartitionIndex, RemoteLog>>();
  #tokens: readonly string[];

  constructor(base: RemoteImage) {
    this.#logs = new CopyOnWrite(base.remoteLogs);
    this.#tokens = base.remoteTokens;
  }

  get current(): RemoteImage {
    return { remoteLogs: this.#logs.current, remoteTokens: this.#tokens };
  }

  replay(
    record: RemoteLogRecord | RemoteTokensRecord,
    topics: ReadonlyMap<TopicId, { readonly partitions: readonly unknown[] }>,
  ): void {
    if (record.type === "remote-tokens") {
      this.#tokens = record.tokens;
      return;
    }
    const { type: _type, topicId, partition, ...log } = record;
    const exists = topics.get(topicId)?.partitions[partition] !== undefined;
    assert(exists, `partition ${topicId}-${partition} of a remote log does not exist`);
    let own = this.#own.get(topicId);
    if (own === undefined) {
      own = new Map(this.#logs.current.get(topicId));
      this.#own.set(topicId, own);
      this.#logs.change().set(topicId, own);
    }
    own.set(partition, log);
  }

  removeTopic(topicId: TopicId): void {
    if (this.#logs.current.has(topicId)) this.#logs.change().delete(topicId);
    this.#own.delete(topicId);
  }
}

/** For a snapshot. Equal images give the same records in the same order. */
export function* remoteRecords(
  image: RemoteImage,
): Generator<RemoteLogRecord | RemoteTokensRecord> {
  for (const [topicId, logs] of [...image.remoteLogs].sort(([a], [b]) => compareText(a, b))) {
    for (const [partition, log] of [...logs].sort(([a], [b]) => a - b)) {
      yield { type: "remote-log", topicId, partition, ...log };
    }
  }
  if (image.remoteTokens.length > 0) yield { type: "remote-tokens", tokens: image.remoteTokens };
}
