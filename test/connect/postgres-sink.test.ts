import { connect, createServer, type Socket } from "node:net";
import { describe, expect, it, onTestFinished } from "vitest";
import { Producer } from "../../src/client/index.ts";
import {
  avroSerializer,
  protobufSerializer,
  SchemaRegistry,
} from "../../src/client/schema/index.ts";
import { freePorts } from "../../src/main/local-cluster.ts";
import type { WatchedProcess } from "../support/watched-process.ts";
import { deadLettersOf, newTopic, typed } from "./sink-support.ts";
import { newCase, useWorld } from "./support.ts";

const world = useWorld();

/** A sink from the topic `NAME.t` to the table `t`. */
async function newSink(topic: Parameters<typeof newTopic>[2] = {}, mapping = {}, more = {}) {
  const given = await newCase(world);
  const { name, sql, url } = given;
  const send = await newTopic(world, `${name}.t`, topic);
  given.write({
    toPostgres: [{ name, url, topics: [{ topic: `${name}.t`, ...mapping }], ...more }],
  });
  /** Waits until the stored positions are at the topic's end. */
  const caughtUp = (sink: WatchedProcess) =>
    sink.until("the sink has caught up", async () => {
      const [described] = await world.admin.describeTopics([`${name}.t`]);
      const ends = await world.admin.listOffsets(
        described!.partitions.map(({ partition }) => ({
          topic: `${name}.t`,
          partition,
          offset: "end",
        })),
      );
      const query = "SELECT next_offset::int FROM ottla_positions ORDER BY partition";
      const stored = await sql(query).catch(() => []);
      return `${stored.map((row) => row.next_offset)}` === `${ends.map(({ offset }) => offset)}`;
    });
  const columns = async () =>
    (
      await sql(`SELECT attname || ' ' || format_type(atttypid, atttypmod) AS c FROM pg_attribute
        WHERE attrelid = 't'::regclass AND attnum > 0 ORDER BY attnum`)
    ).map(({ c }) => c);
  return { ...given, send, caughtUp, columns, topic: `${name}.t` };
}

const numbered = (from: number, count: number) =>
  Array.from({ length: count }, (_, at) => ({ key: `${from + at}`, value: `{"n":${from + at}}` }));

