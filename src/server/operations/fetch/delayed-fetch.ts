/**
 * A Fetch request of the Kafka protocol. It gets one response: when `minBytes` are available, when a
 * partition has an error, or when `maxWaitMs` has passed. A rising high watermark wakes it.
 */
import { type FileRange, lengthOf } from "../../../core/base/file-range.ts";
import { NONE, type Offset } from "../../../core/model/ids.ts";
import { type Batch, lastOffset } from "../../../core/record/batch.ts";
import type { AbortedIndex } from "../../../core/replica/transaction-index.ts";
import type { Timer } from "../../../ports/clock.ts";
import type { Ports } from "../../../ports/ports.ts";
import { OncePerTurn } from "../../concurrency/once-per-turn.ts";
import type { LeaderListener } from "../../replication/readable-replica.ts";
import type { LogPart } from "../../replication/remote-part.ts";
import type { ReadLimits } from "../../storage/log-api.ts";
import { partitionError } from "../partitions.ts";
import type {
  FetchOptions,
  PartitionFetch,
  PartitionFetchResult,
  PendingFetch,
} from "./fetch-api.ts";
import {
  countFailedFetch,
  type FetchContext,
  PartitionReader,
  UNKNOWN_OFFSETS,
  wasTieredAway,
} from "./partition-reader.ts";
import { AbortedList } from "./read-committed.ts";
import { readRecords } from "./read-records.ts";

export interface DelayedFetchOptions extends FetchOptions, FetchContext {
  readonly onSettled: (fetch: DelayedFetch) => void;
}

/** Caps `maxWaitMs`, so that a waiting fetch cannot hold memory for long. */
const WAIT_MOST_MS = 300_000;
/**
 * Added to the wait when the log ends in batches without records. kafka-go rewinds to offset 1 if such a
 * response arrives before its own deadline, which it rounds down to whole ms for the request.
 */
const EMPTY_TAIL_GRACE_MS = 5;
/** A response with this many batches is sent, because each takes time to encode however small it is. */
const BATCHES_COUNT = 50_000;
/**
 * What one round reads from partitions that are far behind. The buffers of a larger response outlive
 * V8's young generation, which costs a full collection for every other fetch. As with `fetch.max.bytes`,
 * the rotation of partitions (KIP-74) lets the others go next.
 */
const BACKLOG_BYTES = 8 * 1024 * 1024;
const NO_BATCHES: readonly Batch[] = [];

/** The limits of one read, and the aborted transactions as of its start. */
interface PartRead extends ReadLimits {
  readonly aborted: AbortedIndex | undefined;
}

class Part {
  readonly request: PartitionFetch;
  /** Undefined if this broker cannot serve the partition. */
  readonly reader: PartitionReader | undefined;
  /** Where the next read begins. */
  offset: Offset;
  /** Size of the batches that have records. */
  bytesCount = 0;
  /** The partition's limit or the end of a segment stopped a read below the high watermark. */
  hasBacklog = false;
  /** The fetch offset is remote, and the check for divergence waits for the first download. */
  needsDivergenceCheck = false;
  batches: readonly Batch[] = NO_BATCHES;
  ranges: readonly FileRange[] | undefined;
  aborted: AbortedList | undefined;
  /** An error, a divergence or a redirect. It stops reads of this partition and ends the wait. */
  ended: PartitionFetchResult | undefined;

  constructor(request: PartitionFetch, reader: PartitionReader | undefined) {
    this.request = request;
    this.reader = reader;
    this.offset = request.offset;
  }

  get isFull(): boolean {
    return this.hasBacklog || this.bytesCount >= Math.max(1, this.request.maxBytes);
  }

  /** Whether the unread records would fill `limitBytes`, judging by the log's average record. */
  isBehindBy(limitBytes: number): boolean {
    if (this.reader === undefined || this.ended !== undefined || this.isFull) return false;
    const { logEndOffset, logStartOffset, sizeBytes } = this.reader.replica.log;
    const share = (this.reader.endOffset - this.offset) / (logEndOffset - logStartOffset);
    return share * sizeBytes >= limitBytes;
  }

  /**
   * What counts towards `minBytes`, as in Kafka's DelayedFetch: the bytes in the log up to the
   * partition's limit, although whole batches rarely fill that limit. A backlog that may span segments
   * ends the wait.
   */
  get availableBytes(): number {
    if (!this.hasBacklog) return this.bytesCount;
    const { log, unifiedLog } = (this.reader as PartitionReader).replica;
    if (log.segmentsCount > 1 || unifiedLog.hasRemoteRecords) return Number.POSITIVE_INFINITY;
    return Math.max(this.bytesCount, this.request.maxBytes);
  }
}

