/**
 * The consumer's async iterators. A loop's request finishes its previous item, and ending the loop
 * puts that item back. The items of any other reader are outstanding (`acknowledgements.ts`).
 */

import { abortable } from "../abort.ts";
import type { ChangeSignal } from "../change-signal.ts";
import type { ClusterClient } from "../cluster/cluster-client.ts";
import { abortedError } from "../errors.ts";
import type { AbandonedMessages } from "./abandoned.ts";
import type { Acknowledgements, Holder } from "./acknowledgements.ts";
import { invalid } from "./arguments.ts";
import { DeserializationError, type Message } from "./core/messages.ts";
import type { Deliveries, Delivery } from "./core/unacknowledged.ts";
import type { BatchLimits, Cursor } from "./cursor.ts";
import type { ConsumerDriver } from "./driver.ts";
import { Failures } from "./failures.ts";
import type { GroupDriver } from "./group/driver.ts";
import type { HandedOn } from "./handed-on.ts";
import { type Asker, iteratorOf, type Requests } from "./loop-requests.ts";
import type { MessageBatch, MessageReader } from "./message-reader.ts";
import type { RequestedCommits } from "./requested-commits.ts";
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
  readonly acknowledgements: Acknowledgements;
  readonly handedOn: HandedOn;
  readonly slow: SlowHandlers | undefined;
  readonly commits: RequestedCommits | undefined;
  /** Whether `subscribe` or `assign` has been called. */
  readonly hasSubscription: () => boolean;
}

export type Item<Key, Value> =
  Message<Key, Value> | MessageBatch<Key, Value> | DeserializationError;

type Items<Key, Value> = AsyncIterableIterator<Item<Key, Value>> &
  Required<Pick<AsyncIterator<Item<Key, Value>>, "return">>;

type Polled<Taken> = IteratorResult<Taken> | Promise<IteratorResult<Taken>>;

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
}

/** A loop has no `retry` option. It fails when its body has been overdue this often for one message. */
const OVERDUE_ATTEMPTS = 3;

interface Iteration<Taken> {
  readonly take: (nowMs: number) => Taken | undefined;
  readonly end: () => IteratorResult<Taken>;
  readonly isAtLimit: (nowMs: number) => boolean;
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
    this.#parts.acknowledgements.reportAtClose();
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
    return iteratorOf(this.#shared(undefined, options)) as AsyncIterableIterator<
      Message<Key, Value>
    >;
  }

