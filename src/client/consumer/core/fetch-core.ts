/**
 * The consumer's fetch decisions: where each partition is read from, what each broker is asked for,
 * and how much is buffered. The core is pure. Time comes in as the monotonic `nowMs`, and actions
 * go out as `FetchEffects`.
 *
 * Each offset is delivered once and in order, whatever happens to connections. Fetching resumes
 * where the last received batch ended. Data from an earlier fetch of a partition (before a seek, a
 * pause or a leader change) is recognised by its handle and dropped.
 */
import { assert } from "../../../core/base/assert.ts";
import { type ErrorCode, OttlaError } from "../../../core/model/errors.ts";
import { type BrokerId, type LeaderEpoch, NONE, type Offset } from "../../../core/model/ids.ts";
import { type Batch, lastOffset, splitBatches } from "../../../core/record/batch.ts";
import { type RetryLimits, retryDelayMs } from "../../cluster/core/retry-delay.ts";
import { ActiveFetches } from "./active-fetches.ts";
import { AssignedPartitions } from "./assigned-partitions.ts";
import { CreditWindow } from "./credit-window.ts";
import { FetchBuffer, type ReadyBatch } from "./fetch-buffer.ts";
import type {
  FetchEffects,
  FetchedData,
  FetchRequestEffect,
  FetchStartEffect,
  LookupEffect,
  ResetEffect,
} from "./fetch-effects.ts";
import { PartitionErrors } from "./partition-errors.ts";
import { excessBytes, moveLimits } from "./partition-limits.ts";
import {
  type PartitionState,
  type StartOffset,
  timestampOf,
  UNLIMITED,
} from "./partition-state.ts";
import type { Pauses } from "./pauses.ts";

export interface FetchCoreOptions {
  /** Maximum bytes of buffered batches, across all brokers. */
  readonly prefetchBytes: number;
  /** Maximum bytes that one broker may send ahead. */
  readonly fetchMaxBytes: number;
  /** Maximum bytes per partition in one response. */
  readonly maxPartitionFetchBytes: number;
  readonly autoOffsetReset: "earliest" | "latest" | "none";
  /** Whether brokers withhold open and aborted transactions. Default false. */
  readonly readCommitted?: boolean;
  /** The consumer's rack, for follower fetching. If undefined, it fetches from leaders only. */
  readonly clientRack: string | undefined;
  /** After a stream has been silent for this long, the consumer refreshes metadata. */
  readonly stallMs: number;
  readonly retry: RetryLimits;
  /** Keeps the pause of a partition that is removed. Without it, the pause ends. */
  readonly pauses?: Pauses;
}

interface Stream {
  readonly window: CreditWindow;
  /** When the last response arrived. */
  heardMs: number;
}

/** Errors that suggest a leader change. The same fetch may succeed later or on another broker. */
const LEADER_ERRORS: ReadonlySet<ErrorCode> = new Set<ErrorCode>([
  "NOT_LEADER_OR_FOLLOWER",
  "LEADER_NOT_AVAILABLE",
  "FENCED_LEADER_EPOCH",
  "UNKNOWN_LEADER_EPOCH",
  "UNKNOWN_TOPIC_OR_PARTITION",
  "UNKNOWN_TOPIC_ID",
  "KAFKA_STORAGE_ERROR",
  "REPLICA_NOT_AVAILABLE",
  "SHUTTING_DOWN",
]);

