/** Transactions through the SDK and the command, against three brokers. */

import { execFile } from "node:child_process";
import { join } from "node:path";
import { promisify } from "node:util";
import { afterAll, beforeAll, expect, it, onTestFinished, vi } from "vitest";
import { systemClock } from "../../src/adapters/system/system-clock.ts";
import { GrpcTransport } from "../../src/client/cluster/grpc-transport.ts";
import type { Transport } from "../../src/client/cluster/transport.ts";
import {
  Consumer,
  type ConsumerOptions,
  type IsolationLevel,
  OttlaError,
  Producer,
  type ProducerOptions,
} from "../../src/client/index.ts";
import { compareText } from "../../src/core/base/text.ts";
import { jsonLines, ottla } from "../support/cli.ts";
import { type GroupCluster, startGroupCluster } from "../support/group-cluster.ts";
import { ROOT } from "../tidy/source-files.ts";

let world: GroupCluster;
const PATIENCE = { timeout: 30_000, interval: 20 };

beforeAll(async () => {
  world = await startGroupCluster();
});
afterAll(() => world.stop());

function producerOf(transactionalId: string, more: Partial<ProducerOptions> = {}): Producer {
  const { bootstrapServers } = world;
  const producer = new Producer({ bootstrapServers, transactionalId, ...more });
  onTestFinished(() => producer.close());
  return producer;
}

function consumerOf(more: Partial<ConsumerOptions>): Consumer {
  const { bootstrapServers } = world;
  const consumer = new Consumer({ bootstrapServers, autoOffsetReset: "earliest", ...more });
  onTestFinished(() => consumer.close());
  return consumer;
}

function command(...words: string[]) {
  return ottla([...words, "-b", world.bootstrapServers.join(",")]);
}

async function createTopics(partitions: number, ...names: string[]): Promise<void> {
  await world.admin.createTopics(names.map((name) => ({ name, partitions })));
}

/** Reads the topic's values, sorted, once every transaction in it has its markers. */
async function read(topic: string, isolationLevel?: IsolationLevel): Promise<string[]> {
  await using consumer = consumerOf({ isolationLevel });
  const [described] = await world.admin.describeTopics([topic]);
  const partitions = (described?.partitions ?? []).map(({ partition }) => ({ topic, partition }));
  await vi.waitFor(async () => {
    const producers = (await world.admin.describeProducers(partitions)).flatMap(
      (each) => each.producers,
    );
    expect(producers.filter((each) => each.transactionStartOffset !== null)).toEqual([]);
  }, PATIENCE);
  const ends = await world.admin.listOffsets(
    partitions.map((each) => ({ ...each, offset: "end" })),
  );
  await consumer.assign(partitions);
  const values: string[] = [];
  const reading = (async () => {
    for await (const { value } of consumer) values.push(String(value));
  })();
  await vi.waitUntil(
    () => ends.every((end) => (consumer.position(end) ?? 0) >= end.offset),
    PATIENCE,
  );
  await consumer.close();
  await reading;
  return values.sort(compareText);
}

/** Starts a transaction, and keeps it open until `finish` is called. */
async function holdOpen(producer: Producer, topic: string, value: string) {
  let finish: (() => void) | undefined;
  const outcome = producer
    .transaction(async (tx) => {
      await tx.send({ topic, value });
      await new Promise<void>((resolve) => {
        finish = resolve;
      });
    })
    .then(
      () => "committed",
      (error) => error.code,
    );
  await vi.waitUntil(() => finish !== undefined, PATIENCE);
  return {
    finish: () => {
      finish?.();
      return outcome;
    },
  };
}

function numbers(count: number): string[] {
  return Array.from({ length: count }, (_, index) => String(index)).sort(compareText);
}

