/** The shapes of records, async serializers, and closing with a deadline. */
import { describe, expect, it } from "vitest";
import { systemClock } from "../../../src/adapters/system/system-clock.ts";
import { systemTimers } from "../../../src/adapters/system/system-timers.ts";
import { Admin, type AsyncSerializer, Producer, serializers } from "../../../src/client/index.ts";
import { SerializingSends } from "../../../src/client/producer/serializing-sends.ts";
import { OttlaError } from "../../../src/core/model/errors.ts";
import { recordsSection } from "../../../src/core/record/batch.ts";
import { decodeRecords } from "../../../src/core/record/records.ts";
import { MemoryCluster } from "./memory-cluster.ts";

function setUp() {
  const cluster = new MemoryCluster();
  cluster.createTopic("t", 1);
  cluster.createTopic("other", 1);
  const base = { bootstrapServers: cluster.bootstrapServers, environment: { transport: cluster } };
  const text = (bytes: Uint8Array | null) =>
    bytes === null ? "null" : Buffer.from(bytes).toString();
  const written = () =>
    cluster
      .partition("t", 0)
      .log.flatMap((batch) => decodeRecords(batch.header, recordsSection(batch)))
      .map(({ headers, value }) =>
        [text(value), ...headers.map((each) => `${each.key}=${text(each.value)}`)].join(" "),
      );
  return { base, cluster, written };
}

/** A serializer that is async for values that start with "slow", until `finish` is called. */
function manualSerializer() {
  const pending = new Map<string, { resolve(value: string): void; reject(error: Error): void }>();
  const valueSerializer: AsyncSerializer<string> = (value) => {
    if (!value.startsWith("slow")) return value;
    return new Promise((resolve, reject) => pending.set(value, { resolve, reject }));
  };
  const finish = (value: string) => pending.get(value)?.resolve(value);
  const fail = (value: string) => pending.get(value)?.reject(new Error("no registry"));
  return { valueSerializer, finish, fail };
}

describe("a record", () => {
  it("is refused in kafkajs's shape or without a value, also with a JSON serializer", async () => {
    const { base, written } = setUp();
    await using producer = new Producer({ ...base, valueSerializer: serializers.json });
    const messages = [{ value: 1 }];
    for (const extra of [{}, { value: 1 }, { acks: 1, value: 1 }]) {
      await expect(producer.send({ topic: "t", ...extra, messages } as never)).rejects.toThrow(
        "use sendBatch(topic, messages)",
      );
    }
    const refusal = { code: "INVALID_ARGUMENT", field: "value" };
    await expect(producer.send({ topic: "t", key: "k" } as never)).rejects.toMatchObject(refusal);
    const batch = producer.sendBatch("t", [{ value: 1 }, { id: 2 } as never]);
    await expect(batch).rejects.toMatchObject(refusal);
    await producer.send({ topic: "t", value: null });
    expect(written()).toEqual(["null"]);
  });

  it("takes headers as a Map, and repeats a header for an array of values", async () => {
    const { base, written } = setUp();
    await using producer = new Producer(base);
    await producer.sendBatch("t", [
      { value: "map", headers: new Map([["a", "1"]]) },
      { value: "bytes", headers: new Map([[Buffer.from("a"), Buffer.from("1")]]) as never },
      { value: "twice", headers: { a: ["1", "2"] } },
    ]);
    expect(written()).toEqual(["map a=1", "bytes a=1", "twice a=1 a=2"]);
  });

  it("creates no topic if allowAutoTopicCreation is false", async () => {
    const { base, cluster } = setUp();
    cluster.autoCreate = true;
    await using producer = new Producer({ ...base, allowAutoTopicCreation: false, maxBlockMs: 50 });
    await expect(producer.send({ topic: "new", value: "v" })).rejects.toThrow(OttlaError);
    expect(cluster.unaryCalls).toContain("Metadata");
    expect(cluster.topics.has("new")).toBe(false);
  });
});

