/** The operators that write a table with one row for each key, or join with one. */

import { AT_EMISSION, type Batch, type Event, FAILED, interleave } from "../batch.ts";
import { LookupOrder } from "../lookup-order.ts";
import {
  type Aggregator,
  type Format,
  infoOf,
  type Joiner,
  type Mapper,
  type Operator,
  type Steps,
  type Store,
} from "../operator.ts";
import { type Binary, keyedRow, type Row } from "../rows.ts";
import type { JoinHistory } from "../table-history.ts";

export interface JoinRule {
  readonly joiner: Joiner;
  /** A left record without a partner is joined with null. */
  readonly isLeftJoin: boolean;
}

/** What a join reads of a table. */
export interface TableView extends Pick<Store, "value"> {
  readonly rows: Pick<Store["rows"], "load" | "get">;
}

/** A record of a table's topic. The table stores its bytes as they are. */
export interface TableInput {
  readonly value: unknown;
  readonly data: Binary;
}

/** Without a join that looks at earlier rows, the table is written without being read. */
export function sourceTable(store: Store, isJoined: boolean): Operator {
  return {
    *run(batch, [events = []]): Steps {
      if (isJoined) yield* loadKeys(store, events);
      for (const event of events) {
        if (event.id === null) {
          batch.drop(event, "null");
          continue;
        }
        const key = keyedRow(event.id);
        const input = event.value as TableInput | null;
        if ((yield store.value.admit(input?.data ?? "", event)) === FAILED) continue;
        const after = input === null ? undefined : { timestamp: event.timestamp, data: input.data };
        const update = batch.emit(event, input?.value);
        if (isJoined) update.replaced = store.rows.get(key);
        store.rows.set(key, after);
      }
    },
  };
}

export function aggregate(store: Store, { initial, add }: Aggregator): Operator {
  return {
    *run(batch, [events = []]): Steps {
      const keys = yield* loadKeys(store, events);
      let next = 0;
      for (const event of events) {
        const key = event.id === null ? undefined : keys[next++];
        if (key === undefined || event.value === null) {
          batch.drop(event, "null");
          continue;
        }
        const row = store.rows.get(key);
        const before = row === undefined ? initial() : yield store.value.read(row.data, event);
        if (before === FAILED) continue;
        const value = batch.call(event, () => add(before, event.value, infoOf(event)));
        if (value === FAILED) continue;
        const data = yield encoded(store, event, value);
        write(store, batch, { cause: event, key, replaced: row, value, data }, latest(event, row));
      }
    },
  };
}

/** With a history, a record finds the row of its own time although the table has moved on. */
export function streamTableJoin(
  table: Store,
  { joiner, isLeftJoin }: JoinRule,
  offered: JoinHistory | undefined,
): Operator {
  const order = new LookupOrder();
  return {
    get hasBacklog() {
      return offered?.shared.hasBacklog === true;
    },
    *run(batch, [events = [], updates = []]): Steps {
      const history = offered && (yield* offered.shared.isInUse()) ? offered : undefined;
      const keys = yield* loadKeys(table, events);
      let keyed = 0;
      const nextUpdates = updatesAfter(batch, events, updates);
      if (history?.isFirst) yield* history.shared.add(updates);
      if (history) yield* history.shared.load(events);
      for (const { event, isLeft } of interleave([events, updates], batch.step, AT_EMISSION)) {
        if (!isLeft) {
          order.onUpdate(batch, event);
          continue;
        }
        const key = event.id === null ? undefined : keys[keyed++];
        if (event.value === null || (key === undefined && !isLeftJoin)) {
          batch.drop(event, "null");
          continue;
        }
        const next = nextUpdates.get(event);
        const latest = rowSeenBy(key, table, next);
        const row =
          history && event.id !== null
            ? yield* history.shared.find(event, history.time, latest, next)
            : latest;
        if (row === undefined && !isLeftJoin) {
          batch.drop(event, "unmatched");
          continue;
        }
        if (key !== undefined) order.onLookup(batch, event, key, row);
        const partner = yield row === undefined ? null : table.value.read(row.data, event);
        if (partner === FAILED) continue;
        const value = batch.call(event, () => joiner(event.value, partner));
        if (value !== FAILED) batch.emit(event, value);
      }
      if (history?.isLast) yield* history.shared.expire();
    },
  };
}

