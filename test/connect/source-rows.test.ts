import { expect, it } from "vitest";
import { headerText } from "../../src/client/index.ts";
import { sourceCase } from "./source-support.ts";
import { recordsOf, useWorld } from "./support.ts";

const world = useWorld({
  settings: [
    "timezone=Asia/Kolkata",
    "datestyle=German",
    "extra_float_digits=0",
    "bytea_output=escape",
  ],
});
const ITEMS = "CREATE TABLE items (id int PRIMARY KEY, n int);";

it("writes a snapshot and then each change, with tombstones for a deletion and a changed key", async () => {
  const test = await sourceCase(world, `${ITEMS} INSERT INTO items VALUES (1, 1), (2, 2)`, {
    tables: ["items"],
  });
  const run = await test.follow();
  await test.sql(
    "INSERT INTO items VALUES (3, NULL); UPDATE items SET n = 9 WHERE id = 1; DELETE FROM items WHERE id = 2",
  );
  await test.sql(
    "BEGIN; INSERT INTO items VALUES (8, 8); ROLLBACK; UPDATE items SET id = 4 WHERE id = 3",
  );
  await test.untilLines(run, "items", 7);
  expect(await test.lines("items")).toEqual([
    '{"id":1} {"id":1,"n":1}',
    '{"id":2} {"id":2,"n":2}',
    '{"id":3} {"id":3,"n":null}',
    '{"id":1} {"id":1,"n":9}',
    '{"id":2} null',
    '{"id":3} null',
    '{"id":4} {"id":4,"n":null}',
  ]);
  expect(await run.stop()).toBe(0);
});

const VALUES: [type: string, literal: string, json: string, header?: string][] = [
  ["int8", "'-9223372036854775808'", "-9223372036854775808"],
  [
    "numeric",
    "'12345678901234567890.12345678901234567890'",
    '"12345678901234567890.12345678901234567890"',
  ],
  ["numeric(12,2)", "1.5", '"1.50"'],
  ["numeric(3,-2)", "1200", '"1200"', "numeric"],
  ["numeric", "'NaN'", '"NaN"'],
  ["float8", "0.1::float8 + 0.2", "0.30000000000000004"],
  ["float8", "'-Infinity'", '"-Infinity"'],
  ["float4", "'1e30'", "1e+30"],
  ["bool", "false", "false"],
  ["text", String.raw`E'a\tb\n"\\N" \\ é😀\b'`, String.raw`"a\tb\n\"\\N\" \\ é😀\b"`],
  ["text", String.raw`'\N'`, String.raw`"\\N"`],
  ["text", "''", '""'],
  ["bytea", String.raw`'\x00ff'`, String.raw`"\\x00ff"`],
  ["timestamptz", "'2027-03-04 05:06:07.123456+02'", '"2027-03-04T03:06:07.123456Z"'],
  ["timestamp(3)", "'2027-03-04 05:06:07.12'", '"2027-03-04T05:06:07.12"'],
  ["timestamptz", "'infinity'", '"infinity"'],
  ["timestamp", "'0044-03-15 12:00 BC'", '"0044-03-15 12:00:00 BC"'],
  ["date", "'2027-03-04'", '"2027-03-04"'],
  ["interval", "'1 month -2 days 0.000001 s'", '"P1M-2DT0.000001S"'],
  ["jsonb", `'{"a": 12345678901234567890.5}'`, '{"a": 12345678901234567890.5}'],
  ["int8[]", "'{{1,NULL},{9007199254740993,4}}'", "[[1,null],[9007199254740993,4]]"],
  [
    "text[]",
    String.raw`ARRAY['', 'NULL', NULL, 'a,"b\', '{x}']`,
    String.raw`["","NULL",null,"a,\"b\\","{x}"]`,
  ],
  ["text[]", "'{}'", "[]"],
  ["int4[]", "'[0:1]={5,6}'", '"[0:1]={5,6}"'],
  ["jsonb[]", "ARRAY['null'::jsonb, NULL]", '["null",null]'],
  ["mood", "'ok'", '"ok"', "text"],
  ["mood[]", "'{ok}'", '["ok"]', "text[]"],
  ["amount", "7", "7", "int4"],
  ["int4range", "'[1,3)'", '"[1,3)"', "text"],
];

