/**
 * Searches the sparse time indexes of a broker's segments. The entries lie between the batches in a
 * segment's database, and each holds the largest timestamp up to its batch.
 *
 * The entries that a search has read narrow the next one. As in `read-ahead.ts`, nothing needs
 * invalidation, because the entries of a `Segment` never change.
 */

import { Lru } from "../../../../core/base/lru.ts";
import type { Offset } from "../../../../core/model/ids.ts";
import type { KeyRange, KeyValueStore } from "../../../../ports/key-value-store.ts";
import { batchKey, isTimeKey, keyOffset, readTimeValue } from "../../segments/keys.ts";
import { type Segment, TIME_INDEX_INTERVAL_BYTES } from "../../segments/segment.ts";

/** LevelDB's adapter gets this many entries with its first call. */
const PROBE_ENTRIES_COUNT = 32;
const PROBE_BYTES = 4 * TIME_INDEX_INTERVAL_BYTES;
/** Uneven timestamps can mislead every estimate, so later probes halve the range. */
const ESTIMATES_COUNT = 5;
/** For all logs of a broker, about 4 MiB. The least recently searched segment loses its entries first. */
const KNOWN_COUNT = 65_536;
/** The `Segment` that the entries keep alive counts as so many of them. */
const SEGMENT_WEIGHT = 16;
/** A segment with more forgets every second entry. */
const SEGMENT_SHARE = 1 / 16;

export interface TimeIndexEntry {
  readonly offset: Offset;
  readonly maxTimestamp: number;
}

interface KnownEntry extends TimeIndexEntry {
  /** The index has no other entry from this offset up to this entry. */
  readonly from: Offset;
}

export class TimeIndexes {
  readonly #limitCount: number;
  /** In offset order. */
  readonly #known = new Lru<Segment, KnownEntry[]>();

  constructor(limitCount: number = KNOWN_COUNT) {
    this.#limitCount = limitCount;
  }

  /**
   * An offset below which the segment has no batch with this timestamp or a later one. Each probe goes
   * where the nearest entries suggest, if records arrived evenly between them. `probe` calls
   * `entriesFrom` on the segment's database.
   */
  async offsetBefore(
    segment: Segment,
    timestamp: number,
    probe: (from: Offset) => Promise<readonly TimeIndexEntry[]>,
  ): Promise<Offset> {
    const { baseOffset, endOffset, maxTimestamp, sizeBytes } = segment;
    const intervalCount = ((endOffset - baseOffset) * TIME_INDEX_INTERVAL_BYTES) / sizeBytes;
    const known = this.#known.get(segment) ?? [];
    const at = firstIndex(known, (entry) => entry.maxTimestamp >= timestamp);
    let before: TimeIndexEntry | undefined = known[at - 1];
    let after: TimeIndexEntry = known[at] ?? { offset: endOffset, maxTimestamp };
    /** No entry from here on is below the timestamp. */
    let high = known[at]?.from ?? endOffset;
    /** The offsets that the last probe covered. The next one is centered on its target. */
    let spanCount = 1;
    for (let probesCount = 0; ; probesCount++) {
      const low = before === undefined ? baseOffset : before.offset + 1;
      if (!(high - low > intervalCount)) return low;
      const target =
        before !== undefined && probesCount < ESTIMATES_COUNT
          ? estimate(before, after, timestamp)
          : (low + high) / 2;
      const from = Math.max(low, Math.floor(Math.min(target - spanCount / 2, high - spanCount)));
      const entries = await probe(from);
      this.#remember(segment, from, entries);
      const below = entries.findLast((entry) => entry.maxTimestamp < timestamp);
      const reached = entries.find((entry) => entry.maxTimestamp >= timestamp);
      if (below === undefined) high = from;
      else if (reached !== undefined) return below.offset + 1;
      before = below ?? before;
      after = reached ?? after;
      spanCount = Math.max(1, (entries.at(-1)?.offset ?? endOffset) - from);
    }
  }

  #remember(segment: Segment, probedFrom: Offset, entries: readonly TimeIndexEntry[]): void {
    let known = this.#known.peek(segment) ?? [];
    let from = probedFrom;
    for (const { offset, maxTimestamp } of entries) {
      const at = firstIndex(known, (entry) => entry.offset >= offset);
      const same = known[at]?.offset === offset ? known[at] : undefined;
      const entry = { offset, maxTimestamp, from: Math.min(from, same?.from ?? from) };
      known.splice(at, same === undefined ? 0 : 1, entry);
      from = offset + 1;
    }
    if (known.length > SEGMENT_SHARE * this.#limitCount) known = known.filter((_, at) => at % 2);
    this.#known.set(segment, known, known.length + SEGMENT_WEIGHT);
    this.#known.trim(this.#limitCount);
  }
}

/** The next entries from the batch that holds `from` on: at least one, unless none follows. */
export function entriesFrom(store: KeyValueStore, from: Offset): Promise<TimeIndexEntry[]> {
  return firstEntries(store, { gte: batchKey(from) });
}

/** The last entry of a batch that ends below `upTo`. */
export async function lastEntry(
  store: KeyValueStore,
  upTo: Offset,
): Promise<TimeIndexEntry | undefined> {
  return (await firstEntries(store, { lt: batchKey(upTo), reverse: true }))[0];
}

function estimate(before: TimeIndexEntry, after: TimeIndexEntry, timestamp: number): number {
  const share = (timestamp - before.maxTimestamp) / (after.maxTimestamp - before.maxTimestamp);
  return before.offset + share * (after.offset - before.offset);
}

/** The index of the first item that passes a test which all later items pass too, or the length. */
function firstIndex<Item>(items: readonly Item[], passes: (item: Item) => boolean): number {
  let [low, high] = [0, items.length];
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (passes(items[middle] as Item)) high = middle;
    else low = middle + 1;
  }
  return low;
}

async function firstEntries(store: KeyValueStore, range: KeyRange): Promise<TimeIndexEntry[]> {
  const iterator = store.iterate(range);
  try {
    for (let count = PROBE_ENTRIES_COUNT; ; count *= 2) {
      const entries = await iterator.next(count, PROBE_BYTES, { omitsLarge: true });
      const times = entries.filter(({ key }) => isTimeKey(key));
      if (times.length === 0 && entries.length > 0) continue;
      return times.map(({ key, value }) => ({
        offset: keyOffset(key),
        maxTimestamp: readTimeValue(value),
      }));
    }
  } finally {
    await iterator.close();
  }
}
