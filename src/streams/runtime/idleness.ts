/**
 * Asks leaders whether the inputs that hold time back are idle. An input is idle after two answers
 * from one leader, `idleAfterMs` apart, with no record in between. It then gives way to what was
 * waiting before the first question. Applications that write the input must have caught up too.
 */
import type { PartitionState } from "../../client/consumer/core/partition-state.ts";
import type { MarkIdle } from "../core/time/topic-input.ts";
import type { Processor } from "../plan.ts";
import { decodeInputNotes } from "./core/commit-notes.ts";
import { confirmedEnds, lastRecords, QUESTION_TIMEOUT_MS } from "./log-ends.ts";
import type { Task, TaskParts } from "./task.ts";
import { Writers } from "./writers.ts";

const ROUND_MS = 100;
/** The longest pause after a round that had questions. Its answers move time in every task, which is costly. */
const BUSY_ROUND_MS = 250;
/** After a leader change or an outage, producers may be backing off with records that they could not write. */
const RECOVERY_MS = 10_000;
/** Bounds the offers that an input keeps during a long `idleAfterMs`. */
const MAX_OFFERS = 20;

interface Question {
  readonly task: Task;
  readonly input: PartitionState;
  readonly markIdle: MarkIdle;
}

/** A first answer. It is due once `idleAfterMs` has passed, when a second answer can prove the input idle. */
interface Offer extends Question {
  readonly leaderEpoch: number;
  readonly answeredMs: number;
}

export class Idleness {
  readonly #parts: TaskParts;
  readonly #tasks: () => readonly Task[];
  /** The largest time of each topic, according to the group's committed offsets. */
  readonly #seen: ReadonlyMap<string, number>;
  readonly #offers = new WeakMap<PartitionState, Offer[]>();
  /** An offer that takes effect once its input has been read up to `end`. */
  readonly #deferred = new WeakMap<PartitionState, Offer & { readonly end: number }>();
  /** The end offset at which an input's last records were read ahead. */
  readonly #previewed = new WeakMap<PartitionState, number>();
  readonly #leaders = new WeakMap<PartitionState, { epoch: number; settledMs: number }>();
  readonly #writers: Writers;
  readonly #inFlight = new Set<unknown>();
  /** When the offers of the latest answers are due. */
  #dueTimesMs: number[] = [];

  constructor(parts: TaskParts, tasks: () => readonly Task[], seen: ReadonlyMap<string, number>) {
    this.#seen = seen;
    this.#writers = new Writers(parts);
    this.#parts = parts;
    this.#tasks = tasks;
  }

