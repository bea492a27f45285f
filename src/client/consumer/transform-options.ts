/** The options of `Consumer.transform`. */
import { checkSignal, invalidArgument, isObject } from "../arguments.ts";
import type { KnownKeys } from "../check-options.ts";
import { integerOption } from "../options.ts";
import type { Producer } from "../producer/producer.ts";
import type { Transaction } from "../producer/transaction/types.ts";
import type { Bytes } from "../serializers.ts";
import { checkCall, checkFunction } from "./arguments.ts";
import type { Message } from "./core/messages.ts";
import type { BatchLimits } from "./cursor.ts";
import type { MessageBatch } from "./message-reader.ts";
import { batchLimits } from "./run-options.ts";
import type { BatchSizeOptions } from "./types.ts";

interface TransformBase<OutKey, OutValue> extends BatchSizeOptions {
  /** A producer with a `transactionalId` that no other running instance uses. */
  readonly producer: Pick<Producer<OutKey, OutValue>, "transaction" | "initTransactions">;
  /**
   * How long a transaction takes in messages after its first one, in ms. Its output is invisible
   * until it commits. Default 100. Half of `transactionTimeoutMs` applies if that is less.
   */
  readonly commitIntervalMs?: number | undefined;
  /** Commits the open transaction and resolves the call. */
  readonly signal?: AbortSignal | undefined;
}

type Handler<Item, OutKey, OutValue> = (
  item: Item,
  transaction: Transaction<OutKey, OutValue>,
) => unknown;

export type TransformOptions<Key, Value, OutKey = Bytes, OutValue = Bytes> = TransformBase<
  OutKey,
  OutValue
> &
  (
    | {
        readonly eachMessage: Handler<Message<Key, Value>, OutKey, OutValue>;
        readonly eachBatch?: never;
      }
    | {
        readonly eachBatch: Handler<MessageBatch<Key, Value>, OutKey, OutValue>;
        readonly eachMessage?: never;
      }
  );

export interface ResolvedTransformOptions {
  readonly commitIntervalMs: number;
  /** Undefined for `eachMessage`. */
  readonly limits: BatchLimits | undefined;
}

const TRANSFORM_KEYS: KnownKeys<TransformOptions<unknown, unknown>> = {
  producer: true,
  eachMessage: true,
  eachBatch: true,
  commitIntervalMs: true,
  maxMessages: true,
  maxBytes: true,
  maxWaitMs: true,
  signal: true,
};

/** Throws INVALID_ARGUMENT. */
export function transformOptions<Key, Value, OutKey, OutValue>(
  options: TransformOptions<Key, Value, OutKey, OutValue>,
): ResolvedTransformOptions {
  checkCall("transform()", options, TRANSFORM_KEYS);
  const { commitIntervalMs, eachBatch, eachMessage, producer, signal } = options;
  if (!isObject(producer) || typeof producer.transaction !== "function") {
    throw invalidArgument("producer", producer, "a Producer with a transactionalId");
  }
  checkFunction("eachMessage", eachMessage ?? eachBatch);
  checkSignal(signal);
  return {
    commitIntervalMs: integerOption("commitIntervalMs", commitIntervalMs, 100, {
      min: 0,
      max: 0x7fff_ffff,
    }),
    limits: eachMessage === undefined ? batchLimits(options) : undefined,
  };
}
