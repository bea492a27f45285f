/** Producers and a consumer group that keep running while brokers are replaced. */
import kafkajs from "kafkajs";
import type { Consumer } from "../../../src/client/index.ts";
import { eventually } from "../../../tools/support/eventually.ts";
import type { Build } from "../builds.ts";
import type { MixedCluster } from "../mixed-cluster.ts";

export const TOPIC = "load";
export const PARTITIONS = 3;
export const GROUP = "load-readers";

const BATCH_RECORDS = 10;
/** Between two batches of a writer. At the full rate, the load takes a whole core. */
const PAUSE_MS = { full: 20, background: 250 } as const;
/** Every tenth batch has a record that is large enough for the `values` file. */
const LARGE_VALUE_BYTES = 70_000;

type Send = (partition: number, records: { key: string; value: string }[]) => Promise<unknown>;

/** One producer's writes to one partition. Its keys are `${name} 0`, `${name} 1` and so on. */
export interface Writer {
  readonly name: string;
  readonly partition: number;
  acknowledged: number;
}

export class Load {
  readonly writers: Writer[] = [];
  /** Failed sends and consumer errors. */
  readonly failures: string[] = [];
  /** The key of every record that the group has delivered. */
  readonly consumed: string[] = [];
  readonly #loops: Promise<void>[] = [];
  readonly #closers: (() => Promise<void>)[] = [];
  #isWriting = true;
  #pauseMs: number = PAUSE_MS.background;

  /** Each build adds an SDK producer and a group member; kafkajs adds a producer. */
  async start(cluster: MixedCluster, builds: Readonly<Record<string, Build>>): Promise<void> {
    const { bootstrapServers, kafkaBootstrapServers } = cluster;
    const consumers = Object.values(builds).map(
      ({ sdk }) =>
        new sdk.Consumer({ bootstrapServers, groupId: GROUP, autoOffsetReset: "earliest" }),
    );
    await Promise.all(consumers.map((consumer) => this.#consume(consumer)));
    // A rebalance may deliver records again, so writing starts after the last one.
    await eventually("every member has partitions", () =>
      consumers.every((consumer) => consumer.assignment().length > 0),
    );
    for (const [name, { sdk }] of Object.entries(builds)) {
      const producer = new sdk.Producer({ bootstrapServers, acks: "all" });
      this.#closers.push(() => producer.close());
      this.#produce(name, (partition, records) =>
        producer.sendBatch(
          TOPIC,
          records.map((record) => ({ ...record, partition })),
        ),
      );
    }
    const kafka = new kafkajs.Kafka({
      brokers: kafkaBootstrapServers,
      logLevel: kafkajs.logLevel.NOTHING,
    });
    const producer = kafka.producer({
      idempotent: true,
      retry: { retries: 100, maxRetryTime: 1_000 },
      createPartitioner: kafkajs.Partitioners.DefaultPartitioner,
    });
    await producer.connect();
    this.#closers.push(() => producer.disconnect());
    this.#produce("kafkajs", (partition, records) =>
      producer.send({
        topic: TOPIC,
        acks: -1,
        compression: kafkajs.CompressionTypes.GZIP,
        messages: records.map((record) => ({ ...record, partition })),
      }),
    );
  }

  /** Runs `change` at the full rate, so that it meets requests in flight. Progress must follow. */
  async during(change: () => Promise<void>): Promise<void> {
    this.#pauseMs = PAUSE_MS.full;
    await this.progress();
    await change();
    await this.progress();
    this.#pauseMs = PAUSE_MS.background;
  }

  /** Resolves when every writer has had more batches acknowledged and the group has read on. */
  async progress(): Promise<void> {
    const goals = this.writers.map(({ acknowledged }) => acknowledged + 10 * BATCH_RECORDS);
    const total = goals.reduce((sum, goal) => sum + goal, 0);
    await eventually("the producers and the group make progress", () => {
      if (this.failures.length > 0) throw new Error(this.failures.join("\n"));
      const hasWritten = this.writers.every(({ acknowledged }, at) => acknowledged >= goals[at]!);
      return hasWritten && this.consumed.length >= total;
    });
  }

  async stopWriting(): Promise<void> {
    this.#isWriting = false;
    await Promise.all(this.#loops);
  }

  async close(): Promise<void> {
    this.#isWriting = false;
    await Promise.all(this.#closers.splice(0).map((close) => close()));
  }

  async #consume(consumer: Consumer): Promise<void> {
    this.#closers.push(() => consumer.close());
    await consumer.subscribe({ topics: [TOPIC] });
    const fail = (error: unknown) => void this.failures.push(`consumer: ${String(error)}`);
    consumer
      .run({
        eachMessage: ({ key }) => void this.consumed.push(String(key)),
        onError: ({ error }) => fail(error),
      })
      .catch(fail);
  }

  #produce(client: string, send: Send): void {
    for (let partition = 0; partition < PARTITIONS; partition++) {
      const writer = { name: `${client}-${partition}`, partition, acknowledged: 0 };
      this.writers.push(writer);
      this.#loops.push(
        this.#write(writer, send).catch((error: unknown) => {
          this.failures.push(`${writer.name}: ${String(error)}`);
        }),
      );
    }
  }

  async #write(writer: Writer, send: Send): Promise<void> {
    for (let batch = 0; this.#isWriting; batch++) {
      const records = Array.from({ length: BATCH_RECORDS }, (_, at) => ({
        key: `${writer.name} ${writer.acknowledged + at}`,
        value: "v".repeat(batch % 10 === 0 && at === 0 ? LARGE_VALUE_BYTES : 100),
      }));
      await send(writer.partition, records);
      writer.acknowledged += BATCH_RECORDS;
      await new Promise((resolve) => setTimeout(resolve, this.#pauseMs));
    }
  }
}
