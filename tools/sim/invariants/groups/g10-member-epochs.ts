/**
 * G1 to G3 for groups that use the consumer protocol, whose members each have their own epoch. A classic
 * member's generation counts as its epoch, so the rules also hold across conversions.
 *
 * G10: in one epoch, a partition has one owner.
 * G11: a member is told of a partition only when that assignment is replicated, and only after the last
 * owner has reported the partition as released or has been removed.
 * G12: a member's epoch never falls, and a new member starts at or above every epoch told before.
 * G13: a commit from an earlier epoch is taken only for partitions that the member has owned since.
 * Sources: KIP-848, KIP-1251.
 *
 * A partitioned coordinator may repeat a member's own epoch and partitions, since that writes nothing.
 */
import type { OffsetCommit } from "../../../../src/core/group/calls.ts";
import {
  decodeAssignment,
  type TopicPartitions,
} from "../../../../src/core/group/classic/consumer-protocol.ts";
import type { TopicIdPartitions } from "../../../../src/core/group/consumer/calls.ts";
import { readSubscription } from "../../../../src/core/group/consumer/classic-members.ts";
import { partitionOfGroup } from "../../../../src/core/group/offsets-topic/partition-of.ts";
import { topicByName } from "../../../../src/core/metadata/image.ts";
import { partitionKey } from "../../../../src/core/model/ids.ts";
import { OFFSETS_TOPIC } from "../../../../src/core/model/internal-topics.ts";
import {
  keysOf,
  type MembershipRecord,
  newestFirst,
  ownedBy,
} from "../../observers/logs/membership-log.ts";
import type { ObservedBatch } from "../../observers/logs/observed-batch.ts";
import type { ObservedLog } from "../../observers/logs/observed-logs.ts";
import type { GroupCalled } from "../../observers/requests/group-calls.ts";
import {
  type Invariant,
  keyByName,
  partitionByKey,
  type RunContext,
} from "../../observers/run-context.ts";

const ONE_OWNER = "G10 one owner of a partition in an epoch";
const HANDOVER = "G11 a partition is handed over after its release is committed";
const EPOCHS = "G12 member epochs never fall";
const COMMITS = "G13 no commit from before a partition's assignment";

/** An answer that names a member's partitions. */
interface Grant {
  readonly memberId: string;
  /** The instance id of a static member, whose next process takes its place within the epoch. */
  readonly owner: string;
  readonly epoch: number;
  /** When the request arrived, in calls of the run. */
  readonly step: number;
}

/** What was known when a request arrived. */
interface Arrival {
  readonly step: number;
  readonly leastEpoch: number;
  /** Of a commit: the last grant of each partition. */
  readonly grants: ReadonlyMap<string, Grant> | undefined;
}

class AnnouncedGroup {
  /** Until then, G1 to G3 judge the group. */
  usesConsumerProtocol = false;
  highestEpoch = 0;
  /** By member: the last epoch that it was told, or the group's highest when it first called. */
  readonly leastEpochs = new Map<string, number>();
  /** By partition and epoch. */
  readonly owners = new Map<string, string>();
  /** The newest, by partition. */
  readonly grants = new Map<string, Grant & { readonly announcedStep: number }>();
  /** By member: the partitions that its requests listed as owned. */
  readonly reports = new Map<string, { step: number; owned: readonly string[] }[]>();

  report(memberId: string, step: number, owned: readonly string[]): void {
    const reports = this.reports.get(memberId) ?? [];
    this.reports.set(memberId, reports);
    reports.push({ step, owned });
  }

  isReleased(key: string, grant: Grant): boolean {
    const reports = this.reports.get(grant.memberId) ?? [];
    return reports.some(({ owned, step }) => step > grant.step && !owned.includes(key));
  }
}

