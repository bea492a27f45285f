/** Why a read may lack records. The gateway, the command and the console share these facts and their sentences. */

/** Records that a read of committed records cannot reach yet, because an open transaction precedes them. */
export interface HeldBack {
  readonly topic: string;
  readonly partition: number;
  /** The first offset of the transaction. */
  readonly fromOffset: number;
  /** The high watermark. */
  readonly toOffset: number;
  /** Null if the leader did not name the producer in time. */
  readonly producerId: number | null;
  /** Null also if the caller may not describe the id. */
  readonly transactionalId: string | null;
}

/** Records of which a search could not tell whether they match. The other fields describe the first. */
export interface Unchecked {
  readonly count: number;
  readonly partition: number;
  readonly offset: number;
  readonly reason: string;
}

const SHOWN_COUNT = 3;

export function addUnchecked(earlier: Unchecked | null, later: Unchecked | null): Unchecked | null {
  if (earlier === null || later === null) return earlier ?? later;
  return { ...earlier, count: earlier.count + later.count };
}

export function describeUnchecked({ count, offset, partition, reason }: Unchecked): string {
  const records = count === 1 ? "1 record" : `${count.toLocaleString("en")} records`;
  return `The search could not check ${records}, and left ${count === 1 ? "it" : "them"} out. At offset ${offset} of partition ${partition}: ${reason}`;
}

export function describeHeldBack(held: readonly HeldBack[]): string {
  const parts = held.slice(0, SHOWN_COUNT).map((each) => {
    const { fromOffset, partition, toOffset, topic } = each;
    return `${topic}-${partition} from offset ${fromOffset} to at least ${toOffset - 1}, by ${holderOf(each)}`;
  });
  if (held.length > SHOWN_COUNT) parts.push(`and ${held.length - SHOWN_COUNT} more`);
  return `Records are held back until an open transaction ends: ${parts.join("; ")}.`;
}

function holderOf({ producerId, transactionalId }: HeldBack): string {
  if (transactionalId !== null) return `transactional id ${JSON.stringify(transactionalId)}`;
  return producerId === null ? "an unknown producer" : `producer ${producerId}`;
}
