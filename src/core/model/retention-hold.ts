import type { Offset } from "./ids.ts";

/** How much longer than the default retention an unread record stays. */
export const UNREAD_HOLD_MS: number = 30 * 86_400_000;

/** A queue for which brokers keep a topic's unfinished records beyond its retention. */
export interface RetentionHold {
  readonly topic: string;
  /** Null for queues whose coordinator does not answer. They may need any topic. */
  readonly groupId: string | null;
  /** How much longer than `retention.ms` the records stay, unless the hold is unlimited. */
  readonly holdMs: number;
  /** Nobody has set a retention, so the records stay until the queue has finished them. */
  readonly isUnlimited: boolean;
  /** By partition, the offset from which records are held. */
  readonly startOffsets: readonly Offset[];
}
