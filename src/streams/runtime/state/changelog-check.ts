/** Checks that a changelog partition still has the committed state, before a local store gives way to it. */
import type { Clients } from "../clients.ts";
import { notedEnd, type StoreNote } from "../core/commit-notes.ts";
import { hasRecords } from "./committed-records.ts";

interface Changelog {
  readonly topic: { readonly name: string; readonly id: string };
  readonly partition: number;
  /** The notes about its store. */
  readonly notes: readonly StoreNote[];
  /** Another id is expected then, and compaction may have left no record. */
  readonly isCopied?: boolean;
}

interface Inspection {
  readonly start: number;
  /** The high watermark. */
  readonly end: number;
  readonly problem: string | undefined;
}

export async function inspectChangelog(
  clients: Clients,
  { isCopied, notes, partition, topic }: Changelog,
  signal: AbortSignal,
): Promise<Inspection> {
  const [start, [last]] = await Promise.all([
    clients.logStart(topic.name, partition, signal),
    clients.highWatermarks(topic.name, [partition], signal),
  ]);
  const end = last?.offset ?? 0;
  const found = (problem: string): Inspection => ({
    start,
    end,
    problem: `${topic.name}-${partition} ${problem}`,
  });
  if (start > 0) return found(`has lost its records before offset ${start}`);
  const ownEnd = notedEnd(notes, notes[0]?.store ?? "", topic.id);
  // A restore from a backup changes the id, and keeps the records at their offsets.
  const committedEnd = ownEnd ?? Math.max(0, ...notes.map((note) => note.end));
  if (
    ownEnd === undefined &&
    committedEnd > 0 &&
    !(isCopied && end >= committedEnd) &&
    !(await hasRecords(clients, { topic, partition, end }, signal))
  ) {
    return found("was deleted and recreated, but its store has committed state");
  }
  if (end < committedEnd)
    return found(`ends at offset ${end}, but state was committed up to offset ${committedEnd}`);
  return { start, end, problem: undefined };
}
