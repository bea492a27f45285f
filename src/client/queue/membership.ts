/** Keeps a member in its share group, and reports its assignment. */
import { type OttlaError, toOttlaError } from "../../core/model/errors.ts";
import { uuidFrom } from "../../core/model/ids.ts";
import type { ClusterClient } from "../cluster/cluster-client.ts";
import { CoordinatorLink } from "../cluster/coordinator-link.ts";
import { retryDelayMs } from "../cluster/core/retry-delay.ts";
import type { ShareGroupHeartbeatResponse } from "../cluster/messages.ts";
import type { CallOptions } from "../cluster/transport.ts";
import { isUnreachable } from "../errors.ts";
import type { QueuePartition } from "./core/held-record.ts";
import { storeGroupSettings } from "./group-settings.ts";
import type { ResolvedQueueOptions } from "./options.ts";

const JOIN_EPOCH = 0;
const LEAVE_EPOCH = -1;
/** The coordinator removes a member at its session timeout, so leaving is worth only a short wait. */
const LEAVE_MS = 2_000;
/** A member learns of new partitions only from a heartbeat, so it sends them more often than it must. */
const LONGEST_INTERVAL_MS = 1_500;
const RETRY = { minMs: 50, maxMs: 1_000 };

export class Membership {
  readonly memberId: string;
  isRateLimited: () => boolean = () => false;
  /** Since when heartbeats have failed. */
  failure: { readonly error: OttlaError; readonly sinceMs: number } | undefined;
  /** The coordinator's diagnosis of the whole queue, from the last heartbeat. */
  problems: ShareGroupHeartbeatResponse["problems"] = [];
  readonly #cluster: ClusterClient;
  readonly #options: ResolvedQueueOptions;
  readonly #link: CoordinatorLink;
  #epoch = JOIN_EPOCH;
  #hasSent = false;

  constructor(cluster: ClusterClient, options: ResolvedQueueOptions) {
    this.#cluster = cluster;
    this.#options = options;
    this.#link = new CoordinatorLink(cluster, { type: "group", id: options.groupId });
    this.memberId = uuidFrom(cluster.environment.random.bytes(16));
  }

  /**
   * Runs until `signal` aborts or retrying cannot help, and then rejects. The last assignment stays
   * valid while the coordinator is away, because members do not own their partitions.
   */
  async run(
    signal: AbortSignal,
    onAssignment: (partitions: readonly QueuePartition[]) => void,
  ): Promise<never> {
    const cluster = this.#cluster;
    const { requestTimeoutMs: timeoutMs } = cluster.options;
    let hasSettings = false;
    let completeAtMs = cluster.nowMs();
    for (;;) {
      let waitMs: number;
      try {
        if (!hasSettings) await storeGroupSettings(cluster, this.#options, signal);
        hasSettings = true;
        const response = await this.#heartbeat(this.#epoch, { timeoutMs, signal });
        this.#epoch = response.memberEpoch;
        this.failure = undefined;
        this.problems = response.problems;
        const { assignment, heartbeatIntervalMs } = response;
        const maxMs = Math.min(heartbeatIntervalMs, LONGEST_INTERVAL_MS);
        const topics = assignment?.topics ?? [];
        if (assignment !== null) {
          onAssignment(
            topics.flatMap(({ partitions, topic, topicId }) =>
              partitions.map((partition) => ({ topic, topicId, partition })),
            ),
          );
        }
        // A new member gets its partitions from a later heartbeat, and should not idle until then.
        const isComplete = assignment === null || topics.length > 0;
        if (isComplete) completeAtMs = cluster.nowMs() + maxMs;
        const limits = { minMs: RETRY.minMs, maxMs };
        waitMs = isComplete ? maxMs : retryDelayMs(cluster.nowMs() - completeAtMs, limits);
      } catch (thrown) {
        const error = toOttlaError(thrown);
        if (error.code === "UNKNOWN_MEMBER_ID" || error.code === "FENCED_MEMBER_EPOCH") {
          this.#epoch = JOIN_EPOCH;
        } else if (error.code === "GROUP_ID_NOT_FOUND" && this.#epoch !== JOIN_EPOCH) {
          // The group was deleted or the cluster was wiped. A new group starts at the first job.
          this.#epoch = JOIN_EPOCH;
          hasSettings = false;
        } else if (!this.#isTransient(error)) throw error;
        waitMs = retryDelayMs(cluster.nowMs() - this.#failed(error), RETRY);
      }
      await cluster.environment.timers.sleep(waitMs, signal);
    }
  }

  /** Never rejects. */
  async leave(): Promise<void> {
    if (!this.#hasSent) return;
    await this.#heartbeat(LEAVE_EPOCH, { timeoutMs: LEAVE_MS }).catch(() => undefined);
  }

  #heartbeat(memberEpoch: number, options: CallOptions): Promise<ShareGroupHeartbeatResponse> {
    const { groupId, topics } = this.#options;
    // With the topics in each request, a lost response cannot hide an assignment.
    const request = {
      groupId,
      memberId: this.memberId,
      memberEpoch,
      topics,
      rateLimited: this.isRateLimited(),
    };
    return this.#link.call(
      {
        send: (connection, attempt) => {
          this.#hasSent = true;
          return connection.call("ShareGroupHeartbeat", request, attempt);
        },
        shouldRetry: (error) => {
          this.#failed(error);
          return this.#isTransient(error);
        },
      },
      options,
    );
  }

  /** Returns when the failures began. */
  #failed(error: OttlaError): number {
    this.failure = { error, sinceMs: this.failure?.sinceMs ?? this.#cluster.nowMs() };
    return this.failure.sinceMs;
  }

  #isTransient(error: OttlaError): boolean {
    if (error.code === "NO_BROKER_REACHABLE") return this.#cluster.wasReached;
    return error.retriable || isUnreachable(error);
  }
}
