/**
 * The replaced rows of a table, for a join whose stream arrives after the table has moved on. They
 * are in the table's store, after a prefix for each join, until the join's time has passed them.
 *
 * | Key after the prefix | Timestamp | Data |
 * |---|---|---|
 * | `k` record key | When the key last changed | The range of its versions' numbers |
 * | `v` number, record key | When the version was replaced | `r` and the row, or nothing |
 * | `t` time, record key | The same | Nothing: it orders the versions for deletion |
 */
import type { Event } from "./batch.ts";
import { DueRows } from "./due-rows.ts";
import type { Rows, Steps } from "./operator.ts";
import { afterNumbers, type Binary, keyedRow, sortable, timedRow } from "./rows.ts";
import type { StepTime } from "./time/task-clock.ts";

const HAS_ROW = "r";

export class TableHistory {
  readonly #rows: Rows;
  readonly #time: StepTime;
  readonly #tableDelayMs: number;
  readonly #expiring: DueRows;

  constructor(rows: Rows, join: number, time: StepTime, tableDelayMs: number) {
    this.#tableDelayMs = tableDelayMs;
    this.#rows = prefixed(rows, `h${join}:`);
    this.#time = time;
    this.#expiring = new DueRows(this.#rows);
  }

  get hasBacklog(): boolean {
    return this.#expiring.hasBacklog;
  }

  load(events: readonly Event[]): Steps {
    return this.#rows.load(events.flatMap(({ id }) => (id === null ? [] : keyedRow(id))));
  }

  add(update: Event): void {
    const { id, positionMs, replaced } = update;
    const timestamp = timeOf(update, positionMs - this.#tableDelayMs);
    const { clock, delayMs } = this.#time;
    const { changedMs, end, first } = this.#versions(id!);
    if (timestamp <= Math.max(changedMs, clock.startMs - delayMs)) return;
    const data = replaced === undefined ? "" : HAS_ROW + replaced.data;
    this.#rows.set(versionRow(end, id!), { timestamp, data });
    this.#rows.set(keyedRow(id!), { timestamp, data: `${first},${end + 1}` });
    this.#rows.set(timedRow(timestamp, id!), { timestamp, data: "" });
    this.#expiring.add(timedRow(timestamp, id!));
  }

  /** The data of the key's row at the event's time. `latest` is that of its row now. */
  *find(
    { id, positionMs, timestamp }: Event,
    latest: Binary | undefined,
  ): Steps<Binary | undefined> {
    const { clock, delayMs } = this.#time;
    const timeMs = Math.max(timestamp, clock.clamp(positionMs) - delayMs);
    let { changedMs, end, first } = this.#versions(id!);
    let found = latest;
    while (changedMs > timeMs && first < end) {
      const middle = Math.floor((first + end) / 2);
      yield* this.#rows.load([versionRow(middle, id!)]);
      const { data, timestamp: replacedMs } = this.#rows.get(versionRow(middle, id!))!;
      if (replacedMs <= timeMs) first = middle + 1;
      else {
        end = middle;
        found = data === "" ? undefined : data.slice(HAS_ROW.length);
      }
    }
    return found;
  }

  *expire(): Steps {
    const boundMs = this.#time.clock.endMs - this.#time.delayMs + 1;
    const keys = yield* this.#expiring.load(timedRow(boundMs));
    yield* this.#rows.load(keys.map((key) => keyedRow(afterNumbers(key, 1))));
    for (let due = this.#expiring.take(boundMs); due; due = this.#expiring.take(boundMs)) {
      const id = afterNumbers(due, 1);
      const { changedMs: timestamp, end, first } = this.#versions(id);
      this.#rows.set(due, undefined);
      this.#rows.set(versionRow(first, id), undefined);
      this.#rows.set(
        keyedRow(id),
        first + 1 < end ? { timestamp, data: `${first + 1},${end}` } : undefined,
      );
    }
  }

  #versions(id: Binary): Record<"changedMs" | "first" | "end", number> {
    const row = this.#rows.get(keyedRow(id));
    const [first = 0, end = 0] = row?.data.split(",").map(Number) ?? [];
    return { changedMs: row?.timestamp ?? -1, first, end };
  }
}

/** A row from the future counts from its position, or it would hide all later rows of its key. */
function timeOf({ positionMs, timestamp }: Event, earliestMs: number): number {
  return Math.max(Math.min(timestamp, positionMs), earliestMs);
}

function versionRow(version: number, id: Binary): Binary {
  return `v${sortable(version)}${id}`;
}

function prefixed(rows: Rows, prefix: Binary): Rows {
  return {
    load: (keys) => rows.load(keys.map((key) => prefix + key)),
    *loadRange(gte, lt, limit) {
      const { end, keys } = yield* rows.loadRange(prefix + gte, prefix + lt, limit);
      return { end: end.slice(prefix.length), keys: keys.map((key) => key.slice(prefix.length)) };
    },
    *firstKey(gte, lt) {
      return (yield* rows.firstKey(prefix + gte, prefix + lt)).slice(prefix.length);
    },
    get: (key) => rows.get(prefix + key),
    set: (key, row) => rows.set(prefix + key, row),
  };
}
