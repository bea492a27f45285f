/** Checks an application's topics against its topology, and creates the internal ones. */

import type { NewTopic, TopicDescription } from "../../client/admin/types.ts";
import type { Output } from "../../client/consumer/transaction-loop.ts";
import { OttlaError, toOttlaError } from "../../core/model/errors.ts";
import { NONE } from "../../core/model/ids.ts";
import type { InputRecord, Plan, StoreOrigin, Subtopology } from "../plan.ts";
import { countInstances, withFailovers } from "./admin/application.ts";
import type { Clients } from "./clients.ts";
import type { CopiedTopic } from "./core/checkpoint.ts";
import { decodeStoreNotes, hasNotes } from "./core/commit-notes.ts";
import {
  type Committed,
  checkNoReset,
  checkRepartitions,
  checkTask,
  discontinuity,
  type History,
  isBehindMirror,
  knownInputs,
  lostChangelog,
  startOver,
  storeNotesOf,
  withNotes,
} from "./core/continuity.ts";
import { type LedgerRow, ledgerRows, type OwnedTopic } from "./core/ledger-entries.ts";
import {
  checkDefinitions,
  checkMissingOffsets,
  checkRewoundTime,
  checkWithoutLedger,
  definitionOf,
  handSetInputs,
  type MissingOffsets,
  possibleRewind,
  replayedInputs,
  storesOf,
} from "./core/start-checks.ts";
import { internalTopics, taskCounts } from "./core/task-counts.ts";
import { KeyPlacement } from "./key-placement.ts";
import type { Settings } from "./options.ts";
import { Ledger } from "./state/ledger.ts";
import { findMissingOffsets } from "./state/missing-offsets.ts";

/** A restoration reads the whole active segment, which is never compacted. */
export const CHANGELOG = { "cleanup.policy": "compact", "segment.bytes": 32 * 1024 * 1024 };
/** Records keep their event time, so retention could delete them before they are processed. */
const REPARTITION = {
  "cleanup.policy": "delete",
  "retention.ms": -1,
  "retention.bytes": -1,
  "message.timestamp.type": "CreateTime",
};

export class Topics {
  history: History;
  readonly #clients: Clients;
  readonly #plan: Plan;
  readonly #settings: Settings;
  readonly #changelogs = new Map<string, CopiedTopic>();
  readonly #sources: readonly string[];
  readonly #internal: readonly string[];
  readonly #placement: KeyPlacement;
  readonly #ledger: Ledger;
  readonly #ids = new Map<string, string>();
  /** The instance's signal. A task's own must not end a refresh that other tasks wait for. */
  #stop: AbortSignal | undefined;
  #nextRefresh: Promise<void> | undefined;
  #refreshed: Promise<void> = Promise.resolve();
  #tasks = new Map<Subtopology, number>();

