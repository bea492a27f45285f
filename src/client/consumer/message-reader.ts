/**
 * Turns fetched batches into messages: checks, decompresses and decodes them, and delivers them in
 * order.
 */
import { bufferOf } from "../../adapters/system/buffer-of.ts";
import type { Compression } from "../../core/model/compression.ts";
import { OttlaError, toOttlaError } from "../../core/model/errors.ts";
import type { Offset } from "../../core/model/ids.ts";
import { LIMITS } from "../../core/model/limits.ts";
import {
  type Batch,
  compressionOf,
  hasValidCrc,
  isCompacted,
  isControl,
  lastOffset,
  recordsSection,
} from "../../core/record/batch.ts";
import { abortable } from "../abort.ts";
import type { ChangeSignal } from "../change-signal.ts";
import type { ClusterClient } from "../cluster/cluster-client.ts";
import type { ReadyBatch } from "./core/fetch-buffer.ts";
import {
  DeserializationError,
  type Message,
  type RawRecord,
  type RecordSource,
} from "./core/messages.ts";
import { nameOf, type PartitionState } from "./core/partition-state.ts";
import type { Delivery } from "./core/unacknowledged.ts";
import {
  type BatchLimits,
  BatchSpace,
  Cursor,
  emptySpan,
  isStale,
  type Span,
  spansOf,
} from "./cursor.ts";
import { type Deserializers, decodeMessages, deserialize } from "./decoding.ts";
import type { ConsumerDriver } from "./driver.ts";
import type { BatchSlicer } from "./slices.ts";

/** Consecutive messages of one partition. */
export interface MessageBatch<Key, Value> {
  readonly topic: string;
  readonly partition: number;
  /** Never empty. */
  readonly messages: readonly Message<Key, Value>[];
  /** The partition's high watermark at the time of the fetch. */
  readonly highWatermark: Offset;
}

export interface MessageReaderOptions<Key, Value> {
  readonly driver: ConsumerDriver;
  readonly cluster: ClusterClient;
  readonly checkCrcs: boolean;
  readonly deserializers: Deserializers<Key, Value>;
  readonly change: ChangeSignal;
  /** Whether `takeError` would return an error. */
  readonly hasError: () => boolean;
  /** Removes and returns an error that concerns no single partition. */
  readonly takeError: () => { readonly error: unknown } | undefined;
}

