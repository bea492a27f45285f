/**
 * A consumer's open fetch: sends committed batches of its partitions in turn, within its credit,
 * and sleeps until a high watermark rises. Nothing polls.
 */
import type { ItemError } from "../metadata/commands.ts";
import { toOttlaError } from "../model/errors.ts";
import { type LeaderEpoch, NONE, type Offset } from "../model/ids.ts";
import { LIMITS } from "../model/limits.ts";
import type { Ports } from "../ports/ports.ts";
import { type Batch, lastOffset } from "../record/batch.ts";
import type { LeaderListener } from "../runtime/leader-replica.ts";
import { OncePerTurn } from "../runtime/once-per-turn.ts";
import type { ReadableReplica } from "../runtime/readable-replica.ts";
import type {
  FetchedOne,
  FetchMemory,
  FetchSession,
  FetchSink,
  FetchStartOne,
  LeaderHint,
} from "./broker-api.ts";
import {
  epochRefusal,
  follows,
  leaderKnows,
  outOfRange,
  type Partitions,
  partitionError,
  topicRefusal,
} from "./partitions.ts";
import type { ReplicaSelector } from "./replica-selector.ts";
import type { Traffic } from "./traffic.ts";

export interface OpenFetchOptions {
  readonly partitions: Partitions;
  readonly traffic: Traffic;
  readonly selector: ReplicaSelector;
  readonly sink: FetchSink;
  readonly memory?: FetchMemory | undefined;
  readonly onClosed: (session: OpenFetch) => void;
}

/** One partition's share of a response, and about the size of a response: partitions take turns. */
const SHARE_BYTES = 256 * 1024;
const RESPONSE_BYTES = 1024 * 1024;
const NO_BATCHES: readonly Batch[] = [];

class Reader implements LeaderListener {
  readonly session: OpenFetch;
  readonly start: FetchStartOne;
  /** The leader, or one that follows it if the client may read that. */
  replica: ReadableReplica;
  offset: Offset;
  /** Leader epoch of the record before `offset`; -1: not known. */
  lastEpoch: LeaderEpoch;
  /** The first answer also comes without data: it tells the high watermark. */
  answered = false;
  /** Its offset was not in the log, and it waits to be told why: what is written there meanwhile is not its. */
  isBeyond = false;

  constructor(session: OpenFetch, start: FetchStartOne, replica: ReadableReplica) {
    this.session = session;
    this.start = start;
    this.replica = replica;
    this.offset = start.offset;
    this.lastEpoch = start.lastFetchedEpoch ?? NONE;
  }

  onWatermark(): void {
    this.session.onNews(this);
  }

  onLeaderGone(): void {
    this.session.onLeaderGone(this);
  }
}

export class OpenFetch implements FetchSession {
  readonly #ports: Ports;
  readonly #options: OpenFetchOptions;
  readonly #readers = new Map<number, Reader>();
  /** May have something to send, in turn. */
  readonly #ready = new Set<Reader>();
  /** Their leader is gone: they go on here with its successor, or end. */
  readonly #orphans = new Set<Reader>();
  readonly #wake: OncePerTurn;
  #refusals: FetchedOne[] = [];
  #creditBytes = 0;
  /** Read for answers that are not sent yet, and counted in `memory`. */
  #heldBytes = 0;
  #running = false;
  #closed = false;

  constructor(ports: Ports, options: OpenFetchOptions) {
    this.#ports = ports;
    this.#options = options;
    this.#wake = new OncePerTurn(ports, () => this.#begin());
  }