it("writes each type exactly, and alike in a snapshot and in a change", async () => {
  const columns = VALUES.map(([type], at) => `c${at} ${type}`);
  const insert = (id: number) =>
    `INSERT INTO typed VALUES (${id}, ${VALUES.map(([, literal]) => literal)})`;
  const schema = `CREATE TYPE mood AS ENUM ('ok'); CREATE DOMAIN amount AS int; CREATE TABLE typed (id int PRIMARY KEY, ${columns}); ${insert(1)}`;
  const test = await sourceCase(world, schema, { tables: ["typed"] });
  const run = await test.follow();
  await test.sql(insert(2));
  await test.untilLines(run, "typed", 2);
  const fields = VALUES.map(([, , json], at) => `"c${at}":${json}`);
  const records = await test.records("typed");
  expect(records.map(({ value }) => `${value}`)).toEqual(
    [1, 2].map((id) => `{"id":${id},${fields}}`),
  );
  const types = {
    id: "int4",
    ...Object.fromEntries(VALUES.map(([type, , , header], at) => [`c${at}`, header ?? type])),
  };
  for (const record of records)
    expect(JSON.parse(headerText(record, "ottla.types")!)).toEqual(types);
});

it("tells JSON's null from SQL's, copies only the listed columns, and takes any name", async () => {
  const schema = `CREATE SCHEMA "a.B"; CREATE TABLE "a.B"."Order's ""x""" ("Key 2" text, k1 int, doc jsonb, secret text, PRIMARY KEY (k1, "Key 2"))`;
  const topic = "named";
  const tables = [
    { table: `"a.B"."Order's ""x"""`, topic, partitions: 1, columns: ["k1", "Key 2", "doc"] },
  ];
  const test = await sourceCase(world, schema, { tables });
  const run = await test.follow();
  await test.sql(
    `INSERT INTO "a.B"."Order's ""x""" VALUES ('a', 1, 'null', 's'), ('b', 1, NULL, 's')`,
  );
  await run.until("two records", async () => (await recordsOf(world, topic)).length === 2);
  expect(
    (await recordsOf(world, topic)).map((each) => [
      `${each.key} ${each.value}`,
      headerText(each, "ottla.json.nulls"),
    ]),
  ).toEqual([
    ['{"k1":1,"Key 2":"a"} {"Key 2":"a","k1":1,"doc":null}', '["doc"]'],
    ['{"k1":1,"Key 2":"b"} {"Key 2":"b","k1":1,"doc":null}', undefined],
  ]);
});

it("copies a column that ceases to be generated", async () => {
  const schema = `CREATE TABLE items (id int PRIMARY KEY, twice int GENERATED ALWAYS AS (2 * id) STORED); INSERT INTO items VALUES (1)`;
  const test = await sourceCase(world, schema, { tables: ["items"] });
  const run = await test.follow();
  await test.sql("ALTER TABLE items ALTER twice DROP EXPRESSION");
  await test.untilEqual(run, "items");
});

