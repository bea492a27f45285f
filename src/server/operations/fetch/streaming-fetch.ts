/**
 * A consumer's gRPC fetch stream. The broker pushes committed batches, partition by partition, as far
 * as the consumer's credit allows. A rising high watermark wakes it.
 */
import type { ItemError } from "../../../core/metadata/commands.ts";
import { toOttlaError } from "../../../core/model/errors.ts";
import { type LeaderEpoch, NONE, type Offset } from "../../../core/model/ids.ts";
import { LIMITS } from "../../../core/model/limits.ts";
import { type Batch, lastOffset } from "../../../core/record/batch.ts";
import type { Ports } from "../../../ports/ports.ts";
import { OncePerTurn } from "../../concurrency/once-per-turn.ts";
import type { LeaderListener } from "../../replication/readable-replica.ts";
import type { Release } from "../../storage/log-api.ts";
import type { LeaderHint } from "../leader-hint.ts";
import { OPENING_WAIT_MS } from "../openings.ts";
import { epochRefusal, type Partitions, partitionError, topicRefusal } from "../partitions.ts";
import type {
  FetchMemory,
  FetchSink,
  FetchStreamControl,
  PartitionStreamStart,
  StreamedPartition,
} from "./fetch-api.ts";
import {
  countFailedFetch,
  type FetchContext,
  PartitionReader,
  UNKNOWN_OFFSETS,
  type Watermarks,
  wasTieredAway,
} from "./partition-reader.ts";
import { withoutAborted } from "./read-committed.ts";

export interface StreamingFetchOptions extends FetchContext {
  readonly sink: FetchSink;
  readonly memory?: FetchMemory | undefined;
  readonly onClosed: (stream: StreamingFetch) => void;
}

/** The limit for one partition in a response, so that partitions take turns. */
const SHARE_BYTES = 256 * 1024;
const RESPONSE_BYTES = 1024 * 1024;
/** Partitions in the fetch streams of one broker: some 600 bytes each. */
const CURSORS_COUNT = 300_000;
const CURSORS = new WeakMap<Partitions, { count: number }>();
/** A response with more partitions or bytes waits for a turn of the event loop that has time left. */
const URGENT = { partitionsCount: 64, bytes: 64 * 1024 } as const;
const NO_BATCHES: readonly Batch[] = [];

/** A start whose partition is opening. It can get a limit meanwhile. */
interface Opening {
  readonly start: PartitionStreamStart;
  limitBytes: number;
}

/** The stream's position in one partition. */
class Cursor implements LeaderListener {
  readonly stream: StreamingFetch;
  readonly start: PartitionStreamStart;
  /** Replaced after a leader change. */
  reader: PartitionReader;
  offset: Offset;
  sentBytes = 0;
  limitBytes: number;
  /** Leader epoch of the record before `offset`; -1: not known. */
  lastEpoch: LeaderEpoch;
  /** The first response is sent even without data, to report the high watermark. */
  answered = false;
  /** The offset was past the end of the log and an error is pending. Later appends must not be read. */
  isPastLogEnd = false;
  /** The offset is remote, and the check for divergence waits for the first download. */
  needsDivergenceCheck = false;

  constructor(stream: StreamingFetch, { start, limitBytes }: Opening, reader: PartitionReader) {
    this.stream = stream;
    this.start = start;
    this.reader = reader;
    this.offset = start.offset;
    this.limitBytes = limitBytes;
    this.lastEpoch = start.lastFetchedEpoch ?? NONE;
  }

  onWatermark(): void {
    this.stream.markReady(this);
  }

  onLeaderGone(): void {
    this.stream.onLeaderGone(this);
  }
}

