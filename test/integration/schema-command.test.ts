/** The command and the SDK against a broker's registry. */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { Admin, Consumer, Producer, QueueAdmin, QueueConsumer } from "../../src/client/index.ts";
import {
  avroSerializer,
  SchemaRegistry,
  schemaDeserializer,
} from "../../src/client/schema/index.ts";
import { frame } from "../../src/schema/framing.ts";
import { type Cluster, startCluster } from "../../src/testing/index.ts";
import { eventually } from "../../tools/support/eventually.ts";
import { jsonLines, ottla } from "../support/cli.ts";
import { fakeRegistry, UNAVAILABLE } from "../unit/client/schema/fake-registry.ts";

const directory = mkdtempSync(join(tmpdir(), "ottla-schemas-"));
const avro = (...more: object[]) =>
  JSON.stringify(
    { type: "record", name: "Order", fields: [{ name: "id", type: "long" }, ...more] },
    undefined,
    2,
  );
let cluster: Cluster;
let registry: SchemaRegistry;

beforeAll(async () => {
  cluster = await startCluster({
    brokers: 1,
    properties: { "group.initial.rebalance.delay.ms": "0" },
  });
  registry = new SchemaRegistry({ url: cluster.httpUrl });
  await using admin = new Admin({ bootstrapServers: cluster.bootstrapServers });
  await admin.createTopics(
    ["orders", "copy", "outage", "jobs"].map((name) => ({ name, partitions: 1 })),
  );
});

afterAll(async () => {
  await cluster?.stop();
  rmSync(directory, { recursive: true });
});

function run(words: string, input = "") {
  const environment = {
    OTTLA_BOOTSTRAP_SERVERS: cluster.bootstrapServers.join(),
    OTTLA_REGISTRY_URL: cluster.httpUrl,
  };
  return ottla(words.split(" "), { environment, input, cwd: directory });
}

function file(name: string, content: string | Buffer): string {
  writeFileSync(join(directory, name), content);
  return name;
}

describe("ottla schema", () => {
  it("registers, checks, lists, prints and deletes", async () => {
    const first = await run(`schema register life ${file("a.avsc", avro())} --output json`);
    expect(jsonLines(first.stdout)).toMatchObject([{ subject: "life", version: 1, created: true }]);
    const windows = Buffer.from(`\uFEFF${avro().replaceAll("\n", "\r\n")}`, "utf16le");
    const [again, broken, listed, got] = await Promise.all([
      run(`schema register life ${file("b.AVSC", windows)}`),
      run("schema check life - --type avro", avro({ name: "payer", type: "string" })),
      run("schema list"),
      run("schema get life"),
    ]);
    expect(again.stdout).toMatch(/^life already has this schema as version 1/);
    expect(broken).toMatchObject({
      code: 3,
      stdout: expect.stringMatching(/^not compatible.*payer/s),
    });
    expect(listed.stdout).toMatch(/^life +1 +\d+ +AVRO$/m);
    expect(got.stdout).toBe(`${avro()}\n`);
    expect((await run("schema compatibility life --set full")).stdout).toBe("FULL\n");
    expect((await run("schema delete life --permanent")).stdout).toBe(
      "permanently deleted life version 1\n",
    );
    expect(await registry.subjects({ deleted: true })).not.toContain("life");
  });

  it("refuses a file of unknown format, and the default registry for another cluster", async () => {
    const environment = { OTTLA_BOOTSTRAP_SERVERS: cluster.bootstrapServers.join() };
    const results = await Promise.all([
      run(`schema register x ${file("avro.json", avro())}`),
      ottla(["consume", "orders", "--decode"], { environment }),
    ]);
    expect(results).toMatchObject([
      { code: 2, stderr: expect.stringContaining("give --type AVRO") },
      { code: 2, stderr: expect.stringContaining("give --registry-url") },
    ]);
  });

  it("imports another registry with its ids, references first, and again without a change", async () => {
    const money = { type: "fixed", name: "Money", size: 4 };
    const references = [{ name: "Money", subject: "money", version: 3 }];
    const answers: Record<string, unknown> = {
      "/subjects": ["bill", "money"],
      "/subjects/bill/versions": [1],
      "/subjects/money/versions": [3],
      "/subjects/bill/versions/1": {
        version: 1,
        id: 500,
        references,
        schema: avro({ name: "m", type: "Money" }),
      },
      "/subjects/money/versions/3": { version: 3, id: 501, schema: JSON.stringify(money) },
      "/config/bill": { compatibilityLevel: "FORWARD" },
    };
    const source = await fakeRegistry((request) => {
      const answer = answers[request.replace(/^GET |\?.*/g, "")];
      return answer === undefined ? [404, { error_code: 40408, message: "none" }] : [200, answer];
    });
    const command = `schema import ${source.url}`;
    expect(await run(command)).toMatchObject({
      code: 0,
      stdout: expect.stringMatching(/^imported 2 versions/),
    });
    expect(await registry.getVersion("bill")).toMatchObject({ id: 500, references });
    expect([await registry.getCompatibility("bill"), await registry.getMode()]).toEqual([
      "FORWARD",
      "READWRITE",
    ]);
    expect((await run(command)).stdout).toContain("2 already present, 0 failed");
  });
});