export function memberEpochs(context: RunContext): Invariant {
  const groups = new Map<string, AnnouncedGroup>();
  const arrivals = new WeakMap<GroupCalled, Arrival>();
  /** The event that releases an answer may also shrink the ISR, which is known only after it. */
  const unchecked: { log: ObservedLog; batch: ObservedBatch; told: string }[] = [];
  let step = 0;

  function groupOf(groupId: string): AnnouncedGroup {
    const group = groups.get(groupId) ?? new AnnouncedGroup();
    groups.set(groupId, group);
    return group;
  }

  function keysByName(named: readonly TopicPartitions[]): readonly string[] {
    return named.flatMap(({ topic, partitions }) =>
      partitions.flatMap((index) => keyByName(context.newestImage(), topic, index) ?? []),
    );
  }

  function logOf({ node, request }: GroupCalled): ObservedLog | undefined {
    const topic = topicByName(context.newestImage(), OFFSETS_TOPIC);
    if (topic === undefined) return undefined;
    const index = partitionOfGroup(request.groupId, topic.partitions.length);
    return context.logs.log(node, partitionKey(topic.id, index));
  }

  /** A member of the ISR that lacks the batch, unless its disk may have lost it. */
  function lacking(log: ObservedLog, batch: ObservedBatch): string | undefined {
    const { isr = [] } = partitionByKey(context.newestImage(), log.key) ?? {};
    return isr
      .map((id) => context.nodeOf(id))
      .filter((node) => !context.wasWiped(node) && context.diskOf(node).faultsCount === 0)
      .find((node) => context.logs.log(node, log.key)?.at(batch.baseOffset)?.crc !== batch.crc);
  }

  function checkEpoch(call: GroupCalled, memberId: string, epoch: number): void {
    const { groupId } = call.request;
    const group = groupOf(groupId);
    const least = arrivals.get(call)?.leastEpoch ?? 0;
    if (group.usesConsumerProtocol && epoch < least) {
      const told = `${call.node} tells ${memberId} of ${groupId} epoch ${epoch}`;
      context.fail(EPOCHS, `${told}, ${least} was told before`);
    }
    group.highestEpoch = Math.max(group.highestEpoch, epoch);
    group.leastEpochs.set(memberId, Math.max(group.leastEpochs.get(memberId) ?? 0, epoch));
  }

  /** `added`: those of `keys` that the request did not list as owned. */
  function checkGrant(
    call: GroupCalled,
    grant: Grant,
    keys: readonly string[],
    added: readonly string[],
  ): void {
    const { groupId } = call.request;
    const group = groupOf(groupId);
    const { epoch, owner } = grant;
    if (group.usesConsumerProtocol && added.length > 0) checkHandover(call, grant, added);
    for (const key of keys) {
      const known = group.owners.get(`${key} ${epoch}`) ?? owner;
      group.owners.set(`${key} ${epoch}`, owner);
      if (known === owner || !group.usesConsumerProtocol) continue;
      context.fail(
        ONE_OWNER,
        `${key} is ${known}'s and ${owner}'s in epoch ${epoch} of ${groupId}`,
      );
    }
    for (const key of added) {
      const last = group.grants.get(key);
      const isRepeat = last?.memberId === grant.memberId && last.epoch === epoch;
      // A sync writes nothing, so a repeated one may come from a partitioned coordinator.
      if (call.name === "sync" && isRepeat) continue;
      if (last === undefined || last.epoch <= epoch)
        group.grants.set(key, { ...grant, announcedStep: step });
    }
  }

  function checkHandover(call: GroupCalled, grant: Grant, added: readonly string[]): void {
    const { groupId } = call.request;
    const group = groupOf(groupId);
    const log = logOf(call);
    const told = `${call.node} tells ${grant.memberId} of ${groupId} that it has ${added.join(", ")} in epoch ${grant.epoch}`;
    const records = log === undefined ? [] : [...newestFirst(log, groupId)];
    // The oldest one: a later record may repeat the assignment.
    const at = records.findLastIndex((record) => assigns(record, grant, added));
    const record = records[at];
    if (log === undefined || record === undefined) {
      context.fail(HANDOVER, `${told}, which is not in its log`);
      return;
    }
    unchecked.push({ log, batch: record.batch, told });
    // In a classic group, the leader decides.
    if (record.type === "classic") return;
    for (const key of added) {
      const last = group.grants.get(key);
      if (last === undefined || last.owner === grant.owner) continue;
      if (last.epoch > grant.epoch) {
        // A sync writes nothing, and a held answer can be overtaken.
        if (call.name === "sync" || last.announcedStep >= grant.step) continue;
        context.fail(HANDOVER, `${told}, but ${last.owner} got ${key} in epoch ${last.epoch}`);
      } else if (!group.isReleased(key, last) && isMember(records.slice(at), last.memberId)) {
        context.fail(HANDOVER, `${told}, but ${last.memberId} is a member and still owns ${key}`);
      }
    }
  }

  function checkCommit(call: GroupCalled, request: OffsetCommit, keys: readonly string[]): void {
    const { generationId: epoch, groupId, groupInstanceId, memberId } = request;
    const { grants, leastEpoch = 0 } = arrivals.get(call) ?? {};
    const taken = `${call.node} takes a commit of ${memberId} of ${groupId} in epoch ${epoch}`;
    const owner = groupInstanceId ?? memberId;
    const log = logOf(call);
    for (const key of keys) {
      const last = grants?.get(key);
      const wasOwner = groupOf(groupId).owners.get(`${key} ${epoch}`) === owner;
      if (wasOwner && last !== undefined && last.epoch > epoch && last.owner !== owner) {
        context.fail(COMMITS, `${taken}, but ${last.owner} got ${key} in epoch ${last.epoch}`);
      }
      if (epoch >= leastEpoch || log === undefined) continue;
      const ids = memberIdsOf(newestFirst(log, groupId), request);
      if (hasOwned(newestFirst(log, groupId), ids, key, epoch, leastEpoch)) continue;
      context.fail(COMMITS, `${taken}, but it is in ${leastEpoch} and has not owned ${key} since`);
    }
  }

  return {
    afterEvent() {
      if (unchecked.length === 0) return;
      for (const { log, batch, told } of unchecked.splice(0)) {
        const node = lacking(log, batch);
        if (node !== undefined) context.fail(HANDOVER, `${told}, which ${node} does not have yet`);
      }
    },
    onGroupCall(call) {
      const { name, request } = call;
      step++;
      if (name === "delete-group") groups.delete(request.groupId);
      if (!("memberId" in request)) return;
      const { memberId } = request;
      const group = groupOf(request.groupId);
      const leastEpoch = group.leastEpochs.get(memberId) ?? group.highestEpoch;
      if (memberId !== "") group.leastEpochs.set(memberId, leastEpoch);
      const isJudged = name === "commit" && group.usesConsumerProtocol;
      arrivals.set(call, {
        step,
        leastEpoch,
        grants: isJudged ? new Map(group.grants) : undefined,
      });
      if (name === "consumer-heartbeat") {
        group.usesConsumerProtocol = true;
        const owned = request.memberEpoch < 0 ? [] : request.ownedPartitions;
        if (owned !== null) group.report(memberId, step, keysById(owned));
      } else if (name === "join") {
        const { ownedPartitions = [] } = readSubscription(request.protocols[0]) ?? {};
        group.report(memberId, step, keysByName(ownedPartitions));
      }
    },
    onGroupAnswer({ call, name, request, result }) {
      if (result.error !== undefined) return;
      const { step = 0 } = arrivals.get(call) ?? {};
      if (name === "join") checkEpoch(call, result.memberId, result.generationId);
      else if (name === "sync") {
        const { generationId: epoch, groupInstanceId, memberId } = request;
        const keys = keysByName(decodeAssignment(result.assignment).partitions);
        checkGrant(call, { memberId, owner: groupInstanceId ?? memberId, epoch, step }, keys, keys);
      } else if (name === "consumer-heartbeat" && request.memberEpoch >= 0) {
        const { assignment, memberEpoch: epoch } = result;
        const memberId = result.memberId ?? "";
        if (epoch !== request.memberEpoch) checkEpoch(call, memberId, epoch);
        const keys = keysById(assignment ?? []);
        const owned = keysById(request.ownedPartitions ?? []);
        const added = keys.filter((key) => !owned.includes(key));
        const owner = request.instanceId ?? memberId;
        checkGrant(call, { memberId, owner, epoch, step }, keys, added);
      } else if (name === "commit" && request.generationId >= 0) {
        if (!groupOf(request.groupId).usesConsumerProtocol) return;
        const taken = result.partitions
          .filter(({ error }) => error === undefined)
          .map(({ topic, partition }) => ({ topic, partitions: [partition] }));
        checkCommit(call, request, keysByName(taken));
      }
    },
  };
}

