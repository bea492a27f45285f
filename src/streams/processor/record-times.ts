/** Finds the event time of an input topic's records, which the merge needs before any step runs. */

import { describeValue } from "../../client/arguments.ts";
import { OttlaError } from "../../core/model/errors.ts";
import type { Steps } from "../core/operator.ts";
import { type Entry, type InputRecord, NO_TIME } from "../core/time/input.ts";
import { binaryOf } from "./formats.ts";
import type { SourceTime } from "./graph.ts";
import type { Formats } from "./naming.ts";
import type { TimeSlice } from "./time-slice.ts";

export function* timedEntries(
  records: readonly InputRecord[],
  { maxAheadMs = Infinity, timestamp: extract }: SourceTime,
  formats: Formats,
  wallMs: number,
  slice?: TimeSlice,
): Steps<Entry[]> {
  const entries: Entry[] = [];
  for (const record of records) {
    if (slice?.admits(record) === false) break;
    let isAhead = false;
    try {
      let timeMs: unknown = record.timestamp;
      if (extract !== undefined) {
        const { headers, timestamp, topic } = record;
        const context = { topic, headers, signal: slice?.signal };
        const key = record.key && (yield formats.key.decode(binaryOf(record.key), context));
        const value = record.value && (yield formats.value.deserialize(record.value, context));
        timeMs = extract(value ?? null, { key, timestamp });
      }
      if (typeof timeMs !== "number" || timeMs < 0 || !Number.isSafeInteger(timeMs)) {
        const message = `the timestamp is ${describeValue(timeMs)}; expected 0 to 2^53 - 1, in whole ms`;
        throw new OttlaError("INVALID_RECORD", message);
      }
      // A backlog is judged as of the time at which it was written.
      const nowMs = extract && record.timestamp > 0 ? Math.min(wallMs, record.timestamp) : wallMs;
      isAhead = timeMs > nowMs + maxAheadMs;
      if (isAhead) {
        const message = `the timestamp ${timeMs} is ${timeMs - nowMs} ms ahead of the clock, and maxAheadMs is ${maxAheadMs}`;
        throw new OttlaError("INVALID_RECORD", message);
      }
      entries.push({ record, timeMs });
    } catch (error) {
      entries.push({ record, timeMs: NO_TIME, refusal: { error, isAhead } });
    }
  }
  return entries;
}
