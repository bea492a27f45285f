/**
 * Kafka's classic group protocol: join, sync, heartbeat, leave and their timeouts. See KIP-62
 * (separate session and rebalance timeouts), 134 (initial delay), 266, 345 (static members), 394
 * (member id before joining) and 814 (a static leader rejoins).
 *
 * One rule is stricter than in Kafka: a generation is committed before any member learns of it. The
 * generation therefore never decreases when the coordinator moves, and a rebalance continues under
 * the next coordinator.
 */

import { assert } from "../../base/assert.ts";
import { EMPTY_BYTES } from "../../base/bytes.ts";
import { compareText } from "../../base/text.ts";
import type { ErrorCode } from "../../model/errors.ts";
import { LIMITS } from "../../model/limits.ts";
import {
  type GroupCall,
  type GroupError,
  type GroupResults,
  type Heartbeat,
  type JoinGroup,
  type JoinGroupResult,
  type LeaveGroup,
  type LeavingMember,
  type Now,
  REFUSED,
  type SyncGroup,
  type Token,
} from "../calls.ts";
import { deadGroup } from "../errors.ts";
import {
  joinRefusal,
  type MembershipConfig,
  memberIdOf,
  memberRefusal,
  protocolRefusal,
} from "./admission.ts";
import { CONSUMER_PROTOCOL_TYPE, subscribedTopics } from "./consumer-protocol.ts";
import { type Group, Member, type Session } from "./group.ts";

/** What the coordinator does for the group. */
export interface GroupEffects {
  /** Sends the answer once all of the group's proposals are committed. */
  answer<Call extends GroupCall>(
    group: Group,
    call: Call,
    token: Token,
    result: GroupResults[Call],
  ): void;
  /** Proposes the group's record as it is now. */
  propose(group: Group): void;
  /** Tells the next coordinator that the member has left. */
  departed(group: Group, member: Member): void;
  /** Makes later answers wait for an append that starts after this call. */
  confirm(group: Group): void;
  setDeadline(timed: Session | Group, deadlineMs: number): void;
  /** Notifies members that they must rejoin, without waiting for their next heartbeat. */
  rebalancing(group: Group): void;
  /** The leader has assigned. */
  rebalanced(): void;
}

/** How long a new member's join may wait, as in Kafka. The member has no id to heartbeat with. */
const NEW_MEMBER_JOIN_MS = 300_000;
/**
 * A client that was given a member id rejoins at once or never: it may have closed or lost its
 * connection. The other members wait this long for it. A client that comes later gets a new id.
 */
const PENDING_MS = 5_000;
const NEVER = Number.POSITIVE_INFINITY;
const GROUP_FULL: ReadonlySet<ErrorCode> = new Set<ErrorCode>([
  "GROUP_MAX_SIZE_REACHED",
  "LIMIT_EXCEEDED",
]);

export class Membership {
  readonly #config: MembershipConfig;
  readonly #effects: GroupEffects;

  constructor(config: MembershipConfig, effects: GroupEffects) {
    this.#config = config;
    this.#effects = effects;
  }

