/**
 * Sends the rows of an outbox table to the topics that they name. The stream gives their order, and the table their
 * content, because a transaction may update a row long after inserting it. A row is deleted after its record is
 * committed, so the table holds exactly what is still to be sent, even if the slot is lost. A row that
 * cannot be sent stays, with the reason in its column `error`.
 */
import { hash } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";
import type { Client } from "pg";
import type { RecordInput } from "../../client/index.ts";
import { nameOf, partsOf } from "../../core/base/json-spans.ts";
import { OttlaError, toOttlaError } from "../../core/model/errors.ts";
import type { Context } from "../connector.ts";
import { causeOf } from "../runner.ts";
import { ensureTopics } from "../topics.ts";
import type { Tuple } from "./core/pgoutput.ts";
import type { TypedColumn } from "./row-shape.ts";
import type { SourceState } from "./state.ts";
import { isoTime } from "./values.ts";
import type { Writer } from "./writer.ts";

/** What a row itself can cause. An outage causes none of these. */
const OF_ROW =
  /^INVALID_(?:ARGUMENT|RECORD|TOPIC)|^(?:MESSAGE_TOO_LARGE|POLICY_VIOLATION|TOPIC_AUTHORIZATION_FAILED)$/;

const BYTEA_OID = 17;
/** Of a token's digest. A commit's whole tokens would not fit its state. */
const DIGEST_LENGTH = 12;
const TOKEN_HEADER = "ottla.outbox.token";

interface Version {
  readonly columns: readonly Pick<TypedColumn, "name" | "type">[];
  readonly tuple: Tuple;
}

interface Row {
  /** See `identityOf`. */
  readonly id: string;
  readonly topic: string;
  readonly record: RecordInput;
}

export interface OutboxOptions {
  readonly context: Context;
  readonly client: Client;
  readonly writer: Writer;
  readonly state: SourceState;
  /** In quotes. */
  readonly table: string;
  /** Whether the topic is the connector's own, which a row must not change. */
  readonly isReserved: (topic: string) => boolean;
  readonly warn: (text: string) => void;
}

export class Outbox {
  readonly #options: OutboxOptions;
  readonly #existingTopics = new Set<string>();
  /** The rows to look up, in order, and whether each is a snapshot's, which the stream may have sent already. */
  readonly #due = new Map<string, boolean>();
  readonly #xids = new Set<number>();
  #rows: Row[] = [];
  #refused: { readonly id: string; readonly error: string }[] = [];

  constructor(options: OutboxOptions) {
    this.#options = options;
  }

  get hasRows(): boolean {
    return this.#due.size > 0;
  }