export function tableTableJoin(
  tableOf: (side: number) => TableView,
  result: Store,
  { joiner, isLeftJoin }: JoinRule,
): Operator {
  return {
    *run(batch, [lefts = [], rights = []]): Steps {
      const [left, right] = [tableOf(0), tableOf(1)];
      yield* loadKeys(right, lefts);
      yield* loadKeys(left, rights);
      const nextRights = updatesAfter(batch, lefts, rights);
      const nextLefts = updatesAfter(batch, rights, lefts);
      yield* loadKeys(result, [...lefts, ...rights]);
      for (const { event, isLeft } of interleave([lefts, rights], batch.step)) {
        const next = (isLeft ? nextRights : nextLefts).get(event);
        const key = keyedRow(event.id!);
        const row = rowSeenBy(key, isLeft ? right : left, next);
        const isEffective = event.value !== null || event.replaced !== undefined;
        const replaced = result.rows.get(key);
        // One record can delete the key on both sides before the join sees either.
        const isJoined = replaced !== undefined && event.value === null;
        if (row === undefined && !(isLeftJoin ? isLeft && isEffective : isJoined)) continue;
        const other =
          row === undefined ? null : yield (isLeft ? right : left).value.read(row.data, event);
        if (other === FAILED) continue;
        const [one, two] = isLeft ? [event.value, other] : [other, event.value];
        const isDeleted = one === null || (two === null && !isLeftJoin);
        const value = isDeleted ? null : batch.call(event, () => joiner(one, two));
        if (value === FAILED) continue;
        const data = yield encoded(result, event, value);
        write(result, batch, { cause: event, key, replaced, value, data }, latest(event, row));
      }
    },
  };
}

export interface GlobalRows {
  readonly key: Format;
  readonly value: Format;
  read(ids: readonly Binary[]): Steps<ReadonlyMap<Binary, Binary | undefined>>;
}

export function globalJoin(table: GlobalRows, keyOf: Mapper, rule: JoinRule): Operator {
  return {
    *run(batch, [events = []]): Steps {
      const ids = new Map<Event, Binary | null>();
      for (const event of events) {
        try {
          const key = event.value === null ? null : (keyOf(event.value, infoOf(event)) ?? null);
          if (key !== null) ids.set(event, (yield table.key.encode(key)) as Binary);
          else if (event.value !== null && rule.isLeftJoin) ids.set(event, null);
          else batch.drop(event, "null");
        } catch (error) {
          batch.fail(event, error);
        }
      }
      const rows = yield* table.read([...new Set(ids.values())].filter((id) => id !== null));
      for (const [event, id] of ids) {
        const data = id === null ? undefined : rows.get(id);
        if (data === undefined && !rule.isLeftJoin) {
          batch.drop(event, "unmatched");
          continue;
        }
        try {
          const partner = yield data === undefined ? null : table.value.decode(data);
          batch.emit(event, rule.joiner(event.value, partner));
        } catch (error) {
          batch.fail(event, error);
        }
      }
    },
  };
}

/** Finds the first update of each event's key after it. */
function updatesAfter(
  batch: Batch,
  events: readonly Event[],
  updates: readonly Event[],
): ReadonlyMap<Event, Event | undefined> {
  const byKey = new Map<Binary, Event>();
  const found = new Map<Event, Event | undefined>();
  if (updates.length === 0) return found;
  for (const { event, isLeft } of interleave(
    [events, updates],
    batch.step,
    AT_EMISSION,
  ).reverse()) {
    const { id } = event;
    if (id === null) continue;
    if (isLeft) found.set(event, byKey.get(id));
    else byKey.set(id, event);
  }
  return found;
}

/** The table's row as it was when the event arrived. The store already has all updates of the batch. */
function rowSeenBy(
  key: Binary | undefined,
  table: TableView,
  next: Event | undefined,
): Row | undefined {
  if (next !== undefined) return next.replaced;
  return key === undefined ? undefined : table.rows.get(key);
}

/** Returns the key of the row of each event that has a key. */
export function loadKeys({ rows }: TableView, events: readonly Event[]): Steps<readonly Binary[]> {
  const keys: Binary[] = [];
  for (const { id } of events) if (id !== null) keys.push(keyedRow(id));
  return rows.load(keys);
}

interface Update {
  readonly cause: Event;
  readonly key: Binary;
  readonly replaced: Row | undefined;
  /** Null deletes the row. */
  readonly value: unknown;
  /** The settled result of `encoded`. */
  readonly data: unknown;
}

function encoded(store: Store, cause: Event, value: unknown): unknown {
  return (value ?? null) === null ? store.value.admit("", cause) : store.value.write(value, cause);
}

/** Stores and emits an update. */
function write(store: Store, batch: Batch, update: Update, timestamp: number): void {
  const { cause, data, key, replaced, value } = update;
  if (data === FAILED) return;
  batch.emit(cause, value, timestamp).replaced = replaced;
  store.rows.set(key, (value ?? null) === null ? undefined : { timestamp, data: data as Binary });
}

function latest(event: Event, row: Row | undefined): number {
  return Math.max(event.timestamp, row?.timestamp ?? 0);
}