describe("an async serializer", () => {
  it("gets the topic and the headers", async () => {
    const { base, written } = setUp();
    await using producer = new Producer({
      ...base,
      valueSerializer: async (value: number, { headers, topic }) =>
        `${topic}:${headers[0]?.key}:${value}`,
    });
    await producer.send({ topic: "t", value: 7, headers: { a: "1" } });
    expect(written()).toEqual(["t:a:7 a=1"]);
  });

  it("keeps the order of the sends, and does not delay other topics", async () => {
    const { base, written } = setUp();
    const { fail, finish, valueSerializer } = manualSerializer();
    await using producer = new Producer({ ...base, valueSerializer });
    const header = Buffer.from("1");
    const first = producer.send({ topic: "t", value: "slow1", headers: { h: header } });
    const failing = producer.send({ topic: "t", value: "slow2" }).catch((error) => error);
    const batch = producer.sendBatch("t", [{ value: "a" }, { value: "slow3" }]);
    const last = producer.send({ topic: "t", value: "b", headers: { h: header } });
    header.fill("x");
    finish("slow3");
    fail("slow2");
    await producer.send({ topic: "other", value: "c" });
    expect(written()).toEqual([]);
    finish("slow1");
    await Promise.all([first, batch, last]);
    expect(written()).toEqual(["slow1 h=1", "a", "slow3", "b h=1"]);
    expect(await failing).toMatchObject({ code: "INVALID_RECORD", field: "valueSerializer" });
  });

  it.each(["flush", "close"] as const)("is awaited by %s", async (method) => {
    const { base, written } = setUp();
    const { finish, valueSerializer } = manualSerializer();
    await using producer = new Producer({ ...base, valueSerializer, lingerMs: 100_000 });
    const sent = producer.send({ topic: "t", value: "slow" });
    const earlier = producer.send({ topic: "other", value: "c" });
    const done = producer[method]();
    await earlier;
    finish("slow");
    await done;
    expect(written()).toEqual(["slow"]);
    await sent;
  });

  it("that never finishes blocks later sends only until a timeout or an abort", async () => {
    const { base, written } = setUp();
    const { finish, valueSerializer } = manualSerializer();
    await using producer = new Producer({ ...base, valueSerializer, maxBlockMs: 300 });
    const controller = new AbortController();
    const sends = Promise.allSettled([
      producer.send({ topic: "t", value: "slow1" }),
      producer.send({ topic: "t", value: "slow2" }, { signal: controller.signal }),
      producer.send({ topic: "t", value: "aborted" }, { signal: controller.signal }),
      producer.send({ topic: "t", value: "a" }),
    ]);
    controller.abort();
    const codes = (await sends).map((each) => each.status === "rejected" && each.reason.code);
    expect(codes).toEqual(["REQUEST_TIMED_OUT", "ABORTED", "ABORTED", false]);
    finish("slow1");
    await producer.flush();
    expect(written()).toEqual(["a"]);
  });

  it("causes no unhandled rejection if its batch was refused already", async () => {
    const { base, written } = setUp();
    const { fail, valueSerializer } = manualSerializer();
    await using producer = new Producer({ ...base, valueSerializer });
    const batch = producer.sendBatch("t", [{ value: "slow" }, { value: "a", partition: -1 }]);
    await expect(batch).rejects.toMatchObject({ field: "partition" });
    fail("slow");
    await producer.flush();
    expect(written()).toEqual([]);
  });

  it("has a limited number of waiting sends", async () => {
    const nowMs = () => systemClock.monotonicMs();
    const queue = new SerializingSends({
      timers: systemTimers,
      nowMs,
      maxBlockMs: 60_000,
      maxCount: 1,
    });
    const sent = queue.add("t", Promise.resolve(1), async (value) => value, undefined);
    expect(() => queue.checkCapacity()).toThrow(
      expect.objectContaining({ code: "BUFFER_EXHAUSTED" }),
    );
    await sent;
    expect(() => queue.checkCapacity()).not.toThrow();
    queue.close(new OttlaError("CLOSED", "closed"));
  });
});

describe("close with a timeout", () => {
  it("ends a producer's earlier close, and fails the pending sends", async () => {
    const { base } = setUp();
    const producer = new Producer({ ...base, valueSerializer: manualSerializer().valueSerializer });
    const sent = producer.send({ topic: "t", value: "slow" }).catch((error) => error);
    await Promise.all([producer.close(), producer.close({ timeoutMs: 10 })]);
    expect(await sent).toMatchObject({ code: "CLOSED" });
  });

  it("lets an admin client's calls finish, and refuses new ones", async () => {
    const admin = new Admin(setUp().base);
    const listed = admin.listTopics();
    const closed = admin.close({ timeoutMs: 60_000 });
    await expect(admin.listTopics()).rejects.toMatchObject({ code: "CLOSED" });
    await closed;
    expect(await listed).toHaveLength(2);
  });

  it("fails an admin client's calls that no broker answers", async () => {
    const { base, cluster } = setUp();
    for (const id of cluster.brokerIds) cluster.frozen.add(id);
    const admin = new Admin(base);
    const listed = admin.listTopics().catch((error) => error);
    await admin.close({ timeoutMs: 10 });
    expect(await listed).toMatchObject({ code: "CLOSED" });
  });
});
