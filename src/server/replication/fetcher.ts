/**
 * The follower's side of replication. One stream per leader broker carries all partitions that this
 * broker follows from it. The fetcher appends the batches, reports the durable offsets and retries
 * refused fetches. It returns flow-control credit only once bytes are on disk, so the window also
 * bounds the data that waits for the disk.
 */

import { assert } from "../../core/base/assert.ts";
import { exponentialBackoffMs } from "../../core/base/backoff.ts";
import type { OttlaError } from "../../core/model/errors.ts";
import { toOttlaError } from "../../core/model/errors.ts";
import type { BrokerEpoch, BrokerId, ClusterId, Offset } from "../../core/model/ids.ts";
import type {
  FetchProgress,
  FetchRefusal,
  ReplicationDown,
  ReplicationUp,
} from "../../core/replica/messages.ts";
import type { Timer } from "../../ports/clock.ts";
import type { PeerAddress, PeerStream } from "../../ports/peer-network.ts";
import type { Ports } from "../../ports/ports.ts";
import { OncePerTurn } from "../concurrency/once-per-turn.ts";
import type { FollowerReplica, LogChange } from "./follower-replica.ts";

/** Both ends of a stream check it this often. */
export const STREAM_CHECK_MS = 500;
/** An idle end sends a message at every second check, so that silence means that the peer is gone. */
export const STREAM_IDLE_MS = 600;
export const STREAM_SILENCE_MS = 2_500;
const SILENCE_TIMEOUT = { firstMs: STREAM_SILENCE_MS, maxMs: 30_000 };

const BACKOFF = { firstMs: 50, maxMs: 1_000 };

export interface FetcherOptions {
  readonly leaderId: BrokerId;
  readonly address: PeerAddress;
  readonly brokerId: BrokerId;
  readonly brokerEpoch: BrokerEpoch;
  readonly clusterId: ClusterId;
}

interface Fetch {
  readonly replica: FollowerReplica;
  /** -1 while no fetch is active. */
  handle: number;
  retry: Timer | undefined;
  retriesCount: number;
  /** Received bytes that are not yet durable, with the end offset at which they will be. */
  readonly undurable: { readonly end: Offset; readonly bytes: number }[];
}

export class ReplicationFetcher {
  readonly leaderId: BrokerId;
  readonly address: PeerAddress;
  readonly brokerEpoch: BrokerEpoch;
  readonly #ports: Ports;
  readonly #options: FetcherOptions;
  readonly #fetches = new Map<FollowerReplica, Fetch>();
  readonly #byHandle = new Map<number, Fetch>();
  readonly #dirty = new Set<Fetch>();
  readonly #report: OncePerTurn;
  #stream: PeerStream<ReplicationUp, ReplicationDown> | undefined;
  #reconnect: Timer | undefined;
  #reconnectsCount = 0;
  #keepalive: Timer | undefined;
  readonly #starting = new Set<Fetch>();
  #lastHandle = 0;
  #creditBytes = 0;
  #brokenSinceMs: number | undefined;
  #lastSentMs = 0;
  #lastHeardMs = 0;
  /** Whether a part of a message has arrived since the last message or tick. */
  #hasProgress = false;
  /** How often the silence timeout has expired. */
  #silencesCount = 0;
  #lastTickMs = 0;
  #closed = false;

  constructor(ports: Ports, options: FetcherOptions) {
    this.leaderId = options.leaderId;
    this.address = options.address;
    this.brokerEpoch = options.brokerEpoch;
    this.#ports = ports;
    this.#options = options;
    this.#report = new OncePerTurn(ports, () => this.#sendReport());
    this.#lastTickMs = ports.clock.monotonicMs();
    this.#keepalive = ports.timers.every(STREAM_CHECK_MS, () => this.#tick());
    this.#open();
  }

  get size(): number {
    return this.#fetches.size;
  }

  /** When the stream to the leader broke. Undefined again once the leader sends a message. */
  get brokenSinceMs(): number | undefined {
    return this.#brokenSinceMs;
  }

