/**
 * The state machine for all groups stored in one partition of `__consumer_offsets`. It finds the group
 * for each call, passes the call to the membership protocol or the offset manager, and chooses the
 * proposal that the answer must wait for.
 */

import { assert } from "../base/assert.ts";
import { DeadlineQueue } from "../coordinator/deadline-queue.ts";
import { ProposalQueue, type ProposingProducer } from "../coordinator/proposal-queue.ts";
import type { StateMachine } from "../coordinator/state-machine.ts";
import type { PartitionIndex, ProducerId, TopicId } from "../model/ids.ts";
import { OFFSETS_TOPIC } from "../model/internal-topics.ts";
import { ASSIGNOR_NAME, isApplicationCommit } from "../model/streams-marks.ts";
import type { Marker } from "../record/markers.ts";
import {
  type Answer,
  type DeleteOffsets,
  type GroupCall,
  type GroupError,
  type GroupResults,
  type GroupType,
  type Heartbeat,
  type JoinGroup,
  type LeaveGroup,
  type ListedGroup,
  type Now,
  type OffsetCommit,
  type OffsetFetch,
  type OffsetFetchResult,
  type OffsetsMarker,
  type OffsetsPermission,
  REFUSED,
  type SyncGroup,
  type Token,
} from "./calls.ts";
import { type MembershipConfig, sessionRefusal } from "./classic/admission.ts";
import { assignedPartitions, CONSUMER_PROTOCOL_TYPE } from "./classic/consumer-protocol.ts";
import { describeGroup, type MeasuredGroup, measureGroup } from "./classic/describe.ts";
import type { Group, Session } from "./classic/group.ts";
import { type GroupEffects, Membership } from "./classic/membership.ts";
import { type ClassicGroups, ConsumerGroups } from "./consumer/consumer-groups.ts";
import type { ConsumerEnvironment } from "./consumer/environment.ts";
import type { ConsumerGroup } from "./consumer/group.ts";
import { commitRefusal, fetchRefusal, offsetOwner } from "./consumer/offsets.ts";
import { type Disconnected, DisconnectedMembers, type IsWatched } from "./disconnected-members.ts";
import { deadGroup, noGroup, wrongType } from "./errors.ts";
import { GroupTable } from "./group-table.ts";
import type { GroupKind, KindContext } from "./kind.ts";
import { type PlacedPosition, refusedVerdicts } from "./mirrored.ts";
import {
  type GroupBeginning,
  type RememberedTopic,
  UNKNOWN_BEGINNING,
} from "./offsets/beginning.ts";
import {
  BARE_DORMANT_AFTER_MS,
  beyondLimit,
  DORMANT_AFTER_MS,
  type Dormancy,
} from "./offsets/dormancy.ts";
import { fetchOffsets } from "./offsets/fetch.ts";
import type { LossOf, OnUnknownLoss } from "./offsets/losses.ts";
import { type MisplacedOffset, misplacedOffsets, type TopicOfOffset } from "./offsets/misplaced.ts";
import {
  OffsetManager,
  type OffsetOwner,
  type OffsetsConfig,
  proposeOffsetRecords,
} from "./offsets/offset-manager.ts";
import { OffsetTable } from "./offsets/offset-table.ts";
import { rememberedTopics } from "./offsets/unread.ts";
import {
  BARRIER,
  encodeBeginningKey,
  encodeBeginningValue,
  encodeDepartureKey,
  encodeGroupKey,
  encodeGroupValue,
  encodeOffsetKey,
  type GroupRecord,
} from "./offsets-topic/records.ts";
import type { TransactionalProducers, WrittenOffset } from "./transactional-producers.ts";

export interface ShardConfig extends MembershipConfig, OffsetsConfig {
  /** `offsets.commit.timeout.ms`: how long an answer may wait for its records to be committed. */
  readonly commitTimeoutMs: number;
}

export class GroupShard implements StateMachine {
  readonly proposals: ProposalQueue<Answer>;
  isWatched: IsWatched = () => false;
  readonly #config: ShardConfig;
  readonly #consumers: ConsumerGroups | undefined;
  readonly #membership: Membership;
  readonly #offsets: OffsetManager;
  readonly #groups = new GroupTable();
  readonly #kinds: GroupKind[] = [];
  readonly #deadlines = new DeadlineQueue<Session | Group>();
  readonly #disconnected = new DisconnectedMembers((...member) => this.isWatched(...member));
  readonly #rebalancing = new Set<string>();
  #rebalancedCount = 0;

