/**
 * The replaced rows of a table, for the joins whose streams arrive after the table has moved on. They
 * are in the table's store until the time of every such join has passed them. The joins share them,
 * because a join has no name by which it could find its own after a deployment.
 *
 * | Key after the prefix | Timestamp | Data |
 * |---|---|---|
 * | `k` record key | When the key last changed | The range of its versions' numbers, the change's lag, and the ranges of versions that were deleted early |
 * | `v` number, record key | When the version was replaced | The change's lag, then `r` and the row if there was one |
 * | `t` time, record key | The same | The number after that time's last version and, if it has only one, when that was written. It orders the deletions |
 *
 * A change's lag is how long after its time it was made, as by a closed window. Zero is left out. The
 * table may be a stage ahead of the join, so an event must not see a change from beyond its position.
 */
import type { Event } from "./batch.ts";
import { DueRows } from "./due-rows.ts";
import type { Rows, Steps } from "./operator.ts";
import { afterNumbers, type Binary, keyedRow, type Row, sortable, timedRow } from "./rows.ts";
import { NO_TIME } from "./time/input.ts";
import type { StepTime } from "./time/task-clock.ts";

const HAS_ROW = "r";
/** A stream that was quiet can come back this far behind its table, and still find the rows of its time. */
const QUIET_HISTORY_MS = 24 * 3_600_000;

export interface HistoryReader extends StepTime {
  /** The latest time of a result that can be waiting in a window, a join or a timer before it. */
  pendingMs(): number;
  /** If the table can run ahead of the stream: no more records are expected up to this time. */
  throughMs(): number;
}

interface Versions extends Record<"changedMs" | "madeMs" | "first" | "end", number> {
  readonly gaps: [first: number, end: number][];
}

/** One join's use of the history. In each batch, the first join adds to it and the last one deletes. */
export interface JoinHistory {
  readonly shared: TableHistory;
  readonly time: StepTime;
  readonly isFirst: boolean;
  readonly isLast: boolean;
}

export class TableHistory {
  readonly #rows: Rows;
  readonly #times: readonly HistoryReader[];
  readonly #tableDelayMs: number;
  readonly #expiring: DueRows;
  /** For each update of the batch, the end of its key's versions before it. */
  readonly #endsBefore = new Map<Event, number>();
  readonly #isGrowing: boolean;
  #hasLeftovers: boolean | undefined;
  #latestMs = NO_TIME;
  /** Set while a stream is far behind the table. */
  #thinning: DueRows | undefined;

