/** A member of the application's group: its consumer, its producer, its tasks and its global tables. */

import { abortable } from "../../client/abort.ts";
import { GroupFeed } from "../../client/consumer/partition-feed.ts";
import { TransactionLoop } from "../../client/consumer/transaction-loop.ts";
import { Producer } from "../../client/producer/producer.ts";
import { OttlaError, toOttlaError } from "../../core/model/errors.ts";
import { LIMITS } from "../../core/model/limits.ts";
import type { Plan } from "../plan.ts";
import { CHECK_INTERVAL_MS } from "./clients.ts";
import { CommitInterval } from "./core/commit-interval.ts";
import { TaskAssignor, TIME_STORE } from "./core/task-assignor.ts";
import { GroupProgress } from "./group-progress.ts";
import { Idleness } from "./idleness.ts";
import { RecordLimits } from "./record-limits.ts";
import { sharedController } from "./signals.ts";
import { GlobalCopy } from "./state/global-copy.ts";
import { noCounts, type StreamsStatus } from "./status.ts";
import type { TaskParts } from "./task.ts";
import { TaskIntake } from "./task-intake.ts";
import { Tasks } from "./tasks.ts";
import { TimeWarnings } from "./time-warnings.ts";

export class Instance {
  readonly parts: TaskParts;
  readonly tasks: Tasks;
  readonly assignor: TaskAssignor;
  readonly #progress: GroupProgress;
  readonly #producer: Producer;
  readonly #globals = new Map<string, GlobalCopy>();
  readonly #counts = noCounts();

