/**
 * The steps that members of both protocols go through in a consumer group: admission, subscription,
 * reconciliation and removal. It also runs the groups' timers and background assignments.
 */
import { equalBytes } from "../../base/bytes.ts";
import { DeadlineQueue } from "../../coordinator/deadline-queue.ts";
import { LIMITS } from "../../model/limits.ts";
import type { GroupError, Now } from "../calls.ts";
import type { KindContext } from "../kind.ts";
import type { Assignment } from "./assignor.ts";
import type { ConsumerEnvironment } from "./environment.ts";
import {
  type ConsumerGroup,
  type ConsumerMember,
  memberBytes,
  NEVER,
  type Timer,
} from "./group.ts";
import { isSubset } from "./partitions.ts";
import { type CurrentAssignment, reconcile } from "./reconcile.ts";
import { encodeValue, type MemberMetadata } from "./records.ts";
import { areSameNames, type Steps, updateTarget } from "./target.ts";

/** A call runs this many steps of an assignment itself, so a small group's join gets its partitions. */
const INLINE_STEPS = 8;

export class ConsumerMembership {
  /** The time of the current call. */
  now: Now = { monotonicMs: 0, wallMs: 0 };
  readonly #context: KindContext;
  readonly #environment: ConsumerEnvironment;
  readonly #timers = new DeadlineQueue<Timer>();
  /** Groups whose target may be out of date. */
  readonly #outdated = new Set<ConsumerGroup>();
  readonly #running = new Map<ConsumerGroup, Steps>();

  constructor(context: KindContext, environment: ConsumerEnvironment) {
    this.#context = context;
    this.#environment = environment;
  }

  begin(now: Now): void {
    this.now = now;
    this.#context.proposals.nowMs = now.monotonicMs;
  }

  /** Proposes the group's unwritten records, which the answers to `member` must then wait for. */
  flush(group: ConsumerGroup, member?: ConsumerMember): void {
    if (group.unwritten.length === 0) return;
    group.proposedSequence = this.#context.proposals.propose(group.unwritten);
    group.unwritten = [];
    if (member !== undefined) member.proposedSequence = group.proposedSequence;
  }

  // Members.

  /** `present` is the member that the request updates or replaces. */
  capacityRefusal(
    group: ConsumerGroup,
    present: ConsumerMember | undefined,
    id: string,
    metadata: MemberMetadata,
  ): GroupError | undefined {
    const code = "GROUP_MAX_SIZE_REACHED";
    const { maxSize } = this.#environment.settingsOf(group.id);
    if (present === undefined && group.members.size >= maxSize) {
      return { code, message: `group ${group.id} is full: group.consumer.max.size is ${maxSize}` };
    }
    if (present?.id === id && present.metadata === metadata) return undefined;
    const before = present === undefined ? 0 : memberBytes(group.id, present.id, present.metadata);
    const bytes = group.bytes - before + memberBytes(group.id, id, metadata);
    if (bytes <= LIMITS.groupPendingBytes || bytes <= group.bytes) return undefined;
    const message = `group ${group.id} is full: its members' ids and subscriptions would take ${bytes} bytes; the limit is ${LIMITS.groupPendingBytes}`;
    return { code, message };
  }

  /** Adds or updates a member. A new member or subscription raises the group epoch, once per call. */
  admit(
    group: ConsumerGroup,
    present: ConsumerMember | undefined,
    id: string,
    metadata: MemberMetadata,
    isEpochRaised = false,
  ): ConsumerMember {
    if (present === undefined) {
      const member = group.add(id, metadata);
      if (isEpochRaised) this.checkTarget(group);
      else this.#raiseEpoch(group);
      return member;
    }
    if (present.id !== id) group.rename(present, id);
    const before = present.metadata;
    if (isSameMetadata(before, metadata)) return present;
    group.update(present, metadata);
    const isSameSubscription =
      areSameNames(before.topics, metadata.topics) &&
      before.pattern === metadata.pattern &&
      before.assignor === metadata.assignor;
    if (!isSameSubscription && !isEpochRaised) this.#raiseEpoch(group);
    return present;
  }

  /** Returns the member's next assignment without applying it. */
  nextAssignment(
    group: ConsumerGroup,
    member: ConsumerMember,
    reportedEpoch: number,
    owned: Assignment | undefined,
  ): CurrentAssignment {
    return reconcile(member.current, {
      target: member.target,
      targetEpoch: group.targetEpoch,
      reportedEpoch,
      owned,
      isOwnedByOther: (id, partition) => (group.ownerOf(id, partition) ?? member) !== member,
    });
  }

  assign(group: ConsumerGroup, member: ConsumerMember, next: CurrentAssignment): void {
    const { assigned, revoking } = member.current;
    group.setCurrent(member, next);
    const isRevoking = next.state === "unrevoked";
    this.setTimer(member.rebalance, isRevoking ? member.metadata.rebalanceTimeoutMs : NEVER);
    const releases = revoking.size > 0 || (!isRevoking && !isSubset(assigned, next.assigned));
    if (releases && hasWaitingMember(group)) this.#notify(group);
  }

  remove(group: ConsumerGroup, member: ConsumerMember): void {
    this.#stopTimers(member);
    group.remove(member);
    this.#raiseEpoch(group);
    if (group.members.size > 0) return;
    this.stop(group);
    group.nextAssignmentMs = 0;
    group.setTargetEpoch(group.epoch, this.now.wallMs);
  }

