/** Imports that are repeated, writes that the broker asks about, and deletions of schemas that were shown. */

import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test, vi } from "vitest";
import { rebalance } from "../../src/cli/kubernetes/setup.ts";
import { Admin, Producer } from "../../src/client/index.ts";
import { partitionOfKey } from "../../src/core/base/murmur2.ts";
import { frame, frameInHeader } from "../../src/schema/framing.ts";
import { type Cluster, startCluster } from "../../src/testing/index.ts";
import { jsonLines, ottla } from "../support/cli.ts";
import { callApi } from "../support/http-api.ts";

const PAST = "2020-01-01T00:00:00Z";

let cluster: Cluster;
let admin: Admin;

beforeAll(async () => {
  cluster = await startCluster({ brokers: 3, autoCreateTopics: true });
  admin = new Admin(cluster.clientOptions);
});
afterAll(async () => {
  await admin?.close();
  await cluster?.stop();
});

const api = (request: string, body?: unknown) => callApi(cluster.httpUrl, request, body);
const command = (words: string) =>
  ottla([...words.split(" "), "-b", cluster.bootstrapServers.join()]);
const post = (path: string, records: readonly object[], brokerId = 1) =>
  callApi(
    cluster.httpUrlOf(brokerId),
    `POST /topics/${path}`,
    records.map((each) => JSON.stringify(each)).join("\n"),
    { "content-type": "application/x-ndjson" },
  );
const numbered = (from: number, length: number) =>
  Array.from({ length }, (_, at) => ({
    key: at % 2 === 0 ? null : `k${at}`,
    value: `${from + at}`,
    timestamp: 1_000 + from + at,
  }));

async function stored(topic: string) {
  const { records } = (await api(`GET /topics/${topic}/records?limit=10000&encoding=text`)).json;
  return records.map(({ key, timestamp, value }) => ({ key, value, timestamp }));
}

async function registry(method: string, path: string, body?: object, brokerId = 1) {
  const response = await fetch(cluster.httpUrlOf(brokerId) + path, {
    method,
    headers: { "content-type": "application/json" },
    ...(body && { body: JSON.stringify(body) }),
  });
  return { status: response.status, headers: response.headers, json: await response.json() };
}

test("an import's check applies the topic's rules, names the line, and writes nothing", async () => {
  const configs = { "cleanup.policy": "compact", "max.message.bytes": "1000" };
  await admin.createTopics([{ name: "checked", partitions: 1, configs }]);
  const good = { key: "k", value: "v", partition: 0 };
  for (const [bad, reason] of [
    [{ ...good, key: null }, "no key"],
    [{ ...good, value: "x".repeat(1000) }, "max.message.bytes"],
    [{ ...good, value: { base64: "!" } }, "base64"],
    [{ ...good, partition: 1 }, "partition"],
    [{ ...good, deduplication: { id: "a", ttlMs: 1 } }, "deduplication"],
  ] as const) {
    const { json } = await post("checked/import/check?keepPartitions=true&firstLine=7", [
      good,
      bad,
    ]);
    expect(json.error.message).toMatch(new RegExp(`^line 8\\b.*${reason}`));
  }
  expect((await post("checked/import/check", [good])).json.records).toBe(1);
  expect((await post("checked/import?cursor=x", [good])).status).toBe(400);
  expect((await post("mistyped/import/check", [good])).status).toBe(404);
  expect(await stored("checked")).toEqual([]);
});

test("a part that is repeated on any broker, even after partitions were added, is written once", async () => {
  await admin.createTopics([
    { name: "twice", partitions: 3, configs: { "max.message.bytes": "1000" } },
  ]);
  const [first, second] = [numbered(0, 300), numbered(300, 300)];
  const { cursor } = (await post("twice/import/check", first)).json;
  const answers = await Promise.all(
    [1, 2].map((id) => post(`twice/import?cursor=${cursor}`, first, id)),
  );
  expect(answers.map(({ status }) => status)).toEqual([200, 200]);
  expect((await api("POST /topics/twice/partitions", { partitions: 5 })).status).toBeLessThan(300);
  const { json } = await post(`twice/import?cursor=${cursor}`, first, 3);
  expect((await post(`twice/import?cursor=${json.cursor}`, second)).status).toBe(200);
  expect((await post(`twice/import?cursor=${cursor}`, first)).json.error.field).toBe("cursor");
  expect(await stored("twice")).toEqual([...first, ...second]);
});

