/** The SDK's queue workers in a script. Each of three brokers leads one partition of their topic. */
import { Producer, QueueConsumer, type QueueMessage } from "../../../../src/client/index.ts";
import { Prng } from "../../../../src/core/base/prng.ts";
import { NONE } from "../../../../src/core/model/ids.ts";
import { bootstrapServers } from "../../../../src/simulation/cluster/broker-settings.ts";
import { HistoryWriter } from "../../../history/format.ts";
import { type ClientInstance, ClientMachine } from "../../clients/client-process.ts";
import type { Script } from "./script.ts";
import { ask } from "./scripted-queue.ts";

export const LOCK_MS = 6_000;
export const WORKERS_SHAPE = {
  properties: {
    "group.share.min.record.lock.duration.ms": "1000",
    "offsets.topic.num.partitions": "1",
  },
} as const;

const NAME = "jobs";
const ASSIGNMENT = [
  [1, 2, 3],
  [2, 3, 1],
  [3, 1, 2],
];

export interface Job {
  readonly partition: number;
  readonly durationMs: number;
  /** Its first run postpones it for this long. */
  readonly postponesMs?: number;
}

export interface Run {
  readonly deliveryCount: number;
  readonly startMs: number;
  outcome: string | undefined;
}

interface WorkerOptions {
  readonly attempts?: number;
  /** The timeout of `close`. */
  readonly closeMs?: number;
  readonly concurrency?: number;
  readonly prefetch?: number;
}

export class ScriptedWorkers {
  /** The runs of each job, in the order in which the jobs were added. */
  readonly runs: Run[][] = [];
  readonly #script: Script;
  readonly #jobs: Job[] = [];
  #machinesCount = 0;

  private constructor(script: Script) {
    this.#script = script;
  }

  static async start(script: Script): Promise<ScriptedWorkers> {
    const counts = { partitionsCount: NONE, replicationFactor: NONE };
    const topics = [{ name: NAME, ...counts, assignment: ASSIGNMENT, configs: {} }];
    await ask(script, 1, "create topic", (api) =>
      api.controller("create-topics", { topics, validateOnly: false }, 5_000),
    );
    await script.untilAtRest();
    return new ScriptedWorkers(script);
  }

  get runningCount(): number {
    return this.runs.flat().filter(({ outcome }) => outcome === undefined).length;
  }

  /** Waits until it has joined. `end` on its machine closes it. */
  async worker({
    attempts,
    closeMs,
    concurrency = 1,
    prefetch = 0,
  }: WorkerOptions = {}): Promise<ClientMachine> {
    let queue: QueueConsumer | undefined;
    const machine = this.#machine(async (instance) => {
      queue = new QueueConsumer({
        ...this.#connection(instance),
        groupId: NAME,
        topics: [NAME],
        deliveryCountLimit: attempts,
        lockDurationMs: LOCK_MS,
        requestTimeoutMs: LOCK_MS / 2,
        prefetch,
      });
      const run = queue.run({ concurrency, eachMessage: (each) => this.#handle(instance, each) });
      while (!instance.ending) await instance.sleep(100);
      await Promise.all([queue.close({ timeoutMs: closeMs }), run]);
    });
    let hasJoined = false;
    queue?.on("rebalance", () => {
      hasJoined = true;
    });
    await this.#script.until("the worker joins", () => hasJoined);
    return machine;
  }

  async add(...jobs: readonly Job[]): Promise<void> {
    const records = jobs.map((job) => {
      this.runs.push([]);
      return { partition: job.partition, value: `${this.#jobs.push(job) - 1}` };
    });
    const machine = this.#machine(async (instance) => {
      const producer = new Producer(this.#connection(instance));
      await producer.sendBatch(NAME, records);
      await producer.close();
    });
    machine.end();
    await this.#script.until("the jobs are added", () => !machine.running);
  }

  /** Waits until the group has finished every job, and compares each job's runs, such as "1 done". */
  async expectRuns(wanted: (job: number) => string): Promise<void> {
    const script = this.#script;
    const isDone = (runs: readonly Run[]): boolean =>
      runs.at(-1)?.outcome !== undefined && runs.at(-1)?.outcome !== "postponed";
    await script.until("every job has run", () => this.runs.every(isDone), 60_000);
    const wrong = this.runs.flatMap((runs, job) => {
      const found = runs
        .map(({ deliveryCount, outcome }) => `${deliveryCount} ${outcome ?? "unfinished"}`)
        .join(", ");
      return found === wanted(job) ? [] : [`job ${job}: ${found}`];
    });
    script.expectEqual("the jobs with other runs than expected", wrong, []);
  }

  async #handle({ sleep }: ClientInstance, message: QueueMessage): Promise<void> {
    const id = Number(String(message.value));
    const { durationMs, postponesMs } = this.#jobs[id] as Job;
    const { deliveryCount } = message;
    const run: Run = { deliveryCount, startMs: this.#script.world.nowMs, outcome: undefined };
    const isFirst = this.runs[id]?.push(run) === 1;
    await sleep(durationMs);
    const settled =
      isFirst && postponesMs !== undefined
        ? message.postpone({ delayMs: postponesMs }).then(() => "postponed")
        : message.ack().then(() => "done");
    run.outcome = await settled.catch(String);
  }

  #connection({ environment }: ClientInstance) {
    return { environment, bootstrapServers: bootstrapServers(this.#script.cluster.shape) };
  }

  #machine(live: (instance: ClientInstance) => Promise<void>): ClientMachine {
    const { network, world } = this.#script.cluster;
    const name = `job-client-${++this.#machinesCount}`;
    const history = new HistoryWriter({ nowMs: () => world.nowMs });
    const prng = new Prng(world.seed).fork(name);
    const machine = new ClientMachine({ world, network, history, prng, name, live });
    machine.start();
    return machine;
  }
}
