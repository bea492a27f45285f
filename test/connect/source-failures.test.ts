import { rmSync } from "node:fs";
import { expect, it } from "vitest";
import { Admin, Consumer, Producer } from "../../src/client/index.ts";
import { FROM_POSTGRES } from "../../src/connect/source/format.ts";
import { PostgresSource } from "../../src/connect/source/source.ts";
import { run as runProgram } from "../../tools/compat/programs.ts";
import { DEFAULT_IDENTITY, sourceCase } from "./source-support.ts";
import { useWorld } from "./support.ts";

const world = useWorld({ settings: ["wal_sender_timeout=5s"] });
const ITEMS = "CREATE TABLE items (id int PRIMARY KEY, n text);";
const items = { tables: ["items"] };
const fill = (count: number, size: number) =>
  `INSERT INTO items SELECT i, repeat('x', ${size}) FROM generate_series(1, ${count}) i`;

/** Resolves when the topic has a committed record. */
async function firstRecord(topic: string) {
  await expect.poll(() => world.admin.listTopics({ topics: [topic] })).toHaveLength(1);
  await using consumer = new Consumer({ bootstrapServers: world.cluster.bootstrapServers });
  await consumer.assign([{ topic, partition: 0 }]);
  await consumer.messages().next();
}

it("repeats no row of a snapshot that was killed, and deletes the rows that went meanwhile", async () => {
  const test = await sourceCase(world, ITEMS + fill(60_000, 1_000), items);
  const first = test.start();
  await firstRecord(`${test.name}.public.items`);
  await first.stop("SIGKILL");
  expect(first.stderr).not.toContain("has read");
  await test.sql("DELETE FROM items WHERE id = 1");
  await test.follow();
  const records = await test.records("items");
  expect(records.filter(({ value }) => value === null).map(({ key }) => `${key}`)).toEqual([
    '{"id":1}',
  ]);
  expect([records.length, new Set(records.map(({ key }) => `${key}`)).size]).toEqual([
    60_001, 60_000,
  ]);
});

it("starts again after its first records were aborted", async () => {
  const test = await sourceCase(
    world,
    `${ITEMS} INSERT INTO items VALUES (1, 'a'), (2, repeat('x', 2000000))`,
    items,
  );
  const name = `${test.name}.public.items`;
  await world.admin.createTopics([{ name, configs: { "cleanup.policy": "compact" } }]);
  expect(await test.refusal()).toContain("max.message.bytes");
  const changes = [{ key: "max.message.bytes", operation: "set", value: "4MiB" }] as const;
  await world.admin.alterConfigs([{ type: "topic", name, changes }]);
  await test.follow();
  expect(await test.records("items")).toHaveLength(2);
});

it("continues inside a transaction that is too large for one commit", async () => {
  const test = await sourceCase(world, ITEMS, items);
  const first = await test.follow();
  await test.sql(fill(10_000, 10_000));
  await firstRecord(`${test.name}.public.items`);
  await first.stop("SIGKILL");
  await test.sql("INSERT INTO items VALUES (10001)");
  const second = await test.follow();
  await second.until(
    "the last row",
    async () => `${(await test.records("items")).at(-1)?.key}` === '{"id":10001}',
  );
  expect((await test.records("items")).map(({ key }) => JSON.parse(`${key}`).id)).toEqual(
    Array.from({ length: 10_001 }, (_, at) => at + 1),
  );
});

it("repeats nothing after a crash of PostgreSQL, and lets it shut down", async () => {
  const test = await sourceCase(world, ITEMS, items);
  const run = await test.follow();
  for (const [id, signal] of [
    [1, "SIGKILL"],
    [2, "SIGINT"],
  ] as const) {
    await test.sql(`INSERT INTO items VALUES (${id})`);
    await test.untilLines(run, "items", id);
    await world.postgres.stop(signal);
    await world.postgres.start();
  }
  await test.sql("INSERT INTO items VALUES (3)");
  await test.untilEqual(run, "items");
  expect(await test.records("items")).toHaveLength(3);
});

it("has one active copy, whose standby takes over from a frozen one", async () => {
  const test = await sourceCase(world, ITEMS, items);
  const first = await test.follow();
  const second = test.start();
  await second.until("it stands by", () => second.stderr.includes("standing by"));
  await test.sql("INSERT INTO items VALUES (1)");
  await test.untilLines(first, "items", 1);
  first.child.kill("SIGSTOP");
  await test.sql("INSERT INTO items VALUES (2)");
  await test.untilLines(second, "items", 2);
  first.child.kill("SIGCONT");
  await first.until("it stands by", () => first.stderr.includes("standing by"));
  await test.sql("INSERT INTO items VALUES (3)");
  expect(await second.stop()).toBe(0);
  await test.untilEqual(first, "items");
  expect(await test.records("items")).toHaveLength(3);
});