describe("rows", () => {
  it("creates a table from JSON, keeps every digit, and stores its position in format 1", async () => {
    const { caughtUp, columns, name, send, sql, start, topic } = await newSink();
    await send([
      { value: String.raw`{"n":12345678901234567890.123,"s":"a\"\\\n,{é}","b":true,"none":null}` },
      { value: '\uFEFF {"n":1,"s":"NULL","j":{"big":\n9007199254740993},"x\\"; DROP":[1]}\r\n' },
    ]);
    await caughtUp(start());
    expect(await columns()).toEqual([
      "n numeric",
      "s text",
      "b boolean",
      "j jsonb",
      'x"; DROP jsonb',
    ]);
    expect(await sql("SELECT n, s, b, j::text FROM t")).toEqual([
      { n: "12345678901234567890.123", s: 'a"\\\n,{é}', b: true, j: null },
      { n: "1", s: "NULL", b: null, j: '{"big": 9007199254740993}' },
    ]);
    const origin = `${(await world.admin.describeTopics([topic]))[0]!.id}.0`;
    expect(await sql("SELECT * FROM ottla_positions")).toEqual([
      {
        connector: name,
        topic,
        partition: 0,
        version: 1,
        target: "t",
        origin,
        next_offset: "2",
        current_at: expect.any(Date),
      },
    ]);
    await expect
      .poll(() => world.admin.listGroupOffsets(`connect.${name}`))
      .toMatchObject([{ offset: 2 }]);
  });

  it("upserts and deletes by keys that are not objects", async () => {
    const { caughtUp, send, sql, start } = await newSink({ compact: true });
    await send([
      { key: "gone", value: null },
      { key: "a", value: '{"v":1,"w":1}' },
      { key: "b", value: '{"v":2}' },
      { key: "a", value: '{"v":3}' },
      { key: "b", value: null },
    ]);
    await caughtUp(start());
    expect(await sql("SELECT * FROM t")).toEqual([{ _key: "a", v: "3", w: null }]);
  });

  it("gives an absent field its default, and keeps a serial number", async () => {
    const { caughtUp, send, sql, start } = await newSink({}, { key: "sku" });
    await sql(`CREATE TYPE mood AS ENUM ('ok'); CREATE TABLE t (id int GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
      sku int UNIQUE, a text DEFAULT 'd', b mood[], twice int GENERATED ALWAYS AS (sku * 2) STORED)`);
    const sink = start();
    await send([{ key: "7", value: '{"a":"x","b":["ok"]}' }]);
    await caughtUp(sink);
    await send([
      { key: "7", value: "{}" },
      { value: '{"sku":8,"a":null}' },
      { value: '{"sku":9}' },
      { key: "9", value: null },
      { value: '{"sku":null}' },
    ]);
    await caughtUp(sink);
    expect(await sql("SELECT id = 1 AS first, sku, a, b, twice FROM t ORDER BY sku")).toEqual([
      { first: true, sku: 7, a: "d", b: null, twice: 14 },
      { first: false, sku: 8, a: null, b: null, twice: 16 },
    ]);
  });

  it("keeps the order of records that spell one key differently", async () => {
    const { caughtUp, send, sql, start } = await newSink({ compact: true });
    await sql("CREATE TABLE t (id uuid PRIMARY KEY, n int)");
    const [gone, kept] = ["a", "b"].map((digit) => digit.repeat(32)) as [string, string];
    await send([
      { key: gone, value: `{"id":"${gone.toUpperCase()}","n":1}` },
      { key: gone, value: null },
      { key: kept, value: null },
      { key: kept, value: `{"id":"${kept.toUpperCase()}","n":2}` },
    ]);
    await caughtUp(start());
    expect(await sql("SELECT n FROM t")).toEqual([{ n: 2 }]);
  });

  it("stops at a key column that would merge a source's keys", async () => {
    const { command, file, send, sql } = await newSink({ compact: true, partitions: 2 });
    await sql("CREATE EXTENSION citext; CREATE TABLE t (id citext PRIMARY KEY)");
    const row = '{"id":"Bob"}';
    await send([{ key: row, value: row, partition: 1, headers: typed({ id: "text" }) }]);
    expect((await command(file)).stderr).toContain("takes different texts as equal");
  });

  it("types Protobuf's fields by their schema", async () => {
    const { caughtUp, columns, send, sql, start, topic } = await newSink();
    const url = world.cluster.httpUrl;
    const schema = `syntax = "proto3"; enum E { NONE = 0; }
      message T { int64 n = 1; uint64 big = 2; bytes raw = 3; float f = 4; uint32 u = 5; repeated int32 list = 6;
        E e = 7; }`;
    const serialize = protobufSerializer(new SchemaRegistry({ url }), {
      schema,
      autoRegisterSchemas: true,
    });
    const full = {
      n: 2n ** 62n + 1n,
      big: 2n ** 64n - 1n,
      raw: Buffer.from([0, 255]),
      f: 0.1,
      u: 2 ** 32 - 1,
      list: [1],
      e: 7,
    };
    for (const each of [full, {}]) await send([{ value: await serialize(each, { topic }) }]);
    await caughtUp(start(["--registry-url", url]));
    expect(await columns()).toEqual([
      "n bigint",
      "big numeric(20,0)",
      "raw bytea",
      "f real",
      "u bigint",
      "list jsonb",
      "e text",
    ]);
    expect((await sql("SELECT t::text AS row FROM t ORDER BY n")).map(({ row }) => row)).toEqual([
      String.raw`(0,0,"\\x",0,0,[],NONE)`,
      String.raw`(4611686018427387905,18446744073709551615,"\\x00ff",0.1,4294967295,[1],7)`,
    ]);
  });

  it("reads Avro, waits for the registry, and sends a record with an unknown schema to the dead letters", async () => {
    const { caughtUp, name, send, sql, start, topic } = await newSink();
    const url = world.cluster.httpUrl;
    const registry = new SchemaRegistry({ url });
    const fields = [
      { name: "n", type: "long" },
      { name: "s", type: ["null", "string"] },
      { name: "hash", type: ["null", "bytes"] },
      { name: "at", type: { type: "long", logicalType: "timestamp-micros" } },
      { name: "day", type: { type: "int", logicalType: "date" } },
      { name: "total", type: { type: "bytes", logicalType: "decimal", precision: 10, scale: 2 } },
    ];
    const schema = JSON.stringify({ type: "record", name: "T", fields });
    const serialize = avroSerializer(registry, { schema, autoRegisterSchemas: true });
    const value = await serialize(
      { n: 2n ** 62n + 1n, s: "x", hash: Buffer.from([0, 255]), at: -1, day: 2, total: "1.50" },
      { topic },
    );
    await send([{ value }, { value: Buffer.from([0, 0, 0, 9, 9, 1]) }]);
    const waiting = start(["--registry-url", `http://127.0.0.1:${(await freePorts(1))[0]}`]);
    await waiting.until("it waits for the registry", () => waiting.stderr.includes("trying again"));
    await waiting.stop();
    await caughtUp(start(["--registry-url", url]));
    expect(await sql("SET TimeZone = UTC; SELECT t::text AS row FROM t")).toEqual([
      {
        row: String.raw`(4611686018427387905,x,"\\x00ff","1969-12-31 23:59:59.999999+00",1970-01-03,1.50)`,
      },
    ]);
    await expect.poll(() => deadLettersOf(world, name)).toEqual([[1, expect.any(String)]]);
  });
});

