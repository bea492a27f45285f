/**
 * Collects records, and commits them with the source's state in one transaction. A transaction is open
 * only while it is sent, so a slow database can neither time it out nor hold consumers back.
 */
import type { Producer, RecordInput } from "../../client/index.ts";
import type { Context } from "../connector.ts";
import type { SourceState } from "./state.ts";

/** What a record costs in memory and in a batch, beside its key and value. */
const RECORD_BYTES = 64;
const SLICE_COUNT = 2_000;
const SLICES_IN_FLIGHT = 8;
const SLOW_COMMIT_MS = 3_000;

type Batches = readonly (readonly [topic: string, records: readonly RecordInput[]])[];

export class Writer {
  readonly #producer: Producer;
  readonly #state: SourceState;
  readonly #context: Context;
  readonly #records = new Map<string, RecordInput[]>();
  /** Of what waits for the commit. */
  bytes = 0;

  constructor(producer: Producer, state: SourceState, context: Context) {
    this.#producer = producer;
    this.#state = state;
    this.#context = context;
  }

  /** `bytes` are those of its key and value. */
  add(topic: string, record: RecordInput, bytes: number): void {
    const records = this.#records.get(topic);
    if (records === undefined) this.#records.set(topic, [record]);
    else records.push(record);
    this.bytes += bytes + RECORD_BYTES;
  }

  /** Counts a record that is added just before the commit. */
  reserve(bytes: number): void {
    this.bytes += bytes + RECORD_BYTES;
  }

  remove(topic: string, records: ReadonlySet<RecordInput>): void {
    this.#records.set(
      topic,
      this.#records.get(topic)?.filter((record) => !records.has(record)) ?? [],
    );
  }

  /** After a rejection it still has the records. */
  async commit(): Promise<void> {
    const batches: Batches = [...this.#records, [this.#state.topic, this.#state.changes()]];
    const slow = setInterval(() => this.#failIfDeleted(batches), SLOW_COMMIT_MS);
    await this.#send(batches).finally(() => clearInterval(slow));
    for (const records of this.#records.values())
      this.#context.progress.recordsCount += records.length;
    this.#state.markCommitted();
    this.#records.clear();
    this.bytes = 0;
  }

  /** Rejects if the brokers would refuse one of the records. It commits none. */
  async try(topic: string, records: readonly RecordInput[]): Promise<void> {
    const accepted = new Error("accepted");
    await this.#send([[topic, records]], accepted).catch((thrown: unknown) => {
      if (thrown !== accepted) throw thrown;
    });
  }

  /** The producer would wait two minutes for a deleted topic, which the next attempt creates again. */
  async #failIfDeleted(batches: Batches): Promise<void> {
    const topics = batches.flatMap(([topic, records]) => (records.length > 0 ? topic : []));
    const existing = await this.#context.admin.listTopics({ topics }).catch(() => undefined);
    const deleted = topics.find((topic) => existing?.every(({ name }) => name !== topic));
    if (deleted === undefined) return;
    this.#context.log(`the topic ${deleted} has been deleted`);
    await this.#producer.close({ timeoutMs: 0 }).catch(() => undefined);
  }

  #send(batches: Batches, abortWith?: Error): Promise<void> {
    return this.#producer.transaction(async (transaction) => {
      const sends: Promise<unknown>[] = [];
      let unansweredCount = 0;
      for (const [topic, records] of batches) {
        for (let at = 0; at < records.length; at += SLICE_COUNT) {
          const slice = records.slice(at, at + SLICE_COUNT);
          sends.push(transaction.sendBatch(topic, slice));
          unansweredCount += slice.length;
          if (unansweredCount < SLICE_COUNT * SLICES_IN_FLIGHT) continue;
          await Promise.all(sends.splice(0));
          unansweredCount = 0;
        }
      }
      if (abortWith === undefined) return;
      await Promise.all(sends);
      throw abortWith;
    });
  }
}
