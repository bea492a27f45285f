/** How far a source has come, and whether a slot and a database can continue from there. */
import { type Begin, printLsn } from "./pgoutput.ts";

export interface Position {
  /** The database cluster's system identifier. */
  readonly system: string;
  /** All commits before it are in the topics. Null while the slot is being created. */
  readonly lsn: number | null;
  /** The newest transaction that had changes. */
  readonly last: LastTransaction | null;
}

export interface LastTransaction extends Pick<Begin, "lsn" | "timeUs"> {
  /** How many of its changes are in the topics, if not all. */
  readonly changesCount?: number;
}

export interface Server {
  readonly system: string;
  readonly walLsn: number;
  readonly slot: Slot | undefined;
}

export interface Slot {
  readonly confirmedLsn: number;
  readonly isActive: boolean;
  readonly isLost: boolean;
  readonly isOfDatabase: boolean;
  /** Of WAL. */
  readonly heldBytes: number | null;
}

export const OTHER_HISTORY =
  "the database no longer has the last transaction that the connector has written, as after a restore or a failover";

/**
 * Why changes would be missed, or undefined. The connector confirms only what it has stored, so a slot
 * that is ahead of the position has been read by someone else, or the topics have gone back.
 */
export function whyNotContinue(
  position: Position | undefined,
  { slot, system, walLsn }: Server,
): string | undefined {
  if (slot?.isOfDatabase === false) return "the slot belongs to another database of this server";
  if (position === undefined)
    return (
      slot && "the slot exists, but this cluster has no position for it; another cluster may use it"
    );
  if (position.system !== system)
    return `the server's system identifier is ${system}, but the connector has read ${position.system}`;
  if (slot?.isLost)
    return "PostgreSQL has invalidated the slot, as it does beyond max_slot_wal_keep_size";
  if (position.lsn === null) return undefined;
  if (slot === undefined) return "the slot is gone, as after a drop, a restore or a failover";
  if (slot.confirmedLsn > position.lsn)
    return `the slot is at ${printLsn(slot.confirmedLsn)}, but the topics have the changes only up to ${printLsn(position.lsn)}`;
  return walLsn < position.lsn ? OTHER_HISTORY : undefined;
}

/**
 * PostgreSQL repeats what it has not seen confirmed. The repeats must end with exactly the connector's
 * last transaction. An LSN alone cannot show that, because a restored database uses its LSNs again.
 */
export class Repeats {
  #awaited: LastTransaction | undefined;

  constructor({ last }: Position, confirmedLsn: number) {
    this.#awaited = last !== null && confirmedLsn <= last.lsn ? last : undefined;
  }

  /** How many of the transaction's changes are in the topics. Undefined if the history is another. */
  writtenCount({ lsn, timeUs }: Begin): number | undefined {
    const awaited = this.#awaited;
    if (awaited === undefined) return 0;
    if (lsn < awaited.lsn) return Number.POSITIVE_INFINITY;
    if (lsn > awaited.lsn || timeUs !== awaited.timeUs) return undefined;
    this.#awaited = undefined;
    return awaited.changesCount ?? Number.POSITIVE_INFINITY;
  }

  /** Whether the server may have sent all commits before `lsn`. */
  allows(lsn: number): boolean {
    return this.#awaited === undefined || lsn <= this.#awaited.lsn;
  }
}
