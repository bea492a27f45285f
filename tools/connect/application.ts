/** The drill's application: its tables, its load, and the statements that a migration or a batch job would run. */

import { addAbortListener } from "node:events";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { GUARD_SQL } from "../../src/connect/source/whole-rows.ts";
import type { Postgres } from "../compat/postgres.ts";
import { LongRun, run } from "../compat/programs.ts";

/** Each table's key. The first has 100,000 rows, so a fault can hit its snapshot. */
const KEYS: Readonly<Record<string, string>> = {
  pgbench_accounts: "aid",
  pgbench_branches: "bid",
  pgbench_tellers: "tid",
  pgbench_history: "id",
  /** Its columns change. */
  customers: "id",
  /** Rows are deleted, and keys change. */
  sessions: "id",
  /** Updates leave a large value unchanged, which only the old row then has. */
  documents: "id",
  /** It is truncated. */
  carts: "id",
  /** It gets the large transaction. */
  imports: "id",
  /** It has the common types. */
  kinds: "id",
};
export const TABLES: readonly string[] = Object.keys(KEYS);
export const EVENTS_TOPIC = "events";

const TRANSACTIONS_PER_SECOND = 150;

const SCHEMA = `
ALTER TABLE pgbench_history ADD id bigserial PRIMARY KEY;
CREATE TABLE customers (id int PRIMARY KEY, name text NOT NULL, orders int NOT NULL DEFAULT 0);
CREATE TABLE sessions (id bigint PRIMARY KEY, hits int NOT NULL);
CREATE TABLE documents (id int PRIMARY KEY, views int, body text, digest text);
ALTER TABLE documents ALTER body SET STORAGE EXTERNAL;
CREATE TABLE carts (id int PRIMARY KEY, items int);
CREATE TABLE imports (id serial PRIMARY KEY, line text);
CREATE TYPE mood AS ENUM ('sad', 'so so', 'happy');
CREATE TABLE kinds (
  id int PRIMARY KEY, flag bool, small int2, big int8, single float4, double float8, price numeric(12, 2),
  amount numeric, note text, code varchar(40), fixed char(5), token uuid, bytes bytea, plain json, doc jsonb,
  day date, clock time, clock_ms time(3), moment timestamp, moment_ms timestamp(3), instant timestamptz,
  span interval, numbers int[], words text[], mood mood, address inet);
${TABLES.map((table) => `ALTER TABLE ${table} REPLICA IDENTITY FULL;`).join("\n")}
${GUARD_SQL}
CREATE TABLE outbox (
  id bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY, topic text NOT NULL, key text, value jsonb,
  headers jsonb, deliver_at timestamptz, error text, token uuid NOT NULL DEFAULT gen_random_uuid());
CREATE SEQUENCE fresh_keys START 1000000;

CREATE FUNCTION write_document(n int, seed int) RETURNS void LANGUAGE sql AS $$
  INSERT INTO documents (id, views, body, digest)
    SELECT n, 0, body, md5(body) FROM repeat(md5(seed::text), 150) AS body
    ON CONFLICT (id) DO UPDATE SET body = excluded.body, digest = excluded.digest $$;

CREATE FUNCTION write_kinds(n int, seed int) RETURNS void LANGUAGE sql AS $$
  DELETE FROM kinds WHERE id = n;
  INSERT INTO kinds (id) SELECT n WHERE seed % 7 > 0 ON CONFLICT DO NOTHING;
  UPDATE kinds SET
    flag = seed % 2 = 0, small = seed % 30000 - 15000, big = 9223372036854775807 - seed, single = seed / 7.0,
    double = seed / 3.0 * 10 ^ (seed % 40 - 20), price = seed / 100.0 - 500, amount = seed * 1234567890123.000000789,
    note = E'a "line"\\n\\t\\\\ of \\u00e9\\U0001F600 ' || seed, code = seed, fixed = 'ab', token = md5(seed::text)::uuid,
    bytes = '\\x00ff' || sha256(seed::text::bytea), plain = format('{"b": 1,  "a": [%s]}', seed)::json,
    doc = jsonb_build_object('large', 12345678901234567890123 + seed, 'list', '[null, 1.50, "x"]'::jsonb),
    day = t, clock = t, clock_ms = t, moment = t, moment_ms = t, instant = t,
    span = make_interval(0, seed % 30, 0, seed % 20, 0, seed % 5000, seed % 600 / 10.0),
    numbers = ARRAY[seed, NULL, -1], words = ARRAY['a,b', '', 'NULL', NULL, '"{}"'],
    mood = (enum_range(NULL::mood))[seed % 3 + 1], address = '10.0.0.0'::inet + seed
  FROM (SELECT timestamp '1950-01-01' + seed * CASE seed % 3 WHEN 0 THEN interval '1 hour' ELSE '3000.000017 s' END) AS at (t)
  WHERE id = n AND seed % 7 > 1 $$;

INSERT INTO customers SELECT n, 'customer ' || n FROM generate_series(1, 1000) AS n;
INSERT INTO sessions SELECT n, 0 FROM generate_series(1, 300) AS n;
INSERT INTO carts SELECT n, 0 FROM generate_series(1, 300) AS n;
SELECT write_document(n, n), write_kinds(n, n * 4999) FROM generate_series(1, 200) AS n;`;

