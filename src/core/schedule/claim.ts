/** Turns due records into the target's batch, and into the changes that end them in the log. */

import { assert } from "../base/assert.ts";
import type { TopicConfig } from "../config/topic-config.ts";
import type { OttlaError } from "../model/errors.ts";
import { BatchBuilder } from "../record/records.ts";
import { receiptsOfClaim } from "./receipts.ts";
import type { PendingRecord } from "./records.ts";
import {
  appendDelivery,
  type Change,
  decodeContent,
  deliveredBytes,
  idOfKey,
  keyOfContent,
  pack,
} from "./records.ts";
import { targetRefusal } from "./request.ts";
import { keptAfterClaim } from "./reservations.ts";
import { sharedLane } from "./routing.ts";

export interface ClaimOptions {
  readonly nowMs: number;
  readonly metadataVersion: number;
  readonly calendar: { next(cron: string, timeZone: string, afterMs: number): number | undefined };
}

export interface ClaimDraft {
  /** A tombstone or the next occurrence of each record. They must be appended with the claim. */
  readonly changes: readonly Change[];
  /** The records of the target's batch, and their due times. */
  readonly body: Uint8Array;
  readonly dueTimes: readonly number[];
}

/** Why the target's settings no longer allow the record. */
export function refusalOfPending(
  { content, key }: PendingRecord,
  topic: string,
  config: Pick<TopicConfig, "cleanupPolicy" | "maxMessageBytes">,
): OttlaError | undefined {
  const sizeBytes = deliveredBytes(content, idOfKey(key));
  return targetRefusal(topic, config, { hasKey: keyOfContent(content) !== null, sizeBytes });
}

export function draftClaim(records: readonly PendingRecord[], options: ClaimOptions): ClaimDraft {
  const builder = new BatchBuilder(
    records.reduce((sum, { content }) => sum + content.length + 64, 64),
  );
  const changes: Change[] = [];
  const dueTimes: number[] = [];
  for (const record of records) {
    assert(record.dueMs <= options.nowMs, "no record is claimed before it is due");
    appendDelivery(builder, decodeContent(record.content), idOfKey(record.key), record.dueMs);
    dueTimes.push(record.dueMs);
    changes.push([record.key, nextOccurrence(record, options)]);
    changes.push(...receiptsOfClaim(record.key, record.timing, options.nowMs));
  }
  changes.push(...keptAfterClaim(records, options.metadataVersion));
  return { changes, body: builder.section(), dueTimes };
}

/** Counted from now, so times that were missed during an outage fire once. */
function nextOccurrence(
  { content, timing }: PendingRecord,
  { calendar, nowMs }: ClaimOptions,
): Uint8Array | null {
  const { cron, timeZone = "UTC" } = timing;
  const dueMs = cron === undefined ? undefined : calendar.next(cron, timeZone, nowMs);
  if (dueMs === undefined) return null;
  return pack({ ...timing, lane: sharedLane(timing.lane), dueMs, ranMs: nowMs }, content);
}