it("consumers see committed transactions, and aborted ones only on request", async () => {
  await createTopics(3, "mixed");
  const producer = producerOf("mixed");
  const three = (value: string) => [0, 1, 2].map((partition) => ({ partition, value }));
  await producer.transaction((tx) => tx.sendBatch("mixed", three("a")));
  const own = new Error("no");
  const aborted = producer.transaction(async (tx) => {
    await tx.sendBatch("mixed", three("b"));
    throw own;
  });
  await expect(aborted).rejects.toBe(own);
  await producer.transaction((tx) => void tx.send({ topic: "mixed", value: "c" }));
  expect((await read("mixed")).join("")).toBe("aaac");
  expect((await read("mixed", "read_uncommitted")).join("")).toBe("aaabbbc");
});

it("a new producer with the same id fences the old one and aborts its transaction", async () => {
  await createTopics(1, "fenced");
  const old = producerOf("fenced");
  const open = await holdOpen(old, "fenced", "old");
  await producerOf("fenced").transaction((tx) => tx.send({ topic: "fenced", value: "new" }));
  expect(await open.finish()).toBe("PRODUCER_FENCED");
  await expect(old.transaction(() => undefined)).rejects.toMatchObject({ code: "PRODUCER_FENCED" });
  expect(await read("fenced")).toEqual(["new"]);
});

it("a producer continues after its transaction has timed out", async () => {
  await createTopics(1, "slow");
  const producer = producerOf("slow", { transactionTimeoutMs: 1_000 });
  const open = await holdOpen(producer, "slow", "late");
  expect(await read("slow")).toEqual([]);
  expect(await open.finish()).toBe("TRANSACTION_ABORTED");
  await vi.waitFor(
    () => producer.transaction((tx) => tx.send({ topic: "slow", value: "next" })),
    PATIENCE,
  );
  expect(await read("slow")).toEqual(["next"]);
});

it("refuses a timeout above the brokers' maximum", async () => {
  const producer = producerOf("patient", { transactionTimeoutMs: 2 ** 31 - 1 });
  await expect(producer.initTransactions()).rejects.toMatchObject({
    code: "INVALID_TRANSACTION_TIMEOUT",
  });
});

it("offsets take effect only if their transaction commits", async () => {
  await createTopics(1, "counted");
  const producer = producerOf("counted");
  const commit = (offset: number, then: () => void) =>
    producer.transaction((tx) => {
      tx.sendOffsets([{ topic: "counted", partition: 0, offset }], { groupId: "counted" });
      then();
    });
  await commit(3, () => undefined);
  await expect(commit(7, () => expect.unreachable())).rejects.toThrow();
  const committed = await consumerOf({ groupId: "counted" }).committed([
    { topic: "counted", partition: 0 },
  ]);
  expect(committed).toMatchObject([{ offset: 3 }]);
});

it("the command shows and aborts a transaction that holds a group back", async () => {
  await createTopics(1, "held");
  const producer = producerOf("held-1");
  await producer.transaction((tx) => tx.send({ topic: "held", value: "first" }));
  // Kafka's clients commit the offset after the last record, which is that of the marker.
  await world.admin.alterGroupOffsets("held", [{ topic: "held", partition: 0, offset: 1 }]);
  const open = await holdOpen(producer, "held", "second");
  const consume = ["consume", "held", "--from", "beginning", "--exit-at-end"];
  const [listed, described, explained, hanging, refused, committed, all] = await Promise.all([
    command("transaction", "list", "--state", "ongoing", "--min-age-ms", "0", "--output", "json"),
    command("transaction", "describe", "held-1"),
    command("group", "explain", "held"),
    command("transaction", "list", "--hanging"),
    command("transaction", "abort", "--partition", "held:0", "--start-offset", "2"),
    command(...consume),
    command(...consume, "--isolation", "read_uncommitted"),
  ]);
  expect(jsonLines(listed.stdout)).toMatchObject([
    { transactionalId: "held-1", ageMs: expect.any(Number) },
  ]);
  expect(described.stdout).toMatch(/^held-1 +Ongoing +\d+\.\ds .* 60000 +held:0 +\d+$/m);
  expect(explained.stdout).toContain("held-0 at offset 2 for the open transaction of held-1");
  expect(hanging).toMatchObject({ code: 0, stderr: "There are no hanging transactions.\n" });
  expect(refused.stderr).toContain("is not hanging; abort it by its transactional id, held-1");
  expect([committed.stdout, all.stdout]).toEqual(["first\n", "first\nsecond\n"]);

  expect(await command("transaction", "abort", "held-1", "--started-at-ms", "1")).toMatchObject({
    code: 3,
    stderr: expect.stringContaining("nothing was aborted"),
  });
  const aborted = await command("transaction", "abort", "held-1");
  expect(aborted.stdout).toBe("Aborted the transaction of held-1.\n");
  expect(await open.finish()).toBe("TRANSACTION_ABORTED");
  expect(await read("held")).toEqual(["first"]);
  const [group, unknown, ended] = await Promise.all([
    command("group", "describe", "held"),
    command("transaction", "describe", "nobody"),
    command(...consume),
  ]);
  expect(group.stdout).toMatch(/^held +held +0 +1 +4 +0 /m);
  expect(unknown).toMatchObject({
    code: 3,
    stderr: expect.stringContaining("TRANSACTIONAL_ID_NOT_FOUND"),
  });
  expect(ended).toMatchObject({ code: 0, stdout: "first\n" });
});

