/**
 * Compares the records of one partition. The two sides of a compacted topic are cleaned at different
 * times, so a record that only one side has is a *suspect*. It is cleared by a later record of its key.
 * A tombstone is also cleared if the other side has no value for its key.
 */

import { SipHash } from "../../core/base/sip-hash.ts";
import type { Offset, PartitionIndex } from "../../core/model/ids.ts";
import { differingField } from "../../core/record/compare-records.ts";
import type { StoredRecord } from "../../core/record/records.ts";
import type { Codecs } from "../../ports/codecs.ts";
import { type Side, SideCursor } from "./side.ts";

export interface Difference {
  readonly offset: Offset;
  readonly reason: string;
}

export interface ComparisonOptions {
  readonly codecs: Codecs;
  readonly source: Side;
  readonly mirror: Side;
  readonly partition: PartitionIndex;
  readonly range: readonly [from: Offset, to: Offset];
  readonly isCompacted: boolean;
  /** The sides have different records after the range, as they do after a promotion. */
  readonly hasForked: boolean;
  /** This many suspects are settled before the comparison goes on. Each takes about 100 bytes. */
  readonly suspectsCountMax: number;
}

interface Suspect {
  readonly side: Side;
  readonly offset: Offset;
  readonly isTombstone: boolean;
}

/** While later records are searched, compaction may replace them with still later ones. */
const SEARCH_ROUNDS_COUNT = 3;
const HASH = new SipHash(new Uint8Array(16));

export class Comparison {
  /** Equal on both sides. */
  recordsCount = 0;
  /** Keys that only one side has, and that the other may have deleted after the fork. */
  undecidedCount = 0;
  /** Retention deleted records below this offset before they were compared. */
  deletedTo: Offset = 0;
  /** The offsets below it are done. */
  offset: Offset;
  readonly #options: ComparisonOptions;
  /** By the hash of the key. */
  readonly #suspects = new Map<number, Suspect>();

  constructor(options: ComparisonOptions) {
    this.#options = options;
    this.offset = options.range[0];
  }

