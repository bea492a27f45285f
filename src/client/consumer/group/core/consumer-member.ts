/**
 * The client side of the consumer group protocol (KIP-848). The coordinator computes the
 * assignment, and the member moves towards it through heartbeats: it revokes what it must give up,
 * reports that, and takes what it is given. Partitions that stay are never touched.
 *
 * Every heartbeat is a full one. A lost response therefore needs no special care, and each
 * response carries the whole assignment.
 */
import { compareText } from "../../../../core/base/text.ts";
import {
  JOIN_EPOCH,
  LEAVE_EPOCH,
  STATIC_LEAVE_EPOCH,
} from "../../../../core/group/consumer/calls.ts";
import { type ErrorCode, OttlaError } from "../../../../core/model/errors.ts";
import { NONE, type PartitionIndex } from "../../../../core/model/ids.ts";
import type {
  AssignedTopicMessage,
  ConsumerHeartbeatRequest,
  ConsumerHeartbeatResponse,
} from "../../../cluster/messages.ts";
import type { CommitIdentity, GroupMemberOptions, GroupStep, Membership } from "./member.ts";
import { contains, type PartitionLists } from "./partition-lists.ts";
import { PollTimer } from "./poll-timer.ts";
import type { SessionCalls } from "./session-calls.ts";

export interface ConsumerMemberOptions
  extends Pick<
    GroupMemberOptions,
    "clientId" | "groupId" | "groupInstanceId" | "maxPollIntervalMs" | "requestTimeoutMs"
  > {
  /** The broker's assignor; "" for its default. */
  readonly remoteAssignor: string;
  readonly newMemberId: () => string;
}

interface Subscription {
  readonly topics: readonly string[];
  /** An RE2 pattern for the broker; "" for none. */
  readonly regex: string;
}

type Assignment = readonly AssignedTopicMessage[];
/** `giving-up`: all partitions are being revoked, or their loss is being reported. */
type Phase = "out" | "active" | "giving-up" | "leaving";

/** Errors that mean that the group has moved on without this member. */
const FENCED: ReadonlySet<ErrorCode> = new Set<ErrorCode>([
  "UNKNOWN_MEMBER_ID",
  "FENCED_MEMBER_EPOCH",
]);
/** Far below the session timeout, so that a dead connection is replaced in time. */
const HEARTBEAT_PATIENCE_MS = 10_000;
const NEVER = Number.POSITIVE_INFINITY;
const NO_TOPICS: readonly string[] = [];
const NOTHING: Assignment = [];

export class ConsumerMember implements Membership {
  readonly #options: ConsumerMemberOptions;
  readonly #calls: SessionCalls;
  readonly #polls: PollTimer;
  readonly #steps: GroupStep[] = [];
  #phase: Phase = "out";
  /** The next action once all partitions are given up. */
  #after: "join" | "leave" | "out" = "out";
  #isSubscribed = false;
  #subscription: Subscription = { topics: NO_TOPICS, regex: "" };
  /** The subscription of the last heartbeat that was answered. */
  #accepted: Subscription | undefined;
  /** The subscription whose complete assignment the application has been given. */
  #reported: Subscription | undefined;
  #failure: OttlaError | undefined;
  #memberId = "";
  #epoch: number = JOIN_EPOCH;
  /** Includes partitions that are being revoked. */
  #owned = NOTHING;
  #revoking = NOTHING;
  #lastStepId = 0;
  /** Id of the step that the member is waiting for. */
  #stepId = 0;
  #heartbeatId = 0;
  #heartbeatAtMs = NEVER;
  /** A join waits for the leave before it, which frees the instance id and the partitions. */
  #isLeaveInFlight = false;
  /** Set from a commit's STALE_MEMBER_EPOCH until the next heartbeat's response. */
  #holdsCommits = false;

  constructor(options: ConsumerMemberOptions, calls: SessionCalls) {
    this.#options = options;
    this.#calls = calls;
    this.#polls = new PollTimer(options.maxPollIntervalMs);
  }

