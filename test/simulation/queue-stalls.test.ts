/** A queue's reports after its broker has stood still, on virtual time. */
import { expect, test } from "vitest";
import { Producer, QueueAdmin, QueueConsumer } from "../../src/client/index.ts";
import { simulate } from "../../src/simulation/index.ts";

const cluster = {
  brokers: 1,
  topics: [{ name: "jobs", partitions: 1 }],
  properties: { "group.share.min.record.lock.duration.ms": 1_000 },
  checkDeterminism: false,
};

test.each([
  ["one pause", 1, 30_000],
  ["many short stalls", 40, 1_000],
])("after %s, workers are counted and a hung handler is reported", async (_, count, stallMs) => {
  await simulate(cluster, async (sim) => {
    const producer = new Producer(sim.clientOptions);
    const queues = new QueueAdmin(sim.clientOptions);
    const options = { groupId: "mail", topics: ["jobs"], lockDurationMs: 5_000 };
    const running = new Map<string, () => void>();
    void new QueueConsumer({ ...sim.clientOptions, ...options }).run({
      concurrency: 1,
      eachMessage: ({ value }) => new Promise((finish) => running.set(String(value), finish)),
    });
    const start = async (value: string): Promise<void> => {
      await producer.send({ topic: "jobs", value });
      await sim.until(() => running.has(value));
      await queues.describe("mail");
    };
    await start("quick");
    for (let left = count; left > 0; left--) {
      sim.freezeBroker(1);
      await sim.runFor(stallMs);
      sim.thawBroker(1);
      await sim.runFor(10);
    }
    await queues.describe("mail");
    running.get("quick")();
    await sim.runFor(6_000);
    await start("hangs");
    await sim.runFor(40_000);
    const { problems, workers } = await queues.describe("mail");
    expect([workers, problems.map(({ reason }) => reason)]).toEqual([1, ["job-held-long"]]);
  });
});