  /** Without an `environment`, the shard has no consumer groups. */
  constructor(config: ShardConfig, environment?: ConsumerEnvironment) {
    this.#config = config;
    const { commitTimeoutMs } = config;
    const timeout: GroupError = {
      code: "COORDINATOR_NOT_AVAILABLE",
      message: `the in-sync replicas of ${OFFSETS_TOPIC} have not confirmed within ${commitTimeoutMs} ms`,
    };
    this.proposals = new ProposalQueue<Answer>({
      commitTimeoutMs,
      timedOut: (answer) => {
        const refuse = answer.call === "kind" ? answer.refuse : REFUSED[answer.call];
        return { ...answer, result: refuse(timeout) } as Answer;
      },
    });
    this.#offsets = new OffsetManager(config, this.proposals);
    const effects: GroupEffects = {
      answer: (group, call, token, result) =>
        this.#answer(group.proposedSequence, call, token, result),
      propose: (group) => this.#proposeGroup(group),
      confirm: (group) => {
        // A record that is still waiting to be appended is enough. Many members may ask at once,
        // and each group record lists them all.
        if (this.proposals.waitingBytes > 0) group.proposedSequence = this.proposals.lastSequence;
        else this.#proposeGroup(group);
      },
      departed: (group, { recordedId }) => {
        const key = encodeDepartureKey(group.id, recordedId);
        group.proposedSequence = this.proposals.propose([{ key, value: null }]);
      },
      setDeadline: (timed, deadlineMs) => this.#deadlines.set(timed, deadlineMs),
      rebalancing: (group) => this.#rebalancing.add(group.id),
      rebalanced: () => {
        this.#rebalancedCount++;
      },
    };
    this.#membership = new Membership(config, effects);
    const classic: ClassicGroups = {
      get: (groupId) => this.#groups.get(groupId),
      begin: (groupId, now) => {
        const group = this.#groups.get(groupId) ?? this.#begin(groupId, now);
        this.#proposeBeginning(group);
        this.#groups.removeIfUnused(group);
      },
      release: (group) => {
        this.#membership.release(group);
        this.#groups.removeIfUnused(group);
      },
      adopt: (groupId, value, sequence, now) => {
        const group = this.#groups.get(groupId) ?? this.#groups.create(groupId);
        group.replay(value);
        group.proposedSequence = sequence;
        this.#membership.converted(group, now);
      },
    };
    this.#consumers =
      environment && this.addKind((context) => new ConsumerGroups(context, environment, classic));
  }

  /** Adds a kind of group. This must happen before the first `replay`. */
  addKind<Kind extends GroupKind>(create: (context: KindContext) => Kind): Kind {
    const kind = create({
      proposals: this.proposals,
      answer: (afterSequence, token, result, refuse) =>
        this.proposals.answerAfter(afterSequence, { token, call: "kind", result, refuse }),
      typeOf: (groupId) => this.typeOf(groupId),
      notify: (groupId) => this.#rebalancing.add(groupId),
      rebalanced: (groupId, wallMs) => {
        this.#rebalancedCount++;
        const consumer = this.#consumers?.get(groupId);
        if (consumer?.members.size) this.#noteTopics(groupId, consumer.subscribedTopics(), wallMs);
      },
    });
    this.#kinds.push(kind);
    return kind;
  }

  /** Returns the kind that was added as an instance of this class. */
  kind<Kind extends GroupKind>(type: abstract new (...args: never[]) => Kind): Kind {
    const found = this.#kinds.find((kind): kind is Kind => kind instanceof type);
    assert(found !== undefined, `the shard has no ${type.name}`);
    return found;
  }

  typeOf(groupId: string): GroupType | undefined {
    return this.#kindOf(groupId)?.type ?? (this.#groups.get(groupId) && "classic");
  }