  /** Returns the first difference. */
  async run(): Promise<Difference | undefined> {
    const { codecs, mirror, partition, range, source, suspectsCountMax } = this.#options;
    const left = new SideCursor(codecs, source, partition, range);
    const right = new SideCursor(codecs, mirror, partition, range);
    for (;;) {
      const original = left.record ?? (await left.load());
      const copy = right.record ?? (await right.load());
      const offset = Math.min(original?.offset ?? range[1], copy?.offset ?? range[1]);
      this.offset = offset;
      this.deletedTo = Math.max(left.deletedTo, right.deletedTo);
      if (offset === range[1] || this.#suspects.size >= suspectsCountMax) {
        const found = await this.#settle();
        if (found !== undefined || offset === range[1]) return found;
      }
      let reason: string | undefined;
      if (original?.offset !== offset) reason = this.#passSingle(mirror, right);
      else if (copy?.offset !== offset) reason = this.#passSingle(source, left);
      else reason = this.#passPair(left, right);
      if (reason !== undefined) return (await this.#settle()) ?? { offset, reason };
    }
  }

  #passPair(left: SideCursor, right: SideCursor): string | undefined {
    const record = left.record as StoredRecord;
    const field = differingField(record, right.record as StoredRecord);
    if (field !== undefined) return `the ${field} differ`;
    if (left.isAborted && !right.isAborted)
      return "the record is aborted in the source, but committed in the mirror";
    if (right.isAborted && !left.isAborted) {
      const hint = this.#options.hasForked
        ? "; a failover aborts the transactions that are open"
        : "";
      return `the record is committed in the source, but aborted in the mirror${hint}`;
    }
    if (this.#suspects.size > 0 && record.key !== null && !left.isAborted)
      this.#suspects.delete(hashOf(record.key));
    this.recordsCount++;
    left.advance();
    right.advance();
    return undefined;
  }

  #passSingle(side: Side, cursor: SideCursor): string | undefined {
    const { key, offset, value } = cursor.record as StoredRecord;
    cursor.advance();
    if (offset < this.deletedTo) return undefined;
    if (!this.#options.isCompacted) return `only the ${side.name} has the record`;
    if (key !== null && !cursor.isAborted)
      this.#suspects.set(hashOf(key), { side, offset, isTombstone: value === null });
    return undefined;
  }

  /** Returns the first suspect that compaction does not explain, and forgets all of them. */
  async #settle(): Promise<Difference | undefined> {
    const { hasForked, mirror, source } = this.#options;
    const sides = [source, mirror];
    const cleaned = new Set<Side>();
    for (const side of sides) await this.#replaceTombstones(side);
    for (const side of sides) if (await this.#clearSuperseded(side)) cleaned.add(side);
    let first: Difference | undefined;
    for (const side of sides) {
      const other = side === source ? mirror : source;
      const own = [...this.#suspects.values()].filter(
        (each) => each.side === side && each.offset >= this.deletedTo,
      );
      if (hasForked && cleaned.has(other)) {
        this.undecidedCount += own.length;
        continue;
      }
      // The side may have removed the record and its tombstone since the record was read.
      const from = own.reduce((least, { offset }) => Math.min(least, offset), this.offset);
      await this.#scan(side, [from, first?.offset ?? this.offset], (hash, { offset }) => {
        const suspect = this.#suspects.get(hash);
        if (suspect?.side !== side || suspect.offset !== offset) return true;
        first = {
          offset,
          reason: `the record is its key's last value in the ${side.name}, but the ${other.name} lacks it or has deleted the key`,
        };
        return false;
      });
    }
    this.#suspects.clear();
    return first;
  }

  /** Replaces each tombstone that `side` lacks with the value that it should have deleted there. */
  async #replaceTombstones(side: Side): Promise<void> {
    const hashes = new Set<number>();
    let to: Offset = 0;
    for (const [hash, suspect] of this.#suspects) {
      if (!suspect.isTombstone || suspect.side === side) continue;
      this.#suspects.delete(hash);
      hashes.add(hash);
      to = Math.max(to, suspect.offset);
    }
    await this.#scan(side, [this.#options.range[0], to], (hash, { offset, value }) => {
      if (!hashes.has(hash)) return true;
      if (value === null) this.#suspects.delete(hash);
      else this.#suspects.set(hash, { side, offset, isTombstone: false });
      return true;
    });
  }

  /** Searches the rest of the log. Returns whether its part after the range has been compacted. */
  async #clearSuperseded(side: Side): Promise<boolean> {
    const { partition, range } = this.#options;
    const clear = (hash: number): boolean =>
      !this.#suspects.delete(hash) || this.#suspects.size > 0;
    let [, from] = range;
    let hasGaps = false;
    if (this.#suspects.size > 0) await this.#scan(side, [this.offset, from], clear);
    for (let round = 0; round < SEARCH_ROUNDS_COUNT && this.#suspects.size > 0; round++) {
      const stable = (await side.bounds([partition]))[0]?.stable ?? from;
      if (stable <= from) break;
      if ((await this.#scan(side, [from, stable], clear)).hasGaps) hasGaps = true;
      from = stable;
    }
    return hasGaps;
  }

  /** Visits the committed records that have a key, until `visit` returns false. */
  async #scan(
    side: Side,
    range: readonly [Offset, Offset],
    visit: (hash: number, record: StoredRecord) => boolean,
  ): Promise<SideCursor> {
    const cursor = new SideCursor(this.#options.codecs, side, this.#options.partition, range);
    for (; ; cursor.advance()) {
      const record = cursor.record ?? (await cursor.load());
      if (record === undefined) return cursor;
      if (record.key !== null && !cursor.isAborted && !visit(hashOf(record.key), record))
        return cursor;
    }
  }
}

/** 53 bits, so that a long key takes no more memory than a short one. */
function hashOf(key: Uint8Array): number {
  HASH.hash(key, 0, key.length);
  return (HASH.words[0] as number) * 2 ** 21 + ((HASH.words[1] as number) >>> 11);
}
