/**
 * Sends the rows of an outbox table to the topics that they name. A row is deleted after its record is
 * committed, so the table holds exactly what is still to be sent, even if the slot is lost. A row that
 * cannot be sent stays, with the reason in its column `error`.
 */
import { hash } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";
import { type Client, escapeLiteral } from "pg";
import type { RecordInput } from "../../client/index.ts";
import { nameOf, partsOf } from "../../core/base/json-spans.ts";
import { OttlaError, toOttlaError } from "../../core/model/errors.ts";
import type { Context } from "../connector.ts";
import { causeOf } from "../runner.ts";
import { ensureTopics } from "../topics.ts";
import { type RowChange, type Tuple, UNCHANGED } from "./core/pgoutput.ts";
import type { TypedColumn } from "./row-shape.ts";
import type { Handled, SourceState } from "./state.ts";
import { isoTime } from "./values.ts";
import type { Writer } from "./writer.ts";

/** What a row itself can cause. An outage causes none of these. */
const OF_ROW =
  /^INVALID_(?:ARGUMENT|RECORD|TOPIC)|^(?:MESSAGE_TOO_LARGE|POLICY_VIOLATION|TOPIC_AUTHORIZATION_FAILED)$/;

/** Each column's text, by its name. */
type Fields = Readonly<Record<string, string | null | undefined>>;

/** A row that its transaction may still update. */
interface Inserted {
  columns: readonly TypedColumn[];
  fields: Fields;
  readonly xid: number | null;
}

interface Row {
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
  readonly system: string;
  /** Whether the topic is the connector's own, which a row must not change. */
  readonly isReserved: (topic: string) => boolean;
}

export class Outbox {
  readonly #options: OutboxOptions;
  readonly #existingTopics = new Set<string>();
  #inserted: Inserted[] = [];
  readonly #byId = new Map<string, Inserted>();
  #rows: Row[] = [];
  #refused: { readonly id: string; readonly error: string }[] = [];
  #oid = 0;

  constructor(options: OutboxOptions) {
    this.#options = options;
  }

  get hasRows(): boolean {
    return this.#inserted.length > 0;
  }

  add(oid: number, columns: readonly TypedColumn[], tuple: Tuple, xid: number | null): void {
    const row = { columns, fields: fieldsOf(columns, tuple), xid };
    this.#oid = oid;
    this.#inserted.push(row);
    this.#byId.set(row.fields["id"]!, row);
    this.#options.writer.reserve(tuple.reduce((sum, field) => sum + (field?.length ?? 0), 0));
  }

  /** A row is sent as its own transaction left it. Returns false for an update that comes too late for that. */
  update(
    columns: readonly TypedColumn[],
    { after, before }: RowChange,
    xid: number | null,
  ): boolean {
    const fields = fieldsOf(columns, after!);
    const row = this.#byId.get(fieldsOf(columns, before ?? after!)["id"]!);
    // The connector's own updates set the error.
    if (row === undefined || row.xid !== xid) return fields["error"] !== null;
    Object.assign(row, { columns, fields: { ...row.fields, ...fields } });
    this.#byId.set(row.fields["id"]!, row);
    return true;
  }

