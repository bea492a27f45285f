/** The SDK's producer: a steady trickle to each partition, and bulk data on demand. */
import type { Producer, TopicPartition } from "../../../src/client/index.ts";
import { recordedSend } from "./recorded-send.ts";
import { keyOf, PARTITIONS, partitionsOf, type Shared, sdkOptions } from "./workload.ts";

export interface Bulk {
  readonly topic: string;
  /** Default: all. */
  readonly partitions?: readonly number[];
  /** Whether to send more, given the megabytes sent so far. */
  readonly goesOn: (megabytes: number) => boolean;
}

const PAUSE_MS = 600;
const BULK_RECORD_BYTES = 50_000;
/** 8 MB. On a thin link, the producer's small records wait behind them for 13 s. */
const BULK_RECORDS_IN_FLIGHT = 160;

export class Writer {
  readonly #shared: Shared;
  readonly #producer: Producer;

  constructor(shared: Shared) {
    this.#shared = shared;
    this.#producer = new shared.sdk.Producer(sdkOptions(shared.access));
    shared.troubles.watch("producer", this.#producer);
  }

  async trickle(topics: readonly string[]): Promise<void> {
    const { pace, progress } = this.#shared;
    const write = async (target: TopicPartition): Promise<void> => {
      const succeeded = progress.track(`the producer writes ${keyOf(target)}`);
      while (await pace.next(PAUSE_MS)) {
        const beganMs = performance.now();
        if (await this.#send(target, 0)) succeeded(beganMs);
      }
    };
    await Promise.all(partitionsOf(topics).map(write));
  }

  /** Writes as fast as the brokers acknowledge. Resolves when each send has its outcome. */
  async bulk({ goesOn, partitions = PARTITIONS, topic }: Bulk): Promise<void> {
    let count = 0;
    const write = async (): Promise<void> => {
      while (goesOn((count * BULK_RECORD_BYTES) / 1e6) && !this.#shared.pace.isStopped) {
        const partition = partitions[count++ % partitions.length] as number;
        await this.#send({ topic, partition }, BULK_RECORD_BYTES);
      }
    };
    await Promise.all(Array.from({ length: BULK_RECORDS_IN_FLIGHT }, write));
  }

  /** The client's `error` event reports a failure. */
  #send(target: TopicPartition, bytes: number): Promise<boolean> {
    const write = async (value: string): Promise<number> =>
      (await this.#producer.send({ ...target, value })).offset;
    return recordedSend(
      this.#shared.history,
      { ...target, process: "producer", bytes },
      write,
    ).then(
      () => true,
      () => false,
    );
  }
}
