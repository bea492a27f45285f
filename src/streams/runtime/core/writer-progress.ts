/**
 * Decides how far the applications that write a topic have come, from their groups' offsets. A writer
 * has caught up to a moment once it has processed all records that its inputs had at that moment.
 */
import { outletId } from "../../core/time/stamps.ts";

/** One topic that an application reads. */
export interface WriterInput {
  readonly applicationId: string;
  readonly topic: string;
  /** See `Subtopology.outputs`. */
  readonly outputs: readonly number[];
  /** The committed offsets, by partition. */
  readonly offsets: ReadonlyMap<number, number>;
}

/** A partition with records that a writer has not processed. */
export interface Backlog {
  readonly applicationId: string;
  readonly topic: string;
  readonly partition: number;
  readonly offset: number;
  readonly end: number;
}

/**
 * The inputs that lead to a topic, through any number of applications. There are none if the reader's
 * own results lead back to the topic, because it would wait for itself.
 */
export function inputsBefore(
  topic: string,
  reader: string,
  all: readonly WriterInput[],
): WriterInput[] {
  const found = new Set(all.filter((input) => leadsTo(topic, input)));
  for (const later of found) {
    if (later.applicationId === reader && later.topic === topic) return [];
    for (const input of all) if (leadsTo(later.topic, input)) found.add(input);
  }
  return [...found];
}

function leadsTo(topic: string, { outputs }: WriterInput): boolean {
  return outputs.includes(outletId(topic));
}

export interface Observation {
  /** From before the commits were read. */
  readonly atMs: number;
  readonly inputs: readonly WriterInput[];
  /** The ends were read after the commits. */
  readonly backlogs: readonly Backlog[];
}

export class WriterProgress {
  /** On the monotonic clock. */
  caughtUpMs = -Infinity;
  /** Busy writers are never at their ends. They must reach noted ends once for each topic that a record passes. */
  #attempt:
    | { startMs: number; ends: Map<string, number>; notedMs: number; topicsLeft: number }
    | undefined;

  /** Returns a backlog that holds progress up, and since when. */
  observe({
    atMs,
    backlogs,
    inputs,
  }: Observation): (Backlog & { readonly sinceMs: number }) | undefined {
    if (backlogs.length === 0) {
      this.caughtUpMs = atMs;
      this.#attempt = undefined;
      return undefined;
    }
    const ends = new Map(backlogs.map((each) => [nameOf(each), each.end]));
    const attempt = this.#attempt;
    if (attempt !== undefined) {
      const behind = backlogs.find((each) => each.offset < (attempt.ends.get(nameOf(each)) ?? 0));
      if (behind !== undefined) return { ...behind, sinceMs: attempt.notedMs };
      attempt.ends = ends;
      attempt.notedMs = atMs;
      if (attempt.topicsLeft-- > 0) return undefined;
      this.caughtUpMs = attempt.startMs;
    }
    const between = inputs.filter(
      ({ topic }) => topic.endsWith("-repartition") || inputs.some((each) => leadsTo(topic, each)),
    );
    this.#attempt = { startMs: atMs, ends, notedMs: atMs, topicsLeft: between.length };
    return undefined;
  }
}

/**
 * Measures how long one application's backlogs have stood still. Each partition counts separately,
 * because a writer that keeps failing on one record can advance in its other partitions.
 */
export class Standstills {
  /** By topic and partition. */
  readonly #known = new Map<string, Map<number, { offset: number; sinceMs: number }>>();

  /** Takes all backlogs of a topic. Returns how long each has had its offset. */
  observe(topic: string, backlogs: readonly Backlog[], nowMs: number): number[] {
    const before = this.#known.get(topic);
    const current = backlogs.map(({ offset, partition }) => {
      const known = before?.get(partition);
      return [partition, known?.offset === offset ? known : { offset, sinceMs: nowMs }] as const;
    });
    this.#known.set(topic, new Map(current));
    return current.map(([, { sinceMs }]) => nowMs - sinceMs);
  }
}

function nameOf({ applicationId, partition, topic }: Backlog): string {
  return `${applicationId} ${topic} ${partition}`;
}
