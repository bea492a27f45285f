/**
 * The client side of Kafka's classic group protocol (KIP-62, KIP-345, KIP-394, KIP-429, KIP-814).
 * The member decides when to join, which partitions to revoke, and when they are lost. Work that
 * involves the application goes out as steps, and the driver reports back through `onStepDone`.
 *
 *     out -> joining -> (assigning ->) syncing -> stable -> joining ...
 *              ^                                    |
 *              +-- giving-up (all, eager or lost) --+
 *              +-- revoking (some, cooperative) ----+
 */
import { compareText } from "../../../../core/base/text.ts";
import type {
  Assignments,
  Assignor,
  AssignorMember,
  PartitionCounts,
} from "../../../../core/group/assignors/assignor.ts";
import {
  CONSUMER_PROTOCOL_TYPE,
  type ConsumerAssignment,
  type ConsumerSubscription,
  decodeAssignment,
  decodeSubscription,
  encodeAssignment,
  encodeSubscription,
} from "../../../../core/group/classic/consumer-protocol.ts";
import { type ErrorCode, OttlaError, toOttlaError } from "../../../../core/model/errors.ts";
import { NONE, type PartitionIndex } from "../../../../core/model/ids.ts";
import type { JoinGroupResponse } from "../../../cluster/messages.ts";
import { decodeNotes, encodeNotes } from "./leader-notes.ts";
import {
  contains,
  NO_PARTITIONS,
  type PartitionLists,
  together,
  without,
} from "./partition-lists.ts";
import { PollTimer } from "./poll-timer.ts";
import type { SessionCalls, Settlement } from "./session-calls.ts";

/** An assignor that also sends the same bytes to every member. */
export interface SharingAssignor extends Assignor {
  share?(members: readonly AssignorMember[], assignments: Assignments): Uint8Array;
  /**
   * Receives the bytes with each assignment. Returns false if they describe this member as it was
   * before a restart. A static member then rejoins.
   */
  onShared?(shared: Uint8Array): boolean;
}

export interface GroupMemberOptions {
  readonly groupId: string;
  /** Null: a dynamic member. */
  readonly groupInstanceId: string | null;
  readonly clientId: string;
  readonly sessionTimeoutMs: number;
  readonly heartbeatIntervalMs: number;
  /** Also how long the group waits for this member in a rebalance, as in Kafka. */
  readonly maxPollIntervalMs: number;
  /** In order of preference. */
  readonly assignors: readonly SharingAssignor[];
  /** Whether a static member also sends a leave request, so that its partitions move at once. */
  readonly leavesWhenStatic?: boolean;
  readonly requestTimeoutMs: number;
}

/** Work that the driver does for the member. Steps run one at a time, in order. */
export interface GroupStep {
  readonly id: number;
  /**
   * `revoke`: finish processing, commit, call the callback, then stop fetching. `lost`: stop
   * fetching at once, because another member may own the partitions. `assign`: start at the
   * committed offsets.
   */
  readonly kind: "revoke" | "lost" | "assign";
  readonly partitions: PartitionLists;
  /** The subscription at the member's last join. */
  readonly topics: readonly string[];
}

/**
 * The identity to commit with. "wait": a rebalance must progress first. "none": the consumer is not
 * a member.
 */
export type CommitIdentity =
  { readonly memberId: string; readonly generationId: number } | "wait" | "none";

/** What the driver needs from a member of either group protocol. `GroupMember` documents it. */
export interface Membership extends Omit<GroupMember, "rejoin" | "subscribe"> {
  /** `regex` is a pattern for the broker, which only the consumer protocol has. */
  subscribe(topics: readonly string[], nowMs: number, regex?: string): void;
}

type Phase =
  "out" | "giving-up" | "joining" | "assigning" | "syncing" | "stable" | "revoking" | "leaving";

