/**
 * Decides whether a task may process a redriven copy. It may not if the application has started over since
 * the record was kept, because it may then have read the original again. A reset deletes the kept topic,
 * and after a move of its offsets a task notes that topic's end.
 */
import type { KeptPlace } from "../core/kept-records.ts";
import { notedOffset } from "./core/commit-notes.ts";
import type { Committed } from "./core/continuity.ts";
import { ledgerRows } from "./core/ledger-entries.ts";
import type { RecordKeeper } from "./record-keeper.ts";
import { Ledger } from "./state/ledger.ts";
import type { StateParts } from "./state/task-state.ts";

type Parts = Pick<StateParts, "clients" | "topics"> & { readonly keeper: RecordKeeper };

export class CopyCheck {
  readonly #parts: Parts;
  /** For each input, the kept topic's end when its offset was last moved. */
  readonly #moves = new Map<string, KeptPlace>();

  constructor(parts: Parts) {
    this.#parts = parts;
  }

  /** Call it at each start of the task, once the ledger is read. */
  async open(inputs: readonly Committed[], signal: AbortSignal): Promise<void> {
    const { clients, keeper, topics } = this.#parts;
    const { applicationId, entries } = topics.history;
    for (const input of inputs) {
      // An offset that was deleted, or has expired, counts as moved.
      const wasMoved =
        !topics.isInternal(input.topic) && notedOffset(input.metadata) !== input.offset;
      const end = wasMoved ? await keeper.end(signal) : entries.moved(input);
      if (end === undefined) continue;
      this.#moves.set(input.topic, end);
      if (wasMoved && topics.hasLedger)
        await new Ledger(clients, applicationId).write([ledgerRows.moved(input, end)], signal);
    }
  }

  isCurrent(topic: string, kept: KeptPlace, signal: AbortSignal): boolean | Promise<boolean> {
    const move = this.#moves.get(topic);
    if (move?.topicId === kept.topicId && kept.offset < move.offset) return false;
    return this.#parts.keeper.hasId(kept.topicId, signal);
  }
}
