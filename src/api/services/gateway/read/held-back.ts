/** Finds the records that open transactions hold back from a read, for the gateway and for `ottla consume`. */
import { keyOf } from "../../../../client/admin/log-offsets.ts";
import { oldestOpen } from "../../../../client/admin/open-transactions.ts";
import type {
  Admin,
  CallOptions,
  IsolationLevel,
  TopicPartition,
} from "../../../../client/index.ts";
import type { HeldBack } from "../../../../core/record/search-notes.ts";

/** A coordinator that is down must not stall a read for the sake of a name. */
const NAMING_MS = 1_000;

/** Call it before the read looks up its end, so that a commit in between hides no record. */
export async function findHeldBack(
  admin: Admin,
  partitions: readonly TopicPartition[],
  call: CallOptions,
): Promise<readonly HeldBack[]> {
  return await withHolders(admin, await heldRanges(admin, partitions, call));
}

/** For a reader that waits for records. Most transactions are short, so only one that two checks see counts. */
export class HeldBackWatch {
  #seen: ReadonlySet<string> = new Set();
  #reported = "";

  /** Returns undefined if the same transactions hold records back as at the last result. */
  async check(
    admin: Admin,
    partitions: readonly TopicPartition[],
    call: CallOptions,
  ): Promise<readonly HeldBack[] | undefined> {
    const nameOf = (each: HeldBack): string => `${keyOf(each)}@${each.fromOffset}`;
    const ranges = await heldRanges(admin, partitions, call);
    const lasting = ranges.filter((each) => this.#seen.has(nameOf(each)));
    this.#seen = new Set(ranges.map(nameOf));
    const names = lasting.map(nameOf).join();
    if (names === this.#reported) return undefined;
    this.#reported = names;
    return await withHolders(admin, lasting);
  }
}

async function heldRanges(
  admin: Admin,
  partitions: readonly TopicPartition[],
  call: CallOptions,
): Promise<readonly HeldBack[]> {
  if (partitions.length === 0) return [];
  const queries = partitions.map(({ partition, topic }) => {
    return { topic, partition, offset: "end" as const };
  });
  const ends = async (isolationLevel: IsolationLevel) =>
    (await admin.listOffsets(queries, { ...call, isolationLevel })).map(({ offset }) => offset);
  const watermarks = await ends("read_uncommitted");
  return rangesBetween(partitions, await ends("read_committed"), watermarks);
}

/** Look up the high watermarks first. Otherwise a write between the two lookups would count as held back. */
export function rangesBetween(
  partitions: readonly TopicPartition[],
  stableEnds: readonly number[],
  watermarks: readonly number[],
): readonly HeldBack[] {
  return partitions.flatMap(({ partition, topic }, index) => {
    const [fromOffset = 0, toOffset = 0] = [stableEnds[index], watermarks[index]];
    if (fromOffset >= toOffset) return [];
    return [{ topic, partition, fromOffset, toOffset, producerId: null, transactionalId: null }];
  });
}

export async function withHolders(
  admin: Admin,
  ranges: readonly HeldBack[],
): Promise<readonly HeldBack[]> {
  if (ranges.length === 0) return ranges;
  const partitions = ranges.map(({ partition, topic }) => ({ topic, partition }));
  const open = await oldestOpen(admin, partitions, NAMING_MS).catch(() => undefined);
  return ranges.map((range) => {
    const holder = open?.get(keyOf(range));
    if (holder?.startOffset !== range.fromOffset) return range;
    return { ...range, producerId: holder.producerId, transactionalId: holder.transactionalId };
  });
}