it("follows migrations that are undone at once", async () => {
  const added = "CREATE TABLE $t_2 PARTITION OF $t FOR VALUES IN (2); INSERT INTO $t VALUES (2);";
  const migrations = {
    again: "ALTER TABLE $t ADD x int; UPDATE $t SET x = 1; ALTER TABLE $t DROP x, ADD x int;",
    renamed: "ALTER TABLE $t RENAME a TO b; UPDATE $t SET b = 'y'; ALTER TABLE $t RENAME b TO a;",
    label: `ALTER TYPE $t_kind RENAME VALUE 'new' TO 'open'; UPDATE $t SET a = 'y';
      ALTER TYPE $t_kind RENAME VALUE 'open' TO 'new';`,
    dropped: `${added} DROP TABLE $t_2;`,
    emptied: `${added} COMMIT; TRUNCATE $t_2;`,
    unborn: `${added} TRUNCATE $t_2;`,
    keyless: `ALTER TABLE $t DROP CONSTRAINT $t_pkey; INSERT INTO $t VALUES (1, 'twin');
      DELETE FROM $t WHERE a = 'twin'; ALTER TABLE $t ADD PRIMARY KEY (id);`,
  };
  const tables = Object.keys(migrations);
  const schema = `CREATE TYPE $t_kind AS ENUM ('new');
    CREATE TABLE $t (id int PRIMARY KEY, a text, kind $t_kind) PARTITION BY LIST (id);
    CREATE TABLE $t_1 PARTITION OF $t FOR VALUES IN (1); INSERT INTO $t VALUES (1, 'x', 'new');`;
  const schemas = tables.map((table) => schema.replaceAll("$t", table));
  const test = await sourceCase(world, schemas.join(""), { tables });
  await (await test.follow()).stop();
  for (const [table, sql] of Object.entries(migrations))
    await test.sql(sql.replaceAll("$t", table));
  const run = test.start();
  for (const table of tables) {
    await run.until(`a snapshot of ${table}`, () =>
      run.stderr.includes(`public.${table} has read`),
    );
    await test.untilEqual(run, table);
  }
});

it("follows changes of the types inside a column's type", async () => {
  const schema = `CREATE TYPE mood AS ENUM ('ok'); CREATE DOMAIN feeling AS mood; CREATE TYPE pair AS (a text, b feeling[]);
    CREATE TABLE items (id int PRIMARY KEY, pair pair); INSERT INTO items VALUES (1, '(x,{ok})')`;
  const test = await sourceCase(world, schema, { tables: ["items"] });
  const run = await test.follow();
  await test.sql("ALTER TYPE mood RENAME VALUE 'ok' TO 'fine'");
  await test.untilLines(run, "items", 2);
  await test.sql("ALTER TYPE pair DROP ATTRIBUTE a");
  await test.untilLines(run, "items", 3);
  const rows = (await test.records("items")).map(({ value }) => JSON.parse(`${value}`).pair);
  expect(rows).toEqual(["(x,{ok})", "(x,{fine})", "({fine})"]);
});

it("has a listed column in every change around its rename and its replacement", async () => {
  const schema = "CREATE TABLE items (id int PRIMARY KEY, a text, secret text)";
  const listing = (name: string) => ({ tables: [{ table: "items", columns: ["id", name] }] });
  const test = await sourceCase(world, schema, listing("a"));
  const first = await test.follow();
  await test.sql(`INSERT INTO items VALUES (1, 'x', 's'); ALTER TABLE items RENAME a TO b;
    ALTER TABLE items RENAME secret TO c; UPDATE items SET b = 'y'`);
  await first.until("it stops", () => first.stderr.includes("CONNECTOR_STOPPED"));
  test.describe(listing("b"));
  const run = await test.follow();
  await test.sql(`ALTER TABLE items ADD n int; UPDATE items SET n = 1; ALTER TABLE items RENAME b TO old;
    ALTER TABLE items RENAME n TO b; UPDATE items SET b = 2; ALTER TABLE items DROP old; UPDATE items SET b = 3`);
  await run.until("a snapshot", () => run.stderr.split("following the changes").length > 2);
  expect((await test.records("items")).map(({ value }) => `${value}`)).toEqual(
    ['"a":"x"', '"b":"y"', '"b":"y"', '"b":2', '"b":3'].map((field) => `{"id":1,${field}}`),
  );
});

