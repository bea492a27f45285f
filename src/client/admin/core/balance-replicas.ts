/**
 * Chooses the replicas that move. Counts are evened out with the fewest moves, and those moves are
 * chosen by size to even out the bytes too. More data moves only for brokers whose bytes are still
 * far from the mean.
 */
import type { Draft, DraftBroker, DraftPartition } from "../../../core/placement/draft.ts";
import { largestFirst } from "../../../core/placement/move-replicas.ts";
import { SizeIndex } from "./size-index.ts";

/** A broker's bytes may differ from the mean by this share, or by `SLACK_BYTES` if that is more. */
const TOLERANCE = 0.1;
const SLACK_BYTES = 1024 * 1024;

/** Ends because each step lowers the variance of the counts, or keeps it and lowers the bytes'. */
export function balanceReplicas(draft: Draft): void {
  for (let changed = true; changed;) {
    changed = false;
    for (const step of [evenCounts, evenBytes]) {
      const pass = new Pass(draft);
      while (step(pass)) changed = true;
    }
  }
}

/** Moves one replica from the fullest broker to the emptiest one that can take it. */
function evenCounts(pass: Pass): boolean {
  const { meanBytes, meanCount } = pass;
  const ascending = pass.brokers.sort(
    (left, right) => left.partitions.size - right.partitions.size || left.bytes - right.bytes,
  );
  for (const to of ascending) {
    for (let index = ascending.length - 1; index >= 0; index--) {
      const from = ascending[index] as DraftBroker;
      if (from.partitions.size - to.partitions.size < 2) break;
      // The size at which the remaining moves would bring either broker to the mean.
      const wanted = Math.min(
        (meanBytes - to.bytes) / Math.max(1, meanCount - to.partitions.size),
        (from.bytes - meanBytes) / Math.max(1, from.partitions.size - meanCount),
      );
      const partition = pass.nearest(from, to, wanted);
      if (partition === undefined) continue;
      pass.draft.move(partition, from.id, to);
      return true;
    }
  }
  return false;
}

function evenBytes(pass: Pass): boolean {
  const slack = Math.max(SLACK_BYTES, pass.meanBytes * TOLERANCE);
  const ascending = pass.brokers.sort((left, right) => left.bytes - right.bytes);
  for (const light of ascending) {
    for (let index = ascending.length - 1; index >= 0; index--) {
      const heavy = ascending[index] as DraftBroker;
      const off = Math.max(heavy.bytes - pass.meanBytes, pass.meanBytes - light.bytes);
      if (off <= slack || heavy.bytes - light.bytes <= slack) break;
      if (exchange(pass, heavy, light)) return true;
    }
  }
  return false;
}

/** Moves a large replica to `light`, and a small one back if the counts require it. */
function exchange(pass: Pass, heavy: DraftBroker, light: DraftBroker): boolean {
  const gap = heavy.bytes - light.bytes;
  const isSwap = heavy.partitions.size <= light.partitions.size;
  const small = isSwap ? pass.nearest(light, heavy, 0) : undefined;
  if (isSwap && small === undefined) return false;
  const backBytes = small?.source.sizeBytes ?? 0;
  const large = pass.nearest(heavy, light, backBytes + gap / 2);
  if (large === undefined) return false;
  const shifted = large.source.sizeBytes - backBytes;
  const narrowed = gap - Math.abs(gap - 2 * shifted);
  // Copying is worthwhile only if it narrows the gap by half of the bytes copied.
  if (narrowed <= 0 || 2 * narrowed < large.source.sizeBytes + backBytes) return false;
  pass.draft.move(large, heavy.id, light);
  if (small !== undefined) pass.draft.move(small, light.id, heavy);
  return true;
}

/** Caches the replicas that can move between two brokers. A later pass sees those it misses. */
class Pass {
  readonly draft: Draft;
  readonly brokers: DraftBroker[];
  readonly meanBytes: number;
  readonly meanCount: number;
  readonly #sources = new Map<DraftBroker, Source>();

  constructor(draft: Draft) {
    this.draft = draft;
    this.brokers = [...draft.brokers];
    const mean = (of: (broker: DraftBroker) => number): number =>
      this.brokers.reduce((sum, broker) => sum + of(broker), 0) / this.brokers.length;
    this.meanBytes = mean(({ bytes }) => bytes);
    this.meanCount = mean(({ partitions }) => partitions.size);
  }

  /** The movable replica whose size is nearest to `bytes`. */
  nearest(from: DraftBroker, to: DraftBroker, bytes: number): DraftPartition | undefined {
    const source = this.#sources.get(from) ?? sourceOf(from);
    this.#sources.set(from, source);
    const index = source.indexes.get(to) ?? new SizeIndex(source.sizes);
    source.indexes.set(to, index);
    for (let at = index.nearest(bytes); at !== undefined; at = index.nearest(bytes)) {
      const partition = source.partitions[at] as DraftPartition;
      if (this.draft.canMove(partition, from, to)) return partition;
      index.remove(at);
    }
    return undefined;
  }
}

interface Source {
  readonly partitions: readonly DraftPartition[];
  readonly sizes: Float64Array;
  /** For each receiving broker, the replicas that have not been ruled out. */
  readonly indexes: Map<DraftBroker, SizeIndex>;
}

function sourceOf(broker: DraftBroker): Source {
  const partitions = [...broker.partitions].sort(largestFirst);
  const sizes = new Float64Array(partitions.map(({ source }) => source.sizeBytes));
  return { partitions, sizes, indexes: new Map() };
}
