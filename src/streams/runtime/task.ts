/**
 * One partition number of a subtopology. A task starts from the group's committed offsets and the
 * changelogs. It starts in the same way after an abort, an unknown outcome or a storage error.
 */

import { abortable } from "../../client/abort.ts";
import type { CommitOffsetMessage } from "../../client/cluster/messages.ts";
import type { PartitionState } from "../../client/consumer/core/partition-state.ts";
import { type GroupFeed, hasUntaken } from "../../client/consumer/partition-feed.ts";
import type { Output } from "../../client/consumer/transaction-loop.ts";
import { assert } from "../../core/base/assert.ts";
import { OttlaError, toOttlaError } from "../../core/model/errors.ts";
import { NONE } from "../../core/model/ids.ts";
import { BatchSize } from "../core/batch-size.ts";
import { hasProcessedFrom, heldBytesOf } from "../core/time/repartition-input.ts";
import { decodeNote } from "../core/time/stamps.ts";
import type {
  BatchResult,
  InputRecord,
  Processor,
  ProcessorOptions,
  StateReader,
  Subtopology,
} from "../plan.ts";
import { isStateless, timeNoteOf, withInputNotes } from "./core/commit-notes.ts";
import type { Committed } from "./core/continuity.ts";
import { startNote, withoutStarts } from "./core/starts.ts";
import { UpstreamMarks } from "./core/upstream-marks.ts";
import type { NewestTimes } from "./newest-times.ts";
import type { Settings } from "./options.ts";
import type { RecordKeeper } from "./record-keeper.ts";
import type { RecordLimits } from "./record-limits.ts";
import { sharedController } from "./signals.ts";
import { restoreTask } from "./state/restore-task.ts";
import type { StateParts, TaskState } from "./state/task-state.ts";
import type { TaskStatus } from "./status.ts";
import type { TimeWarnings } from "./time-warnings.ts";
import type { WarmUp } from "./warm-ups.ts";

/** An input's queue is refilled only when it is empty, so the feed's limit in bytes bounds it too. */
const QUEUE_RECORDS = 2_000;
/** A replaced leader or a newer owner of the task can make an offset seem out of range for a while. */
const DOUBT_ATTEMPTS = 10;
const DOUBT_RETRY_MS = 1_000;
const LEAD_PAUSE_MS = 2_000;
/** A quiet task's event time, in its status and its commits, can be this old. */
const DEFER_TIME_MS = 1_000;
/** A task without work is asked again after this long, because pauses end without any event. */
const REST_MS = 250;

export interface TaskParts extends StateParts, Pick<ProcessorOptions, "readGlobal" | "tasksOf"> {
  readonly feed: GroupFeed;
  readonly settings: Settings;
  readonly subtopologies: readonly Subtopology[];
  readonly newState: (subtopology: Subtopology, partition: number) => TaskState;
  readonly warnings: TimeWarnings;
  readonly keeper: RecordKeeper;
  readonly newest: NewestTimes;
  readonly limits: RecordLimits;
  /** By task name. A slow batch can cost the instance its tasks, and must be smaller when they return. */
  readonly batchSizes: Map<string, BatchSize>;
  /** Whether every task of the application is running in this instance. */
  readonly runsAll: () => boolean;
  /** A task has started, a transaction has committed, or a watermark has advanced without one. */
  readonly onProgress: () => void;
  /** Stops the application. */
  readonly fail: (error: unknown) => void;
}

