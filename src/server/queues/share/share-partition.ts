/**
 * One share group's window on one leader replica, for one leader epoch. It loads the stored state,
 * keeps one write of it in flight, and writes dead letters.
 */

import { AssertionError, assert } from "../../../core/base/assert.ts";
import { exponentialBackoffMs } from "../../../core/base/backoff.ts";
import type { ItemError } from "../../../core/metadata/commands.ts";
import type { MetadataImage } from "../../../core/metadata/image.ts";
import { isReadOnly, mirrorOf } from "../../../core/metadata/mirrors.ts";
import { type ErrorCode, toOttlaError } from "../../../core/model/errors.ts";
import { NONE, type Offset } from "../../../core/model/ids.ts";
import type { SharePartitionState, ShareStateRequest } from "../../../core/model/share-state.ts";
import { failoverStart } from "../../../core/queue/failover-start.ts";
import type { PartitionReport } from "../../../core/queue/messages.ts";
import type { Claim } from "../../../core/share-partition/claim.ts";
import { Offers } from "../../../core/share-partition/offers.ts";
import { Receipts, receiptOf } from "../../../core/share-partition/receipts.ts";
import type { SharePartitionSettings } from "../../../core/share-partition/settings.ts";
import { HOLDING } from "../../../core/share-partition/suspects.ts";
import { ShareWindow, type WindowEvent } from "../../../core/share-partition/window.ts";
import type { Ports } from "../../../ports/ports.ts";
import { OncePerTurn } from "../../concurrency/once-per-turn.ts";
import type { LeaderListener, ReadableReplica } from "../../replication/readable-replica.ts";
import { DeadLetters } from "./dead-letters.ts";
import { LogPages } from "./log-pages.ts";
import { PartitionWatch } from "./partition-watch.ts";
import { readState } from "./read-state.ts";
import type { SharePartitionRequest } from "./share-api.ts";
import type { ShareStore } from "./share-store.ts";

export type ShareLeader = ReadableReplica & { readonly settled: boolean };

/** What the share partitions of a broker have in common. */
export interface ShareContext {
  readonly ports: Ports;
  readonly store: ShareStore;
  readonly image: () => MetadataImage;
  readonly settingsOf: (groupId: string) => SharePartitionSettings;
  readonly brokerEpoch: () => number | undefined;
  /** The ended partitions that have yet to store locks or acknowledgements. */
  readonly handingOver: Set<SharePartition>;
  readonly nextSequence: () => number;
  /** The clock of the locks, which stands still during a stall. */
  readonly nowMs: () => number;
  readonly requestTick: (atMs: number) => void;
  /** Resolves within `UNHURRIED_MS`, for all partitions together, so that their writes share an fsync. */
  readonly nextSharedWrite: () => Promise<void>;
  readonly count: (
    groupId: string,
    event: WindowEvent | "dead_lettered",
    recordsCount: number,
  ) => void;
}

type Acknowledgements = Pick<SharePartitionRequest, "acknowledgements" | "id" | "isUnhurried">;

interface Commit {
  readonly version: number;
  readonly deadlineMs: number;
  readonly resolve: (error: ItemError | undefined) => void;
}

/** Long enough for a coordinator's failover, and shorter than clients' request timeouts. */
export const COMMIT_TIMEOUT_MS = 10_000;
/** An acknowledgement that no work waits for is written after at most this long. */
export const UNHURRIED_MS = 10;
const EARLIER_EPOCHS_COUNT = 100;
const TIMED_OUT: ItemError = {
  code: "REQUEST_TIMED_OUT",
  message: `the group's coordinator did not store the acknowledgement within ${COMMIT_TIMEOUT_MS} ms`,
};
/** A new lock waits this long for a write that it can share. A crash loses the younger locks. */
const UNSTORED_LOCK_MS = 100;
/** How long the coordinator's last answer allows deliveries. It is shorter than a broker's session. */
const CONFIRMED_MS = 1_000;
/**
 * Each write carries the whole state, which thousands of delayed retries make large. Such a write is
 * followed by a pause, so that a partition stores at most this many ranges per ms.
 */