describe("records", () => {
  it("encodes JSON, keeps every digit, and prints an undecodable record as bytes", async () => {
    const id = await registry.register("orders-value", { schemaType: "AVRO", schema: avro() });
    const big = '{"id":9007199254740993}';
    const lines = `a|${big}\nb|{"id":"x"}\nc|gone\n`;
    const produced = await run(
      "produce orders -K | --null-value gone --value-subject orders-value",
      lines,
    );
    expect(produced).toMatchObject({
      code: 5,
      stderr: expect.stringMatching(/line 2: .*version 1: .*id/),
    });
    await using producer = new Producer({ bootstrapServers: cluster.bootstrapServers });
    await producer.send({ topic: "orders", key: "d", value: "plain" });
    const consume = "consume orders --from beginning -e --decode";
    const [text, json] = await Promise.all([
      run(`${consume} -f %k=%v\\n`),
      run(`${consume} --output json`),
    ]);
    expect(text.stdout).toBe(`a=${big}\nc=null\nd=plain\n`);
    expect(text.stderr).toMatch(/^warning: orders-0 at offset 2: .*no schema id.*\n$/);
    expect(json.stdout).toContain(`"value":${big},"headers":[],"valueSchema":${id}}`);
    expect(jsonLines(json.stdout)[2]).toMatchObject({
      value: "plain",
      valueError: expect.any(String),
    });

    const copied = await run("produce copy --input json --value-subject orders-value", json.stdout);
    expect(jsonLines(copied.stdout)).toMatchObject([{ acknowledged: 2, failed: 1 }]);
    expect((await run("consume copy --from beginning -e --decode")).stdout).toBe(`${big}\nnull\n`);
  });

  it.each([
    ["record", avro(), '{"id":9007199254740993}'],
    ["string", '"string"', '"123"'],
  ])("encodes the decoded %s of an HTTP page again", async (name, schema, json) => {
    const [from, to] = [`${name}-from`, `${name}-to`];
    await using admin = new Admin({ bootstrapServers: cluster.bootstrapServers });
    await admin.createTopics([from, to].map((topic) => ({ name: topic, partitions: 1 })));
    await registry.register(`${from}-value`, { schemaType: "AVRO", schema });
    await run(`produce ${from} --value-subject ${from}-value`, `${json}\n`);
    let pages = "";
    for (const encoding of ["auto", "base64"]) {
      const url = `${cluster.httpUrl}/api/v1/topics/${from}/records?from=beginning&encoding=${encoding}`;
      pages += `${(await (await fetch(url)).text()).replaceAll("\n", "")}\n`;
    }
    await run(`produce ${to} --input json --value-subject ${from}-value`, pages);
    expect((await run(`consume ${to} --from beginning -e --decode`)).stdout).toBe(
      `${json}\n${json}\n`,
    );
  });

  it("loses no record to a registry outage", async () => {
    const { bootstrapServers } = cluster;
    let isDown = true;
    const { url } = await fakeRegistry(() => (isDown ? UNAVAILABLE : [200, { schema: avro() }]));
    const flaky = new SchemaRegistry({
      url,
      retryTimeoutMs: 0,
      onOutage: () => {
        isDown = false;
      },
    });
    const record = { topic: "outage", value: { id: 1 } };
    const producerOf = (client: SchemaRegistry) =>
      new Producer({
        bootstrapServers,
        valueSerializer: avroSerializer(client, { schema: avro() }),
      });
    await using failing = producerOf(flaky);
    await expect(failing.send(record)).rejects.toMatchObject({
      code: "SCHEMA_REGISTRY_UNAVAILABLE",
    });
    await using producer = producerOf(registry);
    await producer.send(record);

    const command = await run(
      `consume outage -g g --from beginning --decode --registry-url ${url} --timeout-ms 1500`,
    );
    expect(command).toMatchObject({
      code: 4,
      stdout: "",
      stderr: expect.stringContaining("SCHEMA_REGISTRY_UNAVAILABLE"),
    });

    await using consumer = new Consumer({
      bootstrapServers,
      groupId: "g",
      autoOffsetReset: "earliest",
      valueDeserializer: schemaDeserializer(flaky),
    });
    expect(await consumer.committed([{ topic: "outage", partition: 0 }])).not.toMatchObject([
      { offset: 1 },
    ]);
    await consumer.subscribe({ topics: ["outage"] });
    for await (const { offset, value } of consumer) {
      expect({ isDown, offset, value }).toEqual({ isDown: false, offset: 0, value: { id: 1 } });
      break;
    }
  });
});

