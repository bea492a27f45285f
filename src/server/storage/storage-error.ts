import { AssertionError } from "../../core/base/assert.ts";
import { type ErrorCode, OttlaError, toOttlaError } from "../../core/model/errors.ts";
import type { Offset } from "../../core/model/ids.ts";

const KEPT: ReadonlySet<ErrorCode> = new Set([
  "KAFKA_STORAGE_ERROR",
  "CORRUPT_MESSAGE",
  "DISK_FULL",
  "DIRECTORY_DAMAGED",
  "DIRECTORY_LOCKED",
  "CLOSED",
]);

/**
 * Wraps a failed storage operation in an error whose code says what the disk did. Codes outside
 * `KEPT` become KAFKA_STORAGE_ERROR.
 */
export function storageError(thrown: unknown, where: string): OttlaError {
  const error = toOttlaError(thrown);
  const code = KEPT.has(error.code) ? error.code : "KAFKA_STORAGE_ERROR";
  return new OttlaError(code, `${where}: ${error.message}`, { cause: thrown });
}

/** Whether the error is unrelated to the disk, such as an offset out of range or a closed log. */
export function isRefusal(error: unknown): boolean {
  if (error instanceof AssertionError) return true;
  const { code } = toOttlaError(error);
  return code === "OFFSET_OUT_OF_RANGE" || code === "CLOSED";
}

export function outOfRange(offset: Offset, start: Offset, end: Offset): OttlaError {
  return new OttlaError(
    "OFFSET_OUT_OF_RANGE",
    `offset ${offset} is outside the log's range of ${start} to ${end}`,
  );
}
