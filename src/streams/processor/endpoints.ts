/** The first and last steps of a task, which decode and encode records. */

import { isPromiseLike } from "../../client/arguments.ts";
import { OttlaError } from "../../core/model/errors.ts";
import type { Event } from "../core/batch.ts";
import { HeldLane } from "../core/held/held-input.ts";
import type { Operator, Steps } from "../core/operator.ts";
import type { Taken } from "../core/time/input-merge.ts";
import type { Stamp } from "../core/time/stamps.ts";
import type { OutputRecord, RecordLimit } from "../plan.ts";
import { explain, isSetupError, unreadableRepartition } from "./failures.ts";
import { binaryOf, bytesOf, TopicFormat } from "./formats.ts";
import { type GraphTopic, isTableSource, type SourceStep } from "./graph.ts";
import { internalCodec } from "./internal-codec.ts";
import type { Formats, Naming } from "./naming.ts";

/** For one UTF-16 code unit. */
const MAX_UTF8_BYTES = 3;
const STAMP_BYTES = 32;

export interface BatchInput {
  readonly taken: readonly Taken[];
  readonly signal: AbortSignal;
}

export function source(step: SourceStep, naming: Naming, input: () => BatchInput): Operator {
  const from = step.source;
  const topic = naming.topic(from);
  const formats = naming.topicFormats(from);
  const isTable = isTableSource(step);
  const allowsNull = isTable || from.isRepartition === true || from.value.isNullable === true;
  return {
    *run(batch): Steps {
      const { signal, taken } = input();
      for (let index = 0; index < taken.length; index++) {
        const { entry, lane, positionMs } = taken[index]!;
        const { record, refusal } = entry;
        if (record.topic !== topic || lane instanceof HeldLane) continue;
        const { headers, value: bytes } = record;
        const timestamp = from.isRepartition ? record.timestamp : (entry.ownMs ?? entry.timeMs);
        if (refusal !== undefined && refusal.reason !== "failed") {
          if (refusal.reason !== "redriven")
            batch.drop({ id: null, input: index, isTimed: false, timestamp }, refusal.reason);
          continue;
        }
        try {
          if (refusal !== undefined) throw refusal.error;
          const context = { topic, headers, signal };
          const id = record.key === null ? null : binaryOf(record.key);
          let key = id === null ? null : formats.key.decode(id, context);
          // One yield for each record lets a long batch pause. More would only cost time.
          if (isPromiseLike(key) || bytes === null) key = yield key;
          const value = bytes && ((yield formats.value.deserialize(bytes, context)) ?? null);
          if (value === null && !allowsNull) {
            throw invalidRecord("the value is null; use codecs.nullable() to accept that");
          }
          const payload = isTable && value !== null ? { value, data: binaryOf(bytes!) } : value;
          batch.emitInput({ input: index, positionMs }, { id, key }, payload, timestamp);
        } catch (error) {
          const cause = from.isRepartition
            ? unreadableRepartition(from.name, record, error)
            : error;
          batch.fail({ input: index, isTimed: false }, cause);
        }
      }
    },
  };
}

/** The value of each event that it emits is an `OutputRecord`. */
export function sink(
  to: GraphTopic,
  naming: Naming,
  limit: RecordLimit | undefined,
  stamp: ((event: Event) => Stamp) | undefined,
): Operator {
  const topic = naming.topic(to);
  const formats = naming.topicFormats(to);
  const isPlain = formats.value.isPlain && new TopicFormat(internalCodec(to.key), topic).isPlain;
  const readsBack = to.isRepartition === true && !isPlain;
  return {
    *run(batch, [events = []]): Steps {
      const maxTimestamp = limit?.maxTimestamp ?? Infinity;
      for (const event of events) {
        if (event.timestamp > maxTimestamp) {
          batch.drop(event, "wrong-time");
          continue;
        }
        try {
          let key: unknown = event.key === null ? null : formats.key.serialize(event.key);
          if (isPromiseLike(key) || event.value === null) key = yield key;
          const value = event.value === null ? null : yield formats.value.serialize(event.value);
          const headers = stamp && [stamp(event)];
          const record = { topic, key, value, timestamp: event.timestamp, headers } as OutputRecord;
          if (limit !== undefined && lengthOf(record) * MAX_UTF8_BYTES > limit.safeBytes) {
            yield limit.check(
              bytesOf(binaryOf(record.key ?? "") + binaryOf(record.value ?? "")),
              stamp ? STAMP_BYTES : 0,
            );
          }
          if (readsBack) yield* readBack(to.name, record, formats);
          batch.emit(event, record);
        } catch (error) {
          batch.fail(event, error);
        }
      }
    },
  };
}

/** An unreadable record stops the reader of a `keyBy`, so it must fail before it is written. */
function* readBack(keyBy: string, { key, value }: OutputRecord, formats: Formats): Steps {
  try {
    if (key !== null) yield formats.key.decode(binaryOf(key));
    if (value !== null) yield formats.value.decode(binaryOf(value));
  } catch (error) {
    throw isSetupError(error) ? error : explain(`keyBy "${keyBy}" could not read it back`, error);
  }
}

export function lengthOf({ key, value }: OutputRecord): number {
  return (key?.length ?? 0) + (value?.length ?? 0);
}

function invalidRecord(message: string): OttlaError {
  return new OttlaError("INVALID_RECORD", message);
}
