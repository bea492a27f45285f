/**
 * Sends the rows of an outbox table to the topics that they name. A row is deleted after its record is
 * committed, so the table holds exactly what is still to be sent, even if the slot is lost. A row that
 * cannot be sent stays, with the reason in its column `error`.
 */
import { setTimeout as sleep } from "node:timers/promises";
import { type Client, escapeLiteral } from "pg";
import type { RecordInput } from "../../client/index.ts";
import { nameOf, partsOf } from "../../core/base/json-spans.ts";
import { OttlaError, toOttlaError } from "../../core/model/errors.ts";
import type { Context } from "../connector.ts";
import { causeOf } from "../runner.ts";
import { ensureTopics } from "../topics.ts";
import type { Tuple } from "./core/pgoutput.ts";
import type { TypedColumn } from "./row-shape.ts";
import type { Handled, SourceState } from "./state.ts";
import { isoTime } from "./values.ts";
import type { Writer } from "./writer.ts";

/** What a row itself can cause. An outage causes none of these. */
const OF_ROW =
  /^INVALID_(?:ARGUMENT|RECORD|TOPIC)|^(?:MESSAGE_TOO_LARGE|POLICY_VIOLATION|TOPIC_AUTHORIZATION_FAILED)$/;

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
  #rows: Row[] = [];
  #refused: { readonly id: string; readonly error: string }[] = [];
  #xids = new Set<number>();
  #oid = 0;

  constructor(options: OutboxOptions) {
    this.#options = options;
  }

  get hasRows(): boolean {
    return this.#rows.length + this.#refused.length > 0;
  }

  add(oid: number, columns: readonly TypedColumn[], tuple: Tuple, xid: number | null): void {
    const indexOf = (name: string): number => columns.findIndex((column) => column.name === name);
    const text = (name: string): string | null => tuple[indexOf(name)] ?? null;
    const bytes = (name: string): Buffer | string | null => {
      const given = text(name);
      return given !== null && columns[indexOf(name)]!.type === "bytea"
        ? Buffer.from(given.slice(2), "hex")
        : given;
    };
    if (text("error") !== null) return;
    const [id, topic, dueText] = [text("id")!, text("topic") ?? "", text("deliver_at")];
    this.#oid = oid;
    if (xid !== null) this.#xids.add(xid);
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
      this.#options.writer.add(
        topic,
        record,
        tuple.reduce((sum, field) => sum + (field?.length ?? 0), 0),
      );
    } catch (thrown) {
      this.#refused.push({ id, error: (thrown as Error).message });
    }
  }

  /** Commits all that the writer has, without the rows that the brokers refuse. Then it cleans the table. */
  async commit(): Promise<void> {
    const { context, state, system, writer } = this.#options;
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
      state.set("handled", { system, oid: this.#oid, xids: [...this.#xids], sent, refused });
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
    [this.#rows, this.#refused, this.#xids] = [[], [], new Set()];
    await this.clean();
  }

  /** Deletes or marks the rows of the last commit. After a crash, it is the first step. */
  async clean(): Promise<void> {
    const { client, context, state, system } = this.#options;
    const handled = state.get("handled");
    if (handled === undefined) return;
    if (handled.system === system && !(await this.#apply(handled))) {
      // A transaction is replicated a moment before other sessions see it, or long before with a synchronous standby.
      const running = `SELECT FROM pg_locks WHERE transactionid = ANY ('{${handled.xids}}'::xid[])`;
      while ((await client.query(running)).rowCount)
        await sleep(20, undefined, { signal: context.signal });
      await this.#apply(handled);
    }
    state.set("handled", undefined);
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