  /** `times` are those of the joins. Unless it `isGrowing`, it has only what an earlier deployment left. */
  constructor(
    rows: Rows,
    times: readonly HistoryReader[],
    tableDelayMs: number,
    isGrowing: boolean,
  ) {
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

  *load(events: readonly Event[]): Steps {
    yield* this.#rows.load(events.flatMap(({ id }) => (id === null ? [] : keyedRow(id))));
  }

  *add(updates: readonly Event[]): Steps {
    if (!this.#isGrowing) return;
    yield* this.load(updates);
    const passedMs = this.#passedMs("startMs");
    for (const update of updates) this.#add(update, passedMs);
  }

  #add(update: Event, passedMs: number): void {
    const { id, positionMs, replaced } = update;
    const { changedMs, end, first, gaps, madeMs } = this.#versions(id!);
    this.#latestMs = positionMs;
    this.#endsBefore.set(update, end);
    const timestamp = Math.max(changedMs, timeOf(update, positionMs - this.#tableDelayMs));
    const isSameTime = timestamp === changedMs;
    if (timestamp <= passedMs || (isSameTime && positionMs <= madeMs)) return;
    const lag = positionMs > timestamp ? `${positionMs - timestamp}` : "";
    const data = replaced === undefined ? lag : lag + HAS_ROW + replaced.data;
    this.#rows.set(versionRow(end, id!), { timestamp, data });
    this.#save(id!, {
      changedMs: timestamp,
      madeMs: timestamp + Number(lag),
      first,
      end: end + 1,
      gaps,
    });
    const numbers = isSameTime ? [end + 1] : [end + 1, changedMs];
    this.#rows.set(timedRow(timestamp, id!), { timestamp, data: numbers.join() });
    if (!isSameTime) this.#expiring.add(timedRow(timestamp, id!));
  }

  /**
   * The key's row at the event's time, or the oldest that is kept. `latest` is its row when the event arrived,
   * and `next` is the key's first update after that in the batch.
   */
  *find(
    event: Event,
    { clock, delayMs }: StepTime,
    latest: Row | undefined,
    next: Event | undefined,
  ): Steps<Row | undefined> {
    const { id, timestamp } = event;
    // An event of an earlier stage is ahead of the clock, by a distance that depends on timing.
    const positionMs = Math.max(clock.startMs, event.positionMs, timestamp);
    const timeMs = Math.max(timestamp, positionMs - delayMs);
    let { changedMs, end, first, gaps, madeMs } = this.#versions(id!);
    if (next !== undefined) end = this.#endsBefore.get(next) ?? end;
    let found = latest;
    while ((changedMs > timeMs || madeMs > positionMs) && first < end) {
      const middle = Math.floor((first + end) / 2);
      const version = keptFrom(middle, gaps);
      if (version >= end) {
        end = middle;
        continue;
      }
      yield* this.#rows.load([versionRow(version, id!)]);
      const { data, timestamp: replacedMs } = this.#rows.get(versionRow(version, id!))!;
      const lagMs = Number.parseInt(data, 10) || 0;
      if (replacedMs <= timeMs && replacedMs + lagMs <= positionMs) first = middle + 1;
      else {
        end = middle;
        const rowAt = data.indexOf(HAS_ROW);
        found =
          rowAt < 0
            ? undefined
            : { timestamp: replacedMs, data: data.slice(rowAt + HAS_ROW.length) };
      }
    }
    if (found === undefined || found === latest) return found;
    // A version has the time at which it was replaced. The row of that time says when it was written.
    const key = timedRow(found.timestamp, id!);
    yield* this.#rows.load([key]);
    return {
      timestamp: Number(this.#rows.get(key)?.data.split(",")[1] ?? NO_TIME),
      data: found.data,
    };
  }

  *expire(): Steps {
    this.#endsBefore.clear();
    const boundMs = this.#passedMs("endMs") + 1;
    yield* this.#takeDue(this.#expiring, boundMs, (due, id, versions) => {
      const kept = Number.parseInt(this.#rows.get(due)!.data, 10) || versions.first + 1;
      this.#rows.set(due, undefined);
      for (let version = versions.first; version < kept; version++)
        this.#rows.set(versionRow(version, id), undefined);
      this.#save(id, { ...versions, first: kept });
    });
    yield* this.#thin(boundMs);
  }

  /** A quiet stream's time stands still. It needs the rows of its pending results, and the recent ones. */
  *#thin(passedMs: number): Steps {
    const reachMs = ({ delayMs }: StepTime): number => Math.max(delayMs, this.#tableDelayMs);
    const boundMs = Math.min(
      ...this.#times.map(
        (join) => Math.min(this.#latestMs, join.throughMs()) - reachMs(join) - QUIET_HISTORY_MS,
      ),
    );
    if (boundMs <= passedMs) {
      this.#thinning = undefined;
      return;
    }
    const needed = this.#times.map(
      (join) => [join.clock.endMs - reachMs(join), join.pendingMs()] as const,
    );
    this.#thinning ??= new DueRows(this.#rows, timedRow(passedMs));
    yield* this.#takeDue(this.#thinning, boundMs, (due, id, versions) => {
      const { data, timestamp } = this.#rows.get(due)!;
      const [end, writtenMs] = data.split(",").map(Number) as [number, number?];
      if (writtenMs === undefined) return;
      if (needed.some(([fromMs, toMs]) => timestamp > fromMs && Math.max(0, writtenMs) <= toMs))
        return;
      this.#rows.set(due, undefined);
      this.#rows.set(versionRow(end - 1, id), undefined);
      const before = versions.gaps.find((gap) => gap[1] === end - 1);
      if (before === undefined) versions.gaps.push([end - 1, end]);
      else before[1] = end;
      this.#save(id, versions);
    });
  }

  *#takeDue(
    rows: DueRows,
    boundMs: number,
    use: (due: Binary, id: Binary, versions: Versions) => void,
  ): Steps {
    const keys = yield* rows.load(timedRow(boundMs));
    yield* this.#rows.load(keys.map((key) => keyedRow(afterNumbers(key, 1))));
    for (let due = rows.take(boundMs); due; due = rows.take(boundMs))
      use(due, afterNumbers(due, 1), this.#versions(afterNumbers(due, 1)));
  }

  /** Every join has passed both the time and the position of the changes up to this time. */
  #passedMs(edge: "startMs" | "endMs"): number {
    return Math.min(
      ...this.#times.map(
        ({ clock, delayMs }) => clock[edge] - Math.max(delayMs, this.#tableDelayMs),
      ),
    );
  }

  #versions(id: Binary): Versions {
    const row = this.#rows.get(keyedRow(id));
    const [first = 0, end = 0, lagMs = 0, ...edges] = row?.data.split(",").map(Number) ?? [];
    const changedMs = row?.timestamp ?? -1;
    const gaps: Versions["gaps"] = [];
    for (let at = 0; at < edges.length; at += 2) gaps.push([edges[at]!, edges[at + 1]!]);
    return { changedMs, madeMs: changedMs + lagMs, first, end, gaps };
  }

  #save(id: Binary, { changedMs: timestamp, end, first, gaps, madeMs }: Versions): void {
    const kept = keptFrom(first, gaps);
    const data = [
      kept,
      end,
      madeMs - timestamp || "",
      ...gaps.filter((gap) => gap[1] > kept),
    ].join();
    this.#rows.set(keyedRow(id), kept < end ? { timestamp, data } : undefined);
  }
}

/** The first version from this one on that was not deleted early. */
function keptFrom(version: number, gaps: Versions["gaps"]): number {
  const gap = gaps.find(([first, end]) => first <= version && version < end);
  return gap === undefined ? version : keptFrom(gap[1], gaps);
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
