/** Stores what copiers report that they cannot copy. */
import { compareText } from "../base/text.ts";
import {
  currentEntries,
  type MirrorsState,
  type UncopiedEntry,
  uncopiedKey,
} from "../model/uncopied.ts";

export const UNCOPIED_LIMITS = {
  /** Of one copier. It sums up further topics in one entry. */
  topicsCount: 100,
  entriesCount: 500,
  reasonCharacters: 500,
} as const;

export interface UncopiedChange {
  /** New and renewed entries. The controller sets `reportedMs`, and keeps an earlier `sinceMs`. */
  readonly entries: readonly UncopiedEntry[];
  /** By `uncopiedKey`. */
  readonly cleared: readonly string[];
}

export interface UncopiedRecord extends UncopiedChange {
  readonly type: "uncopied";
}

interface Image {
  readonly topics: ReadonlyMap<
    string,
    { readonly name: string; readonly mirror?: Omit<MirrorsState["mirrors"][number], "name"> }
  >;
  readonly uncopied?: readonly UncopiedEntry[];
}

export function mirrorsState({ topics, uncopied }: Image, nowMs: number): MirrorsState {
  const mirrors = [...topics.values()].flatMap(({ mirror, name }) =>
    mirror ? { name, ...mirror } : [],
  );
  return { mirrors, uncopied, nowMs };
}

/** A full list takes no new entries until some are cleared. */
export function uncopiedRecord(
  image: Image,
  change: UncopiedChange,
  nowMs: number,
): UncopiedRecord {
  const kept = byKey(currentEntries(mirrorsState(image, nowMs)));
  for (const key of change.cleared) kept.delete(key);
  const cleared = (image.uncopied ?? []).map(uncopiedKey).filter((key) => !kept.has(key));
  const entries = change.entries.flatMap((entry) => {
    const old = kept.get(uncopiedKey(entry));
    if (old === undefined && kept.size >= UNCOPIED_LIMITS.entriesCount) return [];
    kept.set(uncopiedKey(entry), old ?? entry);
    return { ...entry, sinceMs: Math.min((old ?? entry).sinceMs, nowMs), reportedMs: nowMs };
  });
  return { type: "uncopied", entries, cleared };
}

export function changeUncopied(
  old: readonly UncopiedEntry[],
  change: UncopiedChange,
): UncopiedEntry[] {
  const all = byKey(old);
  for (const key of change.cleared) all.delete(key);
  for (const entry of change.entries) all.set(uncopiedKey(entry), entry);
  return [...all].sort(([left], [right]) => compareText(left, right)).map(([, entry]) => entry);
}

function byKey(entries: readonly UncopiedEntry[]): Map<string, UncopiedEntry> {
  return new Map(entries.map((entry) => [uncopiedKey(entry), entry]));
}