  /** `xid` is null for a row of a snapshot. */
  add(version: Version, xid: number | null): void {
    if (textOf(version, "error") !== null) return;
    this.#due.set(identityOf(version), xid === null);
    if (xid !== null) this.#xids.add(xid);
    this.#options.writer.reserve(
      version.tuple.reduce((sum, field) => sum + (field?.length ?? 0), 0),
    );
  }

  /** Whether an update leaves a row to be sent that no lookup is due for, as one that clears its error does. */
  isRevived(version: Version): boolean {
    return textOf(version, "error") === null && !this.#due.has(identityOf(version));
  }

  /** A snapshot can have a row that other sessions do not see yet, and does not name its transaction. */
  async awaitOpenTransactions(): Promise<void> {
    const { rows } = await this.#options.client.query(
      `SELECT DISTINCT transactionid::text AS xid FROM pg_locks WHERE granted AND transactionid IS NOT NULL
        AND pid IN (SELECT pid FROM pg_locks WHERE relation = $1::regclass AND mode = 'RowExclusiveLock')`,
      [this.#options.table],
    );
    await this.#awaitEnd(rows.map(({ xid }) => xid));
  }

  /** A transaction is replicated a moment before other sessions see it, or long before with a synchronous standby. */
  async #awaitEnd(xids: readonly number[]): Promise<void> {
    const { client, context } = this.#options;
    const running = `SELECT FROM pg_locks WHERE transactionid = ANY ('{${xids}}'::xid[])`;
    while ((await client.query(running)).rowCount)
      await sleep(20, undefined, { signal: context.signal });
  }

  #write(id: string, version: Version): void {
    const text = (name: string): string | null => textOf(version, name);
    const bytes = (name: string): Buffer | string | null => {
      const given = text(name);
      return given !== null && version.columns.find((each) => each.name === name)?.type === "bytea"
        ? Buffer.from(given.slice(2), "hex")
        : given;
    };
    if (text("error") !== null) return;
    const [topic, dueText] = [text("topic") ?? "", text("deliver_at")];
    try {
      if (this.#options.isReserved(topic))
        throw new Error(`the topic ${topic} belongs to a connector`);
      if (text("token") === null)
        throw new Error("token is null; give that column the default gen_random_uuid()");
      const headers = [...headersOf(text("headers")), { key: TOKEN_HEADER, value: text("token") }];
      const record = {
        key: bytes("key"),
        value: bytes("value"),
        headers,
        deliverAt: dueText === null ? undefined : dueMs(dueText),
      };
      this.#rows.push({ id, topic, record });
      this.#options.writer.add(topic, record, 0);
    } catch (thrown) {
      this.#refused.push({ id, error: (thrown as Error).message });
    }
  }

  /** Commits all that the writer has, without the rows that the brokers refuse. Then it cleans the table. */
  async commit(): Promise<void> {
    const { context, state, table, warn, writer } = this.#options;
    const current = await this.#read();
    let deletedCount = 0;
    for (const [id, isFromSnapshot] of this.#due) {
      const version = current.get(id);
      if (version !== undefined) this.#write(id, version);
      else if (!isFromSnapshot) deletedCount++;
    }
    if (deletedCount > 0)
      warn(
        `rows of ${table} were deleted before their turn, and are not sent. Leave deleting to the connector`,
      );
    for (const [topic, rows] of this.#byTopic()) {
      if (this.#existingTopics.has(topic)) continue;
      await ensureTopics(context, [{ name: topic }]).then(
        () => this.#existingTopics.add(topic),
        (thrown: unknown) => this.#refuse(rows, thrown),
      );
    }
    for (;;) {
      const sent = this.#rows.map(({ id }) => id);
      const refused = [...Map.groupBy(this.#refused, ({ error }) => error)].map(
        ([error, rows]) => [error, rows.map(({ id }) => id)] as const,
      );
      state.set("handled", { sent, refused });
      try {
        await writer.commit();
        break;
      } catch (thrown) {
        if (!OF_ROW.test(toOttlaError(causeOf(thrown)).code)) throw thrown;
        for (const rows of this.#byTopic().values()) await this.#findRefused(rows);
        if (this.#rows.length === sent.length) throw thrown;
      }
    }
    context.progress.refusedCount += this.#refused.length + deletedCount;
    [this.#rows, this.#refused] = [[], []];
    this.#due.clear();
    this.#xids.clear();
    await this.clean();
  }

  /** Deletes or marks the rows of the last commit. After a crash, it is the first step. */
  async clean(): Promise<void> {
    const { client, state, table } = this.#options;
    const { refused = [], sent = [] } = state.get("handled") ?? {};
    if (sent.length + refused.length === 0) return;
    const isRow = `o.id = split_part(r.id, '/', 1)::int8
      AND left(encode(sha256(coalesce(o.token::text, '')::bytea), 'hex'), ${DIGEST_LENGTH}) = split_part(r.id, '/', 2)`;
    await client.query(
      `WITH deleted AS (DELETE FROM ${table} AS o USING unnest($1::text[]) AS r (id) WHERE ${isRow})
      UPDATE ${table} AS o SET error = r.error FROM unnest($2::text[], $3::text[]) AS r (id, error) WHERE ${isRow}`,
      [
        sent,
        refused.flatMap(([, ids]) => ids),
        refused.flatMap(([error, ids]) => ids.map(() => error)),
      ],
    );
    state.set("handled", undefined);
  }

  /** The due rows that are in the table. */
  async #read(): Promise<ReadonlyMap<string, Version>> {
    const { client, table } = this.#options;
    const ids = [...this.#due.keys()];
    const read = async (): Promise<Map<string, Version>> => {
      const { fields, rows } = await client.query<Tuple>({
        text: `SELECT * FROM ${table} WHERE id = ANY ($1::int8[])`,
        values: [`{${ids.map((id) => id.split("/")[0])}}`],
        rowMode: "array",
        types: { getTypeParser: () => String },
      });
      const columns = fields.map(({ dataTypeID, name }) => ({
        name,
        type: dataTypeID === BYTEA_OID ? "bytea" : "",
      }));
      return new Map(rows.map((tuple) => [identityOf({ columns, tuple }), { columns, tuple }]));
    };
    const found = await read();
    if (ids.every((id) => found.has(id) && textOf(found.get(id)!, "error") === null)) return found;
    await this.#awaitEnd([...this.#xids]);
    return await read();
  }

  #byTopic(): Map<string, Row[]> {
    return Map.groupBy(this.#rows, ({ topic }) => topic);
  }

  /** A refusal fails the whole batch, so it halves the rows until the cause stands alone. */
  async #findRefused(rows: readonly Row[]): Promise<void> {
    try {
      await this.#options.writer.try(
        rows[0]!.topic,
        rows.map(({ record }) => record),
      );
    } catch (thrown) {
      const { code } = toOttlaError(causeOf(thrown));
      if (rows.length === 1 || code === "TOPIC_AUTHORIZATION_FAILED" || !OF_ROW.test(code))
        return this.#refuse(rows, thrown);
      await this.#findRefused(rows.slice(0, rows.length >> 1));
      await this.#findRefused(rows.slice(rows.length >> 1));
    }
  }

  /** Throws the error unless the rows have caused it. */
  #refuse(rows: readonly Row[], thrown: unknown): void {
    const cause = causeOf(thrown);
    if (!(cause instanceof OttlaError && OF_ROW.test(cause.code))) throw thrown;
    const records = new Set(rows.map(({ record }) => record));
    this.#options.writer.remove(rows[0]!.topic, records);
    this.#rows = this.#rows.filter(({ record }) => !records.has(record));
    for (const { id } of rows) this.#refused.push({ id, error: cause.message.slice(0, 300) });
  }
}

function textOf({ columns, tuple }: Version, name: string): string | null {
  return tuple[columns.findIndex((column) => column.name === name)] ?? null;
}

/** Its id and its token's digest. A restored database gives the same ids, and even contents, to new rows, but never the same tokens. */
function identityOf(version: Version): string {
  const digest = hash("sha256", textOf(version, "token") ?? "").slice(0, DIGEST_LENGTH);
  return `${textOf(version, "id")}/${digest}`;
}

/** A value that is no string keeps its JSON text. */
function headersOf(json: string | null): { key: string; value: string | null }[] {
  if (json === null || json === "null") return [];
  if (!json.trimStart().startsWith("{")) throw new Error("headers must be a JSON object");
  const parts = partsOf(json);
  return Array.from({ length: parts.length / 2 }, (_, at) => {
    const value = parts[2 * at + 1]!;
    return {
      key: nameOf(parts[2 * at]!),
      value: value.startsWith('"') ? nameOf(value) : value === "null" ? null : value,
    };
  });
}

function dueMs(text: string): number {
  const ms = text.endsWith("+00") ? Date.parse(isoTime(text)) : Number.NaN;
  if (Number.isNaN(ms)) throw new Error(`deliver_at is ${text}; expected a finite timestamptz`);
  return ms;
}
