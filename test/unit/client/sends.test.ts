/** What a producer owes to whoever called `send`, whatever the send has to wait for. */
import { describe, expect, it } from "vitest";
import { Consumer, OttlaError, Producer, type ProducerOptions } from "../../../src/client/index.ts";
import { MemoryCluster } from "./memory-cluster.ts";

function producerOf(cluster: MemoryCluster, options: Partial<ProducerOptions> = {}): Producer {
  return new Producer({
    bootstrapServers: cluster.bootstrapServers,
    environment: { transport: cluster },
    ...options,
  });
}

async function written(cluster: MemoryCluster, count: number): Promise<string[]> {
  await using consumer = new Consumer({
    bootstrapServers: cluster.bootstrapServers,
    environment: { transport: cluster },
  });
  await consumer.assign([{ topic: "t", partition: 0 }]);
  const found: string[] = [];
  for await (const { headers, key, value } of consumer) {
    found.push([key, value, ...headers.map((each) => each.value)].join(" "));
    if (found.length === count) break;
  }
  return found;
}

async function errorOf(promise: Promise<unknown>): Promise<OttlaError> {
  const thrown = await promise.then(
    () => undefined,
    (error: unknown) => error,
  );
  if (thrown instanceof OttlaError) return thrown;
  throw new Error(`no OttlaError: ${String(thrown)}`);
}

it("takes records as they are when it is called, though they have to wait", async () => {
  const cluster = new MemoryCluster();
  cluster.createTopic("t", 1);
  await using producer = producerOf(cluster, { bufferMemory: 1_024, maxRequestSize: 1_024 });
  const buffer = Buffer.alloc(300);
  const use = (text: string) => {
    buffer.fill(text);
    return buffer.subarray(0, 3);
  };
  const sends: Promise<unknown>[] = [];
  // First for the topic's metadata, then for memory.
  for (const round of [1, 2]) {
    for (let index = 0; index < 4; index++) {
      const bytes = use(`${round}.${index}`);
      sends.push(
        producer.send({ topic: "t", key: bytes, value: buffer, headers: { copy: bytes } }),
      );
    }
    const records = [{ value: use("one") }, { value: "two" }, { value: buffer }];
    sends.push(producer.sendBatch("t", records));
    use("xxx");
    records.length = 0;
    await Promise.all(sends);
  }
  const expected = [1, 2].flatMap((round) => [
    ...[0, 1, 2, 3].map((index) => {
      const text = `${round}.${index}`;
      return `${text} ${text.repeat(100)} ${text}`;
    }),
    " one",
    " two",
    ` ${"one".repeat(100)}`,
  ]);
  expect(await written(cluster, expected.length)).toEqual(expected);
});

it("gives up the wait for records in batches when the signal aborts", async () => {
  const cluster = new MemoryCluster();
  cluster.createTopic("t", 1);
  const producer = producerOf(cluster);
  await producer.send({ topic: "t", value: "warm" });
  for (const id of cluster.brokerIds) cluster.frozen.add(id);
  const given = new AbortController();
  const sent = producer.sendBatch("t", [{ value: "a" }, { value: "b" }], { signal: given.signal });
  const told = errorOf(sent);
  await new Promise((resolve) => setImmediate(resolve));
  given.abort();
  expect((await told).code).toBe("ABORTED");
  await producer.close({ timeoutMs: 0 });
});

it("tells of a function of the program's that threw, for which record, and why", async () => {
  const cluster = new MemoryCluster();
  cluster.createTopic("t", 1);
  const cause = new TypeError("not in the schema");
  const fail = (): never => {
    throw cause;
  };
  const record = { topic: "t", key: "k", value: "v" };
  for (const name of ["keySerializer", "valueSerializer", "partitioner"] as const) {
    await using producer = producerOf(cluster, { [name]: fail });
    for (const sent of [producer.send(record), producer.sendBatch("t", [record])]) {
      const error = await errorOf(sent);
      expect(error).toMatchObject({ code: "INVALID_RECORD", field: name, cause });
      expect(error.message).toBe(`a record for t: the ${name} threw: not in the schema`);
    }
  }
});