  /** The group may have just been created for this request. */
  join(group: Group, token: Token, request: JoinGroup, now: Now): void {
    const refusal = joinRefusal(this.#config, group, request);
    if (refusal !== undefined) {
      this.#refuseJoin(group, token, refusal, request.memberId);
      // The member cannot join, so the others need not wait for it.
      if (GROUP_FULL.has(refusal.code)) this.#evictRefused(group, request.memberId, now);
      return;
    }
    const { memberId, groupInstanceId } = request;
    if (memberId === "") {
      if (groupInstanceId === null) this.#joinWithoutId(group, token, request, now);
      else this.#joinStatic(group, token, request, now);
      return;
    }
    const pending = group.pending.get(memberId);
    if (pending !== undefined) {
      if (groupInstanceId !== null) {
        const code = "INVALID_REQUEST";
        const message = `member ${memberId} was given its id as a dynamic member; it rejoined as instance ${groupInstanceId}`;
        this.#refuseJoin(group, token, { code, message, field: "group.instance.id" }, memberId);
        return;
      }
      this.#forgetPending(group, pending);
      this.#addAndRebalance(group, token, memberId, request, now);
      return;
    }
    this.#rejoin(group, token, request, now);
  }

  sync(group: Group, token: Token, request: SyncGroup, now: Now): void {
    const error = memberRefusal(group, request) ?? protocolRefusal(group, request);
    if (error !== undefined) {
      this.#effects.answer(group, "sync", token, REFUSED.sync(error));
      return;
    }
    const member = group.members.get(request.memberId) as Member;
    switch (group.state) {
      case "CompletingRebalance":
        this.#abandonSync(group, member);
        member.syncToken = token;
        this.#synced(group, member);
        if (group.leaderId === member.id) this.#assign(group, request, now);
        return;
      case "Stable":
        this.#synced(group, member);
        this.#touch(member, now);
        this.#answerSync(group, member, token);
        return;
      default:
        this.#effects.answer(group, "sync", token, REFUSED.sync(rebalanceInProgress(group)));
    }
  }

  heartbeat(group: Group, token: Token, request: Heartbeat, now: Now): void {
    let error = memberRefusal(group, request);
    if (error === undefined) {
      this.#touch(group.members.get(request.memberId) as Member, now);
      if (group.state === "PreparingRebalance") error = rebalanceInProgress(group);
    }
    this.#effects.answer(group, "heartbeat", token, { error });
  }

  leave(group: Group, token: Token, request: LeaveGroup, now: Now): void {
    const members = this.removeMembers(group, request, now);
    this.#effects.answer(group, "leave", token, { error: undefined, members });
  }

  removeMembers(group: Group, request: LeaveGroup, now: Now): GroupResults["leave"]["members"] {
    const before = group.members.size;
    const members = request.members.map((leaving) => ({
      ...leaving,
      error: this.#leaveOne(group, leaving),
    }));
    if (group.members.size < before) this.#afterRemoval(group, now);
    else this.#maybeCompleteJoin(group, now);
    return members;
  }

  /** Validates a commit. A valid commit also counts as a heartbeat (KIP-62). */
  commitRefusal(
    group: Group,
    request: {
      readonly memberId: string;
      readonly groupInstanceId: string | null;
      readonly generationId: number;
    },
    now: Now,
  ): GroupError | undefined {
    const { generationId, memberId, groupInstanceId } = request;
    if (generationId < 0 && group.state === "Empty") return undefined;
    if (generationId < 0 && memberId === "" && groupInstanceId === null) {
      const code = "UNKNOWN_MEMBER_ID";
      const message = `group ${group.id} is ${group.state}; a non-member can commit its offsets only while it is Empty`;
      return { code, message, field: "member.id" };
    }
    const error = memberRefusal(group, request);
    if (error !== undefined) return error;
    // The member knows the generation but has not received its assignment.
    if (group.state === "CompletingRebalance") return rebalanceInProgress(group);
    this.#touch(group.members.get(memberId) as Member, now);
    return undefined;
  }

  /**
   * The commit comes from a producer, so it is no heartbeat, and it may arrive before the member has
   * its assignment. Producers from before KIP-447 name no member, and only their epoch fences them.
   */
  transactionalCommitRefusal(
    group: Group,
    request: Parameters<typeof memberRefusal>[1],
  ): GroupError | undefined {
    const { generationId, memberId, groupInstanceId } = request;
    const isAnonymous = memberId === "" && groupInstanceId === null;
    if (generationId < 0 && (isAnonymous || group.state === "Empty")) return undefined;
    return memberRefusal(group, request);
  }

  /** Handles the timeout of the join phase or the sync phase. */
  stepExpired(group: Group, now: Now): void {
    if (group.state === "PreparingRebalance") {
      if (group.isInitial && group.newMemberJoined && group.initialRemainingMs > 0) {
        this.#extendInitialDelay(group, now);
      } else this.#completeJoin(group, now);
      return;
    }
    if (group.pendingSync.size === 0) return;
    // These members joined but never sent SyncGroup, so they are dead or stuck.
    for (const id of [...group.pendingSync]) {
      const member = group.members.get(id);
      if (member !== undefined) this.#remove(group, member);
    }
    this.#prepareRebalance(group, now);
  }

  sessionExpired(session: Session, now: Now): void {
    const { group } = session;
    if (session.kind === "pending") {
      group.pending.delete(session.id);
      this.#maybeCompleteJoin(group, now);
      return;
    }
    const member = group.members.get(session.id);
    if (member !== session) return;
    // A member with a waiting request counts as alive. Its session restarts with the answer.
    const waits = member.joinToken !== undefined || member.syncToken !== undefined;
    if (waits && !member.isNew) return;
    this.#remove(group, member);
    this.#afterRemoval(group, now);
  }

  /** Starts the sessions of a group that was loaded from the log. */
  loaded(group: Group, now: Now): void {
    if (group.members.size === 0) return;
    for (const member of group.members.values()) {
      this.#touch(member, now);
      if (group.state === "CompletingRebalance") group.pendingSync.add(member.id);
    }
    if (group.members.size > this.#config.maxSize) this.#prepareRebalance(group, now);
    else if (group.state === "CompletingRebalance") this.#startStep(group, now);
  }

  /** Starts a group that was a consumer group. It rebalances, so that a member becomes its leader. */
  converted(group: Group, now: Now): void {
    for (const member of group.members.values()) this.#touch(member, now);
    if (group.members.size > 0) this.#prepareRebalance(group, now);
  }

  /** Forgets the members of a group that becomes a consumer group. None has a waiting request. */
  release(group: Group): void {
    for (const timed of [group, ...group.members.values(), ...group.pending.values()]) {
      this.#effects.setDeadline(timed, NEVER);
    }
    group.pending.clear();
    group.pendingSync.clear();
    group.replayRemoval();
  }

  #evictRefused(group: Group, memberId: string, now: Now): void {
    const pending = group.pending.get(memberId);
    const member = group.members.get(memberId);
    if (member !== undefined) {
      this.#remove(group, member);
      this.#afterRemoval(group, now);
    } else if (pending !== undefined) {
      this.#forgetPending(group, pending);
      this.#maybeCompleteJoin(group, now);
    }
  }

  #joinWithoutId(group: Group, token: Token, request: JoinGroup, now: Now): void {
    const id = memberIdOf(request);
    if (!request.requireKnownMemberId) {
      this.#addAndRebalance(group, token, id, request, now);
      return;
    }
    const pending: Session = {
      kind: "pending",
      group,
      id,
      deadlineMs: NEVER,
      queuedMs: NEVER,
    };
    group.pending.set(id, pending);
    const pendingMs = Math.min(request.sessionTimeoutMs, PENDING_MS);
    this.#effects.setDeadline(pending, now.monotonicMs + pendingMs);
    const code = "MEMBER_ID_REQUIRED";
    const message = `the member's id is ${id}: join again with it`;
    this.#refuseJoin(group, token, { code, message }, id);
  }

