/**
 * Reads partitions in Kafka's protocol, one fetch under way for each broker: what both a consumer
 * that assigns by hand and a member of a group are made of.
 */
import { decodeMessages } from "../../../../src/client/consumer/decoding.ts";
import type { MessageBatch, StartOffset, TopicPartition } from "../../../../src/client/index.ts";
import { ERRORS, OttlaError, toOttlaError } from "../../../../src/core/model/errors.ts";
import {
  compressionOf,
  lastOffset,
  recordsSection,
  splitBatches,
} from "../../../../src/core/record/batch.ts";
import { hiddenBatches } from "./aborted-batches.ts";
import { type Fetched, KafkaFetcher } from "./kafka-fetcher.ts";
import { codeOf, type KafkaClientOptions, KafkaLink, RETRY_MS } from "./kafka-link.ts";
import { EARLIEST, LATEST, listOffsets } from "./kafka-offsets.ts";

export interface KafkaReaderOptions extends KafkaClientOptions {
  readonly autoOffsetReset: "earliest" | "latest" | "none";
  /** Version of Fetch, 10 to 18. */
  readonly version: number;
  readonly maxBytes: number;
}

export type BytesBatch = MessageBatch<Buffer | null, Buffer | null>;

/** One partition that is being read; another assignment or seek makes another. */
export interface Reading extends TopicPartition {
  /** Where the next fetch begins. */
  fetchOffset: number;
  /** Behind what was handed out. */
  position: number;
  paused: boolean;
  ready: BytesBatch[];
  /** Behind the batches that lie ready: further than their last record in a compacted log. */
  endOfReady: number;
  failure: OttlaError | undefined;
  resetting: boolean;
}

const MAX_WAIT_MS = 500;
const REFRESH_MS = 2_000;
const DECOMPRESSED_BYTES = 16 * 1024 * 1024;

export class KafkaReader {
  readonly link: KafkaLink;
  readonly #options: KafkaReaderOptions;
  readonly #readings = new Map<string, Reading>();
  readonly #fetchers = new Set<number>();
  #waiting: (() => void)[] = [];
  #refreshedMs = Number.NEGATIVE_INFINITY;
  #stale = true;
  #closed = false;

  constructor(options: KafkaReaderOptions) {
    this.#options = options;
    this.link = new KafkaLink(options);
    this.#watch().catch((thrown: unknown) => this.#failAll(toOttlaError(thrown)));
  }