it("moves its slot while only other tables change", async () => {
  const test = await sourceCase(world, `${ITEMS} CREATE TABLE other (n int)`, items);
  const run = await test.follow();
  const [{ lsn }] = await test.sql(
    "INSERT INTO other SELECT generate_series(1, 1000); SELECT pg_current_wal_lsn() AS lsn",
  );
  const query = `SELECT FROM pg_replication_slots WHERE slot_name = '${test.slot}' AND confirmed_flush_lsn > '${lsn}'`;
  await run.until("the slot moves", async () => (await test.sql(query)).length === 1);
});

it("stops at a slot that is gone or ahead, and writes only the differences after a drop", async () => {
  const test = await sourceCase(world, ITEMS + fill(3, 1), items);
  const run = await test.follow();
  expect((await test.command("drop", test.file, test.name)).stderr).toContain("stop every copy");
  await run.stop();
  await test.sql("DELETE FROM items WHERE id = 1; UPDATE items SET n = 'y' WHERE id = 2");
  await test.sql(`SELECT pg_replication_slot_advance('${test.slot}', pg_current_wal_lsn())`);
  expect(await test.refusal()).toMatch(
    /the slot is at \S+, but the topics have the changes only up to/,
  );
  await test.sql(`SELECT pg_drop_replication_slot('${test.slot}')`);
  expect(await test.refusal()).toContain("the slot is gone");
  expect((await test.command(test.file, "--check")).stdout).toContain("the slot is gone");
  expect((await test.command("drop", test.file, test.name)).stdout).toContain(
    "dropped the stored position and the publication",
  );
  await test.follow();
  expect((await test.lines("items")).slice(3)).toEqual([
    '{"id":2} {"id":2,"n":"y"}',
    '{"id":1} null',
  ]);
});

it("stops at a database that was restored with its slot, although its WAL has grown again", async () => {
  const test = await sourceCase(world, ITEMS, items);
  await (await test.follow()).stop();
  const { directory } = world.postgres;
  const copy = `${test.directory}/copy`;
  await world.postgres.stop();
  await runProgram(["cp", "-a", directory, copy]);
  await world.postgres.start();
  const run = await test.follow();
  await test.sql("INSERT INTO items VALUES (1, 'lost')");
  await test.untilLines(run, "items", 1);
  await run.stop();
  await world.postgres.stop();
  rmSync(directory, { recursive: true });
  await runProgram(["cp", "-a", copy, directory]);
  await world.postgres.start();
  await test.sql(
    "INSERT INTO items VALUES (1, 'else'); CREATE TABLE filler AS SELECT generate_series(1, 100000)",
  );
  expect(await test.refusal()).toContain("no longer has the last transaction");
  expect(await test.records("items")).toHaveLength(1);
});

it("lets no edit of the file skip changes or delete the keys of another table", async () => {
  const test = await sourceCase(
    world,
    `${ITEMS} CREATE TABLE more (LIKE items INCLUDING ALL); ${fill(1, 1)}`,
    { tables: ["items", "more"] },
  );
  await (await test.follow()).stop();
  test.describe({ tables: ["itmes", "more"] });
  expect(await test.refusal()).toMatch(/^(?!.*DROP TABLE).*"itmes" does not exist/s);
  test.describe({ tables: ["more"] });
  expect(await test.refusal()).toContain(
    `ALTER PUBLICATION ${test.slot} DROP TABLE ONLY "public"."items";`,
  );
  test.describe({
    tables: [
      { table: "items", topic: "fresh" },
      { table: "more", topic: `${test.name}.public.items` },
    ],
  });
  expect(await test.refusal()).toContain(
    'has records that this connector did not copy from "public"."more"',
  );
  test.describe({ tables: ["items", "more"] });
  await test.sql("ALTER TABLE items DROP CONSTRAINT items_pkey, ADD PRIMARY KEY (id, n)");
  expect(await test.refusal()).toContain("is now (id integer, n text), but the keys in");
  await world.admin.deleteTopics([`connect.${test.name}.state`]);
  expect(await test.refusal()).toContain("another cluster may use it");
  expect(await test.records("items")).toHaveLength(1);
});

it("brings a topic up to date that the file had left for another one", async () => {
  const test = await sourceCase(world, ITEMS + fill(1, 1), items);
  await (await test.follow()).stop();
  test.describe({ tables: [{ table: "items", topic: `${test.name}.other` }] });
  await test.sql("UPDATE items SET n = 'y'");
  await (await test.follow()).stop();
  test.describe(items);
  await test.untilEqual(await test.follow(), "items");
});