test("a repeat of more batches than a leader keeps is written once, also after a restart", async () => {
  const configs = { "max.message.bytes": "1000" };
  await admin.createTopics([{ name: "many", assignment: [[3]], configs }]);
  const records = numbered(0, 40).map((each) => ({ ...each, value: each.value.padEnd(600) }));
  const { cursor } = (await post("many/import/check", records)).json;
  const write = async () => (await post(`many/import?cursor=${cursor}`, records)).status;
  expect([await write(), await write()]).toEqual([200, 200]);
  await cluster.killBroker(3);
  await cluster.startBroker(3);
  await expect.poll(write, { timeout: 60_000 }).toBe(200);
  expect(await stored("many")).toEqual(records);
}, 120_000);

test("a cursor does not apply to a topic that was deleted and created again", async () => {
  const [records, topic] = [numbered(0, 2), { name: "again", partitions: 1 }];
  await admin.createTopics([topic]);
  const first = (await post("again/import/check", records)).json.cursor;
  const { cursor } = (await post(`again/import?cursor=${first}`, records)).json;
  expect((await api("DELETE /topics/again")).status).toBe(204);
  expect((await api("POST /topics", topic)).status).toBe(201);
  const { json, status } = await post(`again/import?cursor=${cursor}`, records);
  expect([status, json.error.field]).toEqual([400, "cursor"]);
  expect(await stored("again")).toEqual([]);
});

test("an import needs a choice unless the file's partitions are those of its keys", async () => {
  await admin.createTopics([
    { name: "placed", partitions: 3 },
    { name: "single", partitions: 1 },
  ]);
  const home = partitionOfKey("k", 3);
  const away = (home + 1) % 3;
  async function write(topic: string, query: string, records: readonly object[]) {
    const { cursor } = (await post(`${topic}/import/check`, [{ value: "" }])).json;
    return (await post(`${topic}/import?cursor=${cursor}${query}`, records)).json.error;
  }
  for (const [record, reason] of [
    [{ key: "k", partition: away }, `its key belongs in partition ${home} of placed`],
    [{ key: "k", partition: 5 }, "placed has only 3 partitions"],
    [{ key: null, partition: 3 }, "placed has only 3 partitions"],
  ] as const) {
    const records = [{ value: "refused" }, { ...record, value: "refused" }];
    const error = {
      field: "keepPartitions",
      message: expect.stringMatching(`^line 2 .*${reason}`),
    };
    expect((await post("placed/import/check", records)).json.error).toMatchObject(error);
    expect(await write("placed", "", records)).toMatchObject(error);
    expect(await write("single", "", records)).toBeUndefined();
  }
  await write("placed", "", [
    { key: "k", value: "agreed", partition: home },
    { key: "k", value: "unnamed" },
    { value: "keyless", partition: away },
  ]);
  await write("placed", "&keepPartitions=true", [{ key: "k", value: "kept", partition: away }]);
  await write("placed", "&keepPartitions=false", [{ key: "k", value: "hashed", partition: away }]);
  const { records } = (await api("GET /topics/placed/records")).json;
  expect(Object.fromEntries(records.map(({ partition, value }) => [value, partition]))).toEqual({
    agreed: home,
    unnamed: home,
    keyless: away,
    kept: away,
    hashed: home,
  });
});

