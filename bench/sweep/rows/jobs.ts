/** One job at a time with default options: one broker against BullMQ on a Redis that fsyncs every write. */
import { Admin, Producer, QueueConsumer } from "../../../src/client/index.ts";
import { type Cluster, startCluster } from "../../../src/testing/index.ts";
import { eventually } from "../../../tools/support/eventually.ts";
import type { Figure } from "../../report.ts";
import { startBullMq } from "../../workloads/jobs/bullmq.ts";
import type { PlainQueue } from "../../workloads/jobs/load.ts";
import { compare } from "../compare.ts";
import { type Order, orderOf } from "../orders.ts";
import type { Rows, Sweep } from "../sweep.ts";

const SHAPES = [
  { name: "230 bytes, 1 partition", itemsCount: 2, partitions: 1, turnJobs: 700 },
  { name: "19 KB, 6 partitions", itemsCount: 400, partitions: 6, turnJobs: 200 },
] as const;
/** The queues take short turns, so that a slow moment of the disk hits both. */
const TURNS_PER_RUN = 5;
/** V8 optimizes a function only after some thousand calls. */
const WARM_UP_TURNS = 7;
const TURN_LIMIT_MS = 60_000;

export const ROWS: Rows = { "single-jobs": singleJobs };

async function singleJobs({ runs, scale }: Sweep): Promise<Figure[]> {
  await using cluster = await startCluster({ brokers: 1 });
  await using peer = await startBullMq();
  const figures: Figure[] = [];
  for (const { itemsCount, name, partitions, turnJobs } of SHAPES) {
    const count = Math.max(2, Math.ceil(turnJobs * scale));
    await using ourQueue = await openOttla(cluster, partitions);
    await using theirQueue = peer.openPlain<Order>();
    const ours = new Turns(ourQueue, count, itemsCount);
    const theirs = new Turns(theirQueue, count, itemsCount);
    for (const [load, title] of [
      ["add", "awaited additions"],
      ["work", "one handler"],
    ] as const) {
      for (let turn = 0; turn < WARM_UP_TURNS; turn++)
        for (const side of [ours, theirs]) await side[load]();
      const compared = await compare({
        title: `${title}, ${name}`,
        unit: "jobs/s",
        target: "at least 1x",
        runs: runs * TURNS_PER_RUN,
        ours: ["Ottla", () => ours[load]()],
        theirs: ["BullMQ", () => theirs[load]()],
      });
      figures.push(...compared);
    }
    for (const side of [ours, theirs]) side.checkAllDone();
  }
  return figures;
}

/** Each turn adds or finishes the same number of jobs, and returns the jobs per second. */
class Turns {
  readonly #queue: PlainQueue<Order>;
  readonly #count: number;
  readonly #itemsCount: number;
  readonly #undone = new Set<string>();
  #addedCount = 0;
  #handledCount = 0;
  #allowedCount = 0;
  #nextTurn = Promise.withResolvers<void>();
  #timesMs: number[] = [];

  constructor(queue: PlainQueue<Order>, count: number, itemsCount: number) {
    this.#queue = queue;
    this.#count = count;
    this.#itemsCount = itemsCount;
  }

  async add(): Promise<number> {
    const length = this.#count;
    const orders = Array.from({ length }, () => orderOf(this.#addedCount++, this.#itemsCount));
    for (const { id } of orders) this.#undone.add(id);
    const startMs = performance.now();
    for (const order of orders) await this.#queue.add(order);
    return (length * 1_000) / (performance.now() - startMs);
  }

  /** Between turns, the handler waits with the next job. */
  async work(): Promise<number> {
    if (this.#allowedCount === 0) this.#queue.work((order) => this.#handle(order));
    const timesMs: number[] = [];
    this.#timesMs = timesMs;
    this.#allowedCount += this.#count;
    this.#nextTurn.resolve();
    this.#nextTurn = Promise.withResolvers();
    await eventually("a turn's jobs have run", () => timesMs.length === this.#count, TURN_LIMIT_MS);
    return ((this.#count - 1) * 1_000) / ((timesMs.at(-1) as number) - (timesMs[0] as number));
  }

  checkAllDone(): void {
    if (this.#undone.size === 0 && this.#handledCount === this.#addedCount) return;
    throw new Error(`${this.#undone.size} of ${this.#addedCount} jobs have not run`);
  }

  async #handle({ id }: Order): Promise<void> {
    if (this.#handledCount++ === this.#allowedCount) await this.#nextTurn.promise;
    this.#undone.delete(id);
    this.#timesMs.push(performance.now());
  }
}

async function openOttla(
  { clientOptions }: Cluster,
  partitions: number,
): Promise<PlainQueue<Order>> {
  const topic = `jobs-${partitions}`;
  await using admin = new Admin(clientOptions);
  await admin.createTopics([{ name: topic, partitions }]);
  const producer = new Producer(clientOptions);
  const worker = new QueueConsumer({ ...clientOptions, groupId: topic, topics: [topic] });
  let run: Promise<void> | undefined;
  return {
    add: (order) => producer.send({ topic, value: JSON.stringify(order) }),
    work: (handler) => {
      run = worker.run({ eachMessage: ({ value }) => handler(JSON.parse(String(value))) });
    },
    [Symbol.asyncDispose]: async () => {
      await Promise.all([worker.close({ timeoutMs: 1_000 }), run, producer.close()]);
    },
  };
}
