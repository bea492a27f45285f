/**
 * The replaced rows of a table, for the joins whose streams arrive after the table has moved on. They
 * are in the table's store until the time of every such join has passed them. The joins share them,
 * because a join has no name by which it could find its own after a deployment.
 *
 * | Key after the prefix | Timestamp | Data |
 * |---|---|---|
 * | `k` record key | When the key last changed | The range of its versions' numbers, and the change's lag |
 * | `v` number, record key | When the version was replaced | The change's lag, then `r` and the row if there was one |
 * | `t` time, record key | The same | The number after that time's last version, if it has several. It orders the deletions |
 *
 * A change's lag is how long after its time it was made, as by a closed window. Zero is left out. The
 * table may be a stage ahead of the join, so an event must not see a change from beyond its position.
 */
import type { Event } from "./batch.ts";
import { DueRows } from "./due-rows.ts";
import type { Rows, Steps } from "./operator.ts";
import { afterNumbers, type Binary, keyedRow, sortable, timedRow } from "./rows.ts";
import type { StepTime } from "./time/task-clock.ts";

const HAS_ROW = "r";

/** One join's use of the history. In each batch, the first join adds to it and the last one deletes. */
export interface JoinHistory {
  readonly shared: TableHistory;
  readonly time: StepTime;
  readonly isFirst: boolean;
  readonly isLast: boolean;
}

export class TableHistory {
  readonly #rows: Rows;
  readonly #times: readonly StepTime[];
  readonly #tableDelayMs: number;
  readonly #expiring: DueRows;
  /** For each update of the batch, the end of its key's versions before it. */
  readonly #endsBefore = new Map<Event, number>();
  readonly #isGrowing: boolean;
  #hasLeftovers: boolean | undefined;

  /** `times` are those of the joins. Unless it `isGrowing`, it has only what an earlier deployment left. */
  constructor(rows: Rows, times: readonly StepTime[], tableDelayMs: number, isGrowing: boolean) {
    this.#isGrowing = isGrowing;
    this.#tableDelayMs = tableDelayMs;
    this.#rows = prefixed(rows, "h");
    this.#times = times;
    this.#expiring = new DueRows(this.#rows);
  }

  get hasBacklog(): boolean {
    return this.#expiring.hasBacklog;
  }

  *isInUse(): Steps<boolean> {
    if (this.#isGrowing) return true;
    const end = timedRow(Number.MAX_SAFE_INTEGER);
    this.#hasLeftovers ??= (yield* this.#rows.firstKey(timedRow(0), end)) < end;
    return this.#hasLeftovers;
  }

  load(events: readonly Event[]): Steps {
    return this.#rows.load(events.flatMap(({ id }) => (id === null ? [] : keyedRow(id))));
  }

  *add(updates: readonly Event[]): Steps {
    if (!this.#isGrowing) return;
    yield* this.load(updates);
    const passedMs = this.#passedMs("startMs");
    for (const update of updates) this.#add(update, passedMs);
  }

  #add(update: Event, passedMs: number): void {
    const { id, positionMs, replaced } = update;
    const { changedMs, end, first, madeMs } = this.#versions(id!);
    this.#endsBefore.set(update, end);
    const timestamp = Math.max(changedMs, timeOf(update, positionMs - this.#tableDelayMs));
    const isSameTime = timestamp === changedMs;
    if (timestamp <= passedMs || (isSameTime && positionMs <= madeMs)) return;
    const lag = positionMs > timestamp ? `${positionMs - timestamp}` : "";
    const data = replaced === undefined ? lag : lag + HAS_ROW + replaced.data;
    this.#rows.set(versionRow(end, id!), { timestamp, data });
    this.#rows.set(keyedRow(id!), { timestamp, data: `${first},${end + 1},${lag}` });
    this.#rows.set(timedRow(timestamp, id!), { timestamp, data: isSameTime ? `${end + 1}` : "" });
    if (!isSameTime) this.#expiring.add(timedRow(timestamp, id!));
  }

  /**
   * The data of the key's row at the event's time. `latest` is that of its row when the event arrived,
   * and `next` is the key's first update after that in the batch.
   */
  *find(
    event: Event,
    { clock, delayMs }: StepTime,
    latest: Binary | undefined,
    next: Event | undefined,
  ): Steps<Binary | undefined> {
    const { id, timestamp } = event;
    // An event of an earlier stage is ahead of the clock, by a distance that depends on timing.
    const positionMs = Math.max(clock.startMs, event.positionMs, timestamp);
    const timeMs = Math.max(timestamp, positionMs - delayMs);
    let { changedMs, end, first, madeMs } = this.#versions(id!);
    if (next !== undefined) end = this.#endsBefore.get(next) ?? end;
    let found = latest;
    while ((changedMs > timeMs || madeMs > positionMs) && first < end) {
      const middle = Math.floor((first + end) / 2);
      yield* this.#rows.load([versionRow(middle, id!)]);
      const { data, timestamp: replacedMs } = this.#rows.get(versionRow(middle, id!))!;
      const lagMs = Number.parseInt(data, 10) || 0;
      if (replacedMs <= timeMs && replacedMs + lagMs <= positionMs) first = middle + 1;
      else {
        end = middle;
        const rowAt = data.indexOf(HAS_ROW);
        found = rowAt < 0 ? undefined : data.slice(rowAt + HAS_ROW.length);
      }
    }
    return found;
  }

  *expire(): Steps {
    this.#endsBefore.clear();
    const boundMs = this.#passedMs("endMs") + 1;
    const keys = yield* this.#expiring.load(timedRow(boundMs));
    yield* this.#rows.load(keys.map((key) => keyedRow(afterNumbers(key, 1))));
    for (let due = this.#expiring.take(boundMs); due; due = this.#expiring.take(boundMs)) {
      const id = afterNumbers(due, 1);
      const { changedMs: timestamp, end, first, madeMs } = this.#versions(id);
      const kept = Number(this.#rows.get(due)?.data) || first + 1;
      this.#rows.set(due, undefined);
      for (let version = first; version < kept; version++)
        this.#rows.set(versionRow(version, id), undefined);
      const data = `${kept},${end},${madeMs - timestamp || ""}`;
      this.#rows.set(keyedRow(id), kept < end ? { timestamp, data } : undefined);
    }
  }

  /** Every join has passed both the time and the position of the changes up to this time. */
  #passedMs(edge: "startMs" | "endMs"): number {
    return Math.min(
      ...this.#times.map(
        ({ clock, delayMs }) => clock[edge] - Math.max(delayMs, this.#tableDelayMs),
      ),
    );
  }

  #versions(id: Binary): Record<"changedMs" | "madeMs" | "first" | "end", number> {
    const row = this.#rows.get(keyedRow(id));
    const [first = 0, end = 0, lagMs = 0] = row?.data.split(",").map(Number) ?? [];
    const changedMs = row?.timestamp ?? -1;
    return { changedMs, madeMs: changedMs + lagMs, first, end };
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