test("an import's check doubts every schema id, even one of the topic's subject, but no GUID of it", async () => {
  await admin.createTopics(["paid", "untyped"].map((name) => ({ name, partitions: 1 })));
  const { json } = await registry("POST", "/subjects/paid-value/versions", { schema: '"int"' });
  const doubts = async (topic: string, record: object) =>
    (await post(`${topic}/import/check`, [record])).json.doubts;
  const wrapped = (bytes: Uint8Array) => ({ base64: Buffer.from(bytes).toString("base64") });
  const framed = wrapped(frame(json.id, Buffer.of(2)));
  const byId = [expect.stringContaining("the same id can mean another schema")];
  expect(await doubts("paid", { value: framed })).toEqual(byId);
  expect(await doubts("untyped", { key: framed, value: null })).toEqual(byId);
  expect(await doubts("untyped", { key: wrapped(Buffer.alloc(8)), value: "plain" })).toEqual([]);
  expect(await doubts("paid", { value: "plain" })).toEqual([
    expect.stringContaining("not encoded with the subject paid-value"),
  ]);
  const { data, header } = frameInHeader(json.guid, Buffer.of(2), "AVRO");
  const headers = { __value_schema_id: wrapped(header) };
  expect(await doubts("paid", { value: wrapped(data), headers })).toEqual([]);
});

test("a read names a record's Protobuf message in a form that a write takes", async () => {
  await admin.createTopics([{ name: "events", partitions: 1 }]);
  const schema =
    'syntax = "proto3"; message A { int32 n = 1; } message B { message C { int32 n = 1; } }';
  await registry("POST", "/subjects/events-value/versions", { schema, schemaType: "PROTOBUF" });
  const write = (message: string) =>
    api(`POST /topics/events/records?valueSubject=events-value&valueMessage=${message}`, {
      value: { n: 1 },
    });
  for (const message of ["B.C", "1.0", "A"]) await write(message);
  expect((await write("2")).status).toBe(400);
  const { records } = (await api("GET /topics/events/records")).json;
  expect(records.map(({ valueSchema }) => valueSchema.message)).toEqual(["1.0", "1.0", "0"]);
  expect(records[1].value).toBe(records[0].value);
});

test("a cancellation with a revision spares a replacement, and survives runs", async () => {
  await admin.createTopics([{ name: "timed", partitions: 1 }]);
  const name = { topic: "timed", scheduleId: "a" };
  const listed = async () => (await admin.listSchedules({ topic: "timed" })).schedules[0];
  const cancel = (revision: unknown) => admin.cancelSchedule(name, { revision: `${revision}` });
  const outdated = { code: "PREVIEW_OUTDATED" };
  const deliverAt = Date.now() + 3_600_000;
  await admin.createSchedule({ ...name, value: "1", deliverAt });
  const old = await listed();
  await admin.createSchedule({ ...name, value: "2", deliverAt });
  await expect(cancel(old?.revision)).rejects.toMatchObject(outdated);
  expect((await command(`schedule cancel timed a --revision ${old?.revision}`)).code).toBe(3);

  const { revision } = (await listed())!;
  await using producer = new Producer({ ...cluster.clientOptions, transactionalId: "timer" });
  await producer.transaction(async (transaction) => {
    await transaction.send({ ...name, value: "3", cron: "* * * * * *" });
    await expect(cancel(revision)).rejects.toMatchObject(outdated);
  });
  await expect.poll(async () => (await listed())?.cron).toBe("* * * * * *");
  const recurring = (await listed())?.revision;
  await expect
    .poll(async () => (await listed())?.revision, { timeout: 30_000 })
    .not.toBe(recurring);
  expect(await cancel(recurring)).toEqual({ cancelled: true });
  expect(await cancel(recurring)).toEqual({ cancelled: false });
});

