/**
 * The pure core of a group client: membership, commits and offset fetches over one coordinator
 * stream. The driver executes the effects of `drain` and reports their results.
 */
import type { PartitionCounts } from "../../../../core/group/assignors/assignor.ts";
import type { OttlaError } from "../../../../core/model/errors.ts";
import { type BrokerId, NONE } from "../../../../core/model/ids.ts";
import type {
  FetchedOffsetMessage,
  GroupResponse,
  TopicPartitionMessage,
} from "../../../cluster/messages.ts";
import { GroupCommits, type OffsetToCommit } from "./commits.ts";
import { ConsumerMember, type ConsumerMemberOptions } from "./consumer-member.ts";
import {
  type CommitIdentity,
  GroupMember,
  type GroupMemberOptions,
  type GroupStep,
  type Membership,
} from "./member.ts";
import { NO_PARTITIONS } from "./partition-lists.ts";
import {
  type CallsEffects,
  type Coordinator,
  SessionCalls,
  type SessionCallsOptions,
} from "./session-calls.ts";

export interface GroupCoreOptions extends GroupMemberOptions, SessionCallsOptions {}

export interface GroupCoreEffects extends CallsEffects {
  /** Steps to run in order. The driver reports each with `member.onStepDone`. */
  readonly steps: readonly GroupStep[];
  /**
   * Topics whose partition counts are needed. The driver passes them to `member.onTopics` with
   * `request`.
   */
  readonly topics: { readonly request: number; readonly names: readonly string[] } | undefined;
}

export class GroupCore {
  readonly member: Membership;
  readonly #options: GroupCoreOptions;
  readonly #calls: SessionCalls;
  readonly #commits: GroupCommits;
  #owned = NO_PARTITIONS;

  /** With `consumer`, the member speaks the consumer group protocol instead of the classic one. */
  constructor(
    options: GroupCoreOptions,
    consumer?: Pick<ConsumerMemberOptions, "newMemberId" | "remoteAssignor">,
  ) {
    this.#options = options;
    this.#calls = new SessionCalls(options);
    this.member =
      consumer === undefined
        ? new GroupMember(options, this.#calls)
        : new ConsumerMember({ ...options, ...consumer }, this.#calls);
    this.#commits = new GroupCommits(options, this.#calls, {
      identity: () => this.commitIdentity(),
      owns: (topic, partition) => this.owns({ topic, partition }),
      onPassed: (error, sent, nowMs) => this.member.onCommitPassed(error, sent, nowMs),
    });
  }

  get coordinator(): BrokerId | undefined {
    return this.#calls.coordinator;
  }

  commitIdentity(): CommitIdentity {
    return this.#isOutside ? { memberId: "", generationId: NONE } : this.member.commitIdentity();
  }

  /** Whether this consumer may commit the partition's offset. */
  owns({ partition, topic }: TopicPartitionMessage): boolean {
    return this.#isOutside || this.member.owns(topic, partition);
  }

  /**
   * `settled` is called once, with the request's error or the first partition's. Takes at most
   * `LIMITS.offsetsPerRequestCount` offsets, each partition once.
   */
  commit(
    offsets: readonly OffsetToCommit[],
    nowMs: number,
    settled: (error: OttlaError | undefined) => void,
  ): void {
    const deadlineMs = nowMs + this.#options.requestTimeoutMs;
    this.#commits.commit({ offsets, deadlineMs, settled });
  }

  /** Fetches committed offsets. Each partition may have its own error. */
  fetchOffsets(
    partitions: readonly TopicPartitionMessage[],
    nowMs: number,
    settled: (error: OttlaError | undefined, offsets: readonly FetchedOffsetMessage[]) => void,
  ): void {
    const { groupId, requestTimeoutMs } = this.#options;
    // `requireStable` avoids reading an offset that an in-flight commit may replace.
    const fetch = { groupId, partitions, requireStable: true, withTimes: true };
    this.#calls.send(
      { fetch },
      {
        deadlineMs: nowMs + requestTimeoutMs,
        patienceMs: requestTimeoutMs,
        settled: ({ answer, error }) => settled(error, answer?.fetch?.partitions ?? []),
      },
    );
  }

  onCoordinator(found: Coordinator, nowMs: number): void {
    this.#calls.onCoordinator(found, nowMs);
  }

  onLookupFailed(error: OttlaError, how: { readonly final: boolean }, nowMs: number): void {
    this.#calls.onLookupFailed(error, how, nowMs);
  }

  onStreamLost(brokerId: BrokerId, error: OttlaError, nowMs: number): void {
    this.#calls.onStreamLost(brokerId, error, nowMs);
    this.member.onStreamLost(nowMs);
  }

  onAnswers(brokerId: BrokerId, answers: readonly GroupResponse[], nowMs: number): void {
    for (const answer of answers) {
      if (answer.correlationId !== 0) this.#calls.onAnswer(brokerId, answer, nowMs);
      else if (answer.rebalancing?.groupId === this.#options.groupId) {
        this.member.onRebalancing(nowMs);
      }
    }
  }

  onTopics(counts: PartitionCounts, request: number | undefined, nowMs: number): void {
    this.member.onTopics(counts, request, nowMs);
  }

  /** Fails all pending commits and offset fetches. Do not drain afterwards. */
  failAll(error: OttlaError, nowMs: number): void {
    this.#calls.failAll(error, nowMs);
    this.#commits.failAll(error);
  }

  drain(nowMs: number): GroupCoreEffects {
    this.#calls.expire(nowMs);
    const member = this.member.drain(nowMs);
    // A partition that is revoked and reassigned is seen here in between, because the join needs a
    // `drain`.
    if (this.#owned !== this.member.owned) {
      this.#owned = this.member.owned;
      this.#commits.onOwned();
    }
    const commitsWakeAtMs = this.#commits.drain(nowMs);
    const calls = this.#calls.drain(nowMs);
    return {
      sends: calls.sends,
      drops: calls.drops,
      lookupWanted: calls.lookupWanted,
      steps: member.steps,
      topics: member.topics,
      wakeAtMs: Math.min(calls.wakeAtMs, member.wakeAtMs, commitsWakeAtMs),
    };
  }

  /** True with manual assignment, where offsets are committed from outside the group. */
  get #isOutside(): boolean {
    return this.member.isOut && !this.member.isSubscribed;
  }
}
