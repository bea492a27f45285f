/** The fate of each record, from what the producers and the consumers saw. */

export type Fate = "waiting" | "sent" | "acknowledged" | "read" | "failed" | "aborted" | "lost";

export interface Place {
  readonly partition: number;
  readonly offset: number;
}

export interface Entry {
  /** Counts from 1, and is also the record's value. */
  readonly id: number;
  readonly key: string;
  /** What the producer knows. "sent" is the end of a send with acks=0. */
  outcome: Exclude<Fate, "read" | "lost">;
  /** From the acknowledgement. */
  place?: Place;
  waitedMs?: number;
  error?: string;
  /** The offsets at which consumers read the record. A second one is a duplicate in the log. */
  readonly readAt: Set<number>;
}

export class Ledger {
  readonly entries: Entry[] = [];
  /** By partition, the offset after the highest that a consumer has read. */
  readonly #readEnds = new Map<number, number>();

  add(key: string): Entry {
    const entry: Entry = {
      id: this.entries.length + 1,
      key,
      outcome: "waiting",
      readAt: new Set(),
    };
    this.entries.push(entry);
    return entry;
  }

  onRead(id: number, { offset, partition }: Place): void {
    this.entries[id - 1]?.readAt.add(offset);
    this.#readEnds.set(partition, Math.max(offset + 1, this.#readEnds.get(partition) ?? 0));
  }

  /** An acknowledged record is lost if the consumers passed its offset without finding it. */
  fateOf({ outcome, place, readAt }: Entry): Fate {
    if (readAt.size > 0) return "read";
    const isPassed = place && place.offset < (this.#readEnds.get(place.partition) ?? 0);
    return outcome === "acknowledged" && isPassed ? "lost" : outcome;
  }

  count(...fates: readonly Fate[]): number {
    return this.entries.filter((entry) => fates.includes(this.fateOf(entry))).length;
  }
}
