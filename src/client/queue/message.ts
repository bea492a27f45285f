/** A record of a queue, with the methods that settle it. */
import { exponentialBackoffMs } from "../../core/base/backoff.ts";
import { OttlaError, toOttlaError } from "../../core/model/errors.ts";
import { checkObject, describeValue } from "../arguments.ts";
import { checkedDelayMs, LONGEST_DELAY_MS } from "../consumer/backoff.ts";
import type { Message, MessageHeader } from "../consumer/core/messages.ts";
import { handled } from "../handled.ts";
import { type HeldRecord, type Outcome, recordName } from "./core/held-record.ts";

/** The first delay of a retry on a broker of 0.6.0, whose groups have no backoff by default. */
const FALLBACK_DELAY_MS = 1_000;

/**
 * `ack`, `release`, `postpone` and `reject` resolve when the outcome is durable. They reject with
 * INVALID_RECORD_STATE if the lock was lost, and with the connection's or the leader's error if the
 * outcome is unknown. Either way the record may be delivered again. The promises need not be
 * awaited, because failures are also `error` events.
 */
export interface QueueMessage<Key = Buffer | null, Value = Buffer | null>
  extends Message<Key, Value> {
  /** 1 for the first delivery. */
  readonly deliveryCount: number;
  /** Whether the record becomes a dead letter unless this delivery is accepted. */
  readonly isLastDelivery: boolean;
  /** Aborts when the lock is lost, so that another worker may get the record. */
  readonly signal: AbortSignal;
  /** Accepts the record. The group never gets it again. */
  ack(): Promise<void>;
  /** Returns the record to the queue for another delivery, after a backoff. This one counts. */
  release(reason?: string | Error | ReleaseOptions): Promise<void>;
  /**
   * Returns the record to the queue without spending a delivery, even on the last one. It throws
   * INVALID_ARGUMENT at once, so that a handler cannot return past it.
   */
  postpone(options: PostponeOptions): Promise<void>;
  /** Gives the record up. It goes to the dead-letter topic with the reason. */
  reject(reason?: string | Error): Promise<void>;
}

/** What `eachBatch` gets. */
export interface QueueBatch<Key = Buffer | null, Value = Buffer | null> {
  /** At least one message. They may come from different topics and partitions. */
  readonly messages: readonly QueueMessage<Key, Value>[];
}

/** Tracing settles nothing, so a stand-in for a message need not take `ReleaseOptions`. */
export interface TracedMessage<Key, Value>
  extends Omit<QueueMessage<Key, Value>, "release" | "postpone"> {
  release(reason?: string | Error): Promise<void>;
}

export interface ReleaseOptions {
  /** How long no worker gets the record, in ms. Default: the group's backoff. */
  readonly delayMs?: number | undefined;
  /** It reaches the dead letter if this is the last delivery. */
  readonly reason?: string | Error | undefined;
}

export interface PostponeOptions {
  /** How long no worker gets the record, in ms. At most 24 days. */
  readonly delayMs: number;
}

export interface Settler {
  readonly postpone: (record: HeldRecord, delayMs: number, reason?: string) => void;
  readonly settle: (record: HeldRecord, outcome: Outcome, reason: string) => void;
  readonly releaseAfter: (record: HeldRecord, reason: string, delayMs: number | undefined) => void;
}

/** The driver's side of a message. Signals and promises are made only when they are asked for. */
export class Delivery {
  readonly record: HeldRecord;
  /** Set by `run`, which releases the record with its backoff at `maxProcessingMs`. */
  onTimeout: ((error: OttlaError) => void) | undefined;
  /** Why a `release` was refused. A handler that returns after it has not finished its job. */
  misuse: OttlaError | undefined;
  readonly #settler: Settler;
  #lost: OttlaError | undefined;
  #controller: AbortController | undefined;
  #settled: Promise<void> | undefined;
  #finish: ((error: OttlaError | undefined) => void) | undefined;

  constructor(record: HeldRecord, settler: Settler) {
    this.record = record;
    this.#settler = settler;
  }

  get isLost(): boolean {
    return this.#lost !== undefined;
  }

  get hasSignal(): boolean {
    return this.#controller !== undefined;
  }

  get signal(): AbortSignal {
    this.#controller ??= new AbortController();
    if (this.#lost !== undefined) this.#controller.abort(this.#lost);
    return this.#controller.signal;
  }

  /** A repeated call with the same outcome gets the first call's result. */
  settle(outcome: Outcome, reason: unknown, delayMs?: number): Promise<void> {
    const { record } = this;
    if (this.#lost !== undefined) return handled(Promise.reject(this.#lost));
    const earlier = record.outcome;
    if (earlier !== undefined && earlier !== outcome) {
      const message = `cannot ${outcome} ${recordName(record)}, because its outcome is already ${earlier}`;
      return Promise.reject(new OttlaError("INVALID_RECORD_STATE", message));
    }
    record.isPromised = true;
    this.#settled ??= new Promise((resolve, reject) => {
      this.#finish = (error) => (error === undefined ? resolve() : reject(error));
    });
    if (record.state === "ended") this.onEnded();
    else if (delayMs !== undefined) this.#settler.releaseAfter(record, reasonOf(reason), delayMs);
    else this.#settler.settle(record, outcome, reasonOf(reason));
    return this.#settled;
  }