it("an abort in one partition hides that partition's records", async () => {
  await createTopics(1, "hanging");
  const open = await holdOpen(producerOf("hanging"), "hanging", "stuck");
  const where = { topic: "hanging", partition: 0 };
  const [{ producers = [] } = {}] = await world.admin.describeProducers([where]);
  expect(producers).toMatchObject([{ transactionStartOffset: 0, lastSequence: 0 }]);
  for (const each of producers) await world.admin.abortPartitionTransaction({ ...where, ...each });
  expect(await read("hanging")).toEqual([]);
  await open.finish();
});

it("transform rejects with the handler's error, and continues at its last commit", async () => {
  await createTopics(1, "in-throw", "out-throw");
  await world.producer.sendBatch(
    "in-throw",
    numbers(10).map((value) => ({ value })),
  );
  const producer = producerOf("throw");
  const consumer = consumerOf({ groupId: "throw" });
  await consumer.subscribe({ topics: ["in-throw"] });
  const stop = new AbortController();
  const transform = (failing: string) =>
    consumer.transform({
      producer,
      signal: stop.signal,
      eachMessage: async ({ value }, tx) => {
        await tx.send({ topic: "out-throw", value });
        if (String(value) === failing) throw new Error(`cannot handle ${value}`);
        if (String(value) === "9") stop.abort();
      },
    });
  await expect(transform("5")).rejects.toThrow("cannot handle 5");
  await transform("");
  expect(await read("out-throw")).toEqual(numbers(10));
  expect(await consumer.committed()).toMatchObject([{ offset: 10 }]);
});

it.each([
  ["committed", 5],
  ["aborted", 10],
])("transform finds out that an unanswered commit %s", async (outcome, callsCount) => {
  const [input, output] = [`in-${outcome}`, `out-${outcome}`];
  await createTopics(1, input, output);
  await world.producer.sendBatch(
    input,
    numbers(5).map((value) => ({ value })),
  );
  let isCutOff = true;
  const grpc = new GrpcTransport(systemClock);
  const transport: Transport = {
    connect: (address) => {
      const connection = grpc.connect(address);
      const call = connection.call.bind(connection);
      connection.call = async (name, request, options) => {
        if (name !== "EndTransaction" || !isCutOff) return await call(name, request, options);
        if (outcome === "committed") await call(name, request, options);
        else await world.admin.abortTransaction(outcome);
        throw new OttlaError("UNKNOWN_SERVER_ERROR", "the response is lost");
      };
      return connection;
    },
  };
  const producer = producerOf(outcome, { environment: { transport } });
  const outcomes: string[] = [];
  producer.on("transaction", (event) => {
    outcomes.push(event.outcome);
    isCutOff = false;
  });
  const consumer = consumerOf({ groupId: outcome });
  await consumer.subscribe({ topics: [input] });
  let count = 0;
  const running = consumer.transform({
    producer,
    eachBatch: ({ messages }, tx) => {
      count += messages.length;
      return tx.sendBatch(
        output,
        messages.map(({ value }) => ({ value })),
      );
    },
  });
  await vi.waitUntil(() => outcomes.length > 0, PATIENCE);
  await world.producer.send({ topic: input, value: "5" });
  await vi.waitFor(
    async () => expect(await consumer.committed()).toMatchObject([{ offset: 6 }]),
    PATIENCE,
  );
  await Promise.all([consumer.close(), running]);
  expect([outcomes[0], count, await read(output)]).toEqual(["unknown", callsCount + 1, numbers(6)]);
});

