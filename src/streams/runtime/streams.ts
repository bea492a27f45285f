/** The public class that runs a topology against brokers. */
import { invalidArgument } from "../../client/arguments.ts";
import { errorMessage } from "../../client/consumer/dead-letters.ts";
import { closedError } from "../../client/errors.ts";
import type { StatusOptions } from "../../client/observability/status.ts";
import { OttlaError } from "../../core/model/errors.ts";
import { compile, type QueryablePlan } from "../processor/compile.ts";
import type { Queryable, TableQuery, Topology } from "../topology/index.ts";
import { Clients } from "./clients.ts";
import { Instance } from "./instance.ts";
import { registerMetrics } from "./metrics.ts";
import { type Settings, type StreamsOptions, streamsSettings } from "./options.ts";
import { Queries, type QueryHandler } from "./queries.ts";
import { sharedController } from "./signals.ts";
import { StateDirectory } from "./state/state-directory.ts";
import { noCounts, type StreamsStatus } from "./status.ts";
import { Topics } from "./topics.ts";
import { reportWaits } from "./wait-reports.ts";

/**
 * Runs a topology with exactly-once results. Instances with the same `applicationId` share the work.
 *
 *     await using app = new Streams(topology, { bootstrapServers, applicationId: "billing", stateDir });
 *     process.once("SIGTERM", () => app.close());
 *     await app.run();
 */
export class Streams implements AsyncDisposable {
  /**
   * Answers the queries that other instances forward. Serve it at `advertisedUrl`. It checks no
   * credentials and can read every table, so put it behind the application's own login.
   */
  readonly handler: QueryHandler;
  readonly #settings: Settings;
  readonly #plan: QueryablePlan;
  readonly #clients: Clients;
  readonly #queries: Queries;
  readonly #stop = sharedController();
  #instance: Instance | undefined;
  #running: Promise<void> | undefined;
  #closing: Promise<void> | undefined;
  #failure: { readonly error: unknown } | undefined;

  /** Throws INVALID_ARGUMENT. */
  constructor(topology: Topology, options: StreamsOptions) {
    const settings = streamsSettings(options);
    const { applicationId, deadLetterTopic } = settings;
    const plan = compile(topology, applicationId);
    const read = plan.subtopologies.flatMap(({ sources }) => sources.map(({ topic }) => topic));
    if (deadLetterTopic !== undefined && read.includes(deadLetterTopic)) {
      const allowed = "a topic that the topology does not read";
      throw invalidArgument("deadLetter.topic", deadLetterTopic, allowed);
    }
    this.#settings = settings;
    this.#plan = plan;
    this.#clients = new Clients({ ...options, clientId: options.clientId ?? applicationId });
    this.#queries = new Queries({
      clients: this.#clients,
      plan,
      settings,
      stop: this.#stop.signal,
      instance: () => this.#instance,
    });
    this.handler = this.#queries.handler;
  }

  /**
   * Checks the topics, joins the group and processes records until `close`. It continues through
   * rebalances and broker outages. Any other error closes the instance and rejects: what a codec or
   * step throws, UNKNOWN_TOPIC_OR_PARTITION, INVALID_PARTITIONS, INVALID_ARGUMENT (a renamed store),
   * OFFSET_OUT_OF_RANGE (expired input) or DIRECTORY_LOCKED.
   */
  async run(): Promise<void> {
    if (this.#stop.signal.aborted) throw closedError("application");
    if (this.#running !== undefined) {
      throw new OttlaError("INVALID_ARGUMENT", "run() was already called; expected one call");
    }
    this.#running = this.#run();
    await this.#running;
    if (this.#failure !== undefined) throw this.#failure.error;
  }

  /**
   * Reads a table's committed state, on the instances that own its keys. A read waits through a
   * rebalance or a restoration, and rejects with REQUEST_TIMED_OUT after `queryTimeoutMs`.
   */
  query<Key, Result>(table: Queryable<Key, Result>): TableQuery<Key, Result> {
    const query: unknown = this.#queries.of(this.#plan.storeOf(table));
    return query as TableQuery<Key, Result>;
  }

  /** Returns the instance's health, tasks, lag and record counts. It does not wait for a broker. */
  status(options?: StatusOptions): StreamsStatus {
    const instance = this.#instance;
    const status = instance?.status() ?? {
      state: "starting",
      tasks: [],
      warmUps: [],
      globalTables: [],
      keptTopics: [],
      records: { ...noCounts(), restored: 0 },
    };
    if (this.#stop.signal.aborted) {
      const why = this.#failure === undefined ? "" : `: ${errorMessage(this.#failure.error)}`;
      const problems = [`the application has stopped${why}`];
      return { ...status, state: "stopped", ready: false, healthy: false, problems };
    }
    const { healthy, problems } =
      instance?.health(options) ?? this.#clients.feed.cluster.status(options);
    const ready = healthy && this.#closing === undefined && instance?.hasRun() === true;
    return { ...status, ready, healthy, problems };
  }

  /**
   * Hands the tasks to the other instances, commits and closes the stores. Tasks with much state run
   * on for up to `handoverTimeoutMs`. Then it waits for brokers for at most `transactionTimeoutMs`.
   * Idempotent.
   */
  close(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.close();
  }

  async #close(): Promise<void> {
    const handingOver = this.#instance?.handOver(this.#stop.signal);
    if (handingOver !== undefined) await handingOver;
    this.#stop.abort();
    await (this.#running ?? this.#clients.close());
  }

  /** An error during the shutdown loses nothing: the next owner repeats the uncommitted work. */
  readonly #fail = (error: unknown): void => {
    if (!this.#stop.signal.aborted) this.#failure = { error };
    this.#stop.abort();
  };

  async #run(): Promise<void> {
    const clients = this.#clients;
    const settings = this.#settings;
    const { applicationId, stateDir } = settings;
    const { metrics } = clients.options;
    const { signal } = this.#stop;
    const directory = new StateDirectory(clients, stateDir, applicationId);
    const topics = new Topics(clients, this.#plan, settings);
    let unregister: (() => void) | undefined;
    let reporting: Promise<void> | undefined;
    try {
      unregister =
        metrics && registerMetrics(metrics, { applicationId, status: () => this.status() });
      await directory.lock();
      const id = await directory.instanceId();
      await clients.retrying(signal, () => topics.prepare(directory.names(), signal));
      const parts = {
        clients,
        directory,
        topics,
        settings,
        fail: (error: unknown) => this.#fail(topics.explain(error)),
      };
      this.#instance = new Instance(parts, this.#plan, id);
      reporting = reportWaits(this.#instance, signal);
      await this.#instance.run(signal);
    } catch (thrown) {
      this.#fail(thrown);
    }
    unregister?.();
    await Promise.allSettled([clients.close(), directory.unlock(), reporting]);
  }
}