it("copies no secret of a backlog, whatever the file lists afterwards", async () => {
  // The migration, the file's new list, and the records of a row that was written before it.
  const cases = {
    masked: ["DROP card; RENAME a TO card", ["card"], ['"a":"x"', '"card":"x"']],
    replaced: ["DROP card, ADD card text", ["a", "card"], ['"a":"x"', '"a":"x","card":null']],
    hashed: [
      "ALTER card TYPE text USING left(card, 1); RENAME card TO c",
      ["c", "a"],
      ['"a":"x"', '"c":"s","a":"x"'],
    ],
    lent: ["DROP b; RENAME a TO b; ADD a text", ["b", "a"], ['"a":"x"', '"b":"x","a":null']],
    unlisted: ["DROP card", undefined, ['"a":"x"', '"a":"x","b":"y"']],
    grown: ["ADD c int", ["a", "b"], ['"a":"x"', '"a":"x","b":"y"']],
  };
  const tables = Object.keys(cases);
  const test = await sourceCase(
    world,
    tables
      .map((table) => `CREATE TABLE ${table} (id int PRIMARY KEY, card text, a text, b text);`)
      .join(""),
    { tables: tables.map((table) => ({ table, columns: ["id", "a"] })) },
  );
  await (await test.follow()).stop();
  const entries = Object.entries(cases);
  for (const [table, [sql]] of entries) {
    await test.sql(`INSERT INTO ${table} VALUES (1, 'secret', 'x', 'y')`);
    await test.sql(sql.replace(/^|; /g, `$&ALTER TABLE ${table} `));
  }
  test.describe({
    tables: entries.map(([table, [, list]]) => ({ table, columns: list && ["id", ...list] })),
  });
  const run = await test.follow();
  await run.until("it warns", () =>
    run.stderr.includes('"grown" before its new snapshot lack "b"'),
  );
  for (const [table, [, , rows]] of entries)
    expect((await test.records(table)).map(({ value }) => `${value}`)).toEqual(
      rows.map((fields) => `{"id":1,${fields}}`),
    );
});

it("takes a snapshot after an edit of the file that is undone before its own", async () => {
  const schema = `CREATE TABLE items (id int PRIMARY KEY, a text);
    CREATE TABLE huge (id int PRIMARY KEY, a text); INSERT INTO huge VALUES (1, repeat('x', 16000000))`;
  const test = await sourceCase(world, schema, { tables: ["items"] });
  await (await test.follow()).stop();
  await test.sql("INSERT INTO items VALUES (1, 'x')");
  // The connector writes the backlog, and stops in the other table's snapshot.
  test.describe({ tables: ["huge", { table: "items", columns: ["id"] }] });
  await test.refusal();
  expect(await test.lines("items")).toEqual(['{"id":1} {"id":1}']);
  test.describe({ tables: [{ table: "huge", columns: ["id"] }, "items"] });
  await test.untilEqual(await test.follow(), "items");
});

it("has the changes from while a listed column had another name", async () => {
  const schema = `CREATE TABLE items (id int PRIMARY KEY, a text); INSERT INTO items VALUES (1, 'x')`;
  const test = await sourceCase(world, schema, {
    tables: [{ table: "items", columns: ["id", "a"] }],
  });
  await (await test.follow()).stop();
  await test.sql(
    "ALTER TABLE items RENAME a TO b; UPDATE items SET b = 'y'; UPDATE items SET b = 'z'; ALTER TABLE items RENAME b TO a",
  );
  const run = await test.follow();
  await test.untilEqual(run, "items");
  expect(await test.lines("items")).toEqual(
    ['"a":"x"', '"b":"y"', '"b":"z"', '"a":"z"'].map((field) => `{"id":1} {"id":1,${field}}`),
  );
});