/**
 * The oracle, which does not depend on logical replication. Each version of a row has a `rev` of its own,
 * and a trigger lists it in `changes`, in the same transaction. The row's lock puts a key's changes in order.
 */
const ORACLE = `
CREATE SEQUENCE revs;
CREATE TABLE changes (place bigserial, of_table text, key text, rev bigint);
CREATE FUNCTION revise() RETURNS trigger LANGUAGE plpgsql AS $$
  BEGIN NEW.rev = nextval('revs'); RETURN NEW; END $$;
CREATE FUNCTION list_event() RETURNS trigger LANGUAGE plpgsql AS $$
  BEGIN INSERT INTO changes VALUES (DEFAULT, 'outbox', NEW.key::json ->> 'id', (NEW.value -> 'rev')::bigint);
  RETURN NULL; END $$;
-- Each change of a customer names the columns that the table had then.
ALTER TABLE customers ADD columns_then text;
CREATE FUNCTION name_columns() RETURNS trigger LANGUAGE plpgsql AS $$
  BEGIN NEW.columns_then = (SELECT string_agg(name, ',') FROM json_object_keys(to_json(NEW)) AS name);
  RETURN NEW; END $$;
CREATE TRIGGER name_columns BEFORE INSERT OR UPDATE ON customers FOR EACH ROW EXECUTE FUNCTION name_columns();
CREATE TRIGGER list AFTER INSERT ON outbox FOR EACH ROW EXECUTE FUNCTION list_event();
${Object.entries(KEYS)
  .map(
    ([table, key]) => `
ALTER TABLE ${table} ADD rev bigint DEFAULT nextval('revs');
ALTER TABLE ${table} ALTER rev DROP DEFAULT;
INSERT INTO changes (of_table, key, rev) SELECT '${table}', ${key}, rev FROM ${table};
CREATE FUNCTION list_${table}() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
  IF TG_OP = 'TRUNCATE' THEN
    INSERT INTO changes (of_table, key) SELECT '${table}', ${key} FROM ${table};
    RETURN NULL;
  END IF;
  IF TG_OP <> 'INSERT' AND OLD.${key} IS DISTINCT FROM NEW.${key} THEN
    INSERT INTO changes VALUES (DEFAULT, '${table}', OLD.${key}, NULL);
  END IF;
  IF TG_OP <> 'DELETE' THEN INSERT INTO changes VALUES (DEFAULT, '${table}', NEW.${key}, NEW.rev); END IF;
  RETURN NULL;
END $$;
CREATE TRIGGER revise BEFORE INSERT OR UPDATE ON ${table} FOR EACH ROW EXECUTE FUNCTION revise();
CREATE TRIGGER list AFTER INSERT OR UPDATE OR DELETE ON ${table} FOR EACH ROW EXECUTE FUNCTION list_${table}();
CREATE TRIGGER list_all BEFORE TRUNCATE ON ${table} EXECUTE FUNCTION list_${table}();`,
  )
  .join("")}`;

