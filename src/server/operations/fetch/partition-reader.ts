/**
 * One consumer's view of one partition replica: which offsets it may read, and the epoch, rack, range
 * and divergence checks. Both listeners fetch through it.
 */
import type { ItemError } from "../../../core/metadata/commands.ts";
import { isDefaultLetterTopic } from "../../../core/model/dead-letters.ts";
import { toOttlaError } from "../../../core/model/errors.ts";
import {
  type BrokerId,
  type LeaderEpoch,
  NONE,
  type Offset,
  type PartitionIndex,
  type TopicId,
} from "../../../core/model/ids.ts";
import type { EpochEnd } from "../../../core/replica/leader-epochs.ts";
import type { AbortedIndex } from "../../../core/replica/transaction-index.ts";
import type { ReadableReplica } from "../../replication/readable-replica.ts";
import type { LogPart } from "../../replication/remote-part.ts";
import {
  epochRefusal,
  isFollower,
  offsetNotAvailable,
  outOfRange,
  type Partitions,
  type Refusal,
  topicRefusal,
} from "../partitions.ts";
import type { Traffic } from "../traffic.ts";
import type { FetchOptions, IsolationLevel } from "./fetch-api.ts";
import type { ReplicaSelector } from "./replica-selector.ts";

/** The parts of the broker that a fetch uses. */
export interface FetchContext {
  readonly partitions: Partitions;
  readonly traffic: Traffic;
  readonly selector: ReplicaSelector;
}

export interface ReadTarget extends Pick<FetchOptions, "isMirror"> {
  readonly topic: string;
  readonly partition: PartitionIndex;
  /** `client.rack`, or "" for none. Undefined if the client can only read from the leader. */
  readonly clientRack?: string | undefined;
  /** Default: `read_uncommitted`. */
  readonly isolationLevel?: IsolationLevel | undefined;
}

/** Taken together, so that a deletion during a read cannot put the log start above the others. */
export interface Watermarks {
  readonly logStartOffset: Offset;
  readonly highWatermark: Offset;
  readonly lastStableOffset: Offset;
}

/** The offsets in a response with an error. */
export const UNKNOWN_OFFSETS = {
  highWatermark: NONE,
  lastStableOffset: NONE,
  logStartOffset: NONE,
} as const;

/** A leader reports where the logs diverge. A follower returns an error: its own log may be the wrong one. */
export type Divergence = { readonly diverging: EpochEnd } | { readonly error: ItemError };

/** A follower can get a dead letter before the metadata that says who may read it. Its leader cannot. */
function followersServe(topic: string): boolean {
  return !isDefaultLetterTopic(topic);
}

export class PartitionReader {
  readonly replica: ReadableReplica;
  readonly #context: FetchContext;
  readonly #target: ReadTarget;

  private constructor(context: FetchContext, target: ReadTarget, replica: ReadableReplica) {
    this.replica = replica;
    this.#context = context;
    this.#target = target;
  }

  /** Undefined if this broker has no replica that the client may read; `Partitions.refusal` says why. */
  static open(context: FetchContext, target: ReadTarget): PartitionReader | undefined {
    const { topic, partition, clientRack } = target;
    const anyReplica = clientRack !== undefined && followersServe(topic);
    const replica = context.partitions.readable(topic, partition, anyReplica);
    return replica === undefined ? undefined : new PartitionReader(context, target, replica);
  }

