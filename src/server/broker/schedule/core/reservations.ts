/**
 * Deduplication ids. A pending record carries its `Reservation`, so one write stores both. Its claim
 * passes the reservation on to an empty record in the topic's *expiry lane*, which is due when the
 * reservation ends and is then deleted instead of delivered.
 */
import { NONE } from "../../../../core/model/ids.ts";
import {
  type Change,
  idOfKey,
  laneName,
  laneTarget,
  pack,
  recordKey,
  type Timing,
} from "./records.ts";

/** What a claim must append together with the tombstone of the record `key`. */
export function keptAfterClaim(key: string, { lane, reservation }: Timing): Change[] {
  if (reservation === undefined) return [];
  const expiryLane = laneName({ ...laneTarget(lane), partition: NONE });
  const kept: Timing = { lane: expiryLane, dueMs: reservation.untilMs, reservation };
  // No client can name the empty topic, so none can cancel this record.
  return [[recordKey("", idOfKey(key)), pack(kept)]];
}
