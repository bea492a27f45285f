/**
 * A record with an id and a fixed time is one run, however often an application creates it. Its claim
 * leaves a *receipt*: an empty record in an expiry lane, whose key has the topic, the time and the id.
 */
import { SCHEDULE_LIMITS } from "../model/schedules.ts";
import { type Change, laneName, laneTarget, pack, recordKey, type Timing } from "./records.ts";

/** Keeps receipts out of the count of deduplication ids, whose lane has the partition -1. */
const RECEIPTS_PARTITION = -2;
/** A record may be claimed while its batch waits, or by a leader whose clock is ahead. */
const SOON_MS = 60_000;
const PREFIX = recordKey("", "=");

export const receiptKey = (key: string, { dueMs }: Timing): string => `${PREFIX}${dueMs} ${key}`;
export const isReceiptKey = (key: string): boolean => key.startsWith(PREFIX);

/** A lookup waits for the index, so a record that is due much later needs none. */
export function mayHaveReceipt({ dueMs, once }: Timing, nowMs: number): boolean {
  return once === true && dueMs <= nowMs + SOON_MS;
}

/** What a claim must append together with the tombstone of the record `key`. */
export function receiptsOfClaim(key: string, timing: Timing, nowMs: number): Change[] {
  return timing.once ? [receipt(key, timing, nowMs + SCHEDULE_LIMITS.rememberedMs)] : [];
}

/** Takes the place of a repeated record. It lasts longer, because every later boot will repeat it too. */
export function renewedReceipt(key: string, timing: Timing, nowMs: number): Change {
  return receipt(key, timing, nowMs + SCHEDULE_LIMITS.rememberedAgainMs);
}

function receipt(key: string, timing: Timing, untilMs: number): Change {
  const lane = laneName({ ...laneTarget(timing.lane), partition: RECEIPTS_PARTITION });
  return [receiptKey(key, timing), pack({ lane, dueMs: Math.ceil(untilMs) } satisfies Timing)];
}