  constructor(
    parts: Omit<
      TaskParts,
      | "batchSizes"
      | "hasOldPeer"
      | "onProgress"
      | "limits"
      | "feed"
      | "readGlobal"
      | "runsAll"
      | "subtopologies"
      | "tasksOf"
      | "warnings"
    >,
    plan: Plan,
    id: string,
  ) {
    const { clients, directory, settings } = parts;
    const { advertisedUrl: url, applicationId, sessionTimeoutMs } = settings;
    const outlines = plan.subtopologies.map(({ isLinked, sinks, sources, stores }) => ({
      sources: sources.map(({ topic }) => topic).sort(),
      // 0.3.0 passes on no watermarks. With one more store, this version gets the tasks.
      stores: [
        ...stores.map(({ name }) => name),
        ...(isLinked ? [`${TIME_STORE}${sources.map(({ topic }) => topic).sort()[0]}`] : []),
        // A version with an added `keyBy` gets the tasks that write to it.
        ...sinks
          .filter((each) => each.isRepartition)
          .map(({ topic }) => `${TIME_STORE}sink ${topic}`),
      ].sort(),
    }));
    this.assignor = new TaskAssignor(id, () => ({ url, outlines, local: directory.names() }));
    const member = { groupId: applicationId, groupInstanceId: id, sessionTimeoutMs };
    const feed = new GroupFeed(
      { ...clients.options, ...member, metadataMaxAgeMs: CHECK_INTERVAL_MS },
      this.assignor,
    );
    this.#producer = new Producer({
      ...clients.options,
      transactionalId: `${applicationId}-${id}`,
      transactionTimeoutMs: settings.transactionTimeoutMs,
      compressionType: settings.compressionType,
      allowAutoTopicCreation: false,
      // Each topic's own limit decides which records are too large.
      maxRequestSize: LIMITS.batchBytes,
    });
    for (const topic of plan.globalTopics) {
      this.#globals.set(topic, new GlobalCopy(clients, topic, directory, feed.change));
    }
    this.parts = {
      ...parts,
      feed,
      hasOldPeer: () => this.assignor.hasOldPeer,
      subtopologies: plan.subtopologies,
      runsAll: () => this.#runsAll(plan),
      onProgress: () => this.#progress.hurry(),
      batchSizes: new Map(),
      limits: new RecordLimits(clients.environment, settings.compressionType),
      warnings: new TimeWarnings(clients),
      tasksOf: (name) =>
        parts.topics.tasksOf(
          plan.subtopologies.find(({ sources }) => sources.some(({ topic }) => topic === name))!,
        ),
      readGlobal: (topic, keys) => (this.#globals.get(topic) as GlobalCopy).getMany(keys),
    };
    this.#progress = new GroupProgress(this.parts, () => this.tasks.all());
    this.tasks = new Tasks(
      this.parts,
      plan.subtopologies,
      () => this.#hasGlobals() && this.assignor.isCurrent,
    );
  }

  /** When `stop` aborts, it commits, leaves the group and resolves. Errors go to `parts.fail`. */
  async run(stop: AbortSignal): Promise<void> {
    const { clients, fail, feed, settings } = this.parts;
    const done = sharedController();
    const jobs = [
      ...[...this.#globals.values()].map((copy) => copy.run(done.signal)),
      this.#maintain(done.signal),
      this.#progress.run(done.signal),
      new Idleness(this.parts, () => this.tasks.all(), this.#progress.seen).run(done.signal),
    ].map((job) => job.catch((thrown: unknown) => done.signal.aborted || fail(thrown)));
    const processing = this.#process(stop).catch((thrown: unknown) => fail(explained(thrown)));
    await abortable(processing, stop).catch(() => undefined);

    // After this long, the brokers have aborted the transaction anyway.
    const late = new AbortController();
    const timer = clients.environment.timers.after(settings.transactionTimeoutMs, () =>
      late.abort(),
    );
    await abortable(processing, late.signal).catch(() => undefined);
    done.abort();
    await this.tasks.close();
    await feed.group.leave(late.signal);
    timer.cancel();
    feed.close();
    await Promise.all([this.#producer.close({ timeoutMs: 0 }), processing, ...jobs]);
  }

  status(): StreamsStatus {
    const { clients, feed } = this.parts;
    const tasks = this.tasks.all().map((task) => task.status());
    const isRestored = this.#hasGlobals() && tasks.every(({ state }) => state === "running");
    const assigned = isRestored ? "running" : "restoring";
    return {
      state: feed.group.isAssigned ? assigned : "starting",
      tasks: tasks.sort((left, right) => left.partition - right.partition),
      globalTables: [...this.#globals].map(([topic, copy]) => ({
        topic,
        lag: copy.restorer.remaining,
      })),
      keptTopics: this.parts.topics.kept.names,
      records: { ...this.#counts, restored: clients.restoredRecords },
    };
  }

  #runsAll({ subtopologies }: Plan): boolean {
    const count = subtopologies.reduce((sum, each) => sum + this.parts.topics.tasksOf(each), 0);
    return (
      this.assignor.isAlone &&
      this.tasks.all().filter(({ isRunning }) => isRunning).length === count
    );
  }

  #hasGlobals(): boolean {
    return [...this.#globals.values()].every(({ isReady }) => isReady);
  }

  async #process(stop: AbortSignal): Promise<void> {
    const { parts, tasks } = this;
    const { clients, feed, settings, topics } = parts;
    // This aborts a predecessor's transaction, which restoration would have to wait for.
    await clients.retrying(stop, () => abortable(this.#producer.initTransactions(), stop));
    feed.group.subscribe(topics.sources, {
      onAssigned: (partitions) => tasks.onAssigned(partitions),
      onRevoked: (partitions) => tasks.onRevoked(partitions),
    });
    const interval = new CommitInterval(settings.commitIntervalMs, settings.maxCommitIntervalMs);
    const loop = new TransactionLoop(feed, {
      producer: this.#producer as Producer<unknown, unknown>,
      commitIntervalMs: () => interval.next(this.#counts.processed, tasks.lag()),
      stop,
      open: (end) => {
        tasks.restartBroken();
        return new TaskIntake(parts, tasks, this.#counts, end);
      },
    });
    for (;;) {
      try {
        return await loop.run();
      } catch (error) {
        if (!parts.limits.learn(error)) throw error;
      }
    }
  }

  async #maintain(signal: AbortSignal): Promise<void> {
    const { clients, directory, topics } = this.parts;
    const warn = (message: string) => (err: unknown) =>
      signal.aborted || clients.warn({ err }, message);
    for (;;) {
      await clients.environment.timers.sleep(CHECK_INTERVAL_MS, signal);
      await clients.retrying(signal, () => topics.check(signal));
      await this.tasks.purge(signal).catch(warn("cannot delete processed repartition records"));
      // Until the assignment is known, any store may be needed.
      if (this.status().state !== "running") continue;
      await directory.removeUnused().catch(warn("cannot delete an unused local store"));
    }
  }
}

function explained(cause: unknown): unknown {
  const error = toOttlaError(cause);
  const code = "OFFSET_METADATA_TOO_LARGE";
  if (error.code !== code && toOttlaError(error.cause).code !== code) return cause;
  const message = `cannot commit a task's offsets: ${error.message}; each store or keyBy takes about 40 bytes, so raise the brokers' offset.metadata.max.bytes`;
  return new OttlaError(code, message, { cause });
}