export class DelayedFetch implements PendingFetch, LeaderListener {
  readonly done: Promise<readonly PartitionFetchResult[]>;
  readonly #ports: Ports;
  readonly #options: DelayedFetchOptions;
  /** The request, until its partitions have had their time to open. */
  #unopened: readonly PartitionFetch[] | undefined;
  #parts: readonly Part[] = [];
  readonly #wake: OncePerTurn;
  readonly #startedMs: number;
  #waitsUntilMs: number;
  /** While the response is empty, it waits until this time for a download. */
  #waitsForStoreUntilMs = Number.NEGATIVE_INFINITY;
  #resolve: (results: readonly PartitionFetchResult[]) => void = () => undefined;
  /** Size of the batches that have records. Some clients cannot advance over the others, and would spin. */
  #bytesCount = 0;
  /** The request's `maxBytes`, lowered if memory is short. */
  #maxBytes = 0;
  #batchesCount = 0;
  #timer: Timer | undefined;
  #listening = false;
  #reading = false;
  /** A wake-up came during a read, so another round follows. */
  #wasWokenWhileReading = false;
  /** The first partition with data. Its first batch is exempt from the limits. */
  #first: Part | undefined;
  /** A batch did not fit into the response. */
  #full = false;
  /** The limit of the whole response cut a read short or skipped it. */
  #leftUnread = false;
  #settled = false;

  constructor(ports: Ports, requests: readonly PartitionFetch[], options: DelayedFetchOptions) {
    this.#ports = ports;
    this.#options = options;
    const waitMs = Math.min(Math.max(0, options.maxWaitMs), WAIT_MOST_MS);
    this.#startedMs = ports.clock.monotonicMs();
    this.#waitsUntilMs = this.#startedMs + waitMs;
    this.#wake = new OncePerTurn(ports, () => this.#gatherInTurn());
    this.done = new Promise((resolve) => {
      this.#resolve = resolve;
    });
    this.#unopened = requests;
    const anyReplica = options.clientRack !== undefined;
    const opening = options.partitions.openings.beforeFetch(requests, waitMs, anyReplica);
    if (opening === undefined) this.#begin();
    else opening.then(() => this.#begin()).catch((error) => ports.fatal("a fetch failed", error));
  }

  get settled(): boolean {
    return this.#settled;
  }

  finish(): void {
    this.#waitsUntilMs = Number.NEGATIVE_INFINITY;
    if (this.#unopened !== undefined) this.#begin();
    else if (!this.#reading) this.#settle();
  }

  /** Responds with what has been read, when the client disconnects or the broker stops. */
  cancel(): void {
    void this.#open();
    this.#settle();
  }

  onWatermark(): void {
    this.#wake.schedule();
  }

  onLeaderGone(): void {
    this.#wake.schedule();
  }

  #begin(): void {
    if (this.#unopened === undefined) return;
    const checks = this.#open();
    if (checks.length === 0) this.#gather();
    else this.#gatherAfter(checks);
  }

  /** Finds the replicas, once. Returns the checks whose verdicts take time. */
  #open(): Promise<void>[] {
    const requests = this.#unopened;
    if (requests === undefined) return [];
    this.#unopened = undefined;
    const { traffic, clientRack, isMirror, isolationLevel } = this.#options;
    this.#parts = requests.map((request) => {
      const { topic, partition } = request;
      const target = { topic, partition, clientRack, isMirror, isolationLevel };
      const reader = PartitionReader.open(this.#options, target);
      if (reader !== undefined) traffic.of(topic).fetches++;
      return new Part(request, reader);
    });
    return this.#parts.map((part) => this.#check(part)).filter((check) => check !== undefined);
  }

  /** Runs the checks that precede the first read. Returns a promise if the verdict takes time. */
  #check(part: Part): Promise<void> | undefined {
    const { request, reader, offset } = part;
    if (reader === undefined) {
      return this.#end(part, this.#options.partitions.refusal(request.topic, request.partition));
    }
    const stale = reader.checkMetadata(request.currentLeaderEpoch);
    if (stale !== undefined) return this.#end(part, stale);
    const preferredReadReplica = reader.redirect(offset);
    if (preferredReadReplica !== NONE) return this.#end(part, { preferredReadReplica });
    part.needsDivergenceCheck = reader.replica.unifiedLog.isRemote(offset);
    if (part.needsDivergenceCheck) return undefined;
    const lastFetchedEpoch = Math.max(NONE, request.lastFetchedEpoch);
    const divergence = reader.checkDivergence(offset, lastFetchedEpoch, { exactEpoch: true });
    const outside = reader.checkRange(offset);
    if (outside instanceof Promise) {
      // Kafka compares epochs before it checks the end of the log, unless the epoch is unknown.
      const known = lastFetchedEpoch <= reader.replica.leaderEpoch ? divergence : undefined;
      return outside.then((error) => {
        this.#end(part, error.code === "OFFSET_OUT_OF_RANGE" && known ? known : { error });
      });
    }
    if (outside !== undefined) return this.#end(part, { error: outside });
    return divergence === undefined ? undefined : this.#end(part, divergence);
  }

