/** All clients of a scenario. */
import { consumeInGroup } from "./group-consumer.ts";
import { tailOverHttp, writeOverHttp } from "./http.ts";
import { readWithKafkajs, writeWithKafkajs } from "./kafkajs.ts";
import { type Bulk, Writer } from "./producer.ts";
import { workOnQueue } from "./queue-worker.ts";
import { transact } from "./transactions.ts";
import { type Shared, TOPICS } from "./workload.ts";

export class Clients {
  /** Clients that ended with an error. */
  readonly crashes: string[] = [];
  readonly #shared: Shared;
  readonly #writer: Writer;
  readonly #unfinished = new Set<string>();
  readonly #bulks: Promise<void>[] = [];

  constructor(shared: Shared) {
    this.#shared = shared;
    this.#writer = new Writer(shared);
  }

  /** The clients that have not finished. After `pace.stop()`, all finish. */
  get unfinished(): string[] {
    return [...this.#unfinished];
  }

  start(): void {
    const shared = this.#shared;
    const writers = [
      this.#await("the producer", this.#writer.trickle([TOPICS.events, TOPICS.jobs])),
      this.#await("the transactional producer", transact(shared)),
      this.#await("the HTTP writer", writeOverHttp(shared)),
      this.#await("the kafkajs producer", writeWithKafkajs(shared)),
    ];
    const written = Promise.all(writers).then(async () => void (await Promise.all(this.#bulks)));
    void this.#await("the consumer", consumeInGroup(shared, written));
    void this.#await("the worker", workOnQueue(shared, written));
    void this.#watch("the HTTP tail", tailOverHttp(shared));
    void this.#watch("the kafkajs consumer", readWithKafkajs(shared));
  }

  /** The producer also writes bulk data. */
  bulk(bulk: Bulk): Promise<void> {
    const written = this.#await(`bulk write ${this.#bulks.length + 1}`, this.#writer.bulk(bulk));
    this.#bulks.push(written);
    return written;
  }

  async #await(name: string, running: Promise<void>): Promise<void> {
    this.#unfinished.add(name);
    await this.#watch(name, running);
    this.#unfinished.delete(name);
  }

  #watch(name: string, running: Promise<void>): Promise<void> {
    return running.catch((thrown: unknown) => void this.crashes.push(`${name}: ${thrown}`));
  }
}