export class Task {
  readonly subtopology: Subtopology;
  readonly partition: number;
  readonly inputs: readonly PartitionState[];
  readonly batchSize: BatchSize;
  /** For each topic in `Subtopology.writers`. */
  readonly marks = new Map<string, UpstreamMarks>();
  /** The inputs' offsets as of the last commit, while the task is running. `shareTime` renews their notes. */
  committed: readonly Committed[] = [];
  /** What the open transaction commits, once `sendChanges` has resolved. */
  commits: readonly CommitOffsetMessage[] = [];
  readonly #parts: TaskParts;
  readonly #state: TaskState;
  readonly #closing = sharedController();
  /** For each input, the offset of the first record that is not processed. */
  readonly #offsets = new Map<string, number>();
  /** What `#offsets` and the inputs' notes were after the last batch, or at the start. */
  readonly #noted = new Map<string, { offset: number; note: string }>();
  /** Records that were taken from the feed, and wait for a slow `timestamp` or for a mark. */
  readonly #untimed = new Map<string, readonly InputRecord[]>();
  /** Since when each input's first unprocessed record has been the same. A held result goes by its timestamp. */
  readonly #waits = new Map<string, { offset: number; sinceMs: number }>();
  /** The inputs that have no offset in the group, and must commit their starts. */
  readonly #unstarted = new Set<string>();
  /** The starts that the last `fill` has found, if it has found no other work. */
  #starts: readonly CommitOffsetMessage[] = [];
  /** Whether the open transaction has more of this task than its starts. */
  #hasBatch = false;
  /** Undefined while the task restores, and once it is closed. */
  #processor: Processor | undefined;
  #starting: Promise<void> = Promise.resolve();
  /** The write of the last commit's rows. The next transaction's batches run meanwhile. */
  #storing: Promise<void> = Promise.resolve();
  #doubts = 0;
  #hasRecordedGaps = false;
  /** Whether more than time has changed since the last commit, or the task has yet to make one. */
  #hasProgress = true;
  /** Set if watermarks have advanced since the last batch. Once shared, this instance's readers have them. */
  #passedTime: "unshared" | "shared" | undefined;
  /** Set while the last `fill` has found no work. */
  #rest: { readonly untilMs: number; readonly offsetsSum: number } | undefined;

  constructor(
    parts: TaskParts,
    subtopology: Subtopology,
    partition: number,
    inputs: readonly PartitionState[],
    warmUp?: WarmUp,
  ) {
    this.#parts = parts;
    this.subtopology = subtopology;
    this.partition = partition;
    this.inputs = inputs;
    this.batchSize =
      parts.batchSizes.get(this.name) ?? new BatchSize(parts.settings.transactionTimeoutMs);
    parts.batchSizes.set(this.name, this.batchSize);
    this.#state = warmUp?.state ?? parts.newState(subtopology, partition);
    if (warmUp !== undefined) this.#storing = warmUp.stop();
  }

  get name(): string {
    return this.inputs.map(({ partition, topic }) => `${topic}-${partition}`).join(", ");
  }

  get processor(): Processor | undefined {
    return this.#processor;
  }

  /** The time up to which the task has processed its input. */
  get positionMs(): number {
    return Math.max(
      ...this.inputs.map(({ topic }) => this.#processor?.inputs.positionMs(topic) ?? -1),
    );
  }

  get isRunning(): boolean {
    return this.#processor !== undefined && !this.#state.hasFailed;
  }

  get mayProcess(): boolean {
    return this.isRunning && !this.inputs.some(({ failed, held }) => failed || held);
  }

  /** Whether the task has to start again, once it is in no transaction. */
  get isBroken(): boolean {
    if (this.#processor === undefined) return false;
    return this.#state.hasFailed || this.inputs.some(({ failed }) => failed);
  }

  /** The most records that another instance would have to restore. */
  get changelogRecords(): number {
    return this.#state.changelogRecords;
  }

  get changedBytes(): number {
    return this.#processor?.changedBytes ?? 0;
  }

  /** Drops all uncommitted work, and restores in the background. */
  start(): void {
    const { fail, feed } = this.#parts;
    const { signal } = this.#closing;
    if (signal.aborted) return;
    this.#processor = undefined;
    for (const input of this.inputs) feed.pause(input);
    this.#starting = this.#start(signal).catch((thrown: unknown) => {
      if (!signal.aborted) fail(thrown);
    });
  }

  /**
   * Queues fetched records. Returns whether there is anything to process or to commit. With
   * `runsAll`, no other instance reads the watermarks, so they alone need no commit.
   */
  async fill(runsAll: boolean): Promise<boolean> {
    // Set first, so that a `wake` during the call is not lost.
    this.#rest = { untilMs: this.#parts.clients.nowMs() + REST_MS, offsetsSum: this.#offsetsSum() };
    const hasWork = await this.#fill(runsAll);
    if (hasWork || !this.mayProcess || this.#untimed.size > 0) this.wake();
    return hasWork;
  }

  /** Whether `fill` can be skipped, because nothing has reached the task since it had no work. */
  isResting(nowMs: number): boolean {
    const rest = this.#rest;
    if (rest === undefined || nowMs >= rest.untilMs) return false;
    return (
      rest.offsetsSum === this.#offsetsSum() &&
      !this.inputs.some(({ readyBytes }) => readyBytes > 0)
    );
  }

  /** Reports a change that no fetch shows, such as a mark or an idle input. */
  wake(): void {
    this.#rest = undefined;
  }

  /** Grows when a fetch moves any input's position or end. */
  #offsetsSum(): number {
    return this.inputs.reduce(
      (sum, input) => sum + (input.position ?? -1) + input.lastStableOffset,
      0,
    );
  }