it("stops at changes whose listed column cannot be told from another, and skips none", async () => {
  const listing = (...columns: string[]) => ({ tables: [{ table: "items", columns }] });
  const schema = "CREATE TABLE items (id int PRIMARY KEY, card text, a text)";
  const test = await sourceCase(world, schema, listing("id", "a"));
  await (await test.follow()).stop();
  await test.sql(`INSERT INTO items VALUES (1, 'secret', 'x');
    ALTER TABLE items DROP card, ADD n int; ALTER TABLE items RENAME a TO card`);
  test.describe(listing("id", "card"));
  expect(await test.refusal()).toContain('leave open which of them is now "card"');
  test.describe(listing("id"));
  await test.follow();
  expect(await test.lines("items")).toEqual(['{"id":1} {"id":1}']);
});

it("reads the backlog of a table that was replaced by one with other columns", async () => {
  const listing = (name: string) => ({ tables: [{ table: "items", columns: ["id", name] }] });
  const test = await sourceCase(
    world,
    "CREATE TABLE items (id int PRIMARY KEY, a text)",
    listing("a"),
  );
  await (await test.follow()).stop();
  await test.sql(`INSERT INTO items VALUES (1, 'x'); ALTER TABLE items RENAME TO former;
    CREATE TABLE items (id int PRIMARY KEY, b text); INSERT INTO items TABLE former;
    ALTER PUBLICATION ${test.slot} DROP TABLE former`);
  test.describe(listing("b"));
  const run = await test.follow();
  await run.until("it warns", () => run.stderr.includes('before its new snapshot lack "b"'));
  expect(await test.lines("items")).toEqual(['{"id":1} {"id":1}', '{"id":1} {"id":1,"b":"x"}']);
});

it("writes no snapshot without a listed column that is renamed while it waits", async () => {
  const schema = `CREATE TABLE items (id int PRIMARY KEY, a text); INSERT INTO items VALUES (1, 'x')`;
  const test = await sourceCase(world, schema, {
    tables: [{ table: "items", columns: ["id", "a"] }],
  });
  const run = await test.follow();
  const open = await test.session();
  await open.query("BEGIN; SELECT pg_current_xact_id()");
  await test.sql("VACUUM FULL items");
  await run.until("it waits", () => run.stderr.split("taking a snapshot").length > 2);
  await open.query("ALTER TABLE items RENAME a TO b; COMMIT");
  await run.until("it stops", () => run.stderr.includes("CONNECTOR_STOPPED"));
  expect(await test.lines("items")).toEqual(['{"id":1} {"id":1,"a":"x"}']);
});

it("stops at a table that inherits from a listed one, until it is listed too", async () => {
  const schema = `${ITEMS} CREATE TABLE old (PRIMARY KEY (id)) INHERITS (items); INSERT INTO old VALUES (1, 1)`;
  const test = await sourceCase(world, schema, { tables: ["items"] });
  expect(await test.refusal()).toContain('"public"."old" inherits from "public"."items"');
  test.describe({ tables: ["items", "old"] });
  await (await test.session()).query("CREATE TEMP TABLE scratch () INHERITS (items)");
  await test.untilEqual(await test.follow(), "old");
});

it("writes a row above a megabyte, and stops at one above the limit until its column is left out", async () => {
  const schema =
    "CREATE TABLE docs (id int PRIMARY KEY, body text); INSERT INTO docs VALUES (1, repeat('x', 3000000))";
  const test = await sourceCase(world, schema, { tables: ["docs"] });
  await (await test.follow()).stop();
  expect((await test.records("docs"))[0]!.value!.length).toBe(3_000_018);
  await test.sql("INSERT INTO docs VALUES (2, repeat('x', 16000000))");
  expect(await test.refusal()).toMatch(
    /the row \{"id":2\} of "public"."docs" takes 16000026 bytes/,
  );
  test.describe({ tables: [{ table: "docs", columns: ["id"] }] });
  await test.follow();
  expect((await test.lines("docs")).slice(1)).toEqual(['{"id":2} {"id":2}', '{"id":1} {"id":1}']);
});