  #write({ columns, fields }: Inserted): void {
    const text = (name: string): string | null => fields[name] ?? null;
    const bytes = (name: string): Buffer | string | null => {
      const given = text(name);
      return given !== null && columns.find((each) => each.name === name)?.type === "bytea"
        ? Buffer.from(given.slice(2), "hex")
        : given;
    };
    if (text("error") !== null) return;
    const [id, topic, dueText] = [text("id")!, text("topic") ?? "", text("deliver_at")];
    try {
      if (this.#options.isReserved(topic))
        throw new Error(`the topic ${topic} belongs to a connector`);
      const headers = headersOf(text("headers"));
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
    const { context, state, system, writer } = this.#options;
    for (const row of this.#inserted) this.#write(row);
    const xids = [...new Set(this.#inserted.flatMap(({ xid }) => xid ?? []))];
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
      const digests = idsOf({ sent, refused }).map((id) => digestOf(this.#byId.get(id)!.fields));
      state.set("handled", { system, oid: this.#oid, xids, sent, refused, digests });
      try {
        await writer.commit();
        break;
      } catch (thrown) {
        if (!OF_ROW.test(toOttlaError(causeOf(thrown)).code)) throw thrown;
        for (const rows of this.#byTopic().values()) await this.#findRefused(rows);
        if (this.#rows.length === sent.length) throw thrown;
      }
    }
    context.progress.refusedCount += this.#refused.length;
    [this.#inserted, this.#rows, this.#refused] = [[], [], []];
    this.#byId.clear();
    const handled = state.get("handled")!;
    if (!(await this.#apply(handled))) {
      await this.#awaitVisible(handled);
      await this.#apply(handled);
    }
    state.set("handled", undefined);
  }

  /**
   * Deletes or marks the rows of the last commit before a crash. It compares their contents, because
   * a database that was restored meanwhile gives their ids to new rows.
   */
  async clean(): Promise<void> {
    const { client, state, system, table } = this.#options;
    const handled = state.get("handled");
    if (handled === undefined) return;
    if (handled.system === system) {
      await this.#awaitVisible(handled);
      const ids = idsOf(handled);
      const digests = new Map(ids.map((id, at) => [id, handled.digests[at]]));
      const { rows } = await client.query<Fields>({
        text: `SELECT * FROM ${table} WHERE id = ANY ($1::int8[])`,
        values: [ids],
        types: { getTypeParser: () => String },
      });
      const same = new Set(
        rows.flatMap((row) => (digests.get(row["id"]!) === digestOf(row) ? row["id"]! : [])),
      );
      const isSame = (id: string): boolean => same.has(id);
      await this.#apply({
        ...handled,
        sent: handled.sent.filter(isSame),
        refused: handled.refused.map(([error, each]) => [error, each.filter(isSame)]),
      });
    }
    state.set("handled", undefined);
  }

  /** A transaction is replicated a moment before other sessions see it, or long before with a synchronous standby. */
  async #awaitVisible({ xids }: Handled): Promise<void> {
    const { client, context } = this.#options;
    const running = `SELECT FROM pg_locks WHERE transactionid = ANY ('{${xids}}'::xid[])`;
    while ((await client.query(running)).rowCount)
      await sleep(20, undefined, { signal: context.signal });
  }

  /** Returns whether it found every row. A table that was created again under the name has other rows. */
  async #apply({ oid, refused, sent }: Handled): Promise<boolean> {
    const { client, table } = this.#options;
    const errors = refused.flatMap(([error, ids]) => ids.map(() => error));
    const isSame = `${escapeLiteral(table)}::regclass = ${oid}::oid`;
    const { rows } = await client.query(
      `WITH deleted AS (DELETE FROM ${table} WHERE id = ANY ($1::int8[]) AND ${isSame} RETURNING 1),
        marked AS (UPDATE ${table} AS o SET error = r.error FROM unnest($2::int8[], $3::text[]) AS r (id, error)
          WHERE o.id = r.id AND ${isSame} RETURNING 1)
      SELECT ((SELECT count(*) FROM deleted) + (SELECT count(*) FROM marked))::int AS found`,
      [`{${sent}}`, refused.flatMap(([, ids]) => ids), errors],
    );
    return rows[0].found === sent.length + errors.length;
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

/** Without the large values that an update has left unchanged. */
function fieldsOf(columns: readonly TypedColumn[], tuple: Tuple): Fields {
  const fields: Record<string, string | null> = {};
  for (const [at, { name }] of columns.entries()) {
    const text = tuple[at];
    if (text !== UNCHANGED) fields[name] = text;
  }
  return fields;
}

function idsOf({ refused, sent }: Pick<Handled, "refused" | "sent">): string[] {
  return [...sent, ...refused.flatMap(([, ids]) => ids)];
}

function digestOf(fields: Fields): string {
  const content = ["topic", "key", "value", "headers", "deliver_at"].map((name) => fields[name]);
  return hash("sha256", JSON.stringify(content), "base64url").slice(0, 8);
}

/** A value that is no string keeps its JSON text. */
function headersOf(json: string | null): RecordInput["headers"] {
  if (json === null || json === "null") return undefined;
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
