/** A record that this member has acquired, and the acknowledgements that are sent for it. */
import type { OttlaError } from "../../../core/model/errors.ts";
import type { BrokerId, Offset, PartitionIndex, TopicId } from "../../../core/model/ids.ts";
import type { SharePartitionAcknowledgementsMessage } from "../../cluster/messages.ts";
import { groupBy } from "./group-by.ts";

export type Outcome = "accept" | "release" | "reject";

export interface QueuePartition {
  readonly topic: string;
  readonly topicId: TopicId;
  readonly partition: PartitionIndex;
}

export interface HeldRecord {
  readonly place: QueuePartition;
  readonly offset: Offset;
  readonly deliveryCount: number;
  readonly isLastDelivery: boolean;
  /** Whether the broker keeps a release's delay. Otherwise the member keeps the lock for that long. */
  readonly keepsDelay: boolean;
  /** The broker that holds the lock. Only its stream can acknowledge the record. */
  readonly brokerId: BrokerId;
  /**
   * "waiting" has not reached the application. "delayed" is released at `limitAtMs`. "settling" has
   * an outcome that the broker has not confirmed.
   */
  state: "waiting" | "begun" | "delayed" | "settling" | "ended";
  outcome: Outcome | undefined;
  reason: string;
  /** Of a release: the delay that the broker keeps, and whether the delivery does not count. */
  delayMs: number;
  uncounted: boolean;
  expiresAtMs: number;
  /** Infinity while a renewal is in flight, and after the broker has refused one. */
  renewAtMs: number;
  /** When the record is released if it has no outcome by then. */
  limitAtMs: number;
  /** Why the record ended without a confirmed outcome. */
  error: OttlaError | undefined;
}

/** The values of `ShareAcknowledgement.Type`. */
const TYPES = { accept: 1, release: 2, reject: 3, renew: 4 } as const;

type Acknowledgement = SharePartitionAcknowledgementsMessage["ranges"][number];
type Range = { -readonly [Key in keyof Acknowledgement]: Acknowledgement[Key] };

/** Merges consecutive records with the same outcome into ranges. */
export function acknowledgementsOf(
  records: readonly HeldRecord[],
  isRenewal: boolean,
): SharePartitionAcknowledgementsMessage[] {
  return [...groupBy(records, ({ place }) => place)].map(([{ partition, topicId }, all]) => {
    const ranges: Range[] = [];
    for (const record of all.sort((left, right) => left.offset - right.offset)) {
      const { delayMs, offset, uncounted } = record;
      const type = TYPES[isRenewal ? "renew" : (record.outcome ?? "release")];
      const reason = isRenewal ? "" : record.reason;
      const last = ranges.at(-1);
      const isAlike =
        last?.type === type &&
        last.reason === reason &&
        last.delayMs === delayMs &&
        last.uncounted === uncounted;
      if (isAlike && last.lastOffset === offset - 1) last.lastOffset = offset;
      else
        ranges.push({ firstOffset: offset, lastOffset: offset, type, reason, delayMs, uncounted });
    }
    return { topicId, partition, ranges };
  });
}

export function recordName({ offset, place }: HeldRecord): string {
  return `${place.topic}-${place.partition} at offset ${offset}`;
}