  start(partition: FetchStartOne): void {
    if (this.#closed) return;
    this.stop(partition.handle);
    const { topic, partition: index, handle } = partition;
    if (this.#readers.size >= LIMITS.partitionsPerTopicCount) {
      const message = `one fetch carries at most ${LIMITS.partitionsPerTopicCount} partitions`;
      this.#refuse(handle, topic, { code: "LIMIT_EXCEEDED", message }, undefined);
      return;
    }
    const { partitions } = this.#options;
    const replica = partitions.readable(topic, index, partition.clientRack !== undefined);
    if (replica === undefined) {
      const refusal = partitions.refusal(topic, index);
      this.#refuse(handle, topic, refusal.error, refusal.leader);
      return;
    }
    const stale =
      topicRefusal(partition.topicId, replica) ??
      epochRefusal(partition.currentLeaderEpoch, replica);
    if (stale !== undefined) {
      this.#refuse(handle, topic, stale, partitions.hint(topic, index));
      return;
    }
    this.#options.traffic.of(topic).fetches++;
    const reader = new Reader(this, partition, replica);
    this.#readers.set(handle, reader);
    replica.addReader(reader);
    if (!this.#hasDiverged(reader)) this.onNews(reader);
  }

  stop(handle: number): void {
    const reader = this.#readers.get(handle);
    if (reader === undefined) return;
    this.#readers.delete(handle);
    this.#ready.delete(reader);
    this.#orphans.delete(reader);
    reader.replica.removeReader(reader);
  }

  credit(bytes: number): void {
    this.#creditBytes += Math.max(0, bytes);
    if (this.#ready.size > 0) this.#wake.schedule();
  }

  close(): void {
    if (this.#closed) return;
    this.#closed = true;
    for (const handle of [...this.#readers.keys()]) this.stop(handle);
    this.#refusals = [];
    this.#hold(-this.#heldBytes);
    this.#options.onClosed(this);
  }

  onNews(reader: Reader): void {
    if (this.#closed || this.#readers.get(reader.start.handle) !== reader) return;
    this.#ready.add(reader);
    this.#wake.schedule();
  }

  onLeaderGone(reader: Reader): void {
    this.#orphans.add(reader);
    this.#wake.schedule();
  }

  #begin(): void {
    if (this.#running || this.#closed) return;
    this.#running = true;
    this.#run()
      .catch((error: unknown) => {
        // The sink is gone: the client left, or does not read.
        const { code, message } = toOttlaError(error);
        this.#ports.logger.debug("a fetch ended", { code, message });
        this.close();
      })
      .finally(() => {
        this.#running = false;
        if (this.#hasWork()) this.#wake.schedule();
      })
      .catch((error: unknown) => this.#ports.fatal("a fetch failed", error));
  }

  #hasWork(): boolean {
    const mayRead = this.#ready.size > 0 && this.#creditBytes > 0;
    return !this.#closed && (mayRead || this.#refusals.length + this.#orphans.size > 0);
  }

  async #run(): Promise<void> {
    let gathered = this.#gather();
    for (;;) {
      const all = await gathered;
      if (this.#closed) return;
      const fetched = all.filter((one) => this.#stillWanted(one));
      if (fetched.length === 0) return;
      // The next reads are under way while the client takes these.
      gathered = this.#gather();
      this.#handOver(fetched);
      await this.#options.sink(fetched);
    }
  }

  /**
   * A handle that was stopped meanwhile hears nothing more; one that was refused has ended. What is
   * dropped here the client never sees, so it could not give the credit back itself.
   */
  #stillWanted(one: FetchedOne): boolean {
    const ended = one.error !== undefined || one.preferredReadReplica !== undefined;
    if (ended || this.#readers.has(one.handle)) return true;
    const bytesCount = bytesOf(one.batches);
    this.#creditBytes += bytesCount;
    this.#hold(-bytesCount);
    return false;
  }

  #hold(bytes: number): void {
    this.#heldBytes += bytes;
    this.#options.memory?.hold(bytes);
  }

  #handOver(fetched: readonly FetchedOne[]): void {
    for (const { batches } of fetched) {
      const bytesCount = bytesOf(batches);
      this.#heldBytes -= bytesCount;
      this.#options.memory?.handOver(bytesCount);
    }
  }

  /**
   * One response: what is refused, and about a megabyte of data; less if memory is short, but a batch
   * there always is. Never rejects.
   */
  async #gather(): Promise<readonly FetchedOne[]> {
    for (const reader of [...this.#orphans]) this.#rehome(reader);
    const reads: (FetchedOne | Promise<FetchedOne | undefined>)[] = this.#refusals;
    this.#refusals = [];
    const mostBytes = Math.min(RESPONSE_BYTES, this.#options.memory?.roomBytes() ?? RESPONSE_BYTES);
    let roomBytes = mostBytes;
    for (const reader of this.#ready) {
      if (roomBytes <= 0 || this.#creditBytes <= 0 || this.#closed) break;
      this.#ready.delete(reader);
      const limit = Math.min(SHARE_BYTES, reader.start.maxBytes, this.#creditBytes, mostBytes);
      const read = this.#read(reader, limit);
      if (read === undefined) continue;
      // Reserved until it is known what came; a single batch may be larger than its share.
      if (read instanceof Promise) roomBytes -= limit;
      else roomBytes -= bytesOf(read.batches);
      reads.push(read);
    }
    const results = await Promise.all(reads);
    const refusals = this.#refusals;
    this.#refusals = [];
    return [...results.filter((one) => one !== undefined), ...refusals];
  }

  #read(
    reader: Reader,
    maxBytes: number,
  ): FetchedOne | Promise<FetchedOne | undefined> | undefined {
    const { replica, offset, start } = reader;
    if (replica.closed || reader.isBeyond) return undefined;
    const { log, highWatermark } = replica;
    const nearest = this.#options.selector.nearest(replica, start.clientRack ?? "", offset);
    if (nearest !== NONE) {
      this.stop(start.handle);
      this.#options.traffic.of(start.topic).readsSentOn++;
      const told = this.#answer(reader, highWatermark, NO_BATCHES);
      return { ...told, preferredReadReplica: nearest };
    }
    if (offset < log.logStartOffset || offset > log.logEndOffset) {
      if (follows(replica)) this.#end(reader, leaderKnows(replica, offset));
      else if (offset < log.logStartOffset) this.#end(reader, outOfRange(replica, offset));
      else this.#endBeyond(reader);
      return undefined;
    }
    if (offset >= highWatermark) {
      if (reader.answered) return undefined;
      return this.#answer(reader, highWatermark, NO_BATCHES);
    }
    try {
      const read = log.read(offset, { maxBytes: Math.max(1, maxBytes), upTo: highWatermark });
      if (!(read instanceof Promise)) return this.#answer(reader, highWatermark, read);
      const { memory } = this.#options;
      memory?.hold(maxBytes);
      return read.then(
        (batches) => {
          memory?.hold(-maxBytes);
          return this.#readers.get(reader.start.handle) === reader
            ? this.#answer(reader, highWatermark, batches)
            : undefined;
        },
        (thrown: unknown) => {
          memory?.hold(-maxBytes);
          return this.#onReadFailed(reader, thrown);
        },
      );
    } catch (thrown) {
      return this.#onReadFailed(reader, thrown);
    }
  }

  /** The other partitions do not wait for it. */
  #endBeyond(reader: Reader): void {
    reader.isBeyond = true;
    this.#options.partitions
      .beyondEnd(reader.replica, reader.offset)
      .then((error) => {
        if (this.#readers.get(reader.start.handle) === reader) this.#end(reader, error);
      })
      .catch((error: unknown) => this.#ports.fatal("a fetch failed", error));
  }

  #onReadFailed(reader: Reader, thrown: unknown): undefined {
    const { handle, topic, partition } = reader.start;
    if (this.#readers.get(handle) === reader) {
      this.#end(reader, partitionError(topic, partition, thrown));
    }
    return undefined;
  }

  /**
   * A leader that was elected anew here goes on where it was, as a follower does that has a new
   * leader; one that moved ends the handle.
   */
  #rehome(reader: Reader): void {
    this.#orphans.delete(reader);
    const { topic, partition, handle } = reader.start;
    const { partitions } = this.#options;
    const replica = partitions.readable(topic, partition, reader.start.clientRack !== undefined);
    if (replica === undefined) {
      const refusal = partitions.refusal(topic, partition);
      this.stop(handle);
      this.#refuse(handle, topic, refusal.error, refusal.leader);
      return;
    }
    const other = topicRefusal(reader.replica.name.topicId, replica);
    if (other !== undefined) {
      this.#end(reader, other);
      return;
    }
    reader.replica = replica;
    replica.addReader(reader);
    // Between its two terms it may have followed somebody, and cut its log.
    if (!this.#hasDiverged(reader)) this.#ready.add(reader);
  }

  /**
   * Only an unclean election can undo what consumers have seen. Their offsets then lie beyond the
   * log's end or, worse, between records that they have never read. So it seems to a leader, too, that
   * has not heard of its successor, whose records a consumer has read from another replica.
   */
  #hasDiverged(reader: Reader): boolean {
    const { lastEpoch, offset } = reader;
    const { leaderEpoch, log } = reader.replica;
    const overtaken = lastEpoch > leaderEpoch ? epochRefusal(lastEpoch, reader.replica) : undefined;
    if (overtaken !== undefined) {
      this.#end(reader, overtaken);
      return true;
    }
    if (lastEpoch === NONE || offset < log.logStartOffset) return false;
    const { endOffset } = log.epochs.endOf(lastEpoch, log.logEndOffset);
    if (endOffset >= offset) return false;
    if (follows(reader.replica)) {
      // It may be this log that is yet to be cut, or that has not come so far.
      this.#end(reader, leaderKnows(reader.replica, offset));
      return true;
    }
    const message = `offset ${offset} was read in leader epoch ${lastEpoch}, which ends at ${endOffset} here: the log was cut`;
    const divergedAt = Math.max(endOffset, log.logStartOffset);
    this.#end(reader, { code: "OFFSET_OUT_OF_RANGE", message }, divergedAt);
    return true;
  }

  #answer(reader: Reader, highWatermark: Offset, batches: readonly Batch[]): FetchedOne {
    reader.answered = true;
    const bytesCount = bytesOf(batches);
    const last = batches.at(-1);
    if (last !== undefined) {
      reader.offset = lastOffset(last.header) + 1;
      reader.lastEpoch = last.header.leaderEpoch;
    }
    // A new leader may not know yet how far the batch is committed that compaction has let grow
    // past its high watermark: only when that rises is there anything to read.
    const more = last !== undefined || reader.offset >= highWatermark;
    if (more && reader.offset < reader.replica.highWatermark) this.#ready.add(reader);
    this.#creditBytes -= bytesCount;
    this.#hold(bytesCount);
    const traffic = this.#options.traffic.of(reader.start.topic);
    traffic.bytesOut += bytesCount;
    if (follows(reader.replica)) traffic.bytesOutOfFollowers += bytesCount;
    return {
      handle: reader.start.handle,
      error: undefined,
      highWatermark,
      lastStableOffset: highWatermark,
      logStartOffset: reader.replica.log.logStartOffset,
      batches,
      leader: undefined,
    };
  }

  #end(reader: Reader, error: ItemError, divergedAt?: Offset): void {
    const { handle, topic } = reader.start;
    this.stop(handle);
    this.#refuse(handle, topic, error, undefined, divergedAt);
  }

  #refuse(
    handle: number,
    topic: string,
    error: ItemError,
    leader: LeaderHint | undefined,
    divergedAt?: Offset,
  ): void {
    const { traffic } = this.#options;
    const unknown = error.code === "UNKNOWN_TOPIC_OR_PARTITION";
    const counted = unknown ? traffic.unknown : traffic.of(topic);
    counted.fetchFailures++;
    traffic.failed("Fetch", error.code);
    this.#refusals.push({
      handle,
      error,
      highWatermark: NONE,
      lastStableOffset: NONE,
      logStartOffset: NONE,
      batches: NO_BATCHES,
      leader,
      ...(divergedAt === undefined ? {} : { divergedAt }),
    });
    this.#wake.schedule();
  }
}

function bytesOf(batches: readonly Batch[]): number {
  let bytesCount = 0;
  for (const { bytes } of batches) bytesCount += bytes.length;
  return bytesCount;
}
