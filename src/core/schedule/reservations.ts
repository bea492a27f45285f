/**
 * Deduplication ids. A pending record carries its `Reservation`, so one write stores both. Its claim
 * passes the reservation on to an empty record in the topic's *expiry lane*, which is due when the
 * reservation ends and is then deleted instead of delivered.
 */
import { NONE } from "../model/ids.ts";
import {
  type Change,
  idOfKey,
  laneName,
  laneTarget,
  pack,
  type Reservation,
  recordKey,
  type Timing,
} from "./records.ts";

/** The index's entry for an id: its newest reservation, and the lane of the record that has it. */
export interface Holder extends Omit<Reservation, "id"> {
  readonly lane: string;
}

/** A record has entered the index with a reservation, or has left it (no `holder`). */
export interface HolderStep {
  readonly key: string;
  readonly serial: number;
  readonly holder?: Holder;
}

/** `retry`: the holder is an earlier attempt of the same send. `conflict`: a duplicate with another fingerprint. */
export type Verdict = "original" | "duplicate" | "conflict" | "retry";

export const holderKey = (lane: string, id: string): string =>
  `u${lane.slice(0, lane.indexOf(" "))} ${id}`;
export const isExpiryLane = (lane: string): boolean => laneTarget(lane).partition < 0;

export function holderOf(lane: string, { due, serial, token, untilMs }: Reservation): Holder {
  return { lane, untilMs, serial, token, due };
}

/** `holder` must be of the same topic as the record. `nowMs` is the earliest that it can be. */
export function verdictOf(wanted: Reservation, holder: Holder | undefined, nowMs: number): Verdict {
  if (holder === undefined) return "original";
  if (holder.token !== undefined && holder.token === wanted.token) return "retry";
  if (holder.untilMs <= nowMs) return "original";
  const [own, stored] = [wanted, holder].map(({ token }) => token?.match(/\n.*/s)?.[0]);
  return own !== undefined && stored !== undefined && own !== stored ? "conflict" : "duplicate";
}

/**
 * A batch keeps its number of records, so a tombstone takes the place of one that is not stored. A
 * duplicate's has a key of its own, which compaction keeps for the answer to a retried batch.
 */
export function placeholder(key: string, verdict: Exclude<Verdict, "original">): Change {
  if (verdict === "retry") return ["v", null];
  return [`${verdict === "conflict" ? "v " : "v"}${idOfKey(key)}`, null];
}

export const isPlaceholderKey = (key: string): boolean => key.startsWith("v");
export const isDuplicateKey = (key: string): boolean => isPlaceholderKey(key) && key.length > 1;
export const isConflictKey = (key: string): boolean => key.startsWith("v ");

/**
 * Returns the holders that the steps change. A record may outlast its reservation, as with a long
 * delay, and must then leave the id's next holder alone.
 */
export function changedHolders(
  steps: readonly HolderStep[],
  stored: ReadonlyMap<string, Holder>,
): Map<string, Holder | undefined> {
  const changed = new Map<string, Holder | undefined>();
  for (const { holder, key, serial } of steps) {
    const current = changed.has(key) ? changed.get(key) : stored.get(key);
    if (current === undefined || current.serial <= serial) changed.set(key, holder);
  }
  return changed;
}

/** What a claim must append together with the tombstone of the record `key`. */
export function keptAfterClaim(key: string, { lane, reservation }: Timing): Change[] {
  if (reservation === undefined) return [];
  const expiryLane = laneName({ ...laneTarget(lane), partition: NONE });
  const kept: Timing = { lane: expiryLane, dueMs: reservation.untilMs, reservation };
  // No client can name the empty topic, so none can cancel this record.
  return [[recordKey("", idOfKey(key)), pack(kept)]];
}
