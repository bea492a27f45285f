/** Something of everything that brokers count: records, groups, transactions, compaction, refusals. */
import { setTimeout as sleep } from "node:timers/promises";
import { Admin, Consumer, OttlaError, Producer, QueueConsumer } from "../../src/client/index.ts";

export const TOPICS = ["orders", "states"] as const;
/** Comes and goes, so that the controller has something to commit. */
const PASSING = "passing";
const GROUP = "billing";
const QUEUE = "shipping";
const DAY_MS = 86_400_000;
const PAUSE_MS = 50;
/** Each so many turns the administrator asks for something, and for something that is refused. */
const ADMIN_TURNS = 20;
const ABORT_TURNS = 5;
const ON_PURPOSE = new Error("the load aborts its transaction");

export class LightLoad {
  readonly #admin: Admin;
  readonly #producer: Producer;
  readonly #transactional: Producer;
  readonly #consumer: Consumer;
  readonly #queue: QueueConsumer;
  #running: Promise<unknown> | undefined;
  #stopped = false;
  #changesTopics = true;
  #change: Promise<void> | undefined;
  #acknowledgedCount = 0;
  #consumedCount = 0;

  private constructor(bootstrapServers: readonly string[]) {
    this.#admin = new Admin({ bootstrapServers });
    this.#producer = new Producer({ bootstrapServers });
    this.#transactional = new Producer({ bootstrapServers, transactionalId: "payments" });
    this.#consumer = new Consumer({
      bootstrapServers,
      groupId: GROUP,
      autoOffsetReset: "earliest",
    });
    this.#queue = new QueueConsumer({ bootstrapServers, groupId: QUEUE, topics: [TOPICS[0]] });
  }

  get acknowledgedCount(): number {
    return this.#acknowledgedCount;
  }

  get consumedCount(): number {
    return this.#consumedCount;
  }

  static async start(bootstrapServers: readonly string[]): Promise<LightLoad> {
    const load = new LightLoad(bootstrapServers);
    await load.#admin.createTopics([
      { name: TOPICS[0], partitions: 6, replicationFactor: 3, configs: { "retention.ms": DAY_MS } },
      {
        name: TOPICS[1],
        partitions: 1,
        replicationFactor: 3,
        configs: { "cleanup.policy": "compact" },
      },
    ]);
    await load.#leaveJob();
    await load.#consumer.subscribe({ topics: [TOPICS[0]] });
    const work = load.#queue.run({ concurrency: 100, eachMessage: () => undefined });
    load.#running = Promise.all([load.#produce(), load.#transact(), load.#consume(), work]);
    // Whoever stops it hears of it.
    load.#running.catch(() => undefined);
    return load;
  }

  async backUp(): Promise<void> {
    await this.#admin.createBackup();
  }

  /**
   * Settles once no topic comes or goes any more. A kill amid a creation may have that refused as done
   * before, and would leave a topic of two replicas, which rightly is under its minimum ISR.
   */
  async stopChangingTopics(): Promise<void> {
    this.#changesTopics = false;
    await this.#change;
  }

  /** Rejects with what went wrong meanwhile. Idempotent. */
  async stop(): Promise<void> {
    this.#stopped = true;
    try {
      await Promise.all([this.#consumer.close(), this.#queue.close()]);
      await this.#running;
    } finally {
      await this.#producer.close();
      await this.#transactional.close();
      await this.#admin.close();
    }
  }

  /** A queue with a dead-letter topic, and a job that waits. */
  async #leaveJob(): Promise<void> {
    const name = "backlog";
    await this.#admin.createTopics(
      [name, `${name}.dead`].map((one) => ({ name: one, partitions: 1 })),
    );
    await this.#admin.alterGroupConfigs(name, {
      "errors.deadletterqueue.topic.name": `${name}.dead`,
    });
    await this.#admin.alterShareGroupOffsets(name, [{ topic: name, partition: 0, startOffset: 0 }]);
    await this.#admin.alterGroupConfigs(name, { "share.paused": true });
    await this.#producer.send({ topic: name, value: "job" });
  }

  async #produce(): Promise<void> {
    for (let turn = 0; !this.#stopped; turn++) {
      const sends = Array.from({ length: 12 }, (_, index) =>
        this.#producer.send({
          topic: TOPICS[0],
          key: `order-${turn}-${index}`,
          value: "x".repeat(200),
        }),
      );
      sends.push(
        this.#producer.send({ topic: TOPICS[1], key: `state-${turn % 5}`, value: `${turn}` }),
        this.#producer.send({ topic: TOPICS[0], value: "reminder", delayMs: 1_000 }),
      );
      this.#acknowledgedCount += (await Promise.all(sends)).length;
      if (turn % ADMIN_TURNS === 0) {
        await this.#admin.describeTopics([TOPICS[0]]);
        if (this.#changesTopics) this.#change = this.#createAndDelete();
        await this.#change;
        const refused = this.#admin.createTopics([{ name: TOPICS[0] }]);
        await refused.then(
          () => Promise.reject(new Error(`${TOPICS[0]} was created twice`)),
          () => undefined,
        );
      }
      await sleep(PAUSE_MS);
    }
  }

  async #transact(): Promise<void> {
    for (let turn = 0; !this.#stopped; turn++) {
      try {
        await this.#transactional.transaction(async (transaction) => {
          await transaction.send({ topic: TOPICS[0], key: `payment-${turn}`, value: "paid" });
          await sleep(PAUSE_MS);
          if (turn % ABORT_TURNS === 0) throw ON_PURPOSE;
        });
      } catch (thrown) {
        // Killing a broker may abort a transaction.
        const isAborted = thrown instanceof OttlaError && thrown.code === "TRANSACTION_ABORTED";
        if (thrown !== ON_PURPOSE && !isAborted) throw thrown;
      }
    }
  }

  async #createAndDelete(): Promise<void> {
    await this.#admin.createTopics([{ name: PASSING, partitions: 1, replicationFactor: 2 }]);
    await this.#admin.deleteTopics([PASSING]);
  }

  async #consume(): Promise<void> {
    await this.#consumer.run({
      eachMessage: () => {
        this.#consumedCount++;
      },
      onError: ({ error }) => {
        throw error;
      },
    });
  }
}
