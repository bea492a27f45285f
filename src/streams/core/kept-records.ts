/**
 * The records that an application could not use. Each is kept in the form of a dead letter, with its
 * reason in the header `ottla.dlq.error.name`.
 */
import { KEPT_SUFFIX } from "../../core/model/streams-marks.ts";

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
/** On a kept record and on its copy: the `Origin`s, as `PARTITION@OFFSET PASS` with commas. */
export const ORIGINS_HEADER = "ottla.dlq.origins";
/** A record that is kept more often forgets its oldest copies, but never its original. */
const ORIGINS_COUNT = 20;

/** The application creates the topic for its first kept record. */
export const KEPT_TOPIC = {
  partitions: 1,
  configs: {
    "cleanup.policy": "delete",
    "retention.ms": 30 * 86_400_000,
    "retention.bytes": 2 ** 30,
  },
} as const;

export { KEPT_SUFFIX };

export function keptTopicOf(applicationId: string): string {
  return `${applicationId}${KEPT_SUFFIX}`;
}

/** Where in its topic a record was when it was kept, and in which pass. A copy that is kept again adds one. */
export interface Origin {
  readonly partition: number;
  readonly offset: number;
  readonly pass: string;
}

export function originsText(origins: readonly Origin[]): string {
  return [...origins.slice(0, 1), ...origins.slice(1).slice(1 - ORIGINS_COUNT)]
    .map(({ offset, partition, pass }) => `${partition}@${offset} ${pass}`)
    .join();
}

export function originsOf({
  headers,
}: {
  readonly headers: readonly { key: string; value: unknown }[];
}): Origin[] {
  const text = String(headers.findLast(({ key }) => key === ORIGINS_HEADER)?.value);
  return text.split(",", ORIGINS_COUNT).flatMap((each) => {
    const [, partition, offset, pass] = /^(\d{1,9})@(\d{1,16}) ([\w.-]{1,64})$/.exec(each) ?? [];
    return pass === undefined
      ? []
      : [{ partition: Number(partition), offset: Number(offset), pass }];
  });
}

/** Whether a replay has read an origin again, or has begun before it and has yet to reach it. */
export type Replayed = "read" | "pending" | "no";

/** Whether the record was sent back. */
export function isCopy({ headers }: { readonly headers: readonly { key: string }[] }): boolean {
  return headers.length > 0 && headers.some(({ key }) => key === REDRIVEN_FOR_HEADER);
}
