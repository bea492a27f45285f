/** One partition on one follower's stream. It tracks what was sent and reads what comes next. */
import { type ByteParts, EMPTY_BYTES } from "../../core/base/bytes.ts";
import type { ErrorCode } from "../../core/model/errors.ts";
import { OttlaError, toOttlaError } from "../../core/model/errors.ts";
import type { BrokerId, Offset } from "../../core/model/ids.ts";
import { type Batch, isCompacted, lastOffset } from "../../core/record/batch.ts";
import { restOfBatch } from "../../core/record/dense-batches.ts";
import { type AppendTimes, NO_APPEND_TIMES } from "../../core/replica/append-times.ts";
import type { FetchedPartition, FetchRefusal, FetchStart } from "../../core/replica/messages.ts";
import type { Ports } from "../../ports/ports.ts";
import { lastRecordOffset } from "../storage/open-batch.ts";
import type { FollowerListener, LeaderReplica } from "./leader-replica.ts";

export interface FeedOwner {
  readonly ports: Ports;
  onReady(feed: PartitionFeed): void;
  /** Called when only a watermark has changed. The update can wait for data to be sent with. */
  onWatermarkPending(feed: PartitionFeed): void;
  /** Called when a disk read has completed or failed. */
  onRead(feed: PartitionFeed): void;
  refuse(feed: PartitionFeed, refusal: Omit<FetchRefusal, "handle">): void;
}

export interface Taken {
  readonly fetched: FetchedPartition | undefined;
  /**
   * The feed's next state: it has more data, lacks credit, waits for a disk read slot, is reading,
   * or has nothing to send.
   */
  readonly next: "more" | "starved" | "behind" | "reading" | "idle";
}

const NOTHING: readonly Batch[] = [];
const NOT_NOW: Taken = { fetched: undefined, next: "idle" };

export class PartitionFeed implements FollowerListener {
  readonly handle: number;
  readonly leader: LeaderReplica;
  readonly #owner: FeedOwner;
  readonly #followerId: BrokerId;
  #nextOffset: Offset;
  #sentHighWatermark: Offset = -1;
  #sentAllCleaned: Offset = 0;
  #sentLogStart: Offset = -1;
  #sentAppendTimes: AppendTimes = NO_APPEND_TIMES;
  #reading = false;
  /** The last read went to disk, so the next one waits for a disk read slot. */
  #onDisk = false;
  #refusing = false;
  /** The log has more records than the follower may fetch yet. */
  #isAtLimit = false;
  /** Batches that were read from disk and wait for the feed's turn. */
  #fromDisk: readonly Batch[] = NOTHING;
  #closed = false;

  constructor(
    owner: FeedOwner,
    options: {
      readonly followerId: BrokerId;
      readonly start: FetchStart;
      readonly leader: LeaderReplica;
    },
  ) {
    this.#owner = owner;
    this.#followerId = options.followerId;
    this.handle = options.start.handle;
    this.leader = options.leader;
    this.#nextOffset = options.start.fetchOffset;
  }

  /** One past the last offset that was sent. */
  get nextOffset(): Offset {
    return this.#nextOffset;
  }