export class MessageReader<Key, Value> {
  readonly #options: MessageReaderOptions<Key, Value>;
  readonly #driver: ConsumerDriver;
  /** Batches that were decompressed ahead of their turn. */
  readonly #prepared = new WeakMap<ReadyBatch, Promise<Uint8Array>>();
  /** Batches of which only some slices are decoded. */
  readonly #sliced = new WeakMap<ReadyBatch, ReturnType<BatchSlicer>>();
  #shared = new Cursor<Key, Value>();
  /**
   * Keyed by name, not by state, because a handler may still be working on a partition that was
   * lost and reassigned.
   */
  readonly #claims = new Set<string>();
  readonly #reserved = new Set<string>();
  readonly #isBusy = ({ partition, topic, window }: PartitionState): boolean =>
    window?.isFull === true ||
    (this.#reserved.size > 0 && this.#reserved.has(nameOf({ topic, partition }))) ||
    (this.#claims.size > 0 && this.#claims.has(nameOf({ topic, partition })));
  readonly #closing = new AbortController();
  #closed = false;

  constructor(options: MessageReaderOptions<Key, Value>) {
    this.#options = options;
    this.#driver = options.driver;
  }

  /** Drops the rest of the shared cursor's messages. */
  drop(): void {
    this.#shared.clear();
  }

  async close(): Promise<void> {
    this.#closed = true;
    this.#closing.abort();
    this.#shared.clear();
    this.#options.change.notify();
    // The iteration, if there is one, reports this failure.
    await this.#shared.loading?.catch(() => undefined);
  }

  /** The cursor that iterators share. `renew` replaces it. */
  get shared(): Cursor<Key, Value> {
    return this.#shared;
  }

  /** Replaces the shared cursor, so that concurrent workers get its undelivered messages. */
  renew(): void {
    this.closeCursor(this.#shared);
    this.#shared = new Cursor();
    this.#options.change.notify();
  }

  /** Closes a cursor. Its undelivered messages are fetched again for the other cursors. */
  closeCursor(cursor: Cursor<Key, Value>): void {
    cursor.closed = true;
    cursor.clear();
    const { claim } = cursor;
    if (claim === undefined) return;
    this.#release(cursor);
    if (this.#driver.core.state(claim.topic, claim.partition) !== claim) return;
    this.#driver.core.rewind(claim);
    this.#driver.touch();
  }

  /** Keeps every cursor from the partition, also if it is reassigned, until the returned function is called. */
  reserve(state: PartitionState): () => void {
    const name = nameOf(state);
    this.#reserved.add(name);
    return () => {
      this.#reserved.delete(name);
      this.#options.change.notify();
    };
  }

  takeMessage(cursor: Cursor<Key, Value>, delivery: Delivery): Message<Key, Value> | undefined {
    const span = cursor.head();
    if (span === undefined || span.failure !== undefined) return undefined;
    const { messages } = span;
    const message = messages[span.index++] as Message<Key, Value>;
    recordDelivery(delivery, span, message.offset);
    if (span.index < messages.length) span.ready.state.position = message.offset + 1;
    else cursor.finish(span);
    return message;
  }

  /** Returns undefined while `load` can add to the batch. */
  takeBatch(
    cursor: Cursor<Key, Value>,
    delivery: Delivery,
    limits: BatchLimits,
  ): MessageBatch<Key, Value> | undefined {
    const first = cursor.head();
    if (first === undefined || first.failure !== undefined) return undefined;
    if (this.#growth(cursor, first, limits) !== undefined) return undefined;
    const { state } = first.ready;
    recordDelivery(delivery, first, (first.messages[first.index] as Message<Key, Value>).offset);
    const messages: Message<Key, Value>[] = [];
    const sources: RecordSource[] = [];
    const space = new BatchSpace(limits, []);
    let span: Span<Key, Value> | undefined = first;
    for (
      ;
      span !== undefined && span.failure === undefined && !space.isFull;
      span = cursor.head()
    ) {
      const end = Math.min(span.messages.length, span.index + space.messages);
      space.add(span);
      sources.push(...span.sources);
      while (span.index < end) messages.push(span.messages[span.index++] as Message<Key, Value>);
      if (end === span.messages.length) cursor.finish(span);
      else {
        state.position = (messages.at(-1) as Message<Key, Value>).offset + 1;
        state.consumedEpoch = span.ready.batch.header.leaderEpoch;
      }
    }
    delivery.sources = sources;
    delivery.end = (messages.at(-1) as Message<Key, Value>).offset + 1;
    if (delivery.end - delivery.from > messages.length) delivery.jumps = jumpsOf(messages);
    const { highWatermark, partition, topic } = state;
    return { topic, partition, messages, highWatermark };
  }

  /**
   * Takes the failure that is next, if there is one. An undecodable record is delivered if
   * `isWanted`. Any other failure stops the partition until a seek, and `throwError` throws it.
   */
  takeFailure(
    cursor: Cursor<Key, Value>,
    delivery: Delivery,
    isWanted: boolean,
  ): DeserializationError | undefined {
    const span = cursor.head();
    if (span?.failure === undefined) return undefined;
    const { failure, ready } = span;
    if (isWanted && failure instanceof DeserializationError) {
      recordDelivery(delivery, span, failure.offset);
      cursor.finish(span);
      return failure;
    }
    this.#driver.core.failBatch(ready, failure);
    this.#driver.touch();
    return undefined;
  }

  /**
   * Delivers one partition's fetched batches, until they reach either limit. The position also moves
   * past markers, so it can move without a message. Throws if a batch cannot be read.
   */
  async takeFetched(
    state: PartitionState,
    maxMessages: number,
    maxBytes: number,
  ): Promise<Message<Key, Value>[]> {
    const cursor = new Cursor<Key, Value>();
    cursor.undecoded = this.#driver.core.nextOf(state, maxMessages, maxBytes);
    this.#driver.touch();
    for (let ready = cursor.undecoded.shift(); ready; ready = cursor.undecoded.shift()) {
      const decoded = this.#decode(cursor, ready);
      this.#prepareNext(cursor);
      this.#append(cursor, ready, decoded instanceof Promise ? await decoded : decoded);
    }
    const failure = cursor.spans.find((span) => span.failure !== undefined)?.failure;
    if (failure !== undefined) throw failure;
    const messages: Message<Key, Value>[] = [];
    for (let span = cursor.head(); span !== undefined; span = cursor.head()) {
      for (const message of span.messages) messages.push(message);
      cursor.finish(span);
    }
    return messages;
  }

  /** Calls the deserializers again for a record that they failed on. */
  async deserialize(raw: RawRecord): Promise<Message<Key, Value>> {
    return deserialize(raw, this.#deserializers());
  }

  #deserializers(): Deserializers<Key, Value> {
    return { ...this.#options.deserializers, signal: this.#closing.signal };
  }

  /** Throws the next pending error, if there is one. */
  throwError(): void {
    const thrown = this.#options.takeError();
    if (thrown !== undefined) throw thrown.error;
    this.#driver.core.throwError();
  }

  /**
   * Resolves when the cursor has messages, an error is pending, or the reader or cursor is closed.
   * With `limits`, a cursor that has messages gets more of the same partition.
   */
  load(cursor: Cursor<Key, Value>, limits?: BatchLimits): Promise<void> {
    if (cursor.loading !== undefined) return cursor.loading;
    const first = cursor.head();
    const growth = first && limits && this.#growth(cursor, first, limits);
    if (typeof growth === "number") return this.#changeWithin(growth);
    const loading =
      first === undefined || growth === undefined
        ? this.#load(cursor)
        : this.#extend(cursor, first.ready, growth);
    cursor.loading = loading.finally(() => {
      cursor.loading = undefined;
    });
    return cursor.loading;
  }

  /**
   * How a batch can still grow: by fetched records that fit the returned space, or by waiting for
   * the returned ms. Undefined if it is complete. The wait counts from the first record's arrival,
   * so that the waits of several partitions overlap.
   */
  #growth(
    cursor: Cursor<Key, Value>,
    { ready }: Span<Key, Value>,
    limits: BatchLimits,
  ): BatchSpace | number | undefined {
    const space = new BatchSpace(limits, cursor.spans);
    if (space.isFull) return undefined;
    if (cursor.undecoded.length > 0 || ready.state.readyBytes > 0) return space;
    if (limits.maxWaitMs === 0) return undefined;
    const leftMs = ready.fetchedMs + limits.maxWaitMs - this.#options.cluster.nowMs();
    return leftMs > 0 ? Math.ceil(leftMs) : undefined;
  }

  async #changeWithin(waitMs: number): Promise<void> {
    const { change, cluster } = this.#options;
    const timer = cluster.environment.timers.after(waitMs, () => change.notify());
    await change.next;
    timer.cancel();
  }

  #claim(cursor: Cursor<Key, Value>, state: PartitionState): void {
    cursor.claim = state;
    this.#claims.add(nameOf(state));
  }

  #release(cursor: Cursor<Key, Value>): void {
    const { claim } = cursor;
    if (claim === undefined) return;
    cursor.claim = undefined;
    this.#claims.delete(nameOf(claim));
    // Another cursor may now take the partition's buffered batches.
    if (this.#driver.core.hasNext) this.#options.change.notify();
  }

  async #load(cursor: Cursor<Key, Value>): Promise<void> {
    const { core } = this.#driver;
    while (!this.#closed && !cursor.closed && cursor.head() === undefined) {
      let ready = cursor.undecoded.shift();
      if (ready === undefined) {
        this.#release(cursor);
        // Do not throw here. The caller may have left, and the error must stay for the next one.
        if (this.#options.hasError() || core.hasError) return;
        ready = cursor.wantsBatch() ? core.next(this.#isBusy) : undefined;
        if (ready === undefined) {
          await this.#options.change.next;
          continue;
        }
        this.#driver.touch();
        this.#claim(cursor, ready.state);
      }
      if (isStale(ready)) continue;
      const decoded = this.#decode(cursor, ready);
      this.#append(cursor, ready, decoded instanceof Promise ? await decoded : decoded);
      this.#prepareNext(cursor);
    }
  }

  /** Decodes the fetched batches that follow `first` in its partition, until the space is full. */
  async #extend(cursor: Cursor<Key, Value>, first: ReadyBatch, space: BatchSpace): Promise<void> {
    while (!space.isFull && !isStale(first) && !this.#closed && !cursor.closed) {
      if (cursor.undecoded.length === 0) {
        cursor.undecoded = this.#driver.core.nextOf(first.state, space.messages, space.bytes);
        this.#driver.touch();
      }
      const ready = cursor.undecoded.shift();
      if (ready === undefined) return;
      const decoded = this.#decode(cursor, ready);
      this.#prepareNext(cursor);
      const spans = decoded instanceof Promise ? await decoded : decoded;
      this.#append(cursor, ready, spans);
      for (const span of spans) space.add(span);
    }
  }

  #append(cursor: Cursor<Key, Value>, ready: ReadyBatch, spans: Span<Key, Value>[]): void {
    if (isStale(ready) || this.#closed || cursor.closed) return;
    for (const span of spans) cursor.spans.push(span);
  }

  /**
   * Returns a promise only if decompression or a deserializer is asynchronous. It never throws: a
   * failure is a span, so that the messages before it are delivered first.
   */
  #decode(
    cursor: Cursor<Key, Value>,
    ready: ReadyBatch,
  ): Span<Key, Value>[] | Promise<Span<Key, Value>[]> {
    const { onCompacted, slicer } = this.#options.cluster.environment;
    const { header } = ready.batch;
    if (isCompacted(header))
      onCompacted?.(ready.state.topic, ready.state.partition, lastOffset(header) + 1);
    if (isControl(header)) return [emptySpan(ready)];
    const failed = (thrown: unknown): Span<Key, Value>[] => [
      emptySpan(ready, withPosition(ready, toOttlaError(thrown))),
    ];
    if (slicer !== undefined) return this.#decodeSlice(cursor, ready, slicer).catch(failed);
    try {
      const prepared = this.#prepared.get(ready) ?? this.#prepare(ready.batch);
      const spans =
        prepared instanceof Uint8Array
          ? this.#decodeSection(ready, prepared)
          : prepared.then((section) => this.#decodeSection(ready, section));
      return Array.isArray(spans) ? spans : Promise.resolve(spans).catch(failed);
    } catch (thrown) {
      return failed(thrown);
    }
  }

  /** Decodes the batch's next slice. The batch stays first in line until its last one. */
  async #decodeSlice(
    cursor: Cursor<Key, Value>,
    ready: ReadyBatch,
    slicer: BatchSlicer,
  ): Promise<Span<Key, Value>[]> {
    let slices = this.#sliced.get(ready);
    if (slices === undefined) {
      const { batch, state } = ready;
      const { partition, position: fromOffset = 0, topic } = state;
      this.#check(batch);
      slices = slicer({ topic, partition, batch, fromOffset, signal: this.#closing.signal });
      this.#sliced.set(ready, slices);
    }
    const { header, isLast, section } = (await slices.next()).value;
    if (!isLast && !isStale(ready)) cursor.undecoded.unshift(ready);
    return await this.#decodeSection(ready, section, header);
  }

  #decodeSection(
    ready: ReadyBatch,
    section: Uint8Array,
    header = ready.batch.header,
  ): Span<Key, Value>[] | Promise<Span<Key, Value>[]> {
    if (isStale(ready)) return [];
    const { partition, position: fromOffset = 0, topic } = ready.state;
    const source = { topic, partition, fromOffset, header, section: bufferOf(section) };
    const decoded = decodeMessages(source, this.#deserializers());
    if (decoded.pending.length === 0) return spansOf(ready, source, decoded);
    // A deserializer that hangs must not delay `close`.
    const settled = abortable(Promise.all(decoded.pending), this.#closing.signal);
    return settled.then(() => spansOf(ready, source, decoded));
  }

  /** Decompresses the next batch while the application works on this one. */
  #prepareNext(cursor: Cursor<Key, Value>): void {
    const ready = cursor.undecoded[0] ?? this.#driver.core.peek();
    if (ready === undefined || compressionOf(ready.batch.header) === "none") return;
    if (this.#prepared.has(ready) || this.#options.cluster.environment.slicer) return;
    try {
      const prepared = this.#prepare(ready.batch);
      if (prepared instanceof Uint8Array) return;
      prepared.catch(() => undefined);
      this.#prepared.set(ready, prepared);
    } catch {
      // The same failure recurs when the batch is reached, and is reported then.
    }
  }

  /** The batch's records, uncompressed; a promise only if they have to be decompressed. */
  #prepare(batch: Batch): Uint8Array | Promise<Uint8Array> {
    const compression = this.#check(batch);
    const section = recordsSection(batch);
    if (compression === "none") return section;
    const { codecs } = this.#options.cluster.environment;
    return codecs.decompress(compression, section, LIMITS.decompressedBatchBytes);
  }

  /** Returns the codec of a batch that can be read. */
  #check(batch: Batch): Compression {
    const { checkCrcs, cluster } = this.#options;
    const { codecs } = cluster.environment;
    if (checkCrcs && !hasValidCrc(batch, codecs.crc32c)) {
      throw new OttlaError("CORRUPT_MESSAGE", "the batch's CRC-32C does not match its contents");
    }
    const compression = compressionOf(batch.header);
    if (compression === undefined) {
      throw new OttlaError(
        "UNSUPPORTED_COMPRESSION_TYPE",
        "the batch uses an unknown compression codec",
      );
    }
    return compression;
  }
}

function recordDelivery(delivery: Delivery, span: Span<unknown, unknown>, from: Offset): void {
  const { batch, state } = span.ready;
  delivery.sources = span.sources;
  delivery.state = state;
  delivery.serial = ++state.deliveriesCount;
  delivery.from = from;
  if (from < (state.deliveredFrom ?? Infinity)) state.deliveredFrom = from;
  delivery.end = from + 1;
  delivery.jumps = undefined;
  delivery.acknowledged = undefined;
  delivery.epochBefore = state.consumedEpoch;
  state.consumedEpoch = batch.header.leaderEpoch;
  state.deliveredTopicId = state.topicId;
}

function jumpsOf(messages: readonly { readonly offset: Offset }[]): Map<Offset, Offset> {
  const jumps = new Map<Offset, Offset>();
  for (let at = 1; at < messages.length; at++) {
    const [after, { offset }] = [messages[at - 1]!.offset + 1, messages[at]!];
    if (offset > after) jumps.set(after, offset);
  }
  return jumps;
}

/** Prefixes the error with the batch's partition and offset, unless it already has them. */
function withPosition(
  ready: { readonly state: PartitionState; readonly batch: Batch },
  error: OttlaError,
): OttlaError {
  const { partition, topic } = ready.state;
  const place = `${topic}-${partition} at offset `;
  if (error.message.startsWith(place)) return error;
  const message = `${place}${ready.batch.header.baseOffset}: ${error.message}`;
  return new OttlaError(error.code, message, { cause: error });
}