  #joinStatic(group: Group, token: Token, request: JoinGroup, now: Now): void {
    const instanceId = request.groupInstanceId as string;
    const id = memberIdOf(request);
    const old = group.memberOf(instanceId);
    if (old === undefined) {
      this.#addAndRebalance(group, token, id, request, now);
      return;
    }
    this.#fence(group, old);
    const member = group.replace(old, id);
    this.#effects.setDeadline(old, NEVER);
    const topicsBefore = topicsOf(group, member);
    group.update(member, request);
    switch (group.state) {
      case "Stable":
        this.#touch(member, now);
        // Kafka makes a member that returns with other topics wait for the next rebalance. That may
        // never come, and its new topics would stay unassigned.
        if (
          group.selectProtocol() === group.protocolName &&
          topicsOf(group, member) === topicsBefore
        ) {
          this.#answerStaticInPlace(group, member, token, request);
        } else {
          group.setJoinToken(member, token);
          this.#prepareRebalance(group, now);
        }
        return;
      case "CompletingRebalance":
        // The leader may be assigning to the old id at this moment.
        group.setJoinToken(member, token);
        this.#prepareRebalance(group, now);
        return;
      default:
        group.setJoinToken(member, token);
        this.#touch(member, now);
        this.#maybeCompleteJoin(group, now);
    }
  }

  /** A restarted static member takes over its old assignment without a rebalance (KIP-345). */
  #answerStaticInPlace(group: Group, member: Member, token: Token, request: JoinGroup): void {
    this.#effects.propose(group);
    const leads = group.leaderId === member.id;
    const skips = leads && request.canSkipAssignment;
    this.#effects.answer(group, "join", token, {
      ...joinResult(group, member),
      members: skips ? members(group) : [],
      // A leader that could not skip the assignment must not take itself for the leader.
      leader: leads && !skips ? "" : (group.leaderId ?? ""),
      skipAssignment: skips,
    });
  }

  #rejoin(group: Group, token: Token, request: JoinGroup, now: Now): void {
    const { memberId, groupInstanceId } = request;
    const refusal = group.refusal(memberId, groupInstanceId);
    if (refusal !== undefined) {
      this.#refuseJoin(group, token, refusal, memberId);
      return;
    }
    const member = group.members.get(memberId) as Member;
    const unchanged = member.offers(request.protocols);
    const leads = group.leaderId === memberId;
    // An unchanged join may be a retry after a lost answer. But a leader that rejoins a stable
    // group asks for a rebalance.
    if (
      (group.state === "CompletingRebalance" && unchanged) ||
      (group.state === "Stable" && unchanged && !leads)
    ) {
      this.#touch(member, now);
      // Another broker may be the coordinator by now, with a later generation. Only a committed
      // append rules that out.
      this.#effects.confirm(group);
      this.#effects.answer(group, "join", token, joinResult(group, member));
      return;
    }
    group.update(member, request);
    this.#abandonJoin(group, member);
    group.setJoinToken(member, token);
    this.#touch(member, now);
    if (group.state === "PreparingRebalance") this.#maybeCompleteJoin(group, now);
    else this.#prepareRebalance(group, now);
  }

  #addAndRebalance(group: Group, token: Token, id: string, request: JoinGroup, now: Now): void {
    if (group.members.size === 0) group.protocolType = request.protocolType;
    const member = new Member(group, {
      id,
      instanceId: request.groupInstanceId,
      clientId: request.clientId,
      clientHost: request.clientHost,
      sessionTimeoutMs: request.sessionTimeoutMs,
      rebalanceTimeoutMs: request.rebalanceTimeoutMs,
      protocols: request.protocols,
    });
    member.isNew = true;
    group.newMemberJoined = group.isInitial;
    group.add(member);
    group.setJoinToken(member, token);
    this.#effects.setDeadline(member, now.monotonicMs + NEW_MEMBER_JOIN_MS);
    if (group.state === "PreparingRebalance") this.#maybeCompleteJoin(group, now);
    else this.#prepareRebalance(group, now);
  }

  #prepareRebalance(group: Group, now: Now): void {
    if (group.state === "CompletingRebalance") {
      for (const member of group.members.values()) {
        member.assignment = EMPTY_BYTES;
        this.#abandonSync(group, member);
        this.#touch(member, now);
      }
    }
    group.pendingSync.clear();
    group.isInitial = group.state === "Empty";
    group.moveTo("PreparingRebalance");
    group.stateTimestampMs = now.wallMs;
    this.#effects.rebalancing(group);
    if (group.isInitial) {
      const delayMs = Math.min(this.#config.initialRebalanceDelayMs, group.rebalanceTimeoutMs);
      group.initialRemainingMs = group.rebalanceTimeoutMs - delayMs;
      group.newMemberJoined = false;
      if (delayMs === 0) this.#completeJoin(group, now);
      else this.#effects.setDeadline(group, now.monotonicMs + delayMs);
      return;
    }
    this.#startStep(group, now);
    this.#maybeCompleteJoin(group, now);
  }

  #extendInitialDelay(group: Group, now: Now): void {
    const delayMs = Math.min(this.#config.initialRebalanceDelayMs, group.initialRemainingMs);
    group.initialRemainingMs -= delayMs;
    group.newMemberJoined = false;
    this.#effects.setDeadline(group, now.monotonicMs + delayMs);
  }

  #maybeCompleteJoin(group: Group, now: Now): void {
    // The first rebalance waits out the initial delay, however many members have joined.
    if (group.state !== "PreparingRebalance" || group.isInitial || !group.allJoined) return;
    this.#completeJoin(group, now);
  }

  /** Removes members that have not rejoined. Static members stay until their session expires. */
  #completeJoin(group: Group, now: Now): void {
    for (const member of [...group.members.values()]) {
      if (member.joinToken === undefined && member.instanceId === null) this.#remove(group, member);
    }
    group.isInitial = false;
    if (group.members.size > 0 && !group.electLeader()) {
      // Only static members that have not rejoined are left. Wait while their sessions run.
      this.#startStep(group, now);
      return;
    }
    group.generation++;
    group.stateTimestampMs = now.wallMs;
    if (group.members.size === 0) {
      group.protocolName = null;
      group.leaderId = null;
      group.moveTo("Empty");
      group.noteSubscriptions();
      this.#effects.setDeadline(group, NEVER);
      this.#effects.propose(group);
      return;
    }
    group.protocolName = group.selectProtocol();
    group.moveTo("CompletingRebalance");
    group.noteSubscriptions();
    for (const member of group.members.values()) {
      member.assignment = EMPTY_BYTES;
      group.pendingSync.add(member.id);
    }
    this.#effects.propose(group);
    for (const member of group.members.values()) {
      const token = member.joinToken;
      if (token === undefined) continue;
      group.setJoinToken(member, undefined);
      member.isNew = false;
      this.#touch(member, now);
      this.#effects.answer(group, "join", token, joinResult(group, member));
    }
    this.#startStep(group, now);
  }

  /** Stores the leader's assignment and answers the waiting members. */
  #assign(group: Group, request: SyncGroup, now: Now): void {
    let bytes = group.metadataBytes;
    for (const { assignment } of request.assignments) bytes += assignment.length;
    const leader = group.members.get(request.memberId) as Member;
    if (bytes > 2 * LIMITS.groupMetadataBytes) {
      const code = "LIMIT_EXCEEDED";
      const message = `subscriptions and assignments of group ${group.id} have ${bytes} bytes; the limit is ${2 * LIMITS.groupMetadataBytes}`;
      const token = leader.syncToken as Token;
      leader.syncToken = undefined;
      group.pendingSync.add(leader.id);
      this.#effects.answer(group, "sync", token, REFUSED.sync({ code, message }));
      return;
    }
    const assignments = new Map(
      request.assignments.map(({ memberId, assignment }) => [memberId, assignment] as const),
    );
    for (const member of group.members.values()) {
      member.assignment = assignments.get(member.id) ?? EMPTY_BYTES;
    }
    group.moveTo("Stable");
    group.stateTimestampMs = now.wallMs;
    this.#effects.propose(group);
    this.#effects.rebalanced();
    for (const member of group.members.values()) {
      const token = member.syncToken;
      if (token === undefined) continue;
      member.syncToken = undefined;
      this.#touch(member, now);
      this.#answerSync(group, member, token);
    }
    if (group.pendingSync.size === 0) this.#effects.setDeadline(group, NEVER);
  }

  #synced(group: Group, member: Member): void {
    group.pendingSync.delete(member.id);
    if (group.state === "Stable" && group.pendingSync.size === 0) {
      this.#effects.setDeadline(group, NEVER);
    }
  }

  #leaveOne(group: Group, leaving: LeavingMember): GroupError | undefined {
    const { memberId, groupInstanceId } = leaving;
    if (group.state === "Dead") return deadGroup(group.id);
    if (memberId === "") {
      const member = groupInstanceId === null ? undefined : group.memberOf(groupInstanceId);
      if (member === undefined) return group.refusal(memberId, groupInstanceId);
      this.#depart(group, member);
      return undefined;
    }
    const pending = group.pending.get(memberId);
    if (pending !== undefined) {
      this.#forgetPending(group, pending);
      return undefined;
    }
    const error = group.refusal(memberId, groupInstanceId);
    if (error === undefined) this.#depart(group, group.members.get(memberId) as Member);
    return error;
  }

  /**
   * Records the departure. Otherwise a new coordinator that takes over before the rebalance ends
   * would wait for the member until its session expires. A new member is not in the log yet.
   */
  #depart(group: Group, member: Member): void {
    if (!member.isNew) this.#effects.departed(group, member);
    this.#remove(group, member);
  }

  #afterRemoval(group: Group, now: Now): void {
    if (group.state === "Stable" || group.state === "CompletingRebalance") {
      this.#prepareRebalance(group, now);
    } else this.#maybeCompleteJoin(group, now);
  }

  /** If the member's client is still alive, it learns that it must join again. */
  #remove(group: Group, member: Member): void {
    const error: GroupError = {
      code: "UNKNOWN_MEMBER_ID",
      message: `member ${member.id} was removed from group ${group.id}`,
      field: "member.id",
    };
    this.#endWaiting(group, member, error);
    this.#effects.setDeadline(member, NEVER);
    group.remove(member);
  }

  #fence(group: Group, old: Member): void {
    this.#endWaiting(group, old, {
      code: "FENCED_INSTANCE_ID",
      message: `group ${group.id}: another member has taken the place of instance ${old.instanceId}`,
      field: "group.instance.id",
    });
  }

  #endWaiting(group: Group, member: Member, error: GroupError): void {
    const { joinToken, syncToken } = member;
    if (joinToken !== undefined) {
      group.setJoinToken(member, undefined);
      this.#refuseJoin(group, joinToken, error, "");
    }
    if (syncToken !== undefined) {
      member.syncToken = undefined;
      this.#effects.answer(group, "sync", syncToken, REFUSED.sync(error));
    }
  }

  /** The member has sent a new request, which supersedes the waiting one. */
  #abandonJoin(group: Group, member: Member): void {
    const token = member.joinToken;
    if (token === undefined) return;
    group.setJoinToken(member, undefined);
    this.#refuseJoin(group, token, rebalanceInProgress(group), member.id);
  }

  #abandonSync(group: Group, member: Member): void {
    const token = member.syncToken;
    if (token === undefined) return;
    member.syncToken = undefined;
    this.#effects.answer(group, "sync", token, REFUSED.sync(rebalanceInProgress(group)));
  }

  #forgetPending(group: Group, pending: Session): void {
    group.pending.delete(pending.id);
    this.#effects.setDeadline(pending, NEVER);
  }

  #refuseJoin(group: Group, token: Token, error: GroupError, memberId: string): void {
    this.#effects.answer(group, "join", token, REFUSED.join(error, memberId));
  }

  #answerSync(group: Group, member: Member, token: Token): void {
    this.#effects.answer(group, "sync", token, {
      error: undefined,
      protocolType: group.protocolType,
      protocolName: group.protocolName,
      assignment: member.assignment,
    });
  }

  /** Restarts the session timeout. A new member's waiting join keeps its own, longer timeout. */
  #touch(member: Member, now: Now): void {
    if (member.isNew) return;
    this.#effects.setDeadline(member, now.monotonicMs + member.sessionTimeoutMs);
  }

  /** Starts the timeout of the join or sync phase: the largest rebalance timeout of any member. */
  #startStep(group: Group, now: Now): void {
    this.#effects.setDeadline(group, now.monotonicMs + group.rebalanceTimeoutMs);
  }
}

/** Returns a consumer's subscribed topics as a string that can be compared. */
function topicsOf(group: Group, member: Member): string {
  if (group.protocolType !== CONSUMER_PROTOCOL_TYPE) return "";
  const topics = subscribedTopics(member.metadata(group.protocolName)) ?? [];
  return [...topics].sort(compareText).join();
}

function rebalanceInProgress(group: Group): GroupError {
  return { code: "REBALANCE_IN_PROGRESS", message: `group ${group.id} is rebalancing` };
}

function joinResult(group: Group, member: Member): JoinGroupResult {
  return {
    error: undefined,
    memberId: member.id,
    generationId: group.generation,
    protocolType: group.protocolType,
    protocolName: group.protocolName,
    leader: group.leaderId ?? "",
    members: group.leaderId === member.id ? members(group) : [],
    skipAssignment: false,
  };
}

function members(group: Group): JoinGroupResult["members"] {
  assert(group.protocolName !== null, `group ${group.id} has chosen no protocol`);
  return [...group.members.values()].map((member) => ({
    memberId: member.id,
    groupInstanceId: member.instanceId,
    metadata: member.metadata(group.protocolName),
  }));
}
