/**
 * The leader's end of one follower's stream. It validates the start position of each partition's
 * fetch and sends frames within the follower's credit, serving the partitions round-robin.
 */

import { assert } from "../../core/base/assert.ts";
import type { ErrorCode } from "../../core/model/errors.ts";
import { toOttlaError } from "../../core/model/errors.ts";
import {
  type BrokerEpoch,
  type BrokerId,
  type LeaderEpoch,
  NONE,
  partitionKey,
  type TopicPartition,
} from "../../core/model/ids.ts";
import { LIMITS } from "../../core/model/limits.ts";
import type {
  FetchedPartition,
  FetchProgress,
  FetchRefusal,
  FetchStart,
  ReplicationDown,
  ReplicationUp,
} from "../../core/replica/messages.ts";
import type { Timer } from "../../ports/clock.ts";
import type { PeerStream } from "../../ports/peer-network.ts";
import type { Ports } from "../../ports/ports.ts";
import { OncePerTurn } from "../concurrency/once-per-turn.ts";
import { STREAM_CHECK_MS, STREAM_IDLE_MS, STREAM_SILENCE_MS } from "./fetcher.ts";
import type { LeaderReplica } from "./leader-replica.ts";
import { type FeedOwner, PartitionFeed } from "./partition-feed.ts";
import type { ReplicationQuotas } from "./quotas.ts";
import { ReadyFeeds } from "./ready-feeds.ts";

/** This broker's view of a partition: the leader replica, if it leads, and the leader epoch. */
export interface Lookup {
  readonly leader: LeaderReplica | undefined;
  /** -1 if this broker does not know the partition. */
  readonly leaderEpoch: LeaderEpoch;
  /** Batches of lower epochs were copied by a mirror. */
  readonly ownEpoch?: LeaderEpoch | undefined;
  readonly isReplica: (id: BrokerId) => boolean;
}

export interface FollowerStreamOptions {
  readonly stream: PeerStream<ReplicationDown, ReplicationUp>;
  readonly lookup: (partition: TopicPartition) => Lookup;
  readonly quotas: ReplicationQuotas;
  readonly onSent: (bytes: number) => void;
  /** Returns whether the stream is accepted. */
  readonly onHello: (hello: Extract<ReplicationUp, { readonly type: "hello" }>) => boolean;
  readonly onClosed: () => void;
}

/** A frame is sent once less space remains, because a read returns at least one whole batch. */
const FRAME_MIN_FREE_BYTES = LIMITS.replicationFrameBytes / 4;
/**
 * Limit on concurrent disk reads for a lagging follower, so that catch-up cannot starve the tail.
 */
const CATCH_UP_READS_COUNT = 2;
const WATERMARK_DELAY_MS = 20;
/** Limit on refusals per message. A refusal with its producer states takes up to 8 kB. */
const REFUSALS_COUNT = 256;

interface ParkedStart {
  readonly key: string;
  readonly start: FetchStart;
  /**
   * The last progress that the follower reported while the start was parked. A follower reports
   * with the start and then only when more data is durable. On an idle partition, dropping the
   * report would block the high watermark forever.
   */
  progress: FetchProgress | undefined;
}

export class FollowerStream implements FeedOwner {
  readonly ports: Ports;
  readonly #options: FollowerStreamOptions;
  readonly #stream: PeerStream<ReplicationDown, ReplicationUp>;
  readonly #feeds = new Map<number, PartitionFeed>();
  /** Starts for a leader epoch that this broker has not reached, by partition and by handle. */
  readonly #parked = new Map<string, ParkedStart>();
  readonly #parkedByHandle = new Map<number, ParkedStart>();
  readonly #ready = new ReadyFeeds(() => this.#brokerId);
  /** Feeds that have data but no credit. */
  readonly #starved = new Set<PartitionFeed>();
  /** Feeds that wait for a disk read slot, in order. */
  readonly #behind = new Set<PartitionFeed>();
  /** Feeds that wait for their replication throttle. */
  readonly #throttled = new Set<PartitionFeed>();
  #throttleTimer: Timer | undefined;
  /** Feeds that have a new high watermark or log start offset to send, but no data. */
  readonly #watermarkPending = new Set<PartitionFeed>();
  #watermarkTimer: Timer | undefined;
  readonly #pump: OncePerTurn;
  readonly #refusals: FetchRefusal[] = [];
  #brokerId: BrokerId = NONE;
  #brokerEpoch: BrokerEpoch = NONE;
  #creditBytes: number = LIMITS.replicationWindowBytes;
  #writable = true;
  #reads = 0;
  readonly #keepalive: Timer;
  #lastSentMs: number;
  #lastHeardMs: number;
  #lastTickMs: number;
  #closed = false;

