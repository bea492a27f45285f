/**
 * The members of share groups. Several members may have one partition, so nothing is revoked: a member
 * gets the group's epoch and its new assignment with its next heartbeat.
 */
import { compareText } from "../../base/text.ts";
import type { ProposedRecord } from "../../coordinator/proposal-queue.ts";
import { LIMITS } from "../../model/limits.ts";
import type { GroupError, Now } from "../calls.ts";
import { JOIN_EPOCH, LEAVE_EPOCH, type NamedTopicPartitions } from "../consumer/calls.ts";
import type { KindContext, TopicCatalog } from "../kind.ts";
import { SHARE_ASSIGNOR_NAME, type ShareAssignment, sameAssignment } from "./assignor.ts";
import {
  type DescribedShareGroup,
  refusedShareHeartbeat,
  type ShareGroupHeartbeat,
  type ShareGroupHeartbeatResult,
} from "./calls.ts";
import { type ShareGroup, ShareMember } from "./group.ts";
import { memberRecord, type ShareMemberValue } from "./records.ts";
import type { ShareGroupSettings } from "./settings.ts";

export interface ShareMembershipOptions {
  readonly topics: TopicCatalog;
  readonly settingsOf: (groupId: string) => ShareGroupSettings;
  readonly setDeadline: (member: ShareMember, deadlineMs: number) => void;
  readonly storesTopics?: () => boolean;
  readonly onEmpty: (group: ShareGroup, now: Now) => void;
}

export interface HeartbeatOutcome {
  /** The proposal that the answer must wait for. */
  readonly sequence: number;
  readonly result: ShareGroupHeartbeatResult;
}

const NO_MEMBER: ShareMemberValue = {
  epoch: JOIN_EPOCH,
  previousEpoch: JOIN_EPOCH,
  rackId: null,
  clientId: "",
  clientHost: "",
  topics: [],
  assignment: new Map(),
};

export class ShareMembership {
  readonly #context: KindContext;
  readonly #options: ShareMembershipOptions;

  constructor(context: KindContext, options: ShareMembershipOptions) {
    this.#context = context;
    this.#options = options;
  }

  /** With a `writeRefusal` the heartbeat renews the session, and changes nothing else. */
  heartbeat(
    group: ShareGroup,
    request: ShareGroupHeartbeat,
    now: Now,
    writeRefusal: GroupError | undefined,
  ): HeartbeatOutcome {
    const { memberEpoch, memberId } = request;
    const refused = (error: GroupError): HeartbeatOutcome => ({
      sequence: error === writeRefusal ? 0 : group.membersSequence,
      result: refusedShareHeartbeat(error),
    });
    const known = group.members.get(memberId);
    const fenced = epochRefusal(group, known, request);
    if (fenced !== undefined) return refused(fenced);
    if (known !== undefined && memberEpoch === LEAVE_EPOCH) {
      if (writeRefusal !== undefined) return refused(writeRefusal);
      this.remove(known, now);
      const result = { error: undefined, memberId, memberEpoch, heartbeatIntervalMs: 0 };
      return { sequence: group.membersSequence, result: { ...result, assignment: null } };
    }
    if (known !== undefined) this.renew(known, now);
    const settings = this.#options.settingsOf(group.id);
    const before = known?.value ?? NO_MEMBER;
    const wanted = withRequest(group, before, request);
    if (wanted !== before) {
      const error = sizeRefusal(group, memberId, wanted, settings.maxSize) ?? writeRefusal;
      if (error !== undefined) return refused(error);
    }
    const member = known ?? new ShareMember(group, memberId, before);
    if (known === undefined) {
      group.members.set(memberId, member);
      this.renew(member, now);
    }
    if (writeRefusal === undefined) this.#update(member, wanted, memberEpoch);
    const { assignment, epoch } = member.value;
    const isKnown = epoch === memberEpoch && request.subscribedTopicNames === null;
    const result: ShareGroupHeartbeatResult = {
      error: undefined,
      memberId,
      memberEpoch: epoch,
      heartbeatIntervalMs: settings.heartbeatIntervalMs,
      assignment: isKnown ? null : this.#named(assignment),
    };
    return { sequence: member.sequence, result };
  }

  renew(member: ShareMember, now: Now): void {
    const { sessionTimeoutMs } = this.#options.settingsOf(member.group.id);
    this.#options.setDeadline(member, now.monotonicMs + sessionTimeoutMs);
  }

