/** A worker with no options in a simulation, and what became of its jobs. */
import { Producer, QueueAdmin, QueueConsumer } from "../../src/client/index.ts";
import type { Simulation } from "../../src/simulation/index.ts";

export const topic = "jobs";
export const MINUTE_MS = 60_000;
export const cluster = {
  brokers: 1,
  topics: [{ name: topic, partitions: 1 }],
  checkDeterminism: false,
  maxVirtualMs: 240 * MINUTE_MS,
};

export async function addJobs(sim: Simulation, length: number): Promise<void> {
  await using producer = new Producer(sim.clientOptions);
  await producer.sendBatch(topic, Array(length).fill({ value: "job" }));
}

/** Nothing listens to the worker. `warnings` gets what would be the process's warnings. */
export function workerOf(sim: Simulation, options: object = {}, warnings: string[] = []) {
  const { environment } = sim.clientOptions;
  const diagnostics = {
    channel: () => ({ hasSubscribers: false, publish: () => undefined }),
    warn: (text: string) => warnings.push(text),
  };
  return new QueueConsumer({
    ...sim.clientOptions,
    environment: { ...environment, diagnostics },
    groupId: topic,
    topics: [topic],
    ...options,
  });
}

export async function countsOf(sim: Simulation) {
  await using admin = new QueueAdmin(sim.clientOptions);
  const { dead, partitions } = await admin.describe(topic);
  const unfinished = partitions.reduce(
    (sum, { active, delayed, waiting }) => sum + active + delayed + waiting,
    0,
  );
  return { dead, unfinished };
}

/** Lets time pass in steps that are short beside a job's longest backoff, until the condition holds. */
export async function skipUntil(
  sim: Simulation,
  condition: () => boolean | Promise<boolean>,
): Promise<void> {
  while (!(await condition())) {
    await sim.runFor(2_000);
    await sim.skip(20_000);
  }
}
