/** The events that wait for one clock of a later stage, as an input of that stage's merge. */
import {
  type Entry,
  type Input,
  Lane,
  NO_TIME,
  NO_WATERMARK,
  type Watermark,
  watermarkAt,
} from "../time/input.ts";
import type { StoredQueue } from "./stored-queue.ts";

/** A stage never overtakes the earlier ones, so it need not wait here for their future events. */
const NOTHING_EXPECTED = watermarkAt(Infinity);

export interface HeldEntry extends Entry {
  /** Orders the events of one position, across the queues of a task. */
  readonly serial: number;
}

/** The events at the start of a stored queue. */
export class HeldLane<Item extends HeldEntry = HeldEntry> extends Lane<Item> {
  readonly queue: StoredQueue;

  constructor(queue: StoredQueue) {
    super();
    this.queue = queue;
  }

  get isStarved(): boolean {
    return this.head === undefined && this.queue.hasUnread;
  }
}

export function compareHeld(one: HeldEntry, other: HeldEntry): number {
  return one.timeMs - other.timeMs || one.serial - other.serial;
}

export class HeldInput implements Input {
  readonly topic: string;
  readonly lanes: HeldLane[] = [];
  readonly pendingOffset: undefined;
  /** The largest position in the lanes so far. */
  seenMs = NO_TIME;
  readonly #earlierMs: () => number;

  /** `earlierMs` is the position of the same timeline in the earlier stages. */
  constructor(topic: string, earlierMs: () => number) {
    this.topic = topic;
    this.#earlierMs = earlierMs;
  }

  get reachedMs(): number {
    return this.#earlierMs();
  }

  next(): Lane | undefined {
    let first: HeldLane | undefined;
    for (const lane of this.lanes) {
      if (lane.isStarved) return undefined;
      if (lane.head && (first === undefined || compareHeld(lane.head, first.head!) < 0))
        first = lane;
    }
    return first;
  }

  watermark(): Watermark {
    return this.lanes.some(({ isStarved }) => isStarved) ? NO_WATERMARK : NOTHING_EXPECTED;
  }

  isIdleSince(): boolean {
    return false;
  }
}
