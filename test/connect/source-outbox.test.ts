import { expect, it } from "vitest";
import { sourceCase } from "./source-support.ts";
import { recordsOf, useWorld } from "./support.ts";

const world = useWorld();
const OUTBOX = `CREATE TABLE outbox (id bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY, topic text NOT NULL DEFAULT '$name',
  key text, value jsonb, headers jsonb, deliver_at timestamptz, error text, token uuid NOT NULL DEFAULT gen_random_uuid());`;
const outbox = { outbox: "outbox" };
const values = async (topic: string) =>
  (await recordsOf(world, topic)).map(({ value }) => `${value}`);

it("sends the rows that were there and those that commit, and deletes them", async () => {
  const test = await sourceCase(world, `${OUTBOX} INSERT INTO outbox (value) VALUES ('1')`, outbox);
  const run = await test.follow();
  await test.sql("BEGIN; INSERT INTO outbox (value) VALUES ('0'); ROLLBACK");
  await test.sql("INSERT INTO outbox (value, deliver_at) VALUES ('4', now() + '1 s')");
  await test.sql(`INSERT INTO outbox (key, value, headers) VALUES ('k', '2', '{"a": "é", "n": 12345678901234567890}');
    INSERT INTO outbox (value) VALUES ('3'), ('0'); DELETE FROM outbox WHERE value = '0'`);
  await run.until("it warns", () => run.stderr.includes("deleted before their turn"));
  await run.until("all arrive", async () => (await values(test.name)).length === 4);
  expect((await values(test.name)).toSorted((a, b) => a.localeCompare(b))).toEqual([
    "1",
    "2",
    "3",
    "4",
  ]);
  const records = await recordsOf(world, test.name);
  const keyed = records.find(({ key }) => `${key}` === "k")!;
  expect(keyed.headers.map(({ key, value }) => `${key}=${value}`)).toEqual([
    "a=é",
    "n=12345678901234567890",
    expect.stringMatching(/^ottla.outbox.token=[\da-f-]{36}$/),
  ]);
  expect(records.find(({ value }) => `${value}` === "4")!.headers.map(({ key }) => key)).toContain(
    "ottla.scheduled.at",
  );
  await expect.poll(() => test.sql("SELECT FROM outbox")).toEqual([]);
});

it("leaves a row that cannot be sent in the table, with the reason, and sends the others", async () => {
  const test = await sourceCase(world, OUTBOX, outbox);
  const run = await test.follow();
  const { name } = test;
  await test.sql(`INSERT INTO outbox (topic, value, headers, deliver_at) VALUES
    ('${name}', '1', NULL, NULL), ('no good', '0', NULL, NULL), ('${name}', to_jsonb(repeat('x', 2000000)), NULL, NULL),
    ('${name}', '2', NULL, NULL), ('connect.${name}.state', '0', NULL, NULL), ('${name}', '0', '[]', NULL),
    ('${name}', '0', NULL, 'infinity'), ('__consumer_offsets', '0', NULL, NULL), ('${name}', '0', NULL, '3000-01-01'), ('${name}', '3', NULL, NULL)`);
  await run.until(
    "all are handled",
    async () => (await test.sql("SELECT FROM outbox WHERE error IS NULL")).length === 0,
  );
  expect(await values(name)).toEqual(["1", "2", "3"]);
  expect(
    (await test.sql("SELECT error FROM outbox ORDER BY id")).map(({ error }) => error),
  ).toEqual(
    [
      /no good/,
      /max.message.bytes/,
      /belongs to a connector/,
      /JSON object/,
      /finite/,
      /__consumer_offsets/,
      /years/,
    ].map((each) => expect.stringMatching(each)),
  );
});

it("sends a row as its transaction left it, and one whose error is cleared", async () => {
  const test = await sourceCase(world, OUTBOX, outbox);
  const run = await test.follow();
  const large = "to_jsonb((SELECT string_agg(md5(i::text), '') FROM generate_series(1, 400) i))";
  await test.sql(`INSERT INTO outbox (topic, key, value) VALUES ('elsewhere', 'a', ${large}), ('no good', 'b', ${large});
    UPDATE outbox SET topic = DEFAULT, key = 'c' WHERE key = 'a'`);
  await expect
    .poll(() => test.sql("SELECT key FROM outbox WHERE error <> ''"))
    .toEqual([{ key: "b" }]);
  await test.sql("UPDATE outbox SET topic = DEFAULT, error = NULL");
  await run.until("all are sent", async () => (await test.sql("SELECT FROM outbox")).length === 0);
  const records = await recordsOf(world, test.name);
  expect(records.map(({ key, value }) => `${key} ${value!.length}`)).toEqual([
    "c 12802",
    "b 12802",
  ]);
  expect(await values("elsewhere")).toEqual([]);
});