const RANGES_PER_MS = 100;
const UNPACED_RANGES = 1_000;
/** If more sessions end before the state is loaded, their locks are left to expire. */
const DEFERRED_RELEASES = 10_000;
const BACKOFF = { firstMs: 20, maxMs: 500 };
const DEAD_LETTER_BACKOFF = { firstMs: 20, maxMs: 2_000 };
const FINAL_ERRORS: ReadonlySet<ErrorCode> = new Set([
  "FENCED_LEADER_EPOCH",
  "FENCED_STATE_EPOCH",
  "GROUP_ID_NOT_FOUND",
  "UNKNOWN_TOPIC_OR_PARTITION",
]);

export class SharePartition implements LeaderListener {
  readonly leader: ShareLeader;
  readonly pages: LogPages;
  /** Fetches that wait for records. */
  readonly waiting = new Set<(partition: SharePartition) => void>();
  readonly #context: ShareContext;
  readonly #groupId: string;
  readonly #deadLetters: DeadLetters;
  readonly #watch: PartitionWatch;
  readonly #wake: OncePerTurn;
  readonly #offers = new Offers();
  /** Calls that wait for the stored state, in their order. */
  readonly #deferred = new Set<() => void>();
  #receipts = new Receipts();
  #lockingBrokerEpoch: number | undefined;
  #writtenLocksVersion = 0;
  #locksDueMs = Infinity;
  /** Fixed at the end, so that no later request fences a successor in the same leader epoch. */
  #lastSequence: number | undefined;
  #handoverUntilMs = Number.NEGATIVE_INFINITY;
  #window: ShareWindow | undefined;
  #stateEpoch = NONE;
  #committedVersion = 0;
  /** Nothing is delivered until this version is committed. */
  #requiredVersion = 0;
  /** When the coordinator last accepted this leader epoch, on a clock that runs during a stall. */
  #confirmedAtMs = 0;
  /** In the order of their versions. */
  #commits: Commit[] = [];
  /** How many of the versions since the last write began are those of unhurried acknowledgements. */
  #unhurriedCount = 0;
  /** Set while a write waits for more unhurried acknowledgements. It ends that wait. */
  #hurry: (() => void) | undefined;
  #isWriting = false;
  #isWritingLetters = false;
  #ended: ItemError | undefined;

