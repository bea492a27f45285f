/** A member of the application's group: its consumer, its producer, its tasks and its global tables. */

import { abortable } from "../../client/abort.ts";
import { GroupFeed } from "../../client/consumer/partition-feed.ts";
import { TransactionLoop } from "../../client/consumer/transaction-loop.ts";
import type { ClientStatus, StatusOptions } from "../../client/observability/status.ts";
import { Producer } from "../../client/producer/producer.ts";
import { compareText } from "../../core/base/text.ts";
import { OttlaError, toOttlaError } from "../../core/model/errors.ts";
import { LIMITS } from "../../core/model/limits.ts";
import type { Plan } from "../plan.ts";
import { BatchSends, LINGER_MS } from "./batch-sends.ts";
import { CHECK_INTERVAL_MS } from "./clients.ts";
import { CommitInterval } from "./core/commit-interval.ts";
import { TaskAssignor, TIME_STORE } from "./core/task-assignor.ts";
import { GroupProgress } from "./group-progress.ts";
import { Idleness } from "./idleness.ts";
import { NewestTimes } from "./newest-times.ts";
import { RecordKeeper } from "./record-keeper.ts";
import { RecordLimits } from "./record-limits.ts";
import { sharedController } from "./signals.ts";
import { GlobalCopy } from "./state/global-copy.ts";
import { TaskState } from "./state/task-state.ts";
import { noCounts, type StreamsStatus } from "./status.ts";
import type { TaskParts } from "./task.ts";
import { TaskIntake } from "./task-intake.ts";
import { Tasks } from "./tasks.ts";
import { TimeWarnings } from "./time-warnings.ts";
import { WarmUps } from "./warm-ups.ts";

/** Fewer records are restored sooner than two more rebalances would end. */
const HANDOVER_RECORDS = 10_000;
const HANDOVER_CHECK_MS = 50;

export class Instance {
  readonly parts: TaskParts;
  readonly tasks: Tasks;
  readonly assignor: TaskAssignor;
  readonly #progress: GroupProgress;
  readonly #producer: Producer;
  readonly #globals = new Map<string, GlobalCopy>();
  readonly #warmUps: WarmUps;
  readonly #counts = noCounts();
  #isLeaving = false;
  #hasRun = false;