  batches(
    limits: BatchLimits,
    options: MessagesOptions,
  ): AsyncIterableIterator<MessageBatch<Key, Value>> {
    return iteratorOf(this.#shared(limits, options)) as AsyncIterableIterator<
      MessageBatch<Key, Value>
    >;
  }

  /** Iterates over the shared cursor. Undecodable records go to `onError`, or are thrown. */
  #shared(
    limits: BatchLimits | undefined,
    { onError, signal }: MessagesOptions,
  ): Requests<Item<Key, Value>> {
    const common = { cursor: undefined, limits };
    if (onError === undefined) return this.#open({ ...common, signal, yieldsErrors: false });
    const failures = new Failures(this.#parts, onError, signal);
    const opened = this.#open({ ...common, signal: failures.signal, yieldsErrors: true });
    const end = (): IteratorResult<Item<Key, Value>> => {
      failures.close();
      return opened.end();
    };
    const request: Requests<Item<Key, Value>>["request"] = async (asker, isLoop) => {
      try {
        for (;;) {
          const result = await opened.request(asker, isLoop);
          if (result.done === true) return end();
          if (!(result.value instanceof DeserializationError)) return result;
          const { offset, partition, topic } = result.value;
          const state = opened.delivery.state ?? this.#parts.driver.core.state(topic, partition);
          if (state !== undefined)
            failures.report({ state, offset, end: offset + 1 }, result.value);
        }
      } catch (thrown) {
        opened.end();
        throw failures.fatal === undefined ? thrown : failures.fatal.error;
      }
    };
    return { request, end };
  }

  /** For the SDK's own loops, whose every request finishes an item. `delivery` describes the last one. */
  open(settings: IteratorSettings<Key, Value>): {
    readonly items: Items<Key, Value>;
    readonly delivery: Delivery;
    /** As `items.next`, but without a promise if the item is ready. */
    readonly poll: () => Polled<Item<Key, Value>>;
  } {
    const { delivery, end, poll, request } = this.#open(settings);
    const asker: Asker = { isWaiting: false, held: undefined };
    const items: Items<Key, Value> = {
      next: () => request(asker, true),
      return: () => Promise.resolve(end()),
      [Symbol.asyncIterator]: () => items,
    };
    return { items, delivery, poll: () => poll(asker, true) };
  }

  #open(settings: IteratorSettings<Key, Value>): Requests<Item<Key, Value>> & {
    readonly delivery: Delivery;
    readonly poll: (asker: Asker, isLoop: boolean) => Polled<Item<Key, Value>>;
  } {
    const { cursor, isHandler = false, limits, signal, yieldsErrors } = settings;
    const { abandoned, change, cluster, commits, group, deliveries, reader, slow } = this.#parts;
    const { acknowledgements, handedOn } = this.#parts;
    const delivery = deliveries.open({ isHandler });
    let first: Asker | undefined;
    /** The asker that got the delivery's item, unless that is an undecodable record. */
    let owner: Asker | undefined;
    /** Set once the iterator has a reader other than one loop. Its items are then outstanding. */
    let holder: Holder | undefined;
    const hold = (by: Holder, nowMs: number): void => {
      const { acknowledged, end, epochBefore, from, jumps, serial, state } = delivery;
      if (state === undefined || owner === undefined) return;
      handedOn.exempt(delivery);
      delivery.state = undefined;
      if (state.held) change.notify();
      if (from >= end) return;
      owner.held = { state, serial, from, end, jumps, epochBefore };
      acknowledgements.add(by, owner.held, nowMs);
      if (acknowledged !== undefined) acknowledgements.acknowledge(state, [...acknowledged]);
    };
    const end = (): IteratorResult<Item<Key, Value>> => {
      const { state } = delivery;
      if (!this.#closed) abandoned.add(delivery);
      else if (state !== undefined) abandoned.putBack(state, delivery.from, delivery.epochBefore);
      handedOn.exempt(delivery);
      delivery.state = undefined;
      deliveries.end(delivery);
      if (holder !== undefined) acknowledgements.putBack(holder);
      commits?.onEnded(delivery, state);
      if (cursor === undefined && this.#concurrentCount > 0) reader.renew();
      // A revocation may be waiting for this delivery.
      if (state?.held === true) change.notify();
      return { done: true, value: undefined };
    };
    const isAtLimit = (nowMs: number): boolean =>
      holder !== undefined && acknowledgements.isAtLimit(nowMs);
    const taken = (asker: Asker, nowMs: number): Item<Key, Value> | undefined => {
      const from = cursor ?? reader.shared;
      const item =
        (limits === undefined
          ? reader.takeMessage(from, delivery)
          : reader.takeBatch(from, delivery, limits)) ??
        reader.takeFailure(from, delivery, yieldsErrors);
      if (item === undefined) return undefined;
      asker.isWaiting = false;
      owner = yieldsErrors && item instanceof DeserializationError ? undefined : asker;
      // The application may modify its batch.
      delivery.messages =
        limits !== undefined && "messages" in item
          ? item.messages.slice()
          : (item as Message<Key, Value>);
      if (holder !== undefined) hold(holder, nowMs);
      if (slow === undefined) return item;
      delivery.begin(nowMs);
      if (!isHandler) this.#limitAttempts(delivery, slow);
      return item;
    };
    const poll = (asker: Asker, isLoop: boolean): Polled<Item<Key, Value>> => {
      const nowMs = cluster.nowMs();
      if (handedOn.error !== undefined && !this.#closed) {
        end();
        return handedOn.reject();
      }
      if (first === undefined) acknowledgements.endHolders();
      first ??= asker;
      if (holder === undefined && !(isLoop && asker === first)) {
        holder = { held: new WeakSet(), end };
        hold(holder, nowMs);
      }
      if (isLoop && asker.held !== undefined) acknowledgements.finish(asker.held);
      asker.held = undefined;
      asker.isWaiting = true;
      const { state } = delivery;
      handedOn.pass(delivery);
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
        const value =
          isAtLimit(nowMs) || cluster.pace.isSpent(nowMs) ? undefined : taken(asker, nowMs);
        // Fast path: a message that is already decoded is returned without an async function.
        if (value !== undefined) return { done: false, value };
      } catch (thrown) {
        end();
        return Promise.reject(thrown);
      }
      const isOver = (): boolean => this.#closed || !delivery.open;
      return this.#nextLoaded(settings, {
        take: (atMs) => taken(asker, atMs),
        end,
        isAtLimit,
        isOver,
      });
    };
    return {
      poll,
      request: (asker, isLoop) => Promise.resolve(poll(asker, isLoop)),
      end,
      delivery,
    };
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
    { end, isAtLimit, isOver, take }: Iteration<Taken>,
  ): Promise<IteratorResult<Taken>> {
    const { acknowledgements, cluster, group, handedOn, reader } = this.#parts;
    const waited = group?.waits();
    try {
      // The application may start iterating and then subscribe in the same turn.
      if (!this.#parts.hasSubscription()) await cluster.environment.timers.yield();
      for (;;) {
        if (cluster.pace.isSpent()) await cluster.pace.next();
        if (isOver()) return end();
        if (handedOn.error !== undefined) await handedOn.reject();
        if (signal?.aborted === true) throw abortedError(signal);
        // Without a subscription, the iteration would hang with no hint why.
        if (!this.#parts.hasSubscription()) {
          throw invalid(
            "subscription",
            "missing",
            "a call to subscribe or assign before iterating",
          );
        }
        const nowMs = cluster.nowMs();
        const mustWait = isAtLimit(nowMs);
        const value = mustWait ? undefined : take(nowMs);
        if (value !== undefined) return { done: false, value };
        const loading = mustWait
          ? acknowledgements.limitChanged()
          : reader.load(cursor ?? reader.shared, limits);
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
