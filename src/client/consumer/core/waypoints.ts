/**
 * Remembers how far loops and handlers had gone on in every partition, once per `LIMIT_COUNT` messages.
 * A late message then shows how far back the other partitions' messages may be waiting too.
 */
import type { Offset } from "../../../core/model/ids.ts";
import { LIMIT_COUNT } from "./outstanding.ts";
import type { Passed } from "./partition-state.ts";

/** A message that is older than all of them takes every partition back to its start. */
const KEPT_COUNT = 100;

type Waypoint = Map<Passed, Offset>;

export class Waypoints {
  readonly #all: ReadonlyMap<string, Passed>;
  readonly #kept: Waypoint[] = [];
  #sinceLastCount = 0;

  constructor(all: ReadonlyMap<string, Passed>) {
    this.#all = all;
  }

  onPassed(count: number): void {
    this.#sinceLastCount += count;
    if (this.#sinceLastCount < LIMIT_COUNT) return;
    this.#sinceLastCount = 0;
    const waypoint = new Map([...this.#all.values()].map((passed) => [passed, passed.end]));
    if (this.#kept.push(waypoint) > KEPT_COUNT) this.#kept.shift();
  }

  /** The partition is read again from `offset`. */
  onRewound(passed: Passed, offset: Offset): void {
    for (const waypoint of this.#kept)
      if ((waypoint.get(passed) ?? 0) > offset) waypoint.set(passed, offset);
  }

  /** Where each partition was, at least `LIMIT_COUNT` messages before this one was delivered. */
  before(late: Passed, offset: Offset): (passed: Passed) => Offset {
    const last = this.#kept.findLastIndex((waypoint) => (waypoint.get(late) ?? 0) <= offset);
    const waypoint = this.#kept[last - 1];
    return (passed) => waypoint?.get(passed) ?? passed.from;
  }
}
