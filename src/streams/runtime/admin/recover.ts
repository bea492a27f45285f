/** Writes deleted changelogs again, from the stores in a state directory. */

import { abortable } from "../../../client/abort.ts";
import type { TopicDescription } from "../../../client/admin/types.ts";
import type { Output } from "../../../client/consumer/transaction-loop.ts";
import { Producer } from "../../../client/producer/producer.ts";
import { OttlaError } from "../../../core/model/errors.ts";
import { LIMITS } from "../../../core/model/limits.ts";
import type { Clients } from "../clients.ts";
import { type StoreNote, withStoreNote } from "../core/commit-notes.ts";
import { type Committed, type History, knownInputs, storeNotesOf } from "../core/continuity.ts";
import { ledgerRows } from "../core/ledger-entries.ts";
import { localName } from "../core/task-assignor.ts";
import { checkStateDir } from "../options.ts";
import { inspectChangelog } from "../state/changelog-check.ts";
import { hasRecords } from "../state/committed-records.ts";
import { Ledger } from "../state/ledger.ts";
import { LocalStore } from "../state/local-store.ts";
import { StateDirectory } from "../state/state-directory.ts";
import { CHANGELOG } from "../topics.ts";
import {
  type ApplicationOptions,
  countInstances,
  readHistory,
  stillRunning,
  withClients,
} from "./application.ts";

const PAGE_ROWS = 500;
/** A store is written in one transaction. This is the brokers' default limit. */
const TRANSACTION_TIMEOUT_MS = 900_000;

export interface RecoverApplicationOptions extends ApplicationOptions {
  /** The `stateDir` of one instance. */
  readonly stateDir: string;
  /** The time for one partition, in ms, at most `transaction.max.timeout.ms`. Default 900,000. */
  readonly transactionTimeoutMs?: number | undefined;
}

/** A changelog partition that lacked committed state. */
export interface ChangelogRecovery {
  readonly topic: string;
  readonly partition: number;
  /**
   * "no-copy": this directory lacks the last commit, so try another instance's. "not-empty": the
   * directory has it, but the topic has to be deleted first.
   */
  readonly result: "recovered" | "no-copy" | "not-empty";
}

/**
 * Writes a stopped application's deleted changelogs again, from the stores of one instance. Call it
 * for each instance's directory. Rejects with NON_EMPTY_GROUP while an instance runs.
 */
export function recoverApplication(
  options: RecoverApplicationOptions,
): Promise<readonly ChangelogRecovery[]> {
  const known = { stateDir: true, transactionTimeoutMs: true } as const;
  return withClients(options, { call: "recoverApplication()", known }, async (clients, signal) => {
    const { applicationId, stateDir } = options;
    checkStateDir(stateDir);
    if (await countInstances(clients, applicationId, signal)) throw stillRunning(applicationId);
    const directory = new StateDirectory(clients, stateDir, applicationId);
    await directory.checkExists();
    await directory.lock();
    try {
      return await new Recovery(clients, directory, options, signal).run();
    } finally {
      await directory.unlock();
    }
  });
}

class Recovery {
  readonly #clients: Clients;
  readonly #directory: StateDirectory;
  readonly #options: RecoverApplicationOptions;
  readonly #signal: AbortSignal;
  readonly #ledger: Ledger;
  #offsets: readonly Committed[] = [];

  constructor(
    clients: Clients,
    directory: StateDirectory,
    options: RecoverApplicationOptions,
    signal: AbortSignal,
  ) {
    this.#clients = clients;
    this.#directory = directory;
    this.#options = options;
    this.#signal = signal;
    this.#ledger = new Ledger(clients, options.applicationId);
  }