test("a group's deletion is previewed, and refused if its offsets have changed since", async () => {
  await admin.createTopics([{ name: "read", partitions: 1 }]);
  const commit = (offset: number) =>
    admin.alterGroupOffsets("readers", [{ topic: "read", partition: 0, offset }]);
  const revision = async () => (await api("GET /groups/readers")).json.revision;
  await commit(0);
  expect((await command("group delete readers --dry-run")).stdout).toMatch(
    /^dry run.*loses 1 committed offset in read/,
  );
  const old = await revision();
  await api("POST /topics/read/records", { value: "1" });
  expect(await revision()).toBe(old);
  await commit(1);
  expect((await api(`DELETE /groups/readers?revision=${old}`)).status).toBe(409);
  expect((await api(`DELETE /groups/readers?revision=${await revision()}`)).status).toBe(204);
});

test("the chart's setup does not call a cluster balanced if the plan has warnings", async () => {
  const plan = await admin.planRebalance();
  const lines: string[] = [];
  const uneven = { ...plan, moves: [], refusals: [], warnings: ["Broker 3 is left out."] };
  using _planned = vi.spyOn(admin, "planRebalance").mockResolvedValue(uneven);
  await rebalance(admin, 1_000_000, (line) => void lines.push(line));
  expect(lines).toEqual(["The plan has no moves. Broker 3 is left out."]);
});

test("a careful write is refused for a missing topic, a past time and a missing schema", async () => {
  const asked = async (path: string, record: object = { value: "1" }) =>
    (await api(`POST /topics/${path}`, record)).json.error;
  expect(await asked(`typo/records?careful=true&deliverAt=${PAST}`)).toMatchObject({
    code: "CONFIRMATION_REQUIRED",
    message: expect.stringMatching(/typo does not exist.*2020-01-01.* has passed/),
  });
  expect((await api("GET /topics/typo")).status).toBe(404);
  await admin.createTopics([{ name: "typed", partitions: 1 }]);
  expect(await asked("typed/records?careful=true")).toBeUndefined();
  await registry("POST", "/subjects/typed-value/versions", { schema: '"int"' });
  expect((await asked("typed/records?careful=true")).message).toContain("subject typed-value");
  expect(await asked("typed/records?careful=true", { value: null })).toBeUndefined();
  const encoded = "typed/records?careful=true&valueSubject=typed-value";
  expect(await asked(encoded, { value: 1 })).toBeUndefined();
  expect((await asked("typed/records?cron=99+9+*+*+*&scheduleId=a")).message).not.toMatch(
    /__scheduled|record 0/,
  );
});

test("the command asks about a schedule, and reports one that was delivered before", async () => {
  const create = `schedule create late a --value v --at ${PAST}`;
  expect((await command(create)).stderr).toMatch(/late does not exist.*has passed.*--confirm/s);
  expect((await command(`produce late --at ${PAST}`)).stderr).toContain("has passed");
  expect((await api("GET /topics/late")).status).toBe(404);
  expect((await command(`${create} --confirm`)).stdout).toBe("scheduled a for late\n");
  await expect.poll(() => stored("late")).toHaveLength(1);
  expect(await command(`${create} --confirm`)).toMatchObject({
    code: 0,
    stdout: "",
    stderr: expect.stringContaining("nothing was scheduled"),
  });
});

test("the command writes nothing of a file with a bad line, and fails if it is interrupted", async () => {
  const directory = await mkdtemp(join(tmpdir(), "ottla-careful-"));
  try {
    const file = join(directory, "dump.jsonl");
    await writeFile(file, `${'{"value":"a"}\n'.repeat(1500)}{"value":{"base64":"!"}}\n`);
    const { code, stderr, stdout } = await command(`produce whole ${file} --input json`);
    expect([code, jsonLines(stdout)]).toMatchObject([5, [{ acknowledged: 0, failed: 1 }]]);
    expect(stderr).toContain("line 1501");
    await writeFile(file, "a\n".repeat(1000));
    const slow = ["produce", "whole", file, "--rate", "1", "-b", cluster.bootstrapServers.join()];
    await admin.createTopics([{ name: "whole", partitions: 1 }]);
    const child = spawn(process.execPath, ["dist/cli/main.js", ...slow], { stdio: "ignore" });
    const exited = once(child, "exit");
    try {
      await expect.poll(() => stored("whole"), { timeout: 30_000 }).not.toEqual([]);
    } finally {
      child.kill("SIGINT");
    }
    expect((await exited)[0]).toBe(5);
  } finally {
    await rm(directory, { recursive: true });
  }
});