  /** One commit may wake thousands of fetches. */
  #gatherInTurn(): void {
    const { turns } = this.#ports;
    if (this.#settled || this.#reading || turns.admits(this)) this.#gather();
    else this.#gatherAfter([turns.next("small")]);
  }

  #gatherAfter(checks: readonly Promise<void>[]): void {
    this.#reading = true;
    Promise.all(checks)
      .then(() => {
        this.#reading = false;
        this.#gather();
      })
      .catch((error: unknown) => this.#ports.fatal("a fetch failed", error));
  }

  /** One round of reads within the limits, followed by the decision to respond or wait. */
  #gather(): void {
    if (this.#settled) return;
    if (this.#reading) {
      this.#wasWokenWhileReading = true;
      return;
    }
    const reads: Promise<void>[] = [];
    const { maxBytes, memory } = this.#options;
    this.#maxBytes = Math.min(maxBytes, this.#bytesCount + (memory?.freeBytes() ?? maxBytes));
    const bytesBefore = this.#bytesCount;
    let freeBytes = this.#maxBytes - bytesBefore;
    let backlogBytes = 0;
    this.#leftUnread = false;
    for (const part of this.#parts) {
      // KIP-74: the first batch ignores the limits, or a large one would block its consumer.
      if (this.#batchesCount >= BATCHES_COUNT) break;
      if (freeBytes <= 0 && (this.#bytesCount > 0 || reads.length > 0)) {
        this.#leftUnread = true;
        break;
      }
      const before = part.bytesCount;
      const limit = Math.max(1, Math.min(part.request.maxBytes - before, freeBytes));
      if (backlogBytes >= BACKLOG_BYTES && part.isBehindBy(limit)) {
        this.#leftUnread = true;
        continue;
      }
      const isFirst = this.#bytesCount === 0 && reads.length === 0;
      const read = this.#read(part, limit, isFirst);
      if (read !== undefined || part.bytesCount > before) this.#first ??= part;
      if (read === undefined) {
        freeBytes -= part.bytesCount - before;
        if (part.ranges !== undefined) backlogBytes += part.bytesCount - before;
      } else {
        freeBytes -= limit;
        if (part.isBehindBy(limit)) backlogBytes += limit;
        reads.push(read);
      }
    }
    if (reads.length === 0) {
      this.#decide(bytesBefore);
      return;
    }
    this.#reading = true;
    this.#listen();
    Promise.all(reads)
      .then(() => {
        this.#reading = false;
        this.#decide(bytesBefore);
        if (this.#wasWokenWhileReading) this.#wake.schedule();
        this.#wasWokenWhileReading = false;
      })
      .catch((error: unknown) => this.#ports.fatal("a fetch failed", error));
  }

  /** Returns a promise if the read goes to disk. It never rejects. */
  #read(part: Part, maxBytes: number, isFirst: boolean): Promise<void> | undefined {
    const { reader, request } = part;
    if (part.ended !== undefined || reader === undefined) return undefined;
    if (reader.replica.closed) {
      const { error, leader: hint } = this.#options.partitions.refusal(
        request.topic,
        request.partition,
      );
      // If this broker still serves the partition, the client retries with the new epoch.
      const again = reader.reopen() !== undefined;
      const message = `${request.topic}-${request.partition} has a new leader epoch`;
      this.#end(part, {
        error: again ? { code: "NOT_LEADER_OR_FOLLOWER", message } : error,
        leader: hint,
      });
      return undefined;
    }
    const { endOffset } = reader;
    if (part.offset >= endOffset || part.isFull) return undefined;
    try {
      const log = this.#logAt(part, reader);
      if (log === undefined) return undefined;
      const aborted = reader.abortedIn(log);
      const { onLent } = this.#options;
      // The list of aborted transactions needs the batches' headers.
      const takesRanges = this.#options.takesRanges === true && !aborted;
      const limits = {
        maxBytes,
        upTo: endOffset,
        aborted,
        takesRuns: !aborted,
        takesRanges,
        onLent,
      };
      if (takesRanges && this.#takeRanges(part, log, limits)) return undefined;
      const read = readRecords(log, part.offset, limits);
      if (!(read instanceof Promise)) {
        if (isFirst || this.#fits(read)) this.#take(part, read, limits);
        else this.#full = true;
        return undefined;
      }
      const { memory } = this.#options;
      memory?.hold(maxBytes);
      return read
        .finally(() => memory?.hold(-maxBytes))
        .then(
          (batches) => this.#takeFromDisk(part, batches, limits),
          (thrown: unknown) => this.#onReadFailed(part, thrown),
        );
    } catch (thrown) {
      this.#onReadFailed(part, thrown);
      return undefined;
    }
  }

  /** Undefined if the part has ended, or waits for a download. That delays no other partition. */
  #logAt(part: Part, reader: PartitionReader): LogPart | undefined {
    const { unifiedLog } = reader.replica;
    const log = unifiedLog.at(part.offset);
    if (log === undefined) {
      this.#waitsForStoreUntilMs =
        this.#startedMs + Math.min(unifiedLog.fetchMaxWaitMs, WAIT_MOST_MS);
      return undefined;
    }
    if (!part.needsDivergenceCheck) return log;
    part.needsDivergenceCheck = false;
    if (!unifiedLog.isRemote(part.offset)) return log;
    const epoch = Math.max(NONE, part.request.lastFetchedEpoch);
    const divergence = reader.checkDivergence(part.offset, epoch, { exactEpoch: true });
    return divergence === undefined ? log : this.#end(part, divergence);
  }

  #onReadFailed(part: Part, thrown: unknown): void {
    if (wasTieredAway((part.reader as PartitionReader).replica, part.offset, thrown)) {
      this.#wake.schedule();
      return;
    }
    const { topic, partition } = part.request;
    const leader = this.#options.partitions.hint(topic, partition);
    this.#end(part, { error: partitionError(topic, partition, thrown), leader });
  }