  onAppended(): void {
    if (!this.#reading) this.#owner.onReady(this);
  }

  onLimitChanged(): void {
    if (this.#isAtLimit) this.onAppended();
  }

  onWatermark(): void {
    if (!this.#reading) this.#owner.onWatermarkPending(this);
    this.onLimitChanged();
  }

  onLeaderGone(error: ErrorCode): void {
    this.#owner.refuse(this, this.refusal(error));
  }

  close(): void {
    this.#closed = true;
    this.#fromDisk = NOTHING;
  }

  refusal(error: ErrorCode): Omit<FetchRefusal, "handle"> {
    const { logStartOffset, logEndOffset } = this.leader.log;
    return { error, diverging: undefined, logStartOffset, logEndOffset, producers: [] };
  }

  /** Takes up to about `availableBytes` of batches. Watermark updates need no credit. May throw. */
  take(availableBytes: number, mayReadDisk: boolean): Taken {
    const { log } = this.leader;
    if (this.#refusing || this.#reading) return NOT_NOW;
    const upTo = this.leader.fetchLimitOf(this.#followerId);
    this.#isAtLimit = upTo < log.logEndOffset;
    let batches = this.#fromDisk;
    this.#fromDisk = NOTHING;
    let next: Taken["next"] = "idle";
    if (batches.length === 0 && this.#nextOffset < upTo) {
      if (log.logStartOffset === log.logEndOffset) {
        // The log is empty, so no batch will reveal that the fetch offset is too low. Until the
        // next append, the follower would wait at an offset where it can never be in sync.
        this.refuseOutOfRange();
        return NOT_NOW;
      }
      if (availableBytes <= 0) next = "starved";
      else {
        // The batch that holds the log start may begin below it: it is sent whole.
        const from = Math.max(this.#nextOffset, log.logStartOffset);
        const read =
          mayReadDisk || !this.#onDisk
            ? log.read(from, {
                maxBytes: availableBytes,
                upTo,
                isForFollower: true,
              })
            : undefined;
        this.#onDisk = read === undefined || read instanceof Promise;
        if (read === undefined) next = "behind";
        else if (read instanceof Promise) {
          this.#read(read);
          next = "reading";
        } else batches = read;
      }
    }
    const first = batches[0];
    if (first !== undefined && first.header.baseOffset !== this.#nextOffset) {
      if (first.header.baseOffset < this.#nextOffset && isCompacted(first.header)) {
        this.#read(this.#fromWithin(batches));
        return { fetched: undefined, next: "reading" };
      }
      this.refuseOutOfRange();
      return NOT_NOW;
    }
    const last = batches.at(-1);
    if (last !== undefined) {
      this.#nextOffset = lastOffset(last.header) + 1;
      if (this.#nextOffset < upTo) next = "more";
    }
    const { allCleanedOffset, highWatermark } = this.leader;
    const { logStartOffset } = log;
    const hasUpdate =
      last !== undefined ||
      highWatermark !== this.#sentHighWatermark ||
      allCleanedOffset !== this.#sentAllCleaned ||
      logStartOffset !== this.#sentLogStart;
    if (!hasUpdate) return { fetched: undefined, next };
    this.#sentHighWatermark = highWatermark;
    this.#sentLogStart = logStartOffset;
    this.#sentAllCleaned = allCleanedOffset;
    const appendTimes = log.appendTimes === this.#sentAppendTimes ? undefined : log.appendTimes;
    this.#sentAppendTimes = log.appendTimes;
    return {
      fetched: {
        handle: this.handle,
        highWatermark,
        logStartOffset,
        batches: bytesOf(batches),
        allCleanedOffset: allCleanedOffset || undefined,
        appendTimes,
      },
      next,
    };
  }

  /**
   * Tells the follower to restart at this log's first batch. That batch's base offset may be below
   * the log start offset, because a follower can only store whole batches.
   */
  refuseOutOfRange(): void {
    if (this.#refusing) return;
    this.#refusing = true;
    const { log } = this.leader;
    const limits = { maxBytes: 1, upTo: log.logEndOffset };
    this.#startOfFirstBatch(limits)
      .then(
        (logStartOffset) => {
          const refusal = this.refusal("OFFSET_OUT_OF_RANGE");
          const producers = log.producers.idleSince(logStartOffset);
          this.#owner.refuse(this, { ...refusal, logStartOffset, producers });
        },
        (error: unknown) => this.#owner.refuse(this, this.refusal(toOttlaError(error).code)),
      )
      .catch((error: unknown) => this.#owner.ports.fatal("failed to refuse a fetch", error));
  }

  async #startOfFirstBatch(limits: {
    readonly maxBytes: number;
    readonly upTo: Offset;
  }): Promise<Offset> {
    const { log } = this.leader;
    const batches = await log.read(log.logStartOffset, limits);
    return batches[0]?.header.baseOffset ?? log.logStartOffset;
  }

  /**
   * Handles a fetch offset inside a batch whose offset range was extended by compaction. The
   * follower already has all records of that batch, so it gets the remaining range as an empty
   * batch. Rejects with OFFSET_OUT_OF_RANGE if the batch has a record at or after the fetch offset.
   */
  async #fromWithin(batches: readonly Batch[]): Promise<readonly Batch[]> {
    const [first, ...later] = batches as readonly [Batch, ...Batch[]];
    const { codecs, timers } = this.#owner.ports;
    const from = this.#nextOffset;
    if ((await lastRecordOffset(first, codecs, timers)) >= from) {
      throw new OttlaError("OFFSET_OUT_OF_RANGE", `offset ${from} lies within a batch`);
    }
    return [restOfBatch(first.header, from, codecs.crc32c), ...later];
  }

  #read(read: Promise<readonly Batch[]>): void {
    this.#reading = true;
    read
      .then(
        (batches) => {
          this.#reading = false;
          if (!this.#closed) this.#fromDisk = batches;
          this.#owner.onRead(this);
        },
        (error: unknown) => {
          this.#reading = false;
          this.#owner.onRead(this);
          const { code } = toOttlaError(error);
          if (this.#closed) return;
          if (code === "OFFSET_OUT_OF_RANGE") this.refuseOutOfRange();
          else this.#owner.refuse(this, this.refusal(code));
        },
      )
      .catch((error: unknown) =>
        this.#owner.ports.fatal("failed to process a replication read", error),
      );
  }
}

function bytesOf(batches: readonly Batch[]): Uint8Array | ByteParts {
  if (batches.length <= 1) return batches[0]?.bytes ?? EMPTY_BYTES;
  const parts = batches.map(({ bytes }) => bytes);
  return { length: parts.reduce((sum, { length }) => sum + length, 0), parts };
}
