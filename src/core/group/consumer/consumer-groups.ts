/** The consumer groups (KIP-848) of one shard. It finds, creates or converts the group for each call. */
import type { ProposedRecord } from "../../coordinator/proposal-queue.ts";
import type { GroupError, JoinGroup, JoinGroupResult, Now, Token } from "../calls.ts";
import { REFUSED, type SyncGroup, type SyncGroupResult } from "../calls.ts";
import { CONSUMER_PROTOCOL_TYPE } from "../classic/consumer-protocol.ts";
import type { Group } from "../classic/group.ts";
import { deadGroup, noGroup, wrongType } from "../errors.ts";
import type { GroupKind, GroupSummary, KindContext, TopicCatalog } from "../kind.ts";
import { proposeOffsetRecords } from "../offsets/offset-manager.ts";
import { encodeGroupKey, type GroupValue } from "../offsets-topic/records.ts";
import {
  type ConsumerGroupHeartbeat,
  JOIN_EPOCH,
  refusedDescription,
  refusedHeartbeat,
} from "./calls.ts";
import { ClassicMembers } from "./classic-members.ts";
import { describeConsumerGroup } from "./describe.ts";
import type { ConsumerEnvironment } from "./environment.ts";
import { ConsumerGroup } from "./group.ts";
import { Heartbeats } from "./heartbeat.ts";
import { ConsumerMembership } from "./membership.ts";
import { notConvertible, toClassicGroup, toConsumerGroup } from "./migration.ts";
import { decodeConsumerKey } from "./records.ts";
import { Replay } from "./replay.ts";

/** The shard's table of classic groups, which also holds the offsets of consumer groups. */
export interface ClassicGroups {
  get(groupId: string): Group | undefined;
  /** Stores the beginning of a group that is new. */
  begin(groupId: string, now: Now): void;
  /** Forgets the group's members and keeps its offsets. */
  release(group: Group): void;
  /** Takes over a group whose record is in the proposal `sequence`. */
  adopt(groupId: string, value: GroupValue, sequence: number, now: Now): void;
}

export class ConsumerGroups implements GroupKind {
  readonly type = "consumer";
  readonly topics: TopicCatalog;
  readonly #context: KindContext;
  readonly #environment: ConsumerEnvironment;
  readonly #classic: ClassicGroups;
  readonly #groups = new Map<string, ConsumerGroup>();
  readonly #replay = new Replay();
  readonly #membership: ConsumerMembership;
  readonly #heartbeats: Heartbeats;
  readonly #classicMembers: ClassicMembers;

  constructor(context: KindContext, environment: ConsumerEnvironment, classic: ClassicGroups) {
    this.topics = environment.topics;
    this.#context = context;
    this.#environment = environment;
    this.#classic = classic;
    this.#membership = new ConsumerMembership(context, environment);
    this.#heartbeats = new Heartbeats(this.#membership, environment);
    this.#classicMembers = new ClassicMembers(this.#membership, environment.topics);
  }

  get size(): number {
    return this.#groups.size;
  }

  get(groupId: string): ConsumerGroup | undefined {
    return this.#groups.get(groupId);
  }

  has(groupId: string): boolean {
    return this.#groups.has(groupId);
  }

  ids(): Iterable<string> {
    return this.#groups.keys();
  }

  summary(groupId: string): GroupSummary {
    const { epoch, members, state } = this.#groups.get(groupId) as ConsumerGroup;
    return { protocolType: CONSUMER_PROTOCOL_TYPE, state, epoch, membersCount: members.size };
  }

