import { expect, it } from "vitest";
import { sourceCase } from "./source-support.ts";
import { recordsOf, useWorld } from "./support.ts";

const world = useWorld();
const OUTBOX = `CREATE TABLE outbox (id bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY, topic text NOT NULL DEFAULT '$name',
  key text, value jsonb, headers jsonb, deliver_at timestamptz, error text);`;
const outbox = { outbox: "outbox" };
const values = async (topic: string) =>
  (await recordsOf(world, topic)).map(({ value }) => `${value}`);

it("sends the rows that were there and those that commit, and deletes them", async () => {
  const test = await sourceCase(world, `${OUTBOX} INSERT INTO outbox (value) VALUES ('1')`, outbox);
  const run = await test.follow();
  await test.sql("BEGIN; INSERT INTO outbox (value) VALUES ('0'); ROLLBACK");
  await test.sql("INSERT INTO outbox (value, deliver_at) VALUES ('4', now() + '1 s')");
  await test.sql(`INSERT INTO outbox (key, value, headers) VALUES ('k', '2', '{"a": "é", "n": 12345678901234567890}');
    INSERT INTO outbox (value) VALUES ('3'); DELETE FROM outbox WHERE value = '3'`);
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

it("demands a zone for deliver_at", async () => {
  const test = await sourceCase(world, OUTBOX.replace("timestamptz", "timestamp(3)"), outbox);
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
    CREATE TRIGGER wait BEFORE DELETE ON outbox EXECUTE FUNCTION wait(); INSERT INTO outbox (value) VALUES ('1')`);
  const waiting = "FROM pg_locks WHERE locktype = 'advisory' AND NOT granted";
  await run.until(
    "the deletion waits",
    async () => (await test.sql(`SELECT ${waiting}`)).length === 1,
  );
  await run.stop("SIGKILL");
  await test.sql(`SELECT pg_terminate_backend(pid, 10000) ${waiting}`);
  await locker.query("SELECT pg_advisory_unlock(1)");
  await test.sql("INSERT INTO outbox (value) VALUES ('2')");
  expect((await test.command("drop", test.file, test.name)).code).toBe(0);
  expect(await test.sql("SELECT FROM outbox")).toHaveLength(2);
  await test.follow();
  expect(await values(test.name)).toEqual(["1", "2"]);
  expect(await test.sql("SELECT FROM outbox")).toEqual([]);
});
