/** What a worker tells even a program without a logger, at a bounded rate. */
import type { ClusterClient } from "../cluster/cluster-client.ts";

/** The least time between two alerts of one kind. */
const INTERVAL_MS = 60_000;
const SHOWN_CHARACTERS = 1_000;

export type AlertKind = "process" | "acknowledge" | "fetch" | "stall" | "dead-letter" | "close";

export class Alerts {
  readonly #cluster: ClusterClient;
  readonly #groupId: string;
  readonly #latest = new Map<AlertKind, { readonly atMs: number; omittedCount: number }>();

  constructor(cluster: ClusterClient, groupId: string) {
    this.#cluster = cluster;
    this.#groupId = groupId;
  }

  /** Goes to the logger, or else becomes a process warning. */
  raise(kind: AlertKind, textOf: () => string): void {
    const nowMs = this.#cluster.nowMs();
    const latest = this.#latest.get(kind);
    if (latest !== undefined && nowMs < latest.atMs + INTERVAL_MS) {
      latest.omittedCount++;
      return;
    }
    this.#latest.set(kind, { atMs: nowMs, omittedCount: 0 });
    const text = textOf().slice(0, SHOWN_CHARACTERS);
    const omitted = latest?.omittedCount ? ` (and ${latest.omittedCount} more like it)` : "";
    this.#cluster.observer.alert(`queue ${this.#groupId}: ${text}${omitted}`);
  }

  /** Raises an alert in place of an `error` event that nothing receives. */
  raiseIfUnheard(kind: AlertKind, textOf: () => string): void {
    if (!this.#cluster.observer.wants("error")) this.raise(kind, textOf);
  }
}