it("stops when its topic gets more partitions", async () => {
  const test = await sourceCase(world, ITEMS + fill(1, 1), items);
  const run = await test.follow();
  await world.admin.createPartitions(
    { topic: `${test.name}.public.items`, partitions: 2 },
    { confirm: true },
  );
  await expect.poll(() => run.child.exitCode).toBe(3);
  expect(run.stderr).toContain("has 2 partitions, but its keys were placed in 1");
});

it("keeps the spellings of one number in one partition", async () => {
  const schema = "CREATE TABLE items (id numeric PRIMARY KEY); INSERT INTO items VALUES (1.0)";
  const test = await sourceCase(world, schema, { tables: [{ table: "items", partitions: 3 }] });
  expect(await test.refusal()).toContain("so its topic must have one partition");
  test.describe(items);
  const run = await test.follow();
  await test.sql("UPDATE items SET id = 1.00");
  await test.untilLines(run, "items", 3);
  expect(await test.lines("items")).toEqual([
    '{"id":"1.0"} {"id":"1.0"}',
    '{"id":"1.0"} null',
    '{"id":"1.00"} {"id":"1.00"}',
  ]);
  // The snapshot's tombstone follows an update of the new spelling, so the row must follow once more.
  await test.sql(
    "ALTER TABLE items ALTER id TYPE numeric USING trim_scale(id); UPDATE items SET id = id",
  );
  await test.untilLines(run, "items", 6);
  expect((await test.lines("items")).slice(3)).toEqual([
    '{"id":"1"} {"id":"1"}',
    '{"id":"1.00"} null',
    '{"id":"1"} {"id":"1"}',
  ]);
});

it.each([
  ["citext", true],
  ["text COLLATE folded", true],
  ["float8", true],
  ["varchar(9)", false],
  ["uuid", false],
  ["timestamptz", false],
])("knows whether a key of %s has several spellings", async (type, isLoose) => {
  const schema = `CREATE EXTENSION citext; CREATE COLLATION folded (provider = icu, locale = 'und-u-ks-level2', deterministic = false);
    CREATE TABLE items (n int, id ${type}, PRIMARY KEY (n, id))`;
  const test = await sourceCase(world, schema, { tables: [{ table: "items", partitions: 3 }] });
  const { stdout } = await test.command(test.file, "--check");
  expect(stdout).toContain(isLoose ? "must have one partition" : ": ready");
});

it("keeps one spelling of its keys in a topic, also while it runs and after a drop", async () => {
  const test = await sourceCase(world, ITEMS + fill(1, 1), items);
  const run = await test.follow();
  await test.sql("ALTER TABLE items ALTER id TYPE bigint; UPDATE items SET n = 'y'");
  await test.untilEqual(run, "items");
  await test.sql("ALTER TABLE items ALTER id TYPE text; UPDATE items SET n = 'z'");
  await expect.poll(() => run.child.exitCode).toBe(3);
  expect(run.stderr).toContain("is now (id text), but the keys in");
  await test.command("drop", test.file, test.name);
  expect(await test.refusal()).toContain("are (id integer)");
  expect(await test.lines("items")).toEqual([
    '{"id":1} {"id":1,"n":"x"}',
    '{"id":1} {"id":1,"n":"y"}',
  ]);
  await world.admin.deleteTopics([`${test.name}.public.items`]);
  await test.follow();
  expect(await test.lines("items")).toEqual(['{"id":"1"} {"id":"1","n":"z"}']);
});

it("prints the SQL that is missing, changes nothing, and runs with exactly that", async () => {
  const schema = `${DEFAULT_IDENTITY} CREATE ROLE $name LOGIN; CREATE SCHEMA app; CREATE TABLE app.log (line text); CREATE UNLOGGED TABLE items (id int PRIMARY KEY);
    ALTER TABLE items REPLICA IDENTITY NOTHING, ENABLE ROW LEVEL SECURITY; INSERT INTO items VALUES (1)`;
  const test = await sourceCase(world, schema, {});
  test.describe({
    url: test.url.replace("postgres@", `${test.name}@`),
    tables: ["items", "app.log"],
    outbox: "outbox",
  });
  expect(await test.refusal()).toContain("has no primary key");
  const first = await test.command(test.file, "--check");
  expect(first.code).toBe(3);
  expect(await test.sql("SELECT FROM pg_publication")).toEqual([]);
  expect(
    (await world.admin.listTopics()).filter(({ name }) => name.startsWith(`${test.name}.`)),
  ).toEqual([]);
  await test.sql(first.stdout.match(/^ {4}.*/gm)!.join("\n"));
  const second = await test.command(test.file, "--check");
  expect([second.code, second.stdout.trim().split("\n").at(-1)], second.stdout).toEqual([
    0,
    `${test.name}: ready`,
  ]);
  await test.untilEqual(await test.follow(), "items");
});

