/** Tracks and reports the internal topics that only other versions of an application use. */
import { OttlaError } from "../../../core/model/errors.ts";
import type { Plan } from "../../plan.ts";
import type { Clients } from "../clients.ts";
import { decodeStoreNotes } from "../core/commit-notes.ts";
import type { Committed, History } from "../core/continuity.ts";
import { usesTopic } from "../core/gaps.ts";
import { type LedgerRow, ledgerRows } from "../core/ledger-entries.ts";

export class KeptTopics {
  /** Those that existed at the last `report`. */
  names: readonly string[] = [];
  readonly #clients: Clients;
  readonly #plan: Plan;
  readonly #history: History;

  constructor(clients: Clients, plan: Plan, history: History) {
    this.#clients = clients;
    this.#plan = plan;
    this.#history = history;
  }

  /** Warns once of each topic. */
  async report(signal: AbortSignal): Promise<void> {
    const names: string[] = [];
    for (const topic of this.#history.entries.topics) {
      if (!(await this.#isKept(topic, signal))) continue;
      names.push(topic);
      const message = `this topology lacks the ${this.#title(topic)}, so ${topic} is kept but not updated, and any records that wait in it give no results; delete that topic once no version needs it`;
      this.#clients.alertOnce("OTTLA_STREAMS_KEPT_TOPIC", { topic }, message);
    }
    this.names = names;
  }

  /**
   * Rejects if the topology drops a topic that is in use and also has an `added` one, which may be a
   * rename. Without an entry in the ledger, a topic cannot be kept either.
   */
  async checkDropped(
    offsets: readonly Committed[],
    added: string | undefined,
    signal: AbortSignal,
  ): Promise<void> {
    const { applicationId, entries } = this.#history;
    const prefix = `${applicationId}-`;
    const used = new Set<string>();
    for (const { metadata, topic } of offsets) {
      for (const { store } of decodeStoreNotes(metadata)) used.add(`${prefix}${store}-changelog`);
      if (topic.startsWith(prefix) && /.-repartition$/.test(topic.slice(prefix.length)))
        used.add(topic);
    }
    for (const topic of used) {
      const isEntered = entries.topic(topic) !== undefined;
      if (isEntered && (added === undefined || entries.hasGap(topic))) continue;
      if (!(await this.#isKept(topic, signal))) continue;
      const remedy =
        isEntered && added !== undefined
          ? `, and the ${this.#title(added)} would start empty; restore that name, drop and add in separate deployments`
          : "; restore that name";
      const message = `${applicationId} has run with the ${this.#title(topic)}, which this topology lacks${remedy}, or delete the topic ${topic} to discard its data`;
      throw new OttlaError("INVALID_ARGUMENT", message, { field: "topology" });
    }
  }

  /** The rows that forget deleted kept topics, and the gaps that no task of this version would close. */
  async outdatedRows(signal: AbortSignal): Promise<LedgerRow[]> {
    const { entries, ids } = this.#history;
    const rows: LedgerRow[] = [];
    for (const name of entries.topics) {
      const isUsed = usesTopic(this.#plan, name);
      const isDeleted = isUsed
        ? entries.hasGap(name) && !ids.has(name)
        : !(await this.#clients.find(name, signal));
      for (const input of entries.gapInputs(name)) {
        if (isDeleted || (isUsed && !usesTopic(this.#plan, input.topic)))
          rows.push(ledgerRows.gap(name, input, null));
      }
      if (isDeleted) rows.push(ledgerRows.topic(name, null));
    }
    return rows;
  }

  async #isKept(topic: string, signal: AbortSignal): Promise<boolean> {
    return !usesTopic(this.#plan, topic) && (await this.#clients.find(topic, signal)) !== undefined;
  }

  #title(topic: string): string {
    const name = topic.slice(this.#history.applicationId.length + 1, topic.lastIndexOf("-"));
    return `${topic.endsWith("-changelog") ? "store" : "keyBy"} "${name}"`;
  }
}