  get readings(): readonly Reading[] {
    return [...this.#readings.values()];
  }

  reading({ topic, partition }: TopicPartition): Reading | undefined {
    return this.#readings.get(`${topic}-${partition}`);
  }

  /** Reads exactly these, each from its offset. */
  assign(places: readonly (TopicPartition & { readonly offset: number })[]): void {
    this.#readings.clear();
    for (const place of places) this.place(place);
  }

  /** Goes on with this one from there; what lies ready of it is dropped. */
  place({ topic, partition, offset }: TopicPartition & { readonly offset: number }): void {
    const before = this.reading({ topic, partition });
    this.#readings.set(`${topic}-${partition}`, {
      topic,
      partition,
      fetchOffset: offset,
      position: offset,
      paused: before?.paused ?? false,
      ready: [],
      endOfReady: offset,
      failure: undefined,
      resetting: false,
    });
    this.#sendOneWay();
  }

  pause(partition: TopicPartition, paused: boolean): void {
    const reading = this.reading(partition);
    if (reading === undefined) return;
    reading.paused = paused;
    this.#sendOneWay();
  }

  drop({ topic, partition }: TopicPartition): void {
    this.#readings.delete(`${topic}-${partition}`);
  }

  /** Offsets that a program gave, as numbers. */
  async resolve(
    places: readonly (TopicPartition & { readonly offset: StartOffset })[],
  ): Promise<readonly (TopicPartition & { readonly offset: number })[]> {
    const asked = places.filter(({ offset }) => typeof offset !== "number");
    const queries = asked.map(({ topic, partition, offset }) => ({
      topic,
      partition,
      timestamp: offset === "end" ? LATEST : EARLIEST,
    }));
    const found = await listOffsets(this.link, queries, this.#options.requestTimeoutMs);
    return places.map((place) => {
      const { offset, partition, topic } = place;
      if (typeof offset === "number") return { topic, partition, offset };
      return { topic, partition, offset: found[asked.indexOf(place)]?.offset ?? 0 };
    });
  }

  /** The next batch, once there is one; throws a partition's failure once, and ABORTED at the signal. */
  async next(signal: AbortSignal | undefined): Promise<BytesBatch> {
    for (;;) {
      if (signal?.aborted === true || this.#closed)
        throw new OttlaError("ABORTED", "it was enough");
      for (const reading of this.#readings.values()) {
        const { failure } = reading;
        if (failure !== undefined) {
          reading.failure = undefined;
          throw failure;
        }
        const batch = reading.paused ? undefined : reading.ready.shift();
        if (batch === undefined) continue;
        // Others have their turn before it.
        this.#readings.delete(`${reading.topic}-${reading.partition}`);
        this.#readings.set(`${reading.topic}-${reading.partition}`, reading);
        const last = batch.messages.at(-1)?.offset ?? reading.position;
        reading.position = reading.ready.length === 0 ? reading.endOfReady : last + 1;
        if (reading.ready.length === 0) this.#sendOneWay();
        return batch;
      }
      await this.#change(signal);
    }
  }

  close(): void {
    this.#closed = true;
    this.link.close();
    this.#sendOneWay();
  }

  #sendOneWay(): void {
    for (const waiting of this.#waiting.splice(0)) waiting();
  }

  #change(signal?: AbortSignal): Promise<void> {
    return new Promise((resolve) => {
      const done = (): void => {
        signal?.removeEventListener("abort", done);
        resolve();
      };
      signal?.addEventListener("abort", done, { once: true });
      this.#waiting.push(done);
    });
  }

  /** Keeps what is known of leaders fresh, and a fetcher at each broker that leads something. */
  async #watch(): Promise<void> {
    while (!this.#closed) {
      const topics = [...new Set(this.readings.map(({ topic }) => topic))];
      const old = this.link.nowMs - this.#refreshedMs > REFRESH_MS;
      if (topics.length > 0 && (this.#stale || old)) {
        this.#stale = false;
        try {
          await this.link.refresh(topics);
          this.#refreshedMs = this.link.nowMs;
          this.#sendOneWay();
        } catch {
          this.#stale = true;
        }
      }
      for (const { topic, partition } of this.#readings.values()) {
        const leader = this.link.partition(topic, partition)?.leader ?? -1;
        if (leader < 0 || this.#fetchers.has(leader)) continue;
        this.#fetchers.add(leader);
        this.#fetchFrom(leader).catch((thrown: unknown) => this.#failAll(toOttlaError(thrown)));
      }
      await this.link.sleep(RETRY_MS);
    }
  }

  async #fetchFrom(broker: number): Promise<void> {
    const { maxBytes, version } = this.#options;
    const { link } = this;
    const fetcher = new KafkaFetcher({ link, broker, version, maxBytes, maxWaitMs: MAX_WAIT_MS });
    while (!this.#closed) {
      const due = this.readings.filter(
        (each) =>
          link.partition(each.topic, each.partition)?.leader === broker &&
          !each.paused &&
          !each.resetting &&
          each.ready.length === 0 &&
          each.failure === undefined,
      );
      if (due.length === 0) {
        await this.#change();
        continue;
      }
      const places = due.map(({ topic, partition, fetchOffset: offset }) => ({
        topic,
        partition,
        offset,
      }));
      try {
        const fetched = await fetcher.fetch(places);
        for (const each of fetched) await this.#take(each, due);
        // An answer without news comes at once only when something is wrong with all.
        if (fetched.some(({ answer }) => answer.errorCode !== 0)) await this.link.sleep(RETRY_MS);
      } catch (thrown) {
        const error = toOttlaError(thrown);
        if (error.code === "UNKNOWN_SERVER_ERROR" || error.code === "CORRUPT_MESSAGE") throw error;
        this.#stale = true;
        await this.link.sleep(RETRY_MS);
      }
    }
  }

  async #take({ answer, partition, topic }: Fetched, due: readonly Reading[]): Promise<void> {
    const reading = this.reading({ topic, partition });
    // Placed anew meanwhile: the answer is about where it was.
    if (reading === undefined || !due.includes(reading)) return;
    const error = codeOf(answer.errorCode);
    if (error === "OFFSET_OUT_OF_RANGE") await this.#outOfRange(reading);
    else if (error !== undefined && !ERRORS[error].retriable) {
      // Nothing that a client does would change it.
      const text = `Fetch of ${topic}-${partition}: error ${answer.errorCode}`;
      throw new OttlaError("UNKNOWN_SERVER_ERROR", text);
    } else if (error !== undefined) this.#stale = true;
    else await this.#records(reading, answer);
  }

  async #records(reading: Reading, answer: Fetched["answer"]): Promise<void> {
    const { codecs } = this.#options.environment;
    const { partition, topic } = reading;
    const from = reading.fetchOffset;
    const batches: BytesBatch[] = [];
    let next = from;
    const isHidden = hiddenBatches(answer.abortedTransactions ?? []);
    for (const batch of splitBatches(answer.records ?? new Uint8Array(0))) {
      const { header } = batch;
      next = Math.max(next, lastOffset(header) + 1);
      if (isHidden(batch)) continue;
      const compression = compressionOf(header) ?? "none";
      const stored = recordsSection(batch);
      const { buffer, byteOffset, length } =
        compression === "none"
          ? stored
          : await codecs.decompress(compression, stored, DECOMPRESSED_BYTES);
      const section = Buffer.from(buffer, byteOffset, length);
      const { messages } = decodeMessages<Buffer | null, Buffer | null>(
        { topic, partition, fromOffset: from, header, section },
        { key: undefined, value: undefined },
      );
      const { highWatermark } = answer;
      if (messages.length > 0) batches.push({ topic, partition, messages, highWatermark });
    }
    // Placed anew while a batch was decompressed.
    if (this.reading(reading) !== reading) return;
    reading.fetchOffset = next;
    reading.endOfReady = next;
    reading.ready.push(...batches);
    if (batches.length === 0) reading.position = next;
    this.#sendOneWay();
  }

  async #outOfRange(reading: Reading): Promise<void> {
    const { autoOffsetReset, requestTimeoutMs } = this.#options;
    const { topic, partition } = reading;
    if (autoOffsetReset === "none") {
      const text = `${topic}-${partition} has no offset ${reading.fetchOffset}`;
      reading.failure = new OttlaError("OFFSET_OUT_OF_RANGE", text);
      this.#sendOneWay();
      return;
    }
    reading.resetting = true;
    const timestamp = autoOffsetReset === "earliest" ? EARLIEST : LATEST;
    const query = { topic, partition, timestamp };
    try {
      const [found] = await listOffsets(this.link, [query], requestTimeoutMs);
      if (found === undefined || this.reading(reading) !== reading) return;
      this.place({ topic, partition, offset: found.offset });
    } finally {
      reading.resetting = false;
    }
  }

  #failAll(error: OttlaError): void {
    for (const reading of this.#readings.values()) reading.failure = error;
    this.#sendOneWay();
  }
}