it("waits for open transactions, whatever lock_timeout the database has", async () => {
  const schema = `${ITEMS} ALTER DATABASE $name SET lock_timeout = 1; INSERT INTO items VALUES (1)`;
  const test = await sourceCase(world, schema, items);
  const open = await test.session();
  await open.query("BEGIN; INSERT INTO items VALUES (2)");
  const run = test.start();
  const waiting = `SELECT FROM pg_stat_activity WHERE datname = current_database()
    AND wait_event = 'transactionid' AND clock_timestamp() - query_start > '0.5 s'`;
  await run.until("it waits", async () => (await test.sql(waiting)).length > 0);
  await open.query("COMMIT");
  await test.untilEqual(run, "items");
  expect(run.stderr).not.toContain("trying again");
});

it("finds no problem if another copy starts in the middle of its check", async () => {
  const test = await sourceCase(world, `${ITEMS} INSERT INTO items VALUES (1)`, items);
  const entry = FROM_POSTGRES.parse({ name: test.name, url: test.url, ...items });
  await using admin = new Admin({ bootstrapServers: world.cluster.bootstrapServers });
  const listTopics = admin.listTopics.bind(admin);
  // The check has read the slot by the time that it lists the table's topic.
  admin.listTopics = async (options) => {
    if (options?.topics?.includes(`${test.name}.public.items`)) await test.follow();
    return listTopics(options);
  };
  const findings = await new PostgresSource(entry, test.directory).check({
    admin,
    client: { bootstrapServers: world.cluster.bootstrapServers },
    signal: AbortSignal.timeout(60_000),
  });
  expect(findings.filter(({ kind }) => kind === "problem")).toEqual([]);
});

it("continues from a state as the first release with connectors stored it", async () => {
  const test = await sourceCase(
    world,
    `${ITEMS} CREATE PUBLICATION ottla_$name FOR TABLE items WITH (publish_via_partition_root)`,
    items,
  );
  const [{ version }] = await test.sql(
    "SELECT current_setting('server_version_num')::int AS version",
  );
  if (version >= 180_000)
    await test.sql(`ALTER PUBLICATION ${test.slot} SET (publish_generated_columns = stored)`);
  const [found] =
    await test.sql(`SELECT lsn - '0/0' AS lsn, system_identifier::text AS system, c.oid, relfilenode, r.oid AS entry, p.xmin AS revision,
      (SELECT oid FROM pg_constraint WHERE conname = 'items_pkey') AS key
    FROM pg_create_logical_replication_slot('${test.slot}', 'pgoutput'), pg_control_system(), pg_class c, pg_publication_rel r, pg_publication p WHERE relname = 'items'`);
  const configs = { "cleanup.policy": "compact" };
  const [topic] = await world.admin.createTopics([
    { name: `${test.name}.public.items`, configs },
    { name: `connect.${test.name}.state`, configs },
  ]);
  const facts = [
    `table ${found.oid} ${found.entry} ${found.revision}`,
    `topic ${topic!.id}.0 row`,
    "partitions 1",
    `key ${found.key} id integer`,
    "column 1 23 id",
    "column 2 25 n",
    `file ${found.oid} ${found.relfilenode} `,
  ];
  await using producer = new Producer({ bootstrapServers: world.cluster.bootstrapServers });
  await producer.sendBatch(`connect.${test.name}.state`, [
    {
      key: "position",
      value: `{"version":1,"state":{"system":"${found.system}","lsn":${found.lsn},"last":{"lsn":1,"timeUs":1}}}`,
    },
    {
      key: `topic ${topic!.name}`,
      value: JSON.stringify({
        version: 1,
        state: {
          oid: found.oid,
          name: '"public"."items"',
          keyForm: "id integer",
          partitionsCount: 1,
          key: ["id"],
          facts,
        },
      }),
    },
    { key: "handled", value: '{"version":1,"state":null}' },
  ]);
  await test.sql("INSERT INTO items VALUES (1, 'a'); UPDATE items SET n = 'b'");
  const run = await test.follow();
  await test.untilLines(run, "items", 2);
  expect(run.stderr).not.toContain("snapshot");
  await run.stop();
  await producer.send({
    topic: `connect.${test.name}.state`,
    key: "position",
    value: '{"version":2,"state":{}}',
  });
  expect(await test.refusal()).toContain("a later release");
});