const JOIN_REFUSALS: ReadonlySet<ErrorCode> = new Set<ErrorCode>(["MEMBER_ID_REQUIRED"]);
const REBALANCE: ReadonlySet<ErrorCode> = new Set<ErrorCode>(["REBALANCE_IN_PROGRESS"]);
/** Errors that mean that the group has moved on without this member. */
const PASSED: ReadonlySet<ErrorCode> = new Set<ErrorCode>([
  "UNKNOWN_MEMBER_ID",
  "ILLEGAL_GENERATION",
]);
/** The coordinator answers a waiting join or sync at most this long after the rebalance timeout. */
const PARKED_SLACK_MS = 5_000;
const NEVER = Number.POSITIVE_INFINITY;

export class GroupMember {
  readonly #options: GroupMemberOptions;
  readonly #calls: SessionCalls;
  readonly #cooperative: boolean;
  readonly #steps: GroupStep[] = [];
  #phase: Phase = "out";
  /** The next action once all partitions are revoked. */
  #after: "join" | "leave" | "out" = "out";
  /** Undefined: not subscribed. */
  #topics: readonly string[] | undefined;
  #joinedTopics: readonly string[] = [];
  #failure: OttlaError | undefined;
  #memberId = "";
  #generationId: number = NONE;
  #owned: PartitionLists = NO_PARTITIONS;
  /** The last assignment and its generation. Sticky assignors get it even after revocation. */
  #last: { readonly generationId: number; readonly partitions: PartitionLists } = NOTHING;
  /** Set when the group must learn of a change. The member rejoins as soon as it can. */
  #rejoin = false;
  /** Incremented to make the responses to earlier calls stale. */
  #attempt = 0;
  #callId = 0;
  #lastStepId = 0;
  /** Id of the step that the member is waiting for. */
  #stepId = 0;
  #revoked: PartitionLists = NO_PARTITIONS;
  /** Set when the old generation can no longer commit and the new one is not known yet. */
  #holdsCommits = false;
  #heartbeatId = 0;
  #heartbeatAtMs = NEVER;
  /**
   * A rebalance notice arrived before the sync response, which can be delayed by the coordinator's
   * log.
   */
  #wasOvertaken = false;
  readonly #polls: PollTimer;
  /** On the leader: the topics that the group's members subscribe to. */
  #watched: readonly string[] = [];
  /** The union of subscribed and watched topics, rebuilt when either changes. */
  #allTopics: readonly string[] = [];
  #divided: ReadonlyMap<string, number> | undefined;
  #joined: JoinGroupResponse | undefined;
  /** True if the member joined without an id and has had no assignment since. */
  #isNew = true;
  #topicsRequest = 0;

  constructor(options: GroupMemberOptions, calls: SessionCalls) {
    this.#options = options;
    this.#calls = calls;
    this.#polls = new PollTimer(options.maxPollIntervalMs);
    // As in Kafka: cooperative only if every assignor is, since any of them may be chosen.
    this.#cooperative = options.assignors.every(({ protocol }) => protocol === "cooperative");
  }

  get owned(): PartitionLists {
    return this.#owned;
  }

  get memberId(): string {
    return this.#memberId;
  }

  get generationId(): number {
    return this.#generationId;
  }

  get isStable(): boolean {
    return this.#phase === "stable";
  }

  /** True if the member is not in the group and has nothing in progress. */
  get isOut(): boolean {
    return this.#phase === "out";
  }

  get isSubscribed(): boolean {
    return this.#topics !== undefined;
  }

  /** Returns the same array until the subscription changes. */
  get subscribedTopics(): readonly string[] {
    return this.#topics ?? [];
  }

  /**
   * The topics whose partition counts this member needs. Returns the same array until they change.
   */
  get watchedTopics(): readonly string[] {
    return this.#allTopics;
  }

