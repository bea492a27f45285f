import { writeFileSync } from "node:fs";
import { expect, it } from "vitest";
import { textOf } from "../tidy/source-files.ts";
import { duck } from "./sink-support.ts";
import { newCase, recordsOf, useWorld } from "./support.ts";

const world = useWorld();

it("runs the file that opens the manual's page, and writes the record that it shows", async () => {
  const page = textOf("docs/connect.md");
  const { command, directory, file, sql, start, url } = await newCase(world);
  await sql(`CREATE TABLE orders (id int PRIMARY KEY, customer text, total numeric(10,2));
    INSERT INTO orders VALUES (1, 'alice', 12.5)`);
  const yaml = /```yaml\n([^`]*)```/.exec(page)![1]!;
  writeFileSync(file, yaml.replace("urlEnv: DATABASE_URL", `url: ${url}`));
  const { stdout } = await command(file, "--check");
  const [shown, statement] = /^shop: problem: .*\n(.*)/m.exec(stdout)!;
  expect(page).toContain(shown.replace(/^/gm, "    "));
  await sql(statement!);
  writeFileSync(file, yaml);
  const run = start([], { DATABASE_URL: url });
  const totals = () =>
    duck(`SELECT total::text AS total FROM '${directory}/lake/**/*.parquet'`).catch(() => []);
  await run.until("the lake has the row", async () => (await totals()).length > 0);
  expect(await totals()).toEqual([{ total: "12.50" }]);
  const [record] = await recordsOf(world, "shop.public.orders");
  expect(page).toContain(`\n    ${record!.key} ${record!.value}\n`);
});
