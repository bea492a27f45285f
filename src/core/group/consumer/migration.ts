/**
 * Converts a classic group to a consumer group and back, while its members keep their partitions. These
 * functions only build the new group and its records, so a refusal changes nothing.
 */
import { PROPOSAL_MAX_BYTES, proposalBytes } from "../../coordinator/proposal-queue.ts";
import { OttlaError } from "../../model/errors.ts";
import { LIMITS } from "../../model/limits.ts";
import type { GroupError, Now } from "../calls.ts";
import {
  CONSUMER_PROTOCOL_TYPE,
  decodeAssignment,
  encodeAssignment,
  isLeaderNotes,
  type TopicPartitions,
} from "../classic/consumer-protocol.ts";
import type { Group } from "../classic/group.ts";
import type { TopicCatalog } from "../kind.ts";
import { encodeGroupKey, encodeGroupValue, type GroupValue } from "../offsets-topic/records.ts";
import { classicMetadata, commonProtocol, readSubscription } from "./classic-members.ts";
import { ConsumerGroup, type ConsumerMember } from "./group.ts";
import { type MutableHeld, put, withIds, withNames } from "./partitions.ts";
import { UNASSIGNED } from "./reconcile.ts";

/** The result has its records, and the classic group's tombstone, in `unwritten`. */
export function toConsumerGroup(
  classic: Group,
  topics: TopicCatalog,
  now: Now,
): ConsumerGroup | GroupError {
  // During a rebalance the assignments are wiped, although cooperative members still own partitions.
  if (classic.state !== "Stable" && classic.state !== "Empty") {
    const message = `classic group ${classic.id} is ${classic.state}; it can be converted when it is Stable`;
    return { code: "COORDINATOR_LOAD_IN_PROGRESS", message };
  }
  if (classic.members.size > 0 && classic.protocolType !== CONSUMER_PROTOCOL_TYPE) {
    return notConvertible(classic.id, `its protocol type is ${classic.protocolType}`);
  }
  const group = new ConsumerGroup(classic.id);
  const epoch = Math.max(1, classic.generation);
  if (classic.isRecorded) group.unwritten.push({ key: encodeGroupKey(classic.id), value: null });
  const unowned = (named: readonly TopicPartitions[]): MutableHeld => {
    const held: MutableHeld = new Map();
    for (const [id, partitions] of withIds(named, topics)) {
      for (const index of partitions) if (!group.ownerOf(id, index)) put(held, id, index, epoch);
    }
    return held;
  };
  const reported = new Map<ConsumerMember, readonly TopicPartitions[]>();
  for (const old of classic.members.values()) {
    const subscription = readSubscription({ metadata: old.metadata(classic.protocolName) });
    const partitions = readAssignment(old.assignment);
    if (subscription === undefined || partitions === undefined) {
      const reason = `member ${old.id} has a malformed subscription or assignment, or its assignor uses user data`;
      return notConvertible(classic.id, reason);
    }
    const member = group.add(old.id, classicMetadata(old, subscription));
    const assigned = unowned(partitions);
    member.target = new Map([...assigned].map(([id, held]) => [id, new Set(held.keys())]));
    group.write("target", member.id, member.target);
    group.restoreCurrent(member, { ...UNASSIGNED, epoch, previousEpoch: epoch, assigned });
    reported.set(member, subscription.ownedPartitions);
  }
  // A cooperative member keeps what the last assignment took from it until it rejoins.
  for (const [member, owned] of reported) {
    const revoking = unowned(owned);
    const state = revoking.size > 0 ? "unrevoked" : "stable";
    group.setCurrent(member, { ...member.current, state, revoking });
  }
  group.setTargetEpoch(epoch, now.wallMs);
  group.setEpoch(epoch + 1);
  if (proposalBytes(group.unwritten) <= PROPOSAL_MAX_BYTES) return group;
  return notConvertible(classic.id, `its records would exceed ${PROPOSAL_MAX_BYTES} bytes`);
}

/**
 * Returns the classic form of a group that has only classic members, all at the group's epoch, and adds
 * the records of the conversion to `unwritten`. Returns undefined if the group cannot be converted.
 */
export function toClassicGroup(
  group: ConsumerGroup,
  topics: TopicCatalog,
  now: Now,
): GroupValue | undefined {
  if (group.classicMembersCount < group.members.size) return undefined;
  if (group.state !== "Stable" && group.state !== "Empty") return undefined;
  const members = [...group.members.values()];
  const protocol = commonProtocol(group, members[0]?.metadata.classic?.protocols ?? []) ?? null;
  if (protocol === null && members.length > 0) return undefined;
  const value: GroupValue = {
    protocolType: CONSUMER_PROTOCOL_TYPE,
    generation: group.epoch,
    protocol,
    leader: members[0]?.id ?? null,
    stateTimestampMs: members.length > 0 ? now.wallMs : group.targetTimestampMs,
    completing: false,
    members: members.map(({ current, id, metadata }) => ({
      ...metadata,
      memberId: id,
      sessionTimeoutMs: metadata.classic?.sessionTimeoutMs ?? 0,
      subscription: metadata.classic?.protocols.find(({ name }) => name === protocol)
        ?.metadata as Uint8Array,
      assignment: encodeAssignment({
        partitions: withNames(current.assigned, topics),
        userData: null,
      }),
    })),
  };
  const record = { key: encodeGroupKey(group.id), value: encodeGroupValue(value) };
  const records = [...group.tombstones(), record];
  const fits =
    record.value.length <= LIMITS.groupMetadataBytes &&
    proposalBytes(records) <= PROPOSAL_MAX_BYTES;
  if (!fits) return undefined;
  group.unwritten = group.unwritten.concat(records);
  return value;
}

export function notConvertible(groupId: string, reason: string): GroupError {
  const message = `classic group ${groupId} cannot become a consumer group: ${reason}`;
  return { code: "GROUP_ID_NOT_FOUND", message, field: "group" };
}

/** Undefined if it is malformed, or has user data that the broker's assignors would lose. */
function readAssignment(bytes: Uint8Array): readonly TopicPartitions[] | undefined {
  try {
    const { partitions, userData } = decodeAssignment(bytes);
    const isPlain = userData === null || userData.length === 0 || isLeaderNotes(userData);
    return isPlain ? partitions : undefined;
  } catch (error) {
    if (error instanceof OttlaError) return undefined;
    throw error;
  }
}
