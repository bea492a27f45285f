import { expect, it } from "vitest";
import { duck, newTopic, typed } from "./sink-support.ts";
import { newCase, useWorld } from "./support.ts";

const world = useWorld();

it("keeps each partition's own position when a copy gets the partitions of another", async () => {
  const { name, sql, start, url, write } = await newCase(world);
  const topics = ["a", "b"].map((table) => `${name}.${table}`);
  const sends = await Promise.all(topics.map((topic) => newTopic(world, topic, { partitions: 3 })));
  write({ toPostgres: [{ name, url, topics }] });
  /** Each partition gets another number of records: 63 in all. */
  const round = () =>
    Promise.all(
      sends.flatMap((send, at) =>
        [0, 1, 2].map((partition) =>
          send(
            Array.from({ length: 2 ** (3 * at + partition) }, () => ({
              partition,
              value: '{"n":1}',
            })),
          ),
        ),
      ),
    );
  const count = async () => (await sql("TABLE a UNION ALL TABLE b").catch(() => [])).length;
  const members = async () => (await world.admin.describeGroups([`connect.${name}`]))[0]!.members;
  await round();
  const [first, second] = [start(), start()];
  await first.until("all is stored", async () => (await count()) === 63);
  await expect
    .poll(async () => (await members()).filter(({ assignment }) => assignment.length > 0))
    .toHaveLength(2);
  await second.stop();
  for (const expected of [126, 189]) {
    await round();
    await first.until("all is stored", async () => (await count()) === expected);
  }
  const stored = await sql(
    "SELECT next_offset::int FROM ottla_positions ORDER BY topic, partition",
  );
  expect(stored.map((row) => row.next_offset)).toEqual([3, 6, 12, 24, 48, 96]);
  expect(first.stderr).not.toContain("has lost records");
});

it("writes nothing into a table that a source reads", async () => {
  const { command, file, name, sql, url, write } = await newCase(world);
  await sql(
    "CREATE TABLE t (id int PRIMARY KEY); ALTER TABLE t REPLICA IDENTITY FULL; INSERT INTO t VALUES (1)",
  );
  const [before] = await sql("SELECT xmin FROM t");
  write({
    fromPostgres: [{ name, url, tables: ["t"] }],
    toPostgres: [{ name: `${name}-copy`, url, topics: [`${name}.public.t`] }],
  });
  expect((await command(file)).stderr).toContain('"public"."t" is a table that a source reads');
  expect(await sql("SELECT xmin FROM t")).toEqual([before]);
  expect((await command(file, "--check")).code).toBe(3);
});

it("copies a table only without constraints between rows, and names a view that blocks a new type", async () => {
  const { command, file, name, sql, start, url, write } = await newCase(world);
  await sql(`CREATE TABLE t (id int PRIMARY KEY, n int UNIQUE, own serial UNIQUE); CREATE UNIQUE INDEX ON t (id, n);
    CREATE TABLE child (t int REFERENCES t ON DELETE CASCADE); COMMENT ON TABLE t IS 'Managed by ottla connect'; CREATE VIEW v AS TABLE t`);
  const send = await newTopic(world, `${name}.t`, { compact: true });
  const row = (type: string) => ({
    key: '{"id":1}',
    value: '{"id":1,"n":1}',
    headers: typed({ id: "int4", n: type }),
  });
  await send([row("int4")]);
  write({ toPostgres: [{ name, url, topics: [`${name}.t`] }] });
  const drops = (await command(file)).stderr.split("error:")[1]!.match(/ALTER TABLE.*?;/g)!;
  expect(drops).toEqual([
    "ALTER TABLE child DROP CONSTRAINT child_t_fkey;",
    "ALTER TABLE t DROP CONSTRAINT t_n_key;",
  ]);
  await sql(drops.join(""));
  const sink = start();
  await sink.until("the row is stored", async () => (await sql("TABLE t")).length === 1);
  await send([row("int8")]);
  await expect.poll(() => sink.stderr).toContain("Drop the view");
});

it("reads files together whose field changes its case, or has large integers and fractions", async () => {
  const { directory, name, start, write } = await newCase(world);
  const send = await newTopic(world, name);
  await send([
    { value: '{"userName":"a","n":9007199254740993}', timestamp: Date.now() - 86_400_000 },
    { value: '{"userName":"b","n":1.5}' },
    { value: '{"username":"c","n":2}' },
  ]);
  write({ toFiles: [{ name, url: "lake", topics: [name], interval: "1s" }] });
  const sink = start();
  const read = () =>
    duck(
      `SELECT username AS name, n FROM read_parquet('${directory}/lake/**/*.parquet', union_by_name = true) ORDER BY _offset`,
    ).catch(() => []);
  await sink.until("all is stored", async () => (await read()).length === 3);
  expect(await read()).toEqual([
    { name: "a", n: "9007199254740993" },
    { name: "b", n: "1.5" },
    { name: "c", n: "2.0" },
  ]);
});
