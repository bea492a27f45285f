/** Reads the database, the topics, the copied tables and the files, and compares them. */
import { join } from "node:path";
import { DuckDBInstance } from "@duckdb/node-api";

import { Client, escapeIdentifier } from "pg";
import { readTopic } from "../../src/connect/topics.ts";
import { EVENTS_TOPIC, TABLES } from "./application.ts";
import { type FORMATS, type Site, targetUrl } from "./site.ts";
import { type Change, type TextRecord, wrongBodies, wrongChanges } from "./verdicts.ts";

export interface TopicRecord extends TextRecord {
  readonly partition: number;
  readonly offset: number;
}

async function query<Row>(url: string, text: string): Promise<Row[]> {
  const client = new Client(url);
  await client.connect();
  return (await client.query(text).finally(() => client.end())).rows;
}

/** The committed records. */
export async function readRecords({ admin, cluster }: Site, topic: string): Promise<TopicRecord[]> {
  const records: TopicRecord[] = [];
  const context = { admin, client: cluster.clientOptions, signal: AbortSignal.timeout(180_000) };
  await readTopic(context, topic, (batch) => {
    for (const { key, offset, partition, value } of batch) {
      const [id] = Object.values(JSON.parse(`${key}`));
      records.push({ key: `${id}`, value: value?.toString() ?? null, partition, offset });
    }
  });
  return records;
}

/** The place in `changes` after which each change must have a record of its own. */
export async function markChanges({ postgres }: Site): Promise<number> {
  return Number(await postgres.psql("-c", "SELECT nextval('changes_place_seq')"));
}

/** `table` may be `outbox`, whose events are all required. */
export async function wrongRecords(
  { postgres }: Site,
  { mark, records, table }: { table: string; mark: number; records: readonly TextRecord[] },
): Promise<string[]> {
  const changes = await query<Change>(
    postgres.url,
    `SELECT key, rev::int, place > ${table === "outbox" ? 0 : mark} AS "isRequired"
      FROM changes WHERE of_table = '${table}' ORDER BY place`,
  );
  return [
    ...(changes.some(({ isRequired }) => isRequired) ? [] : ["the load has not changed it"]),
    ...wrongChanges(changes, records, table === "customers"),
    ...(table === "documents" ? wrongBodies(records) : []),
  ];
}

export async function rowsInOutbox({ postgres }: Site): Promise<string[]> {
  const rows = await query<object>(postgres.url, "SELECT * FROM outbox LIMIT 10");
  return rows.map((row) => `it has ${JSON.stringify(row)}`);
}

/** Compares each copied table with its source, by the text of each of the source's columns. */
export async function wrongTables({ postgres }: Site): Promise<string[]> {
  const wrong: string[] = [];
  const compare = async (table: string, source: string, target: string): Promise<void> => {
    const rowsOf = (url: string, select: string) =>
      query<{ text: string }>(url, select).then((rows) => rows.map(({ text }) => text));
    const [expected, found] = await Promise.all([
      rowsOf(postgres.url, source),
      rowsOf(targetUrl(postgres), target).catch((thrown: Error) => [thrown.message]),
    ]);
    wrong.push(...otherItems(found, expected).map((text) => `${table} ${text}`));
  };
  for (const table of TABLES) {
    const columns = await query<{ name: string }>(
      postgres.url,
      `SELECT attname AS name FROM pg_attribute
        WHERE attrelid = '${table}'::regclass AND attnum > 0 AND NOT attisdropped ORDER BY attnum`,
    );
    const select = `SELECT ROW(${columns.map(({ name }) => escapeIdentifier(name))})::text AS text FROM ${table}`;
    await compare(table, select, select);
  }
  const events = "SELECT rev::text AS text FROM";
  await compare(
    EVENTS_TOPIC,
    `${events} changes WHERE of_table = 'outbox'`,
    `${events} ${EVENTS_TOPIC}`,
  );
  return wrong;
}

/** DuckDB must read each record once, with its own version. */
export async function wrongFiles(
  { directory }: Site,
  format: (typeof FORMATS)[number],
  topics: ReadonlyMap<string, readonly TopicRecord[]>,
): Promise<string[]> {
  const instance = await DuckDBInstance.create();
  const duck = await instance.connect();
  const wrong: string[] = [];
  for (const [topic, records] of topics) {
    const files = join(directory, format, topic, "**", `*.${format}`);
    const from = `${format === "parquet" ? "read_parquet" : "read_json"}('${files}', union_by_name = true)`;
    const found = await duck
      .runAndReadAll(`SELECT concat_ws(' ', _partition, _offset, rev) FROM ${from}`)
      .then(
        (result) => result.getRows().map(String),
        (thrown: Error) => [thrown.message],
      );
    const expected = records.map(({ offset, partition, value }) =>
      [partition, offset, ...(value === null ? [] : [JSON.parse(value).rev])].join(" "),
    );
    wrong.push(...otherItems(found, expected).map((text) => `${topic} ${text}`));
  }
  duck.closeSync();
  instance.closeSync();
  return wrong;
}

/** Compares two lists in any order, and gives an example of what is missing and of what is too much. */
function otherItems(found: readonly string[], expected: readonly string[]): string[] {
  const surplus = new Map<string, number>();
  for (const item of found) surplus.set(item, (surplus.get(item) ?? 0) + 1);
  for (const item of expected) surplus.set(item, (surplus.get(item) ?? 0) - 1);
  return [-1, 1].flatMap((sign) => {
    const items = [...surplus].filter(([, count]) => Math.sign(count) === sign);
    if (items.length === 0) return [];
    const what = sign < 0 ? `lacks ${items.length} rows` : `has ${items.length} rows too many`;
    return `${what}, such as ${items[0]![0].slice(0, 700)}`;
  });
}