  constructor(context: ShareContext, groupId: string, leader: ShareLeader, ifStarted = false) {
    const { ports, image, store } = context;
    this.#context = context;
    this.#groupId = groupId;
    this.leader = leader;
    this.pages = new LogPages(ports, leader);
    this.#watch = new PartitionWatch(ports, () => context.nowMs(), groupId, leader);
    const onLost = (offset: Offset): void => this.#watch.lostBeforeLetter(offset);
    this.#deadLetters = new DeadLetters(ports, { groupId, replica: leader, image, store, onLost });
    this.#wake = new OncePerTurn(ports, () => {
      if (this.#ended === undefined && this.#readyCount() <= 0) return;
      for (const wake of [...this.waiting]) wake(this);
    });
    leader.addReader(this);
    this.#run(this.#load(ifStarted));
  }

  get groupId(): string {
    return this.#groupId;
  }

  /** Why this object serves no more requests. */
  get ended(): ItemError | undefined {
    return this.#ended;
  }

  get lockedCount(): number {
    return this.#window?.lockedCount ?? 0;
  }

  lockedCountOf(groupId: string): number {
    return groupId === this.#groupId ? this.lockedCount : 0;
  }

  get archivingCount(): number {
    return this.#window?.archivingCount ?? 0;
  }

  get delayedCount(): number {
    return this.#window?.delayedCount ?? 0;
  }

  /** Whether ending it would lose nothing. */
  get isIdle(): boolean {
    return !this.#isWriting && this.lockedCount + this.archivingCount + this.waiting.size === 0;
  }

  /** The window, if records may be acquired from it. Call `changed` after acquiring. */
  deliverable(): ShareWindow | undefined {
    if (this.#committedVersion < this.#requiredVersion) return undefined;
    if (this.#context.settingsOf(this.#groupId).isPaused) return undefined;
    if (this.#isReadOnly()) return undefined;
    const window = this.#current();
    window?.removeBelow(this.leader.unifiedLog.logStartOffset);
    return window;
  }

  /** Whether deliveries wait only for the coordinator's answer. */
  get isPreparing(): boolean {
    if (this.#window === undefined) return !this.#isReadOnly();
    return this.#committedVersion < this.#requiredVersion;
  }

  /**
   * Pauses deliveries until the coordinator has confirmed the state epoch. The offsets of a group
   * are reset while it is empty, so a new member may find a window that is out of date.
   */
  verify(): void {
    const window = this.#current();
    if (window === undefined) return;
    window.touch();
    this.#requiredVersion = window.version;
    this.changed();
  }

  /**
   * Whether the coordinator has recently accepted this leader, and asks it if not. A leader that was
   * replaced without knowing it would otherwise deliver records that its successor has finished.
   */
  confirmLeader(): boolean {
    if (this.#context.ports.clock.monotonicMs() - this.#confirmedAtMs < CONFIRMED_MS) return true;
    this.verify();
    return false;
  }

  /** Before a worker gets a lock, the stored state must tell the next leader to await a handover. */
  admitWorkers(): void {
    if (this.#lockingBrokerEpoch !== undefined) return;
    if (this.#current() === undefined) return;
    this.#lockingBrokerEpoch = this.#context.brokerEpoch();
    this.verify();
  }

  /** Ends if the coordinator has a later state epoch, which means that the offsets were reset. */
  checkStateEpoch(stateEpoch: number): void {
    if (this.#window === undefined || stateEpoch <= this.#stateEpoch) return;
    this.end({ code: "FENCED_STATE_EPOCH", message: "the group's offsets were reset" });
  }

  async inspect(): Promise<PartitionReport> {
    const { isolationLevel, isPaused } = this.#context.settingsOf(this.#groupId);
    this.#current();
    if (isPaused) this.#watch.progressed();
    const report = await this.#watch.report(isolationLevel, this.waiting.size > 0);
    this.changed();
    return report;
  }

  holding(owner: string): number {
    return this.#current()?.holding(owner) ?? HOLDING.ordinary;
  }

  /** Returns how many ready records the claim's member should be told of. */
  offer(claim: Claim, wantedCount: number): number {
    const { owner } = claim.options;
    const count = this.#offers.make(
      owner,
      wantedCount,
      this.#readyCount(claim),
      this.#context.nowMs(),
    );
    this.changed();
    return count;
  }

  withdrawOffer(owner: string): void {
    this.#offers.withdraw(owner);
    this.onWatermark();
  }

  /** Like `acknowledge`, but waits for the stored state, which may have the worker's locks. */
  acknowledgeWhenLoaded(owner: string, request: Acknowledgements): Promise<ItemError | undefined> {
    this.admitWorkers();
    if (this.#window !== undefined) return this.acknowledge(owner, request);
    return new Promise((resolve) => {
      const apply = (): void => {
        timer.cancel();
        this.admitWorkers();
        resolve(this.#ended ?? this.acknowledge(owner, request));
      };
      const timer = this.#context.ports.timers.after(COMMIT_TIMEOUT_MS, () => {
        this.#deferred.delete(apply);
        resolve(TIMED_OUT);
      });
      this.#deferred.add(apply);
    });
  }

  /** Applies the batches at once, and settles when the state with them is committed. */
  acknowledge(owner: string, request: Acknowledgements): Promise<ItemError | undefined> {
    const { acknowledgements: batches, id } = request;
    const window = this.#current();
    if (window === undefined) return Promise.resolve(notHeld(batches[0]?.firstOffset ?? NONE));
    const receipt = id === undefined ? undefined : receiptOf(owner, id);
    if (receipt !== undefined && this.#receipts.has(receipt)) {
      const isStored = window.version === this.#committedVersion;
      return isStored ? Promise.resolve(undefined) : this.#commit(window);
    }
    const nowMs = this.#context.nowMs();
    const before = window.version;
    const offset = window.acknowledge(owner, batches, nowMs, this.#context.ports.clock.wallMs());
    if (offset !== undefined) return Promise.resolve(notHeld(offset));
    if (window.version === before) {
      this.changed();
      return Promise.resolve(undefined);
    }
    if (receipt !== undefined) this.#receipts.add(receipt);
    if (request.isUnhurried === true) this.#unhurriedCount += window.version - before;
    return this.#commit(window);
  }

  renewAll(owner: string): void {
    const { isRenewalEnabled } = this.#context.settingsOf(this.#groupId);
    this.#current()?.renewAll(owner, isRenewalEnabled, this.#context.nowMs());
    this.changed();
  }

  /** Settles when the release is committed, or has failed. */
  async releaseAll(owner: string): Promise<void> {
    if (this.#window === undefined && this.#deferred.size < DEFERRED_RELEASES) {
      this.#deferred.add(() => this.#window?.releaseAll(owner));
    }
    const window = this.#current();
    if (window === undefined) return;
    const before = window.version;
    window.releaseAll(owner, this.#context.nowMs(), this.#context.ports.clock.wallMs());
    if (window.version !== before) await this.#commit(window);
  }

  tick(nowMs: number, stallMs: number): void {
    const window = this.#window;
    if (window === undefined || this.#ended !== undefined) return;
    if (window.nextDeadlineMs <= nowMs) {
      this.#current()?.expire(nowMs, this.#context.ports.clock.wallMs());
      this.#wake.schedule();
    }
    if (stallMs > 0) window.shortenDelays(stallMs);
    if (window.nextDueMs <= nowMs) {
      window.endDelays(nowMs);
      this.#wake.schedule();
    }
    if (this.#offers.nextDeadlineMs <= nowMs) {
      this.#offers.expire(nowMs);
      this.#wake.schedule();
    }
    if (this.#locksDueMs <= nowMs) {
      this.#locksDueMs = Infinity;
      window.touch();
    }
    // The acknowledgement stays in the window and is written again: it may be stored already.
    while ((this.#commits[0]?.deadlineMs ?? Infinity) <= nowMs) {
      this.#commits.shift()?.resolve(TIMED_OUT);
    }
    this.changed();
  }

  /** Starts the write and the timer that a change of the window needs. */
  changed(): void {
    const window = this.#window;
    if (window === undefined || this.#ended !== undefined) return;
    const hasNewLocks =
      this.#lockingBrokerEpoch !== undefined && window.locksVersion > this.#writtenLocksVersion;
    if (hasNewLocks && this.#locksDueMs === Infinity) {
      this.#locksDueMs = this.#context.nowMs() + UNSTORED_LOCK_MS;
    }
    this.#context.requestTick(
      Math.min(
        window.nextDeadlineMs,
        window.nextDueMs,
        this.#commits[0]?.deadlineMs ?? Infinity,
        this.#offers.nextDeadlineMs,
        this.#locksDueMs,
      ),
    );
    this.#startWrite(window);
  }

  /** Whether unhurried acknowledgements are all that is not committed. */
  #isUnhurried({ version }: ShareWindow): boolean {
    return version - this.#committedVersion === this.#unhurriedCount;
  }

  #startWrite(window: ShareWindow): void {
    if (!this.#isUnhurried(window)) this.#hurry?.();
    if (this.#isWriting || window.version === this.#committedVersion) return;
    this.#isWriting = true;
    this.#run(this.#write(window));
  }

  onWatermark(): void {
    if (this.waiting.size > 0) this.#wake.schedule();
  }

  onLeaderGone(): void {
    const { topic, partition } = this.leader.name;
    this.end({
      code: "NOT_LEADER_OR_FOLLOWER",
      message: `the leader of ${topic}-${partition} has changed`,
    });
  }

  /** Acknowledgements that wait still get their write. Only a handover is retried. */
  end(error: ItemError): void {
    if (this.#ended !== undefined) return;
    this.#ended = error;
    this.#watch.close();
    this.leader.removeReader(this);
    this.pages.drop();
    this.#wake.schedule();
    this.#lastSequence = this.#context.nextSequence();
    this.#runDeferred();
    if (!FINAL_ERRORS.has(error.code)) this.#handOver();
  }

  /** Stores every lock, and lets the next leader begin. */
  #handOver(): void {
    const window = this.#window;
    if (window === undefined || this.#lockingBrokerEpoch === undefined) return;
    this.#lockingBrokerEpoch = undefined;
    this.#handoverUntilMs = this.#context.nowMs() + COMMIT_TIMEOUT_MS;
    if (window.lockedCount + this.#commits.length > 0) this.#context.handingOver.add(this);
    window.touch();
    this.#startWrite(window);
  }

  #runDeferred(): void {
    for (const call of this.#deferred) call();
    this.#deferred.clear();
  }

  #readyCount(claim?: Claim): number {
    const { isolationLevel } = this.#context.settingsOf(this.#groupId);
    const count = this.deliverable()?.readyCount(this.pages.endOffset(isolationLevel), claim) ?? 0;
    this.changed();
    return count;
  }

  #snapshot(window: ShareWindow): SharePartitionState {
    this.#writtenLocksVersion = window.locksVersion;
    this.#locksDueMs = Infinity;
    this.#unhurriedCount = 0;
    this.#watch.log();
    const { losses } = this.#watch;
    const receipts = this.#receipts.stored(this.#commits.length);
    return {
      lockingBrokerEpoch: this.#lockingBrokerEpoch,
      receipts,
      losses,
      ...window.stored(),
    };
  }

  #isReadOnly(): boolean {
    return isReadOnly(this.#context.image(), this.leader.name.topicId);
  }

  #current(): ShareWindow | undefined {
    if (this.#window === undefined || this.#ended !== undefined) return undefined;
    this.#window.settings = this.#context.settingsOf(this.#groupId);
    return this.#window;
  }

  #commit({ version }: ShareWindow): Promise<ItemError | undefined> {
    return new Promise((resolve) => {
      this.#commits.push({
        version,
        deadlineMs: this.#context.nowMs() + COMMIT_TIMEOUT_MS,
        resolve,
      });
      this.changed();
      this.onWatermark();
    });
  }

  #request(): ShareStateRequest {
    const { name, leaderEpoch } = this.leader;
    const { topicId, partition } = name;
    const sequence = this.#lastSequence ?? this.#context.nextSequence();
    return { groupId: this.#groupId, topicId, partition, leaderEpoch, sequence };
  }

  #lastLoss(): Pick<ShareStateRequest, "epochsToLoss"> {
    const { log, name, unifiedLog } = this.leader;
    const epoch = this.#context.image().topics.get(name.topicId)?.partitions[
      name.partition
    ]?.lossEpoch;
    if (epoch === undefined) return {};
    // The partition remembers only its last loss, and these may have been losses too.
    const earlier = log.epochs.starts
      .filter((one) => one.epoch < epoch)
      .slice(-EARLIER_EPOCHS_COUNT);
    return { epochsToLoss: [...earlier, { epoch, startOffset: unifiedLog.epochStart(epoch) }] };
  }

  async #load(ifStarted: boolean): Promise<void> {
    const { settingsOf, count } = this.#context;
    for (let failures = 0; this.#ended === undefined; await this.#backOff(failures++)) {
      // A copier writes a mirror's state. A demoted topic still takes the outcomes of running jobs.
      if (this.#isReadOnly() && mirrorOf(this.#context.image(), this.leader.name.topicId)?.source)
        continue;
      const { error, state, stateEpoch } = await readState(this.#context, () => ({
        ifStarted,
        ...this.#lastLoss(),
        ...this.#request(),
      }));
      this.#watch.attempted("state", error?.message);
      if (error !== undefined) {
        if (FINAL_ERRORS.has(error.code)) return this.end(error);
        continue;
      }
      const isNew = state.startOffset === NONE;
      const startOffset = isNew
        ? await this.#firstOffset()
            .then((offset) => this.#withCopiedJobs(offset))
            .catch(() => undefined)
        : state.startOffset;
      if (startOffset === undefined) continue;
      const { logEndOffset } = this.leader.log;
      const window = new ShareWindow(
        { ...state, startOffset },
        logEndOffset,
        settingsOf(this.#groupId),
        (event, recordsCount) => {
          if (event !== "renewed") this.#watch.progressed(event);
          count(this.#groupId, event, recordsCount);
        },
        { monotonicMs: this.#context.nowMs(), wallMs: this.#context.ports.clock.wallMs() },
      );
      // A new leader would choose a later start, and skip the records that were delivered from this one.
      if (isNew) window.touch();
      this.#window = window;
      this.#watch.loaded(window, state);
      this.#stateEpoch = stateEpoch;
      this.#confirmedAtMs = this.#context.ports.clock.monotonicMs();
      this.#requiredVersion = window.version;
      // A later leader must know how far the log had been compacted when the group began.
      if (ifStarted && state.losses === undefined) window.touch();
      this.#receipts = new Receipts(state.receipts);
      this.#runDeferred();
      this.changed();
      this.#startLetters(window);
      this.#wake.schedule();
      return;
    }
  }

  /** Undefined while the high watermark may be below that of the previous leader. */
  async #firstOffset(): Promise<Offset | undefined> {
    const { autoOffsetReset, isolationLevel } = this.#context.settingsOf(this.#groupId);
    const { unifiedLog, settled } = this.leader;
    if (autoOffsetReset === "earliest") return unifiedLog.logStartOffset;
    if (!settled) return undefined;
    const endOffset = this.pages.endOffset(isolationLevel);
    if (autoOffsetReset === "latest") return endOffset;
    const sinceMs = Math.max(0, Math.floor((await this.#startTimeMs()) - autoOffsetReset));
    return (await unifiedLog.offsetForTimestamp(sinceMs, endOffset))?.offset ?? endOffset;
  }

  /** An unconfirmed clock may be ahead and skip jobs, so it counts only up to the newest record. */
  async #startTimeMs(): Promise<number> {
    const { clock } = this.#context.ports;
    if (!clock.isUnconfirmed) return clock.wallMs();
    const newest = await this.leader.unifiedLog.offsetOfMaxTimestamp(this.leader.highWatermark);
    return Math.min(clock.wallMs(), newest?.timestamp ?? Infinity);
  }

  /** A queue whose position a failover has lost looks like a new one, and must not skip its jobs. */
  async #withCopiedJobs(offset: Offset | undefined): Promise<Offset | undefined> {
    const { logger } = this.#context.ports;
    const { name, unifiedLog } = this.leader;
    const nowMs = await this.#startTimeMs();
    const start = failoverStart(mirrorOf(this.#context.image(), name.topicId), nowMs);
    if (offset === undefined || start === undefined || offset <= unifiedLog.logStartOffset)
      return offset;
    const startOffset =
      start === "earliest"
        ? unifiedLog.logStartOffset
        : ((await unifiedLog.offsetForTimestamp(start, offset))?.offset ?? offset);
    const fields = {
      groupId: this.#groupId,
      topic: name.topic,
      partition: name.partition,
      startOffset,
    };
    logger.warn(
      "a queue has no position after a failover, and starts with the last copied jobs",
      fields,
    );
    return startOffset;
  }

  /** Changes that arrive during a write share the next one. */
  async #write(window: ShareWindow): Promise<void> {
    let failures = 0;
    while (window.version > this.#committedVersion) {
      if (this.#isUnhurried(window)) {
        await new Promise<void>((resolve) => {
          this.#hurry = resolve;
          void this.#context.nextSharedWrite().then(resolve);
        });
        this.#hurry = undefined;
      }
      const { version } = window;
      const request = {
        ...this.#request(),
        stateEpoch: this.#stateEpoch,
        state: this.#snapshot(window),
      };
      const { error } = await this.#context.store.write(request);
      this.#watch.attempted("state", error?.message);
      if (error === undefined) {
        failures = 0;
        this.#onCommitted(window, version);
        const pauseMs = Math.ceil((request.state.ranges.length - UNPACED_RANGES) / RANGES_PER_MS);
        if (pauseMs > 0) await this.#context.ports.timers.sleep(pauseMs);
        continue;
      }
      const isFinal = FINAL_ERRORS.has(error.code);
      if (isFinal) this.end(error);
      const mayHandOver = !isFinal && this.#context.nowMs() < this.#handoverUntilMs;
      if (this.#ended !== undefined && !mayHandOver) break;
      // More deliveries would only add acknowledgements that cannot be stored.
      this.#requiredVersion = Math.max(this.#requiredVersion, version);
      await this.#backOff(failures++);
    }
    this.#isWriting = false;
    this.#context.handingOver.delete(this);
    assert(
      this.#ended !== undefined || this.#commits.length === 0,
      "an acknowledgement succeeds only once it is stored",
    );
    for (const { resolve } of this.#commits.splice(0)) resolve(this.#ended);
  }

  #onCommitted(window: ShareWindow, version: number): void {
    assert(version > this.#committedVersion, "the states of a window are committed in order");
    if (this.#committedVersion < this.#requiredVersion) this.#wake.schedule();
    this.#committedVersion = version;
    this.#confirmedAtMs = this.#context.ports.clock.monotonicMs();
    for (const commit of this.#commits) if (commit.version <= version) commit.resolve(undefined);
    this.#commits = this.#commits.filter((commit) => commit.version > version);
    this.#startLetters(window);
  }

  #startLetters(window: ShareWindow): void {
    if (this.#isWritingLetters || window.archivingCount === 0) return;
    this.#isWritingLetters = true;
    this.#run(this.#writeLetters(window));
  }

  async #writeLetters(window: ShareWindow): Promise<void> {
    const { ports, settingsOf, count } = this.#context;
    let failures = 0;
    while (this.#ended === undefined) {
      const dead = window.deadRanges(this.#committedVersion);
      if (dead.length === 0 || this.#isReadOnly()) break;
      const settings = settingsOf(this.#groupId);
      try {
        const spans = await this.#deadLetters.write(dead, settings);
        for (const { first, last } of spans)
          count(this.#groupId, "dead_lettered", last - first + 1);
        // Writes after the end share one sequence number, so they must all have the same state.
        if (this.#ended !== undefined) break;
        window.archive(spans);
        this.#watch.attempted("letters", undefined);
        failures = 0;
        this.changed();
        this.onWatermark();
      } catch (thrown) {
        if (thrown instanceof AssertionError) throw thrown;
        this.#watch.attempted("letters", toOttlaError(thrown).message);
        // The first failures are usually a leader change.
        if (failures % 30 === 5) {
          const { topic, partition } = this.leader.name;
          const { deadLetterTopic } = settings;
          const fields = { groupId: this.#groupId, topic, partition, deadLetterTopic };
          ports.logger.warn("cannot write dead letters; retrying", {
            ...fields,
            reason: toOttlaError(thrown).message,
          });
        }
        await this.#backOff(failures++, DEAD_LETTER_BACKOFF);
      }
    }
    this.#isWritingLetters = false;
  }

  #backOff(failures: number, limits = BACKOFF): Promise<void> {
    return this.#context.ports.timers.sleep(exponentialBackoffMs(limits, failures));
  }

  #run(task: Promise<void>): void {
    task.catch((error: unknown) => this.#context.ports.fatal("a share partition failed", error));
  }
}

export function notHeld(offset: Offset): ItemError {
  const message = `the member does not hold offset ${offset}: its lock expired, the leader changed, or it was acknowledged before`;
  return { code: "INVALID_RECORD_STATE", message };
}