function keysById(topics: readonly TopicIdPartitions[]): readonly string[] {
  return topics.flatMap(({ topicId, partitions }) =>
    partitions.map((partition) => partitionKey(topicId, partition)),
  );
}

function assigns(record: MembershipRecord, grant: Grant, keys: readonly string[]): boolean {
  const { type, name, value } = record;
  if (type === "classic") return value?.generation === grant.epoch && !value.completing;
  if (type !== "current" || name !== grant.memberId || value?.epoch !== grant.epoch) return false;
  const assigned = keysOf(value.assigned);
  return keys.every((key) => assigned.includes(key));
}

/** `records` are the group's, newest first. */
function isMember(records: readonly MembershipRecord[], id: string): boolean {
  for (const { type, name, value } of records) {
    if (type === "member" && name === id) return value !== null;
    if (type === "classic") return value?.members.some(({ memberId }) => memberId === id) === true;
  }
  return false;
}

/** A restarted static member has a new id, and inherits its predecessor's assignment epochs. */
function memberIdsOf(
  records: Iterable<MembershipRecord>,
  { groupInstanceId, memberId }: OffsetCommit,
): ReadonlySet<string> {
  const ids = new Set([memberId]);
  if (groupInstanceId === null) return ids;
  for (const { type, name, value } of records) {
    if (type === "member" && value?.instanceId === groupInstanceId) ids.add(name);
  }
  return ids;
}

/** Whether the member had the partition at the end of epoch `from`, and in all epochs up to `to`. */
function hasOwned(
  records: Iterable<MembershipRecord>,
  memberIds: ReadonlySet<string>,
  key: string,
  from: number,
  to: number,
): boolean {
  for (const { type, name, value } of records) {
    if (type !== "current" || !memberIds.has(name) || value === null) continue;
    if (value.epoch > to || value.epoch < 0) continue;
    if (!ownedBy(value).includes(key)) return false;
    if (value.epoch <= from) return true;
  }
  return false;
}