  get owned(): PartitionLists {
    return this.#owned;
  }

  get memberId(): string {
    return this.#memberId;
  }

  /** The member epoch. */
  get generationId(): number {
    return this.#epoch === JOIN_EPOCH ? NONE : this.#epoch;
  }

  get isStable(): boolean {
    return this.#phase === "active" && this.#stepId === 0 && this.#accepted === this.#subscription;
  }

  get isOut(): boolean {
    return this.#phase === "out";
  }

  get isSubscribed(): boolean {
    return this.#isSubscribed;
  }

  get subscribedTopics(): readonly string[] {
    return this.#isSubscribed ? this.#subscription.topics : NO_TOPICS;
  }

  /** The coordinator watches their partition counts, but the member needs their ids. */
  get watchedTopics(): readonly string[] {
    return this.subscribedTopics;
  }

  get failure(): OttlaError | undefined {
    return this.#failure;
  }

  takeFailure(): OttlaError | undefined {
    const failure = this.#failure;
    if (failure?.retriable === true) this.#failure = undefined;
    return failure;
  }

  owns(topic: string, partition: PartitionIndex): boolean {
    return contains(this.#owned, topic, partition);
  }

  subscribe(topics: readonly string[], nowMs: number, regex = ""): void {
    const isIn = this.#isSubscribed && this.#failure === undefined && this.#phase !== "out";
    this.follow(topics, nowMs, regex);
    if (isIn) return;
    this.#polls.restart(nowMs);
    this.#failure = undefined;
    if (this.#phase === "giving-up") this.#after = "join";
    else this.#join(nowMs);
  }

  follow(topics: readonly string[], nowMs: number, regex = ""): void {
    const sorted = [...new Set(topics)].sort(compareText);
    const known = this.#subscription;
    const isSame = known.regex === regex && known.topics.join() === sorted.join();
    if (this.#isSubscribed && isSame) return;
    this.#isSubscribed = true;
    this.#subscription = { topics: sorted, regex };
    this.#heartbeatAtMs = nowMs;
  }

  leave(nowMs: number): void {
    this.#isSubscribed = false;
    if (this.#phase === "giving-up") this.#after = "leave";
    if (this.#phase !== "active") return;
    this.#phase = "giving-up";
    this.#after = "leave";
    // A revocation in progress finishes first, so that no partition is revoked twice.
    const rest = minus(this.#owned, this.#revoking);
    if (rest.length > 0) this.#step("revoke", rest);
    else if (this.#stepId === 0) this.#proceed(nowMs);
  }

  abandon(nowMs: number): void {
    if (this.#phase === "out" || this.#phase === "leaving") return;
    this.#lose("leave", nowMs);
    // Do not wait for the application's callback, which may be the cause of the delay.
    if (this.#phase === "giving-up") this.#proceed(nowMs);
  }

  onProgress(pulls: number, waiting: boolean, nowMs: number, busySinceMs?: number): void {
    const hasPolled = this.#polls.onProgress(pulls, waiting, nowMs, busySinceMs);
    if (hasPolled && this.isOut && this.#isSubscribed && !this.#failure) this.#join(nowMs);
  }

  /** The group has a new target, or a partition has become free. */
  onRebalancing(nowMs: number): void {
    this.#heartbeatAtMs = nowMs;
  }

  onStreamLost(nowMs: number): void {
    this.onRebalancing(nowMs);
  }

  onTopics(): void {
    // Partition counts matter only to an assignor, which runs on the broker.
  }

  onStepDone(id: number, nowMs: number): void {
    if (id !== this.#stepId) return;
    this.#stepId = 0;
    if (this.#phase === "giving-up") {
      this.#owned = NOTHING;
      this.#proceed(nowMs);
      return;
    }
    this.#owned = minus(this.#owned, this.#revoking);
    this.#revoking = NOTHING;
    // This heartbeat frees the partitions for their next owner.
    this.#heartbeatAtMs = nowMs;
  }

  commitIdentity(): CommitIdentity {
    if (this.#epoch === JOIN_EPOCH) return "none";
    return this.#holdsCommits ? "wait" : { memberId: this.#memberId, generationId: this.#epoch };
  }

  onCommitPassed(
    error: OttlaError,
    sent: { readonly memberId: string; readonly generationId: number },
    nowMs: number,
  ): void {
    if (sent.memberId !== this.#memberId || sent.generationId !== this.#epoch) return;
    if (FENCED.has(error.code)) this.#onFenced(nowMs);
    else {
      this.#holdsCommits = true;
      this.#heartbeatAtMs = nowMs;
    }
  }

  drain(nowMs: number): ReturnType<Membership["drain"]> {
    let wakeAtMs = NEVER;
    if (this.#isSubscribed && (this.#phase === "active" || this.#phase === "giving-up")) {
      const { expiresAtMs } = this.#polls;
      if (expiresAtMs > nowMs) wakeAtMs = expiresAtMs;
      else if (this.#memberId !== "") this.#expire(nowMs);
    }
    const beats = this.#phase === "active" || this.#epoch !== JOIN_EPOCH;
    if (beats && this.#heartbeatId === 0 && !this.#isLeaveInFlight) {
      if (this.#heartbeatAtMs <= nowMs) this.#heartbeat();
      else wakeAtMs = Math.min(wakeAtMs, this.#heartbeatAtMs);
    }
    return { steps: this.#steps.splice(0), topics: undefined, wakeAtMs };
  }

  /** A fenced member keeps its id, so that the group does not wait for its former self. */
  #join(nowMs: number): void {
    this.#phase = "active";
    if (this.#memberId === "") this.#memberId = this.#options.newMemberId();
    this.#accepted = undefined;
    this.#reported = undefined;
    this.#heartbeatAtMs = nowMs;
  }

  #request(memberEpoch: number): ConsumerHeartbeatRequest {
    const { clientId, groupId, groupInstanceId, maxPollIntervalMs, remoteAssignor } = this.#options;
    return {
      groupId,
      memberId: this.#memberId,
      memberEpoch,
      groupInstanceId: groupInstanceId ?? "",
      clientId,
      rebalanceTimeoutMs: maxPollIntervalMs,
      topics: this.#subscription.topics,
      topicRegex: this.#subscription.regex,
      assignor: remoteAssignor,
      owned: memberEpoch > JOIN_EPOCH ? this.#owned : NOTHING,
    };
  }

  get #patienceMs(): number {
    return Math.min(this.#options.requestTimeoutMs, HEARTBEAT_PATIENCE_MS);
  }

  #heartbeat(): void {
    const subscription = this.#subscription;
    this.#heartbeatAtMs = NEVER;
    this.#heartbeatId = this.#calls.send(
      { consumerHeartbeat: this.#request(this.#epoch) },
      {
        patienceMs: this.#patienceMs,
        settled: ({ answer, error, nowMs }) => {
          this.#heartbeatId = 0;
          const response = answer?.consumerHeartbeat ?? undefined;
          if (error !== undefined && FENCED.has(error.code)) this.#onFenced(nowMs);
          else if (response !== undefined) this.#onResponse(response, subscription, nowMs);
          else this.#fail(error ?? emptyResponse(), nowMs);
        },
      },
    );
  }

  /**
   * Partitions are taken only here, while no heartbeat is in flight. The coordinator may give away
   * at once any partition that a heartbeat does not list as owned.
   */
  #onResponse(response: ConsumerHeartbeatResponse, sent: Subscription, nowMs: number): void {
    this.#epoch = response.memberEpoch;
    this.#accepted = sent;
    this.#holdsCommits = false;
    this.#heartbeatAtMs = Math.min(this.#heartbeatAtMs, nowMs + response.heartbeatIntervalMs);
    // The heartbeat that follows the revocation gets the assignment again.
    if (this.#phase !== "active" || this.#stepId !== 0) return;
    const revoked = minus(this.#owned, response.assignment);
    if (revoked.length > 0) {
      this.#revoking = revoked;
      this.#step("revoke", revoked);
      return;
    }
    const added = minus(response.assignment, this.#owned);
    if (added.length > 0) this.#owned = response.assignment;
    else if (response.pending || this.#reported === sent) return;
    // A complete assignment is reported even if it is empty, because `subscribe` waits for it.
    if (!response.pending) this.#reported = sent;
    this.#step("assign", added, response.pending ? NO_TOPICS : sent.topics);
  }

  #step(kind: GroupStep["kind"], assignment: Assignment, topics = NO_TOPICS): void {
    const partitions = assignment.map(({ partitions, topic }) => ({ topic, partitions }));
    this.#steps.push({ id: ++this.#lastStepId, kind, partitions, topics });
    if (kind !== "assign") this.#stepId = this.#lastStepId;
  }

  #proceed(nowMs: number): void {
    this.#stepId = 0;
    this.#revoking = NOTHING;
    if (this.#after === "join") this.#join(nowMs);
    else if (this.#after === "leave") {
      this.#sendLeave();
      this.#phase = this.#isLeaveInFlight ? "leaving" : "out";
    } else this.#phase = "out";
  }

  /** Other members may own the partitions already. */
  #lose(after: "join" | "leave" | "out", nowMs: number): void {
    const lost = this.#owned;
    this.#forgetEpoch();
    this.#owned = NOTHING;
    this.#phase = "giving-up";
    this.#after = after;
    if (lost.length > 0) this.#step("lost", lost);
    else this.#proceed(nowMs);
  }

  #forgetEpoch(): void {
    this.#calls.cancel(this.#heartbeatId);
    this.#heartbeatId = 0;
    this.#epoch = JOIN_EPOCH;
    this.#holdsCommits = false;
  }

  #onFenced(nowMs: number): void {
    this.#lose(this.#isSubscribed ? "join" : "leave", nowMs);
  }

  /** A member that the group still has, as after an invalid pattern, leaves to free its partitions. */
  #fail(error: OttlaError, nowMs: number): void {
    this.#failure = error;
    if (this.#epoch !== JOIN_EPOCH) this.#sendLeave();
    this.#memberId = "";
    this.#lose("out", nowMs);
  }

  /** The application has not polled in time. The member leaves, and joins again at the next poll. */
  #expire(nowMs: number): void {
    this.#sendLeave();
    this.#lose("out", nowMs);
  }

  /** A static member's partitions stay reserved for it until its session times out. */
  #sendLeave(): void {
    this.#forgetEpoch();
    if (this.#memberId === "" || this.#isLeaveInFlight) return;
    const isStatic = this.#options.groupInstanceId !== null;
    const request = this.#request(isStatic ? STATIC_LEAVE_EPOCH : LEAVE_EPOCH);
    this.#memberId = "";
    this.#isLeaveInFlight = true;
    const settled = (): void => {
      this.#isLeaveInFlight = false;
      if (this.#phase === "leaving") this.#phase = "out";
    };
    this.#calls.send(
      { consumerHeartbeat: { ...request, topicRegex: "", assignor: "" } },
      { patienceMs: this.#patienceMs, settled },
    );
  }
}

/** Compares by topic id, so that a re-created topic is revoked and then assigned. */
function minus(left: Assignment, right: Assignment): Assignment {
  const excluded = new Map(right.map(({ partitions, topicId }) => [topicId, new Set(partitions)]));
  return left
    .map((each) => {
      const gone = excluded.get(each.topicId);
      return { ...each, partitions: each.partitions.filter((one) => gone?.has(one) !== true) };
    })
    .filter(({ partitions }) => partitions.length > 0);
}

function emptyResponse(): OttlaError {
  return new OttlaError("UNKNOWN_SERVER_ERROR", "the heartbeat response is empty");
}