  remove(member: ShareMember, now: Now): void {
    const { group } = member;
    this.#options.setDeadline(member, Number.POSITIVE_INFINITY);
    group.members.delete(member.id);
    // An existing topic without state was never fetched, perhaps because the member may not read it.
    const wasRead = (topic: string): boolean => {
      const known = this.#options.topics.byName(topic);
      return known === undefined || group.states.has(known.id);
    };
    if (this.#options.storesTopics?.()) group.remember(member.topics.filter(wasRead));
    group.isStale = true;
    const records = [memberRecord(group.id, member.id, null), group.raiseEpoch()];
    group.membersSequence = this.#context.proposals.propose(records);
    if (group.members.size === 0) this.#options.onEmpty(group, now);
    else this.#context.notify(group.id);
  }

  describe(group: ShareGroup): DescribedShareGroup {
    return {
      error: undefined,
      groupId: group.id,
      state: group.members.size === 0 ? "Empty" : "Stable",
      groupEpoch: group.epoch,
      assignmentEpoch: group.epoch,
      assignorName: SHARE_ASSIGNOR_NAME,
      members: [...group.members.values()].map(({ id, value }) => ({
        memberId: id,
        rackId: value.rackId,
        memberEpoch: value.epoch,
        clientId: value.clientId,
        clientHost: value.clientHost,
        subscribedTopicNames: value.topics,
        assignment: this.#named(value.assignment),
      })),
    };
  }

  /** Applies what the member asked for, and moves it to the group's epoch and to its target. */
  #update(member: ShareMember, wanted: ShareMemberValue, sentEpoch: number): void {
    const { group, value: before } = member;
    const isResubscribed = wanted.topics !== before.topics;
    member.value = wanted;
    if (isResubscribed) group.isStale = true;
    group.updateTargets(this.#options.topics);
    const records: ProposedRecord[] = [];
    if (sameAssignment(member.target, before.assignment)) member.target = before.assignment;
    // A target also changes with the topics, and one epoch must never have two assignments.
    const needsEpoch = member.target !== before.assignment && before.epoch >= group.epoch;
    if (isResubscribed || needsEpoch) {
      records.push(group.raiseEpoch());
      this.#context.notify(group.id);
    }
    if (before.epoch < group.epoch) {
      const epochs = { epoch: group.epoch, previousEpoch: sentEpoch };
      member.value = { ...wanted, ...epochs, assignment: member.target };
    }
    if (member.value === before) return;
    records.push(memberRecord(group.id, member.id, member.value));
    member.sequence = this.#context.proposals.propose(records);
    group.membersSequence = member.sequence;
  }

  /** Leaves out deleted topics. */
  #named(assignment: ShareAssignment): readonly NamedTopicPartitions[] {
    return [...assignment].flatMap(([topicId, partitions]) => {
      const topic = this.#options.topics.byId(topicId)?.name;
      return topic === undefined ? [] : [{ topicId, topic, partitions }];
    });
  }
}

function epochRefusal(
  group: ShareGroup,
  member: ShareMember | undefined,
  { memberEpoch, memberId }: ShareGroupHeartbeat,
): GroupError | undefined {
  if (memberEpoch === JOIN_EPOCH) return undefined;
  if (member === undefined) {
    return { code: "UNKNOWN_MEMBER_ID", message: `group ${group.id} has no member ${memberId}` };
  }
  const { epoch, previousEpoch } = member.value;
  if ([LEAVE_EPOCH, epoch, previousEpoch].includes(memberEpoch)) return undefined;
  const message = `member ${memberId} sent the epoch ${memberEpoch}, but its epoch is ${epoch}; it must rejoin with epoch 0`;
  return { code: "FENCED_MEMBER_EPOCH", message };
}

/** Returns `value` itself if the request changes nothing. */
function withRequest(
  group: ShareGroup,
  value: ShareMemberValue,
  { clientHost, clientId, rackId: sentRackId, subscribedTopicNames: names }: ShareGroupHeartbeat,
): ShareMemberValue {
  const topics =
    names === null ? value.topics : group.subscription([...new Set(names)].sort(compareText));
  const rackId = sentRackId ?? value.rackId;
  const isSameClient = clientId === value.clientId && clientHost === value.clientHost;
  if (isSameClient && topics === value.topics && rackId === value.rackId) return value;
  return { ...value, topics, rackId, clientId, clientHost };
}

/** The limit keeps a member's record within a batch, and a description within a message. */
function sizeRefusal(
  group: ShareGroup,
  memberId: string,
  wanted: ShareMemberValue,
  maxSize: number,
): GroupError | undefined {
  const code = "GROUP_MAX_SIZE_REACHED";
  if (!group.members.has(memberId) && group.members.size >= maxSize) {
    const message = `share group ${group.id} is full: group.share.max.size is ${maxSize}`;
    return { code, message, field: "group.share.max.size" };
  }
  const topicsSizes = new Map<readonly string[], number>();
  const sizeOf = (id: string, { clientHost, clientId, rackId, topics }: ShareMemberValue) => {
    const size = topicsSizes.get(topics) ?? topics.reduce((sum, name) => sum + name.length + 1, 0);
    topicsSizes.set(topics, size);
    return size + id.length + clientId.length + clientHost.length + (rackId?.length ?? 0);
  };
  let size = sizeOf(memberId, wanted);
  for (const { id, value } of group.members.values())
    if (id !== memberId) size += sizeOf(id, value);
  if (size <= LIMITS.groupMetadataBytes) return undefined;
  const message = `the ids and subscriptions of share group ${group.id} would have ${size} characters; the limit is ${LIMITS.groupMetadataBytes}`;
  return { code, message };
}
