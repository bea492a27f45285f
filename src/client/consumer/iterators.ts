/** The consumer's async iterators. Asking for the next item acknowledges the previous one. */
import { abortable } from "../abort.ts";
import type { ChangeSignal } from "../change-signal.ts";
import type { ClusterClient } from "../cluster/cluster-client.ts";
import { abortedError } from "../errors.ts";
import { invalid } from "./arguments.ts";
import { DeserializationError, type Message } from "./core/messages.ts";
import type { Deliveries, Delivery } from "./core/unacknowledged.ts";
import type { BatchLimits, Cursor } from "./cursor.ts";
import type { ConsumerDriver } from "./driver.ts";
import { Failures } from "./failures.ts";
import type { GroupDriver } from "./group/driver.ts";
import type { MessageBatch, MessageReader } from "./message-reader.ts";
import type { MessagesOptions } from "./types.ts";

export interface IteratorParts<Key, Value> {
  readonly cluster: ClusterClient;
  readonly driver: ConsumerDriver;
  readonly group: GroupDriver | undefined;
  readonly reader: MessageReader<Key, Value>;
  readonly deliveries: Deliveries;
  readonly change: ChangeSignal;
  /** Whether `subscribe` or `assign` has been called. */
  readonly hasSubscription: () => boolean;
}

export type Item<Key, Value> =
  | Message<Key, Value>
  | MessageBatch<Key, Value>
  | DeserializationError;

export interface IteratorSettings<Key, Value> {
  /** Without a cursor of its own, an iterator uses the shared one. */
  readonly cursor: Cursor<Key, Value> | undefined;
  /** With limits, the iterator yields batches instead of messages. */
  readonly limits: BatchLimits | undefined;
  readonly signal: AbortSignal | undefined;
  /** Whether an undecodable record is yielded as its error. Otherwise the error is thrown. */
  readonly yieldsErrors: boolean;
}

interface Iteration<Taken> {
  readonly take: (nowMs: number) => Taken | undefined;
  readonly end: () => IteratorResult<Taken>;
  /**
   * Also true for an iterator that was ended while it waited, because an item taken then would be
   * lost.
   */
  readonly isOver: () => boolean;
}

export class Iterators<Key, Value> {
  readonly #parts: IteratorParts<Key, Value>;
  /** The number of concurrent runs in progress. */
  #concurrentCount = 0;
  #closed = false;

  constructor(parts: IteratorParts<Key, Value>) {
    this.#parts = parts;
  }

  /** Ends every iterator at its next step. */
  close(): void {
    this.#closed = true;
    this.#parts.cluster.pace.close();
  }

  /** While a concurrent run is in progress, messages left in the shared cursor go to its workers. */
  beginConcurrentRun(): void {
    this.#parts.reader.renew();
    this.#concurrentCount++;
  }

  endConcurrentRun(): void {
    this.#concurrentCount--;
  }

  messages(options: MessagesOptions): AsyncIterableIterator<Message<Key, Value>> {
    return this.#shared(undefined, options) as AsyncIterableIterator<Message<Key, Value>>;
  }

  batches(
    limits: BatchLimits,
    options: MessagesOptions,
  ): AsyncIterableIterator<MessageBatch<Key, Value>> {
    return this.#shared(limits, options) as AsyncIterableIterator<MessageBatch<Key, Value>>;
  }

