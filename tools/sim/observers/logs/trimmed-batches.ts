/** Recognizes the first batch of a tiered log, from which the leader removes the deleted records. */
import type { MetadataRecord } from "../../../../src/core/metadata/records.ts";
import { type Offset, partitionKey } from "../../../../src/core/model/ids.ts";
import { type Batch, hasValidCrc, lastOffset } from "../../../../src/core/record/batch.ts";
import { crc32c } from "../../../../src/simulation/world/sim-codecs.ts";
import { recordsOfBatch } from "./offsets-log.ts";

/** Whether `trimmed` has exactly the records of `whole` from `start` on. */
export function isRestOf(whole: Uint8Array, trimmed: Uint8Array, start: Offset): boolean {
  const textOf = (bytes: Uint8Array, from: Offset): string =>
    JSON.stringify(recordsOfBatch(Uint8Array.from(bytes)).filter(({ offset }) => offset >= from));
  return textOf(whole, start) === textOf(trimmed, 0);
}

export class TrimmedBatches {
  /** By partition: each start that its remote log has had. */
  readonly #starts = new Map<string, Set<Offset>>();

  onMetadata(records: readonly MetadataRecord[]): void {
    for (const record of records) {
      if (record.type !== "remote-log") continue;
      const key = partitionKey(record.topicId, record.partition);
      this.#starts.set(key, (this.#starts.get(key) ?? new Set<Offset>()).add(record.startOffset));
    }
  }

  /** Whether `served` is sound, and lacks exactly the records of `whole` below a committed start. */
  isTrimOf(key: string, whole: Uint8Array, served: Batch): boolean {
    const { header, bytes } = served;
    const inside = [...(this.#starts.get(key) ?? [])].filter(
      (start) => header.baseOffset < start && start <= lastOffset(header),
    );
    return hasValidCrc(served, crc32c) && inside.some((start) => isRestOf(whole, bytes, start));
  }
}