it("decodes a queue's dead letters, and lists them without a registry too", async () => {
  const { bootstrapServers } = cluster;
  await registry.register("jobs-value", { schemaType: "AVRO", schema: avro() });
  await run("produce jobs --value-subject jobs-value", '{"id":700}\n');
  await using queue = new QueueConsumer({
    bootstrapServers,
    groupId: "work",
    topics: ["jobs"],
    autoOffsetReset: "earliest",
    deadLetterTopic: "jobs.dead",
  });
  for await (const job of queue) {
    await job.reject("no stock");
    break;
  }
  await using queues = new QueueAdmin({ bootstrapServers });
  await eventually(
    "the letter is written",
    async () => (await queues.deadLetters("work")).letters.length === 1,
  );
  const [table, bytes, decoded, unknown] = await Promise.all([
    run("queue dead-letters work"),
    run("queue dead-letters work --output json"),
    run("queue dead-letters work --output json --decode"),
    ottla(["queue", "dead-letters", "work"], {
      environment: { OTTLA_BOOTSTRAP_SERVERS: bootstrapServers.join() },
    }),
  ]);
  expect(table).toMatchObject({ stdout: expect.stringContaining('{"id":700}'), stderr: "" });
  expect(JSON.parse(bytes.stdout).letters).toMatchObject([{ valueEncoding: "base64" }]);
  expect(JSON.parse(decoded.stdout).letters).toMatchObject([{ value: '{"id":700}' }]);
  expect(unknown).toMatchObject({
    code: 0,
    stdout: expect.stringContaining("no stock"),
    stderr: expect.stringContaining("give --registry-url"),
  });
});

it("replays a decoded null as that value, and a tombstone as a tombstone", async () => {
  await using admin = new Admin({ bootstrapServers: cluster.bootstrapServers });
  await admin.createTopics(["nullable", "nulls"].map((name) => ({ name, partitions: 1 })));
  const schema = '["null","int"]';
  const id = await registry.register("nullable-value", { schemaType: "AVRO", schema });
  const values = [{ base64: frame(id, Buffer.of(0)).toString("base64") }, null];
  await run(
    "produce nullable --input json",
    values.map((value) => JSON.stringify({ value })).join("\n"),
  );
  const dump = await run("consume nullable --from beginning -e --decode --output json");
  const copied = await run(
    "produce nulls --input json --value-subject nullable-value",
    dump.stdout,
  );
  expect([dump.stderr, copied.stderr, copied.code]).toEqual(["", "", 0]);
  const stored = async (topic: string) =>
    (await run(`consume ${topic} --from beginning -e --format %S,`)).stdout;
  expect(await stored("nulls")).toBe(await stored("nullable"));
  expect(await stored("nulls")).toMatch(/^6,/);
});