  /** Iterates over the shared cursor. Undecodable records go to `onError`, or are thrown. */
  #shared(
    limits: BatchLimits | undefined,
    { onError, signal }: MessagesOptions,
  ): AsyncIterableIterator<Item<Key, Value>> {
    if (onError === undefined) {
      return this.open({ cursor: undefined, limits, signal, yieldsErrors: false }).items;
    }
    const failures = new Failures(this.#parts, onError, signal);
    const settings = { cursor: undefined, limits, signal: failures.signal, yieldsErrors: true };
    const { delivery, items } = this.open(settings);
    const end = async (): Promise<IteratorResult<Item<Key, Value>>> => {
      failures.close();
      await items.return?.();
      return { done: true, value: undefined };
    };
    const next = async (): Promise<IteratorResult<Item<Key, Value>>> => {
      try {
        for (;;) {
          const result = await items.next();
          if (result.done === true) return end();
          if (!(result.value instanceof DeserializationError)) return result;
          const { offset, partition, topic } = result.value;
          const state = delivery.state ?? this.#parts.driver.core.state(topic, partition);
          if (state !== undefined)
            failures.report({ state, offset, end: offset + 1 }, result.value);
        }
      } catch (thrown) {
        await items.return?.();
        throw failures.fatal === undefined ? thrown : failures.fatal.error;
      }
    };
    const iterator = { next, return: end, [Symbol.asyncIterator]: () => iterator };
    return iterator;
  }

  /** `delivery` describes the item that was yielded last. */
  open(settings: IteratorSettings<Key, Value>): {
    readonly items: AsyncIterableIterator<Item<Key, Value>>;
    readonly delivery: Delivery;
  } {
    const { cursor, limits, signal, yieldsErrors } = settings;
    const { change, cluster, group, deliveries, reader } = this.#parts;
    const { delivery, inherited } = deliveries.open({ concurrent: cursor !== undefined });
    const leave = (): void => {
      deliveries.leave(delivery);
      if (cursor === undefined && this.#concurrentCount > 0) reader.renew();
    };
    const end = (): IteratorResult<Item<Key, Value>> => {
      leave();
      // A revocation may be waiting for this delivery.
      if (delivery.state?.held === true) change.notify();
      return { done: true, value: undefined };
    };
    const taken = (nowMs: number): Item<Key, Value> | undefined => {
      const from = cursor ?? reader.shared;
      const item =
        (limits === undefined
          ? reader.takeMessage(from, delivery)
          : reader.takeBatch(from, delivery, limits)) ??
        reader.takeFailure(from, delivery, yieldsErrors);
      if (item !== undefined && group !== undefined) delivery.sinceMs = nowMs;
      return item;
    };
    const next = (): Promise<IteratorResult<Item<Key, Value>>> => {
      const { state } = delivery;
      delivery.state = undefined;
      if (!delivery.open) deliveries.reopen(delivery);
      // As in `end`.
      if (state?.held === true) change.notify();
      if (inherited.length > 0) deliveries.acknowledge(inherited.splice(0));
      group?.pulled();
      if (this.#closed) return Promise.resolve(end());
      if (signal?.aborted === true) {
        leave();
        return Promise.reject(abortedError(signal));
      }
      const nowMs = cluster.nowMs();
      const value = cluster.pace.isSpent(nowMs) ? undefined : taken(nowMs);
      // Fast path: a message that is already decoded is returned without an async function.
      if (value !== undefined) return Promise.resolve({ done: false, value });
      const isOver = (): boolean => this.#closed || !delivery.open;
      return this.#nextLoaded(settings, { take: taken, end, isOver });
    };
    const iterator: AsyncIterableIterator<Item<Key, Value>> = {
      next,
      return: () => Promise.resolve(end()),
      [Symbol.asyncIterator]: () => iterator,
    };
    return { items: iterator, delivery };
  }

  async #nextLoaded<Taken>(
    { cursor, limits, signal }: IteratorSettings<Key, Value>,
    { end, isOver, take }: Iteration<Taken>,
  ): Promise<IteratorResult<Taken>> {
    const { cluster, group, reader } = this.#parts;
    const waited = group?.waits();
    try {
      // The application may start iterating and then subscribe in the same turn.
      if (!this.#parts.hasSubscription()) await cluster.environment.timers.yield();
      for (;;) {
        if (cluster.pace.isSpent()) await cluster.pace.next();
        if (isOver()) return end();
        if (signal?.aborted === true) throw abortedError(signal);
        // Without a subscription, the iteration would hang with no hint why.
        if (!this.#parts.hasSubscription()) {
          throw invalid(
            "subscription",
            "missing",
            "a call to subscribe or assign before iterating",
          );
        }
        const value = take(cluster.nowMs());
        if (value !== undefined) return { done: false, value };
        const loading = reader.load(cursor ?? reader.shared, limits);
        await (signal === undefined ? loading : abortable(loading, signal));
        if (!isOver()) reader.throwError();
      }
    } catch (thrown) {
      // `for await` does not call `return` after `next` has rejected.
      end();
      throw thrown;
    } finally {
      waited?.();
    }
  }
}