  replicas(): FollowerReplica[] {
    return [...this.#fetches.keys()];
  }

  /** Starts fetching for the replica from its log end offset. */
  add(replica: FollowerReplica): void {
    const fetch: Fetch = {
      replica,
      handle: -1,
      retry: undefined,
      retriesCount: 0,
      undurable: [],
    };
    this.#fetches.set(replica, fetch);
    replica.log.compaction.onCleaned = () => this.onDurable(replica);
    this.#start(fetch);
  }

  remove(replica: FollowerReplica): void {
    const fetch = this.#fetches.get(replica);
    if (fetch === undefined) return;
    this.#fetches.delete(replica);
    if (fetch.handle >= 0) this.#stream?.send({ type: "stop", handles: [fetch.handle] });
    this.#halt(fetch);
  }

  /** Called when the replica's durable end offset or cleaned offset has advanced. */
  onDurable(replica: FollowerReplica): void {
    const fetch = this.#fetches.get(replica);
    if (fetch === undefined) return;
    this.#returnCredit(fetch, replica.log.durableEndOffset);
    this.#dirty.add(fetch);
    this.#report.schedule();
  }

  close(): void {
    this.#closed = true;
    this.#keepalive?.cancel();
    this.#reconnect?.cancel();
    this.#stream?.close();
    this.#stream = undefined;
    for (const fetch of this.#fetches.values()) this.#halt(fetch);
    this.#fetches.clear();
  }

  #open(): void {
    const { brokerId, brokerEpoch, clusterId } = this.#options;
    const stream = this.#ports.network.open(this.address, "replication");
    this.#stream = stream;
    this.#creditBytes = 0;
    this.#lastHeardMs = this.#ports.clock.monotonicMs();
    stream.onMessage = (message) => {
      if (this.#stream === stream) this.#onMessage(message);
    };
    stream.onProgress = () => {
      if (this.#stream === stream) this.#hasProgress = true;
    };
    stream.onEnd = (reason) => {
      if (this.#stream === stream) this.#onEnd(reason);
    };
    stream.send({ type: "hello", brokerId, brokerEpoch, clusterId });
    for (const fetch of this.#fetches.values()) this.#start(fetch);
  }

  #onEnd(reason: string): void {
    this.#stream = undefined;
    this.#brokenSinceMs ??= this.#ports.clock.monotonicMs();
    for (const fetch of this.#fetches.values()) this.#halt(fetch);
    this.#ports.logger.debug("replication stream ended", { leader: this.leaderId, reason });
    const delayMs = exponentialBackoffMs(BACKOFF, this.#reconnectsCount++);
    this.#reconnect = this.#ports.timers.after(delayMs, () => this.#open());
  }

  #tick(): void {
    const nowMs = this.#ports.clock.monotonicMs();
    // After a process stall, timers fire before sockets are read.
    const stalled = nowMs - this.#lastTickMs > 2 * STREAM_CHECK_MS;
    this.#lastTickMs = nowMs;
    const stream = this.#stream;
    if (stream === undefined || stalled) return;
    if (this.#hasProgress) this.#lastHeardMs = nowMs;
    this.#hasProgress = false;
    if (nowMs - this.#lastHeardMs > exponentialBackoffMs(SILENCE_TIMEOUT, this.#silencesCount)) {
      // Connecting to a distant leader also looks like silence. With a fixed timeout it might never
      // succeed.
      this.#silencesCount++;
      stream.close();
      this.#onEnd(`no message received for ${nowMs - this.#lastHeardMs} ms`);
    } else if (nowMs - this.#lastSentMs >= STREAM_IDLE_MS) {
      this.#report.schedule();
    }
  }

  /** Queues a start request. Starts of the same event loop turn share one message. */
  #start(fetch: Fetch): void {
    if (this.#stream === undefined) return;
    this.#starting.add(fetch);
    this.#report.schedule();
  }

  /** Stops the fetch. Data that still arrives for its handle is dropped. */
  #halt(fetch: Fetch): void {
    this.#returnCredit(fetch, Number.POSITIVE_INFINITY);
    if (fetch.handle >= 0) this.#byHandle.delete(fetch.handle);
    fetch.handle = -1;
    fetch.retry?.cancel();
    fetch.retry = undefined;
    this.#dirty.delete(fetch);
    this.#starting.delete(fetch);
  }

  #retryLater(fetch: Fetch): void {
    this.#halt(fetch);
    fetch.retry = this.#ports.timers.after(
      exponentialBackoffMs(BACKOFF, fetch.retriesCount++),
      () => {
        fetch.retry = undefined;
        this.#start(fetch);
      },
    );
  }

  #onMessage(message: ReplicationDown): void {
    this.#lastHeardMs = this.#ports.clock.monotonicMs();
    this.#hasProgress = false;
    this.#brokenSinceMs = undefined;
    this.#reconnectsCount = 0;
    if (message.type === "refuse") {
      for (const refusal of message.partitions) this.#onRefusal(refusal);
      return;
    }
    let receivedBytes = 0;
    for (const fetched of message.partitions) {
      const bytes = fetched.batches.length;
      receivedBytes += bytes;
      const fetch = this.#byHandle.get(fetched.handle);
      if (fetch === undefined) {
        this.#creditBytes += bytes;
        if (bytes > 0) this.#report.schedule();
        continue;
      }
      assert(!fetch.replica.closed, "a replica gets batches only while it follows");
      try {
        const reset = fetch.replica.receive(fetched);
        if (reset !== undefined) {
          this.#creditBytes += bytes;
          this.#change(fetch, reset);
          continue;
        }
      } catch (thrown) {
        this.#creditBytes += bytes;
        this.#onUnusable(fetch, toOttlaError(thrown));
        continue;
      }
      // Only a successful append resets the backoff, because a full disk refuses every frame.
      if (bytes > 0) fetch.retriesCount = 0;
      // Progress is reported once the bytes are durable. The leader does not need it earlier.
      if (bytes > 0) fetch.undurable.push({ end: fetch.replica.log.logEndOffset, bytes });
    }
    if (receivedBytes > 0) {
      this.#ports.meter.count(
        "kafka_server_brokertopicmetrics_replicationbytesin_total",
        {},
        receivedBytes,
      );
    }
  }

  #onUnusable(fetch: Fetch, error: OttlaError): void {
    const { code, message } = error;
    if (code === "UNKNOWN_SERVER_ERROR") {
      // This is not the leader's fault: a local invariant broke while the log was being changed.
      this.#ports.fatal("failed to process a fetched batch", error);
      return;
    }
    this.#ports.logger.warn("rejected a fetched batch", { code, message });
    if (fetch.handle >= 0) this.#stream?.send({ type: "stop", handles: [fetch.handle] });
    this.#retryLater(fetch);
  }