  /** Ranges are all that their partition gets in this response. */
  #takeRanges(part: Part, log: LogPart, limits: ReadLimits): boolean {
    if (part.batches.length === 0) part.ranges = log.locate?.(part.offset, limits);
    if (part.ranges === undefined) return false;
    part.hasBacklog = true;
    part.bytesCount = lengthOf(part.ranges);
    this.#bytesCount += part.bytesCount;
    this.#options.memory?.hold(part.bytesCount);
    return true;
  }

  #take(part: Part, batches: readonly Batch[], limits: PartRead): void {
    const last = batches.at(-1);
    if (last === undefined) return;
    if (limits.aborted !== undefined) {
      part.aborted ??= new AbortedList();
      part.aborted.add(limits.aborted, batches);
    }
    part.batches = part.batches.length === 0 ? batches : [...part.batches, ...batches];
    part.offset = lastOffset(last.header) + 1;
    const bytesCount = recordBytesOf(batches);
    if (bytesCount > 0 && part.offset < limits.upTo) {
      if (limits.maxBytes >= part.request.maxBytes - part.bytesCount) part.hasBacklog = true;
      else this.#leftUnread = true;
    }
    this.#batchesCount += batches.length;
    if (this.#batchesCount >= BATCHES_COUNT) this.#full = true;
    part.bytesCount += bytesCount;
    this.#bytesCount += bytesCount;
    this.#options.memory?.hold(bytesCount);
  }

  /**
   * A read returns at least one batch of any size. Batches that do not fit are left to the next fetch,
   * because librdkafka rejects an oversized response and repeats the request for ever.
   */
  #fits(batches: readonly Batch[]): boolean {
    return this.#bytesCount + recordBytesOf(batches) <= this.#maxBytes;
  }

  /** Disk reads finish in any order. The first partition in the request keeps its exemption. */
  #takeFromDisk(part: Part, batches: readonly Batch[], limits: PartRead): void {
    if (this.#settled) return;
    const isFirst = part === this.#first && part.bytesCount === 0;
    if (isFirst || this.#bytesCount === 0 || this.#fits(batches)) {
      this.#take(part, batches, limits);
    } else this.#full = true;
  }

  #end(
    part: Part,
    what: Partial<
      Pick<PartitionFetchResult, "error" | "leader" | "diverging" | "preferredReadReplica">
    >,
  ): undefined {
    const { error, preferredReadReplica = NONE } = what;
    const { reader, request } = part;
    if (error !== undefined) countFailedFetch(this.#options.traffic, request.topic, error);
    const offsets =
      error === undefined && reader !== undefined ? reader.watermarks : UNKNOWN_OFFSETS;
    part.ended = {
      error,
      ...offsets,
      batches: NO_BATCHES,
      leader: what.leader,
      diverging: what.diverging,
      preferredReadReplica,
    };
  }

  /** Responds or waits after a round of reads, which began with `bytesBefore` in the response. */
  #decide(bytesBefore: number): void {
    if (this.#settled) return;
    let availableBytes = 0;
    for (const part of this.#parts) availableBytes += part.availableBytes;
    const isEnough = availableBytes >= this.#options.minBytes || this.#bytesCount >= this.#maxBytes;
    const mayWaitForStore = this.#bytesCount === 0 && Number.isFinite(this.#waitsUntilMs);
    const untilMs = mayWaitForStore
      ? Math.max(this.#waitsUntilMs, this.#waitsForStoreUntilMs)
      : this.#waitsUntilMs;
    const leftMs = untilMs - this.#ports.clock.monotonicMs();
    if (isEnough || leftMs <= 0 || this.#cannotGrow()) {
      this.#settle();
      return;
    }
    this.#listen();
    // A disk read reserves its whole limit, so the response may still have space for what was left.
    if (this.#leftUnread && this.#bytesCount > bytesBefore) this.#wake.schedule();
    this.#timer ??= this.#ports.timers.after(leftMs + this.#graceMs(), () => this.#settle());
  }

  #graceMs(): number {
    const isEmptyTail =
      this.#bytesCount === 0 && this.#parts.some(({ batches }) => batches.length > 0);
    return isEmptyTail ? EMPTY_TAIL_GRACE_MS : 0;
  }

  #listen(): void {
    if (this.#listening) return;
    this.#listening = true;
    for (const { reader } of this.#parts) reader?.replica.addReader(this);
  }

  #cannotGrow(): boolean {
    if (this.#full) return true;
    // A fetch without partitions cannot grow either.
    let growing = false;
    for (const part of this.#parts) {
      if (part.ended !== undefined) return true;
      growing ||= !part.isFull;
    }
    return !growing;
  }

  #settle(): void {
    if (this.#settled) return;
    this.#settled = true;
    this.#timer?.cancel();
    if (this.#listening) for (const { reader } of this.#parts) reader?.replica.removeReader(this);
    this.#options.memory?.handOver(this.#bytesCount);
    this.#resolve(
      this.#parts.map((part) => {
        if (part.ended !== undefined) return part.ended;
        const reader = part.reader as PartitionReader;
        if (part.bytesCount > 0) reader.countBytesOut(part.bytesCount);
        const { highWatermark, lastStableOffset } = reader.watermarks;
        const result = {
          error: undefined,
          highWatermark,
          lastStableOffset,
          // A deposed leader's high watermark is frozen, while its log start may still rise.
          logStartOffset: Math.min(reader.replica.unifiedLog.logStartOffset, highWatermark),
          batches: part.batches,
          appendTimes: reader.replica.log.appendTimes,
          leader: undefined,
          diverging: undefined,
          preferredReadReplica: NONE,
        };
        if (part.ranges !== undefined) return { ranges: part.ranges, ...result };
        return part.aborted ? { ...result, abortedTransactions: part.aborted.entries } : result;
      }),
    );
    this.#options.onSettled(this);
  }
}

/** Batches without records count towards no limit: the Kafka listener sends at most one of them. */
function recordBytesOf(batches: readonly Batch[]): number {
  let bytesCount = 0;
  for (const { bytes, header } of batches) if (header.recordsCount > 0) bytesCount += bytes.length;
  return bytesCount;
}