  // Time.

  renewSession(group: ConsumerGroup, member: ConsumerMember): void {
    const { sessionTimeoutMs } = member.metadata.classic ?? this.#environment.settingsOf(group.id);
    this.setTimer(member.session, sessionTimeoutMs);
  }

  setTimer(timer: Timer, delayMs: number): void {
    this.#timers.set(timer, this.now.monotonicMs + delayMs);
  }

  /** Starts the timers of a group that was loaded or converted, and checks its target. */
  start(group: ConsumerGroup): void {
    group.changedAtMs = this.now.monotonicMs;
    for (const member of group.members.values()) {
      this.renewSession(group, member);
      if (member.current.state !== "unrevoked") continue;
      this.setTimer(member.rebalance, member.metadata.rebalanceTimeoutMs);
    }
    this.checkTarget(group);
  }

  stop(group: ConsumerGroup): void {
    for (const member of group.members.values()) this.#stopTimers(member);
    this.setTimer(group.assignmentTimer, NEVER);
    this.setTimer(group.notificationTimer, NEVER);
    this.#outdated.delete(group);
    this.#running.delete(group);
  }

  get nextDeadlineMs(): number {
    return this.#timers.nextMs;
  }

  tick(): void {
    for (;;) {
      const timer = this.#timers.pop(this.now.monotonicMs);
      if (timer === undefined) return;
      const { group, member } = timer;
      if (member !== undefined) this.remove(group, member);
      else if (timer === group.assignmentTimer) this.checkTarget(group);
      else this.#notify(group);
      this.flush(group);
    }
  }

  // Targets.

  checkTarget(group: ConsumerGroup): void {
    if (group.members.size > 0) this.#outdated.add(group);
  }

  get hasWork(): boolean {
    return this.#running.size > 0 || this.#outdated.size > 0;
  }

  /** Groups take turns, so that a large one does not delay the others. */
  work(): void {
    for (const group of this.#outdated) {
      if (this.#running.has(group)) continue;
      this.#startRun(group);
      break;
    }
    const [group] = this.#running.keys();
    if (group === undefined) return;
    this.#step(group);
    this.flush(group);
  }

  /** Computes the target within the current call if that is quick. */
  updateTargetInline(group: ConsumerGroup): void {
    if (!this.#outdated.has(group) || this.#running.has(group)) return;
    this.#startRun(group);
    const steps = group.patterns.size > 0 ? 1 : INLINE_STEPS;
    for (let left = steps; left > 0 && this.#running.has(group); left--) this.#step(group);
  }

  #startRun(group: ConsumerGroup): void {
    this.#outdated.delete(group);
    this.#running.set(
      group,
      updateTarget(group, this.#environment, () => this.now),
    );
  }

  #step(group: ConsumerGroup): void {
    const steps = this.#running.get(group) as Steps;
    const { targetEpoch } = group;
    this.#running.delete(group);
    if (steps.next().done !== true) {
      this.#running.set(group, steps);
      return;
    }
    if (group.targetEpoch !== targetEpoch) {
      group.changedAtMs = this.now.monotonicMs;
      this.#context.rebalanced(group.id, this.now.wallMs);
      this.#notify(group);
    }
    if (group.epoch > group.targetEpoch) this.#scheduleAssignment(group);
  }

  #raiseEpoch(group: ConsumerGroup): void {
    group.setEpoch(group.epoch + 1);
    group.changedAtMs = this.now.monotonicMs;
    this.#scheduleAssignment(group);
  }

  #scheduleAssignment(group: ConsumerGroup): void {
    if (this.now.monotonicMs >= group.nextAssignmentMs) this.checkTarget(group);
    else this.#timers.set(group.assignmentTimer, group.nextAssignmentMs);
  }

  /** Every watcher answers with a heartbeat, so the pause between notifications is 1 ms per member. */
  #notify(group: ConsumerGroup): void {
    if (this.now.monotonicMs < group.nextNotificationMs) {
      this.#timers.set(group.notificationTimer, group.nextNotificationMs);
      return;
    }
    group.nextNotificationMs = this.now.monotonicMs + group.members.size;
    this.#context.notify(group.id);
  }

  #stopTimers(member: ConsumerMember): void {
    this.setTimer(member.session, NEVER);
    this.setTimer(member.rebalance, NEVER);
  }
}

export function isSameMetadata(left: MemberMetadata, right: MemberMetadata): boolean {
  return left === right || equalBytes(encodeValue("member", left), encodeValue("member", right));
}

/** Checks the member id and instance id of a request from a member that has joined. */
export function findMember(
  group: ConsumerGroup,
  memberId: string,
  instanceId: string | null,
): ConsumerMember | GroupError {
  const member = instanceId === null ? group.members.get(memberId) : group.memberOf(instanceId);
  if (member === undefined) return unknownMember(group.id, memberId);
  if (member.id === memberId) return member;
  const message = `group ${group.id}: member ${member.id} has taken the place of instance ${instanceId}`;
  return { code: "FENCED_INSTANCE_ID", message, field: "group.instance.id" };
}

export function unknownMember(groupId: string, memberId: string): GroupError {
  const message = `group ${groupId} does not know member ${memberId || '""'}`;
  return { code: "UNKNOWN_MEMBER_ID", message, field: "member.id" };
}

function hasWaitingMember(group: ConsumerGroup): boolean {
  for (const { current } of group.members.values()) if (current.state === "unreleased") return true;
  return false;
}