it("keeps the order of commits while a cleared error waits for its snapshot", async () => {
  const schema = `${OUTBOX} INSERT INTO outbox (value, error) VALUES ('3', 'held')`;
  const test = await sourceCase(world, schema, outbox);
  const run = await test.follow();
  const open = await test.session();
  await open.query("BEGIN; INSERT INTO outbox (value) VALUES ('2')");
  await test.sql("UPDATE outbox SET error = NULL");
  await run.until("it waits", () => run.stderr.split("taking a snapshot").length > 2);
  await test.sql("INSERT INTO outbox (value) VALUES ('1')");
  await open.query("COMMIT");
  await run.until("all are sent", async () => (await test.sql("SELECT FROM outbox")).length === 0);
  expect((await values(test.name)).filter((value) => value !== "3")).toEqual(["1", "2"]);
  expect(await values(test.name)).toHaveLength(3);
  expect(run.stderr).not.toContain("deleted before");
});

it("sends what a transaction has filled in after its first part, and no row that was cancelled in a backlog", async () => {
  const test = await sourceCase(world, OUTBOX, outbox);
  await (await test.follow()).stop();
  await test.sql(`INSERT INTO outbox (value) SELECT to_jsonb(repeat('x', 500000)) FROM generate_series(1, 80);
    UPDATE outbox SET value = to_jsonb(id)`);
  await test.sql("UPDATE outbox SET error = 'cancelled' WHERE id > 3");
  const run = await test.follow();
  await run.until(
    "they are sent",
    async () => (await test.sql("SELECT FROM outbox")).length === 77,
  );
  await test.sql("INSERT INTO outbox (value) VALUES ('0')");
  await expect.poll(() => values(test.name)).toEqual(["1", "2", "3", "0"]);
});

it("sends a new row that has the id and the content of the last one, as after a restore", async () => {
  const test = await sourceCase(world, OUTBOX, outbox);
  const run = await test.follow();
  await test.sql("INSERT INTO outbox (value) VALUES ('1')");
  await expect.poll(() => test.sql("SELECT FROM outbox"), { interval: 10 }).toEqual([]);
  await run.stop("SIGKILL");
  await test.sql("ALTER TABLE outbox ALTER id RESTART; INSERT INTO outbox (value) VALUES ('1')");
  await expect.poll(async () => (await test.command("drop", test.file, test.name)).code).toBe(0);
  await test.follow();
  expect(await values(test.name)).toEqual(["1", "1"]);
});

it("refuses a row without a token", async () => {
  const test = await sourceCase(
    world,
    `${OUTBOX} ALTER TABLE outbox ALTER token DROP NOT NULL`,
    outbox,
  );
  await test.follow();
  await test.sql("INSERT INTO outbox (value, token) VALUES ('1', NULL)");
  await expect
    .poll(() => test.sql("SELECT error FROM outbox"))
    .toEqual([{ error: expect.stringContaining("token is null") }]);
});

it.each([
  ["a zone for deliver_at", OUTBOX.replace("timestamptz", "timestamp(3)")],
  ["a token", `${OUTBOX} ALTER TABLE outbox DROP token`],
])("demands %s", async (_, schema) => {
  const test = await sourceCase(world, schema, outbox);
  await test.sql((await test.refusal()).match(/ALTER TABLE.*;/)![0]);
  const { stdout } = await test.command(test.file, "--check", "--output", "json");
  expect(JSON.parse(stdout)).toEqual([{ name: test.name, ready: true, findings: [] }]);
});

it("sends each row once after a kill before the deletion, and after a lost slot", async () => {
  const test = await sourceCase(world, OUTBOX, outbox);
  const run = await test.follow();
  const locker = await test.session();
  await locker.query("SELECT pg_advisory_lock(1)");
  await test.sql(`CREATE FUNCTION wait() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN PERFORM pg_advisory_xact_lock(1); RETURN NULL; END';
    CREATE TRIGGER wait BEFORE DELETE ON outbox EXECUTE FUNCTION wait();
    INSERT INTO outbox (key, value, headers, deliver_at) VALUES ('é', '1', '{"a": 1}', '2020-01-01 10:00+02')`);
  const waiting = "FROM pg_locks WHERE locktype = 'advisory' AND NOT granted";
  await run.until(
    "the deletion waits",
    async () => (await test.sql(`SELECT ${waiting}`)).length === 1,
  );
  await run.stop("SIGKILL");
  await test.sql(`SELECT pg_terminate_backend(pid, 10000) ${waiting}`);
  await locker.query("SELECT pg_advisory_unlock(1)");
  await test.sql(
    "ALTER TABLE outbox ALTER key TYPE bytea USING NULL; INSERT INTO outbox (value) VALUES ('2')",
  );
  expect((await test.command("drop", test.file, test.name)).code).toBe(0);
  expect(await test.sql("SELECT FROM outbox")).toHaveLength(2);
  await test.follow();
  expect(await values(test.name)).toEqual(["1", "2"]);
  expect(await test.sql("SELECT FROM outbox")).toEqual([]);
});