  async run(signal: AbortSignal): Promise<void> {
    const { clients, settings } = this.#parts;
    const busyMs = Math.max(ROUND_MS, Math.min(settings.idleAfterMs / 2, BUSY_ROUND_MS));
    for (let hasAsked = false; ; hasAsked = this.#round(signal))
      await clients.environment.timers.sleep(this.#pauseMs(hasAsked ? busyMs : ROUND_MS), signal);
  }

  /** A round that came just before some offers are due would leave them to the next one. */
  #pauseMs(roundMs: number): number {
    const nowMs = this.#parts.clients.nowMs();
    this.#dueTimesMs = this.#dueTimesMs.filter((timeMs) => timeMs > nowMs);
    const dueMs = this.#dueTimesMs.findLast((timeMs) => timeMs < nowMs + 1.5 * roundMs);
    // A timer can fire a millisecond early.
    return dueMs === undefined ? roundMs : Math.ceil(dueMs - nowMs) + 1;
  }

  /** Returns whether it had a question for any leader. */
  #round(signal: AbortSignal): boolean {
    const tasks = this.#tasks().filter(({ isRunning }) => isRunning);
    const seen = new Map(this.#seen);
    for (const { inputs, processor } of tasks) {
      for (const { topic } of inputs) raise(seen, topic, processor!.inputs.seenMs(topic));
    }
    const byLeader = new Map<number, Question[]>();
    for (const task of tasks) {
      const { inputs, subtopology } = task;
      const processor = task.processor!;
      const ends = new Map(inputs.map(({ highWatermark, topic }) => [topic, highWatermark]));
      if (processor.awaitsQuiet)
        this.#once(task, () => this.#confirmQuiet(task, processor, signal).then(() => task.wake()));
      for (const input of inputs.filter((_, at) => !subtopology.sources[at]!.isRepartition)) {
        if (input.leaderEpoch >= 0) this.#noteLeader(input, input.leaderEpoch);
        if (task.hasUnqueued(input)) {
          if (
            subtopology.isLinked &&
            processor.inputs.awaited &&
            processor.inputs.wanted(input.topic) === undefined
          ) {
            this.#once(input, () =>
              this.#preview(input, processor, signal).then(() => task.wake()),
            );
          }
          continue;
        }
        const markIdle = processor.inputs.demand(input.topic, seen, ends);
        if (markIdle === undefined) this.#offers.delete(input);
        else if (byLeader.has(input.leader))
          byLeader.get(input.leader)!.push({ task, input, markIdle });
        else byLeader.set(input.leader, [{ task, input, markIdle }]);
      }
    }
    for (const [leader, questions] of byLeader)
      this.#once(leader, () => this.#ask(questions, signal));
    return byLeader.size > 0;
  }

  /** A failure only means that nothing is idle yet. A task that keeps waiting says so itself. */
  #once(subject: unknown, call: () => Promise<void>): void {
    if (this.#inFlight.has(subject)) return;
    this.#inFlight.add(subject);
    const done = (): void => void this.#inFlight.delete(subject);
    call().then(done, done);
  }

  /**
   * The moment up to which the topic's writers have processed their input. Call it before asking for
   * the topic's end, which then covers all that they had written.
   */
  #caughtUpMs(topic: string, signal: AbortSignal): number {
    if (this.#parts.settings.stoppedWriterTimeoutMs === 0) return Infinity;
    this.#once(this.#writers, () => this.#writers.search(signal));
    this.#once(topic, () => this.#writers.follow(topic, signal));
    return this.#writers.caughtUpMs(topic);
  }

  async #ask(questions: readonly Question[], signal: AbortSignal): Promise<void> {
    const { clients, feed, settings } = this.#parts;
    const askedMs = clients.nowMs();
    const caughtUp = questions.map(({ input }) => this.#caughtUpMs(input.topic, signal));
    const ends = await confirmedEnds(
      this.#parts.feed.cluster,
      questions.map(({ input }) => input),
      signal,
    ).catch(() => []);
    for (const [at, { markIdle, input, task }] of questions.entries()) {
      const end = ends[at];
      const offers = (this.#offers.get(input) ?? []).filter(
        ({ leaderEpoch }) => leaderEpoch === end?.leaderEpoch,
      );
      this.#offers.set(input, offers);
      const settledMs = this.#noteLeader(input, end?.leaderEpoch);
      if (end === undefined || clients.nowMs() < settledMs) continue;
      const quietMs = Math.min(askedMs, caughtUp[at]!);
      const due = offers.findLastIndex(
        ({ answeredMs }) => answeredMs + settings.idleAfterMs <= quietMs,
      );
      const offer = offers.splice(0, due + 1).at(-1);
      // The high watermark is also past the records of open transactions.
      if ((input.position ?? -1) >= end.offset) {
        this.#deferred.delete(input);
        offer?.markIdle();
      } else if (offer !== undefined) this.#defer(offer, end.offset);
      if (offer !== undefined) task.wake();
      if (askedMs - (offers.at(-1)?.answeredMs ?? -Infinity) < settings.idleAfterMs / MAX_OFFERS)
        continue;
      // Offers pile up while a writer is behind. The oldest and the newest ones suffice.
      if (offers.length > 3 * MAX_OFFERS) offers.splice(MAX_OFFERS, 1);
      offers.push({
        task,
        input,
        markIdle,
        leaderEpoch: end.leaderEpoch,
        answeredMs: clients.nowMs(),
      });
    }
    // In a long wait, one more round does not matter.
    if (settings.idleAfterMs <= MAX_OFFERS * ROUND_MS)
      this.#dueTimesMs.push(clients.nowMs() + settings.idleAfterMs);
    feed.change.notify();
  }

