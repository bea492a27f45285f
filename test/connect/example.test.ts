/** Runs the SQL and the file of examples/connect on plain processes, and reads the results as its README does. */
import { cpSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { DuckDBInstance } from "@duckdb/node-api";
import { expect, it } from "vitest";
import { PACKAGE_ROOT } from "../../src/adapters/system/package-root.ts";
import { GUARD_SQL } from "../../src/connect/source/whole-rows.ts";
import { compareText } from "../../src/core/base/text.ts";
import { run } from "../../tools/compat/programs.ts";
import { jsonLines } from "../support/cli.ts";
import { newCase, recordsOf, useWorld } from "./support.ts";

const world = useWorld();

it("takes an order to its topic, to the other database and to the files", async () => {
  const { command, directory, start } = await newCase(world);
  cpSync(join(PACKAGE_ROOT, "examples/connect"), directory, { recursive: true });
  const { port, programs, url } = world.postgres;
  const environment = {
    SHOP_URL: `postgresql://shop@127.0.0.1:${port}/shop`,
    REPORTS_URL: `postgresql://shop@127.0.0.1:${port}/reports`,
    SHOP_PASSWORD: "it's a secret",
  };
  const psql = async (database: string, ...words: string[]) => {
    const line = [join(programs, "psql"), database, "-XqAt", "-v", "ON_ERROR_STOP=1", ...words];
    return (await run(line, { directory, environment })).stdout;
  };
  const copied = () =>
    psql(environment.REPORTS_URL, "-c", "SELECT id, total FROM orders ORDER BY id").catch(String);
  expect(readFileSync(join(directory, "schema.sql"), "utf8")).toContain(GUARD_SQL);
  await psql(url, "-f", "schema.sql");
  const connect = start([], environment);
  await connect.until(
    "the snapshot is copied",
    async () => (await copied()) === "1|12.50\n2|99.00\n",
  );

  await psql(environment.SHOP_URL, "-f", "order.sql");
  await expect.poll(copied).toBe("1|15.00\n3|7.25\n");
  const events = await recordsOf(world, "order-events");
  expect(events.map(({ value }) => JSON.parse(`${value}`))).toEqual([
    { event: "placed", order_id: 3, total: 7.25 },
  ]);

  const [, query] = /duckdb -c "(.*)"/.exec(readFileSync(join(directory, "README.md"), "utf8"))!;
  const duckdb = await (await DuckDBInstance.create()).connect();
  const read = async (sql: string) =>
    (await duckdb.runAndReadAll(sql.replace("'lake/", `'${directory}/lake/`)))
      .getRowsJson()
      .map(String)
      .sort(compareText);
  await expect
    .poll(() => read(query!))
    .toEqual([
      '{"id":1},12.50,false',
      '{"id":1},15.00,false',
      '{"id":2},,true',
      '{"id":2},99.00,false',
      '{"id":3},7.25,false',
    ]);
  await expect
    .poll(() => read("SELECT event FROM 'lake/order-events/**/*.parquet'"))
    .toEqual(["placed"]);
  await expect
    .poll(async () => jsonLines((await command("status", "--output", "json")).stdout))
    .toMatchObject([
      { name: "lake", state: "running", recordsCount: 6, lagRecords: 0, warnings: [] },
      { name: "reports", state: "running", recordsCount: 7, lagRecords: 0 },
      { name: "shop", state: "running", recordsCount: 8 },
    ]);
});
