/**
 * Wraps a producer's sends and a consumer's handlers. The wrapping happens once, so a client without
 * tracing does no extra work per record. Arguments of the wrong type pass through unchanged, and the
 * client rejects them with its own errors.
 */

import { isObject } from "../../core/base/is-object.ts";
import { invalidArgument, isPromiseLike } from "../arguments.ts";
import { placeOf, type TracedMessage, type Tracing } from "./tracing.ts";

type Fields = Readonly<Record<string, unknown>>;

interface Place {
  readonly topic: string;
  readonly partition: number;
  readonly offset: number;
}

interface Sender {
  send(record: unknown, options?: unknown): Promise<Place>;
  sendBatch(topic: string, records: unknown, options?: unknown): Promise<readonly Place[]>;
}

/** Returns a copy with some fields replaced. A class instance's getters and methods stay readable. */
function withFields(source: Fields, fields: object): Fields {
  const copy = { ...source, ...fields };
  let prototype: object | null = Object.getPrototypeOf(source);
  while (prototype !== null && prototype !== Object.prototype) {
    for (const name of Object.getOwnPropertyNames(prototype)) {
      if (!(name in copy)) Object.defineProperty(copy, name, { get: () => source[name] });
    }
    prototype = Object.getPrototypeOf(prototype);
  }
  return copy;
}

/** Adds headers without changing the caller's. Forwarded trace headers are replaced. */
function mergeHeaders(given: unknown, added: Readonly<Record<string, string>>): unknown {
  if (given === undefined || given === null) return added;
  if (typeof given !== "object" || ArrayBuffer.isView(given) || isPromiseLike(given)) return given;
  if (!(Symbol.iterator in given)) return { ...given, ...added };
  const kept = [...(given as Iterable<{ readonly key?: string } | null>)].filter(
    (header) => !Object.hasOwn(added, Array.isArray(header) ? header[0] : header?.key),
  );
  return [...kept, ...Object.entries(added)];
}

function withHeaders(record: unknown, added: Readonly<Record<string, string>>): unknown {
  if (!isObject(record) || Object.keys(added).length === 0) return record;
  const { headers } = record;
  return withFields(record, { headers: mergeHeaders(headers, added) });
}

/** Makes `send` and `sendBatch` of this producer run in spans, if tracing is on. */
export function traceSends(producer: Sender, tracing: Tracing | undefined): void {
  if (tracing === undefined) return;
  const send = producer.send.bind(producer);
  const sendBatch = producer.sendBatch.bind(producer);
  producer.send = (record, options) => {
    const { topic } = isObject(record) ? record : { topic: undefined };
    if (typeof topic !== "string") return send(record, options);
    return tracing.send(topic, (headers) => send(withHeaders(record, headers), options), placeOf);
  };
  producer.sendBatch = (topic, records, options) => {
    if (typeof topic !== "string" || !Array.isArray(records))
      return sendBatch(topic, records, options);
    return tracing.send(
      topic,
      (headers) =>
        sendBatch(
          topic,
          records.map((record) => withHeaders(record, headers)),
          options,
        ),
      ({ length }) => ({ "messaging.batch.message_count": length }),
    );
  };
}

/** Returns `run` options whose handler runs in spans, if tracing is on. */
export function traceHandlers<Options>(options: Options, tracing: Tracing | undefined): Options {
  if (tracing === undefined || !isObject(options)) return options;
  const { eachBatch, eachMessage } = options as Fields;
  const traced: { eachMessage?: unknown; eachBatch?: unknown } = {};
  if (typeof eachMessage === "function") {
    traced.eachMessage = (message: TracedMessage) =>
      tracing.process(message, () => eachMessage(message));
  }
  if (typeof eachBatch === "function") {
    traced.eachBatch = (batch: Parameters<Tracing["processBatch"]>[0]) =>
      tracing.processBatch(batch, () => eachBatch(batch));
  }
  return withFields(options, traced) as Options;
}

/** Calls `handler`, in the message's consumer span if tracing is on. */
export async function traceMessage<Result>(
  tracing: Tracing | undefined,
  message: TracedMessage,
  handler: () => Result,
): Promise<Awaited<Result>> {
  if (!Array.isArray(message?.headers))
    throw invalidArgument("message", message, "a consumed message");
  if (typeof handler !== "function") throw invalidArgument("handler", handler, "a function");
  return await (tracing === undefined ? handler() : tracing.process(message, handler));
}