describe("with acks 0", () => {
  it("holds memory until the network has taken the record", async () => {
    const cluster = new MemoryCluster();
    cluster.createTopic("t", 1);
    const options = {
      acks: 0,
      bufferMemory: 1_024,
      maxRequestSize: 1_024,
      maxBlockMs: 1_000,
    } as const;
    const producer = producerOf(cluster, options);
    await producer.send({ topic: "t", value: "warm" });
    for (const id of cluster.brokerIds) cluster.frozen.add(id);
    const stuck = errorOf(producer.send({ topic: "t", value: "x".repeat(900) }));
    const second = errorOf(producer.send({ topic: "t", value: "y".repeat(900) }));
    expect((await second).code).toBe("BUFFER_EXHAUSTED");
    await producer.close({ timeoutMs: 0 });
    expect((await stuck).code).toBe("CLOSED");
  });

  it("reports that records may be lost when it gives up on a stream", async () => {
    const cluster = new MemoryCluster();
    cluster.createTopic("t", 1);
    const producer = producerOf(cluster, { acks: 0, requestTimeoutMs: 200 });
    const messages: string[] = [];
    producer.on("error", ({ error }) => void messages.push(error.message));
    await producer.send({ topic: "t", value: "warm" });
    cluster.unanswering.add(1);
    await producer.send({ topic: "t", value: "stuck" });
    await expect.poll(() => messages.join()).toMatch(/acks 0 may be lost: broker . did not answer/);
    await producer.close({ timeoutMs: 0 });
  });

  it.each(["NOT_LEADER_OR_FOLLOWER", "NETWORK_EXCEPTION", "CLOSED"])(
    "reports %s for sends that have resolved, also during close",
    async (code) => {
      const cluster = new MemoryCluster();
      cluster.createTopic("t", 1);
      const producer = producerOf(cluster, { acks: 0 });
      const codes: string[] = [];
      producer.on("error", ({ error }) => void codes.push(error.code));
      await producer.send({ topic: "t", value: "warm" });
      // A leader that gives this answer may have replicated the batch.
      if (code === "NOT_LEADER_OR_FOLLOWER") cluster.refusals.push(code);
      else cluster.unanswering.add(1);
      await producer.send({ topic: "t", value: "lost" });
      cluster.unanswering.clear();
      const closed = producer.close(code === "CLOSED" ? { timeoutMs: 0 } : {});
      if (code === "NETWORK_EXCEPTION") cluster.breakConnections(1);
      await closed;
      expect(codes).toEqual([code]);
      expect(cluster.partition("t", 0).log).toHaveLength(1);
    },
  );

  it("leaves a broker that refuses what it does not lead", async () => {
    const cluster = new MemoryCluster();
    cluster.createTopic("t", 1);
    await using producer = producerOf(cluster, { acks: 0 });
    await producer.send({ topic: "t", value: "0" });
    cluster.moveLeaders(1);
    await producer.send({ topic: "t", value: "1" });
    await producer.flush();
    expect(cluster.partition("t", 0).log).toHaveLength(2);
  });

  it.each([
    ["sends its first records again, in order, if the leader is not ready", false, "abc", []],
    [
      "reports a refused batch that a later one has overtaken",
      true,
      "wbc",
      ["LEADER_NOT_AVAILABLE"],
    ],
  ])("%s", async (_, isWarm, stored, errors) => {
    const cluster = new MemoryCluster();
    cluster.createTopic("t", 1);
    await using producer = producerOf(cluster, { acks: 0, batchSize: 1_024 });
    const codes: string[] = [];
    producer.on("error", ({ error }) => void codes.push(error.code));
    const send = (key: string) => producer.send({ topic: "t", key, value: "x".repeat(900) });
    if (isWarm) await send("w");
    cluster.refusals.push("LEADER_NOT_AVAILABLE");
    const sends = Promise.all([..."abc"].map(send));
    await producer.flush();
    expect(codes).toEqual(errors);
    expect(cluster.partition("t", 0).log).toHaveLength(3);
    expect((await written(cluster, 3)).map((line) => line[0]).join("")).toBe(stored);
    expect((await sends).map(({ offset }) => offset)).toEqual([-1, -1, -1]);
  });

  it("loses only the record that is above the topic's limit, and keeps the order", async () => {
    const cluster = new MemoryCluster();
    cluster.createTopic("t", 1);
    cluster.maxMessageBytes = 1_500;
    await using producer = producerOf(cluster, { acks: 0, batchSize: 4_096 });
    const messages: string[] = [];
    producer.on("error", ({ error }) => void messages.push(error.message));
    const send = (key: string) =>
      producer.send({ topic: "t", key, value: "x".repeat(key === "X" ? 1_800 : 900) });
    await send("w");
    await Promise.all([...[..."aXbc"].map(send), producer.flush()]);
    expect(messages).toEqual([expect.stringContaining("may be lost")]);
    expect((await written(cluster, 4)).map((line) => line[0]).join("")).toBe("wabc");
  });

  it("lets nothing overtake a batch that is too large only without its compression", async () => {
    const cluster = new MemoryCluster();
    cluster.createTopic("t", 1);
    await using producer = producerOf(cluster, {
      acks: 0,
      batchSize: 2_048,
      compressionType: "lz4",
    });
    const send = (key: string, value = "x".repeat(900)) =>
      producer.send({ topic: "t", key, value });
    await send("w", [...Array(100).keys()].join());
    cluster.refusals.push("MESSAGE_TOO_LARGE");
    await Promise.all([send("a"), send("b"), send("c"), producer.flush()]);
    expect(cluster.partition("t", 0).log).toHaveLength(4);
  });

  it("resolves more sends than maxInFlightRequests without an answer, and keeps their records", async () => {
    const cluster = new MemoryCluster();
    cluster.createTopic("t", 1);
    const producer = producerOf(cluster, { acks: 0 });
    await producer.send({ topic: "t", value: "warm" });
    cluster.unanswering.add(1);
    for (let count = 0; count < 20; count++) await producer.send({ topic: "t", value: "x" });
    expect(producer.status().pendingRecords).toBe(20);
    await producer.close({ timeoutMs: 0 });
  });
});
