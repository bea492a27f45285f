/** What the applications of a mirror run were told, and the check of the last primary against it. */
import type { TopicPartition } from "../../../src/client/index.ts";
import type { Offset } from "../../../src/core/model/ids.ts";

export interface Write {
  /** Unique. The record carries it in a header, because a tombstone has no value. */
  readonly id: string;
  readonly key: string;
  readonly isTombstone: boolean;
  /** As `contentOf` gives it. */
  readonly content: string;
  readonly transaction?: { readonly producer: string; readonly index: number } | undefined;
  acknowledged?: { readonly offset: Offset; readonly atMs: number };
  /** Only a failover makes a write `lost`. */
  outcome: "unknown" | "committed" | "aborted" | "lost";
}

export interface PartitionContents {
  readonly startOffset: Offset;
  /** The contents of the committed records, in order. */
  readonly read: ReadonlyMap<Offset, string>;
  /** By group. */
  readonly positions: ReadonlyMap<string, Offset>;
}

export type Violation = readonly [invariant: string, detail: string];

interface Commit {
  /** Undefined: the group has no position. */
  readonly offset: Offset | undefined;
  isAcknowledged: boolean;
}

const KEPT = "M1 acknowledged records keep their offsets";
const ONLY_COMMITTED = "M2 only committed records are read";
const COMPLETE = "M3 a failover loses only what it reports";
const POSITIONS = "M4 groups keep their positions";

/**
 * For a run whose failovers continued from cuts. A lost record has replaced no other, and a transaction
 * of which one record is read has committed. The ledgers then ask for all its records.
 */
export function requireWholeTransactions(
  contents: ReadonlyMap<PartitionLedger, PartitionContents>,
): void {
  const read = new Set([...contents.values()].flatMap((one) => [...one.read.values()]));
  const writes = [...contents.keys()].flatMap((ledger) => ledger.writes);
  const transactionsWith = (has: (write: Write) => boolean) =>
    new Set(writes.filter(has).flatMap(({ transaction }) => transaction ?? []));
  const lost = transactionsWith(({ outcome }) => outcome === "lost");
  const committed = transactionsWith(({ content }) => read.has(content));
  for (const write of writes) {
    const { outcome, transaction } = write;
    if (outcome === "lost" || lost.has(transaction!)) write.outcome = "aborted";
    else if (outcome === "unknown" && committed.has(transaction!)) write.outcome = "committed";
  }
}

export class PartitionLedger {
  readonly place: TopicPartition;
  readonly isCompacted: boolean;
  readonly writes: Write[] = [];
  /** The highest offset of any DeleteRecords request. */
  deletedBelow: Offset = 0;
  readonly #commits = new Map<string, Commit[]>();

  constructor(place: TopicPartition, isCompacted: boolean) {
    this.place = place;
    this.isCompacted = isCompacted;
  }

  /** One past the last acknowledged record. */
  get endOffset(): Offset {
    const last = this.writes.findLast((one) => one.acknowledged && one.outcome !== "lost");
    return (last?.acknowledged?.offset ?? -1) + 1;
  }

  beginCommit(group: string, offset: Offset): Commit {
    const earlier = this.#commits.get(group) ?? [{ offset: undefined, isAcknowledged: true }];
    const commit = { offset, isAcknowledged: false };
    this.#commits.set(group, [...earlier, commit]);
    return commit;
  }

  /** The command said that the copy ends at `endOffset`, and lacks no write from before `completeMs`. */
  failOver(endOffset: Offset, completeMs: number): Violation[] {
    const violations: Violation[] = [];
    const lastIndexes = new Map<string, number>();
    for (const write of this.writes.toReversed()) {
      const { acknowledged, id, outcome, transaction } = write;
      if (acknowledged === undefined || outcome === "lost") continue;
      const { atMs, offset } = acknowledged;
      if (offset >= endOffset) {
        write.outcome = "lost";
        const detail = `${id} was acknowledged at offset ${offset} at ${atMs} ms; the copy ends at ${endOffset}, and is called complete up to ${completeMs} ms`;
        if (atMs < completeMs) violations.push([COMPLETE, detail]);
      } else if (transaction !== undefined) {
        // Only a later transaction of the producer proves that this one's marker was copied.
        const { index, producer } = transaction;
        if (!lastIndexes.has(producer)) lastIndexes.set(producer, index);
        if (outcome === "committed" && lastIndexes.get(producer) === index)
          write.outcome = "unknown";
      }
    }
    for (const [group, commits] of this.#commits) {
      const capped = commits.map(({ offset }) => offset && Math.min(offset, endOffset));
      this.#commits.set(
        group,
        capped.map((offset) => ({ offset, isAcknowledged: false })),
      );
    }
    return violations;
  }

  *check({ positions, read, startOffset }: PartitionContents): Generator<Violation> {
    if (startOffset > this.deletedBelow)
      yield [KEPT, `the log starts at ${startOffset}, but was deleted below ${this.deletedBelow}`];
    const byContent = new Map(this.writes.map((write) => [write.content, write]));
    const found = new Map<Write, Offset>();
    for (const [offset, content] of read) {
      const write = byContent.get(content);
      if (write === undefined || found.has(write) || ["aborted", "lost"].includes(write.outcome)) {
        const why = write && (found.has(write) ? "read before" : write.outcome);
        yield [ONLY_COMMITTED, `offset ${offset} has ${content}, which was ${why ?? "never sent"}`];
      } else found.set(write, offset);
    }
    for (const write of this.writes) {
      const { acknowledged, id, outcome } = write;
      if (acknowledged === undefined || found.get(write) === acknowledged.offset) continue;
      const { offset } = acknowledged;
      if (found.has(write))
        yield [KEPT, `${id} moved from offset ${offset} to ${found.get(write)}`];
      else if (
        outcome === "committed" &&
        offset >= startOffset &&
        !this.#mayBeCompacted(write, found)
      )
        yield [KEPT, `${id} of key ${write.key} is missing at offset ${offset}`];
    }
    yield* this.#checkPositions(positions);
  }

  /** A commit without an answer may take effect at any later time. */
  *#checkPositions(positions: PartitionContents["positions"]): Generator<Violation> {
    for (const [group, commits] of this.#commits) {
      const last = commits.findLast(({ isAcknowledged }) => isAcknowledged);
      const allowed = commits
        .filter((one) => one === last || !one.isAcknowledged)
        .map(({ offset }) => offset);
      if (!allowed.includes(positions.get(group)))
        yield [
          POSITIONS,
          `${group} is at ${positions.get(group)}, not at ${allowed.map(String).join(" or ")}`,
        ];
    }
  }

  #mayBeCompacted(write: Write, found: ReadonlyMap<Write, Offset>): boolean {
    if (!this.isCompacted) return false;
    const ofKey = this.writes.filter(
      ({ key, outcome }) => key === write.key && outcome !== "aborted",
    );
    const later = ofKey.filter(
      (one) =>
        (found.get(one) ?? one.acknowledged?.offset ?? Infinity) >= write.acknowledged!.offset,
    );
    // The source may have replaced it with a record that a failover then lost.
    if (later.some((one) => found.has(one) || one.outcome !== "committed")) return true;
    return later.some(({ isTombstone }) => isTombstone) && !ofKey.some((one) => found.has(one));
  }
}