  constructor(clients: Clients, plan: Plan, settings: Settings) {
    this.#clients = clients;
    this.#plan = plan;
    this.#placement = new KeyPlacement(clients);
    this.#settings = settings;
    const { applicationId } = settings;
    this.#ledger = new Ledger(clients, applicationId);
    this.history = { applicationId, entries: this.#ledger.entries, ids: this.#ids };
    this.#sources = plan.subtopologies.flatMap(({ sources }) => sources.map(({ topic }) => topic));
    this.#internal = plan.subtopologies.flatMap(internalTopics);
  }

  get sources(): readonly string[] {
    return this.#sources;
  }

  get hasLedger(): boolean {
    return this.#internal.length > 0;
  }

  originOf(store: string): StoreOrigin {
    return this.#plan.lineage.origins.get(store) as StoreOrigin;
  }

  /** Adds the remedy to the error of a transaction that wrote to a deleted changelog. */
  explain(thrown: unknown): unknown {
    const { code, message } = toOttlaError(toOttlaError(thrown).cause ?? thrown);
    const topic = [...this.#changelogs.keys()].find(
      (name) => name !== this.#ledger.name && message.includes(name),
    );
    if (topic === undefined || !code.startsWith("UNKNOWN_TOPIC")) return thrown;
    return lostChangelog(
      this.#settings.applicationId,
      `${topic} was deleted while the application ran`,
    );
  }

  tasksOf(subtopology: Subtopology): number {
    return this.#tasks.get(subtopology) ?? 0;
  }

  fedBy(source: string): readonly string[] {
    return this.#plan.lineage.fed.get(source) ?? [];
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
  async prepare(localStores: readonly string[], signal: AbortSignal): Promise<void> {
    const clients = this.#clients;
    const { applicationId, deadLetterTopic } = this.#settings;
    const { globalTopics, subtopologies } = this.#plan;
    const sinks = subtopologies.flatMap((each) => each.sinks.map(({ topic }) => topic));
    const names = [...this.#sources, ...this.#internal, ...sinks, ...globalTopics];
    if (deadLetterTopic !== undefined) names.push(deadLetterTopic);
    if (this.#settings.lateTopic !== undefined) names.push(this.#settings.lateTopic);
    this.#stop = signal;
    const ledger = this.#ledger;
    const { hasLedger } = this;
    // Another instance may be starting too. It writes topics, ledger and offsets in the opposite order.
    const ledgerTopic = await this.#findLedger(signal);
    let offsets = await clients.groupOffsets(applicationId, { requireStable: false, signal });
    if (ledgerTopic !== undefined) await ledger.read(ledgerTopic, signal);
    const found = await Promise.all(
      [...new Set(names)].map((name) =>
        this.#internal.includes(name)
          ? this.#findInternal(name, signal)
          : clients.describe(name, signal),
      ),
    );
    const existing = found.filter((topic) => topic !== undefined);
    const counts = countsOf(existing);
    const tasks = taskCounts(subtopologies, counts);
    const missing = [...tasks].flatMap(([subtopology, partitions]) =>
      internalTopics(subtopology)
        .filter((name) => !counts.has(name))
        .map((name) => this.#newTopic(name, partitions)),
    );
    for (const each of [ledgerTopic, ...found])
      if (each !== undefined) this.#ids.set(each.name, each.id);
    this.history = await withFailovers(clients, this.history, offsets, signal);
    checkNoReset(this.history);
    checkDefinitions(this.history, this.#plan);
    // These rows are written only if all checks pass, because they rule out a recovery.
    const discarded = await this.#discarded(offsets, signal);
    const history = { ...this.history, entries: ledger.entries.with(discarded) };
    try {
      this.#checkOffsets(history, offsets, tasks);
    } catch {
      // Stable offsets can take a transaction's timeout, so they only confirm a problem.
      offsets = await clients.groupOffsets(applicationId, { requireStable: true, signal });
      this.#checkOffsets(history, offsets, tasks);
    }
    await this.checkNames(
      offsets.map((each) => withNotes(this.history, each)),
      signal,
    );
    const doubtful = await this.#unlessLedger(signal, async () => [
      ...checkWithoutLedger(history, this.#plan, offsets, localStores),
      ...(await this.#checkHandSet(offsets, signal)),
      ...(await this.#checkMissing(existing, offsets, signal)),
    ]);
    for (const topic of new Set(doubtful)) {
      clients.alert("OTTLA_STREAMS_OFFSETS", { topic }, possibleRewind(applicationId, topic));
    }
    this.#reportAddedStores(offsets);
    this.#reportFailover(offsets);
    this.#keepHolds();
    if (ledgerTopic !== undefined)
      await ledger.write([...discarded, ...(await this.#dropped(signal))], signal);
    if (hasLedger && ledgerTopic === undefined)
      missing.push(ledger.newTopic(this.#settings.replicationFactor));
    if (missing.length > 0)
      await clients.admin.createTopics(missing, { ifNotExists: true, signal });
    await this.check(signal);
    if (hasLedger) await this.#register(offsets, sinks, signal);
  }

  /** Checks the topics and reads the ledger, after the call began. Tasks that start together share the work. */
  refresh(): Promise<void> {
    const signal = this.#stop as AbortSignal;
    if (!this.hasLedger) return Promise.resolve();
    this.#nextRefresh ??= this.#refreshed.then(async () => {
      this.#nextRefresh = undefined;
      await this.#ledger.read(await this.#describe(this.#ledger.name, signal), signal);
      checkNoReset(this.history);
      await this.check(signal);
    });
    this.#refreshed = this.#nextRefresh.catch(() => undefined);
    return this.#nextRefresh;
  }

  /** Throws unless the task can continue from these offsets. Returns them with their notes. */
  checkTask(subtopology: Subtopology, committed: readonly Committed[]): Committed[] {
    const inputs = committed.map((each) => withNotes(this.history, each));
    checkTask(this.history, this.#plan, subtopology, inputs);
    return inputs;
  }

  /** Copies a task's offsets to the ledger, in the transaction that commits them. */
  recordCommits(commits: readonly Committed[], output: Output): void {
    if (this.hasLedger)
      this.#ledger.send(
        commits.map((each) => this.#commitRow(each)),
        output,
      );
  }

  /** Rejects if a topic is gone, or no longer fits the state. */
  async check(signal: AbortSignal): Promise<void> {
    const clients = this.#clients;
    const names = [...new Set([...this.#sources, ...this.#internal])];
    if (this.hasLedger) names.push(this.#ledger.name);
    const found = await Promise.all(names.map((name) => this.#describe(name, signal)));
    this.#tasks = taskCounts(this.#plan.subtopologies, countsOf(found));
    const changelogs = found.filter(({ name }) => !this.#sources.includes(name));
    for (const topic of await Promise.all(
      changelogs.map((each) => clients.settingsOf(each, signal)),
    )) {
      const { cleanupPolicy, name } = topic;
      if (cleanupPolicy !== "compact") {
        const message = `cleanup.policy of ${name} is ${cleanupPolicy}; expected compact, because retention would delete state`;
        throw new OttlaError("INVALID_CONFIG", message, { field: "cleanup.policy" });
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

  /** A version without internal topics records which ones were dropped, but needs no ACL for a ledger. */
  #findLedger(signal: AbortSignal): Promise<TopicDescription | undefined> {
    return this.#clients.find(this.#ledger.name, signal).catch((thrown: unknown) => {
      if (this.hasLedger || toOttlaError(thrown).code !== "TOPIC_AUTHORIZATION_FAILED")
        throw thrown;
      return undefined;
    });
  }

  #findInternal(name: string, signal: AbortSignal): Promise<TopicDescription | undefined> {
    const isExpected = this.#ledger.entries.topic(name) !== undefined;
    return isExpected ? this.#clients.findExpected(name, signal) : this.#clients.find(name, signal);
  }

  async #describe(name: string, signal: AbortSignal): Promise<TopicDescription> {
    const isInternal = this.#internal.includes(name) || name === this.#ledger.name;
    const advice = "start the application again, which checks whether state was lost";
    const topic = await this.#clients.describe(name, signal, isInternal ? advice : undefined);
    if (isInternal && topic.id !== (this.#ids.get(name) ?? topic.id)) {
      throw new OttlaError(
        "INVALID_CONFIG",
        `${name} was deleted and recreated while the application ran; ${advice}`,
      );
    }
    this.#ids.set(name, topic.id);
    return topic;
  }

  #checkOffsets(
    history: History,
    offsets: readonly Committed[],
    tasks: ReadonlyMap<Subtopology, number>,
  ): void {
    const byName = new Map(offsets.map((each) => [`${each.topic} ${each.partition}`, each]));
    checkRepartitions(history, this.#plan, offsets);
    for (const [subtopology, count] of tasks) {
      for (let partition = 0; partition < count; partition++) {
        const inputs = subtopology.sources.map(
          ({ topic }) =>
            byName.get(`${topic} ${partition}`) ?? { topic, partition, offset: NONE, metadata: "" },
        );
        checkTask(
          history,
          this.#plan,
          subtopology,
          inputs.map((each) => withNotes(history, each)),
        );
      }
    }
    checkRewoundTime(history, this.#plan, offsets);
  }

  /**
   * Runs the checks of a start without a ledger. If another instance has created one meanwhile, it passed
   * them before it wrote anything, and what they find now is its work.
   */
  async #unlessLedger(signal: AbortSignal, check: () => Promise<string[]>): Promise<string[]> {
    if (this.#ids.has(this.#ledger.name)) return [];
    const checking = check();
    const hasPassed = await checking.then(
      (doubtful) => doubtful.length === 0,
      () => false,
    );
    return hasPassed || (await this.#findLedger(signal)) !== undefined ? [] : await checking;
  }

  /** Returns the inputs that may have been rewound. */
  async #checkHandSet(offsets: readonly Committed[], signal: AbortSignal): Promise<string[]> {
    const doubtful: string[] = [];
    for (const { changelog, input } of handSetInputs(this.history, this.#plan, offsets)) {
      const { offset, partition, topic } = input;
      const [end] = await this.#clients.highWatermarks(changelog, [partition], signal);
      if (!end?.offset) continue;
      if (offset === 0) {
        const problem = `the offset of ${topic}-${partition} was rewound to 0, so records would count twice in ${changelog}`;
        throw discontinuity(
          this.#settings.applicationId,
          problem,
          "set it back, start once without the input if it is new",
        );
      }
      doubtful.push(topic);
    }
    return doubtful;
  }

  /** Returns the inputs whose offsets may have been deleted. */
  async #checkMissing(
    topics: readonly TopicDescription[],
    offsets: readonly Committed[],
    signal: AbortSignal,
  ): Promise<string[]> {
    const find = (known: readonly Committed[]): Promise<MissingOffsets[]> =>
      findMissingOffsets({
        clients: this.#clients,
        plan: this.#plan,
        topics,
        offsets: known,
        signal,
      });
    if ((await find(offsets)).length === 0) return [];
    // Another instance may have made its first commit meanwhile.
    const stable = await this.#clients.groupOffsets(this.#settings.applicationId, {
      requireStable: true,
      signal,
    });
    const missing = await find(stable);
    for (const each of missing) checkMissingOffsets(this.history, this.#plan, stable, each);
    return missing.map(({ input }) => input);
  }

  async #dropped(signal: AbortSignal): Promise<LedgerRow[]> {
    const rows: LedgerRow[] = [];
    for (const name of this.#ledger.entries.topics) {
      const isDropped = !this.#internal.includes(name) && !(await this.#clients.find(name, signal));
      if (isDropped) rows.push(ledgerRows.topic(name, null));
    }
    return rows;
  }

  /** Deleting the group and all changelogs and repartition topics is a reset by hand. */
  async #wasResetByHand(signal: AbortSignal): Promise<boolean> {
    if (this.#internal.some((name) => this.#ids.has(name))) return false;
    return (
      (await countInstances(this.#clients, this.#settings.applicationId, signal)) === undefined
    );
  }

  /** A changelog may be deleted in a reset, if its store is dropped, or if all of its input will be read again. */
  async #discarded(offsets: readonly Committed[], signal: AbortSignal): Promise<LedgerRow[]> {
    const { history } = this;
    const notes = knownInputs(history, offsets).flatMap((input) => storeNotesOf(history, input));
    const startsOver =
      notes.length > 0 && offsets.length === 0 && (await this.#wasResetByHand(signal));
    if (startsOver) {
      const message = `the group of ${history.applicationId} is gone, and no internal topic of this topology exists, so it starts over with empty state`;
      this.#clients.alert("OTTLA_STREAMS_STARTED_OVER", {}, message);
    }
    const rows: LedgerRow[] = [];
    for (const [topicId, name] of new Map(notes.map((note) => [note.topicId, note.store]))) {
      const topic = `${history.applicationId}-${name}-changelog`;
      if (this.#ids.has(topic) || (await this.#clients.find(topic, signal))) continue;
      const store = storesOf(this.#plan).find((each) => each.name === name);
      const inputs =
        store && !startsOver ? replayedInputs(history, this.#plan, store, offsets) : [];
      if (inputs === undefined) continue;
      const starts = await Promise.all(
        inputs.map((input) => this.#clients.logStart(input.topic, input.partition, signal)),
      );
      if (starts.every((start) => start === 0)) rows.push(ledgerRows.discarded(topicId));
    }
    return rows;
  }

  #keepHolds(): void {
    const { applicationId, entries, ids } = this.history;
    const { lineage } = this.#plan;
    const earlierMs = (topic: string): number =>
      (ids.has(topic) && entries.topic(topic)?.holdsMs) || 0;
    for (const [topic, { holdsMs = Infinity }] of lineage.pending) {
      if (holdsMs >= earlierMs(topic)) continue;
      const message = `windows and timers after ${topic} keep waiting ${earlierMs(topic)} ms for its results, as in an earlier deployment; to make that ${holdsMs} ms, ${startOver(applicationId)}`;
      this.#clients.warn({ topic }, message);
    }
    lineage.keepHolds(earlierMs);
  }

  #reportFailover(offsets: readonly Committed[]): void {
    const { history } = this;
    const behind = knownInputs(history, offsets).filter((input) => isBehindMirror(history, input));
    for (const topic of new Set(behind.map((input) => input.topic))) {
      const message = `the last commits of ${topic} did not reach this cluster before its failover, so those records are processed again and may count twice; for exact results, ${startOver(history.applicationId)}`;
      this.#clients.alert("OTTLA_STREAMS_OFFSETS", { topic }, message);
    }
  }

  #reportAddedStores(offsets: readonly Committed[]): void {
    const { applicationId } = this.#settings;
    for (const { changelogTopic, name } of storesOf(this.#plan)) {
      const read = offsets.find(
        ({ metadata, topic }) => hasNotes(metadata) && this.fedBy(topic).includes(changelogTopic),
      );
      if (read === undefined || this.#ids.has(changelogTopic)) continue;
      const message = `the added store "${name}" starts empty, at the current offsets of ${read.topic}; if it needs the earlier records, ${startOver(applicationId)}`;
      this.#clients.alert("OTTLA_STREAMS_ADDED_STORE", { store: name }, message);
    }
  }

  /** Enters the internal topics in the ledger, and the commits that were made without one. */
  async #register(
    offsets: readonly Committed[],
    sinks: readonly string[],
    signal: AbortSignal,
  ): Promise<void> {
    const { entries } = this.#ledger;
    const unrecorded = offsets.filter(
      (each) => hasNotes(each.metadata) && !entries.lastCommit(each),
    );
    const rows = [
      ...this.#internal.map((name) =>
        ledgerRows.topic(name, {
          ...this.#idsOf(name),
          ...this.#plan.lineage.pending.get(name),
          definition: definitionOf(this.#plan, name),
        }),
      ),
      ...unrecorded.map((each) => this.#commitRow(each)),
      ledgerRows.intermediate(
        this.#sources.filter((name) => sinks.includes(name) && !this.#internal.includes(name)),
      ),
    ];
    await this.#ledger.write(rows, signal);
  }

  #commitRow(input: Committed): LedgerRow {
    const { metadata, offset, topic } = input;
    // A `keyBy` keeps its event time and its unread records for any store that is added after it.
    const repartitions = this.#sources.filter((name) => this.#internal.includes(name));
    const fedIds = [...new Set([...this.fedBy(topic), ...repartitions])].map(
      (name) => this.#idsOf(name).topicId,
    );
    return ledgerRows.commit(input, { offset, metadata, fedIds, ...this.#idsOf(topic) });
  }

  #idsOf(topic: string): OwnedTopic {
    return {
      ledgerId: this.#ids.get(this.#ledger.name) ?? "",
      topicId: this.#ids.get(topic) ?? "",
    };
  }

  #newTopic(name: string, partitions: number): NewTopic {
    const configs = this.#sources.includes(name) ? REPARTITION : CHANGELOG;
    return { name, partitions, replicationFactor: this.#settings.replicationFactor, configs };
  }
}

function countsOf(topics: readonly TopicDescription[]): Map<string, number> {
  return new Map(topics.map(({ name, partitions }) => [name, partitions.length]));
}