export class StreamingFetch implements FetchStreamControl {
  readonly #ports: Ports;
  readonly #options: StreamingFetchOptions;
  readonly #cursors = new Map<number, Cursor>();
  /** The handles whose partitions are opening. */
  readonly #opening = new Map<number, Opening>();
  /** Cursors that may have data, in the order in which they are served. */
  readonly #ready = new Set<Cursor>();
  /** Cursors whose replica was closed by a leader change. */
  readonly #leaderless = new Set<Cursor>();
  readonly #wake: OncePerTurn;
  /** The cursors of all streams of this broker. */
  readonly #all: { count: number };
  #refusals: StreamedPartition[] = [];
  #creditBytes = 0;
  /** Bytes that were read but not yet sent. They count against `memory`. */
  #heldBytes = 0;
  /** The last response predicts the next. */
  #wasLarge = true;
  #running = false;
  #closed = false;

  constructor(ports: Ports, options: StreamingFetchOptions) {
    this.#ports = ports;
    this.#options = options;
    this.#all = CURSORS.get(options.partitions) ?? { count: 0 };
    CURSORS.set(options.partitions, this.#all);
    this.#wake = new OncePerTurn(ports, () => this.#begin());
  }

  start(partition: PartitionStreamStart): void {
    if (this.#closed) return;
    const { clientRack, handle } = partition;
    this.stop(handle);
    const opening = { start: partition, limitBytes: Infinity };
    this.#opening.set(handle, opening);
    const wanted = { anyReplica: clientRack !== undefined, ...partition };
    void this.#options.partitions.openings.run(wanted, OPENING_WAIT_MS, () => {
      if (this.#opening.get(handle) !== opening) return;
      this.#opening.delete(handle);
      this.#open(opening);
    });
  }

  #open(opening: Opening): void {
    const partition = opening.start;
    const { topic, partition: index, handle } = partition;
    if (this.#cursors.size >= LIMITS.partitionsPerTopicCount) {
      const message = `one fetch carries at most ${LIMITS.partitionsPerTopicCount} partitions`;
      this.#refuse(handle, topic, { code: "LIMIT_EXCEEDED", message }, undefined);
      return;
    }
    if (this.#all.count >= CURSORS_COUNT) {
      const message = `the fetches of one broker carry at most ${CURSORS_COUNT} partitions`;
      this.#refuse(handle, topic, { code: "THROTTLING_QUOTA_EXCEEDED", message }, undefined);
      return;
    }
    const reader = PartitionReader.open(this.#options, partition);
    if (reader === undefined) {
      const refusal = this.#options.partitions.refusal(topic, index);
      this.#refuse(handle, topic, refusal.error, refusal.leader);
      return;
    }
    const stale = reader.checkMetadata(partition.currentLeaderEpoch, partition.topicId);
    if (stale !== undefined) {
      this.#refuse(handle, topic, stale.error, stale.leader);
      return;
    }
    this.#options.traffic.of(topic).fetches++;
    const cursor = new Cursor(this, opening, reader);
    this.#cursors.set(handle, cursor);
    this.#all.count++;
    reader.replica.addReader(cursor);
    if (!this.#hasDiverged(cursor)) this.markReady(cursor);
  }

  stop(handle: number): void {
    this.#opening.delete(handle);
    const cursor = this.#cursors.get(handle);
    if (cursor === undefined) return;
    this.#cursors.delete(handle);
    this.#all.count--;
    this.#ready.delete(cursor);
    this.#leaderless.delete(cursor);
    cursor.reader.replica.removeReader(cursor);
  }

  credit(bytes: number): void {
    this.#creditBytes += Math.max(0, bytes);
    if (this.#ready.size > 0) this.#wake.schedule();
  }

  limit(handle: number, totalBytes: number): void {
    const cursor = this.#cursors.get(handle);
    const limited = cursor ?? this.#opening.get(handle);
    if (limited !== undefined) limited.limitBytes = totalBytes;
    if (cursor !== undefined) this.markReady(cursor);
  }

  revoke(refusalOf: (topic: string) => ItemError | undefined): void {
    for (const { start } of [...this.#cursors.values(), ...this.#opening.values()]) {
      const { handle, topic } = start;
      const error = refusalOf(topic);
      if (error === undefined) continue;
      this.stop(handle);
      this.#refuse(handle, topic, error, undefined);
    }
  }

  close(): void {
    if (this.#closed) return;
    this.#closed = true;
    this.#opening.clear();
    for (const handle of [...this.#cursors.keys()]) this.stop(handle);
    this.#refusals = [];
    this.#hold(-this.#heldBytes);
    this.#options.onClosed(this);
  }

  markReady(cursor: Cursor): void {
    if (this.#closed || this.#cursors.get(cursor.start.handle) !== cursor) return;
    this.#ready.add(cursor);
    this.#wake.schedule();
  }

  onLeaderGone(cursor: Cursor): void {
    this.#leaderless.add(cursor);
    this.#wake.schedule();
  }

  #begin(): void {
    if (this.#running || this.#closed) return;
    this.#running = true;
    this.#run()
      .catch((error: unknown) => {
        // The sink failed: the client disconnected or stopped reading.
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
    return !this.#closed && (mayRead || this.#refusals.length + this.#leaderless.size > 0);
  }

  async #run(): Promise<void> {
    let gathered = this.#gatherInTurn();
    for (;;) {
      const all = await gathered;
      if (this.#closed) return;
      const fetched = all.filter((partition) => this.#stillWanted(partition));
      if (fetched.length === 0) return;
      this.#wasLarge = this.#heldBytes > URGENT.bytes;
      // The next reads run while this response is sent, unless a stalled client would keep scarce memory.
      const isMemoryShort = (this.#options.memory?.freeBytes() ?? Infinity) < RESPONSE_BYTES;
      const next = isMemoryShort ? undefined : this.#gather();
      this.#handOver(fetched);
      await this.#options.sink(fetched);
      gathered = next ?? this.#gatherInTurn();
    }
  }

  /** Waits before it reads, because a response that waited would hold memory that nothing can free. */
  #gatherInTurn(): Promise<readonly StreamedPartition[]> {
    const { turns } = this.#ports;
    const isLarge = this.#wasLarge || this.#ready.size > URGENT.partitionsCount;
    if (!isLarge || !turns.isSpent) return this.#gather();
    return turns.next("large").then(() => this.#gather());
  }

  /**
   * Drops data for a handle that was stopped during the read. The credit is restored here, because the
   * client never sees those bytes.
   */
  #stillWanted(partition: StreamedPartition): boolean {
    const ended = partition.error !== undefined || partition.preferredReadReplica !== undefined;
    if (ended || this.#cursors.has(partition.handle)) return true;
    const bytesCount = bytesOf(partition.batches);
    this.#creditBytes += bytesCount;
    this.#hold(-bytesCount);
    return false;
  }

  #hold(bytes: number): void {
    this.#heldBytes += bytes;
    this.#options.memory?.hold(bytes);
  }

  #handOver(fetched: readonly StreamedPartition[]): void {
    for (const { batches } of fetched) {
      const bytesCount = bytesOf(batches);
      this.#heldBytes -= bytesCount;
      this.#options.memory?.handOver(bytesCount);
    }
  }

  /**
   * Builds one response from the pending errors and about 1 MiB of data. If memory is short it has less,
   * but at least one batch. Never rejects.
   */
  async #gather(): Promise<readonly StreamedPartition[]> {
    for (const cursor of [...this.#leaderless]) this.#reopen(cursor);
    const reads: (StreamedPartition | Promise<StreamedPartition | undefined>)[] = this.#refusals;
    this.#refusals = [];
    const mostBytes = Math.min(RESPONSE_BYTES, this.#options.memory?.freeBytes() ?? RESPONSE_BYTES);
    let freeBytes = mostBytes;
    for (const cursor of this.#ready) {
      if (freeBytes <= 0 || this.#creditBytes <= 0 || this.#closed) break;
      this.#ready.delete(cursor);
      const allowedBytes = Math.min(this.#creditBytes, cursor.limitBytes - cursor.sentBytes);
      if (allowedBytes <= 0) continue;
      const limit = Math.min(SHARE_BYTES, cursor.start.maxBytes, allowedBytes, mostBytes);
      const read = this.#read(cursor, limit);
      if (read === undefined) continue;
      // A disk read reserves its limit. A single batch may still exceed it.
      if (read instanceof Promise) freeBytes -= limit;
      else freeBytes -= bytesOf(read.batches);
      reads.push(read);
    }
    const results = await Promise.all(reads);
    const refusals = this.#refusals;
    this.#refusals = [];
    return [...results.filter((partition) => partition !== undefined), ...refusals];
  }

  #read(
    cursor: Cursor,
    maxBytes: number,
  ): StreamedPartition | Promise<StreamedPartition | undefined> | undefined {
    const { reader, offset, start } = cursor;
    if (reader.replica.closed || cursor.isPastLogEnd) return undefined;
    const { watermarks, endOffset } = reader;
    const preferredReadReplica = reader.redirect(offset);
    if (preferredReadReplica !== NONE) {
      this.stop(start.handle);
      return { ...this.#answer(cursor, watermarks, NO_BATCHES), preferredReadReplica };
    }
    const outside = reader.checkRange(offset);
    if (outside !== undefined) {
      if (outside instanceof Promise) this.#endPastLogEnd(cursor, outside);
      else this.#end(cursor, outside);
      return undefined;
    }
    try {
      // A download delays no other partition: its end wakes the cursor.
      const log = offset < endOffset ? reader.replica.unifiedLog.at(offset) : undefined;
      if (log === undefined) {
        return cursor.answered ? undefined : this.#answer(cursor, watermarks, NO_BATCHES);
      }
      if (cursor.needsDivergenceCheck && this.#hasDiverged(cursor, true)) return undefined;
      const aborted = reader.abortedIn(log);
      const limits = { maxBytes: Math.max(1, maxBytes), upTo: endOffset, takesRuns: !aborted };
      let release: Release | undefined;
      const onLent = (given: Release): void => {
        release = given;
      };
      const read = log.read(offset, { onLent, ...limits });
      const { crc32c } = this.#ports.codecs;
      if (!(read instanceof Promise))
        return this.#answer(cursor, watermarks, withoutAborted(aborted, read, crc32c));
      const { memory } = this.#options;
      memory?.hold(maxBytes);
      return read.then(
        (batches) => {
          memory?.hold(-maxBytes);
          return this.#cursors.get(cursor.start.handle) === cursor
            ? this.#answer(cursor, watermarks, withoutAborted(aborted, batches, crc32c), release)
            : undefined;
        },
        (thrown: unknown) => {
          memory?.hold(-maxBytes);
          return this.#onReadFailed(cursor, thrown);
        },
      );
    } catch (thrown) {
      return this.#onReadFailed(cursor, thrown);
    }
  }

  /** Ends the cursor when the verdict arrives, without delaying the other partitions. */
  #endPastLogEnd(cursor: Cursor, verdict: Promise<ItemError>): void {
    cursor.isPastLogEnd = true;
    verdict
      .then((error) => {
        if (this.#cursors.get(cursor.start.handle) === cursor) this.#end(cursor, error);
      })
      .catch((error: unknown) => this.#ports.fatal("a fetch failed", error));
  }

  #onReadFailed(cursor: Cursor, thrown: unknown): undefined {
    const { handle, topic, partition } = cursor.start;
    if (wasTieredAway(cursor.reader.replica, cursor.offset, thrown)) this.markReady(cursor);
    else if (this.#cursors.get(handle) === cursor) {
      this.#end(cursor, partitionError(topic, partition, thrown));
    }
    return undefined;
  }

  /**
   * After a leader change the cursor continues at its offset if this broker still serves the partition.
   * Otherwise the handle ends with an error.
   */
  #reopen(cursor: Cursor): void {
    this.#leaderless.delete(cursor);
    const { topic, partition, handle } = cursor.start;
    const reader = cursor.reader.reopen();
    if (reader === undefined) {
      const refusal = this.#options.partitions.refusal(topic, partition);
      this.stop(handle);
      this.#refuse(handle, topic, refusal.error, refusal.leader);
      return;
    }
    const other = topicRefusal(cursor.reader.replica.name.topicId, reader.replica);
    if (other !== undefined) {
      this.#end(cursor, other);
      return;
    }
    cursor.reader = reader;
    reader.replica.addReader(cursor);
    // The replica may have truncated its log as a follower in between.
    if (!this.#hasDiverged(cursor)) this.#ready.add(cursor);
  }

  /**
   * Ends the cursor if the consumer has read records that this log lacks, as after an unclean election.
   * An epoch above the replica's own means that the replica is stale, so the consumer keeps its offset.
   */
  #hasDiverged(cursor: Cursor, isDownloaded = false): boolean {
    const { lastEpoch, offset } = cursor;
    const { leaderEpoch, unifiedLog } = cursor.reader.replica;
    const staleReplica =
      lastEpoch > leaderEpoch ? epochRefusal(lastEpoch, cursor.reader.replica) : undefined;
    if (staleReplica !== undefined) {
      this.#end(cursor, staleReplica);
      return true;
    }
    cursor.needsDivergenceCheck = !isDownloaded && unifiedLog.isRemote(offset);
    if (cursor.needsDivergenceCheck || offset < unifiedLog.logStartOffset) return false;
    const divergence = cursor.reader.checkDivergence(offset, lastEpoch, { exactEpoch: false });
    if (divergence === undefined) return false;
    if ("error" in divergence) {
      this.#end(cursor, divergence.error);
      return true;
    }
    const { endOffset } = divergence.diverging;
    const message = `offset ${offset} was read in leader epoch ${lastEpoch}, which ends at ${endOffset} here: the log was truncated`;
    const divergedAt = Math.max(endOffset, unifiedLog.logStartOffset);
    this.#end(cursor, { code: "OFFSET_OUT_OF_RANGE", message }, divergedAt);
    return true;
  }

  #answer(
    cursor: Cursor,
    watermarks: Watermarks,
    batches: readonly Batch[],
    release?: Release,
  ): StreamedPartition {
    const lacksEpoch = !cursor.answered && cursor.lastEpoch === NONE;
    const epochBefore = lacksEpoch
      ? cursor.reader.replica.unifiedLog.epochAt(cursor.offset - 1)
      : NONE;
    cursor.answered = true;
    const bytesCount = bytesOf(batches);
    const last = batches.at(-1);
    if (last !== undefined) {
      cursor.offset = lastOffset(last.header) + 1;
      cursor.lastEpoch = last.header.leaderEpoch;
    }
    // A new leader's high watermark may lie inside a batch that compaction has extended. The read is
    // then empty, and the cursor waits for the high watermark to rise.
    const more = last !== undefined || cursor.offset >= watermarks.highWatermark;
    if (more && cursor.offset < cursor.reader.endOffset) this.#ready.add(cursor);
    this.#creditBytes -= bytesCount;
    cursor.sentBytes += bytesCount;
    this.#hold(bytesCount);
    cursor.reader.countBytesOut(bytesCount);
    return {
      handle: cursor.start.handle,
      error: undefined,
      ...watermarks,
      batches,
      release,
      leader: undefined,
      ...(epochBefore !== NONE && { epochBefore }),
    };
  }

  #end(cursor: Cursor, error: ItemError, divergedAt?: Offset): void {
    const { handle, topic } = cursor.start;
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
    countFailedFetch(this.#options.traffic, topic, error);
    this.#refusals.push({
      handle,
      error,
      ...UNKNOWN_OFFSETS,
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