  #onRefusal(refusal: FetchRefusal): void {
    const fetch = this.#byHandle.get(refusal.handle);
    if (fetch === undefined) return;
    const change = fetch.replica.onRefusal(refusal);
    if (change === undefined) this.#retryLater(fetch);
    else this.#change(fetch, change);
  }

  /** Stops fetching until the log has been made to match the leader's and is added again. */
  #change(fetch: Fetch, change: LogChange): void {
    this.remove(fetch.replica);
    fetch.replica.onChangeNeeded(change);
  }

  #returnCredit(fetch: Fetch, durableEnd: Offset): void {
    const { undurable } = fetch;
    let count = 0;
    while (
      count < undurable.length &&
      (undurable[count] as Fetch["undurable"][number]).end <= durableEnd
    ) {
      this.#creditBytes += (undurable[count] as Fetch["undurable"][number]).bytes;
      count++;
    }
    if (count > 0) undurable.splice(0, count);
  }

  #sendReport(): void {
    const stream = this.#stream;
    if (this.#closed || stream === undefined) return;
    this.#lastSentMs = this.#ports.clock.monotonicMs();
    if (this.#starting.size > 0) {
      const partitions = [...this.#starting].map((fetch) => {
        fetch.handle = ++this.#lastHandle;
        this.#byHandle.set(fetch.handle, fetch);
        this.#dirty.add(fetch);
        return fetch.replica.start(fetch.handle);
      });
      this.#starting.clear();
      stream.send({ type: "start", partitions });
    }
    const partitions: FetchProgress[] = [];
    for (const { handle, replica } of this.#dirty) {
      const { logEndOffset, durableEndOffset, logStartOffset } = replica.log;
      partitions.push({
        handle,
        receivedEnd: logEndOffset,
        durableEnd: durableEndOffset,
        logStartOffset,
        cleanedOffset: replica.log.compaction.cleanedOffset || undefined,
      });
    }
    this.#dirty.clear();
    const creditBytes = this.#creditBytes;
    this.#creditBytes = 0;
    stream.send({ type: "progress", partitions, creditBytes });
  }
}
