/** The order of records, as far as the manual defines it. */
import { type Entry, groupBy } from "./case.ts";

export interface Event extends Entry {
  /** That of its input record, or the one at which it was due. */
  readonly position: number;
  /** The topic of its input record. Null for a final result, an unmatched record or a timer. */
  readonly topic: string | null;
  /** The index of the source or `keyBy` that it was last read from. A due result has none before a `keyBy`. */
  readonly source: number | undefined;
  /** Events of one position have a defined order, that of their list, only within a lane. */
  readonly lane: string;
  /** Its partition before each `keyBy`, the last first. They decide a tie before anything else. */
  readonly writers?: readonly number[];
}

/** Due results precede the records of their position. */
export function byPosition(one: Event, other: Event): number {
  return one.position - other.position || Number(one.topic !== null) - Number(other.topic !== null);
}

function precedes(one: Event, other: Event): boolean {
  const order = one.writers?.map((writer, at) => writer - (other.writers?.[at] ?? 0)).find(Boolean);
  if (one.position === other.position && (order ?? 0) > 0) return false;
  // After a `keyBy`, a due result is a record of that topic, and can lose a tie to one defined earlier.
  if (one.position === other.position && (other.source ?? Infinity) < (one.source ?? 0))
    return false;
  return byPosition(one, other) < 0;
}

export function byKey<Item extends Entry>(events: readonly Item[]): Item[][] {
  return groupBy(events, ({ key }) => key);
}

export function isOrdered(events: readonly Event[]): boolean {
  return byKey(events).every((own) =>
    own
      .slice(1)
      .every(
        (event, at) =>
          precedes(own[at]!, event) ||
          (byPosition(own[at]!, event) === 0 && own[at]!.lane === event.lane),
      ),
  );
}

export function inLane(events: readonly Event[], lane: string): Event[] {
  return events.map((event) => ({ ...event, lane: `${event.lane} ${lane}` }));
}
