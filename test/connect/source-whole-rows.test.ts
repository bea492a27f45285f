import { expect, it } from "vitest";
import { DEFAULT_IDENTITY, sourceCase } from "./source-support.ts";
import { useWorld } from "./support.ts";

const world = useWorld();
const docs = { tables: ["docs"] };
/** Too large for its row, and not compressible. */
const LARGE = "(SELECT string_agg(md5(i::text), '') FROM generate_series(1, 400) i)";
const DOCS = "CREATE TABLE docs (id int PRIMARY KEY, n int, body text)";
const PARTITIONED = `${DOCS} PARTITION BY LIST (id); CREATE TABLE one PARTITION OF docs FOR VALUES IN (1);
  ALTER TABLE docs REPLICA IDENTITY FULL; ALTER TABLE one REPLICA IDENTITY FULL;
  INSERT INTO docs VALUES (1, 0, 'old' || ${LARGE})`;

const NO_GUARD = `${DEFAULT_IDENTITY} DROP FUNCTION ottla_whole_rows CASCADE;`;

type Case = Awaited<ReturnType<typeof sourceCase>>;

/** A row's versions, each as the start of its large value and its number. */
async function versions(test: Case, id: number): Promise<string[]> {
  const rows = (await test.records("docs")).map(({ value }) => JSON.parse(`${value}`));
  return rows
    .filter((row) => row?.id === id)
    .map(({ body, doc, n }) => (body ?? doc).slice(0, 3) + n);
}

it.each(["row", "debezium"])(
  "keeps a large value that an update leaves, as a %s",
  async (format) => {
    const schema = `${DOCS}; INSERT INTO docs VALUES (1, 0, ${LARGE})`;
    const test = await sourceCase(world, schema, { ...docs, format });
    const run = await test.follow();
    const [{ body }] = await test.sql("SELECT body FROM docs");
    await test.sql(
      "UPDATE docs SET n = 1; UPDATE docs SET body = 'x' || body; UPDATE docs SET n = 2; UPDATE docs SET id = 2",
    );
    await test.untilLines(run, "docs", 6);
    const values = (await test.records("docs")).map(({ value }) => JSON.parse(`${value}`));
    expect(values.filter((each) => each?.op !== "d").map((each) => each?.after ?? each)).toEqual([
      { id: 1, n: 0, body },
      { id: 1, n: 1, body },
      { id: 1, n: 1, body: `x${body}` },
      { id: 1, n: 2, body: `x${body}` },
      null,
      { id: 2, n: 2, body: `x${body}` },
    ]);
  },
);

it("writes every update of a large row, whatever migrations the backlog has", async () => {
  const test = await sourceCase(world, PARTITIONED, docs);
  await (await test.follow()).stop();
  for (const migration of [
    "VACUUM FULL docs",
    `CREATE TABLE two (LIKE docs); INSERT INTO two VALUES (2, 0, ${LARGE}); ALTER TABLE docs ATTACH PARTITION two DEFAULT`,
    "DROP TABLE two",
    "ALTER TABLE docs RENAME body TO doc",
    "ALTER TABLE docs ALTER doc TYPE jsonb USING to_jsonb('new' || doc)",
    `ALTER TABLE docs DETACH PARTITION one; UPDATE one SET doc = to_jsonb('out' || ${LARGE});
      ALTER TABLE docs ATTACH PARTITION one FOR VALUES IN (1)`,
  ]) {
    await test.sql(migration);
    await test.sql(
      "UPDATE docs SET n = n + 1 WHERE id = 1; UPDATE docs SET n = n + 1 WHERE id = 1",
    );
  }
  await test.follow();
  expect((await versions(test, 1)).join(" ")).toBe(
    "old0 old1 old2 old3 old4 old5 old6 old7 old8 new9 new10 out11 out12",
  );
});

it("without the trigger, stops at a new partition, and then leaves only its incomplete updates to a snapshot", async () => {
  const test = await sourceCase(world, NO_GUARD + PARTITIONED, { ...docs, eventTrigger: false });
  await (await test.follow()).stop();
  await test.sql(`CREATE TABLE two PARTITION OF docs DEFAULT; INSERT INTO docs VALUES (2, 0, 'two' || ${LARGE});
    UPDATE docs SET n = 1; UPDATE docs SET n = 2`);
  // The error's code comes before the SQL, so that the line can be copied.
  const statement = /\(CONNECTOR_STOPPED\)\n {4}(.*)/.exec(await test.refusal())![1]!;
  expect(statement).toBe('ALTER TABLE "public"."two" REPLICA IDENTITY FULL;');
  await test.sql(statement);
  const run = await test.follow();
  await run.until("it warns", () => run.stderr.includes("were skipped: PostgreSQL logged them"));
  expect([await versions(test, 1), await versions(test, 2)]).toEqual([
    ["old0", "old1", "old2"],
    ["two0", "two2"],
  ]);
});