  owns(topic: string, partition: PartitionIndex): boolean {
    return contains(this.#owned, topic, partition);
  }

  /**
   * Returns the error that ended the membership. A retriable one is cleared, so that the next poll
   * rejoins.
   */
  takeFailure(): OttlaError | undefined {
    const failure = this.#failure;
    if (failure?.retriable === true) this.#failure = undefined;
    return failure;
  }

  get failure(): OttlaError | undefined {
    return this.#failure;
  }

  /** Joins the group with these topics, or changes the subscription. */
  subscribe(topics: readonly string[], nowMs: number): void {
    const isIn = this.#topics !== undefined && this.#failure === undefined && this.#phase !== "out";
    this.follow(topics, nowMs);
    if (isIn) return;
    this.#polls.restart(nowMs);
    this.#failure = undefined;
    if (this.#phase === "out") this.#join(nowMs);
    else if (this.#phase === "giving-up") this.#after = "join";
  }

  /** Updates the subscribed topics. A member that is out of the group stays out. */
  follow(topics: readonly string[], nowMs: number): void {
    const sorted = [...new Set(topics)].sort(compareText);
    const known = this.#topics;
    if (known?.length === sorted.length && known.every((each, at) => each === sorted[at])) return;
    this.#topics = sorted;
    this.#gatherTopics();
    if (known !== undefined) this.rejoin(nowMs);
  }

  /** Tells the group of a change, such as new user data, as soon as the member can. */
  rejoin(nowMs: number): void {
    this.#rejoin = true;
    if (this.#phase === "stable") this.#prepareJoin(nowMs);
  }

  /** Revokes all partitions and leaves the group. `isOut` is true once that is done. */
  leave(nowMs: number): void {
    this.#topics = undefined;
    this.#gatherTopics();
    this.#rejoin = false;
    if (this.#phase === "out" || this.#phase === "leaving") return;
    if (this.#phase === "giving-up") this.#after = "leave";
    else this.#giveUp("revoke", "leave", nowMs);
  }

  /**
   * Leaves at once, when there is no time for an orderly revocation. The partitions count as lost.
   */
  abandon(nowMs: number): void {
    if (this.#phase === "out" || this.#phase === "leaving") return;
    this.#giveUp("lost", "leave", nowMs);
    // Do not wait for the application's callback, which may be the cause of the delay.
    if (this.#phase === "giving-up") this.#proceed(nowMs);
  }

  /**
   * Reports how many messages the application has requested, and whether it is waiting for one. A
   * member that does not poll for `maxPollIntervalMs` leaves the group (KIP-62). In a concurrent
   * run, `busySinceMs` is when the oldest message in progress was delivered; progress on other
   * messages does not extend its time.
   */
  onProgress(
    pulls: number,
    waiting: boolean,
    nowMs: number,
    busySinceMs: number | undefined = undefined,
  ): void {
    const moved = this.#polls.onProgress(pulls, waiting, nowMs, busySinceMs);
    if (moved && this.#phase === "out" && this.#topics !== undefined && !this.#failure) {
      this.#join(nowMs);
    }
  }

  /** Handles a rebalance notice. The notice may be stale, so a heartbeat confirms it. */
  onRebalancing(nowMs: number): void {
    if (this.#phase === "stable") this.#heartbeatAtMs = nowMs;
    else if (this.#phase === "syncing") this.#wasOvertaken = true;
  }

  /**
   * Heartbeats at once. That opens a stream to the next coordinator, which can then announce
   * rebalances before the next regular heartbeat. It also shows that the member has not died.
   */
  onStreamLost(nowMs: number): void {
    if (this.#beats) this.#heartbeatAtMs = nowMs;
    this.onRebalancing(nowMs);
  }

  /**
   * Applies partition counts, which omit topics that do not exist. `request` is the number that
   * `drain` returned.
   */
  onTopics(counts: PartitionCounts, request: number | undefined, nowMs: number): void {
    if (this.#phase === "assigning" && request === this.#topicsRequest) {
      this.#divide(counts, nowMs);
      return;
    }
    if (this.#watched.length === 0) return;
    const divided = this.#divided;
    const present = countsOf(this.#watched, counts);
    if (divided === undefined) this.#divided = present;
    else if (this.#watched.some((topic) => divided.get(topic) !== present.get(topic))) {
      this.rejoin(nowMs);
    }
  }

  onStepDone(id: number, nowMs: number): void {
    if (id !== this.#stepId) return;
    this.#stepId = 0;
    if (this.#phase === "giving-up") {
      this.#owned = NO_PARTITIONS;
      this.#proceed(nowMs);
    } else if (this.#phase === "revoking") {
      this.#owned = without(this.#owned, this.#revoked);
      // This join tells the group that the partitions are free to be reassigned (KIP-429).
      this.#join(nowMs);
    }
  }

  commitIdentity(): CommitIdentity {
    switch (this.#phase) {
      case "assigning":
      case "syncing":
        // The group is in the next generation, and this member has no assignment in it yet.
        return "wait";
      case "joining":
        if (this.#holdsCommits) return "wait";
        break;
      case "out":
      case "leaving":
        return "none";
    }
    const { memberId, generationId } = this.#identity();
    return generationId === NONE ? "none" : { memberId, generationId };
  }

  /** A commit was rejected because the group is in a later generation. */
  onCommitPassed(
    error: OttlaError,
    sent: { readonly memberId: string; readonly generationId: number },
    nowMs: number,
  ): void {
    if (this.#phase === "joining") this.#holdsCommits = true;
    else this.#onPassed(error, sent, nowMs);
  }

  drain(nowMs: number): {
    readonly steps: readonly GroupStep[];
    /**
     * Topics whose partition counts are needed. The driver passes them to `onTopics` with
     * `request`.
     */
    readonly topics: { readonly request: number; readonly names: readonly string[] } | undefined;
    readonly wakeAtMs: number;
  } {
    const { heartbeatIntervalMs } = this.#options;
    let wakeAtMs = NEVER;
    if (this.#isMember) {
      const expiresMs = this.#polls.expiresAtMs;
      if (expiresMs <= nowMs) this.#expire(nowMs);
      else wakeAtMs = expiresMs;
    }
    if (this.#beats) {
      if (this.#heartbeatAtMs <= nowMs && this.#heartbeatId === 0) {
        this.#heartbeatAtMs = nowMs + heartbeatIntervalMs;
        this.#heartbeat();
      }
      if (this.#heartbeatAtMs > nowMs) wakeAtMs = Math.min(wakeAtMs, this.#heartbeatAtMs);
    }
    const topics =
      this.#phase === "assigning"
        ? { request: this.#topicsRequest, names: this.watchedTopics }
        : undefined;
    return { steps: this.#steps.splice(0), topics, wakeAtMs };
  }

  get #isMember(): boolean {
    return this.#phase !== "out" && this.#phase !== "leaving" && this.#topics !== undefined;
  }

  /** Whether heartbeats are due. The session timeout does not run during a join or a sync. */
  get #beats(): boolean {
    if (this.#generationId === NONE) return false;
    const phase = this.#phase;
    return (
      phase === "stable" || phase === "revoking" || phase === "giving-up" || phase === "assigning"
    );
  }

  #identity() {
    const { groupId, groupInstanceId } = this.#options;
    return {
      groupId,
      memberId: this.#memberId,
      groupInstanceId: groupInstanceId ?? "",
      generationId: this.#generationId,
    };
  }

  #prepareJoin(nowMs: number): void {
    if (this.#cooperative) this.#join(nowMs);
    else this.#giveUp("revoke", "join", nowMs);
  }

  #giveUp(kind: "revoke" | "lost", after: "join" | "leave" | "out", nowMs: number): void {
    this.#forgetCalls();
    // Wait for a revocation that is in progress, and do not revoke its partitions twice.
    const isRevoking = kind === "revoke" && this.#phase === "revoking";
    const partitions = isRevoking ? without(this.#owned, this.#revoked) : this.#owned;
    if (kind === "lost") {
      this.#owned = NO_PARTITIONS;
      this.#generationId = NONE;
      this.#last = NOTHING;
    }
    this.#phase = "giving-up";
    this.#after = after;
    if (partitions.length > 0) this.#step(kind, partitions);
    else if (!isRevoking) this.#proceed(nowMs);
  }

  #step(kind: GroupStep["kind"], partitions: PartitionLists): void {
    this.#steps.push({ id: ++this.#lastStepId, kind, partitions, topics: this.#joinedTopics });
    if (kind !== "assign") this.#stepId = this.#lastStepId;
  }

  #proceed(nowMs: number): void {
    if (this.#after === "join") this.#join(nowMs);
    else if (this.#after === "leave") this.#sendLeave(nowMs);
    else this.#phase = "out";
  }

  #gatherTopics(): void {
    this.#allTopics = [...new Set([...(this.#topics ?? []), ...this.#watched])];
  }

  #forgetCalls(): void {
    this.#attempt++;
    this.#calls.cancel(this.#callId);
    this.#calls.cancel(this.#heartbeatId);
    this.#heartbeatId = 0;
    this.#watched = [];
    this.#gatherTopics();
    this.#divided = undefined;
    this.#joined = undefined;
  }

  #join(nowMs: number): void {
    this.#forgetCalls();
    this.#phase = "joining";
    this.#rejoin = false;
    const { assignors } = this.#options;
    const { generationId, partitions } = this.#last;
    this.#joinedTopics = this.subscribedTopics;
    const subscription = {
      topics: this.#joinedTopics,
      ownedPartitions: this.#cooperative ? this.#owned : NO_PARTITIONS,
      generationId,
      rackId: null,
    };
    const protocols = assignors.map((assignor) => ({
      name: assignor.name,
      metadata: encodeSubscription({
        ...subscription,
        userData: assignor.userData({ generationId, partitions }),
      }),
    }));
    this.#heartbeatAtMs = nowMs + this.#options.heartbeatIntervalMs;
    this.#sendJoin(protocols);
  }

  #sendJoin(protocols: readonly { readonly name: string; readonly metadata: Uint8Array }[]): void {
    const { clientId, maxPollIntervalMs, sessionTimeoutMs } = this.#options;
    const { groupId, groupInstanceId, memberId } = this.#identity();
    const attempt = this.#attempt;
    const join = {
      groupId,
      memberId,
      groupInstanceId,
      clientId,
      sessionTimeoutMs,
      rebalanceTimeoutMs: maxPollIntervalMs,
      protocolType: CONSUMER_PROTOCOL_TYPE,
      protocols,
    };
    this.#callId = this.#calls.send(
      { join },
      {
        patienceMs: maxPollIntervalMs + PARKED_SLACK_MS,
        refusals: JOIN_REFUSALS,
        settled: (settlement) => {
          if (attempt !== this.#attempt) return;
          this.#callId = 0;
          const { answer, error, nowMs } = settlement;
          if (error?.code === "MEMBER_ID_REQUIRED") {
            this.#memberId = answer?.join?.memberId ?? "";
            this.#sendJoin(protocols);
          } else if (error !== undefined) this.#onRefused(error, this.#identity(), nowMs);
          else this.#onJoined(answer?.join ?? undefined, nowMs);
        },
      },
    );
  }

  #onJoined(joined: JoinGroupResponse | undefined, nowMs: number): void {
    if (joined === undefined) {
      this.#fail(new OttlaError("UNKNOWN_SERVER_ERROR", "the JoinGroup response is empty"), nowMs);
      return;
    }
    this.#memberId = joined.memberId;
    this.#generationId = joined.generationId;
    this.#joined = joined;
    this.#holdsCommits = false;
    if (joined.leader !== joined.memberId) {
      this.#sync([]);
      return;
    }
    const topics = new Set<string>();
    for (const { metadata } of joined.members) {
      for (const topic of subscriptionOf(metadata).topics) topics.add(topic);
    }
    this.#watched = [...topics].sort(compareText);
    this.#gatherTopics();
    // The current assignment stays, and the partition counts behind it are unknown (KIP-814).
    if (joined.skipAssignment) this.#sync([]);
    else {
      this.#phase = "assigning";
      this.#topicsRequest++;
    }
  }

  #divide(counts: PartitionCounts, nowMs: number): void {
    const { members, protocolName } = this.#joined as JoinGroupResponse;
    const assignor = this.#options.assignors.find(({ name }) => name === protocolName);
    if (assignor === undefined) {
      const message = `the group uses ${protocolName}, which this member did not offer`;
      this.#fail(new OttlaError("INCONSISTENT_GROUP_PROTOCOL", message), nowMs);
      return;
    }
    this.#divided = countsOf(this.#watched, counts);
    const list = members.map(
      ({ groupInstanceId, memberId, metadata }): AssignorMember => ({
        memberId,
        groupInstanceId: groupInstanceId === "" ? null : groupInstanceId,
        subscription: subscriptionOf(metadata),
      }),
    );
    const assignments = assignor.assign(counts, list);
    const shared = assignor.share?.(list, assignments);
    const divided = [...assignments];
    const partial = sizeOf(divided.flatMap(([, each]) => each)) < sum(this.#divided.values());
    const ownNotes = { partial, counts: this.#divided, shared };
    const notes = partial || shared ? encodeNotes({ partial, counts: new Map(), shared }) : null;
    this.#sync(
      divided.map(([memberId, partitions]) => {
        const userData = memberId === this.#memberId ? encodeNotes(ownNotes) : notes;
        return { memberId, assignment: encodeAssignment({ partitions, userData }) };
      }),
    );
  }

  #sync(
    assignments: readonly { readonly memberId: string; readonly assignment: Uint8Array }[],
  ): void {
    this.#phase = "syncing";
    this.#wasOvertaken = false;
    const attempt = this.#attempt;
    const sent = this.#identity();
    const { protocolName, protocolType } = this.#joined as JoinGroupResponse;
    const settled = ({ answer, error, nowMs }: Settlement) => {
      if (attempt !== this.#attempt) return;
      this.#callId = 0;
      if (error?.code === "REBALANCE_IN_PROGRESS") this.#prepareJoin(nowMs);
      else if (error !== undefined) this.#onRefused(error, sent, nowMs);
      else this.#onAssigned(answer?.sync?.assignment ?? new Uint8Array(0), nowMs);
    };
    this.#callId = this.#calls.send(
      { sync: { ...sent, protocolType, protocolName, assignments } },
      {
        patienceMs: this.#options.maxPollIntervalMs + PARKED_SLACK_MS,
        refusals: REBALANCE,
        settled,
      },
    );
  }

  #onAssigned(bytes: Uint8Array, nowMs: number): void {
    let assignment: ConsumerAssignment;
    try {
      assignment = decodeAssignment(bytes);
    } catch (thrown) {
      this.#fail(toOttlaError(thrown), nowMs);
      return;
    }
    const target = assignment.partitions;
    const { counts, partial, shared } = decodeNotes(assignment.userData);
    const assignor = this.#options.assignors.find(
      ({ name }) => name === this.#joined?.protocolName,
    );
    const isOutdated = shared !== undefined && assignor?.onShared?.(shared) === false;
    if (this.#isNew && this.#options.groupInstanceId !== null) {
      if (isOutdated) this.#rejoin = true;
      // The previous instance died before it rejoined to release partitions that other members wait
      // for.
      if (partial) this.#rejoin = true;
      if (this.#joined?.skipAssignment === true && counts.size > 0) this.#divided = counts;
    }
    this.#isNew = false;
    this.#joined = undefined;
    this.#last = { generationId: this.#generationId, partitions: target };
    this.#heartbeatAtMs = nowMs + (this.#wasOvertaken ? 0 : this.#options.heartbeatIntervalMs);
    const revoked = without(this.#owned, target);
    const added = without(target, this.#owned);
    this.#owned = together(this.#owned, added);
    if (revoked.length > 0) {
      this.#phase = "revoking";
      this.#revoked = revoked;
      this.#step("revoke", revoked);
    } else this.#phase = "stable";
    // Report even an empty assignment, so that the application knows that the rebalance is
    // complete.
    this.#step("assign", added);
    if (this.#phase === "stable" && this.#rejoin) this.#prepareJoin(nowMs);
  }

  #heartbeat(): void {
    const sent = this.#identity();
    const attempt = this.#attempt;
    const { requestTimeoutMs, sessionTimeoutMs } = this.#options;
    this.#heartbeatId = this.#calls.send(
      { heartbeat: sent },
      {
        patienceMs: Math.min(requestTimeoutMs, sessionTimeoutMs),
        refusals: REBALANCE,
        settled: ({ error, nowMs }) => {
          if (attempt !== this.#attempt) return;
          this.#heartbeatId = 0;
          if (error === undefined) return;
          if (error.code !== "REBALANCE_IN_PROGRESS") this.#onRefused(error, sent, nowMs);
          // A member that is revoking partitions rejoins anyway.
          else if (this.#phase === "stable" || this.#phase === "assigning") {
            this.#prepareJoin(nowMs);
          }
        },
      },
    );
  }

  #onRefused(
    error: OttlaError,
    sent: { readonly memberId: string; readonly generationId: number },
    nowMs: number,
  ): void {
    if (PASSED.has(error.code)) this.#onPassed(error, sent, nowMs);
    else this.#fail(error, nowMs);
  }

  /** The group has moved on without this member, and another member may own its partitions. */
  #onPassed(
    error: OttlaError,
    sent: { readonly memberId: string; readonly generationId: number },
    nowMs: number,
  ): void {
    // Ignore an error about an earlier member id or generation.
    if (sent.memberId !== this.#memberId || sent.generationId !== this.#generationId) return;
    if (error.code === "UNKNOWN_MEMBER_ID") this.#forgetId();
    const leaves = this.#phase === "giving-up" && this.#after === "leave";
    this.#giveUp("lost", leaves ? "leave" : "join", nowMs);
  }

  #fail(error: OttlaError, nowMs: number): void {
    this.#failure = error;
    this.#forgetId();
    this.#giveUp("lost", "out", nowMs);
  }

  /**
   * The application has not polled for `maxPollIntervalMs`. The member leaves, and rejoins at the
   * next poll.
   */
  #expire(nowMs: number): void {
    this.#sendLeaveCall(() => undefined);
    this.#forgetId();
    this.#giveUp("lost", "out", nowMs);
  }

  #forgetId(): void {
    this.#memberId = "";
    this.#isNew = true;
  }

  #sendLeave(nowMs: number): void {
    this.#phase = "leaving";
    const done = (leftMs: number) => {
      this.#phase = "out";
      this.#forgetId();
      this.#generationId = NONE;
      // The application subscribed again while the member was leaving.
      if (this.#topics !== undefined) this.#join(leftMs);
    };
    if (!this.#sendLeaveCall((settlement) => done(settlement.nowMs))) done(nowMs);
  }

  /**
   * A static member sends no leave request, and keeps its partitions until its session times out
   * (KIP-345).
   */
  #sendLeaveCall(settled: (settlement: Settlement) => void): boolean {
    const { groupId, groupInstanceId, leavesWhenStatic, requestTimeoutMs } = this.#options;
    if (this.#memberId === "" || (groupInstanceId !== null && !leavesWhenStatic)) return false;
    const members = [{ memberId: this.#memberId, groupInstanceId: groupInstanceId ?? "" }];
    this.#calls.send({ leave: { groupId, members } }, { patienceMs: requestTimeoutMs, settled });
    return true;
  }
}

const NOTHING = { generationId: NONE, partitions: NO_PARTITIONS };

function countsOf(topics: readonly string[], counts: PartitionCounts): ReadonlyMap<string, number> {
  return new Map(topics.map((topic) => [topic, counts.get(topic) ?? 0]));
}

function sizeOf(lists: PartitionLists): number {
  return sum(lists.map(({ partitions }) => partitions.length));
}

function sum(numbers: Iterable<number>): number {
  let total = 0;
  for (const each of numbers) total += each;
  return total;
}

/**
 * A member with an unreadable subscription gets no partitions. The others are assigned as usual.
 */
function subscriptionOf(metadata: Uint8Array): ConsumerSubscription {
  try {
    return decodeSubscription(metadata);
  } catch {
    return {
      topics: [],
      userData: null,
      ownedPartitions: [],
      generationId: NONE,
      rackId: null,
    };
  }
}
