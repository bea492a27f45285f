/** All that a cluster should be copying and is not. The commands, the APIs and the metrics share this view. */
import { type Mark, mirrorStatus, STALE_MS } from "./mirror-status.ts";

export interface Uncopied {
  /** Such as "topic", "group", "ACL" or "schema". */
  readonly kind: string;
  /** Empty if it concerns several of this kind, which the reason then names. */
  readonly name: string;
  readonly sourceClusterId: string;
  readonly reason: string;
  /** For how long it has not been copied. */
  readonly ageMs: number;
}

/** What a copier has reported. Times are on the controller's wall clock. */
export interface UncopiedEntry extends Omit<Uncopied, "ageMs"> {
  readonly sinceMs: number;
  readonly reportedMs: number;
  /** One of that copier's mirrors, or empty. A copier that selects it takes over the entry. */
  readonly copierTopic: string;
}

export interface MirrorsState {
  readonly mirrors: readonly (Mark & { readonly name: string })[];
  readonly uncopied?: readonly UncopiedEntry[] | undefined;
  readonly nowMs: number;
  readonly isClockUnconfirmed?: boolean | undefined;
}

export function uncopiedKey({ kind, name, sourceClusterId }: Omit<Uncopied, "ageMs">): string {
  return JSON.stringify([kind, name, sourceClusterId]);
}

/** An entry outlives its copier for as long as the cluster has a mirror of that source. */
export function currentEntries({ mirrors, nowMs, uncopied = [] }: MirrorsState): UncopiedEntry[] {
  const followed = mirrors.filter(({ state }) => state !== "promoted");
  const sources = new Set(followed.map(({ source }) => source?.clusterId));
  return uncopied.filter(
    ({ reportedMs, sourceClusterId }) =>
      sources.has(sourceClusterId) || nowMs - reportedMs <= STALE_MS,
  );
}

/** The entries, and the stopped and stale mirrors. The oldest comes first. */
export function listUncopied(
  state: MirrorsState,
  entries: readonly UncopiedEntry[] = currentEntries(state),
): Uncopied[] {
  const found = new Map<string, Uncopied>();
  const add = (entry: Omit<Uncopied, "ageMs">, sinceMs: number): void => {
    const { kind, name, reason, sourceClusterId } = entry;
    const key = uncopiedKey(entry);
    const ageMs = Math.max(found.get(key)?.ageMs ?? 0, Math.round(state.nowMs - sinceMs));
    found.set(key, { kind, name, sourceClusterId, reason, ageMs });
  };
  for (const entry of entries) add(entry, entry.sinceMs);
  for (const mark of state.mirrors) {
    const { problem, sourceClusterId, stale, stopReason } = mirrorStatus(mark, state.nowMs);
    if (sourceClusterId === null || !(stale || mark.state === "stopped")) continue;
    const cause = state.isClockUnconfirmed ? "the controller's clock is unconfirmed" : problem;
    const reason = stale
      ? `the mirror is stale: ${cause ?? "the copier is behind"}`
      : `the mirror has stopped: ${stopReason}`;
    add(
      { kind: "topic", name: mark.name, sourceClusterId, reason },
      mark.caughtUpMs ?? mark.sinceMs,
    );
  }
  return [...found.values()].sort((left, right) => right.ageMs - left.ageMs);
}

/** Such as "topic orders" or "groups". */
export function subjectOf({ kind, name }: Pick<Uncopied, "kind" | "name">): string {
  return name === "" ? `${kind}s` : `${kind} ${name}`;
}
