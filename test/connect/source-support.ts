import { expect } from "vitest";
import type { WatchedProcess } from "../support/watched-process.ts";
import { newCase, recordsOf, type World } from "./support.ts";

/** Gives each table but an outbox the identity that a source needs, as it is created. */
const WHOLE_ROWS = `CREATE FUNCTION whole_rows() RETURNS event_trigger LANGUAGE plpgsql AS $$
  DECLARE name text;
  BEGIN
    FOR name IN SELECT object_identity FROM pg_event_trigger_ddl_commands()
      WHERE command_tag = 'CREATE TABLE' AND object_identity NOT LIKE '%.outbox'
    LOOP EXECUTE format('ALTER TABLE %s REPLICA IDENTITY FULL', name); END LOOP;
  END $$;
  CREATE EVENT TRIGGER whole_rows ON ddl_command_end WHEN TAG IN ('CREATE TABLE') EXECUTE FUNCTION whole_rows()`;
/** Begins a schema whose tables keep PostgreSQL's default identity. */
export const DEFAULT_IDENTITY = "DROP EVENT TRIGGER whole_rows;";

/** A database with `schema`, and a file with one source that has `fields`. */
export async function sourceCase(world: World, schema: string, fields: object) {
  const test = await newCase(world);
  await test.sql(WHOLE_ROWS);
  await test.sql(schema.replaceAll("$name", test.name));
  const describe = (now: object) =>
    test.write({ fromPostgres: [{ name: test.name, url: test.url, ...now }] });
  describe(fields);
  const records = (table: string) => recordsOf(world, `${test.name}.public.${table}`);
  /** Each record as `KEY VALUE`. */
  const lines = async (table: string) =>
    (await records(table)).map(({ key, value }) => `${key} ${value}`);
  const latest = async (table: string) => {
    const rows = new Map((await records(table)).map(({ key, value }) => [`${key}`, value]));
    return [...rows.values()]
      .filter((value) => value !== null)
      .map((value) => JSON.parse(`${value}`));
  };
  return {
    ...test,
    slot: `ottla_${test.name}`,
    describe,
    records,
    lines,
    /** Starts the connector, and waits for the end of its snapshots. */
    async follow() {
      const run = test.start();
      await run.until("it follows", () => run.stderr.includes("following the changes"));
      return run;
    },
    untilLines: (run: WatchedProcess, table: string, count: number) =>
      run.until(
        `${table} has ${count} records`,
        async () => (await records(table)).length >= count,
      ),
    /** For tables with a column `id`, and types for which `to_jsonb` agrees. */
    async untilEqual(run: WatchedProcess, table: string) {
      const plain = (rows: Record<string, unknown>[]) =>
        rows
          .map((row) =>
            Object.fromEntries(
              Object.entries(row)
                .filter(([, value]) => value !== null)
                .sort(),
            ),
          )
          .toSorted((left, right) => Number(left["id"]) - Number(right["id"]));
      const wanted = plain(
        (await test.sql(`SELECT to_jsonb(t) AS row FROM ${table} t`)).map(({ row }) => row),
      );
      const isEqual = async () =>
        JSON.stringify(plain(await latest(table))) === JSON.stringify(wanted);
      await run.until(`the topic equals ${table}`, isEqual).catch(async (thrown) => {
        expect(plain(await latest(table)), `${thrown}`).toEqual(wanted);
      });
    },
    /** Runs the connector until it stops by itself, and returns what it said. */
    async refusal() {
      const { code, stderr } = await test.command(test.file);
      expect(code, stderr).toBe(3);
      return stderr;
    },
  };
}
