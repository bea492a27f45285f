/** Keeps a compacted topic equal to its table. */
import type { RecordInput } from "../../client/index.ts";
import { memberOf, partsOf } from "../../core/base/json-spans.ts";
import { type Context, stopped } from "../connector.ts";
import { quoteTable } from "../postgres/connection.ts";
import { RECORD_BYTES_MAX, readTopic } from "../topics.ts";
import { type RowChange, type Tuple, UNCHANGED } from "./core/pgoutput.ts";
import type { WantedTable } from "./format.ts";
import { digest, RowDigests } from "./row-digests.ts";
import type { RowShape } from "./row-shape.ts";
import type { Format } from "./values.ts";
import type { Writer } from "./writer.ts";

/** Where a record comes from. A snapshot has no `xid`. */
export interface Origin {
  readonly timeMs: number;
  readonly lsn: number;
  readonly xid: number | null;
}

/** Called between records where a commit may come. */
export type Pause = () => Promise<void>;

interface SnapshotRows {
  readonly shape: RowShape;
  readonly batches: () => AsyncIterable<Tuple[]>;
  readonly hasLooseKey: boolean;
}

export interface TableTopicOptions {
  readonly context: Context;
  readonly writer: Writer;
  readonly format: Format;
  /** For Debezium's envelope. */
  readonly connector: string;
  readonly database: string;
}

export class TableTopic {
  readonly topic: string;
  readonly #table: string;
  readonly #options: TableTopicOptions;
  readonly #source: string;

  constructor(wanted: WantedTable, topic: string, options: TableTopicOptions) {
    this.topic = topic;
    this.#table = quoteTable(wanted);
    this.#options = options;
    const { connector: name, database: db } = options;
    const source = { connector: "postgresql", name, db, schema: wanted.schema, table: wanted.name };
    this.#source = JSON.stringify(source).slice(0, -1);
  }

  /**
   * Returns false, and writes nothing, if the change lacks a value. Without `isOldRowWhole`, a null in the
   * old row may stand for a value that was not logged.
   */
  change(
    shape: RowShape,
    { after, before, kind }: RowChange,
    origin: Origin,
    isOldRowWhole: boolean,
  ): boolean {
    if (!isOldRowWhole && before !== undefined && !shape.hasKey(before)) return false;
    const oldKey = before && shape.key(before);
    const showsOldRow = this.#options.format === "debezium" && isOldRowWhole;
    const oldRow = showsOldRow && before ? shape.row(before) : undefined;
    if (after === undefined) {
      this.#delete(oldKey!, oldRow ?? oldKey, origin);
      return true;
    }
    // A null here is a column outside the replica identity, because a large value is never null.
    for (let at = 0; before !== undefined && at < after.length; at++)
      if (after[at] === UNCHANGED) after[at] = before[at] ?? UNCHANGED;
    const key = shape.key(after);
    const row = shape.row(after);
    if (row === undefined) return false;
    const isMoved = oldKey !== undefined && oldKey !== key;
    if (isMoved) this.#delete(oldKey, oldRow ?? oldKey, origin);
    const isNew = isMoved || kind === "insert";
    this.#put(
      key,
      isNew ? this.#value("c", origin, row) : this.#value("u", origin, row, oldRow),
      shape.headers(after),
      origin,
    );
    return true;
  }

  /**
   * Writes the rows that the topic lacks or has in another form, and deletes its other keys. A snapshot
   * that was interrupted therefore repeats nothing, and TRUNCATE is a snapshot without rows. The topic
   * must have all earlier changes, and none of its records may wait for a commit.
   */
  async replace(rows: SnapshotRows | undefined, origin: Origin, pause: Pause): Promise<void> {
    using stored = await this.#readDigests();
    const deleteRest = async (): Promise<void> => {
      for (const keys of stored.pages()) {
        for (const key of keys) this.#delete(key, key, origin);
        await pause();
      }
    };
    const isEmpty = stored.pages().next().done;
    // A tombstone may spell a living row's key differently, so the tombstones come first, and then every row.
    const isRewritten = !isEmpty && rows?.hasLooseKey === true;
    if (isRewritten) {
      for await (const tuples of rows.batches())
        for (const tuple of tuples) stored.set(rows.shape.key(tuple), undefined);
      await deleteRest();
    }
    for await (const tuples of rows?.batches() ?? []) {
      const { shape } = rows!;
      for (const tuple of tuples) {
        const key = shape.key(tuple);
        const row = shape.row(tuple)!;
        const headers = shape.headers(tuple);
        const earlier = isEmpty ? undefined : stored.get(key);
        if (earlier !== undefined) stored.set(key, undefined);
        if (earlier === undefined || earlier !== digest(row, headers))
          this.#put(key, this.#value("r", origin, row), headers, origin);
      }
      await pause();
    }
    if (!isRewritten) await deleteRest();
  }

  async #readDigests(): Promise<RowDigests> {
    using stack = new DisposableStack();
    const rows = stack.use(new RowDigests());
    await readTopic(this.#options.context, this.topic, (records) => {
      for (const { headers, key, value } of records) {
        const row = this.#rowOf(value?.toString());
        rows.set(`${key}`, row === undefined ? row : digest(row, headers));
      }
    });
    stack.move();
    return rows;
  }

  #rowOf(value: string | undefined): string | undefined {
    if (value === undefined || this.#options.format === "row") return value;
    return memberOf(partsOf(value), "after") ?? "";
  }

  #delete(key: string, oldRow: string | undefined, origin: Origin): void {
    if (this.#options.format === "debezium")
      this.#put(key, this.#value("d", origin, "null", oldRow), undefined, origin);
    this.#put(key, null, undefined, origin);
  }

  #put(key: string, value: string | null, headers: RecordInput["headers"], origin: Origin): void {
    const bytes = Buffer.byteLength(key) + (value === null ? 0 : Buffer.byteLength(value));
    if (bytes > RECORD_BYTES_MAX)
      throw stopped(
        `the row ${key.slice(0, 200)} of ${this.#table} takes ${bytes} bytes, and a record at most ${RECORD_BYTES_MAX}; list the table's other columns in columns`,
      );
    this.#options.writer.add(this.topic, { key, value, headers, timestamp: origin.timeMs }, bytes);
  }

  #value(op: string, { lsn, timeMs, xid }: Origin, after: string, before = "null"): string {
    if (this.#options.format === "row") return after;
    const source = `${this.#source},"ts_ms":${timeMs},"snapshot":"${xid === null}","txId":${xid},"lsn":${lsn}}`;
    return `{"before":${before},"after":${after},"source":${source},"op":"${op}","ts_ms":${Date.now()},"transaction":null}`;
  }
}
