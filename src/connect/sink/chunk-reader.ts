/** Reads and decodes the next chunk while the last one is written. */
import { ChangeSignal } from "../../client/change-signal.ts";
import { Consumer } from "../../client/index.ts";
import type { Context } from "../connector.ts";
import { Decoder } from "./decoder.ts";
import type { Chunk, Entry, Lane, Target } from "./target.ts";

/** What the objects of a record take, besides its text. */
const ENTRY_BYTES = 600;
const TICK_MS = 100;
/** An idle reader returns an empty chunk after this time. */
const IDLE_MS = 1_000;

export class ChunkReader implements AsyncDisposable {
  /** The end of the last batch that was read with records missing. */
  readonly compactedEnds: Map<Lane, number> = new Map();
  readonly #context: Context;
  readonly #target: Target;
  readonly #consumer: Consumer;
  /** The offset after what has been put into a chunk. */
  readonly #ends: Map<Lane, number>;
  readonly #lanes: ReadonlyMap<string, Lane>;
  readonly #change = new ChangeSignal();
  readonly #timer = setInterval(() => this.#tick(), TICK_MS);
  #chunk = new Map<Lane, { entries: Entry[]; end: number }>();
  #bytes = 0;
  #dueMs = Number.POSITIVE_INFINITY;
  #isDecoding = false;
  /** The records that were there at the start have waited already, so they are due once they are read. */
  #hasBacklog = true;
  #failure: { readonly thrown: unknown } | undefined;
  #isClosed = false;

  constructor(context: Context, target: Target, lanes: readonly Lane[]) {
    this.#context = context;
    this.#target = target;
    this.#ends = new Map(lanes.map((lane) => [lane, lane.offset]));
    this.#lanes = new Map(lanes.map((lane) => [`${lane.topic} ${lane.partition}`, lane]));
    this.#consumer = new Consumer({
      ...context.client,
      autoOffsetReset: "none",
      prefetchBytes: 8 * 2 ** 20,
      environment: {
        onCompacted: (topic, partition, end) =>
          this.compactedEnds.set(this.#lanes.get(`${topic} ${partition}`)!, end),
      },
    });
    this.#read(lanes).catch((thrown: unknown) => {
      this.#failure = { thrown };
      this.#change.notify();
    });
  }

  async next(): Promise<Chunk> {
    const idleMs = performance.now() + IDLE_MS;
    for (; ; await this.#change.next) {
      this.#context.signal.throwIfAborted();
      if (this.#failure !== undefined) throw this.#failure.thrown;
      const nowMs = performance.now();
      if (nowMs >= this.#dueMs || this.#bytes >= this.#target.chunkBytes) break;
      if (nowMs >= idleMs) return new Map();
    }
    const chunk = this.#chunk;
    this.#chunk = new Map();
    this.#bytes = 0;
    this.#dueMs = Number.POSITIVE_INFINITY;
    this.#change.notify();
    return chunk;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#isClosed = true;
    clearInterval(this.#timer);
    this.#change.notify();
    await this.#consumer.close({ timeoutMs: 0 });
  }

  async #read(lanes: readonly Lane[]): Promise<void> {
    const decoder = new Decoder(this.#context);
    await this.#consumer.assign(
      lanes.map(({ offset, partition, topic }) => ({ topic, partition, offset })),
    );
    for await (const { messages, partition, topic } of this.#consumer.batches()) {
      this.#isDecoding = true;
      const entries = await decoder.decode(messages);
      const lane = this.#lanes.get(`${topic} ${partition}`)!;
      if (messages[0]!.offset < this.#ends.get(lane)!)
        throw new Error(`${topic}-${partition} has lost records that were read`);
      this.#advance(lane, messages.at(-1)!.offset + 1).push(...entries);
      this.#isDecoding = false;
      for (const { raw, value } of entries) {
        this.#bytes += ENTRY_BYTES + (raw.key?.length ?? 0) + (raw.value?.length ?? 0);
        this.#bytes += value?.length ?? 0;
        for (const header of raw.headers) this.#bytes += header.value?.length ?? 0;
      }
      this.#change.notify();
      while (this.#bytes >= this.#target.chunkBytes && !this.#isClosed) await this.#change.next;
    }
  }

  #advance(lane: Lane, end: number): Entry[] {
    const entries = this.#chunk.get(lane)?.entries ?? [];
    this.#chunk.set(lane, { entries, end });
    this.#ends.set(lane, end);
    this.#dueMs = Math.min(this.#dueMs, performance.now() + this.#target.waitMs);
    return entries;
  }

  #tick(): void {
    this.#change.notify();
    if (this.#isDecoding || this.#failure !== undefined) return;
    const { lag, partitions } = this.#consumer.status();
    let unstored = 0;
    for (const [lane, end] of partitions.length > 0 ? this.#ends : []) {
      const { partition, topic } = lane;
      // Markers and aborted records move the position, and no message arrives for them.
      const position = Math.max(end, this.#consumer.position({ topic, partition }) ?? 0);
      if (position > end) this.#advance(lane, position);
      unstored += position - lane.offset;
    }
    const isKnown = lag !== null && partitions.length > 0;
    this.#context.progress.lagRecords = isKnown ? lag + unstored : null;
    if (!isKnown || lag > 0) return;
    if (this.#chunk.size > 0 && (this.#hasBacklog || this.#bytes === 0)) this.#dueMs = 0;
    this.#hasBacklog = false;
  }
}
