/** A task's input queues and clocks, and the progress that it passes on. */

import { HeldInput } from "../core/held/held-input.ts";
import type { Steps } from "../core/operator.ts";
import type { HistoryReader } from "../core/table-history.ts";
import { type Entry, type InputRecord, NO_TIME, type Watermark } from "../core/time/input.ts";
import { InputMerge, type Taken } from "../core/time/input-merge.ts";
import { Jumps } from "../core/time/jumps.ts";
import { heldBytesOf, RepartitionInput } from "../core/time/repartition-input.ts";
import { decodeNote, encodeNote, outletId } from "../core/time/stamps.ts";
import { type StepTime, TaskClock } from "../core/time/task-clock.ts";
import { type MarkIdle, TopicInput } from "../core/time/topic-input.ts";
import type { AwaitedInput, Inputs, ProcessorOptions } from "../plan.ts";
import { drive } from "./drive.ts";
import { binaryOf } from "./formats.ts";
import { isTableSource, type LookupStep, type SourceStep, type Step } from "./graph.ts";
import type { KeyPlacement, PlacementCheck } from "./key-placement.ts";
import type { Naming } from "./naming.ts";
import {
  isBefore,
  MAX_AHEAD_MS,
  MAX_BEHIND_MS,
  newestOf,
  refuseOld,
  timedEntries,
} from "./record-times.ts";
import { TimeSlice } from "./time-slice.ts";
import type { Timing } from "./timing.ts";

/** A first stage that is this far ahead of the last one pauses, because its lead becomes state. */
const LEAD_RECORDS = 5_000;

interface TaskSource {
  readonly step: SourceStep;
  readonly input: TopicInput | RepartitionInput;
  readonly clock: TaskClock;
  /** The clock's time when the input's offset was committed. */
  readonly notedMs: number;
  /** Infinite where an old time can harm nothing. */
  readonly maxBehindMs: number;
  /** Undefined where a time that is ahead makes no record late. */
  readonly jumps: Jumps | undefined;
  /** The topics whose largest times an idle input gives way to. */
  readonly linked: readonly { readonly topic: string; readonly isOwn: boolean }[];
  /** See `Timing.pendingForMs`. */
  readonly pendingForMs: number;
}

interface Outlet {
  readonly id: number;
  readonly topic: string;
  /** The source whose note carries the watermark. */
  readonly carrier: string;
  readonly stage: InputMerge;
  readonly clock: TaskClock;
  watermark: Watermark;
}

export class TaskInputs implements Inputs {
  readonly #naming: Naming;
  readonly #timing: Timing;
  readonly #options: ProcessorOptions;
  readonly #checkPlacement: PlacementCheck;
  readonly #isOrdered: boolean;
  readonly #clocks = new Map<string, TaskClock>();
  readonly #sources = new Map<string, TaskSource>();
  readonly #stages: InputMerge[] = [];
  readonly #stageByNumber = new Map<number, InputMerge>();
  readonly #held = new Map<TaskClock, HeldInput>();
  readonly #outlets: Outlet[] = [];
  /** The `seenMs` that other tasks know, of each input that they follow. */
  readonly #told: { readonly input: TaskSource["input"]; seenMs: number }[];
  #lead = { records: 0, throughMs: NO_TIME, untilMs: -Infinity };

  constructor(
    steps: readonly Step[],
    naming: Naming,
    timing: Timing,
    options: ProcessorOptions,
    placement: KeyPlacement,
  ) {
    this.#checkPlacement = placement.forTask(options);
    this.#naming = naming;
    this.#timing = timing;
    this.#options = options;
    this.#isOrdered = timing.isOrdered(steps[0]!);
    const all = timing.ranked(steps).map((step) => this.#source(step));
    for (const source of all) this.#sources.set(source.input.topic, source);
    this.#told = all
      .filter(({ input, linked }) =>
        input instanceof TopicInput ? linked.length > 0 : this.#isOrdered,
      )
      .map(({ input }) => ({ input, seenMs: input.seenMs }));
    for (const clock of this.#clocks.values()) clock.advance(0, resumedMs(clock, all));
    const numbers = new Set(all.map(({ step }) => timing.stageOf(step)));
    for (const number of [...numbers].sort((one, other) => one - other)) {
      const stage = new InputMerge({
        sources: all.filter(({ step }) => timing.stageOf(step) === number),
        apart: timing.apartTimelines,
        earlier: this.#stages.slice(-1),
        isAwaited: (topic) => this.#isOrdered || options.hasUnfetched(topic),
      });
      this.#stages.push(stage);
      this.#stageByNumber.set(number, stage);
      for (const step of steps) {
        if (!step.sink || timing.stageOf(step) !== number || !timing.isStamped(step)) continue;
        const { clock } = this.timeOf(step);
        const watermark = { ownMs: NO_TIME, othersMs: NO_TIME };
        this.#outlets.push({
          id: outletId(naming.topic(step.sink)),
          topic: naming.topic(step.sink),
          carrier: naming.topic(step.keyTopic),
          stage,
          clock,
          watermark,
        });
      }
    }
  }