  /** A table that gets old rows in one transaction after another is never read to its latest end. */
  #defer(offer: Offer, end: number): void {
    const { input, leaderEpoch } = offer;
    const earlier = this.#deferred.get(input);
    if (earlier?.leaderEpoch === leaderEpoch) {
      if ((input.position ?? -1) < earlier.end) return;
      earlier.markIdle(false);
    }
    this.#deferred.set(input, { ...offer, end });
  }

  /** `epoch` is undefined if no leader has answered. Returns the time from which the input can be idle. */
  #noteLeader(input: PartitionState, epoch: number | undefined): number {
    const known = this.#leaders.get(input) ?? { epoch: epoch ?? -1, settledMs: -Infinity };
    this.#leaders.set(input, known);
    if (epoch === undefined || epoch > known.epoch) {
      known.epoch = epoch ?? known.epoch;
      known.settledMs = this.#parts.clients.nowMs() + RECOVERY_MS;
    }
    return known.settledMs;
  }

  /** Idle upstream tasks would otherwise give way to a backlog one queue at a time. */
  async #preview(input: PartitionState, { inputs }: Processor, signal: AbortSignal): Promise<void> {
    const { lastStableOffset: end, position = 0, topic } = input;
    if (position >= end || position < (this.#previewed.get(input) ?? 0)) return;
    await inputs.preview(topic, await lastRecords(this.#parts.clients, input, signal));
    this.#previewed.set(input, end);
  }

  /** For `closeAfterIdleMs`: the task and all tasks before it have processed all their input. */
  async #confirmQuiet(
    { inputs: all, subtopology }: Task,
    processor: Processor,
    signal: AbortSignal,
  ): Promise<void> {
    const { clients, settings, tasksOf } = this.#parts;
    const askedMs = clients.nowMs();
    const wakes = (topic: string): boolean => subtopology.wakingTopics.includes(topic);
    const inputs = all.filter(({ topic }) => wakes(topic));
    const caughtUp = subtopology.wakingTopics.map((topic) => this.#caughtUpMs(topic, signal));
    const partitions = subtopology.upstreamTopics
      .filter(wakes)
      .flatMap((topic) =>
        Array.from({ length: tasksOf(topic) }, (_, partition) => ({ topic, partition })),
      );
    const committed = await clients.admin.listGroupOffsets(settings.applicationId, {
      partitions,
      signal,
      timeoutMs: QUESTION_TIMEOUT_MS,
    });
    const notes = committed.map(({ metadata }) => decodeInputNotes(metadata));
    if (notes.some(({ hasWaitingRecords, open }) => hasWaitingRecords || open === undefined))
      return;
    const reached = [
      ...committed.map(({ offset }) => offset),
      ...inputs.map(({ position }) => position),
    ];
    const ends = await confirmedEnds(this.#parts.feed.cluster, [...committed, ...inputs], signal);
    if (ends.every((end, at) => end !== undefined && Math.max(0, reached[at] ?? 0) >= end.offset)) {
      const atMs = Math.min(askedMs, ...caughtUp);
      const open = notes.flatMap((each) => each.open ?? []);
      processor.onQuiet({ atMs, open });
    }
  }
}

function raise(times: Map<string, number>, topic: string, timeMs: number): void {
  times.set(topic, Math.max(times.get(topic) ?? -1, timeMs));
}
