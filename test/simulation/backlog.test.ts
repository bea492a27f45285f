import { Consumer, Producer, QueueConsumer } from "ottla";
import { type HealOptions, type ProcessContext, simulate } from "ottla/simulation";
import { expect, onTestFinished, test, vi } from "vitest";

const COUNT = 100;
const group = { groupId: "g", autoOffsetReset: "earliest" } as const;
type Worker = (
  context: ProcessContext,
  handle: (record: { offset: number }) => Promise<void>,
) => Promise<unknown>;

const consumer =
  (options = {}): Worker =>
  async ({ clientOptions }, handle) => {
    const reader = new Consumer({ ...clientOptions, ...group, ...options });
    await reader.subscribe({ topics: ["t"] });
    for await (const record of reader) await handle(record);
  };
const queue: Worker = ({ clientOptions }, eachMessage) =>
  new QueueConsumer({ ...clientOptions, ...group, topics: ["t"] }).run({ eachMessage });

/** Heals long before the worker can have finished. */
async function play(worker: Worker, seeds: number, healing?: HealOptions) {
  const crashedAt: number[] = [];
  const options = {
    seeds,
    brokers: 1,
    topics: ["t"],
    faults: ["processes"],
    maxVirtualMs: 10_000,
  } as const;
  const results = await simulate(options, async (sim) => {
    await new Producer(sim.clientOptions).sendBatch("t", Array(COUNT).fill({ value: "1" }));
    let starts = 0;
    sim.process("app", (context) => {
      starts++;
      let last = 0;
      context.onCrash(() => crashedAt.push(last));
      return worker(context, async ({ offset }) => {
        last = offset;
        await context.sleep(200);
      });
    });
    await sim.runFor(1_000);
    await sim.heal(healing);
    await sim.runFor(1);
    const before = starts;
    await sim.runFor(4_000);
    expect(starts).toBe(before);
  });
  return { crashedAt, results };
}

test.each([
  ["a consumer", consumer({ sessionTimeoutMs: 6_000 })],
  ["a queue", queue],
])("crashes reach the later records in the backlog of %s", async (_name, worker) => {
  const { crashedAt, results } = await play(worker, 2);
  expect(Math.max(...crashedAt)).toBeGreaterThan(COUNT / 2);
  expect(results.flatMap(({ faults }) => faults).join()).not.toContain("undefined");
  for (const { workUnderFaults } of results) expect(workUnderFaults).toBeGreaterThan(0.5);
});

test.each([
  ["heals immediately", consumer(), { immediately: true }],
  ["never commits", consumer({ enableAutoCommit: false }), {}],
])("a test that %s ends, with a warning", async (_name, worker, healing) => {
  const warn = vi.spyOn(process, "emitWarning").mockImplementation(() => {});
  onTestFinished(() => warn.mockRestore());
  await play(worker, 1, healing);
  expect(warn).toHaveBeenCalledWith(
    expect.stringContaining("only 0% of its work"),
    "SimulationWarning",
  );
});

test("heal waits for a process that has not joined its group yet", async () => {
  const late: Worker = (context, handle) => context.sleep(1_500).then(() => queue(context, handle));
  expect((await play(late, 1)).results[0]?.workUnderFaults).toBeGreaterThan(0.5);
});

test("a short test meets faults in the seeds that have a warm-up", async () => {
  const options = { seeds: [3, 6], brokers: 1, topics: ["t"], faults: ["processes"] } as const;
  const results = await simulate(options, async (sim) => {
    sim.process("app", async ({ clientOptions }) => {
      const producer = new Producer(clientOptions);
      for (;;) await producer.send({ topic: "t", value: "1" });
    });
    await sim.runFor(200);
  });
  for (const { faults } of results) expect(faults).not.toEqual([]);
});

test("faults go on until the second group of a pipeline has finished", async () => {
  const options = {
    seeds: [2],
    brokers: 1,
    topics: ["t", "u"],
    faults: ["processes"],
    checkDeterminism: false,
  } as const;
  await simulate(options, async (sim) => {
    await new Producer(sim.clientOptions).sendBatch("t", Array(20).fill({ value: "1" }));
    const handled = new Set<string>();
    sim.process("app", async (context) => {
      const { clientOptions, sleep } = context;
      const producer = new Producer(clientOptions);
      void queue(
        context,
        async ({ offset }) => void (await producer.send({ topic: "u", value: `${offset}` })),
      );
      await new QueueConsumer({ ...clientOptions, ...group, groupId: "second", topics: ["u"] }).run(
        {
          eachMessage: ({ value }) => sleep(200).then(() => void handled.add(String(value))),
        },
      );
    });
    await sim.heal();
    expect(handled.size).toBe(20);
  });
});
