/** Checks an application's topics against its topology, and creates the internal ones. */

import type { NewTopic, TopicDescription } from "../../client/admin/types.ts";
import { OttlaError, toOttlaError } from "../../core/model/errors.ts";
import type { InputRecord, Plan, Subtopology } from "../plan.ts";
import type { Clients } from "./clients.ts";
import type { CopiedTopic } from "./core/checkpoint.ts";
import { decodeStoreNotes } from "./core/commit-notes.ts";
import { internalTopics, taskCounts } from "./core/task-counts.ts";
import { KeyPlacement } from "./key-placement.ts";
import type { Settings } from "./options.ts";

const CHANGELOG = { "cleanup.policy": "compact" };
/** Records keep their event time, so retention could delete them before they are processed. */
const REPARTITION = {
  "cleanup.policy": "delete",
  "retention.ms": -1,
  "retention.bytes": -1,
  "message.timestamp.type": "CreateTime",
};

export class Topics {
  readonly #clients: Clients;
  readonly #plan: Plan;
  readonly #settings: Settings;
  readonly #changelogs = new Map<string, CopiedTopic>();
  readonly #sources: readonly string[];
  readonly #internal: readonly string[];
  readonly #placement: KeyPlacement;
  #tasks = new Map<Subtopology, number>();

  constructor(clients: Clients, plan: Plan, settings: Settings) {
    this.#clients = clients;
    this.#plan = plan;
    this.#placement = new KeyPlacement(clients);
    this.#settings = settings;
    this.#sources = plan.subtopologies.flatMap(({ sources }) => sources.map(({ topic }) => topic));
    this.#internal = plan.subtopologies.flatMap(internalTopics);
  }

  get sources(): readonly string[] {
    return this.#sources;
  }

  tasksOf(subtopology: Subtopology): number {
    return this.#tasks.get(subtopology) ?? 0;
  }

  changelog(topic: string): CopiedTopic {
    return this.#changelogs.get(topic) as CopiedTopic;
  }

  /** Warns if the records, which are of one source, have keys that belong to another task. */
  checkKeys(subtopology: Subtopology, records: readonly InputRecord[]): void {
    if (subtopology.stores.length === 0 || this.#internal.includes(records[0]?.topic ?? "")) return;
    this.#placement.check(records, this.tasksOf(subtopology));
  }

  /** Names a mistake before it creates any topic. */
  async prepare(signal: AbortSignal): Promise<void> {
    const clients = this.#clients;
    const { applicationId, deadLetterTopic } = this.#settings;
    const { globalTopics, subtopologies } = this.#plan;
    const sinks = subtopologies.flatMap((each) => each.sinks.map(({ topic }) => topic));
    const names = [...this.#sources, ...this.#internal, ...sinks, ...globalTopics];
    if (deadLetterTopic !== undefined) names.push(deadLetterTopic);
    const found = await Promise.all(
      [...new Set(names)].map((name) =>
        this.#internal.includes(name) ? clients.find(name, signal) : clients.describe(name, signal),
      ),
    );
    const counts = countsOf(found.filter((topic) => topic !== undefined));
    const missing = [...taskCounts(subtopologies, counts)].flatMap(([subtopology, partitions]) =>
      internalTopics(subtopology)
        .filter((name) => !counts.has(name))
        .map((name) => this.#newTopic(name, partitions)),
    );
    const offsets = await clients.admin
      .listGroupOffsets(applicationId, { signal })
      .catch((thrown) => {
        if (toOttlaError(thrown).code === "GROUP_ID_NOT_FOUND") return [];
        throw thrown;
      });
    await this.checkNames(offsets, signal);
    if (missing.length > 0)
      await clients.admin.createTopics(missing, { ifNotExists: true, signal });
    await this.check(signal);
  }

  /** Rejects if a topic is gone, or no longer fits the state. */
  async check(signal: AbortSignal): Promise<void> {
    const clients = this.#clients;
    const names = [...new Set([...this.#sources, ...this.#internal])];
    const found = await Promise.all(names.map((name) => clients.describe(name, signal)));
    this.#tasks = taskCounts(this.#plan.subtopologies, countsOf(found));
    const changelogs = found.filter(({ name }) => !this.#sources.includes(name));
    for (const topic of await Promise.all(
      changelogs.map((each) => clients.settingsOf(each, signal)),
    )) {
      const { cleanupPolicy, id, name } = topic;
      if (cleanupPolicy !== "compact") {
        const message = `cleanup.policy of ${name} is ${cleanupPolicy}; expected compact, because retention would delete state`;
        throw new OttlaError("INVALID_CONFIG", message, { field: "cleanup.policy" });
      }
      if (id !== (this.#changelogs.get(name)?.id ?? id)) {
        throw new OttlaError(
          "INVALID_CONFIG",
          `${name} was deleted and recreated while the application ran`,
        );
      }
      this.#changelogs.set(name, topic);
    }
  }

  /** Rejects if committed offsets name a store or a `keyBy` that the topology lacks. */
  async checkNames(
    offsets: readonly { readonly topic: string; readonly metadata: string }[],
    signal: AbortSignal,
  ): Promise<void> {
    const { applicationId } = this.#settings;
    const prefix = `${applicationId}-`;
    const used = new Map<string, string>();
    for (const { metadata, topic } of offsets) {
      for (const { store } of decodeStoreNotes(metadata)) {
        used.set(`${prefix}${store}-changelog`, `store "${store}"`);
      }
      const step =
        topic.startsWith(prefix) && /^(.+)-repartition$/.exec(topic.slice(prefix.length));
      if (step) used.set(topic, `keyBy "${step[1]}"`);
    }
    for (const [topic, what] of used) {
      if (this.#internal.includes(topic) || this.#sources.includes(topic)) continue;
      if ((await this.#clients.find(topic, signal)) === undefined) continue;
      const message = `${applicationId} has run with the ${what}, which this topology lacks; restore that name, or delete the topic ${topic} to discard its data`;
      throw new OttlaError("INVALID_ARGUMENT", message, { field: "topology" });
    }
  }

  #newTopic(name: string, partitions: number): NewTopic {
    const configs = this.#sources.includes(name) ? REPARTITION : CHANGELOG;
    return { name, partitions, replicationFactor: this.#settings.replicationFactor, configs };
  }
}

function countsOf(topics: readonly TopicDescription[]): Map<string, number> {
  return new Map(topics.map(({ name, partitions }) => [name, partitions.length]));
}
