/**
 * Deduplication ids. A pending record carries its `Reservation`, so one write stores both. Its claim
 * passes the reservations on to empty records in the topic's *expiry lane*. Each is due when its
 * reservations have ended, and is then deleted instead of delivered.
 */
import { NONE } from "../model/ids.ts";
import { SHARED_EXPIRY_METADATA_VERSION } from "../model/metadata-version.ts";
import type { PendingRecord } from "./records.ts";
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

/** The reservations of a claim that end in the same second share a record. */
const SHARED_MS = 1_000;

export const holderKey = (lane: string, id: string): string =>
  `u${lane.slice(0, lane.indexOf(" "))} ${id}`;
export const isExpiryLane = (lane: string): boolean => laneTarget(lane).partition < 0;

/** What the record adds to the count of its lane. */
export const countOf = ({ reservations }: Timing): number => reservations?.length ?? 1;

export function holderOf(lane: string, { due, serial, token, untilMs }: Reservation): Holder {
  return { lane, untilMs, serial, token, due };
}

/** `holder` must be of the same topic as the record. `nowMs` is the earliest that it can be. */
export function verdictOf(wanted: Reservation, holder: Holder | undefined, nowMs: number): Verdict {
  if (holder === undefined) return "original";
  if (holder.token !== undefined && holder.token === wanted.token) return "retry";
  if (holder.untilMs <= nowMs) return "original";
  const own = fingerprintOf(wanted.token);
  const stored = fingerprintOf(holder.token);
  return own !== undefined && stored !== undefined && own !== stored ? "conflict" : "duplicate";
}

function fingerprintOf(token = ""): string | undefined {
  const at = token.indexOf("\n");
  return at < 0 ? undefined : token.slice(at);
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
 * The id's holder after the step. A record may outlast its reservation, as with a long delay, and
 * must then leave the id's next holder alone.
 */
export function holderAfter(
  current: Holder | undefined,
  { holder, serial }: HolderStep,
): Holder | undefined {
  return current === undefined || current.serial <= serial ? holder : current;
}

/** What a claim must append together with the tombstones of its records, which are of one lane. */
export function keptAfterClaim(
  records: readonly PendingRecord[],
  metadataVersion: number,
): Change[] {
  const isShared = metadataVersion >= SHARED_EXPIRY_METADATA_VERSION;
  const groups = new Map<number, { first: PendingRecord; reservations: Reservation[] }>();
  for (const record of records) {
    const { reservation } = record.timing;
    if (reservation === undefined) continue;
    const name = isShared ? Math.floor(reservation.untilMs / SHARED_MS) : groups.size;
    const group = groups.get(name);
    if (group === undefined) groups.set(name, { first: record, reservations: [reservation] });
    else group.reservations.push(reservation);
  }
  return Array.from(groups.values(), ({ first: { key, timing }, reservations }) => {
    const lane = laneName({ ...laneTarget(timing.lane), partition: NONE });
    const dueMs = Math.max(...reservations.map(({ untilMs }) => untilMs));
    const kept: Timing = isShared
      ? { lane, dueMs, reservations }
      : { lane, dueMs, reservation: reservations[0] };
    // No client can name the empty topic, so none can cancel this record.
    return [recordKey("", idOfKey(key)), pack(kept)];
  });
}