  async #fill(runsAll: boolean): Promise<boolean> {
    const processor = this.#processor;
    if (processor === undefined) return false;
    this.#starts = [];
    for (const input of this.inputs) {
      await this.#fillInput(input, processor);
      const { topic } = input;
      const watermarks = this.marks.get(topic)?.take(this.#unqueuedOffset(input) ?? -1);
      if (watermarks !== undefined) processor.inputs.advance(topic, watermarks);
    }
    this.#watchWait(processor);
    if (!this.mayProcess) return false;
    if (this.inputs.every(({ lastStableOffset }) => lastStableOffset >= 0)) this.#doubts = 0;
    // An offset left before a marker would seem to have lost records once that marker expires.
    // Readers of the output would also take the task to be behind, even if it never had a record.
    const hasMoved = (input: PartitionState): boolean =>
      (this.#offsetOf(input) ?? 0) >
      (this.#offsets.get(input.topic) ?? (this.hasUnqueued(input) ? Infinity : 0));
    if (processor.passTime()) this.#passedTime = "unshared";
    if (this.#passedTime && (!runsAll || this.committed.length < this.inputs.length)) return true;
    if (processor.hasWork || this.inputs.some(hasMoved)) return true;
    if (this.#unstarted.size === 0) return false;
    this.#starts = this.#knownStarts();
    return this.#starts.length > 0;
  }

  #knownStarts(): CommitOffsetMessage[] {
    return this.inputs.flatMap((input) => {
      const { partition, topic, topicId } = input;
      const offset = this.#offsetOf(input);
      if (offset === undefined || !this.#unstarted.has(topic)) return [];
      return [
        { topic, topicId, partition, offset, leaderEpoch: NONE, metadata: startNote(offset) },
      ];
    });
  }

  /**
   * Gives new watermarks to this instance's readers, and returns whether there were any. Call it only
   * between transactions, when every record that the task has written is committed.
   */
  shareTime(): boolean {
    if (!this.mayProcess) return false;
    const processor = this.#running();
    const hasPassed = this.#rest === undefined && processor.passTime();
    if (!hasPassed && this.#passedTime !== "unshared") return false;
    assert(processor.changedBytes === 0, "watermarks are shared only with all rows committed");
    this.committed = this.committed.map((each) => ({
      ...each,
      metadata: this.#metadata(processor.inputs.note(each.topic, each.offset), each.offset),
    }));
    this.#passedTime = "shared";
    return true;
  }

  /** The inputs whose fetched records cannot be queued until another input has been fetched. */
  blockedInputs(): PartitionState[] {
    const processor = this.#processor;
    if (processor === undefined || processor.hasWork) return [];
    const blocked = this.inputs.filter(({ topic }) => processor.inputs.wanted(topic) === undefined);
    // The task may only be waiting for its turn to queue records that it has fetched.
    const mayFill = (input: PartitionState): boolean =>
      input.readyBytes > 0 && !blocked.includes(input) && !this.#untimed.has(input.topic);
    return this.inputs.some(mayFill) ? [] : blocked;
  }

  /** Whether the input has, or may have, records that the processor has not been given. */
  hasUnqueued(input: PartitionState): boolean {
    return this.#untimed.has(input.topic) || hasUntaken(input);
  }

  /** Runs one batch, if there is one. */
  async process(signal: AbortSignal): Promise<BatchResult | undefined> {
    const processor = this.#running();
    if (this.#starts.length > 0 && !processor.hasWork) return void this.#takeStarts();
    this.#hasBatch = true;
    const result = processor.hasWork
      ? await abortable(processor.process(signal), signal)
      : undefined;
    this.#passedTime = undefined;
    this.wake();
    for (const input of this.inputs) {
      const offset = this.#offsetOf(input);
      if (offset === undefined) continue;
      this.#unstarted.delete(input.topic);
      if (result?.processed || offset !== this.#offsets.get(input.topic)) this.#hasProgress = true;
      this.#offsets.set(input.topic, offset);
      this.#noted.set(input.topic, { offset, note: processor.inputs.note(input.topic, offset) });
    }
    return result;
  }

  #takeStarts(): void {
    for (const { topic } of this.#starts) this.#unstarted.delete(topic);
    this.commits = [...this.commits, ...this.#starts];
    this.#starts = [];
  }

  describeBatch(): string {
    return this.#processor?.describeBatch() ?? "its input";
  }

  /** Resolves when the last commit's rows are on disk, or their write has failed. */
  get storing(): Promise<void> {
    return this.#storing;
  }

  /** Call it after `storing`. It gives the changes to the producer before it first waits. */
  async sendChanges(output: Output): Promise<void> {
    if (!this.#hasBatch) return;
    const changes = this.#running().takeChanges();
    this.#hasProgress ||= changes.length > 0;
    await this.#state.send(changes, output);
    const commits = this.#commits();
    this.commits = [...this.commits.filter(({ topic }) => !this.#offsets.has(topic)), ...commits];
    // Time passes in every task for each record of any task. The ledger can do without that.
    if (this.#hasProgress) this.#parts.topics.recordCommits(commits, output);
  }

  /** The position is not committed, because it is after the records that wait in the queues. */
  #commits(): CommitOffsetMessage[] {
    return this.inputs.flatMap((input) => {
      const { partition, topic, topicId } = input;
      const offset = this.#offsets.get(topic);
      if (offset === undefined) return [];
      const metadata = this.#metadata(this.#noted.get(topic)?.note ?? "", offset);
      const leaderEpoch = input.epochOfCommit(offset);
      return [{ topic, topicId, partition, offset, leaderEpoch, metadata }];
    });
  }

  #metadata(time: string, offset: number): string {
    const { inputs, openSteps: open } = this.#running();
    const { outputs } = this.subtopology;
    const hasWaitingRecords =
      inputs.held.length > 0 || hasProcessedFrom(decodeNote(time).saved, offset);
    const notes = { time, offset, hasWaitingRecords, open, outputs };
    return withInputNotes(this.#state.notes(), notes);
  }

  onCommitted(): void {
    const processor = this.#processor;
    const { commits } = this;
    this.commits = [];
    if (processor === undefined || !this.#hasBatch) return;
    this.#hasBatch = false;
    this.committed = withoutStarts(commits);
    this.#hasProgress = false;
    this.#parts.feed.group.offsets.onCommitted(
      this.inputs.flatMap((state) => {
        const end = this.#offsets.get(state.topic);
        return end === undefined ? [] : [{ state, end }];
      }),
    );
    this.#storing = this.#state.storeSent().then(() => processor.changesStored());
  }

  /** Reads committed state. Returns undefined unless the task was running throughout. */
  async read<Result>(call: (state: StateReader) => Promise<Result>): Promise<Result | undefined> {
    const processor = this.#processor;
    const isSame = (): boolean => this.isRunning && this.#processor === processor;
    await this.#storing;
    try {
      const result = isSame() ? await call(this.#state) : undefined;
      return isSame() ? result : undefined;
    } catch (thrown) {
      if (isSame()) throw thrown;
      return undefined;
    }
  }

  lagOf(input: PartitionState): number | null {
    const { lastStableOffset: end } = input;
    const offset = this.isRunning
      ? (this.#heldOffset(input.topic) ?? this.#offsetOf(input))
      : undefined;
    return offset === undefined || end < 0
      ? null
      : Math.max(this.#heldResult(input.topic) ? 1 : 0, end - offset);
  }

  status(): TaskStatus {
    return {
      partition: this.partition,
      state: this.isRunning ? "running" : "restoring",
      inputs: this.inputs.map((input) => ({ topic: input.topic, lag: this.lagOf(input) })),
      eventTimesMs: Object.fromEntries(
        this.inputs
          .map(({ topic }) => [topic, this.#processor?.inputs.positionMs(topic) ?? -1] as const)
          .filter(([, timeMs]) => timeMs >= 0),
      ),
      waitingFor: this.#processor?.inputs.awaited ?? null,
      restoreLag: this.#state.remaining,
    };
  }

  async close(): Promise<void> {
    this.#closing.abort();
    this.#processor = undefined;
    for (const input of this.inputs) this.#parts.feed.pause(input);
    await this.#starting;
    await this.#storing;
    await this.#state.close();
  }

  #offsetOf(input: PartitionState): number | undefined {
    return this.#processor?.inputs.pendingOffset(input.topic) ?? this.#unqueuedOffset(input);
  }

  /** A held record is committed, but its results are still to come. */
  #heldOffset(topic: string): number | undefined {
    const held = this.#processor?.inputs.held.filter((record) => record.topic === topic) ?? [];
    return held.length === 0 ? undefined : Math.min(...held.map(({ offset }) => offset));
  }

  /** A held result of a window or timer has no input of its own, so it counts for the first. */
  #heldResult(topic: string): InputRecord | undefined {
    if (topic !== this.inputs[0]!.topic) return undefined;
    return this.#processor?.inputs.held.find((record) => record.topic === "");
  }

  #unqueuedOffset({ position, topic }: PartitionState): number | undefined {
    return this.#untimed.get(topic)?.[0]?.offset ?? position;
  }

  async #fillInput(input: PartitionState, processor: Processor): Promise<void> {
    const { feed } = this.#parts;
    const { inputs } = processor;
    const { topic } = input;
    while (this.isRunning && this.#processor === processor && !input.failed) {
      const from = inputs.wanted(topic);
      if (from === undefined) return;
      if (from !== "next") {
        feed.seek(input, from);
        inputs.seek(topic, from);
        this.#untimed.delete(topic);
      }
      if (input.paused) feed.resume(input);
      const untimed = this.#untimed.get(topic);
      const marks = this.marks.get(topic);
      if (untimed !== undefined) {
        if (marks === undefined) return await this.#add(processor, topic, untimed);
        const count = untimed.findLastIndex(({ offset }) => offset < (marks.latest?.end ?? 0)) + 1;
        if (count === 0) return;
        if (count === untimed.length) this.#untimed.delete(topic);
        else this.#untimed.set(topic, untimed.slice(count));
        await inputs.add(topic, untimed.slice(0, count));
        continue;
      }
      if (input.readyBytes === 0) return;
      const records = await feed.take(input, QUEUE_RECORDS);
      if (records[0] === undefined) continue;
      if (!this.#offsets.has(topic)) this.#offsets.set(topic, records[0].offset);
      if (marks === undefined) await this.#add(processor, topic, records);
      else if (this.#processor === processor) this.#untimed.set(topic, records);
    }
  }

  async #add(processor: Processor, topic: string, records: readonly InputRecord[]): Promise<void> {
    if (this.#processor !== processor) return;
    const isFirstSlice = !this.#untimed.has(topic);
    this.#untimed.set(topic, records);
    try {
      const count = await processor.inputs.add(topic, records);
      if (this.#processor !== processor) return;
      if (count === records.length) return void this.#untimed.delete(topic);
      this.#untimed.set(topic, records.slice(count));
      // Idle inputs would otherwise give way one slice at a time.
      if (isFirstSlice) await processor.inputs.preview(topic, records.slice(-1));
      await this.#parts.clients.environment.timers.yield();
    } catch (thrown) {
      if (this.#processor === processor) throw thrown;
    }
  }

  #watchWait({ inputs }: Processor): void {
    const { clients, settings, warnings } = this.#parts;
    const nowMs = clients.nowMs();
    for (const { topic } of this.inputs) {
      const offset =
        this.#heldOffset(topic) ??
        this.#heldResult(topic)?.timestamp ??
        inputs.pendingOffset(topic);
      const wait = this.#waits.get(topic);
      if (offset === undefined) this.#waits.delete(topic);
      else if (wait?.offset !== offset) this.#waits.set(topic, { offset, sinceMs: nowMs });
      else if (nowMs - wait.sinceMs > 2 * settings.idleAfterMs && inputs.awaited) {
        warnings.onWaiting(`${topic}-${this.partition}`, inputs.awaited, nowMs - wait.sinceMs);
      }
    }
  }

  #running(): Processor {
    if (this.isRunning) return this.#processor as Processor;
    throw new OttlaError("CLOSED", `the task of ${this.name} has stopped`);
  }

  async #start(signal: AbortSignal): Promise<void> {
    const { clients, feed, readGlobal, settings } = this.#parts;
    await this.#storing;
    const failure = this.inputs.find(({ failed }) => failed)?.lastError;
    if (failure !== undefined) await this.#doubt(explained(failure), signal);
    for (;;) {
      try {
        await clients.retrying(signal, () => clients.checkedClock.prepare(signal));
        await clients.retrying(signal, () => this.#restore(signal));
        break;
      } catch (thrown) {
        await this.#doubt(toOttlaError(thrown), signal);
      }
    }
    if (signal.aborted) return;
    for (const topic of this.subtopology.writers.keys()) this.marks.set(topic, new UpstreamMarks());
    this.#processor = this.subtopology.createProcessor({
      partition: this.partition,
      tasksOf: this.#parts.tasksOf,
      writersOf: (topic) => this.marks.get(topic)?.latest?.watermarks.length,
      committed: this.#noted,
      newestMs: (topic, newestOf) => this.#parts.newest.of(topic, newestOf, signal),
      replayed: this.#parts.topics.passes.judge(this.partition, signal),
      heldBytes: heldBytesOf(
        feed.driver.core.states().filter(({ topic }) => topic.endsWith("-repartition")).length,
      ),
      leadPauseMs: LEAD_PAUSE_MS,
      deferTimeMs: DEFER_TIME_MS,
      state: this.#state,
      readGlobal,
      batchSize: this.batchSize,
      limitOf: (topic) => this.#parts.limits.of(topic),
      hasUnfetched: (topic) =>
        this.inputs.some((input) => input.topic === topic && this.hasUnqueued(input)),
      addLimit: { timeoutMs: 2 * settings.transactionTimeoutMs, signal },
      alert: (code, fields, message) => clients.alertOnce(code, fields, message),
      collectsFailures: settings.deadLetterTopic !== undefined,
      clock: clients.checkedClock,
      timers: clients.environment.timers,
    });
    this.wake();
    this.#parts.onProgress();
    feed.change.notify();
  }

  /** Waits before another attempt, or throws the error if it is final. */
  async #doubt(err: OttlaError, signal: AbortSignal): Promise<void> {
    const { clients } = this.#parts;
    const mayPass = err.code === "OFFSET_OUT_OF_RANGE" || err.retriable;
    if (!mayPass || ++this.#doubts > DOUBT_ATTEMPTS) throw err;
    clients.warn({ task: this.name, err }, "restarting a task");
    await clients.environment.timers.sleep(DOUBT_RETRY_MS, signal);
  }

  async #restore(signal: AbortSignal): Promise<void> {
    const { feed, topics } = this.#parts;
    const committed = await restoreTask(this.#parts, this, this.#state, signal);
    // No other version has run a task that only restarts. One that is warming up has missed nothing yet.
    if (!this.#hasRecordedGaps) await abortable(topics.recordGaps(committed), signal);
    this.#hasRecordedGaps = true;
    const { memberId } = feed.group.core.member;
    await abortable(topics.beginPasses({ inputs: committed, memberId, signal }), signal);
    this.committed = committed.filter(({ offset }) => offset >= 0);
    this.#hasProgress = true;
    this.#passedTime = undefined;
    this.#offsets.clear();
    this.#noted.clear();
    this.#waits.clear();
    this.#untimed.clear();
    this.#unstarted.clear();
    this.#starts = [];
    this.commits = [];
    this.#hasBatch = false;
    for (const [at, input] of this.inputs.entries()) {
      const { from, isNew, leaderEpoch, metadata, offset } = committed[at]!;
      // A repartition topic has no retention, and `restoreTask` has checked its start.
      if (isNew && !topics.isInternal(input.topic)) this.#unstarted.add(input.topic);
      if (offset >= 0) {
        this.#offsets.set(input.topic, offset);
        // No ledger tells whether another input was rewound for the first stores, so their time starts anew.
        const startsAnew = this.#parts.topics.hasInternalTopics && isStateless(metadata);
        this.#noted.set(input.topic, { offset, note: startsAnew ? "" : timeNoteOf(metadata) });
      }
      feed.seek(input, from ?? "beginning", leaderEpoch);
    }
  }
}

function explained(cause: OttlaError): OttlaError {
  if (cause.code !== "OFFSET_OUT_OF_RANGE") return cause;
  const message = `input has expired or was deleted before it was processed: ${cause.message}; reset the group's offsets to continue without it`;
  return new OttlaError(cause.code, message, { cause });
}