  constructor(ports: Ports, options: FollowerStreamOptions) {
    this.ports = ports;
    this.#options = options;
    this.#stream = options.stream;
    this.#pump = new OncePerTurn(ports, () => this.#send());
    const nowMs = ports.clock.monotonicMs();
    this.#lastSentMs = nowMs;
    this.#lastHeardMs = nowMs;
    this.#lastTickMs = nowMs;
    this.#keepalive = ports.timers.every(STREAM_CHECK_MS, () => this.#tick());
    this.#stream.onMessage = (message) => {
      if (!this.#closed) this.#onMessage(message);
    };
    this.#stream.onDrain = () => {
      this.#writable = true;
      this.#pump.schedule();
    };
    this.#stream.onEnd = () => this.#end();
  }

  /** Bytes of batches that were sent, and that the follower has not stored yet. */
  get inFlightBytes(): number {
    return LIMITS.replicationWindowBytes - this.#creditBytes;
  }

  /** -1 before the hello. */
  get brokerId(): BrokerId {
    return this.#brokerId;
  }
  get brokerEpoch(): BrokerEpoch {
    return this.#brokerEpoch;
  }

  onLeaderStarted(key: string): void {
    const parked = this.#parked.get(key);
    if (parked === undefined) return;
    this.#unpark(parked);
    this.#start(parked.start);
    // The start is parked again if this broker is still behind the follower's leader epoch.
    const again = this.#parked.get(key);
    if (again !== undefined) again.progress = parked.progress;
    else if (parked.progress !== undefined) this.#progress(parked.progress);
  }

  close(): void {
    if (this.#closed) return;
    this.#stream.close();
    this.#end();
  }

  onReady(feed: PartitionFeed): void {
    if (this.#closed || this.#feeds.get(feed.handle) !== feed) return;
    this.#ready.add(feed);
    this.#pump.schedule();
  }

  /**
   * Delays a watermark update briefly so that it can be piggybacked on the next frame, whichever
   * partition that is for. Under steady load it then needs no message of its own. Followers tolerate
   * a lagging high watermark.
   */
  onWatermarkPending(feed: PartitionFeed): void {
    if (this.#closed) return;
    this.#watermarkPending.add(feed);
    this.#watermarkTimer ??= this.ports.timers.after(WATERMARK_DELAY_MS, () => {
      this.#releaseWatermarks();
      this.#pump.schedule();
    });
  }

  onRead(feed: PartitionFeed): void {
    assert(this.#reads > 0, "every disk read of a feed is counted");
    this.#reads--;
    this.onReady(feed);
    // The disk read slot is free even if the feed has been dropped.
    if (!this.#closed) this.#pump.schedule();
  }

  refuse(feed: PartitionFeed, refusal: Omit<FetchRefusal, "handle">): void {
    this.#drop(feed);
    this.#refusals.push({ handle: feed.handle, ...refusal });
    this.#pump.schedule();
  }

  #end(): void {
    if (this.#closed) return;
    this.#closed = true;
    this.#keepalive.cancel();
    this.#watermarkTimer?.cancel();
    this.#throttleTimer?.cancel();
    for (const feed of [...this.#feeds.values()]) this.#drop(feed);
    this.#parked.clear();
    this.#parkedByHandle.clear();
    this.#options.onClosed();
  }

  #tick(): void {
    const nowMs = this.ports.clock.monotonicMs();
    // After a process stall, timers fire before sockets are read.
    const stalled = nowMs - this.#lastTickMs > 2 * STREAM_CHECK_MS;
    this.#lastTickMs = nowMs;
    if (stalled) return;
    if (nowMs - this.#lastHeardMs > STREAM_SILENCE_MS) this.close();
    else if (nowMs - this.#lastSentMs >= STREAM_IDLE_MS && this.#writable) this.#frame([]);
  }

  #onMessage(message: ReplicationUp): void {
    this.#lastHeardMs = this.ports.clock.monotonicMs();
    if (message.type === "hello") {
      const first = this.#brokerId === NONE;
      this.#brokerId = message.brokerId;
      this.#brokerEpoch = message.brokerEpoch;
      if (!first || !this.#options.onHello(message)) this.close();
      return;
    }
    if (this.#brokerId === NONE) {
      this.close();
      return;
    }
    switch (message.type) {
      case "start":
        for (const start of message.partitions) this.#start(start);
        return;
      case "stop":
        for (const handle of message.handles) this.#stop(handle);
        return;
      case "progress":
        this.#creditBytes += message.creditBytes;
        for (const progress of message.partitions) this.#progress(progress);
        if (message.creditBytes > 0) this.#unstarve();
    }
  }

  #start(start: FetchStart): void {
    const key = partitionKey(start.topicId, start.partition);
    const { leader, leaderEpoch, isReplica, ownEpoch = 0 } = this.#options.lookup(start);
    if (start.leaderEpoch < leaderEpoch) {
      this.#refuseStart(start, "FENCED_LEADER_EPOCH");
      return;
    }
    // The follower's metadata is ahead, or this replica has not become leader yet. The start is
    // parked until it does.
    if (leader === undefined || leader.leaderEpoch !== start.leaderEpoch) {
      const earlier = this.#parked.get(key);
      if (earlier !== undefined) this.#unpark(earlier);
      const parked = { key, start, progress: undefined };
      this.#parked.set(key, parked);
      this.#parkedByHandle.set(start.handle, parked);
      return;
    }
    if (!isReplica(this.#brokerId)) {
      this.#refuseStart(start, "NOT_LEADER_OR_FOLLOWER");
      return;
    }
    const { epochs, logEndOffset, logStartOffset } = leader.log;
    const { fetchOffset, highWatermark = 0, lastFetchedEpoch } = start;
    const feed = new PartitionFeed(this, { followerId: this.#brokerId, start, leader });
    if (lastFetchedEpoch !== NONE) {
      // Equal epochs do not prove that copied batches are equal, so only the committed ones stay.
      const hasCopiedTail = lastFetchedEpoch < ownEpoch && highWatermark < fetchOffset;
      const end =
        hasCopiedTail && leader.mayHaveOtherCopy(this.#brokerId)
          ? { epoch: lastFetchedEpoch, endOffset: highWatermark }
          : epochs.endOf(lastFetchedEpoch, logEndOffset);
      if (end.epoch === NONE) {
        // The logs have no epoch in common, so the follower must restart from this log's start.
        feed.refuseOutOfRange();
        return;
      }
      if (end.epoch < lastFetchedEpoch || end.endOffset < fetchOffset) {
        const { epoch, endOffset } = end;
        const diverging = { epoch, endOffset };
        this.#refusals.push({
          handle: start.handle,
          error: undefined,
          diverging,
          logStartOffset,
          logEndOffset,
          producers: leader.log.producers.idleSince(logStartOffset),
        });
        this.#pump.schedule();
        return;
      }
    } else if (fetchOffset > logEndOffset) {
      feed.refuseOutOfRange();
      return;
    }
    this.#feeds.set(start.handle, feed);
    leader.attachFollower(this.#brokerId, { brokerEpoch: this.#brokerEpoch, fetchOffset }, feed);
    this.onReady(feed);
  }

  #refuseStart(start: FetchStart, error: ErrorCode): void {
    this.#refusals.push({
      handle: start.handle,
      error,
      diverging: undefined,
      logStartOffset: NONE,
      logEndOffset: NONE,
      producers: [],
    });
    this.#pump.schedule();
  }

  #stop(handle: number): void {
    const feed = this.#feeds.get(handle);
    if (feed !== undefined) this.#drop(feed);
    const parked = this.#parkedByHandle.get(handle);
    if (parked !== undefined) this.#unpark(parked);
  }

  #unpark({ key, start }: ParkedStart): void {
    this.#parked.delete(key);
    this.#parkedByHandle.delete(start.handle);
  }

  #progress(progress: FetchProgress): void {
    const feed = this.#feeds.get(progress.handle);
    if (feed === undefined) {
      const parked = this.#parkedByHandle.get(progress.handle);
      if (parked !== undefined) parked.progress = progress;
      return;
    }
    if (progress.receivedEnd > feed.nextOffset) {
      this.refuse(feed, feed.refusal("INVALID_REQUEST"));
      return;
    }
    const { cleanedOffset, durableEnd, logStartOffset } = progress;
    feed.leader.onFollowerProgress(
      this.#brokerId,
      feed,
      { durableEnd, logStartOffset },
      cleanedOffset,
    );
  }

  #drop(feed: PartitionFeed): void {
    if (this.#feeds.get(feed.handle) === feed) this.#feeds.delete(feed.handle);
    this.#ready.delete(feed);
    this.#starved.delete(feed);
    this.#behind.delete(feed);
    this.#watermarkPending.delete(feed);
    this.#throttled.delete(feed);
    feed.close();
    feed.leader.detachFollower(this.#brokerId, feed);
  }

  #unstarve(): void {
    if (this.#starved.size === 0) return;
    for (const feed of this.#starved) this.#ready.add(feed);
    this.#starved.clear();
    this.#pump.schedule();
  }

  /**
   * Gives a free disk read slot to the next waiting feed. This runs on every pass, not only after a
   * read. The admitted feed may find its data in memory or lack credit, and the other feeds would
   * then wait for a read that never started.
   */
  #admitBehind(): void {
    const [feed] = this.#behind;
    if (feed === undefined || this.#reads >= CATCH_UP_READS_COUNT) return;
    this.#behind.delete(feed);
    this.#ready.add(feed);
  }

  #releaseWatermarks(): void {
    this.#watermarkTimer?.cancel();
    this.#watermarkTimer = undefined;
    for (const feed of this.#watermarkPending) {
      if (this.#feeds.get(feed.handle) === feed) this.#ready.add(feed);
    }
    this.#watermarkPending.clear();
  }

  #send(): void {
    if (this.#closed) return;
    if (this.#ready.size > 0 && this.#watermarkPending.size > 0) this.#releaseWatermarks();
    while (this.#refusals.length > 0) {
      this.#stream.send({ type: "refuse", partitions: this.#refusals.splice(0, REFUSALS_COUNT) });
    }
    while (this.#writable && !this.#closed) {
      this.#admitBehind();
      if (this.#ready.size === 0) return;
      const partitions: FetchedPartition[] = [];
      let availableBytes: number = LIMITS.replicationFrameBytes;
      while (availableBytes >= FRAME_MIN_FREE_BYTES) {
        const feed = this.#ready.take();
        if (feed === undefined) break;
        this.#watermarkPending.delete(feed);
        const fetched = this.#take(feed, Math.min(availableBytes, this.#creditBytes));
        if (fetched === undefined) continue;
        availableBytes -= fetched.batches.length;
        this.#creditBytes -= fetched.batches.length;
        partitions.push(fetched);
      }
      if (partitions.length > 0) this.#frame(partitions);
    }
  }

  /** Returns what the feed sends now, and moves the feed to its next queue. */
  #take(feed: PartitionFeed, availableBytes: number): FetchedPartition | undefined {
    const { quotas } = this.#options;
    const { bytes, waitMs } = quotas.allowance(feed.leader, this.#brokerId);
    if (waitMs > 0) {
      this.#throttled.add(feed);
      this.#throttleTimer ??= this.ports.timers.after(waitMs, () => this.#endThrottle());
      return undefined;
    }
    try {
      const mayRead = this.#reads < CATCH_UP_READS_COUNT;
      const { fetched, next } = feed.take(Math.min(availableBytes, bytes), mayRead);
      if (fetched !== undefined) {
        quotas.spend(feed.leader, this.#brokerId, fetched.batches.length);
      }
      if (next === "more") this.#ready.add(feed);
      else if (next === "starved") this.#starved.add(feed);
      else if (next === "behind") this.#behind.add(feed);
      else if (next === "reading") this.#reads++;
      return fetched;
    } catch (thrown) {
      const { code } = toOttlaError(thrown);
      if (code === "OFFSET_OUT_OF_RANGE") feed.refuseOutOfRange();
      else this.refuse(feed, feed.refusal(code));
      return undefined;
    }
  }

  #endThrottle(): void {
    this.#throttleTimer = undefined;
    for (const feed of this.#throttled) this.#ready.add(feed);
    this.#throttled.clear();
    this.#pump.schedule();
  }

  #frame(partitions: readonly FetchedPartition[]): void {
    this.#lastSentMs = this.ports.clock.monotonicMs();
    if (!this.#stream.send({ type: "frame", partitions })) this.#writable = false;
    let bytes = 0;
    for (const { batches } of partitions) bytes += batches.length;
    if (bytes > 0) {
      this.#options.onSent(bytes);
      this.ports.meter.count(
        "kafka_server_brokertopicmetrics_replicationbytesout_total",
        {},
        bytes,
      );
    }
  }
}
