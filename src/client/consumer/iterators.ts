/**
 * The consumer's async iterators. Asking for the next item acknowledges the previous one. Ending an
 * iterator in any other way puts it back.
 */

import { isCalledByStream } from "../../adapters/system/stream-caller.ts";
import { abortable } from "../abort.ts";
import type { ChangeSignal } from "../change-signal.ts";
import type { ClusterClient } from "../cluster/cluster-client.ts";
import { abortedError } from "../errors.ts";
import type { AbandonedMessages } from "./abandoned.ts";
import { invalid } from "./arguments.ts";
import { DeserializationError, type Message } from "./core/messages.ts";
import type { PartitionState } from "./core/partition-state.ts";
import { RecentDeliveries } from "./core/recent-deliveries.ts";
import type { Deliveries, Delivery } from "./core/unacknowledged.ts";
import type { BatchLimits, Cursor } from "./cursor.ts";
import type { ConsumerDriver } from "./driver.ts";
import { Failures } from "./failures.ts";
import type { GroupDriver } from "./group/driver.ts";
import type { MessageBatch, MessageReader } from "./message-reader.ts";
import { type RequestedCommits, readAheadError } from "./requested-commits.ts";
import type { SlowHandlers } from "./slow-handlers.ts";
import type { MessagesOptions } from "./types.ts";

export interface IteratorParts<Key, Value> {
  readonly cluster: ClusterClient;
  readonly driver: ConsumerDriver;
  readonly group: GroupDriver | undefined;
  readonly reader: MessageReader<Key, Value>;
  readonly deliveries: Deliveries;
  readonly change: ChangeSignal;
  readonly abandoned: AbandonedMessages;
  readonly slow: SlowHandlers | undefined;
  readonly commits: RequestedCommits | undefined;
  /** Whether `subscribe` or `assign` has been called. */
  readonly hasSubscription: () => boolean;
}

export type Item<Key, Value> =
  Message<Key, Value> | MessageBatch<Key, Value> | DeserializationError;

type Items<Key, Value> = AsyncIterableIterator<Item<Key, Value>> &
  Required<AsyncIterator<Item<Key, Value>>>;

export interface IteratorSettings<Key, Value> {
  /** Without a cursor of its own, an iterator uses the shared one. */
  readonly cursor: Cursor<Key, Value> | undefined;
  /** With limits, the iterator yields batches instead of messages. */
  readonly limits: BatchLimits | undefined;
  readonly signal: AbortSignal | undefined;
  /** Whether an undecodable record is yielded as its error. Otherwise the error is thrown. */
  readonly yieldsErrors: boolean;
  /** True for `run`, which counts the attempts of its handlers itself. */
  readonly isHandler?: boolean;
  /** With it, the iterator's `throw` puts these items back. */
  readonly recent?: RecentDeliveries;
}

