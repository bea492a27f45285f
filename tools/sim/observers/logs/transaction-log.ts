/** What lies in the logs of the transaction coordinators, record by record. */
import {
  BATCH_HEADER_BYTES,
  compressionOf,
  readBatchHeader,
} from "../../../../src/core/record/batch.ts";
import { decodeRecords } from "../../../../src/core/record/records.ts";
import { decodeKey, decodeValue } from "../../../../src/core/transaction/records.ts";
import type { Transaction } from "../../../../src/core/transaction/transaction.ts";
import { decompressed } from "../../../../src/simulation/world/sim-codecs.ts";
import type { ObservedBatch } from "./observed-batch.ts";

export interface TransactionRecord {
  readonly transactionalId: string;
  /** Undefined for a tombstone. */
  readonly value: Transaction | undefined;
}

const OPENED_BYTES_MAX = 64 * 1024 * 1024;

export function transactionRecords({ bytes }: ObservedBatch): readonly TransactionRecord[] {
  const header = readBatchHeader(bytes);
  const stored = bytes.subarray(BATCH_HEADER_BYTES);
  const section = decompressed(compressionOf(header) ?? "none", stored, OPENED_BYTES_MAX);
  return [...decodeRecords(header, section)].flatMap(({ key, value }) => {
    const transactionalId = key === null ? undefined : decodeKey(key);
    if (transactionalId === undefined) return [];
    return [{ transactionalId, value: value === null ? undefined : decodeValue(value) }];
  });
}