export class FetchCore {
  readonly #options: FetchCoreOptions;
  readonly #partitions = new AssignedPartitions();
  readonly #fetches = new ActiveFetches();
  readonly #errors = new PartitionErrors();
  readonly #streams = new Map<BrokerId, Stream>();
  readonly #buffer = new FetchBuffer((brokerId, sizeBytes) =>
    this.#streams.get(brokerId)?.window.onFreed(sizeBytes),
  );
  readonly #down = new Set<BrokerId>();
  readonly #resets: ResetEffect[] = [];
  /** How many partitions are delivered concurrently. Until the first read, it may be all of them. */
  #concurrency: number | undefined;
  #nextLookup = 1;

  constructor(options: FetchCoreOptions) {
    this.#options = options;
  }

  states(): PartitionState[] {
    return this.#partitions.all();
  }

  topics(): string[] {
    return this.#partitions.topics();
  }

  reads(topic: string): boolean {
    return this.#partitions.hasTopic(topic);
  }

  state(topic: string, partition: number): PartitionState | undefined {
    return this.#partitions.get(topic, partition);
  }

  /** Returns the partition of an active fetch. */
  stateOf(handle: number): PartitionState | undefined {
    return this.#fetches.get(handle);
  }

  /**
   * Starts reading a partition. `epochBefore` is the leader epoch of the record before `start`, if
   * known.
   */
  add(
    topic: string,
    partition: number,
    start: StartOffset,
    epochBefore: LeaderEpoch = NONE,
  ): PartitionState {
    const state = this.#partitions.add(topic, partition);
    this.seek(state, start);
    state.consumedEpoch = epochBefore;
    state.fetchedEpoch = epochBefore;
    this.#options.pauses?.onAdded(state);
    return state;
  }

  /** Stops reading one partition. */
  remove(state: PartitionState): void {
    if (this.state(state.topic, state.partition) === state) this.#options.pauses?.onRemoved(state);
    this.#invalidate(state);
    this.#errors.drop(state);
    this.#partitions.remove(state);
  }

  /** Stops reading all partitions. */
  clear(): void {
    for (const state of this.states()) this.#invalidate(state);
    this.#partitions.clear();
    this.#errors.clear();
    this.#options.pauses?.clear();
  }

  /** Drops fetched batches and continues at `start`. */
  seek(state: PartitionState, start: StartOffset): void {
    this.#invalidate(state);
    this.#errors.drop(state);
    // After an error for a deleted topic, a seek refers to whichever topic has that name now.
    const wasGone = state.failed && state.lastError?.code === "UNKNOWN_TOPIC_OR_PARTITION";
    if (wasGone) state.isTopicGuessed = true;
    state.failed = false;
    state.retryAtMs = 0;
    state.startAt(start);
  }

  /** Also drops the partition's buffered batches, to free memory for other partitions. */
  pause(state: PartitionState): void {
    state.isPauseRequested = true;
    if (state.paused) return;
    this.#invalidate(state);
    state.paused = true;
  }

  resume(state: PartitionState): void {
    state.paused = false;
    state.isPauseRequested = false;
    state.thrown.clear();
  }

  /**
   * Like `pause`, but for the group's use. A partition that the application paused stays paused
   * after `release`.
   */
  hold(state: PartitionState): void {
    if (state.held) return;
    this.#invalidate(state);
    state.held = true;
  }

  release(state: PartitionState): void {
    state.held = false;
  }

  /**
   * Applies a topic id from metadata. A different id means that the topic was deleted and
   * recreated, so all its records are new to this consumer. Metadata can be stale, so a partition
   * that is being read restarts only after its leader has rejected the old id. If nothing has been
   * read yet, the application's offset refers to the current topic.
   */
  identifyTopic(topic: string, topicId: string): void {
    for (const state of this.#partitions.ofTopic(topic)) {
      if (state.topicId === topicId || state.handle !== 0) continue;
      const isAnother = state.topicId !== "";
      const isKnown = isAnother && !state.isTopicGuessed;
      const isRead = isKnown && state.position !== undefined && !state.failed;
      if (isRead && state.lastError?.code !== "UNKNOWN_TOPIC_ID") continue;
      state.topicId = topicId;
      state.isTopicGuessed = !isRead;
      if (isAnother) state.committed = undefined;
      if (isRead) this.#restartRecreated(state);
    }
  }

  updateLeaders(
    topic: string,
    leaders: readonly {
      readonly partition: number;
      readonly leader: BrokerId;
      readonly leaderEpoch: LeaderEpoch;
    }[],
    nowMs: number,
  ): void {
    for (const { leader, leaderEpoch, partition } of leaders) {
      const state = this.#partitions.get(topic, partition);
      if (state === undefined) continue;
      if (state.leader === leader && state.leaderEpoch === leaderEpoch) {
        // The metadata may be stale, so it does not clear a suspicion. The leader's next response
        // does.
        continue;
      }
      state.leader = leader;
      state.leaderEpoch = leaderEpoch;
      state.leaderSuspect = false;
      state.retryAtMs = nowMs;
      state.readReplica.reset(nowMs);
      if (state.fetchedFrom !== leader) this.#fetches.stop(state);
      // A frozen broker keeps its connection and never answers, so repeat the lookup on the new
      // leader.
      if (state.lookedUpFrom !== leader) state.lookup = 0;
    }
  }

  onBrokerLost(brokerId: BrokerId, error: OttlaError, nowMs: number): void {
    this.#down.add(brokerId);
    this.#streams.delete(brokerId);
    this.#fetches.dropStops(brokerId);
    for (const state of this.states()) {
      if (state.readReplica.preferred === brokerId) state.readReplica.fallBack(nowMs);
      if (state.handle === 0 || state.fetchedFrom !== brokerId) continue;
      this.#fetches.onEnded(state);
      if (brokerId === state.leader) this.#retryLater(state, error, nowMs);
    }
  }

  onBrokerUp(brokerId: BrokerId): void {
    this.#down.delete(brokerId);
  }

  /** Applies the result of an offset lookup. */
  onOffset(
    topic: string,
    partition: number,
    lookup: number,
    result: { readonly offset: Offset } | { readonly error: OttlaError },
    nowMs: number,
  ): void {
    const state = this.state(topic, partition);
    if (state === undefined || state.lookup !== lookup) return;
    state.lookup = 0;
    if ("error" in result) {
      const { error } = result;
      // No stream reports that the broker of a lookup is gone.
      state.leaderSuspect = error.retriable;
      if (error.retriable) this.#retryLater(state, error, nowMs);
      else this.#fail(state, error);
      return;
    }
    state.clearBackoff();
    const { start } = state;
    if (result.offset < 0 && typeof start === "object") {
      // No record is at or after the timestamp, so start at the end of the log.
      state.start = "end";
      return;
    }
    const { position } = state;
    if (position !== undefined) this.#onReset(state, position, result.offset);
    state.start = undefined;
    state.position = result.offset;
    state.fetchOffset = result.offset;
  }

  onFetched(brokerId: BrokerId, fetched: readonly FetchedData[], nowMs: number): void {
    const stream = this.#streams.get(brokerId);
    if (stream === undefined) return;
    stream.heardMs = nowMs;
    for (const data of fetched) {
      const state = this.#fetches.get(data.handle);
      if (state === undefined) stream.window.onDiscarded(data.batches.length);
      else if (data.preferredReadReplica !== undefined)
        this.#onRedirect(state, data.preferredReadReplica, nowMs);
      else if (data.error === undefined) this.#onBatches(state, data, brokerId, stream);
      else this.#onFetchError(state, data.error, data.divergedAt, nowMs);
    }
  }

  /**
   * Sets how many partitions are delivered concurrently. Above 1, each partition gets only a share
   * of the buffer, so that a slow one cannot starve the others.
   */
  setConcurrency(partitionsCount: number): void {
    this.#concurrency = partitionsCount;
  }

  get hasError(): boolean {
    return this.#errors.hasThrowable;
  }

  /** Throws the oldest pending partition error, once. */
  throwError(): void {
    const error = this.#errors.take();
    if (error !== undefined) throw error;
  }

  /** Takes the oldest buffered batch of a partition that is not busy. */
  next(isBusy?: (state: PartitionState) => boolean): ReadyBatch | undefined {
    this.#concurrency ??= 1;
    return this.#buffer.take(isBusy);
  }

  /** Takes a partition's oldest buffered batches, until they reach either limit. */
  nextOf(state: PartitionState, maxRecords: number, maxBytes: number): ReadyBatch[] {
    this.#concurrency ??= 1;
    return this.#buffer.takeOf(state, maxRecords, maxBytes);
  }

  /**
   * Fetches a partition again from its position, after a batch was taken and not fully delivered.
   */
  rewind(state: PartitionState): void {
    this.#invalidate(state);
  }

  /** Moves the position within records that were fetched, without the other effects of a seek. */
  reposition(state: PartitionState, offset: Offset, epochBefore: LeaderEpoch): void {
    state.position = offset;
    state.consumedEpoch = epochBefore;
    this.#invalidate(state);
  }

  /** Returns the oldest buffered batch without taking it, so that it can be decompressed ahead. */
  peek(): ReadyBatch | undefined {
    return this.#buffer.peek();
  }

  get hasNext(): boolean {
    return this.#buffer.peek() !== undefined || !this.#errors.isEmpty;
  }

  /** The batch cannot be decoded: its partition stops until a seek. */
  failBatch(ready: ReadyBatch, error: OttlaError): void {
    if (ready.state.version !== ready.version) return;
    // Drop the later batches too, or they would be delivered in its place.
    this.#invalidate(ready.state);
    this.#fail(ready.state, error);
  }

  /** The partition has no start offset. It stops until a seek. */
  failPartition(state: PartitionState, error: OttlaError): void {
    this.#fail(state, error);
  }

  /** The topic does not exist. Its partitions stop until a seek. */
  failTopic(topic: string, error: OttlaError): void {
    for (const state of this.#partitions.ofTopic(topic)) {
      if (!state.failed) this.#fail(state, error);
    }
  }

  failAll(error: OttlaError): void {
    for (const topic of this.topics()) this.failTopic(topic, error);
  }

  /** Whether a partition numbered `count` or higher is being read. */
  readsBeyond(topic: string, count: number): boolean {
    const partitions = this.#partitions.ofTopic(topic);
    return [...partitions].some((state) => !state.failed && state.partition >= count);
  }

  /** Fails the partitions numbered `count` or higher, which do not exist. */
  failBeyond(topic: string, count: number): void {
    for (const state of this.#partitions.ofTopic(topic)) {
      if (state.failed || state.partition < count) continue;
      const message = `topic ${topic} has no partition ${state.partition}; expected 0 to ${count - 1}`;
      this.#fail(
        state,
        new OttlaError("UNKNOWN_TOPIC_OR_PARTITION", message, { field: "partition" }),
      );
    }
  }

  drain(nowMs: number): FetchEffects {
    const starts = new Map<BrokerId, FetchStartEffect[]>();
    const lookups: LookupEffect[] = [];
    let metadataWanted = false;
    let wakeAtMs = Number.POSITIVE_INFINITY;
    const states = this.states();
    for (const state of states) {
      if (state.failed) continue;
      wakeAtMs = Math.min(wakeAtMs, this.#expireReadReplica(state, nowMs));
      const wantsLookup = state.start !== undefined && state.lookup === 0;
      const isWanted = !state.paused && !state.held && !state.stalled;
      const wantsFetch = state.start === undefined && state.handle === 0 && isWanted;
      if (state.leaderSuspect) metadataWanted = true;
      if (state.lookup !== 0) {
        const suspectAtMs = state.lookedUpMs + this.#options.stallMs;
        if (suspectAtMs <= nowMs) metadataWanted = true;
        else wakeAtMs = Math.min(wakeAtMs, suspectAtMs);
      }
      if (!wantsLookup && !wantsFetch) continue;
      if (state.leader === NONE || this.#down.has(state.leader)) {
        metadataWanted = true;
        continue;
      }
      if (state.retryAtMs > nowMs) {
        wakeAtMs = Math.min(wakeAtMs, state.retryAtMs);
        continue;
      }
      if (wantsLookup) {
        lookups.push(this.#lookup(state, nowMs));
        wakeAtMs = Math.min(wakeAtMs, nowMs + this.#options.stallMs);
      } else {
        const start = this.#beginFetch(state, nowMs);
        const list = starts.get(state.fetchedFrom);
        if (list === undefined) starts.set(state.fetchedFrom, [start]);
        else list.push(start);
      }
    }
    const requests = this.#requests(states, starts, nowMs);
    for (const [brokerId, stream] of this.#streams) {
      const silentUntilMs = stream.heardMs + this.#options.stallMs;
      if (silentUntilMs <= nowMs) {
        // Only metadata can tell an idle partition from a frozen leader.
        stream.heardMs = nowMs;
        metadataWanted ||= this.states().some((state) => state.fetchedFrom === brokerId);
      }
      wakeAtMs = Math.min(wakeAtMs, stream.heardMs + this.#options.stallMs);
    }
    return { requests, lookups, resets: this.#resets.splice(0), metadataWanted, wakeAtMs };
  }

  /**
   * Moving forward is no seek: messages that were delivered before retention deleted them can still
   * be processed and retried.
   */
  #onReset(state: PartitionState, from: Offset, to: Offset): void {
    const { partition, topic } = state;
    if (from !== to) this.#resets.push({ topic, partition, from, to });
    if (to < from) state.startAt(to);
    state.consumedEpoch = NONE;
    state.fetchedEpoch = NONE;
  }

  #restartRecreated(state: PartitionState): void {
    const { partition, topic } = state;
    this.#invalidate(state);
    if (this.#options.autoOffsetReset !== "none") state.startAt("beginning");
    else {
      const message = `${topic}-${partition}: the topic was deleted and recreated, and autoOffsetReset is none`;
      this.#fail(state, new OttlaError("OFFSET_OUT_OF_RANGE", message));
    }
  }

  #lookup(state: PartitionState, nowMs: number): LookupEffect {
    const { leader: brokerId, partition, start, topic } = state;
    assert(start !== undefined && typeof start !== "number", "a numeric start needs no lookup");
    const lookup = this.#nextLookup++;
    state.lookup = lookup;
    state.lookedUpFrom = brokerId;
    state.lookedUpMs = nowMs;
    return { brokerId, topic, partition, lookup, timestamp: timestampOf(start) };
  }

  #beginFetch(state: PartitionState, nowMs: number): FetchStartEffect {
    const { leader, leaderEpoch, partition, readReplica, topic, topicId } = state;
    const { source, clientRack } = readReplica.beginFetch(leader, this.#options.clientRack, nowMs);
    const handle = this.#fetches.begin(state, source);
    const { fetchedEpoch: lastFetchedEpoch, fetchOffset: offset } = state;
    return { handle, topic, topicId, partition, leaderEpoch, offset, lastFetchedEpoch, clientRack };
  }

  /** The leader has ended the fetch and named a follower to fetch from. */
  #onRedirect(state: PartitionState, follower: BrokerId, nowMs: number): void {
    this.#fetches.onEnded(state);
    if (this.#down.has(follower)) state.readReplica.fallBack(nowMs);
    else state.readReplica.prefer(follower, nowMs);
  }

  /** Stops a fetch whose choice of replica has expired. Returns when to check again. */
  #expireReadReplica(state: PartitionState, nowMs: number): number {
    if (this.#options.clientRack === undefined || state.handle === 0) {
      return Number.POSITIVE_INFINITY;
    }
    if (state.readReplica.expiresAtMs > nowMs) return state.readReplica.expiresAtMs;
    state.readReplica.reset(nowMs);
    this.#fetches.stop(state);
    return Number.POSITIVE_INFINITY;
  }

  #requests(
    states: readonly PartitionState[],
    starts: Map<BrokerId, FetchStartEffect[]>,
    nowMs: number,
  ): FetchRequestEffect[] {
    const requests: FetchRequestEffect[] = [];
    for (const brokerId of starts.keys()) {
      if (this.#streams.has(brokerId)) continue;
      const window = new CreditWindow(this.#windowBytes(), this.#buffer.bytesFrom(brokerId));
      this.#streams.set(brokerId, { window, heardMs: nowMs });
    }
    const stops = this.#fetches.takeStops();
    const concurrency = this.#concurrency ?? Infinity;
    const limited = states.filter((state) => concurrency > 1 || state.limitBytes !== UNLIMITED);
    const bySource = Map.groupBy(limited, ({ fetchedFrom }) => fetchedFrom);
    for (const [brokerId, stream] of this.#streams) {
      const start = starts.get(brokerId) ?? [];
      const stop = stops.get(brokerId) ?? [];
      const [own, { window }] = [bySource.get(brokerId) ?? [], stream];
      const excess = excessBytes(own, window.sizeBytes, this.#concurrency ?? 1);
      const creditBytes = window.takeCredit(excess);
      const limits = moveLimits(own, window.sizeBytes, concurrency);
      if (start.length + stop.length + limits.length === 0 && creditBytes === 0) continue;
      requests.push({ brokerId, start, stop, creditBytes, limits });
    }
    return requests;
  }

  #windowBytes(): number {
    const leaders = new Set(this.states().map(({ leader }) => leader));
    const { fetchMaxBytes, maxPartitionFetchBytes, prefetchBytes } = this.#options;
    const share = Math.floor(prefetchBytes / Math.max(1, leaders.size));
    return Math.max(maxPartitionFetchBytes, Math.min(fetchMaxBytes, share));
  }

  #onBatches(state: PartitionState, data: FetchedData, brokerId: BrokerId, stream: Stream): void {
    state.clearBackoff();
    state.isTopicGuessed = false;
    state.highWatermark = data.highWatermark;
    state.lastStableOffset = data.lastStableOffset ?? data.highWatermark;
    state.logStartOffset = data.logStartOffset;
    if (data.epochBefore !== undefined && state.position === state.fetchOffset) {
      state.consumedEpoch = data.epochBefore;
      state.fetchedEpoch = data.epochBefore;
    }
    if (data.batches.length === 0) return;
    state.receivedBytes += data.batches.length;
    let batches: Batch[];
    try {
      batches = splitBatches(data.batches);
    } catch (thrown) {
      stream.window.onDiscarded(data.batches.length);
      this.#fetches.stop(state);
      this.#fail(state, corruptAt(state, thrown));
      return;
    }
    for (const batch of batches) {
      const end = lastOffset(batch.header) + 1;
      if (end <= state.fetchOffset) {
        stream.window.onDiscarded(batch.bytes.length);
        continue;
      }
      state.fetchOffset = end;
      state.fetchedEpoch = batch.header.leaderEpoch;
      stream.window.onBuffered(batch.bytes.length);
      this.#buffer.add(state, batch, brokerId, stream.heardMs);
    }
  }

  #onFetchError(
    state: PartitionState,
    error: { readonly code: ErrorCode; readonly message: string },
    divergedAt: Offset | undefined,
    nowMs: number,
  ): void {
    const { fetchedFrom, partition, topic } = state;
    this.#fetches.onEnded(state);
    if (fetchedFrom !== state.leader) {
      // After any error from a follower, ask the leader, whose answer is authoritative.
      state.readReplica.fallBack(nowMs);
      return;
    }
    const refusal = new OttlaError(error.code, `${topic}-${partition}: ${error.message}`);
    if (error.code === "OFFSET_OUT_OF_RANGE") {
      const { autoOffsetReset } = this.#options;
      // The log was truncated at one end, so the buffered batches are dropped too.
      if (divergedAt !== undefined && (state.position ?? divergedAt) < divergedAt) {
        // Only undelivered records were truncated. Resume at the position, so that none before the
        // cut is skipped. If the position's own epoch is the lost one, it would be refused again.
        if (state.consumedEpoch === state.fetchedEpoch && state.position === state.fetchOffset)
          state.consumedEpoch = NONE;
        this.#invalidate(state);
      } else if (autoOffsetReset === "none") {
        state.divergedAt = divergedAt;
        this.#fail(state, refusal);
      } else {
        this.#invalidate(state);
        // After a truncation, the records from the divergence on are new (KIP-320).
        if (divergedAt !== undefined) state.truncateTo(divergedAt);
        // Any other start could pass unread records, also if the position is beyond the log's end.
        else state.start = "beginning";
      }
    } else if (refusal.retriable) this.#retryLater(state, refusal, nowMs);
    else this.#fail(state, refusal);
  }

  #retryLater(state: PartitionState, error: OttlaError, nowMs: number): void {
    state.failingSinceMs ??= nowMs;
    state.lastError = error;
    state.retryAtMs = nowMs + retryDelayMs(nowMs - state.failingSinceMs, this.#options.retry);
    if (LEADER_ERRORS.has(error.code)) state.leaderSuspect = true;
  }

  #fail(state: PartitionState, error: OttlaError): void {
    this.#fetches.stop(state);
    state.failed = true;
    state.lastError = error;
    this.#errors.add(state, error);
  }

  /** Drops everything that was fetched or requested for the partition and not delivered yet. */
  #invalidate(state: PartitionState): void {
    this.#fetches.stop(state);
    this.#buffer.drop(state);
    state.invalidate();
  }
}

function corruptAt(state: PartitionState, thrown: unknown): OttlaError {
  const why = thrown instanceof Error ? thrown.message : String(thrown);
  return new OttlaError(
    "CORRUPT_MESSAGE",
    `${state.topic}-${state.partition} at offset ${state.fetchOffset}: ${why}`,
    { cause: thrown },
  );
}