  /**
   * The request has a member id and valid fields. `writeRefusal` says why the partition takes no writes
   * at the moment.
   */
  heartbeat(
    token: Token,
    request: ConsumerGroupHeartbeat,
    now: Now,
    writeRefusal?: GroupError,
  ): void {
    this.#membership.begin(now);
    const { groupId } = request;
    const isJoin = request.memberEpoch === JOIN_EPOCH;
    const known = this.#groups.get(groupId);
    const group =
      known ??
      (isJoin ? (writeRefusal ?? this.#create(groupId, now)) : this.#missing(groupId, true));
    const outcome =
      "code" in group
        ? group
        : this.#heartbeats.handle(
            group,
            request,
            writeRefusal,
            known === undefined && group.epoch > group.targetEpoch,
          );
    if ("code" in outcome) {
      const after = outcome === writeRefusal ? 0 : this.#sequenceOf(groupId);
      this.#context.answer(after, token, refusedHeartbeat(outcome), refusedHeartbeat);
    } else this.#context.answer(outcome.sequence, token, outcome.result, refusedHeartbeat);
  }

  /** A member of this protocol has no session timeout of its own, so the group's setting decides. */
  leavesWhenClosed(groupId: string, memberId: string): boolean {
    const member = this.#groups.get(groupId)?.members.get(memberId);
    if (member === undefined) return false;
    return Boolean(member.metadata.classic) || !this.#environment.settingsOf(groupId).isSessionSet;
  }

  describe(token: Token, groupId: string): void {
    const group = this.#groups.get(groupId);
    const refuse = (error: GroupError) => refusedDescription(error, groupId);
    const result = group
      ? describeConsumerGroup(group, this.#environment)
      : refuse(this.#missing(groupId, false));
    this.#context.answer(this.#sequenceOf(groupId), token, result, refuse);
  }

  // Classic members.

  classicMembers(now: Now): Pick<ClassicMembers, "heartbeat" | "leave"> {
    this.#membership.begin(now);
    return this.#classicMembers;
  }

  /** Returns undefined if the group was empty and has become a classic group, which takes the join. */
  classicJoin(group: ConsumerGroup, request: JoinGroup, now: Now): JoinGroupResult | undefined {
    this.#membership.begin(now);
    if (group.members.size === 0 && request.memberId === "") {
      if (this.#convertBack(group, now)) return undefined;
    }
    const { migrationPolicy } = this.#environment.settingsOf(group.id);
    if (migrationPolicy !== "disabled" || group.classicMembersCount > 0) {
      return this.#classicMembers.join(group, request);
    }
    const message = `group ${group.id} is a consumer group, and group.consumer.migration.policy is disabled`;
    return REFUSED.join({ code: "INCONSISTENT_GROUP_PROTOCOL", message }, request.memberId);
  }

  /** A group with only classic members converts back when they all have their partitions. */
  classicSync(group: ConsumerGroup, request: SyncGroup, now: Now): SyncGroupResult {
    this.#membership.begin(now);
    const result = this.#classicMembers.sync(group, request);
    if (result.error === undefined && this.#allows(group.id, "downgrade")) {
      this.#convertBack(group, now);
    }
    return result;
  }

  // Calls of the shard.

  remove(groupId: string): readonly ProposedRecord[] | GroupError {
    const group = this.#groups.get(groupId) as ConsumerGroup;
    if (group.members.size > 0) {
      const message = `group ${groupId} is ${group.state} and has members (${group.members.size})`;
      return { code: "NON_EMPTY_GROUP", message, field: "group" };
    }
    this.#groups.delete(groupId);
    return group.tombstones();
  }

  replay(key: Uint8Array, value: Uint8Array | null): boolean {
    const decoded = decodeConsumerKey(key);
    if (decoded !== undefined) this.#replay.apply(decoded, value);
    return decoded !== undefined;
  }

  /** If missed tombstones leave a group in both forms, the one with the higher epoch is the later. */
  loaded(now: Now): void {
    this.#membership.begin(now);
    for (const { exists, group } of this.#replay.finish()) {
      const classic = this.#classic.get(group.id);
      let repairs = group.unwritten;
      group.unwritten = [];
      if (!exists || (classic?.isRecorded && classic.generation >= group.epoch)) {
        repairs = repairs.concat(group.tombstones());
      } else {
        if (classic?.isRecorded) {
          repairs.push({ key: encodeGroupKey(group.id), value: null });
          this.#classic.release(classic);
        }
        this.#groups.set(group.id, group);
        this.#membership.start(group);
      }
      if (repairs.length === 0) continue;
      group.proposedSequence = proposeOffsetRecords(this.#context.proposals, repairs, () => {});
      for (const member of group.members.values()) member.proposedSequence = group.proposedSequence;
    }
  }

  get nextDeadlineMs(): number {
    return this.#membership.nextDeadlineMs;
  }

  tick(now: Now): void {
    this.#membership.begin(now);
    this.#membership.tick();
  }

  onTopicsChanged(): void {
    for (const group of this.#groups.values()) {
      for (const subscribed of group.patterns.values()) subscribed.staleAtMs = 0;
      this.#membership.checkTarget(group);
    }
  }

  get hasWork(): boolean {
    return this.#membership.hasWork;
  }

  work(now: Now): void {
    this.#membership.begin(now);
    this.#membership.work();
  }

  #create(groupId: string, now: Now): ConsumerGroup | GroupError {
    const type = this.#context.typeOf(groupId);
    if (type === "share") return wrongType(groupId, type, "consumer");
    const classic = this.#classic.get(groupId);
    if (classic?.state === "Dead") return deadGroup(groupId);
    if (classic !== undefined && classic.members.size > 0 && !this.#allows(groupId, "upgrade")) {
      return notConvertible(groupId, "group.consumer.migration.policy does not allow it");
    }
    const group = classic ? toConsumerGroup(classic, this.topics, now) : new ConsumerGroup(groupId);
    if ("code" in group) return group;
    this.#classic.begin(groupId, now);
    if (classic !== undefined) this.#classic.release(classic);
    else {
      group.setTargetEpoch(group.targetEpoch, now.wallMs);
      group.setEpoch(group.epoch);
    }
    this.#groups.set(groupId, group);
    this.#membership.flush(group);
    for (const member of group.members.values()) member.proposedSequence = group.proposedSequence;
    this.#membership.start(group);
    return group;
  }

  #convertBack(group: ConsumerGroup, now: Now): boolean {
    const value = toClassicGroup(group, this.topics, now);
    if (value === undefined) return false;
    this.#membership.stop(group);
    this.#membership.flush(group);
    this.#groups.delete(group.id);
    this.#classic.adopt(group.id, value, group.proposedSequence, now);
    return true;
  }

  #allows(groupId: string, direction: "upgrade" | "downgrade"): boolean {
    const { migrationPolicy } = this.#environment.settingsOf(groupId);
    return migrationPolicy === "bidirectional" || migrationPolicy === direction;
  }

  /** A member whose group has become a classic group, or was deleted, is told to rejoin. */
  #missing(groupId: string, isMember: boolean): GroupError {
    const type = this.#context.typeOf(groupId);
    if (isMember && type !== "share") {
      const message = `there is no consumer group ${groupId}`;
      return { code: "UNKNOWN_MEMBER_ID", message, field: "group" };
    }
    return type ? wrongType(groupId, type, "consumer") : noGroup("GROUP_ID_NOT_FOUND", groupId);
  }

  #sequenceOf(groupId: string): number {
    return (this.#groups.get(groupId) ?? this.#classic.get(groupId))?.proposedSequence ?? 0;
  }
}
