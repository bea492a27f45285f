/**
 * The records that an application could not use. Each is kept in the form of a dead letter, with its
 * reason in the header `ottla.dlq.error.name`.
 */
import type { InputRecord } from "./time/input.ts";

export const KEPT_REASONS = ["late", "wrong-time", "null", "unmatched", "wrong-partition"] as const;
export type KeptReason = (typeof KEPT_REASONS)[number];

/** On a kept record that other steps have processed. They would process it again if it were sent back. */
export const PARTLY_PROCESSED_HEADER = "ottla.dlq.partly.processed";
/** On a record of a topic that is read as a table. It would replace a newer row if it were sent back. */
export const TABLE_ROW_HEADER = "ottla.dlq.table.row";
/** On a record in the wrong partition: the one that its source's partitioner picks. */
export const KEY_PARTITION_HEADER = "ottla.dlq.key.partition";
/** On a record that was sent back: the `applicationId` that kept it. Other applications have seen it, and skip it. */
export const REDRIVEN_FOR_HEADER = "ottla.dlq.redriven.for";
/** On a record that was sent back: its original's place in the topic, as `PARTITION@OFFSET`. */
export const REDRIVEN_FROM_HEADER = "ottla.dlq.redriven.from";

/** The application creates the topic for its first kept record. */
export const KEPT_TOPIC = {
  partitions: 1,
  configs: {
    "cleanup.policy": "delete",
    "retention.ms": 30 * 86_400_000,
    "retention.bytes": 2 ** 30,
  },
} as const;

export const KEPT_SUFFIX = "-streams.kept";

export function keptTopicOf(applicationId: string): string {
  return `${applicationId}${KEPT_SUFFIX}`;
}

/**
 * The records that an input partition held when the application last started there without a commit of
 * its own: for the first time, after a reset, or from a moved offset.
 */
export interface Backlog {
  readonly start: number;
  /** Exclusive. */
  readonly end: number;
}

export function originText({
  offset,
  partition,
}: Pick<InputRecord, "offset" | "partition">): string {
  return `${partition}@${offset}`;
}

/** Whether the backlog has both a copy and its original, which was therefore read again after the redrive. */
export function repeatsOriginal(copy: InputRecord, backlog: Backlog | undefined): boolean {
  const origin = copy.headers.findLast(({ key }) => key === REDRIVEN_FROM_HEADER)?.value;
  const [, partition, offset] = /^(\d+)@(\d+)$/.exec(String(origin)) ?? [];
  if (backlog === undefined || Number(partition) !== copy.partition) return false;
  const original = Number(offset);
  return backlog.start <= original && original < copy.offset && copy.offset < backlog.end;
}