describe("refusals", () => {
  it("makes one dead letter of each record that the table would change or refuse", async () => {
    const { caughtUp, name, send, sql, start } = await newSink();
    await sql(`CREATE DOMAIN code AS varchar(2); CREATE TABLE t (n int CHECK (n > 0), d numeric(5,2), c code,
      f float8, day date, at timestamp(3), s text, list numeric(3,1)[])`);
    const bad = [
      "{oops",
      "[1]",
      '{"n":-1}',
      '{"n":1.5}',
      '{"d":1.234}',
      '{"c":"abc"}',
      '{"f":9007199254740993}',
      '{"day":"2027-01-01T10:00:00"}',
      '{"at":"2027-01-01T10:00:00+02:00"}',
      '{"at":"2027-01-01T10:00:00.0001"}',
      '{"s":"\\u0000"}',
      '{"s":"\\ud800"}',
      '{"other":1}',
      '{"n":1,"n":2}',
      '{"list":[1.25]}',
      `{"n":0,"s":"${"x".repeat(3 * 2 ** 20)}"}`,
      null,
    ];
    const good =
      '{"n":1,"d":1.230,"c":"ab","f":0.1,"day":"2027-01-01","at":"2027-01-01T10:00:00.001Z","list":[1.5,null]}';
    await send(bad.flatMap((value) => [{ value }, { value: good }]));
    const sink = start();
    await caughtUp(sink);
    expect(await sql("SELECT count(*)::int FROM t")).toEqual([{ count: bad.length }]);
    const offsets = async () => (await deadLettersOf(world, name)).map(([offset]) => offset);
    await expect.poll(offsets).toEqual(bad.map((_, at) => 2 * at));
    // As after a crash between the dead letters and the commit.
    await sink.stop("SIGKILL");
    await sql("TRUNCATE t; UPDATE ottla_positions SET next_offset = 0");
    await send([{ value: "{" }]);
    await caughtUp(start());
    await expect.poll(offsets).toEqual([...bad, "{"].map((_, at) => 2 * at));
  });

  it("adds no column for a record that it refuses", async () => {
    const { caughtUp, columns, name, send, start } = await newSink();
    const values = ['{"n":1}', `{"${"é".repeat(32)}":1}`, '{"xmin":1}', '{"n":"x","new":1}'];
    await send([
      ...values.map((value) => ({ value })),
      { value: '{"m":1}', headers: typed({ m: "int4); DROP" }) },
    ]);
    await caughtUp(start());
    expect(await columns()).toEqual(["n numeric", "m numeric"]);
    await expect.poll(async () => (await deadLettersOf(world, name)).length).toBe(3);
  });

  it("stops instead of draining a topic into dead letters", async () => {
    const { command, file, name, send, sql } = await newSink();
    await sql("CREATE TABLE t (n int, must int NOT NULL)");
    await send(numbered(0, 150));
    expect((await command(file)).stderr).toMatch(/more than 100 consecutive records.*"must"/);
    expect(await deadLettersOf(world, name)).toEqual([]);
  });

  it("stops when the source has a column that the user's table lacks", async () => {
    const { command, file, send, sql } = await newSink();
    await sql("CREATE TABLE t (n int)");
    await send([{ value: '{"n":1,"m":2}', headers: typed({ n: "int4", m: "int8" }) }]);
    expect((await command(file)).stderr).toContain('ALTER TABLE "public"."t" ADD COLUMN "m" int8;');
  });
});