  async run(): Promise<ChangelogRecovery[]> {
    const { applicationId, dryRun, transactionTimeoutMs = TRANSACTION_TIMEOUT_MS } = this.#options;
    await using producer = new Producer({
      ...this.#clients.options,
      transactionalId: `${applicationId}-${await this.#directory.instanceId()}`,
      transactionTimeoutMs,
      allowAutoTopicCreation: false,
      maxRequestSize: LIMITS.batchBytes,
    });
    // This aborts the transaction of an interrupted recovery.
    if (!dryRun) await abortable(producer.initTransactions(), this.#signal);
    const history = await this.#readOffsets();
    const latest = new Map<string, readonly [StoreNote, Committed]>();
    for (const input of this.#offsets) {
      for (const note of storeNotesOf(history, input)) {
        const name = localName(note.store, input.partition);
        if (note.end > (latest.get(name)?.[0].end ?? 0)) latest.set(name, [note, input]);
      }
    }
    const results: ChangelogRecovery[] = [];
    for (const [name, [note, input]] of latest) {
      const topic = `${applicationId}-${note.store}-changelog`;
      const local = new LocalStore(this.#directory, name, () => undefined);
      try {
        if (this.#directory.names().includes(name)) await local.open();
        const result = await this.#recover(producer, topic, { note, input, local });
        if (result !== undefined) results.push({ topic, partition: input.partition, result });
      } finally {
        await local.release();
      }
    }
    return results;
  }

  async #readOffsets(): Promise<History> {
    const { applicationId } = this.#options;
    const signal = this.#signal;
    const offsets = await this.#clients.groupOffsets(applicationId, {
      requireStable: true,
      signal,
    });
    const history = await readHistory(this.#clients, applicationId, this.#ledger, signal);
    this.#offsets = knownInputs(history, offsets);
    if (this.#offsets.length === 0) {
      const message = `${applicationId} has no committed offsets, so no store can be matched with its input`;
      throw new OttlaError("GROUP_ID_NOT_FOUND", message, { field: "applicationId" });
    }
    return history;
  }

  /** Undefined if the changelog is intact. */
  async #recover(
    producer: Producer,
    name: string,
    store: NotedStore,
  ): Promise<ChangelogRecovery["result"] | undefined> {
    const clients = this.#clients;
    const signal = this.#signal;
    const { input, local, note } = store;
    const { partition } = input;
    const topic = await clients.find(name, signal);
    const log =
      topic && (await inspectChangelog(clients, { topic, partition, notes: [note] }, signal));
    if (log !== undefined && log.problem === undefined) return undefined;
    const { checkpoint } = local;
    const offset = checkpoint?.positions[partition]?.offset ?? 0;
    if (!checkpoint?.topicId.startsWith(note.topicId) || offset < note.end) return "no-copy";
    if (
      topic &&
      log &&
      (log.start > 0 || (await hasRecords(clients, { topic, partition, end: log.end }, signal)))
    )
      return "not-empty";
    if (this.#options.dryRun) return "recovered";
    if (topic === undefined) {
      const partitions = (await clients.describe(input.topic, signal)).partitions.length;
      await clients.admin.createTopics([{ name, partitions, configs: CHANGELOG }], {
        ifNotExists: true,
        signal,
      });
    }
    await this.#write(producer, await clients.describe(name, signal), store);
    await this.#readOffsets();
    return "recovered";
  }

  /** The rows commit together with the notes that name the new changelog. */
  #write(
    producer: Producer,
    topic: TopicDescription,
    { input: { partition }, local, note }: NotedStore,
  ): Promise<void> {
    return producer.transaction(async (transaction) => {
      let end = 0;
      for await (const rows of local.pages(PAGE_ROWS)) {
        const sent = transaction.sendBatch(
          topic.name,
          rows.map((row) => ({ partition, ...row })),
        );
        end = Math.max(
          end + rows.length,
          ((await abortable(sent, this.#signal)).at(-1)?.offset ?? 0) + 1,
        );
      }
      const renewed = { store: note.store, topicId: topic.id, end };
      const offsets = this.#offsets.flatMap((input) => {
        const metadata = withStoreNote(input.metadata, renewed);
        if (input.partition !== partition || metadata === input.metadata) return [];
        return [{ topic: input.topic, partition, offset: input.offset, metadata }];
      });
      const entries = this.#offsets.flatMap((input) => {
        const last = this.#ledger.entries.lastCommit(input);
        if (last === undefined || input.partition !== partition) return [];
        const metadata = withStoreNote(last.metadata, renewed);
        return [
          ledgerRows.commit(input, { ...last, metadata, fedIds: [...last.fedIds, topic.id] }),
        ];
      });
      this.#ledger.send(entries, transaction as Pick<Output, "sendBatch">);
      if (offsets.length > 0)
        transaction.sendOffsets(offsets, { groupId: this.#options.applicationId });
    });
  }
}

interface NotedStore {
  readonly note: StoreNote;
  /** The offset that carries the note. */
  readonly input: Committed;
  readonly local: LocalStore;
}