it("examples/exactly-once.js books every payment once", async () => {
  const env = { ...process.env, OTTLA_BOOTSTRAP_SERVERS: world.bootstrapServers.join(",") };
  const example = join(ROOT, "examples", "exactly-once.js");
  const { stdout } = await promisify(execFile)(process.execPath, [example], { env });
  expect(stdout).toContain('read_committed:   {"entries":2000,"duplicates":0,"balance":0}');
  expect(stdout).toMatch(/read_uncommitted: \{"entries":\d+,"duplicates":[1-9]/);
});

it("transform is exact through a rebalance, an abort and the coordinator's death", async () => {
  await createTopics(4, "in", "out");
  const handled = [0, 0];
  const start = async (index: number) => {
    const consumer = consumerOf({ groupId: "exact" });
    const producer = producerOf(`exact-${index}`);
    await producer.initTransactions();
    await consumer.subscribe({ topics: ["in"] });
    const running = consumer.transform({
      producer,
      commitIntervalMs: 30,
      eachMessage: ({ value }, tx) => {
        handled[index] = (handled[index] ?? 0) + 1;
        return tx.send({ topic: "out", value });
      },
    });
    return { stop: () => Promise.all([consumer.close(), running]) };
  };
  let sentCount = 0;
  let isFeeding = true;
  const feeding = (async () => {
    for (; isFeeding; sentCount++) {
      await world.producer.send({
        topic: "in",
        partition: sentCount % 4,
        value: String(sentCount),
      });
    }
  })();
  const progress = (index: number) => {
    const before = handled[index] ?? 0;
    return vi.waitUntil(() => (handled[index] ?? 0) > before + 20, PATIENCE);
  };
  const first = await start(0);
  await progress(0);
  const second = await start(1);
  await progress(1);
  await vi.waitUntil(async () => (await world.admin.abortTransaction("exact-1")).aborted, PATIENCE);
  await progress(1);
  const [described] = await world.admin.describeTransactions(["exact-1"]);
  await world.cluster.killBroker(described?.coordinator ?? -1);
  await progress(1);
  await first.stop();
  isFeeding = false;
  await feeding;
  await vi.waitFor(async () => {
    const offsets = await world.admin.listGroupOffsets("exact");
    expect(offsets.reduce((sum, { offset }) => sum + offset, 0)).toBe(sentCount);
  }, PATIENCE);
  await second.stop();
  expect(await read("out")).toEqual(numbers(sentCount));
});

it("acknowledges a batch's messages one by one, across the markers between them", async () => {
  const topic = "marked";
  await createTopics(1, topic);
  const producer = producerOf(topic);
  for (const value of "abcd") await producer.transaction((tx) => tx.send({ topic, value }));
  const consumer = consumerOf({});
  await consumer.assign([{ topic, partition: 0 }]);
  for await (const { messages } of consumer.batches({ maxMessages: 4, maxWaitMs: 30_000 })) {
    expect(messages.map(({ offset }) => offset)).toEqual([0, 2, 4, 6]);
    for (const at of [0, 3, 1]) consumer.acknowledge(messages[at]);
    break;
  }
  expect(consumer.position({ topic, partition: 0 })).toBe(4);
});