  postpone(delayMs: number): Promise<void> {
    this.#settler.postpone(this.record, delayMs, "");
    return this.settle("release", undefined);
  }

  onLost(error: OttlaError): void {
    this.#lost = error;
    const controller = this.#controller;
    // Listeners may settle other messages, and the core is in the middle of a step.
    if (controller !== undefined) void Promise.resolve().then(() => controller.abort(error));
  }

  onEnded(): void {
    const { error } = this.record;
    if (error !== undefined && this.#settled !== undefined) void handled(this.#settled);
    this.#finish?.(error);
  }
}

export class DeliveredMessage<Key, Value> implements QueueMessage<Key, Value> {
  readonly topic: string;
  readonly partition: number;
  readonly offset: number;
  readonly timestamp: number;
  readonly key: Key;
  readonly value: Value;
  readonly headers: readonly MessageHeader[];
  readonly deliveryCount: number;
  readonly isLastDelivery: boolean;
  readonly #delivery: Delivery;

  constructor(message: Message<Key, Value>, delivery: Delivery) {
    this.topic = message.topic;
    this.partition = message.partition;
    this.offset = message.offset;
    this.timestamp = message.timestamp;
    this.key = message.key;
    this.value = message.value;
    this.headers = message.headers;
    this.deliveryCount = delivery.record.deliveryCount;
    this.isLastDelivery = delivery.record.isLastDelivery;
    this.#delivery = delivery;
  }

  get signal(): AbortSignal {
    return this.#delivery.signal;
  }

  // These are bound, so that a handler can destructure the message.
  get ack(): () => Promise<void> {
    return () => this.#delivery.settle("accept", undefined);
  }

  get release(): QueueMessage["release"] {
    return (given) => {
      try {
        const { delayMs, reason } = releaseOf(given);
        return this.#delivery.settle("release", reason, delayMs);
      } catch (thrown) {
        this.#delivery.misuse = toOttlaError(thrown);
        return Promise.reject(this.#delivery.misuse);
      }
    };
  }

  get postpone(): QueueMessage["postpone"] {
    return (options) => {
      checkObject("options", options, "an object such as { delayMs: 60000 }");
      return this.#delivery.postpone(checkedDelayMs("delayMs", options.delayMs));
    };
  }

  get reject(): (reason?: string | Error) => Promise<void> {
    return (reason) => this.#delivery.settle("reject", reason);
  }
}

/** The text of a reason, or of anything that a handler threw. */
export function reasonOf(given: unknown): string {
  const reason = (given as Partial<Error> | null | undefined)?.message ?? given ?? "";
  return typeof reason === "string" ? reason : describeValue(reason);
}

/** The delay of a retry for which the worker has no option. Undefined leaves it to the group. */
export function defaultDelayMs(record: HeldRecord): number | undefined {
  return record.terms.backsOff ? undefined : doubledDelayMs(record, FALLBACK_DELAY_MS);
}

/** The delay doubles with each delivery, up to 32 times the first one. */
export function doubledDelayMs({ deliveryCount }: HeldRecord, firstDelayMs: number): number {
  const maxMs = Math.min(32 * firstDelayMs, LONGEST_DELAY_MS);
  return exponentialBackoffMs({ firstMs: firstDelayMs, maxMs }, deliveryCount - 1);
}

/** Any object that is not an error and has no key about a delay is a reason. Throws INVALID_ARGUMENT. */
function releaseOf(given: unknown): { readonly reason: unknown; readonly delayMs?: number } {
  const isObject = typeof given === "object" && given !== null && !(given instanceof Error);
  const keys = isObject ? Object.keys(given) : [];
  const foreign = keys.find((key) => key !== "delayMs" && /delay|backoff|deliverAt/i.test(key));
  if (foreign !== undefined) {
    const message = `${foreign} is not an option of release(); use delayMs`;
    throw new OttlaError("INVALID_ARGUMENT", message, { field: foreign });
  }
  const isOptions = keys.includes("delayMs") || (isObject && keys.every((key) => key === "reason"));
  if (!isOptions) return { reason: given };
  const { delayMs, reason } = given as ReleaseOptions;
  return delayMs === undefined
    ? { reason }
    : { reason, delayMs: checkedDelayMs("delayMs", delayMs) };
}
