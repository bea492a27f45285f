/** Tells the errors of a record from those of the setup, and says what they are about. */

import { inspect } from "node:util";
import { type ErrorCode, OttlaError, toOttlaError } from "../../core/model/errors.ts";
import type { Culprit, Event } from "../core/batch.ts";
import type { Binary } from "../core/rows.ts";
import type { Taken } from "../core/time/input-merge.ts";
import { standardJson } from "../json-values.ts";
import type { InputRecord } from "../plan.ts";
import { binaryOf, bytesOf } from "./formats.ts";
import type { Step } from "./graph.ts";

const SHOWN_KEY_CHARACTERS = 100;
const SETUP_ERRORS: readonly ErrorCode[] = [
  "SCHEMA_REGISTRY_UNAVAILABLE",
  "SCHEMA_REGISTRY_REFUSED",
  "SUBJECT_AUTHORIZATION_FAILED",
  "INCOMPATIBLE_SCHEMA",
  "MISSING_PACKAGE",
];

/** It says nothing about the record. Every record would follow it to the dead-letter topic. */
export function isSetupError(error: unknown): boolean {
  return error instanceof UnreadableState || SETUP_ERRORS.includes(toOttlaError(error).code);
}

class UnreadableState extends OttlaError {}

/** The deployment is to blame for a stored row that its codec refuses, unless the registry has failed. */
export function unreadableState(store: string, part: string, id: Binary, cause: unknown): unknown {
  if (isSetupError(cause)) return cause;
  const message = `the store "${store}" cannot read the ${part} ${keyName(id)}: ${toOttlaError(cause).message}; deploy a codec that also reads the stored form, or reset the application`;
  return new UnreadableState("INVALID_RECORD", message, { cause, field: "topology" });
}

/** As `unreadableState`, for a record that the application has written to the topic of a `keyBy`. */
export function unreadableRepartition(keyBy: string, record: InputRecord, cause: unknown): unknown {
  if (isSetupError(cause)) return cause;
  const message = `keyBy "${keyBy}" cannot read ${recordName(record)}, which the application wrote: ${toOttlaError(cause).message}; deploy a codec that also reads the stored form, or reset the application`;
  return new UnreadableState("INVALID_RECORD", message, { cause, field: "topology" });
}

export function explain(context: string, cause: unknown): OttlaError {
  return new OttlaError("INVALID_RECORD", `${context}: ${toOttlaError(cause).message}`, { cause });
}

/** The record that an event came from, unless it is timed. */
export function recordOf(
  { cause, input, record }: Pick<Event, "input" | "record"> & Partial<Pick<Event, "cause">>,
  taken: readonly Taken[],
): InputRecord {
  return record ?? (cause ? recordOf(cause, taken) : taken[input]!.entry.record);
}

export function recordName({ key, offset, partition, topic }: InputRecord): string {
  if (topic === "") return `a closed window or a timer of the key ${keyName(binaryOf(key ?? ""))}`;
  return `the record at offset ${offset} of ${topic}-${partition}`;
}

export function timedName({ id, timestamp }: Culprit, { label, sink, store }: Step): string {
  const name = (store ?? sink)?.name;
  const key = typeof id === "string" ? ` of the key ${keyName(id)}` : "";
  const time = timestamp === undefined ? "" : ` with the timestamp ${timestamp}`;
  return `a result of a closed window or a timer${key}${time}, in the step ${label}${name === undefined ? "" : ` "${name}"`}`;
}

/** Stands for a timer or a timed result in a dead letter. It names no topic, so that no replay can take it for input. */
export function timedRecord(
  { data, id, timestamp = -1, value }: Culprit,
  partition: number,
): InputRecord {
  return {
    topic: "",
    partition,
    offset: -1,
    timestamp,
    key: typeof id === "string" ? bytesOf(id) : null,
    value: data === undefined ? readable(value) : bytesOf(data),
    headers: [],
  };
}

/** A value between two steps has no codec, and may be one that JSON cannot represent. */
function readable(value: unknown): Buffer | null {
  if (value === undefined || value === null) return null;
  try {
    return Buffer.from(standardJson(value));
  } catch {
    return Buffer.from(
      inspect(value, { depth: null, maxArrayLength: null, maxStringLength: null }),
    );
  }
}

/** A key that is not UTF-8 is shown in hexadecimal. */
export function keyName(id: Binary): string {
  const text = bytesOf(id).toString();
  const name = binaryOf(text) === id ? JSON.stringify(text) : `0x${bytesOf(id).toString("hex")}`;
  return name.length > SHOWN_KEY_CHARACTERS ? `${name.slice(0, SHOWN_KEY_CHARACTERS)}...` : name;
}

/** The default of `ProcessorOptions.alert`. */
export function warnProcess(code: string, _fields: object, message: string): void {
  process.emitWarning(message, { type: "OttlaWarning", code });
}