describe("faults", () => {
  it("appends each record once through kills, a frozen copy and a restart of PostgreSQL", async () => {
    const { caughtUp, send, sql, start } = await newSink({ partitions: 4 });
    let sent = 0;
    const more = () => send(numbered(sent++ * 5_000, 5_000));
    const count = async () =>
      (await sql("SELECT count(*)::int FROM t").catch(() => []))[0]?.count ?? 0;
    for (let round = 0; round < 3; round++) {
      const before = await count();
      await more();
      const sink = start();
      await sink.until("it writes", async () => (await count()) > before);
      await sink.stop("SIGKILL");
    }
    const [one, other] = [start(), start()];
    await more();
    await caughtUp(one);
    const sending = more();
    await world.postgres.stop("SIGKILL");
    await world.postgres.start();
    await sending;
    await caughtUp(other);
    one.child.kill("SIGSTOP");
    await more();
    await caughtUp(other);
    one.child.kill("SIGCONT");
    await more();
    await caughtUp(one);
    expect(
      await sql("SELECT count(*)::int AS rows, count(DISTINCT n)::int AS numbers FROM t"),
    ).toEqual([{ rows: sent * 5_000, numbers: sent * 5_000 }]);
  });

  it("waits while the database is read-only, and follows a restored or dropped table", async () => {
    const { caughtUp, name, send, sql, start } = await newSink();
    const sink = start();
    await send(numbered(0, 3));
    await caughtUp(sink);
    await world.postgres.psql(
      "-c",
      `ALTER DATABASE ${name} SET default_transaction_read_only = on`,
      "-c",
      `SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE datname = '${name}'`,
    );
    await send(numbered(3, 1));
    await sink.until("it waits", () => /read-only.*trying again/.test(sink.stderr));
    await world.postgres.psql("-c", `ALTER DATABASE ${name} RESET ALL`);
    await caughtUp(sink);
    const all = () => sql("SELECT array_agg(n::int ORDER BY n) AS all FROM t").catch(() => []);
    for (const change of [
      "DELETE FROM t WHERE n > 0; UPDATE ottla_positions SET next_offset = 1",
      "DROP TABLE t",
    ]) {
      await sql(change);
      await expect.poll(all).toEqual([{ all: [0, 1, 2, 3] }]);
    }
    await sql("ALTER TABLE t RENAME TO old; CREATE TABLE t AS TABLE old");
    await sink.until("it stops", () =>
      sink.stderr.includes("is not the table that the topic was written to"),
    );
  });

  it("stops at removed records and at a topic that was created again, and names the way on", async () => {
    const { caughtUp, command, file, send, sql, start, topic } = await newSink();
    const obey = async (reason: RegExp) => {
      const { stderr } = await command(file);
      expect(stderr).toMatch(reason);
      await sql(/DELETE FROM.*;/.exec(stderr)![0]);
      const sink = start();
      await caughtUp(sink);
      await sink.stop();
    };
    await send(numbered(0, 1));
    const sink = start();
    await caughtUp(sink);
    expect(await sink.stop()).toBe(0);
    await send(numbered(1, 3));
    await world.admin.deleteRecords([{ topic, partition: 0, beforeOffset: 3 }]);
    await obey(/offsets 1 to 2 of .* were removed/);
    await world.admin.deleteTopics([topic]);
    await (await newTopic(world, topic))(numbered(10, 5));
    await obey(/created again.*move or delete its rows/);
    expect((await sql("SELECT n FROM t")).map(({ n }) => +n)).toEqual([0, 3, 10, 11, 12, 13, 14]);
  });

  it("connects again when its connection goes silent", async () => {
    const { caughtUp, name, send, start, topic, url, write } = await newSink();
    const sockets: Socket[] = [];
    const proxy = createServer((near) => {
      const far = connect(world.postgres.port, "127.0.0.1");
      sockets.push(
        near.on("error", () => undefined),
        far.on("error", () => undefined),
      );
      near.pipe(far).pipe(near);
    });
    await new Promise<void>((resolve) => proxy.listen(0, "127.0.0.1", resolve));
    onTestFinished(() => {
      for (const socket of sockets) socket.destroy();
      proxy.close();
    });
    const { port } = proxy.address() as { port: number };
    write({ toPostgres: [{ name, url: url.replace(/:\d+/, `:${port}`), topics: [topic] }] });
    const sink = start();
    await send(numbered(0, 1));
    await caughtUp(sink);
    for (const socket of sockets) socket.unpipe();
    await send(numbered(1, 1));
    await caughtUp(sink);
    expect(sink.stderr).toContain("has gone silent");
  });

  it("keeps the positions of several topics apart", async () => {
    const { name, sql, start, url, write } = await newCase(world);
    const topics = ["b", "a"].map((table) => `${name}.${table}`);
    const sends = await Promise.all(topics.map((each) => newTopic(world, each, { partitions: 2 })));
    write({ toPostgres: [{ name, url, topics }] });
    const query = `SELECT (SELECT count(*) FROM b) || ' ' || (SELECT count(*) FROM a) || ' ' || sum(next_offset) AS counts FROM ottla_positions`;
    const sink = start();
    for (const round of [1, 2]) {
      await Promise.all([sends[0]!(numbered(0, 500)), sends[1]!(numbered(0, 7))]);
      const counts = async () => (await sql(query).catch(() => []))[0]?.counts;
      const wanted = `${500 * round} ${7 * round} ${507 * round}`;
      await sink.until(wanted, async () => (await counts()) === wanted);
      // The group gets its offsets after the reader has looked for markers.
      await sink.until("the group has them", async () => {
        const offsets = await world.admin.listGroupOffsets(`connect.${name}`);
        return offsets.reduce((sum, { offset }) => sum + offset, 0) === 507 * round;
      });
    }
  });

  it("skips aborted records, and moves past the last markers", async () => {
    const { caughtUp, name, sql, start, topic } = await newSink();
    await using producer = new Producer({ ...world.cluster.clientOptions, transactionalId: name });
    await producer.transaction((tx) => tx.send({ topic, value: '{"n":1}' }));
    const aborted = producer.transaction(async (tx) => {
      await tx.send({ topic, value: '{"n":2}' });
      throw new Error("no");
    });
    await expect(aborted).rejects.toThrow();
    await caughtUp(start());
    expect(await sql("SELECT n FROM t")).toEqual([{ n: "1" }]);
  });
});

