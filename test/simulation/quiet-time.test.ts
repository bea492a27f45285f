/** Clients that have no work for longer than every expiration and retention time. */
import { expect, test } from "vitest";
import { Admin, Consumer, Producer, QueueConsumer } from "../../src/client/index.ts";
import { type Simulation, simulate } from "../../src/simulation/index.ts";
import { codecs, Streams, Topology, topic } from "../../src/streams/index.ts";

const MINUTE_MS = 60_000;
const DAY_MS = 86_400_000;
const TEXT = { key: codecs.string, value: codecs.string };
const small = {
  brokers: 1,
  seeds: 1,
  checkDeterminism: false,
  topics: [
    { name: "in", partitions: 1 },
    { name: "out", partitions: 1, configs: { "retention.ms": -1 } },
  ],
};

/** Some cleanups take several rounds. */
async function passYear(sim: Simulation): Promise<void> {
  for (const days of [8, 30, 330]) {
    await sim.runFor(12_000);
    await sim.skip(days * DAY_MS);
  }
  await sim.runFor(12_000);
}

async function expectOutput(sim: Simulation, ...values: string[]): Promise<void> {
  await sim.until(async () => (await sim.records("out")).length >= values.length);
  expect((await sim.records("out")).map(({ value }) => String(value))).toEqual(values);
}

function write(producer: Producer, value: string): Promise<unknown> {
  return producer.transaction((tx) => tx.send({ topic: "out", value }));
}

test("a transactional producer continues, and the one that it replaced stays fenced", async () => {
  const properties = {
    "transactional.id.expiration.ms": 2_000,
    "transaction.remove.expired.transaction.cleanup.interval.ms": 1_000,
  };
  await simulate({ ...small, properties }, async (sim) => {
    const options = { ...sim.clientOptions, transactionalId: "id" };
    const [zombie, successor] = [new Producer(options), new Producer(options)];
    await write(zombie, "1");
    await passYear(sim);
    await write(successor, "2");
    await passYear(sim);
    expect(await new Admin(sim.clientOptions).listTransactions()).toEqual([]);
    await sim.killBroker(1);
    await sim.startBroker(1);
    await expect(write(zombie, "late")).rejects.toMatchObject({ code: "PRODUCER_FENCED" });
    await write(successor, "3");
    await expectOutput(sim, "1", "2", "3");
  });
});

test("a producer renews its id until it is closed", async () => {
  const properties = {
    "transactional.id.expiration.ms": 12 * MINUTE_MS,
    "transactional.id.max.expired.count": 0,
    "transaction.remove.expired.transaction.cleanup.interval.ms": 1_000,
  };
  await simulate({ ...small, properties }, async (sim) => {
    const open = new Producer({ ...sim.clientOptions, transactionalId: "open" });
    const closed = new Producer({ ...sim.clientOptions, transactionalId: "closed" });
    await write(open, "1");
    await write(closed, "2");
    await closed.close();
    for (let round = 0; round < 6; round++) {
      await sim.skip(5 * MINUTE_MS);
      await sim.runFor(5_000);
    }
    const listed = await new Admin(sim.clientOptions).listTransactions();
    expect(listed).toMatchObject([{ transactionalId: "open", state: "CompleteCommit" }]);
    await write(open, "3");
    await expectOutput(sim, "1", "2", "3");
  });
});

type Program = (options: Simulation["clientOptions"]) => Promise<unknown>;

const GROUP = { groupId: "app", autoOffsetReset: "earliest" } as const;

function transforming(groupProtocol: "classic" | "consumer"): Program {
  return async (options) => {
    const producer = new Producer({ ...options, transactionalId: `id-${Math.random()}` });
    const consumer = new Consumer({ ...options, ...GROUP, groupProtocol });
    await producer.initTransactions();
    await consumer.subscribe({ topics: ["in"] });
    await consumer.transform({
      producer,
      eachMessage: ({ value }, tx) => tx.send({ topic: "out", value }),
    });
  };
}

const counting: Program = (options) => {
  const topology = new Topology();
  topology
    .stream(topic("in", TEXT))
    .keyBy("all", () => "all", TEXT)
    .count("counts")
    .toStream()
    .map((count) => String(count))
    .to(topic("out", TEXT));
  return new Streams(topology, { ...options, applicationId: "app", stateDir: "/state" }).run();
};

const working: Program = (options) => {
  const producer = new Producer(options);
  return new QueueConsumer({ ...options, ...GROUP, topics: ["in"] }).run({
    eachMessage: async ({ value }) => void (await producer.send({ topic: "out", value })),
  });
};

test.each([
  ["a streams application", counting],
  ["transform in a classic group", transforming("classic")],
  ["transform in a consumer group", transforming("consumer")],
  ["a queue worker", working],
])("%s continues, hands over to a spare, and restarts", async (_, program) => {
  // One input is emptied by retention. In the other, a lost position would repeat records.
  for (const retentionMs of [7 * DAY_MS, -1]) {
    const input = { name: "in", partitions: 1, configs: { "retention.ms": retentionMs } };
    await simulate({ ...small, topics: small.topics.with(0, input) }, async (sim) => {
      const producer = new Producer(sim.clientOptions);
      const values: string[] = [];
      const processOne = async (): Promise<void> => {
        values.push(String(values.length + 1));
        await producer.send({ topic: "in", key: "k", value: String(values.length) });
        await expectOutput(sim, ...values);
      };
      const first = sim.process("first", ({ clientOptions }) => program(clientOptions));
      await processOne();
      const spare = sim.process("spare", ({ clientOptions }) => program(clientOptions));
      await passYear(sim);
      await processOne();
      await passYear(sim);
      await first.stop();
      await processOne();
      await passYear(sim);
      await spare.stop();
      await sim.killBroker(1);
      await sim.startBroker(1);
      await sim.runFor(MINUTE_MS);
      await sim.skip(DAY_MS);
      await first.start();
      await processOne();
    });
  }
});
