/** Notices when `ottla produce --input json` does not write a record to the partition that it names. */
import { partitionOfKey } from "../../core/base/murmur2.ts";
import type { InputRecord } from "./produce-input.ts";

const CHOICE =
  "Give --keep-partitions to keep each record's partition and order, or --no-keep-partitions to place records by key without this warning";

export interface Target {
  readonly topic: string;
  /** Infinity if it is not known. */
  readonly partitionsCount: number;
}

/** Continues a sentence about the record. Undefined if the record is sure to reach `named`. */
export function placementWarning(
  { key }: Pick<InputRecord, "key">,
  named: number,
  { partitionsCount, topic }: Target,
): string | undefined {
  const isKnown = Number.isFinite(partitionsCount);
  const isSure = isKnown && (key !== null || partitionsCount === 1);
  const own = isSure ? partitionOfKey(key ?? "", partitionsCount) : undefined;
  if (own === named) return undefined;
  const fate =
    own !== undefined
      ? `goes to partition ${own} of ${topic}`
      : key === null
        ? `has no key, so it may go to any partition of ${topic}`
        : `goes to its key's partition of ${topic}, which may be another`;
  return `is from partition ${named}, but ${fate}. Later records may move too. ${CHOICE}`;
}
