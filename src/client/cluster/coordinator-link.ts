/** Unary calls to one coordinator, whose address is cached until a call fails. */
import { OttlaError, toOttlaError } from "../../core/model/errors.ts";
import type { BrokerId } from "../../core/model/ids.ts";
import { errorFrom } from "../errors.ts";
import { type ClusterClient, RETRY_LIMITS } from "./cluster-client.ts";
import { retryDelayMs } from "./core/retry-delay.ts";
import { QUICK_ATTEMPT_MS } from "./leader-calls.ts";
import type { CallOptions, Connection } from "./transport.ts";

export interface CoordinatorKey {
  readonly type: "group" | "transaction";
  /** The group id or the transactional id. */
  readonly id: string;
}

export interface LinkCall<Result> {
  readonly send: (
    connection: Connection,
    options: CallOptions,
    coordinator: BrokerId,
  ) => Promise<Result>;
  /** Called for each failed attempt, including a failed lookup. */
  readonly shouldRetry: (error: OttlaError) => boolean;
}

export class CoordinatorLink {
  readonly key: CoordinatorKey;
  readonly #cluster: ClusterClient;
  #brokerId: BrokerId | undefined;

  constructor(cluster: ClusterClient, key: CoordinatorKey) {
    this.#cluster = cluster;
    this.key = key;
  }

  /** Rejects with the error that `shouldRetry` refused, or with the last one at the timeout. */
  async call<Result>(call: LinkCall<Result>, options: CallOptions): Promise<Result> {
    const cluster = this.#cluster;
    const { signal, timeoutMs } = options;
    const startMs = cluster.nowMs();
    const leftMs = (): number => Math.max(1, timeoutMs - (cluster.nowMs() - startMs));
    // A frozen coordinator never answers, so attempts are short. They grow for a slow one.
    let attemptMs = QUICK_ATTEMPT_MS;
    for (;;) {
      try {
        const brokerId = this.#brokerId ?? (await this.#find({ signal, timeoutMs: leftMs() }));
        const connection = cluster.connection(brokerId);
        if (connection === undefined) {
          throw new OttlaError("COORDINATOR_NOT_AVAILABLE", `broker ${brokerId} is not known`);
        }
        this.#brokerId = brokerId;
        const limitMs = Math.min(leftMs(), attemptMs, cluster.options.requestTimeoutMs);
        return await call.send(connection, { signal, timeoutMs: limitMs }, brokerId);
      } catch (thrown) {
        const error = toOttlaError(thrown);
        if (!call.shouldRetry(error)) throw error;
        if (error.code === "REQUEST_TIMED_OUT") attemptMs *= 2;
        if (error.code !== "CONCURRENT_TRANSACTIONS") {
          this.#brokerId = undefined;
          // A partitioned coordinator still names itself, so the lookup goes to another broker.
          cluster.rotateBroker();
        }
        const waitMs = retryDelayMs(cluster.nowMs() - startMs, RETRY_LIMITS);
        const { wasReached } = cluster;
        if (leftMs() <= waitMs || !wasReached) throw error;
        await cluster.environment.timers.sleep(waitMs, signal);
      }
    }
  }

  async #find(options: CallOptions): Promise<BrokerId> {
    const cluster = this.#cluster;
    const { id, type } = this.key;
    const hedged = { ...options, hedge: true };
    const { coordinators } =
      type === "group"
        ? await cluster.find("FindCoordinator", { groupIds: [id] }, hedged)
        : await cluster.find("FindTransactionCoordinator", { transactionalIds: [id] }, hedged);
    const [found] = coordinators;
    if (found?.error) throw errorFrom(found.error);
    if (!found?.coordinator) {
      throw new OttlaError("COORDINATOR_NOT_AVAILABLE", `${id} has no coordinator at the moment`);
    }
    const { brokerId } = found.coordinator;
    if (cluster.cache.broker(brokerId) === undefined) {
      await cluster.refresh([], { ...options, allowAutoTopicCreation: false });
    }
    return brokerId;
  }
}