  constructor(
    parts: Omit<
      TaskParts,
      | "batchSizes"
      | "onProgress"
      | "limits"
      | "feed"
      | "newState"
      | "keeper"
      | "newest"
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
      // Instances of 0.6.0 list the same entries, and other outlines would count as another topology.
      stores: [
        ...stores.map(({ name }) => name),
        ...(isLinked
          ? [`${TIME_STORE}${sources.map(({ topic }) => topic).sort(compareText)[0]}`]
          : []),
        // A version with an added `keyBy` gets the tasks that write to it.
        ...sinks
          .filter((each) => each.isRepartition)
          .map(({ topic }) => `${TIME_STORE}sink ${topic}`),
      ].sort(compareText),
    }));
    this.assignor = new TaskAssignor(id, () => ({
      url,
      outlines,
      local: directory.names(),
      warm: this.#warmUps
        .all()
        .flatMap(({ id, isWarm }) => (isWarm && this.#hasGlobals() ? [id] : [])),
      isLeaving: this.#isLeaving,
    }));
    const member = { groupId: applicationId, groupInstanceId: id, sessionTimeoutMs };
    const feed = new GroupFeed(
      { ...clients.options, ...member, metadataMaxAgeMs: CHECK_INTERVAL_MS },
      this.assignor,
      settings.leavesWhenClosed,
    );
    this.#producer = new Producer({
      ...clients.options,
      transactionalId: `${applicationId}-${id}`,
      transactionTimeoutMs: settings.transactionTimeoutMs,
      compressionType: settings.compressionType,
      allowAutoTopicCreation: false,
      lingerMs: LINGER_MS,
      // Each topic's own limit decides which records are too large.
      maxRequestSize: LIMITS.batchBytes,
    });
    for (const topic of plan.globalTopics) {
      this.#globals.set(topic, new GlobalCopy(clients, topic, directory, feed.change));
    }
    this.parts = {
      ...parts,
      feed,
      subtopologies: plan.subtopologies,
      runsAll: () => this.#runsAll(plan),
      newState: ({ stores }, partition) =>
        new TaskState(parts, stores, partition, () => feed.change.notify()),
      onProgress: () => {
        this.hasRun();
        this.#progress.hurry();
      },
      batchSizes: new Map(),
      limits: new RecordLimits(clients.environment, settings.compressionType),
      keeper: new RecordKeeper(clients, settings, plan, parts.topics),
      newest: new NewestTimes(
        clients,
        (topic) => this.#seenMs(topic),
        () => feed.change.notify(),
      ),
      warnings: new TimeWarnings(clients),
      tasksOf: (name) =>
        parts.topics.tasksOf(
          plan.subtopologies.find(({ sources }) => sources.some(({ topic }) => topic === name))!,
        ),
      readGlobal: (topic, keys) => (this.#globals.get(topic) as GlobalCopy).getMany(keys),
    };
    this.#progress = new GroupProgress(this.parts, () => this.tasks.all());
    this.#warmUps = new WarmUps(this.parts, () => void this.#reportWarm());
    this.tasks = new Tasks(
      this.parts,
      this.#warmUps,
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

  /**
   * Keeps the tasks running until other instances have restored them, or `stop` aborts. Returns
   * undefined if that would gain nothing.
   */
  handOver(stop: AbortSignal): Promise<void> | undefined {
    const { clients, feed, settings } = this.parts;
    const records = this.tasks.all().reduce((sum, task) => sum + task.changelogRecords, 0);
    const untilMs = clients.nowMs() + settings.handoverTimeoutMs;
    const mayGoOn = (): boolean =>
      !this.assignor.isAlone &&
      this.tasks.all().length > 0 &&
      clients.nowMs() < untilMs &&
      feed.cluster.status().healthy &&
      !stop.aborted;
    if (records <= HANDOVER_RECORDS || !mayGoOn()) return undefined;
    this.#isLeaving = true;
    feed.rejoin();
    return (async () => {
      while (mayGoOn()) await clients.environment.timers.sleep(HANDOVER_CHECK_MS);
    })();
  }

  health(options: StatusOptions | undefined): ClientStatus {
    const { driver, group } = this.parts.feed;
    return driver.status(group.core.member.failure, options);
  }

  /** Whether it has been running. Later moves of tasks do not end that. */
  hasRun(): boolean {
    this.#hasRun ||= this.#state() === "running";
    return this.#hasRun;
  }

  status(): Omit<StreamsStatus, "healthy" | "problems" | "ready"> {
    const { clients } = this.parts;
    const tasks = this.tasks.all().map((task) => task.status());
    return {
      state: this.#state(),
      tasks: tasks.sort((left, right) => left.partition - right.partition),
      warmUps: this.#warmUps.all().map(({ partition, state, subtopology }) => ({
        partition,
        topics: subtopology.sources.map(({ topic }) => topic),
        restoreLag: state.remaining,
      })),
      globalTables: [...this.#globals].map(([topic, copy]) => ({
        topic,
        lag: copy.restorer.remaining,
      })),
      keptTopics: this.parts.topics.kept.names,
      records: { ...this.#counts, restored: clients.restoredRecords },
    };
  }

  #state(): StreamsStatus["state"] {
    const { group } = this.parts.feed;
    if (!group.isAssigned) return "starting";
    const running = this.tasks.all().filter(({ isRunning }) => isRunning);
    const inputsCount = running.reduce((sum, { inputs }) => sum + inputs.length, 0);
    // The member owns a partition some time before its task exists.
    const owned = group.core.member.owned.reduce((sum, each) => sum + each.partitions.length, 0);
    const { awaited = [], isCurrent } = this.assignor;
    const hasAll = isCurrent && awaited.length === 0 && inputsCount >= owned;
    return hasAll && this.#hasGlobals() ? "running" : "restoring";
  }

  /** No task can run without the global tables. A table that fails stops the application itself. */
  async #reportWarm(): Promise<void> {
    await Promise.allSettled([...this.#globals.values()].map((copy) => copy.ready()));
    if (this.assignor.hasNews) this.parts.feed.rejoin();
  }

  #runsAll({ subtopologies }: Plan): boolean {
    const count = subtopologies.reduce((sum, each) => sum + this.parts.topics.tasksOf(each), 0);
    return (
      this.assignor.isAlone &&
      this.tasks.all().filter(({ isRunning }) => isRunning).length === count
    );
  }

  #seenMs(topic: string): number {
    const own = this.tasks
      .all()
      .filter(({ inputs }) => inputs.some((input) => input.topic === topic))
      .map(({ processor }) => processor?.inputs.seenMs(topic) ?? -1);
    return Math.max(this.#progress.seen.get(topic) ?? -1, ...own);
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
      onAssigned: async (partitions) => {
        tasks.onAssigned(partitions);
        await tasks.warmUp(this.assignor.isCurrent ? this.assignor.awaited : []);
        void this.#reportWarm();
      },
      onRevoked: (partitions) => tasks.onRevoked(partitions),
    });
    const interval = new CommitInterval(settings.commitIntervalMs, settings.maxCommitIntervalMs);
    const loop = new TransactionLoop(feed, {
      producer: this.#producer as Producer<unknown, unknown>,
      commitIntervalMs: () => interval.next(this.#counts.processed, tasks.lag()),
      stop,
      open: (end) => {
        tasks.restartBroken();
        return new TaskIntake(parts, tasks, this.#counts, end, new BatchSends(this.#producer));
      },
    });
    for (;;) {
      try {
        return await loop.run();
      } catch (error) {
        if (!parts.limits.learn(error) && !parts.keeper.wasDeleted(error))
          throw parts.keeper.explain(error);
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
      if (this.#state() !== "running") continue;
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
