/**
 * The ledger rows in which instances tell operators why a task makes no progress. Each task has one
 * key, `wait TASK`. Its value is a `WaitRow`, or false once the wait has ended.
 */
import { compareText } from "../../../core/base/text.ts";
import type { AwaitedInput } from "../../plan.ts";
import type { TaskStatus } from "../status.ts";
import type { LedgerRow } from "./ledger-entries.ts";
import { taskId } from "./task-assignor.ts";

export interface Membership {
  /** A restarted instance has a new one. A row counts only while this member has the task. */
  readonly memberId: string;
  /** Another owner may have replaced the row, so each generation writes it again. */
  readonly generationId: number;
}

export interface WaitRow extends Membership {
  /** Null while the task restores. */
  readonly waitingFor: AwaitedInput | null;
  readonly sinceMs: number;
}

export function waitKey(sources: readonly string[], partition: number): string {
  return `wait ${taskId(sources.toSorted(compareText), partition)}`;
}

/** Decides which rows to write. A wait counts once two samples show it with the same event time. */
export class WaitRows {
  #waits = new Map<string, { readonly sample: string; readonly sinceMs: number }>();
  /** As JSON. "" if a write may or may not have arrived. */
  readonly #written = new Map<string, string>();

  /** The rows that differ from the ledger's. Only a task's owner writes its row. */
  sample(tasks: readonly TaskStatus[], member: Membership, wallMs: number): LedgerRow[] {
    const earlier = this.#waits;
    this.#waits = new Map();
    const rows: LedgerRow[] = [];
    for (const { eventTimesMs, inputs, partition, state, waitingFor: awaited } of tasks) {
      const key = waitKey(
        inputs.map(({ topic }) => topic),
        partition,
      );
      let row: WaitRow | false = false;
      if (state === "restoring" || awaited !== null) {
        const waitingFor = state === "restoring" ? null : awaited;
        const sample = JSON.stringify([waitingFor, waitingFor && eventTimesMs[waitingFor.topic]]);
        const wait = earlier.get(key);
        if (wait?.sample === sample) row = { ...member, waitingFor, sinceMs: wait.sinceMs };
        this.#waits.set(key, { sample, sinceMs: row ? row.sinceMs : wallMs });
      }
      if (JSON.stringify(row) === (this.#written.get(key) ?? "false")) continue;
      this.#written.set(key, "");
      rows.push([key, row]);
    }
    return rows;
  }

  onWritten(rows: readonly LedgerRow[]): void {
    for (const [key, row] of rows) this.#written.set(key, JSON.stringify(row));
  }
}