  /** A reader of the partition's current replica, for use after a leader change has closed this one. */
  reopen(): PartitionReader | undefined {
    return PartitionReader.open(this.#context, this.#target);
  }

  get lastStableOffset(): Offset {
    return this.replica.log.lastStableOffset(this.replica.highWatermark);
  }

  /**
   * The aborted transactions that this consumer must not see, or undefined if there are none. Take
   * it in the same turn as `endOffset`, before the read.
   */
  abortedIn({ aborted }: LogPart): AbortedIndex | undefined {
    if (this.#target.isolationLevel !== "read_committed") return undefined;
    return aborted.size === 0 ? undefined : aborted;
  }

  get watermarks(): Watermarks {
    const { highWatermark, unifiedLog } = this.replica;
    const { logStartOffset } = unifiedLog;
    return { highWatermark, lastStableOffset: this.lastStableOffset, logStartOffset };
  }

  /**
   * The client may read the offsets below this one. A leader change can replace the records above the
   * high watermark, so each read takes this limit before it starts (KAFKA-9835).
   */
  get endOffset(): Offset {
    const isCommitted = this.#target.isolationLevel === "read_committed";
    return isCommitted ? this.lastStableOffset : this.replica.highWatermark;
  }

  /** Refuses a client whose topic id (KIP-516) or leader epoch (KIP-320) is not the replica's. */
  checkMetadata(currentLeaderEpoch: LeaderEpoch, topicId?: TopicId): Refusal | undefined {
    const { replica } = this;
    const unreadable = this.#context.partitions.readRefusal(replica.name.topic);
    if (unreadable !== undefined && !this.#target.isMirror)
      return { error: unreadable, leader: undefined };
    const error = topicRefusal(topicId, replica) ?? epochRefusal(currentLeaderEpoch, replica);
    if (error === undefined) return undefined;
    const { topic, partition } = this.#target;
    return { error, leader: this.#context.partitions.hint(topic, partition) };
  }

  /** The follower in the client's rack to read from instead (KIP-392), or -1. Counts the redirect. */
  redirect(offset: Offset): BrokerId {
    const { selector, traffic } = this.#context;
    if (!followersServe(this.#target.topic)) return NONE;
    const preferred = selector.nearest(this.replica, this.#target.clientRack ?? "", offset);
    if (preferred !== NONE) traffic.of(this.#target.topic).readsSentOn++;
    return preferred;
  }

  /**
   * The error for an offset outside the log. Past the end of a leader's log it is a promise, because
   * the leader first confirms that it still leads.
   */
  checkRange(offset: Offset): ItemError | Promise<ItemError> | undefined {
    const { replica } = this;
    const { logStartOffset } = replica.unifiedLog;
    const { logEndOffset } = replica.log;
    if (offset >= logStartOffset && offset <= logEndOffset) return undefined;
    if (isFollower(replica)) return offsetNotAvailable(replica, offset);
    if (offset < logStartOffset) return outOfRange(replica, offset);
    return this.#context.partitions.beyondEnd(replica, offset);
  }

  /**
   * Checks whether the client read records that this log does not have: the epoch of its last record
   * ends here before `offset`. With `exactEpoch`, an epoch that this log lacks diverges too (KIP-595).
   * A remote offset can be checked only once its part is downloaded.
   */
  checkDivergence(
    offset: Offset,
    lastFetchedEpoch: LeaderEpoch,
    { exactEpoch }: { readonly exactEpoch: boolean },
  ): Divergence | undefined {
    if (lastFetchedEpoch === NONE) return undefined;
    const { replica } = this;
    const end = replica.unifiedLog.epochEnd(lastFetchedEpoch, offset);
    const diverges = end.endOffset < offset || (exactEpoch && end.epoch < lastFetchedEpoch);
    if (!diverges) return undefined;
    return isFollower(replica)
      ? { error: offsetNotAvailable(replica, offset) }
      : { diverging: end };
  }

  countBytesOut(bytesCount: number): void {
    const counted = this.#context.traffic.of(this.#target.topic);
    counted.bytesOut += bytesCount;
    if (isFollower(this.replica)) counted.bytesOutOfFollowers += bytesCount;
  }
}

/** Whether a local read failed because its records were deleted locally meanwhile. The store has them. */
export function wasTieredAway(replica: ReadableReplica, offset: Offset, thrown: unknown): boolean {
  return toOttlaError(thrown).code === "OFFSET_OUT_OF_RANGE" && replica.unifiedLog.isRemote(offset);
}

/** Unknown topics share one counter, so that clients cannot create metric series. */
export function countFailedFetch(traffic: Traffic, topic: string, { code }: ItemError): void {
  const counted = code === "UNKNOWN_TOPIC_OR_PARTITION" ? traffic.unknown : traffic.of(topic);
  counted.fetchFailures++;
  traffic.failed("Fetch", code);
}