test("the registry says whether a schema is new, and deletes only the revision that was shown", async () => {
  const register = (schema: string) =>
    registry("POST", "/subjects/shown/versions?verbose=true", { schema });
  expect((await register('"int"')).json.created).toBe(true);
  expect((await register('"int"')).json.created).toBe(false);
  const revisionNow = async () => (await api("GET /subjects/shown")).json.revision;
  const revision = await revisionNow();
  await register('"long"');
  for (const path of ["/subjects/shown", "/subjects/shown/versions/1"]) {
    expect((await registry("DELETE", `${path}?revision=${revision}`)).status).toBe(409);
  }
  const current = `/subjects/shown?revision=${await revisionNow()}`;
  expect((await registry("DELETE", current, undefined, 2)).json).toEqual([1, 2]);

  await registry("PUT", "/mode/odd", { mode: "IMPORT" });
  const imported = await registry("POST", "/subjects/odd/versions", { schema: '"nope"', id: 900 });
  expect(imported.headers.get("warning")).toBe(`299 - ${JSON.stringify(imported.json.warning)}`);
});

test("after an outage, a part is repeated exactly, and a silent registry is no missing schema", async () => {
  await admin.createTopics([{ name: "outage", partitions: 3, replicationFactor: 3 }]);
  const records = numbered(0, 100);
  const { cursor } = (await post("outage/import/check", records)).json;
  // The registry's leader would still answer, so another broker is left.
  const [schemas] = await admin.describeTopics(["_schemas"]);
  const survivor = (schemas.partitions[0].leader % 3) + 1;
  const others = [1, 2, 3].filter((id) => id !== survivor);
  const write = () => post(`outage/import?cursor=${cursor}`, records, survivor);
  await Promise.all(others.map((id) => cluster.killBroker(id)));
  expect((await write()).status).toBeGreaterThanOrEqual(500);
  await expect(admin.listSchedules({ timeoutMs: 5_000 })).rejects.toThrow(
    /^some scheduled records are unavailable/,
  );
  const careful = await post("outage/records?careful=true", [{ value: "plain" }], survivor);
  expect(careful.json.error.message).toContain("the schema registry does not answer");
  await Promise.all(others.map((id) => cluster.startBroker(id)));
  await expect.poll(async () => (await write()).status, { timeout: 60_000 }).toBe(200);
  await expect.poll(() => stored("outage"), { timeout: 60_000 }).toEqual(records);
}, 180_000);

test("a record with a cursor is written once, through any broker, and reports its place", async () => {
  await admin.createTopics([{ name: "lone", partitions: 3 }]);
  const { cursor } = (await post("lone/import/check", [])).json;
  const path = `lone/records?cursor=${cursor}`;
  const places = [];
  for (const id of [1, 2, 3]) places.push((await post(path, [{ value: "pay" }], id)).json.results);
  const { records } = (await api("GET /topics/lone/records")).json;
  expect(records).toHaveLength(1);
  expect(places).toMatchObject(
    Array(3).fill([{ partition: records[0].partition, offset: 0, timestamp: -1 }]),
  );
  for (const answer of [
    await post(path, numbered(0, 2)),
    await post(`${path}&delayMs=1`, [{ value: "later" }]),
  ]) {
    expect(answer.json.error).toMatchObject({ code: "INVALID_REQUEST", field: "cursor" });
  }
});