/** The customer's lock makes the order of its events that of their commits. */
const order = (end: string): string => `BEGIN;
UPDATE customers SET orders = orders + 1 WHERE id = :n % 40 + 1;
INSERT INTO outbox (topic, key, value) SELECT '${EVENTS_TOPIC}', format('{"id":%s}', :n % 40 + 1),
  jsonb_build_object('rev', nextval('revs')) FROM generate_series(0, :seed % 3);
${end};`;

/** pgbench scripts with their weights. Its own TPC-B script has 30. */
const SCRIPTS: readonly (readonly [number, string])[] = [
  [12, order("COMMIT")],
  [3, order("ROLLBACK")],
  [
    8,
    "INSERT INTO sessions VALUES (:n, 0) ON CONFLICT (id) DO UPDATE SET hits = sessions.hits + 1;",
  ],
  [3, "DELETE FROM sessions WHERE id = :n;"],
  [2, "UPDATE sessions SET id = nextval('fresh_keys') WHERE id = :n;"],
  [6, "UPDATE documents SET views = views + 1 WHERE id = :n;"],
  [2, "SELECT write_document(:n, :seed);"],
  [1, "UPDATE documents SET id = nextval('fresh_keys') WHERE id = :n;"],
  [4, "INSERT INTO carts VALUES (:n, 1) ON CONFLICT (id) DO UPDATE SET items = carts.items + 1;"],
  [3, "SELECT write_kinds(:n, :seed);"],
];

export const TRUNCATE = "TRUNCATE carts; INSERT INTO carts VALUES (1, 0), (1000, 0)";

/** Its records take about 50 MB, and a source commits at most 32 MiB atomically. */
export const LARGE_TRANSACTION =
  "INSERT INTO imports (line) SELECT repeat(md5(n::text), 60) FROM generate_series(1, 25000) AS n";

/** One round of migrations. The updates make each new form of a row reach the topic as a change too. */
export function columnChanges(round: number): string[] {
  const [tier, note, remark] = ["tier", "note", "remark"].map((name) => `${name}_${round}`);
  const alter = "ALTER TABLE customers";
  const update = (assignment: string) => `UPDATE customers SET ${assignment} WHERE id % 10 = 0`;
  return [
    `${alter} ADD ${tier} int DEFAULT 7, ADD spare_${round} text DEFAULT 'spare'`,
    `${alter} ADD ${note} text; ${update(`${note} = 'note ' || id`)}`,
    `${alter} RENAME ${note} TO ${remark}`,
    `${alter} ALTER ${tier} TYPE bigint USING ${tier} + id; ${update(`${tier} = 5000000000 + id`)}`,
    `${alter} DROP spare_${round}`,
  ];
}

export async function createApplication(postgres: Postgres): Promise<void> {
  await run([join(postgres.programs, "pgbench"), "--initialize", "--quiet", postgres.url]);
  await postgres.psql("-c", SCHEMA, "-c", ORACLE);
}

/** Runs pgbench until `signal` aborts. It ends when PostgreSQL dies, so it is started again. */
export async function runLoad(
  postgres: Postgres,
  { directory, seed, signal }: { directory: string; seed: number; signal: AbortSignal },
): Promise<void> {
  const files = SCRIPTS.map(([weight, script], index) => {
    const file = join(directory, `load-${index}.sql`);
    writeFileSync(file, `\\set n random(1, 200)\n\\set seed random(1, 1000000)\n${script}\n`);
    return `--file=${file}@${weight}`;
  });
  for (let starts = 0; !signal.aborted; starts++) {
    const pgbench = new LongRun(
      [
        ...[join(postgres.programs, "pgbench"), "--no-vacuum", "--client=4", "--time=1000000"],
        ...[`--rate=${TRANSACTIONS_PER_SECOND}`, `--random-seed=${seed + starts}`],
        ...["--builtin=tpcb-like@30", ...files, postgres.url],
      ],
      () => undefined,
    );
    using _ = addAbortListener(signal, () => void pgbench.kill());
    await pgbench.ended;
    if (/ERROR:/.test(pgbench.stderr)) throw new Error(`the load has failed: ${pgbench.stderr}`);
    await sleep(300);
  }
}