  get #hasNews(): boolean {
    return this.#told.some(({ input, seenMs }) => input.seenMs > seenMs);
  }

  get hasWork(): boolean {
    if (this.#hasNews || this.#nextStage() !== undefined) return true;
    return this.#outlets.some((outlet) => exceeds(watermarkOf(outlet), outlet.watermark));
  }

  /** As `hasWork`, for a task without outlets, and without the advances of time that change no result. */
  get hasDueWork(): boolean {
    return this.#hasNews || this.#stages.some((stage) => stage.hasDueWork);
  }

  /** Says where each clock next changes a result. One that is not listed never does. */
  expect(due: readonly { readonly step: Step; readonly positionMs: number }[]): void {
    for (const clock of this.#clocks.values()) {
      const own = due.filter(({ step }) => this.timeOf(step).clock === clock);
      clock.dueMs = Math.min(...own.map(({ positionMs }) => positionMs));
    }
  }

  isCaughtUp(topic: string): boolean {
    return this.pendingOffset(topic) === undefined && !this.#options.hasUnfetched(topic);
  }

  /** Whether the running batch moves the clock of any of these sources. */
  hasAdvanced(topics: Iterable<string> = this.#sources.keys()): boolean {
    return [...topics]
      .map((topic) => this.#sources.get(topic)!.clock)
      .some(({ endMs, startMs }) => endMs > startMs);
  }

  get awaited(): AwaitedInput | undefined {
    const input = this.#stages.map((stage) => stage.awaited).find((each) => each !== undefined);
    if (input === undefined) return undefined;
    return {
      topic: input.topic,
      upstreamTask: input instanceof RepartitionInput ? input.slowestWriter : null,
    };
  }

  timeOf(step: Step): StepTime {
    const timeline = this.#timing.timelineOf(step);
    const name = `${this.#timing.stageOf(step)} ${timeline}`;
    if (!this.#clocks.has(name))
      this.#clocks.set(name, new TaskClock(timeline, this.#timing.linkedSources(step).length > 0));
    return { clock: this.#clocks.get(name)!, delayMs: this.#timing.delayOf(step) };
  }

  /** The input through which a step gets its held events back. The first call adds it to the step's stage. */
  heldInputOf(step: Step): HeldInput {
    const { clock } = this.timeOf(step);
    if (this.#held.has(clock)) return this.#held.get(clock)!;
    const sources = [...this.#sources.values()];
    const number = this.#timing.stageOf(step);
    const earlier = sources.filter(
      (each) => each.clock.timeline === clock.timeline && this.#timing.stageOf(each.step) < number,
    );
    const earlierMs = (): number => Math.max(NO_TIME, ...earlier.map((each) => each.clock.endMs));
    const input = new HeldInput(this.#naming.topic(step.keyTopic), earlierMs);
    const before = sources.find((each) => this.#timing.yieldsTo(each.step, step));
    this.#stageByNumber.get(number)!.insert({ input, clock }, before);
    this.#held.set(clock, input);
    return input;
  }

  get held(): InputRecord[] {
    return [...this.#held.values()].flatMap(({ lanes }) =>
      lanes.flatMap(({ head }) => head?.record ?? []),
    );
  }

  historyReader(join: LookupStep): HistoryReader {
    const timing = this.#timing;
    const time = this.timeOf(join);
    const own = [...this.#sources.values()].filter(
      ({ clock }) => clock.timeline === time.clock.timeline,
    );
    const isBehind = timing.stageOf(join) > timing.stageOf(join.table);
    const hasTimers = timing.followsTimers(join);
    return {
      ...time,
      pendingMs: () => {
        const reachedMs = Math.max(
          ...own.flatMap(({ clock, input }) => [clock.endMs, input.reachedMs]),
        );
        return hasTimers && reachedMs > NO_TIME ? Infinity : reachedMs;
      },
      throughMs: () =>
        isBehind ? this.#stageByNumber.get(timing.stageOf(join))!.throughMs() : Infinity,
    };
  }

  wanted(topic: string): number | "next" | undefined {
    const { input, jumps } = this.#sources.get(topic)!;
    if (jumps?.waitingOffset !== undefined && !this.#options.hasUnfetched(topic))
      (input as TopicInput).add(jumps.judge([], true));
    return input.wanted();
  }

  seek(topic: string, offset: number): void {
    (this.#sources.get(topic)!.input as RepartitionInput).seek(offset);
  }

  async add(topic: string, records: readonly InputRecord[]): Promise<number> {
    const { input } = this.#sources.get(topic)!;
    if (input instanceof TopicInput)
      return await this.#time(topic, records, (entries, wallMs) =>
        this.#queue(input, entries, wallMs),
      );
    input.add(records);
    return records.length;
  }

  async preview(topic: string, records: readonly InputRecord[]): Promise<void> {
    const input = this.#sources.get(topic)!.input as TopicInput;
    // A slice may end early, and the last records usually have the largest times.
    await this.#time(topic, records.toReversed(), function* (entries) {
      yield input.preview(entries);
      return entries.length;
    });
  }

  pendingOffset(topic: string): number | undefined {
    const { input, jumps } = this.#sources.get(topic)!;
    return input.pendingOffset ?? jumps?.waitingOffset;
  }

  positionMs(topic: string): number {
    return this.#sources.get(topic)!.clock.endMs;
  }

  seenMs(topic: string): number {
    return this.#sources.get(topic)!.input.seenMs;
  }

  note(topic: string, offset: number): string {
    const { clock, input } = this.#sources.get(topic)!;
    const carried = this.#outlets.filter(({ carrier }) => carrier === topic);
    return encodeNote({
      clockMs: clock.endMs,
      seenMs: input.seenMs,
      outlets: new Map(carried.map((outlet) => [outlet.id, outlet.watermark])),
      saved: input instanceof RepartitionInput ? input.save(offset) : [],
    });
  }

  demand(
    topic: string,
    seen: ReadonlyMap<string, number>,
    ends: ReadonlyMap<string, number>,
  ): MarkIdle | undefined {
    const source = this.#sources.get(topic)!;
    const { clock, input, linked } = source;
    if (!this.#isOrdered || !(input instanceof TopicInput) || input.hasTimedRecord)
      return undefined;
    const largest = (topics: typeof linked): number =>
      Math.max(NO_TIME, ...topics.map((each) => seen.get(each.topic) ?? NO_TIME));
    const sources = [...this.#sources.values()];
    const ownMs = Math.max(
      largest(linked.filter(({ isOwn }) => isOwn)),
      this.#followedMs(source, seen),
      this.#held.get(clock)?.seenMs ?? NO_TIME,
    );
    const othersMs = Math.max(
      largest(linked),
      ...sources.map((each) => this.#followedMs(each, seen)),
      ...[...this.#held.values()].map(({ seenMs }) => seenMs),
    );
    const demand = { ends, ownMs, othersMs };
    const isAwaited = sources.some((other) => {
      const head = other.input.next()?.head;
      return head !== undefined && !input.isIdleSince(head.record);
    });
    const isBehind = exceeds(demand, input.watermark()) || demand.ownMs > input.reachedMs;
    return isAwaited || isBehind ? input.offer(demand) : undefined;
  }

  /** Starts a batch. Without `admits`, the batch has no records and leaves the clocks alone. */
  take(admits: ((record: InputRecord) => boolean) | undefined): Taken[] {
    for (const clock of this.#clocks.values()) clock.begin();
    const stage = admits && this.#nextStage();
    const taken = stage?.take(admits!) ?? [];
    if (stage === this.#stages[0]) this.#lead.records += taken.length;
    return taken;
  }

  /** Moves the clocks and watermarks, if that is the only work. Returns whether it was. */
  passTime(): boolean {
    if (this.#hasNews || !this.hasWork || this.#stages.some((stage) => stage.hasRecord))
      return false;
    this.take(() => false);
    this.finish(false);
    return true;
  }

  /** Ends the batch where a clock reaches `positionMs`, and puts the later records back. */
  cut(taken: Taken[], clock: TaskClock, positionMs: number): void {
    if (positionMs > clock.endMs) return;
    const reaching = clock.reaching(positionMs);
    const input = Math.max(0, reaching.input);
    if (reaching.positionMs < clock.endMs || reaching.positionMs > clock.goalMs)
      clock.goalMs = reaching.positionMs;
    for (const { lane } of taken.splice(input)) lane.unshift();
    for (const each of this.#clocks.values()) each.undo(input);
    clock.advance(input, positionMs);
  }

  /** Ends a batch. With `hasBacklog`, results at the clocks' positions are still to come. */
  finish(hasBacklog: boolean): void {
    for (const told of this.#told) told.seenMs = told.input.seenMs;
    for (const { input } of this.#sources.values()) input.compact();
    for (const outlet of this.#outlets) outlet.watermark = watermarkOf(outlet, hasBacklog);
    if (this.#stages.length > 1 && this.#lead.records >= LEAD_RECORDS) {
      const { clock, leadPauseMs = 0 } = this.#options;
      this.#lead = {
        records: 0,
        throughMs: this.#stages[0]!.throughMs() - 1,
        untilMs: clock.monotonicMs() + leadPauseMs,
      };
      for (const { stage, watermark } of this.#outlets) {
        if (stage === this.#stages[0])
          this.#lead.throughMs = Math.min(this.#lead.throughMs, watermark.ownMs);
      }
    }
  }

  get outlets(): Inputs["outlets"] {
    return this.#outlets;
  }

  advance(topic: string, watermarks: readonly Watermark[]): void {
    (this.#sources.get(topic)!.input as RepartitionInput).advance(watermarks);
  }

  /**
   * How far an idle task without a `keyBy` follows the other partitions. It goes no further than its
   * own results need, nor into the future, because each advance can make its next records late.
   */
  #followedMs({ clock, pendingForMs }: TaskSource, seen: ReadonlyMap<string, number>): number {
    if (clock.isLinked || pendingForMs === 0) return NO_TIME;
    const own = [...this.#sources.values()].filter((each) => each.clock === clock);
    const lastMs = Math.max(...own.map(({ input }) => input.seenMs));
    const followedMs = Math.min(
      Math.max(...own.map(({ input }) => seen.get(input.topic) ?? NO_TIME)),
      lastMs + pendingForMs,
      Math.floor(this.#options.clock.wallMs()),
    );
    return lastMs > NO_TIME && followedMs > lastMs ? followedMs : NO_TIME;
  }

  #nextStage(): InputMerge | undefined {
    const { throughMs, untilMs } = this.#lead;
    const isPaused =
      this.#options.clock.monotonicMs() < untilMs && this.#stages.at(-1)!.throughMs() < throughMs;
    return this.#stages.findLast((stage, at) => !(at === 0 && isPaused) && stage.hasWork);
  }

  /** With synchronous codecs, `use` runs before this returns. */
  #time(
    topic: string,
    records: readonly InputRecord[],
    use: (entries: Entry[], wallMs: number) => Steps<number>,
  ): Promise<number> {
    const { addLimit } = this.#options;
    const { time } = this.#sources.get(topic)!.step;
    const slice = addLimit && time.timestamp && new TimeSlice(this.#options, addLimit);
    const work = drive(this.#timeSteps(topic, records, use, slice));
    return slice ? slice.watch(work) : work;
  }

  /** As a closure, a generator would keep `records` alive until a full garbage collection. */
  *#timeSteps(
    topic: string,
    records: readonly InputRecord[],
    use: (entries: Entry[], wallMs: number) => Steps<number>,
    slice: TimeSlice | undefined,
  ): Steps<number> {
    const { step } = this.#sources.get(topic)!;
    const formats = this.#naming.topicFormats(step.source);
    const { clock, replayed } = this.#options;
    const wallMs = Math.floor(clock.wallMs());
    const reader = { applicationId: this.#naming.applicationId, replayed };
    const entries = yield* timedEntries(records, step.time, formats, wallMs, reader, slice);
    return yield* use(entries, wallMs);
  }

  /** Returns how many entries it has queued: none while the topic's newest time is being looked up. */
  *#queue(input: TopicInput, entries: Entry[], wallMs: number): Steps<number> {
    const { topic } = input;
    const { jumps, maxBehindMs } = this.#sources.get(topic)!;
    const { newestMs } = this.#options;
    // No time is too old unless it is that far behind the clock, so ordinary input asks nothing.
    if (maxBehindMs < wallMs && entries.some((entry) => isBefore(entry, wallMs - maxBehindMs))) {
      const othersMs = newestMs ? yield newestMs(topic, (last) => this.#newestOf(topic, last)) : 0;
      if (othersMs === undefined) return 0;
      const knownMs = Math.max(othersMs as number, input.seenMs, newestOf(entries));
      refuseOld(entries, Math.min(knownMs, wallMs), maxBehindMs);
    }
    yield* this.#checkPlacement(topic, entries);
    const { length } = entries;
    input.add(jumps?.judge(entries, false) ?? entries);
    return length;
  }

  async #newestOf(topic: string, records: readonly InputRecord[]): Promise<number> {
    return await this.#time(topic, records.toReversed(), function* (entries) {
      return (yield newestOf(entries)) as number;
    });
  }

  #source(step: SourceStep): TaskSource {
    const timing = this.#timing;
    const { committed, hasUnfetched, heldBytes = heldBytesOf(1), tasksOf } = this.#options;
    const topic = this.#naming.topic(step.source);
    const { note = "", offset = 0 } = committed?.get(topic) ?? {};
    const { clockMs, saved, seenMs } = decodeNote(note);
    const { clock } = this.timeOf(step);
    const upstream = timing.writerOf(step)?.keyTopic;
    const { writersOf } = this.#options;
    const writers = (): number =>
      this.#isOrdered ? (writersOf?.(topic) ?? tasksOf(this.#naming.topic(upstream!))) : 0;
    const limits = {
      maxAheadMs: step.time.maxAheadMs ?? MAX_AHEAD_MS,
      graceMs: timing.graceMs(step),
      expectsFuture: step.time.maxAheadMs !== undefined,
    };
    const jumps =
      !upstream && timing.usesTime(step) ? new Jumps(limits, clockMs, binaryOf) : undefined;
    const input = upstream
      ? new RepartitionInput(topic, { writers, heldBytes, offset, saved })
      : new TopicInput(
          topic,
          () => hasUnfetched(topic) || jumps?.waitingOffset !== undefined,
          isTableSource(step) && !timing.usesTime(step),
        );
    input.seenMs = seenMs;
    const linked = timing.linkedSources(step).map((each) => ({
      topic: this.#naming.topic(each.source),
      isOwn: timing.timelineOf(each) === clock.timeline,
    }));
    const needsRightPast =
      timing.usesTime(step) || (timing.onlyOrders(step) && !isTableSource(step));
    return {
      step,
      input,
      clock,
      notedMs: clockMs,
      maxBehindMs: needsRightPast ? (step.time.maxBehindMs ?? MAX_BEHIND_MS) : Infinity,
      jumps,
      linked,
      pendingForMs: timing.pendingForMs(step),
    };
  }
}

/**
 * The notes of a clock's inputs differ if the last version did not read them all. The clock resumes from
 * the earliest, so that the unread records are not late. Each step stores how far it has given results.
 * A linked clock never goes back, because other tasks have acted on its watermarks.
 */
function resumedMs(clock: TaskClock, sources: readonly TaskSource[]): number {
  const times = sources
    .filter((each) => each.clock === clock && each.notedMs > NO_TIME)
    .map(({ notedMs }) => notedMs);
  return clock.isLinked || times.length === 0 ? Math.max(NO_TIME, ...times) : Math.min(...times);
}

function watermarkOf({ clock, stage }: Outlet, hasBacklog = false): Watermark {
  const ownMs = Math.min(clock.endMs - Number(hasBacklog), stage.throughMs(clock.timeline));
  return { ownMs, othersMs: hasBacklog ? ownMs : Math.max(ownMs, stage.throughMs()) };
}

function exceeds(one: Watermark, other: Watermark): boolean {
  return one.ownMs > other.ownMs || one.othersMs > other.othersMs;
}