  get groupsCount(): number {
    let count = this.#groups.size;
    for (const kind of this.#kinds) {
      for (const id of kind.ids()) if (this.#groups.get(id) === undefined) count++;
    }
    return count;
  }

  get producers(): Pick<
    TransactionalProducers,
    "epochRefusal" | "isOpen" | "markerSequence" | "size"
  > {
    return this.#groups.producers;
  }

  /** Returns the groups that began to rebalance since the last call. */
  takeRebalancing(): readonly string[] {
    if (this.#rebalancing.size === 0) return [];
    const groups = [...this.#rebalancing];
    this.#rebalancing.clear();
    return groups;
  }

  /** Rebalances that ended with an assignment, since the last call. */
  takeRebalancedCount(): number {
    const count = this.#rebalancedCount;
    this.#rebalancedCount = 0;
    return count;
  }

  // Time.

  /** When `tick` should run next. It may find nothing to do. */
  get nextDeadlineMs(): number {
    let nextMs = Math.min(this.#deadlines.nextMs, this.proposals.nextDeadlineMs);
    nextMs = Math.min(nextMs, this.#disconnected.nextDeadlineMs);
    for (const kind of this.#kinds) nextMs = Math.min(nextMs, kind.nextDeadlineMs);
    return nextMs;
  }

  tick(now: Now): void {
    this.proposals.nowMs = now.monotonicMs;
    for (;;) {
      const due = this.#deadlines.pop(now.monotonicMs);
      if (due === undefined) break;
      if (due.kind === "group") this.#membership.stepExpired(due, now);
      else {
        this.#membership.sessionExpired(due, now);
        this.#groups.removeIfUnused(due.group);
      }
    }
    for (;;) {
      const due = this.#disconnected.takeDue(now.monotonicMs);
      if (due === undefined) break;
      this.#removeDisconnected(due, now);
    }
    for (const kind of this.#kinds) kind.tick(now);
    this.proposals.expireAnswers();
  }

  get hasWork(): boolean {
    return this.#kinds.some((kind) => kind.hasWork);
  }

  /** Does a small step of background work, such as a part of an assignment. */
  work(now: Now): void {
    this.proposals.nowMs = now.monotonicMs;
    for (const kind of this.#kinds) if (kind.hasWork) kind.work?.(now);
  }

  /** A topic was created or deleted, or got more partitions. */
  onTopicsChanged(now: Now): void {
    this.proposals.nowMs = now.monotonicMs;
    for (const kind of this.#kinds) kind.onTopicsChanged(now);
  }

  // Connections of members.

  /** The member's client has closed its last connection. */
  onDisconnected(groupId: string, memberId: string, now: Now): void {
    const classic = this.#groups.get(groupId);
    const isMember = classic?.members.has(memberId) ?? false;
    if (!isMember && this.#consumers?.leavesWhenClosed(groupId, memberId) !== true) {
      this.#disconnected.remove(groupId, memberId);
      return;
    }
    this.#disconnected.add(groupId, memberId, now.monotonicMs);
    // The other members answer the notice with a heartbeat, unless they wait for a rebalance to end.
    this.#rebalancing.add(groupId);
    for (const { id, joinToken, syncToken } of classic?.members.values() ?? []) {
      if ((joinToken ?? syncToken) !== undefined) this.onHeard({ groupId, memberId: id }, now);
    }
  }

  onConnected(groupId: string, memberId: string): void {
    this.#disconnected.remove(groupId, memberId);
  }

  /** A join or a heartbeat of either protocol has arrived. */
  onHeard({ groupId, memberId }: Pick<Heartbeat, "groupId" | "memberId">, now: Now): void {
    this.#disconnected.onHeard(groupId, memberId, now.monotonicMs);
  }

  // Calls of members.

  join(token: Token, request: JoinGroup, now: Now): void {
    this.proposals.nowMs = now.monotonicMs;
    this.onHeard(request, now);
    const consumer = this.#consumers?.get(request.groupId);
    if (consumer !== undefined) {
      const invalid = sessionRefusal(this.#config, request);
      const result = invalid
        ? REFUSED.join(invalid, request.memberId)
        : this.#consumers?.classicJoin(consumer, request, now);
      if (result !== undefined) {
        this.#answer(consumer.proposedSequence, "join", token, result);
        return;
      }
    }
    const kind = this.#kindOf(request.groupId);
    if (kind !== undefined) {
      const error = wrongType(request.groupId, kind.type, "classic");
      const code = "INCONSISTENT_GROUP_PROTOCOL";
      this.#answer(0, "join", token, REFUSED.join({ ...error, code }, request.memberId));
      return;
    }
    let group = this.#groups.get(request.groupId);
    if (group === undefined) {
      if (request.memberId !== "") {
        const error = noGroup("UNKNOWN_MEMBER_ID", request.groupId);
        this.#answer(0, "join", token, REFUSED.join(error, request.memberId));
        return;
      }
      group = this.#begin(request.groupId, now);
    }
    this.#membership.join(group, token, request, now);
    this.#groups.removeIfUnused(group);
  }

  sync(token: Token, request: SyncGroup, now: Now): void {
    this.proposals.nowMs = now.monotonicMs;
    const consumer = this.#consumers?.get(request.groupId);
    if (consumer !== undefined) {
      const result = this.kind(ConsumerGroups).classicSync(consumer, request, now);
      this.#answer(consumer.proposedSequence, "sync", token, result);
      return;
    }
    const group = this.#groups.get(request.groupId);
    if (group === undefined) {
      const error = noGroup("UNKNOWN_MEMBER_ID", request.groupId);
      this.#answer(0, "sync", token, REFUSED.sync(error));
    } else this.#membership.sync(group, token, request, now);
  }

  heartbeat(token: Token, request: Heartbeat, now: Now): void {
    this.proposals.nowMs = now.monotonicMs;
    this.onHeard(request, now);
    const consumer = this.#consumers?.get(request.groupId);
    if (consumer !== undefined) {
      const result = this.kind(ConsumerGroups).classicMembers(now).heartbeat(consumer, request);
      this.#answer(consumer.proposedSequence, "heartbeat", token, result);
      return;
    }
    const group = this.#groups.get(request.groupId);
    if (group === undefined) {
      const error = noGroup("UNKNOWN_MEMBER_ID", request.groupId);
      this.#answer(0, "heartbeat", token, { error });
    } else this.#membership.heartbeat(group, token, request, now);
  }

  leave(token: Token, request: LeaveGroup, now: Now): void {
    this.proposals.nowMs = now.monotonicMs;
    const consumer = this.#consumers?.get(request.groupId);
    if (consumer !== undefined) {
      const result = this.kind(ConsumerGroups).classicMembers(now).leave(consumer, request);
      this.#answer(consumer.proposedSequence, "leave", token, result);
      return;
    }
    const group = this.#groups.get(request.groupId);
    if (group === undefined) {
      const error = noGroup("UNKNOWN_MEMBER_ID", request.groupId);
      const members = request.members.map((member) => ({ ...member, error }));
      this.#answer(0, "leave", token, { error: undefined, members });
      return;
    }
    this.#membership.leave(group, token, request, now);
    this.#groups.removeIfUnused(group);
  }

  // Offsets.

  /** A transaction's first offsets in this partition need a `permission`. */
  commit(token: Token, request: OffsetCommit, now: Now, permission?: OffsetsPermission): void {
    this.proposals.nowMs = now.monotonicMs;
    const { transaction } = request;
    const { producers } = this.#groups;
    const fenced =
      (transaction && producers.commitRefusal(transaction, permission)) ??
      this.#offsetsRefusal(request.groupId);
    if (fenced !== undefined) {
      this.#answer(0, "commit", token, REFUSED.commit(fenced));
      return;
    }
    const consumer = this.#consumers?.get(request.groupId);
    let group = this.#groups.get(request.groupId);
    if (group === undefined) {
      if (request.generationId >= 0 && consumer === undefined) {
        const code = request.knowsGroupErrors ? "GROUP_ID_NOT_FOUND" : "ILLEGAL_GENERATION";
        const error = noGroup(code, request.groupId);
        this.#answer(0, "commit", token, REFUSED.commit(error));
        return;
      }
      group = consumer ? this.#groups.create(request.groupId) : this.#begin(request.groupId, now);
    }
    const refusal = consumer
      ? commitRefusal(consumer, request, this.kind(ConsumerGroups).topics)
      : this.#commitRefusal(group, request, now);
    if (refusal !== undefined) {
      this.#answer((consumer ?? group).proposedSequence, "commit", token, REFUSED.commit(refusal));
      this.#groups.removeIfUnused(group);
      return;
    }
    if (request.offsets.length > 0) this.#proposeBeginning(group);
    const { partitions, sequence } = this.#offsets.commit(
      group,
      request.offsets,
      now.wallMs,
      transaction,
    );
    if (transaction !== undefined) {
      const table = group.offsets;
      for (const { error, partition, topic } of partitions) {
        if (error === undefined) producers.add(transaction, { table, topic, partition });
      }
    }
    this.#answer(sequence, "commit", token, { error: undefined, partitions });
    this.#groups.removeIfUnused(group);
  }

  /** Members are no obstacle, because they may read other topics. The answer is `Verdicts`. */
  copyPositions(
    token: Token,
    groupId: string,
    positions: readonly PlacedPosition[],
    now: Now,
  ): void {
    this.proposals.nowMs = now.monotonicMs;
    const group = this.#groups.get(groupId) ?? this.#groups.create(groupId);
    const error = group.state === "Dead" ? deadGroup(groupId) : this.#offsetsRefusal(groupId);
    const result =
      error && positions.length > 0 ? refusedVerdicts(error) : this.#offsets.copy(group, positions);
    this.proposals.answerAfter(this.proposals.lastSequence, {
      token,
      call: "kind",
      result,
      refuse: refusedVerdicts,
    });
    this.#groups.removeIfUnused(group);
  }

  /** Ends the producer's transaction for all groups of this partition. */
  writeMarker(token: Token, marker: OffsetsMarker, now: Now): void {
    this.proposals.nowMs = now.monotonicMs;
    const { producers } = this.#groups;
    const error = producers.markerRefusal(marker);
    if (error === undefined) {
      const written = producers.end(marker, this.proposals.lastSequence + 1);
      this.proposals.proposeMarker(marker, () => endTransaction(written, marker));
    }
    // The coordinator gives up after a refusal, so the records that caused it must be committed too.
    this.#answer(this.proposals.lastSequence, "marker", token, { error });
  }

  /** Forgets idle producers once the partition's producer state has forgotten them. */
  expireProducers(isKnownToLog: (producerId: ProducerId) => boolean): void {
    const { committedSequence } = this.proposals;
    this.#groups.producers.expire(
      (id, markerSequence) => markerSequence <= committedSequence && !isKnownToLog(id),
    );
  }

  /** Returns the committed offsets without waiting. See `fetchOffsets`. */
  fetch(request: OffsetFetch, ignoresInFlight = false): OffsetFetchResult {
    const consumer = this.#consumers?.get(request.groupId);
    // As in Kafka, a share group is no error here: lag tools ask for every group that is listed.
    const error = consumer && fetchRefusal(consumer, request);
    if (error !== undefined) return { error, partitions: [] };
    const fetched = fetchOffsets(
      this.#groups.get(request.groupId)?.offsets,
      request,
      ignoresInFlight,
    );
    return request.withProgress ? { ...fetched, topics: this.topicsOf(request.groupId) } : fetched;
  }

  /** The topics that the group subscribes to, or did when its last member left. */
  topicsOf(groupId: string): readonly string[] {
    const { topics = [] } = this.beginningOf(groupId);
    return topics.flatMap(([topic, leftMs]) => (leftMs === 0 ? [topic] : []));
  }

  beginningOf(groupId: string): GroupBeginning {
    return this.#groups.get(groupId)?.beginning ?? UNKNOWN_BEGINNING;
  }

  /** Whether the group has an offset in the topic, or a member that subscribes to it. */
  reads(groupId: string, topic: string): boolean {
    const group = this.#groups.get(groupId);
    if (group?.offsets.hasTopic(topic) || group?.subscribedTopics?.has(topic)) return true;
    const consumer = this.#consumers?.get(groupId);
    if (consumer === undefined) return false;
    if (consumer.subscribedTopics()?.has(topic)) return true;
    // After a load, members own partitions before their patterns are matched again.
    const topicId = this.kind(ConsumerGroups).topics.byName(topic)?.id ?? "";
    return [...consumer.members.values()].some(({ current }) => current.assigned.has(topicId));
  }

  /** Whether a classic group's leader, whose metadata may be newer, has assigned the partition. */
  hasAssigned(groupId: string, topic: string, partition: PartitionIndex): boolean {
    return [...(this.#groups.get(groupId)?.members.values() ?? [])].some(({ assignment }) =>
      assignedPartitions(assignment).some(
        (one) => one.topic === topic && one.partitions.includes(partition),
      ),
    );
  }

  /** Answers when everything proposed so far is committed. */
  flush(token: Token): void {
    this.#answer(this.proposals.lastSequence, "flush", token, { error: undefined });
  }

  /** Answers once a record that is appended after this call is committed, which only a leader can do. */
  confirmLeadership(token: Token, now: Now): void {
    this.proposals.nowMs = now.monotonicMs;
    if (this.proposals.waitingBytes === 0) this.proposals.propose([BARRIER]);
    this.flush(token);
  }

  /** KIP-496: deletes offsets of topics that the group does not subscribe to. */
  deleteOffsets(token: Token, request: DeleteOffsets, now: Now): void {
    this.proposals.nowMs = now.monotonicMs;
    const consumer = this.#consumers?.get(request.groupId);
    const classic = this.#groups.get(request.groupId);
    const group = consumer ? this.#offsetOwner(consumer) : classic;
    const refusal = consumer ? undefined : deleteOffsetsRefusal(classic, request.groupId);
    if (group === undefined || refusal !== undefined) {
      const error = refusal ?? noGroup("GROUP_ID_NOT_FOUND", request.groupId);
      const after = group?.proposedSequence ?? 0;
      this.#answer(after, "delete-offsets", token, REFUSED["delete-offsets"](error));
      return;
    }
    const named = new Set(request.partitions.map(({ topic }) => topic));
    const stays = ([topic]: RememberedTopic): boolean =>
      !named.has(topic) || group.isSubscribedTo(topic);
    this.#remember(group.id, this.beginningOf(group.id).topics?.filter(stays));
    const { partitions, sequence } = this.#offsets.delete(group, request);
    this.#answer(sequence, "delete-offsets", token, { error: undefined, partitions });
  }

  onTopicDeleted(topic: string, topicId: TopicId): void {
    for (const group of this.#groups.values()) this.#offsets.onTopicDeleted(group, topic, topicId);
  }

  /** See `movesBack`. */
  moveBack(lossOf: LossOf, onUnknown: OnUnknownLoss): void {
    for (const group of this.#groups.values()) this.#offsets.moveBack(group, lossOf, onUnknown);
  }

  /** Finds a group's offsets of deleted and renamed topics. */
  misplacedOffsets(groupId: string, topicOf: TopicOfOffset): readonly MisplacedOffset[] {
    const group = this.#groups.get(groupId);
    return group === undefined ? [] : misplacedOffsets(group.offsets, topicOf);
  }

  /** Deletes or moves the offsets that `misplacedOffsets` found. */
  placeOffsets(groupId: string, misplaced: readonly MisplacedOffset[]): void {
    const group = this.#groups.get(groupId);
    if (group !== undefined) this.#offsets.place(group, misplaced, this.#groups.producers);
  }

  // Groups.

  /** Kafka deletes a group together with its offsets, and only an empty one. */
  deleteGroup(token: Token, groupId: string, now: Now): void {
    this.proposals.nowMs = now.monotonicMs;
    const kind = this.#kindOf(groupId);
    if (kind !== undefined) {
      const error = this.#deleteOfKind(kind, groupId);
      this.#answer(this.proposals.lastSequence, "delete-group", token, { error });
      return;
    }
    const group = this.#groups.get(groupId);
    let error: GroupError | undefined;
    if (group === undefined || group.state === "Dead") {
      error = noGroup("GROUP_ID_NOT_FOUND", groupId);
    } else if (group.state !== "Empty") error = nonEmpty(group);
    else this.#delete(group);
    this.#answer(group?.proposedSequence ?? 0, "delete-group", token, { error });
  }

  describe(token: Token, groupId: string): void {
    const group = this.#groups.get(groupId);
    const kind = this.#kindOf(groupId);
    if (group === undefined || group.state === "Dead" || kind !== undefined) {
      const error = kind
        ? wrongType(groupId, kind.type, "classic")
        : noGroup("GROUP_ID_NOT_FOUND", groupId);
      const after = group?.proposedSequence ?? 0;
      this.#answer(after, "describe", token, REFUSED.describe(error, groupId));
    } else this.#answer(group.proposedSequence, "describe", token, describeGroup(group));
  }

  /** The group must exist. */
  listed(groupId: string): ListedGroup {
    const kind = this.#kindOf(groupId);
    if (kind !== undefined) {
      const { membersCount, protocolType, state } = kind.summary(groupId);
      return { groupId, type: kind.type, protocolType, state, membersCount };
    }
    const { members, protocolType, state } = this.#groups.get(groupId) as Group;
    return { groupId, type: "classic", protocolType, state, membersCount: members.size };
  }

  idsOf(type: GroupType): Iterable<string> {
    if (type !== "classic") return this.#kinds.find((kind) => kind.type === type)?.ids() ?? [];
    const ids = this.#groups.ids();
    const hasKinds = this.#kinds.some(({ size }) => size > 0);
    return hasKinds ? ids.filter((id) => this.#kindOf(id) === undefined) : ids;
  }

  /** Like `reads`, for a group of any type. A subscription outlasts the last member. */
  follows(groupId: string, topic: string): boolean {
    const { topics } = this.beginningOf(groupId);
    if (topics?.some(([name, leftMs]) => name === topic && leftMs === 0)) return true;
    return this.#kindOf(groupId)?.reads?.(groupId, topic) ?? this.reads(groupId, topic);
  }

  /** Whether a classic group has the assignor of streams, or their commits in a topic that `counts`. */
  hasStreamsMarks(groupId: string, counts: (topic: string) => boolean): boolean {
    const group = this.#groups.get(groupId);
    if (group === undefined) return false;
    if (group.protocolName === ASSIGNOR_NAME) return true;
    return group.offsets.some((topic, value) => isApplicationCommit(value) && counts(topic));
  }

  /** The classic and consumer groups that have members or offsets. */
  *offsetOwners(): Iterable<OffsetOwner> {
    for (const groupId of this.groupIds()) {
      const consumer = this.#consumers?.get(groupId);
      const owner = consumer ? this.#offsetOwner(consumer) : this.#groups.get(groupId);
      if (owner !== undefined) yield owner;
    }
  }

  /** What metrics show of a group; undefined if there is none. */
  measure(groupId: string): MeasuredGroup | undefined {
    const group = this.#groups.get(groupId);
    const classic = group && measureGroup(group);
    const kind = this.#kindOf(groupId);
    if (kind === undefined) return classic;
    const { epoch, membersCount, state, offsets: own } = kind.summary(groupId);
    const offsets = own ?? classic?.offsets ?? (() => []);
    return { type: kind.type, state, generation: epoch, membersCount, offsets };
  }

  has(groupId: string): boolean {
    return this.typeOf(groupId) !== undefined;
  }

  groupIds(): readonly string[] {
    return [...new Set([...this.#kinds, this.#groups].flatMap((table) => [...table.ids()]))];
  }

  /** Deletes the group's expired offsets, and the group itself if it is empty and keeps none. */
  expire(groupId: string, now: Now, retentionMs?: number): void {
    this.proposals.nowMs = now.monotonicMs;
    const consumer = this.#consumers?.get(groupId);
    if (consumer !== undefined) {
      const isUnused = this.#offsets.expire(this.#offsetOwner(consumer), now.wallMs, retentionMs);
      if (isUnused) this.#deleteOfKind(this.kind(ConsumerGroups), groupId);
      return;
    }
    const group = this.#groups.get(groupId);
    if (group !== undefined && this.#offsets.expire(group, now.wallMs, retentionMs))
      this.#delete(group);
  }

  dormancyOf(groupId: string, wallMs: number): Dormancy | undefined {
    const consumer = this.#consumers?.get(groupId);
    const group = consumer ? this.#offsetOwner(consumer) : this.#groups.get(groupId);
    return group && this.#offsets.dormancy(group, this.beginningOf(groupId).beganMs, wallMs);
  }

  /** Expires the dormant offsets that are beyond the limit, and returns their groups. */
  limitDormant(groups: ReadonlyMap<string, Dormancy>, now: Now): readonly string[] {
    const beyond = beyondLimit(groups);
    for (const groupId of beyond) {
      const isBare = this.#groups.get(groupId)?.offsets.isEmpty ?? true;
      this.expire(groupId, now, isBare ? BARE_DORMANT_AFTER_MS : DORMANT_AFTER_MS);
    }
    return beyond;
  }

  // From the log.

  replay(key: Uint8Array, value: Uint8Array | null, producer?: ProposingProducer): void {
    for (const kind of this.#kinds) if (kind.replay(key, value)) return;
    this.#groups.replay(key, value, producer);
  }

  replayMarker(marker: Marker): void {
    endTransaction(this.#groups.producers.end(marker, 0), marker);
  }

  /** Starts the members' sessions once the log has been replayed. */
  loaded(now: Now): void {
    this.proposals.nowMs = now.monotonicMs;
    this.#groups.endReplay();
    for (const kind of this.#kinds) kind.loaded(now);
    for (const group of [...this.#groups.values()]) {
      this.#groups.removeIfUnused(group);
      this.#membership.loaded(group, now);
    }
  }

  #answer<Call extends GroupCall>(
    afterSequence: number,
    call: Call,
    token: Token,
    result: GroupResults[Call],
  ): void {
    const answer = { token, call, result } as unknown as Answer;
    this.proposals.answerAfter(afterSequence, answer);
  }

  #removeDisconnected({ groupId, memberIds }: Disconnected, now: Now): void {
    const members = memberIds.map((memberId) => ({ memberId, groupInstanceId: null }));
    const request = { groupId, members };
    const consumer = this.#consumers?.get(groupId);
    const group = this.#groups.get(groupId);
    if (consumer !== undefined) this.#consumers?.classicMembers(now).leave(consumer, request);
    else if (group !== undefined) {
      this.#membership.removeMembers(group, request, now);
      this.#groups.removeIfUnused(group);
    }
  }

  #kindOf(groupId: string): GroupKind | undefined {
    for (const kind of this.#kinds) if (kind.has(groupId)) return kind;
    return undefined;
  }

  #offsetOwner(consumer: ConsumerGroup): OffsetOwner {
    return offsetOwner(consumer, this.#groups.get(consumer.id)?.offsets ?? new OffsetTable());
  }

  /** A share group has no committed offsets. */
  #offsetsRefusal(groupId: string): GroupError | undefined {
    const isShare = this.#kindOf(groupId)?.type === "share";
    return isShare ? wrongType(groupId, "share", "consumer") : undefined;
  }

  /** The id stays taken, by a Dead group, until the deletion is committed. */
  #deleteOfKind(kind: GroupKind, groupId: string): GroupError | undefined {
    const tombstones = kind.remove(groupId);
    if ("code" in tombstones) return tombstones;
    this.#delete(this.#groups.get(groupId) ?? this.#groups.create(groupId), tombstones);
    return undefined;
  }

  #commitRefusal(group: Group, request: OffsetCommit, now: Now): GroupError | undefined {
    if (group.state === "Dead") return deadGroup(request.groupId);
    return request.transaction === undefined
      ? this.#membership.commitRefusal(group, request, now)
      : this.#membership.transactionalCommitRefusal(group, request);
  }

  #begin(groupId: string, now: Now): Group {
    const group = this.#groups.create(groupId);
    const lastCreatedMs = this.#config.lastCreatedMs?.();
    if (lastCreatedMs !== undefined) group.beginning = { beganMs: now.wallMs, lastCreatedMs };
    return group;
  }

  #proposeBeginning(group: Group): void {
    if (group.beginning === undefined || group.isBeginningRecorded) return;
    group.isBeginningRecorded = true;
    const value = encodeBeginningValue(group.beginning);
    group.proposedSequence = this.proposals.propose([{ key: encodeBeginningKey(group.id), value }]);
  }

  /** A group that was restored, copied or upgraded has only its offsets to tell its earlier topics. */
  #noteTopics(groupId: string, subscribed: Iterable<string> | undefined, wallMs: number): void {
    if (subscribed === undefined) return;
    const committed = (): RememberedTopic[] => {
      const offsets = [...(this.#groups.get(groupId)?.offsets.entries() ?? [])];
      return [...new Set(offsets.map(([topic]) => topic))].map((topic) => [topic, 0]);
    };
    const before = this.beginningOf(groupId).topics ?? committed();
    this.#remember(groupId, rememberedTopics(before, subscribed, wallMs));
  }

  /** Stores the group's topics with its beginning, if they have changed. */
  #remember(groupId: string, topics: readonly RememberedTopic[] | undefined): void {
    if (topics === undefined || this.#config.lastCreatedMs?.() === undefined) return;
    const beginning = this.beginningOf(groupId);
    if (topics.join() === (beginning.topics ?? []).join()) return;
    const group = this.#groups.get(groupId) ?? this.#groups.create(groupId);
    group.beginning = { ...beginning, topics };
    group.isBeginningRecorded = false;
    this.#proposeBeginning(group);
  }

  #proposeGroup(group: Group): void {
    if (group.members.size > 0)
      this.#noteTopics(group.id, group.subscribedTopics, group.stateTimestampMs);
    this.#proposeBeginning(group);
    const key = encodeGroupKey(group.id);
    const value = encodeGroupValue(group.toValue());
    group.noteRecorded();
    group.proposedSequence = this.proposals.propose([{ key, value }]);
  }

  /** The group's tombstone goes last, so a partly committed deletion only leaves fewer offsets. */
  #delete(group: Group, tombstones: readonly GroupRecord[] = []): void {
    const { id, offsets } = group;
    const changes = [...offsets.entries()].map(([topic, partition]) => ({ topic, partition }));
    const records: GroupRecord[] = changes.map(({ topic, partition }) => ({
      key: encodeOffsetKey(id, topic, partition),
      value: null,
    }));
    if (group.isRecorded) records.push({ key: encodeGroupKey(id), value: null });
    for (const tombstone of tombstones) records.push(tombstone);
    if (group.isBeginningRecorded) records.push({ key: encodeBeginningKey(id), value: null });
    for (const session of group.pending.values()) {
      this.#deadlines.set(session, Number.POSITIVE_INFINITY);
    }
    group.pending.clear();
    group.moveTo("Dead");
    const remove = (): void => this.#groups.remove(group);
    if (records.length === 0) remove();
    else group.proposedSequence = proposeOffsetRecords(this.proposals, records, remove);
  }
}

function endTransaction(written: readonly WrittenOffset[], marker: Marker): void {
  for (const offset of written)
    offset.table.endTransaction(offset, marker.producerId, marker.committed);
}

function deleteOffsetsRefusal(group: Group | undefined, groupId: string): GroupError | undefined {
  if (group === undefined || group.state === "Dead") {
    return noGroup("GROUP_ID_NOT_FOUND", groupId);
  }
  const isConsumer = group.protocolType === CONSUMER_PROTOCOL_TYPE;
  return group.state === "Empty" || isConsumer ? undefined : nonEmpty(group);
}

function nonEmpty(group: Group): GroupError {
  return {
    code: "NON_EMPTY_GROUP",
    message: `group ${group.id} is ${group.state} and has members (${group.members.size})`,
    field: "group",
  };
}
