/** Tells from one partition's keys whether murmur2 or CRC-32 has placed them. */
import { crc32 } from "node:zlib";
import { murmur2, partitionOfKey } from "../../core/base/murmur2.ts";

export const PARTITIONERS = {
  murmur2: partitionOfKey,
  crc32: (key: Uint8Array, count: number): number => crc32(key) % count,
};

export type KnownPartitioner = keyof typeof PARTITIONERS;

/** More keys than this add nothing, unless neither partitioner explains them. */
const SAMPLE_KEYS = 1_000;
/** A larger share of keys that neither explains shows a custom partitioner. */
const MAX_UNEXPLAINED_SHARE = 0.05;
/** How likely a custom partitioner may be to have placed the same keys. */
const MAX_CHANCE = 1e-4;

export class PartitionerEvidence {
  /** It does not pass from one to the other, because the state is where the first has put it. */
  partitioner: KnownPartitioner | undefined;
  readonly #partition: number;
  readonly #count: number;
  /** Hashes stand for the keys, which saves an allocation for each record. */
  readonly #seen = new Set<number>();
  readonly #explained = { murmur2: 0, crc32: 0, either: 0 };

  /** `count` is the topic's number of partitions, at least 2. */
  constructor(partition: number, count: number) {
    this.#partition = partition;
    this.#count = count;
  }

  /** From then on, only a key that `partitioner` does not explain can change anything. */
  get isFull(): boolean {
    return this.#seen.size >= SAMPLE_KEYS;
  }

  explains(partitioner: KnownPartitioner, key: Uint8Array): boolean {
    return PARTITIONERS[partitioner](key, this.#count) === this.#partition;
  }

  add(key: Uint8Array): void {
    if (this.isFull && this.partitioner === undefined) return;
    const hash = murmur2(key) >> 1;
    if (this.#seen.has(hash)) return;
    const [byMurmur2, byCrc32] = [this.explains("murmur2", key), this.explains("crc32", key)];
    if (this.isFull && (byMurmur2 || byCrc32)) return;
    const keys = this.#seen.add(hash).size;
    const explained = this.#explained;
    explained.murmur2 += Number(byMurmur2);
    explained.crc32 += Number(byCrc32);
    explained.either += Number(byMurmur2 || byCrc32);
    if (keys - explained.either > keys * MAX_UNEXPLAINED_SHARE) this.partitioner = undefined;
    else this.partitioner ??= this.#proven(keys);
  }

  /** The one that explains more keys, if it or the two together explain too many for chance. */
  #proven(keys: number): KnownPartitioner | undefined {
    const explained = this.#explained;
    const best = explained.crc32 > explained.murmur2 ? "crc32" : "murmur2";
    const chance = Math.min(
      chanceOf(explained[best], keys, 1 / this.#count),
      chanceOf(explained.either, keys, 1 - (1 - 1 / this.#count) ** 2),
    );
    return chance <= MAX_CHANCE ? best : undefined;
  }
}

/** Chernoff's bound on the chance of at least `hits` in `tries`, if each hits with the chance `each`. */
function chanceOf(hits: number, tries: number, each: number): number {
  const share = hits / tries;
  if (share <= each) return 1;
  return (each / share) ** hits * ((1 - each) / (1 - share)) ** (tries - hits);
}
