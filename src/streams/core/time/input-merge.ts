/** Merges the inputs of one stage by time. A record passes once no input can have an earlier one. */
import type { Entry, Input, Lane } from "./input.ts";
import type { TaskClock } from "./task-clock.ts";

export interface Source {
  readonly input: Input;
  readonly clock: TaskClock;
}

export interface Taken {
  readonly entry: Entry;
  readonly lane: Lane;
  readonly positionMs: number;
}

export interface MergeOptions {
  /** On a tie, the first wins. */
  readonly sources: Source[];
  /** For each timeline, those that it need not wait for. */
  readonly apart: ReadonlyMap<number, ReadonlySet<number>>;
  /** The stages that feed this one. It never overtakes them. */
  readonly earlier: readonly InputMerge[];
  /** Whether an input without a next record can hold the others back. */
  readonly isAwaited: (topic: string) => boolean;
}

export class InputMerge {
  readonly clocks: TaskClock[];
  readonly #options: MergeOptions;
  /** Each source's next lane, as of the last `#first`. */
  readonly #lanes: (Lane | undefined)[] = [];

  /** False while records of unknown order are queued, which must not become late. */
  #movesTime = true;

  constructor(options: MergeOptions) {
    this.#options = options;
    this.clocks = [...new Set(options.sources.map(({ clock }) => clock))];
  }

  /** Adds a source that wins ties against `before`, and against those after it. */
  insert(source: Source, before: Source | undefined): void {
    const { sources } = this.#options;
    sources.splice(before ? sources.indexOf(before) : sources.length, 0, source);
    if (!this.clocks.includes(source.clock)) this.clocks.push(source.clock);
  }

  get hasRecord(): boolean {
    return this.#next() >= 0;
  }

  get hasWork(): boolean {
    return this.hasRecord || this.clocks.some((clock) => this.#reachable(clock) > clock.endMs);
  }

  /** As `hasWork`, without the advances of time that change no result. */
  get hasDueWork(): boolean {
    const isDue = (clock: TaskClock): boolean =>
      this.#options.sources.some(({ input }) => input.reachedMs >= clock.dueMs) &&
      this.#reachable(clock) >= Math.max(clock.endMs + 1, clock.dueMs);
    return this.hasRecord || this.clocks.some(isDue);
  }

  /** The input that holds back queued records. */
  get awaited(): Input | undefined {
    const { sources } = this.#options;
    const first = this.#first();
    if (first >= 0) {
      if (this.#blocker(first) === undefined) return undefined;
      // The newest record waits longest, and it also waits for the older ones.
      const times = this.#lanes.map((lane) => lane?.head?.timeMs ?? -Infinity);
      return this.#blocker(times.lastIndexOf(Math.max(...times))) ?? sources[first]!.input;
    }
    return sources.find(({ input }) => input.pendingOffset !== undefined)?.input;
  }

  /** Takes records in order for as long as `admits` agrees, and advances the clocks. */
  take(admits: (record: Entry["record"]) => boolean): Taken[] {
    const taken: Taken[] = [];
    for (let next = this.#next(); next >= 0; next = this.#next()) {
      const { clock } = this.#options.sources[next]!;
      const lane = this.#lanes[next]!;
      const entry = lane.head!;
      if (!admits(entry.record)) return taken;
      lane.shift();
      if (this.#movesTime) clock.advance(taken.length, entry.timeMs);
      taken.push({ entry, lane, positionMs: clock.endMs });
    }
    // Progress gets its own batch, whose horizon then knows the timers that these records set.
    if (taken.length > 0) return taken;
    for (const clock of this.clocks) clock.advance(0, this.#reachable(clock));
    return taken;
  }

  /** No record at or below this time is expected, as seen from a timeline or from outside all. */
  throughMs(timeline?: number): number {
    const { earlier, sources } = this.#options;
    let throughMs = Infinity;
    for (const stage of earlier) throughMs = Math.min(throughMs, stage.throughMs(timeline));
    for (const source of sources) {
      if (timeline !== undefined && this.#isApart(source, timeline)) continue;
      const head = source.input.next()?.head;
      throughMs = Math.min(throughMs, head ? head.timeMs - 1 : watermarkOf(source, timeline));
    }
    const own = this.clocks.find((clock) => clock.timeline === timeline);
    return own === undefined ? throughMs : Math.max(throughMs, own.endMs - 1);
  }

  /** How far the other tasks' progress takes a clock without any record. */
  #reachable(clock: TaskClock): number {
    let reachedMs = clock.endMs;
    if (!this.#movesTime) return reachedMs;
    for (const source of this.#options.sources) {
      if (source.clock === clock) reachedMs = Math.max(reachedMs, source.input.reachedMs);
    }
    return reachedMs > clock.endMs
      ? Math.min(reachedMs, this.throughMs(clock.timeline))
      : reachedMs;
  }

  /** The index of the source whose record may pass, or -1. */
  #next(): number {
    const first = this.#first();
    if (first < 0 || this.#mayPass(first)) return first;
    return this.#lanes.findIndex(
      (lane, at) => lane !== undefined && at !== first && this.#mayPass(at),
    );
  }

  #mayPass(at: number): boolean {
    const { earlier, sources } = this.#options;
    if (sources.length > 1 && (this.#blocker(at) !== undefined || this.#hasOlder(at))) return false;
    const { head, movesTime } = this.#lanes[at]!;
    for (const stage of earlier) {
      if (movesTime && stage.throughMs(sources[at]!.clock.timeline) < head!.timeMs) return false;
    }
    return true;
  }

  /** Whether a queued record must come before the next one of this source. */
  #hasOlder(own: number): boolean {
    const { sources } = this.#options;
    const { timeMs } = this.#lanes[own]!.head!;
    for (let at = 0; at < sources.length; at++) {
      const isOlder = (this.#lanes[at]?.head?.timeMs ?? Infinity) < timeMs + Number(at < own);
      if (isOlder && !this.#isApart(sources[at]!, sources[own]!.clock.timeline)) return true;
    }
    return false;
  }

  #isApart({ clock }: Source, timeline: number): boolean {
    return this.#options.apart.get(timeline)?.has(clock.timeline) === true;
  }

  #first(): number {
    const { sources } = this.#options;
    let first = -1;
    let firstMs = Infinity;
    this.#movesTime = true;
    for (let at = 0; at < sources.length; at++) {
      this.#lanes[at] = sources[at]!.input.next();
      if (this.#lanes[at]?.movesTime === false) this.#movesTime = false;
      const timeMs = this.#lanes[at]?.head?.timeMs ?? Infinity;
      if (timeMs >= firstMs) continue;
      first = at;
      firstMs = timeMs;
    }
    return first;
  }

  #blocker(first: number): Input | undefined {
    const { isAwaited, sources } = this.#options;
    const { record, timeMs } = this.#lanes[first]!.head!;
    for (let at = 0; at < sources.length; at++) {
      const { input } = sources[at]!;
      if (this.#lanes[at] !== undefined || !isAwaited(input.topic)) continue;
      if (this.#isApart(sources[at]!, sources[first]!.clock.timeline)) continue;
      const throughMs = watermarkOf(sources[at]!, sources[first]!.clock.timeline);
      const neededMs = at > first && !input.mayRepeatTime ? timeMs - 1 : timeMs;
      if (throughMs < neededMs && !input.isIdleSince(record)) return input;
    }
    return undefined;
  }
}

function watermarkOf({ clock, input }: Source, timeline: number | undefined): number {
  const { othersMs, ownMs } = input.watermark();
  return clock.timeline === timeline ? ownMs : othersMs;
}