it("goes on through new partitions, and refuses a virtual column, with the trigger that it demands", async () => {
  const test = await sourceCase(world, NO_GUARD + PARTITIONED, docs);
  expect(await test.refusal()).toContain("does not inherit REPLICA IDENTITY FULL");
  const repair = async () => {
    const { stdout } = await test.command(test.file, "--check");
    await test.sql(stdout.match(/^ {4}.*/gm)!.join("\n"));
  };
  await repair();
  await test.sql("ALTER EVENT TRIGGER ottla_whole_rows DISABLE");
  await repair();
  // A trigger that fired once for each partition within itself would exceed the stack.
  const [{ lacking }] = await test.sql(`CREATE TABLE wide (id int) PARTITION BY LIST (id);
    ${Array.from({ length: 800 }, (_, id) => `CREATE TABLE wide_${id} PARTITION OF wide FOR VALUES IN (${id});`).join("")}
    ALTER TABLE wide REPLICA IDENTITY FULL;
    SELECT count(*)::int AS lacking FROM pg_class WHERE relname LIKE 'wide%' AND relreplident <> 'f'`);
  expect(lacking).toBe(0);
  const run = await test.follow();
  await test.sql(`SET session_replication_role = replica;
    CREATE TABLE two PARTITION OF docs FOR VALUES IN (2); INSERT INTO docs VALUES (2, 0, 'two' || ${LARGE});
    CREATE TABLE three (LIKE docs); ALTER TABLE docs ATTACH PARTITION three DEFAULT; INSERT INTO docs VALUES (3, 0, 'new' || ${LARGE});
    UPDATE docs SET n = 1; UPDATE docs SET n = 2`);
  await test.untilEqual(run, "docs");
  expect([await versions(test, 2), await versions(test, 3)]).toEqual([
    ["two0", "two1", "two2"],
    ["new0", "new1", "new2"],
  ]);
  expect(run.stderr).not.toContain("trigger");
  // The trigger runs as the owner, who may be unable to plan a change of rows.
  const owner = `CREATE ROLE ${test.name}; ALTER TABLE docs OWNER TO ${test.name}; ALTER TABLE one OWNER TO ${test.name};
    ALTER TABLE two OWNER TO ${test.name}; ALTER TABLE three OWNER TO ${test.name};
    REVOKE DELETE ON docs, one, two, three FROM ${test.name}; SET ROLE ${test.name}; SAVEPOINT inside;`;
  await expect(
    test.sql(
      `BEGIN; ${owner} ALTER TABLE docs ADD twice int GENERATED ALWAYS AS (2 * n); ROLLBACK`,
    ),
  ).rejects.toThrow(/write STORED|syntax error/);
  await test.sql("CREATE PUBLICATION other FOR ALL TABLES");
  await test
    .sql("ALTER TABLE docs ADD twice int GENERATED ALWAYS AS (2 * n) STORED")
    .catch((thrown) => expect(`${thrown}`).toContain("publish_generated_columns"));
  expect(await test.sql("UPDATE docs SET n = 3 RETURNING id")).toHaveLength(3);
});

it("repairs the topic after another replica identity, and invents no key and no old value", async () => {
  const schema = `CREATE TABLE docs (id int PRIMARY KEY, n int NOT NULL UNIQUE); INSERT INTO docs VALUES (1, 1), (2, 2), (3, 3), (4, 4)`;
  const test = await sourceCase(world, schema, { ...docs, format: "debezium" });
  await (await test.follow()).stop();
  await test.sql(`ALTER TABLE docs REPLICA IDENTITY DEFAULT; DELETE FROM docs WHERE id = 4;
    ALTER TABLE docs REPLICA IDENTITY USING INDEX docs_n_key; DELETE FROM docs WHERE id = 1; UPDATE docs SET id = 20 WHERE id = 2;
    ALTER TABLE docs REPLICA IDENTITY FULL`);
  const run = test.start();
  await run.until("a snapshot", () => /has read 2 rows[^$]*following/.test(run.stderr));
  const records = await test.records("docs");
  const latest = new Map(
    records.map(({ key, value }) => [JSON.parse(`${key}`).id, value !== null]),
  );
  expect(Object.fromEntries(latest)).toEqual({ 1: false, 2: false, 3: true, 4: false, 20: true });
  expect(records.flatMap(({ value }) => JSON.parse(`${value}`)?.before ?? [])).toEqual(
    [4, 1, 2].map((id) => ({ id })),
  );
});

it("prints no SQL that would make the application's updates fail", async () => {
  const test = await sourceCase(world, DEFAULT_IDENTITY + DOCS, docs);
  const [{ isNew }] = await test.sql(
    `SELECT current_setting('server_version_num')::int >= 180000 AS "isNew"`,
  );
  const stored = "ALTER TABLE docs ADD twice int GENERATED ALWAYS AS (2 * n) STORED;";
  const causes = [
    "CREATE PUBLICATION other FOR TABLE docs (id, n)",
    "CREATE PUBLICATION other FOR TABLE docs (id, n) WITH (publish = 'insert')",
    "CREATE PUBLICATION other FOR ALL TABLES",
    `${stored} CREATE PUBLICATION other FOR ALL TABLES`,
    `${stored} CREATE PUBLICATION other FOR TABLES IN SCHEMA public`,
    `${stored} CREATE PUBLICATION other FOR TABLE docs`,
    ...(isNew
      ? [
          `${stored} CREATE PUBLICATION other FOR TABLE docs WITH (publish_generated_columns = stored)`,
          "ALTER TABLE docs ADD twice int GENERATED ALWAYS AS (2 * n); CREATE PUBLICATION other FOR TABLE docs",
        ]
      : []),
  ];
  const outcomes = new Set<boolean>();
  for (const cause of causes) {
    await test.sql(cause);
    const { code, stdout } = await test.command(test.file, "--check");
    const fails = await test
      .sql("BEGIN; ALTER TABLE docs REPLICA IDENTITY FULL; UPDATE docs SET n = 1; ROLLBACK")
      .then(
        () => false,
        () => true,
      );
    outcomes.add(fails);
    expect(
      [
        code,
        stdout.includes('refuses the updates of "public"."docs" while it has both'),
        stdout.includes("IDENTITY FULL;"),
      ],
      cause,
    ).toEqual([3, fails, !fails]);
    await test.sql("DROP PUBLICATION other; ALTER TABLE docs DROP IF EXISTS twice");
  }
  expect(outcomes.size).toBe(2);
});
