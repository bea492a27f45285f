import { globSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import type { WatchedProcess } from "../support/watched-process.ts";
import { deadLettersOf, duck, newTopic, typed } from "./sink-support.ts";
import { newCase, useWorld } from "./support.ts";

const world = useWorld();
const DAY_MS = 86_400_000;

async function newSink({ format = "parquet", interval = "200ms", partitions = 1 } = {}) {
  const given = await newCase(world);
  const { directory, name } = given;
  const send = await newTopic(world, name, { partitions });
  given.write({ toFiles: [{ name, url: "lake", topics: [name], format, interval }] });
  const reader = format === "parquet" ? "read_parquet" : "read_json";
  const files = `${reader}('${directory}/lake/${name}/**/*.${format}', union_by_name = true)`;
  const select = (what: string, rest = "") => duck(`SELECT ${what} FROM ${files} ${rest}`);
  const count = async () => Number((await select("count(*) AS n").catch(() => []))[0]?.["n"] ?? 0);
  const stored = (sink: WatchedProcess, wanted: number) =>
    sink.until(`${wanted} records are stored`, async () => (await count()) >= wanted);
  const list = (pattern: string) => globSync(pattern, { cwd: join(directory, "lake") }).toSorted();
  return { ...given, send, select, count, stored, list };
}

it.each(["parquet", "jsonl"])(
  "keeps keys, headers, offsets and tombstones in %s",
  async (format) => {
    const { directory, list, name, select, send, start, stored } = await newSink({ format });
    const timestamp = Date.parse("2027-01-02T03:04:05.678Z");
    const headers = [
      { key: "h", value: "1" },
      { key: "h", value: Buffer.of(255) },
    ];
    await send([
      {
        timestamp,
        key: "k",
        headers,
        value: '{"n":9007199254740993,"s":"é\\n",\n"N":1,"_offset":2}',
      },
      { timestamp, key: Buffer.of(255), value: null },
      { timestamp, value: "{oops" },
      { timestamp: timestamp - DAY_MS, value: "[1]" },
    ]);
    const sink = start();
    await stored(sink, 3);
    const what = `_offset::int AS at, epoch_ms(_timestamp::timestamp)::double AS ms, record_date::text AS day, _key, _key_base64,
    _deleted, n::text AS n, s, to_json(_value::json)::text AS rest, (_headers::json ->> '$[1].base64') AS header`;
    expect(await select(what, "ORDER BY 1")).toMatchObject([
      {
        at: 0,
        ms: timestamp,
        day: "2027-01-02",
        _key: "k",
        _deleted: false,
        n: "9007199254740993",
        s: "é\n",
        rest: '{"N":1,"_offset":2}',
        header: "/w==",
      },
      { at: 1, _key: null, _key_base64: "/w==", _deleted: true, n: null },
      { at: 3, day: "2027-01-01", rest: "[1]" },
    ]);
    await expect
      .poll(() => deadLettersOf(world, name))
      .toEqual([[2, expect.stringContaining("JSON")]]);
    await expect
      .poll(() => world.admin.listGroupOffsets(`connect.${name}`))
      .toMatchObject([{ offset: 4 }]);
    expect(await sink.stop()).toBe(0);

    // Later releases must keep this layout, and read this position.
    const origin = `${(await world.admin.describeTopics([name]))[0]!.id}.0`;
    expect(list(`**/*.${format}`)).toEqual(
      ["01", "02"].map(
        (day) => `${name}/record_date=2027-01-${day}/0-0000000000000000-${origin}.${format}`,
      ),
    );
    const positions = list("*/_positions/*/*");
    expect(positions).toEqual([
      expect.stringMatching(/\/_positions\/0\/0000000001-[\w-]{36}-0{14}3$/),
    ]);
    const position = readFileSync(join(directory, "lake", positions[0]!), "utf8");
    const families = format === "jsonl" ? [] : expect.arrayContaining([["_offset", "exact"]]);
    expect(JSON.parse(position)).toEqual({
      version: 1,
      currentMs: expect.any(Number),
      format,
      origin,
      offset: 4,
      families,
    });
  },
);

it("types columns by the header, and falls back to text instead of losing a digit", async () => {
  const { select, send, start, stored } = await newSink();
  const types = {
    d: "numeric(30,2)",
    at: "timestamptz",
    local: "timestamp",
    day: "date",
    f: "float8",
    j: "jsonb",
    ever: "date",
  };
  await send([
    {
      headers: typed(types),
      value: `{"d":"-1234567890123456789012345678.90","at":"2027-01-02T03:04:05.000001Z","local":"1969-01-02T03:04:05.5",
        "day":"2027-01-02","f":"NaN","j":"text","ever":"infinity","price":1.5,"huge":0.12345678901234567890123,"mixed":1}`,
    },
  ]);
  const sink = start();
  await stored(sink, 1);
  const names = [...Object.keys(types), "price", "huge"];
  const what = names.map(
    (each) =>
      `typeof("${each}") || ' ' || ${each === "at" ? 'epoch_us("at")' : `"${each}"`}::text AS "${each}"`,
  );
  expect(await select(what.join())).toEqual([
    {
      d: "DECIMAL(30,2) -1234567890123456789012345678.90",
      at: "TIMESTAMP WITH TIME ZONE 1798859045000001",
      local: "TIMESTAMP 1969-01-02 03:04:05.5",
      day: "DATE 2027-01-02",
      f: "DOUBLE nan",
      j: 'VARCHAR "text"',
      ever: "VARCHAR infinity",
      price: "DOUBLE 1.5",
      huge: "VARCHAR 0.12345678901234567890123",
    },
  ]);
  await send([{ value: '{"mixed":"one","later":true}' }]);
  await stored(sink, 2);
  expect(await select("mixed, later", "ORDER BY _offset")).toEqual([
    { mixed: "1", later: null },
    { mixed: "one", later: true },
  ]);
});

it("keeps the files readable together when a number becomes a date", async () => {
  const { select, send, start, stored } = await newSink();
  await send([{ value: '{"a":"1.50"}', headers: typed({ a: "numeric(5,2)" }) }]);
  const sink = start();
  await stored(sink, 1);
  await sink.stop();
  await send([{ value: '{"a":"2027-01-02"}', headers: typed({ a: "date" }) }]);
  await stored(start(), 2);
  expect(await select("a", "ORDER BY _offset")).toEqual([{ a: "1.50" }, { a: "2027-01-02" }]);
});

it("stores each record once through kills, two copies and a deleted group", async () => {
  const { count, list, name, select, send, start, stored } = await newSink({ partitions: 3 });
  let sent = 0;
  const more = () =>
    send(
      Array.from({ length: 3_000 }, () => ({
        key: `${++sent}`,
        value: `{"n":${sent}}`,
        timestamp: Date.now() - ((sent % 20) * DAY_MS) / 4,
      })),
    );
  for (let round = 0; round < 4; round++) {
    const before = list("**/*.parquet").length;
    await more();
    const sink = start();
    await sink.until("it writes", () => list("**/*.parquet").length > before);
    await sink.stop("SIGKILL");
  }
  await expect
    .poll(() =>
      world.admin.deleteGroups([`connect.${name}`]).then(
        () => true,
        () => false,
      ),
    )
    .toBe(true);
  const copies = [start(), start()];
  for (const copy of copies) {
    await more();
    await stored(copy, sent);
  }
  expect(await Promise.all(copies.map((copy) => copy.stop()))).toEqual([0, 0]);
  expect(await count()).toBe(sent);
  expect(await select("count(DISTINCT n)::int AS n")).toEqual([{ n: sent }]);
});

it("collects a quiet topic's records for the interval, but writes a backlog at once", async () => {
  const { list, send, start, stored } = await newSink({ interval: "1d" });
  await send([{ value: "{}" }]);
  const sink = start();
  await stored(sink, 1);
  for (let sent = 0; sent < 20; sent++) await send([{ value: "{}" }]);
  await sink.stop();
  await stored(start(), 21);
  expect(list("**/*.parquet")).toHaveLength(2);
});

it("waits for its topic, and stops at a position from a later release", async () => {
  const { command, directory, file, name, start, write } = await newCase(world);
  write({ toFiles: [{ name, url: "a/lake", topics: [name] }] });
  expect((await command(file, "--check")).stdout).toMatch(
    /waits for it\n.*cannot write in .*\/a \(ENOENT\)/,
  );
  write({ toFiles: [{ name, url: "lake", topics: [name], interval: "100ms" }] });
  const sink = start();
  await sink.until("it waits", () => sink.stderr.includes("waits for it"));
  await (await newTopic(world, name))([{ value: "{}" }]);
  await sink.until("it writes", () => globSync(`${directory}/lake/**/*.parquet`).length > 0);
  await sink.stop();
  writeFileSync(globSync(`${directory}/lake/*/_positions/0/*`).toSorted().at(-1)!, '{"version":2}');
  expect((await command(file)).stderr).toContain("from a later release");
});
