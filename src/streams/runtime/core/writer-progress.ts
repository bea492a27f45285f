/**
 * Decides how far the applications that write a topic have come, from their groups' offsets. A writer
 * has caught up to a moment once it has processed all records that its inputs had at that moment.
 */
import { outletId } from "../../core/time/stamps.ts";
import type { InputNotes } from "./commit-notes.ts";

/** After a writer's event time has stood still for this long, its readers go by the wall clock. */
const STANDSTILL_MS = 10_000;

/** One topic that an application reads. */
export interface WriterInput {
  readonly applicationId: string;
  readonly topic: string;
  /** By partition. */
  readonly commits: ReadonlyMap<number, { readonly offset: number; readonly notes: InputNotes }>;
}

/** A partition with records that a writer has not processed. */
export interface Backlog {
  readonly applicationId: string;
  readonly topic: string;
  readonly partition: number;
  readonly offset: number;
  readonly end: number;
}

export interface Progress {
  /** On the monotonic clock. */
  readonly caughtUpMs: number;
  /** The writers may hold results with later timestamps. */
  readonly limitMs: number;
}

export const NO_WRITERS: Progress = { caughtUpMs: Infinity, limitMs: Infinity };
export const NO_PROGRESS: Progress = { caughtUpMs: -Infinity, limitMs: -Infinity };

/**
 * The inputs that lead to a topic, through any number of applications. There are none if the reader's
 * own results lead back to the topic, because it would wait for itself.
 */
export function inputsBefore(
  topic: string,
  reader: string,
  all: readonly WriterInput[],
): WriterInput[] {
  const found = new Set(all.filter((input) => delaysTo(topic, input).length > 0));
  for (const later of found) {
    if (later.applicationId === reader && later.topic === topic) return [];
    for (const input of all) if (delaysTo(later.topic, input).length > 0) found.add(input);
  }
  return [...found];
}

function delaysTo(topic: string, { commits }: WriterInput): number[] {
  const wanted = outletId(topic);
  return [...commits.values()].flatMap(({ notes }) =>
    notes.outputs.filter(({ id }) => id === wanted).map(({ delayMs }) => delayMs),
  );
}

export interface Observation {
  /** Both times are from before the commits were read. */
  readonly atMs: number;
  readonly wallMs: number;
  readonly inputs: readonly WriterInput[];
  /** The ends were read after the commits. */
  readonly backlogs: readonly Backlog[];
}

export class WriterProgress {
  confirmed = NO_PROGRESS;
  readonly #topic: string;
  /** Busy writers are never at their ends. They must reach noted ends once for each topic that a record passes. */
  #attempt:
    | (Progress & { ends: Map<string, number>; notedMs: number; topicsLeft: number })
    | undefined;
  #open = { positionMs: Infinity, sinceMs: 0 };

  constructor(topic: string) {
    this.#topic = topic;
  }

  /** Returns a backlog that holds progress up, and since when. */
  observe(seen: Observation): (Backlog & { readonly sinceMs: number }) | undefined {
    const { atMs, backlogs, inputs } = seen;
    const now = { caughtUpMs: atMs, limitMs: this.#limitMs(seen) };
    if (backlogs.length === 0) {
      this.confirmed = now;
      this.#attempt = undefined;
      return undefined;
    }
    const ends = new Map(backlogs.map((each) => [nameOf(each), each.end]));
    const attempt = this.#attempt;
    if (attempt !== undefined) {
      const { caughtUpMs, limitMs } = attempt;
      const behind = backlogs.find((each) => each.offset < (attempt.ends.get(nameOf(each)) ?? 0));
      if (behind !== undefined) return { ...behind, sinceMs: attempt.notedMs };
      attempt.ends = ends;
      attempt.notedMs = atMs;
      if (attempt.topicsLeft-- > 0) return undefined;
      this.confirmed = { caughtUpMs, limitMs: Math.min(limitMs, now.limitMs) };
    }
    const between = inputs.filter(
      ({ topic }) =>
        topic.endsWith("-repartition") || inputs.some((each) => delaysTo(topic, each).length > 0),
    );
    this.#attempt = { ...now, ends, notedMs: atMs, topicsLeft: between.length };
    return undefined;
  }

  #limitMs({ atMs, inputs, wallMs }: Observation): number {
    const topics = [this.#topic, ...inputs.map(({ topic }) => topic)];
    let positionMs = Infinity;
    const delays = new Map<string, number>();
    for (const input of inputs) {
      const delayMs = Math.max(...topics.flatMap((topic) => delaysTo(topic, input)));
      if (delayMs < 0) continue;
      delays.set(input.applicationId, Math.max(delayMs, delays.get(input.applicationId) ?? 0));
      for (const { notes } of input.commits.values())
        for (const step of notes.open ?? []) positionMs = Math.min(positionMs, step.positionMs);
    }
    if (positionMs !== this.#open.positionMs) this.#open = { positionMs, sinceMs: atMs };
    if (atMs - this.#open.sinceMs >= STANDSTILL_MS) positionMs = Math.max(positionMs, wallMs);
    return [...delays.values()].reduce((timeMs, delayMs) => timeMs - delayMs, positionMs);
  }
}

function nameOf({ applicationId, partition, topic }: Backlog): string {
  return `${applicationId} ${topic} ${partition}`;
}