it("deletes every key at a TRUNCATE, between the changes around it", async () => {
  const test = await sourceCase(world, `${ITEMS} INSERT INTO items VALUES (1, 1)`, {
    tables: ["items"],
  });
  const run = await test.follow();
  await test.sql(
    "INSERT INTO items VALUES (2, 2); TRUNCATE items; INSERT INTO items VALUES (1, 5)",
  );
  await run.until("a second snapshot", () => run.stderr.split("following the changes").length > 2);
  expect((await test.lines("items")).slice(1)).toEqual([
    '{"id":2} {"id":2,"n":2}',
    '{"id":1} null',
    '{"id":2} null',
    '{"id":1} {"id":1,"n":5}',
  ]);
});

it("follows migrations that change rows without logging them, and skips no change meanwhile", async () => {
  const schema = `CREATE TYPE mood AS ENUM ('ok'); CREATE TABLE items (id int PRIMARY KEY, n int, mood mood DEFAULT 'ok'); INSERT INTO items VALUES (1, 1), (2, 2)`;
  const test = await sourceCase(world, schema, { tables: ["items"] });
  let run = await test.follow();
  for (const migration of [
    "ALTER TABLE items ADD status text DEFAULT 'new'",
    "ALTER TABLE items ALTER n TYPE int USING n * 100",
    "ALTER TABLE items RENAME n TO cents; ALTER TYPE mood RENAME VALUE 'ok' TO 'fine'",
    "ALTER TABLE items DROP status",
  ]) {
    await test.sql(migration);
    await test.untilEqual(run, "items");
  }
  await run.stop();
  const before = (await test.lines("items")).length;
  await test.sql(
    "UPDATE items SET cents = 1 WHERE id = 1; ALTER TABLE items ADD r int DEFAULT 7; UPDATE items SET cents = 2 WHERE id = 1",
  );
  run = await test.follow();
  expect((await test.lines("items")).slice(before)).toEqual([
    '{"id":1} {"id":1,"cents":1,"mood":"fine"}',
    '{"id":1} {"id":1,"cents":2,"mood":"fine","r":7}',
    '{"id":2} {"id":2,"cents":200,"mood":"fine","r":7}',
  ]);
  await run.stop();
  await test.sql("ALTER TABLE items ADD note text");
  const later = await test.follow();
  expect(later.stderr).not.toContain("snapshot");
  // The new value may have had another name meanwhile.
  await test.sql("ALTER TYPE mood ADD VALUE 'sad'");
  await later.until("a snapshot", () => later.stderr.includes("has read"));
});

it("writes a row again whose type has changed, although its JSON has not", async () => {
  const test = await sourceCase(
    world,
    "CREATE TABLE items (id int PRIMARY KEY, n text); INSERT INTO items VALUES (1, 'a')",
    { tables: ["items"] },
  );
  const run = await test.follow();
  await test.sql("ALTER TABLE items ALTER n TYPE jsonb USING to_jsonb(n)");
  await test.untilLines(run, "items", 2);
  expect(headerText((await test.records("items"))[1]!, "ottla.types")).toBe(
    '{"id":"int4","n":"jsonb"}',
  );
});

it("makes up for the changes that its publication left out for a while", async () => {
  const test = await sourceCase(world, `${ITEMS} INSERT INTO items VALUES (1, 1)`, {
    tables: ["items"],
  });
  await (await test.follow()).stop();
  await test.sql(`ALTER PUBLICATION ${test.slot} SET (publish = 'insert')`);
  await test.sql("UPDATE items SET n = 2");
  await test.sql((await test.refusal()).match(/ALTER PUBLICATION.*;/)![0]);
  await test.untilEqual(await test.follow(), "items");
});

