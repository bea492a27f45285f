/**
 * Reads a directory's journal, for recovery and for the offline checks.
 *
 * A frame is written only after the one before it was synced, and a failed write ends its file. Bad
 * bytes at the end of a file may therefore be a torn write that was never acknowledged, but bad bytes
 * before an intact frame were durable. Reading continues at that frame, and a replica that has a
 * later entry shows by a gap whether it lost one. For the other replicas, see `mayHaveLostTail`.
 */
import { concatBytes } from "../../../core/base/bytes.ts";
import type { Offset } from "../../../core/model/ids.ts";
import { type Batch, lastOffset } from "../../../core/record/batch.ts";
import type { Crc32c } from "../../../ports/codecs.ts";
import type { Ports } from "../../../ports/ports.ts";
import type { DurableMark } from "../directory/durable-marks.ts";
import type { ReplicaStates } from "../directory/replica-states.ts";
import { parseFileName } from "./file-names.ts";
import { decodeFrames, entriesOf, findFrame, type JournalEntry } from "./frames.ts";

export interface FoundFile {
  readonly path: string;
  readonly number: number;
  /** The file's intact frames. */
  readonly intact: Uint8Array;
  /** The entries that still count: their replica exists and has not been truncated since. */
  readonly entries: readonly JournalEntry[];
  /** The size of the bad bytes that intact frames follow. */
  readonly damagedBytes: number;
  /** The whole file, if it has entries that do not count but are not known to be void either. */
  readonly unaccounted: Uint8Array | undefined;
}

export interface KnownReplicas {
  readonly states: Pick<ReplicaStates, "get" | "replicas" | "isWhole">;
  readonly marks: { get(replica: string): DurableMark | undefined; readonly areUnknown?: boolean };
}

export class JournalReader {
  /**
   * The replicas whose last entry may have been in a damaged frame, and whose durable mark may be too
   * old to show that. Complete once all files are read.
   */
  readonly mayHaveLostTail = new Set<string>();
  /** By replica: the end of its last entry, if the states cannot tell whether that entry counts. */
  readonly unaccountedEnds = new Map<string, Offset>();
  readonly #files: Ports["files"];
  readonly #crc32c: Crc32c;
  readonly #known: KnownReplicas;
  /** By replica: its latest batch so far. */
  readonly #lastOffsets = new Map<string, Offset>();

  constructor({ files, codecs }: Pick<Ports, "files" | "codecs">, known: KnownReplicas) {
    this.#files = files;
    this.#crc32c = codecs.crc32c;
    this.#known = known;
  }

  /** Yields the files of the journal in the directory `path`, oldest first. Writes nothing. */
  async *read(path: string): AsyncGenerator<FoundFile, void, undefined> {
    for (const name of await this.#files.list(path)) {
      const { number, generation = 0 } = parseFileName(name) ?? {};
      const content = number === undefined ? undefined : await this.#files.read(`${path}/${name}`);
      if (number === undefined || content === undefined) continue;
      yield { path: `${path}/${name}`, number, ...this.#decode(content, generation) };
    }
  }

  /**
   * Whether the replica's mark shows that the entry was synced. A mark without an epoch is one that
   * its replica has yet to reach again.
   */
  isMarkedDurable({ replica, batch }: JournalEntry): boolean {
    const mark = this.#known.marks.get(replica);
    return mark !== undefined && mark.epoch >= 0 && mark.end > lastOffset(batch.header);
  }

  #decode(content: Uint8Array, generation: number): Omit<FoundFile, "path" | "number"> {
    const parts: Uint8Array[] = [];
    const entries: JournalEntry[] = [];
    let damagedBytes = 0;
    let unaccounted: Uint8Array | undefined;
    for (let rest = content; ;) {
      const decoded = decodeFrames(rest, this.#crc32c, generation);
      for (const entry of decoded.entries) {
        if (this.#isNew(entry)) {
          entries.push(entry);
          this.#note(entry);
        } else if (this.#isUnaccounted(entry)) {
          unaccounted = content;
          this.unaccountedEnds.set(entry.replica, lastOffset(entry.batch.header) + 1);
        }
      }
      parts.push(rest.subarray(0, decoded.intactBytes));
      rest = rest.subarray(decoded.intactBytes);
      const next = findFrame(rest, this.#crc32c, generation, (first) => this.#isNew(first));
      if (next === undefined) break;
      for (const replica of this.#replicasIn(rest.subarray(0, next), generation))
        this.mayHaveLostTail.add(replica);
      damagedBytes += next;
      rest = rest.subarray(next);
    }
    const intact = parts.length === 1 ? (parts[0] as Uint8Array) : concatBytes(parts);
    return { intact, entries, damagedBytes, unaccounted };
  }

  /** A stale frame, or one inside a record's value, has no such entry and proves nothing. */
  #isNew(entry: JournalEntry): boolean {
    const last = this.#lastOffsets.get(entry.replica) ?? -1;
    return this.#idOf(entry.replica) === entry.journalId && entry.batch.header.baseOffset > last;
  }

  /** Only a head that is whole can void an entry. A deletion removes the mark before the head. */
  #isUnaccounted({ replica, journalId }: JournalEntry): boolean {
    const { states, marks } = this.#known;
    const { head, damaged } = states.get(replica);
    if (head === undefined && !damaged)
      return marks.areUnknown === true || (marks.get(replica)?.end ?? 0) > 0;
    return damaged || (!states.isWhole && head?.journalId !== journalId);
  }

  #idOf(replica: string): number | undefined {
    const { head } = this.#known.states.get(replica);
    return head?.cut === null ? head.journalId : undefined;
  }

  #note(entry: JournalEntry): void {
    const { replica, batch } = entry;
    this.#lastOffsets.set(replica, lastOffset(batch.header));
    this.unaccountedEnds.delete(replica);
    if (this.mayHaveLostTail.size === 0) return;
    this.mayHaveLostTail.delete(replica);
    // All marks are written at once. If one covers this entry, all cover the frames before it.
    if (this.isMarkedDurable(entry)) this.mayHaveLostTail.clear();
  }

  /** The replicas that may have had an entry in these damaged bytes. */
  #replicasIn(damaged: Uint8Array, generation: number): readonly string[] {
    const entries = entriesOf(damaged, generation) ?? [];
    // The journal id is random, so a match shows that the key is undamaged.
    const isLegible = entries.every(({ replica, journalId }) => this.#idOf(replica) === journalId);
    if (entries.length > 0 && isLegible) return entries.map(({ replica }) => replica);
    return this.#known.states.replicas().filter((replica) => this.#idOf(replica) !== undefined);
  }
}

export interface Continuation<Entry> {
  readonly entries: readonly Entry[];
  /** The log end with these entries. */
  readonly end: Offset;
  /** The journal has later batches, which a gap separates from these. */
  readonly hasGap: boolean;
}

/** Finds the entries that continue a replica's segments, which end at `storedEnd`. */
export function continuation<Entry extends { readonly batch: Batch }>(
  journaled: readonly Entry[],
  storedEnd: Offset,
): Continuation<Entry> {
  const entries: Entry[] = [];
  let end = storedEnd;
  for (const entry of journaled) {
    const { header } = entry.batch;
    if (lastOffset(header) < storedEnd) continue;
    if (header.baseOffset !== end) return { entries, end, hasGap: true };
    entries.push(entry);
    end = lastOffset(header) + 1;
  }
  return { entries, end, hasGap: false };
}