const PAIR = 'syntax = "proto3"; message A {} message B { int32 a = 1; int32 b = 2; }';
const hex = (text: string) => Buffer.from(text.replaceAll(" ", ""), "hex");
const DOUBLES = '{"type":"array","items":["null","double"]}';
test.each([
  [
    "AVRO",
    DOUBLES,
    hex("04 02 0000000000000080 00 00"),
    "[-0]",
    hex("02 02 0000000000000080 00"),
    true,
  ],
  // Two blocks of one item each.
  ["AVRO", DOUBLES, hex("02 00 02 00 00"), "[null]", hex("02 00 00"), false],
  ["PROTOBUF", PAIR, hex("0202 0801 1002"), '{"a":1,"b":3}', hex("0202 0801 1003"), true],
  // The first message's index in its long form.
  ["PROTOBUF", PAIR, hex("0200"), "{}", hex("0200"), true],
  ["PROTOBUF", PAIR, hex("0202 1002 0801"), '{"a":1,"b":3}', hex("0202 0801 1003"), false],
  [
    "JSON",
    '{"type":"object"}',
    Buffer.from('{"2": 1}'),
    '{"2": "\\u00fc", "1": 1.10}',
    undefined,
    true,
  ],
])(
  "an edit of %s %#, with its id in the bytes or in a header, says whether it is exact",
  async (...row) => {
    const [schemaType, schema, payload, json, edited = Buffer.from(json), isExact] = row;
    const subject = `edit-${schemaType}`;
    await registry("POST", `/subjects/${subject}/versions`, { schemaType, schema });
    const { guid, id } = (await registry("GET", `/subjects/${subject}/versions/1`)).json;
    const base64 = (bytes: Uint8Array) => Buffer.from(bytes).toString("base64");
    const edit = async (fields: object) =>
      (await api(`POST /subjects/${subject}/edit`, { version: 1, json, ...fields })).json;
    const original = base64(frame(id, payload));
    expect(await edit({ original })).toEqual({ bytes: base64(frame(id, edited)), isExact });
    const { data, header } = frameInHeader(guid, payload, schemaType);
    expect(await edit({ original: base64(data), header: base64(header) })).toEqual({
      bytes: base64(frameInHeader(guid, edited, schemaType).data),
      isExact,
    });
    expect((await edit({ original, json: "true" })).error.field).toBe("json");
    expect((await edit({ original: "e30=" })).error.field).toBe("original");
  },
);

test("a record of a soft-deleted version can be edited", async () => {
  const { id } = (await registry("POST", "/subjects/tidied/versions", { schema: '"int"' })).json;
  await registry("DELETE", "/subjects/tidied/versions/1");
  const framed = (byte: number) => frame(id, Buffer.of(byte)).toString("base64");
  const edit = { version: 1, original: framed(2), json: "2" };
  expect((await api("POST /subjects/tidied/edit", edit)).json.bytes).toBe(framed(4));
});

test("a repeated confirmation of a shift finds nothing to do", async () => {
  await admin.createTopics([{ name: "shifted", partitions: 1 }]);
  await post("shifted/records", numbered(0, 5));
  await admin.alterGroupOffsets("shifter", [{ topic: "shifted", partition: 0, offset: 1 }]);
  const reset = async (body: object) =>
    (await api("POST /groups/shifter/reset-offsets", body)).json;
  const { preview: previewed } = await reset({ to: { type: "shift", by: 1 } });
  expect((await reset({ previewed, execute: true })).outcome).toBe("done");
  expect((await reset({ previewed, execute: true })).outcome).toBe("nothing");
  expect(await admin.listGroupOffsets("shifter")).toMatchObject([{ offset: 2 }]);
});

test("a deletion's preview does not count a partition without a leader as read", async () => {
  await admin.createTopics([{ name: "half", partitions: 3, replicationFactor: 1 }]);
  await post(
    "half/records",
    [0, 1, 2].map((partition) => ({ partition, value: "v" })),
  );
  await admin.alterGroupOffsets("halver", [{ topic: "half", partition: 0, offset: 0 }]);
  await cluster.killBroker(3);
  const sentences = async () => JSON.stringify((await api("GET /topics/half/losses")).json);
  await expect.poll(sentences, { timeout: 30_000 }).toContain("has not read 2 records or more");
});
