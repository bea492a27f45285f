/** Reads a directory's journal, for recovery and for the offline checks. */
import type { Offset } from "../../model/ids.ts";
import type { Ports } from "../../ports/ports.ts";
import { type Batch, lastOffset } from "../../record/batch.ts";
import type { ReplicaStates } from "../directory/replica-states.ts";
import { segmentBase } from "../segments/keys.ts";
import { decodeFrames, type JournalEntry } from "./frames.ts";

export interface FoundFile {
  readonly path: string;
  readonly number: number;
  /** The file up to the end of its last intact frame. */
  readonly intact: Uint8Array;
  /** The entries that still count: their replica exists and has not been truncated since. */
  readonly entries: readonly JournalEntry[];
}

/** Yields the files of the journal in the directory `path`, oldest first. Writes nothing. */
export async function* readJournal(
  { files, codecs }: Pick<Ports, "files" | "codecs">,
  path: string,
  states: Pick<ReplicaStates, "get">,
): AsyncGenerator<FoundFile, void, undefined> {
  const counts = ({ replica, journalId }: JournalEntry): boolean => {
    const { head } = states.get(replica);
    return head?.journalId === journalId && head.cut === null;
  };
  for (const name of await files.list(path)) {
    const number = segmentBase(name);
    const content = number === undefined ? undefined : await files.read(`${path}/${name}`);
    if (number === undefined || content === undefined) continue;
    const { entries, intactBytes } = decodeFrames(content, codecs.crc32c);
    const intact = content.subarray(0, intactBytes);
    yield { path: `${path}/${name}`, number, intact, entries: entries.filter(counts) };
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