it("copies a partitioned table as one, with partitions that come and go", async () => {
  const schema = `CREATE TABLE items (id int PRIMARY KEY, n int) PARTITION BY RANGE (id);
    CREATE TABLE low PARTITION OF items FOR VALUES FROM (0) TO (10); INSERT INTO items VALUES (1, 1), (2, 2)`;
  const test = await sourceCase(world, schema, { tables: ["items"] });
  const run = await test.follow();
  for (const change of [
    "CREATE TABLE high (n int, id int PRIMARY KEY); INSERT INTO high VALUES (5, 11); ALTER TABLE items ATTACH PARTITION high FOR VALUES FROM (10) TO (20)",
    "UPDATE items SET id = 12 WHERE id = 2; UPDATE high SET n = 6",
    "TRUNCATE high",
    "DROP TABLE low",
  ]) {
    await test.sql(change);
    await test.untilEqual(run, "items");
  }
});

it("adds a table later, and refills a table or a topic that was created again", async () => {
  const schema = `${ITEMS} CREATE TABLE more (LIKE items INCLUDING ALL); INSERT INTO items VALUES (1, 1); INSERT INTO more VALUES (7, 7)`;
  const test = await sourceCase(world, schema, { tables: ["items"] });
  await (await test.follow()).stop();
  test.describe({ tables: ["items", "more"] });
  const run = await test.follow();
  expect([await test.lines("items"), await test.lines("more")]).toEqual([
    ['{"id":1} {"id":1,"n":1}'],
    ['{"id":7} {"id":7,"n":7}'],
  ]);
  await test.sql(`DROP TABLE items; ${ITEMS} INSERT INTO items VALUES (3, 3)`);
  await test.untilEqual(run, "items");
  await world.admin.deleteTopics([`${test.name}.public.more`]);
  await test.sql("INSERT INTO more VALUES (8, 8)");
  await test.untilEqual(run, "more");
});

it("writes Debezium's envelope", async () => {
  const schema = `CREATE TABLE items (id int PRIMARY KEY, day date, at timestamp, raw bytea, doc jsonb);
    INSERT INTO items VALUES (1, '1970-01-03', '1969-12-31 23:59:59.5', '\\x00ff', '{"a": 1}')`;
  const test = await sourceCase(world, schema, { tables: ["items"], format: "debezium" });
  const run = await test.follow();
  await test.sql("VACUUM FULL items");
  await run.until("a second snapshot", () => run.stderr.split("following the changes").length > 2);
  await test.sql("UPDATE items SET day = NULL; DELETE FROM items");
  await test.untilLines(run, "items", 4);
  const row = { id: 1, day: 2, at: -500_000, raw: "AP8=", doc: '{"a": 1}' };
  const source = {
    connector: "postgresql",
    name: test.name,
    db: test.name,
    schema: "public",
    table: "items",
  };
  expect((await test.records("items")).map(({ value }) => JSON.parse(`${value}`))).toMatchObject([
    { op: "r", before: null, after: row, source: { ...source, snapshot: "true" } },
    {
      op: "u",
      before: row,
      after: { ...row, day: null },
      source: { ...source, snapshot: "false", txId: expect.any(Number) },
    },
    { op: "d", before: { ...row, day: null }, after: null },
    null,
  ]);
});

it("has a stored generated column if PostgreSQL replicates it, and says so otherwise", async () => {
  const schema =
    "CREATE TABLE items (id int PRIMARY KEY, twice int GENERATED ALWAYS AS (2 * id) STORED); INSERT INTO items VALUES (1)";
  const test = await sourceCase(world, schema, { tables: ["items"] });
  const run = await test.follow();
  const [{ has }] = await test.sql(
    "UPDATE items SET id = 2; SELECT current_setting('server_version_num')::int >= 180000 AS has",
  );
  await test.untilLines(run, "items", 3);
  expect((await test.records("items")).map(({ value }) => JSON.parse(`${value}`))).toEqual([
    { id: 1, ...(has && { twice: 2 }) },
    null,
    { id: 2, ...(has && { twice: 4 }) },
  ]);
  expect(run.stderr.includes("its records lack twice")).toBe(!has);
});