describe("check", () => {
  it("prints the SQL that is missing, and changes nothing", async () => {
    const { caughtUp, command, file, name, send, sql, start, topic, url, write } = await newSink();
    await sql(`CREATE ROLE ${name} LOGIN; CREATE TABLE t (n int)`);
    const topics = [{ topic, key: ["n"] }];
    write({ toPostgres: [{ name, url: url.replace("postgres@", `${name}@`), topics }] });
    const { stdout } = await command(file, "--check");
    expect(await sql("SELECT to_regclass('ottla_positions') AS found")).toEqual([{ found: null }]);
    await sql(stdout.match(/^ {4}.*/gm)!.join("\n"));
    expect((await command(file, "--check")).stdout).toBe(`${name}: ready\n`);
    await send(numbered(0, 1));
    await caughtUp(start());
  });

  it("refuses two topics with one default table", async () => {
    const { command, file, name, url, write } = await newCase(world);
    write({ toPostgres: [{ name, url, topics: ["a.orders", "b.orders"] }] });
    expect((await command(file, "--check")).stderr).toContain(
      'would share the table "public"."orders"',
    );
  });
});

it("keeps a copy equal to its source while columns change", async () => {
  const [source, copy] = [await newCase(world), await newCase(world)];
  await source.sql(String.raw`CREATE TABLE t (id int8 PRIMARY KEY, a int4, b text, c numeric(12,2), d timestamp, e float4, f float8,
      j jsonb, k json[], l int4[], m bytea, n interval, o timestamptz, p date, q char(3), r uuid, s timetz, u time(2), v inet);
    ALTER TABLE t REPLICA IDENTITY FULL;
    INSERT INTO t SELECT g + 9007199254740000, g, 'x' || g, g / 7.0, '2027-01-01 10:00:00.123456', g / 3.0, g / 7.0,
      '{"n": 1e30}', ARRAY['null', NULL, '{"a": "\""}']::json[], '{{1,2},{3,NULL}}', '\x00ff', '1 month -2 days 0.000001 s', now(), '2027-02-03',
      'a', gen_random_uuid(), '10:00+02', '24:00', '10.0.0.1' FROM generate_series(1, 2000) g;
    INSERT INTO t (id, c, d, e, f, j, l, o, p) VALUES (1, 'NaN', 'infinity', 'NaN', '-Infinity', 'null', '[0:1]={1,2}', '0044-03-15 BC', '0044-03-15 BC')`);
  const { name } = source;
  source.write({
    fromPostgres: [{ name, url: source.url, tables: [{ table: "t", partitions: 3 }] }],
    toPostgres: [{ name: copy.name, url: copy.url, topics: [`${name}.public.t`] }],
  });
  const running = source.start();
  for (const change of [
    "SELECT",
    "ALTER TABLE t ADD w text, ADD x int DEFAULT 5",
    "ALTER TABLE t DROP k; ALTER TABLE t RENAME a TO y",
    "ALTER TABLE t ALTER y TYPE int8, ALTER b TYPE int4 USING length(b), ALTER c TYPE numeric(12,1), ALTER d TYPE timestamptz, ALTER e TYPE float8",
    "DELETE FROM t WHERE id % 2 = 0",
  ]) {
    await source.sql(`${change}; UPDATE t SET f = random() WHERE id % 100 = 3`);
    const [{ list }] = await source.sql(`SELECT string_agg(attname, ',') AS list FROM pg_attribute
      WHERE attrelid = 't'::regclass AND attnum > 0 AND NOT attisdropped`);
    const types = list.split(",").map((each: string) => `pg_typeof(${each})`);
    const query = `SELECT md5(string_agg((${list}, ${types})::text, '' ORDER BY id)) FROM t`;
    const [{ md5 }] = await source.sql(query);
    await running.until(
      change,
      async () => (await copy.sql(query).catch(() => []))[0]?.md5 === md5,
    );
  }
  expect(await deadLettersOf(world, copy.name)).toEqual([]);
});
