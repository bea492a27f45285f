/** Compares two records that have the same offset. */
import { equalBytes } from "../base/bytes.ts";
import type { StoredRecord } from "./records.ts";

/** Undefined if the records are equal. */
export function differingField(left: StoredRecord, right: StoredRecord): string | undefined {
  if (!isSame(left.key, right.key)) return "keys";
  if (!isSame(left.value, right.value)) return "values";
  if (left.timestamp !== right.timestamp) return "timestamps";
  const hasSameHeaders =
    left.headers.length === right.headers.length &&
    left.headers.every(
      ({ key, value }, at) =>
        key === right.headers[at]?.key && isSame(value, right.headers[at].value),
    );
  return hasSameHeaders ? undefined : "headers";
}

function isSame(left: Uint8Array | null, right: Uint8Array | null): boolean {
  return left === null || right === null ? left === right : equalBytes(left, right);
}