/** A loop has no `retry` option. It fails when its body has been overdue this often for one message. */
const OVERDUE_ATTEMPTS = 3;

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
    const { abandoned, deliveries } = this.#parts;
    for (const delivery of deliveries.inProgress()) abandoned.reportUncommitted(delivery);
    if (this.#parts.group?.isSubscribed) abandoned.reportAtClose();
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
    return this.#forLoops(this.#shared(undefined, options)) as AsyncIterableIterator<
      Message<Key, Value>
    >;
  }

  batches(
    limits: BatchLimits,
    options: MessagesOptions,
  ): AsyncIterableIterator<MessageBatch<Key, Value>> {
    return this.#forLoops(this.#shared(limits, options)) as AsyncIterableIterator<
      MessageBatch<Key, Value>
    >;
  }

  /**
   * Notices a stream at the first two requests. The second is the first to mark a message as
   * processed, and comes from the stream even if a generator has waited before its loop.
   */
  #forLoops(items: Items<Key, Value>): Items<Key, Value> {
    const { commits, group } = this.#parts;
    if (commits === undefined) return items;
    const { next } = items;
    let unchecked = 2;
    items.next = () => {
      if (unchecked === 0) return next();
      unchecked--;
      if (!isCalledByStream()) return next();
      if (!group?.offsets.isAutoCommitting) {
        commits.onReadAhead();
        // However the stream ends, what it had buffered is delivered again.
        items.return = () => items.throw().catch(() => ({ done: true, value: undefined }));
        return next();
      }
      void items.return();
      return Promise.reject(readAheadError());
    };
    return items;
  }

  /** Iterates over the shared cursor. Undecodable records go to `onError`, or are thrown. */
  #shared(
    limits: BatchLimits | undefined,
    { onError, signal }: MessagesOptions,
  ): Items<Key, Value> {
    const common = { cursor: undefined, limits, recent: new RecentDeliveries() };
    if (onError === undefined) return this.open({ ...common, signal, yieldsErrors: false }).items;
    const failures = new Failures(this.#parts, onError, signal);
    const { delivery, items } = this.open({
      ...common,
      signal: failures.signal,
      yieldsErrors: true,
    });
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
    const fail = (error: unknown): Promise<IteratorResult<Item<Key, Value>>> => {
      failures.close();
      return items.throw(error);
    };
    const iterator = { next, return: end, throw: fail, [Symbol.asyncIterator]: () => iterator };
    return iterator;
  }

  /** `delivery` describes the item that was yielded last. */
  open(settings: IteratorSettings<Key, Value>): {
    readonly items: Items<Key, Value>;
    readonly delivery: Delivery;
  } {
    const { cursor, isHandler = false, limits, recent, signal, yieldsErrors } = settings;
    const { abandoned, change, cluster, commits, group, deliveries, reader, slow } = this.#parts;
    const delivery = deliveries.open({ isHandler });
    const end = (): IteratorResult<Item<Key, Value>> => {
      const { state } = delivery;
      if (!this.#closed) abandoned.add(delivery);
      else if (state !== undefined) abandoned.putBack(state, delivery.from, delivery.epochBefore);
      delivery.state = undefined;
      deliveries.end(delivery);
      commits?.onEnded(delivery, state);
      if (cursor === undefined && this.#concurrentCount > 0) reader.renew();
      // A revocation may be waiting for this delivery.
      if (state?.held === true) change.notify();
      return { done: true, value: undefined };
    };
    const taken = (nowMs: number): Item<Key, Value> | undefined => {
      const from = cursor ?? reader.shared;
      const item =
        (limits === undefined
          ? reader.takeMessage(from, delivery)
          : reader.takeBatch(from, delivery, limits)) ??
        reader.takeFailure(from, delivery, yieldsErrors);
      if (item === undefined) return undefined;
      recent?.add(delivery.state as PartitionState, delivery.from);
      if (slow === undefined) return item;
      delivery.begin(nowMs);
      if (!isHandler) this.#limitAttempts(delivery, slow);
      return item;
    };
    const next = (): Promise<IteratorResult<Item<Key, Value>>> => {
      const { state } = delivery;
      const nowMs = cluster.nowMs();
      if (slow?.check(delivery, nowMs) === false && !isHandler) slow.settle(delivery);
      delivery.state = undefined;
      commits?.onEnded(delivery, state);
      if (!delivery.open) deliveries.reopen(delivery);
      // As in `end`.
      if (state?.held === true) change.notify();
      group?.pulled();
      if (this.#closed) return Promise.resolve(end());
      try {
        if (signal?.aborted === true) throw abortedError(signal);
        if (!isHandler) abandoned.checkSpin(nowMs);
        const value = cluster.pace.isSpent(nowMs) ? undefined : taken(nowMs);
        // Fast path: a message that is already decoded is returned without an async function.
        if (value !== undefined) return Promise.resolve({ done: false, value });
      } catch (thrown) {
        end();
        return Promise.reject(thrown);
      }
      const isOver = (): boolean => this.#closed || !delivery.open;
      return this.#nextLoaded(settings, { take: taken, end, isOver });
    };
    const iterator: Items<Key, Value> = {
      next,
      return: () => Promise.resolve(end()),
      // `for await` never calls this. `Readable.from` does when its stream is destroyed.
      throw: (error: unknown) => {
        end();
        for (const [state, from] of recent?.takeOldest() ?? []) abandoned.putBack(state, from);
        return Promise.reject(error);
      },
      [Symbol.asyncIterator]: () => iterator,
    };
    return { items: iterator, delivery };
  }

  /** Throws if the message has spent its attempts. The next loop starts to count again. */
  #limitAttempts(delivery: Delivery, slow: SlowHandlers): void {
    const spent = slow.spentOn(delivery);
    if (spent === undefined || spent.attempts < OVERDUE_ATTEMPTS) return;
    slow.settle(delivery);
    throw spent.error;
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
