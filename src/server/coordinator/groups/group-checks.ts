/**
 * Checks a group request before it reaches the group, so that a refused request changes nothing. As in
 * Kafka, an id may contain any character and is limited only by the length of a string in a record.
 */
import { utf8 } from "../../../core/base/bytes.ts";
import type {
  GroupError,
  JoinGroup,
  LeaveGroup,
  OffsetCommit,
  SyncGroup,
} from "../../../core/group/calls.ts";
import { STRING_MAX_BYTES } from "../../../core/kafka-wire/reader.ts";
import { NONE } from "../../../core/model/ids.ts";
import { LIMITS } from "../../../core/model/limits.ts";

const TIMEOUT_LONGEST_MS = 0x7fff_ffff;
const LARGEST_INDEX = 0x7fff_ffff;
const LARGEST_EPOCH = 0x7fff;
/** UTF-8 takes at most three bytes for one UTF-16 code unit. */
const UTF8_LONGEST = 3;
/** Each offset's record repeats the group id, so a small request could fill the memory. */
const COMMIT_KEYS_BYTES = 2 * LIMITS.groupPendingBytes;

/** Accepts the empty id: Java clients up to 2.1 commit and fetch offsets under it by default. */
export function checkGroupId(groupId: string): GroupError | undefined {
  const error = checkLength("group.id", groupId);
  return error === undefined ? undefined : { ...error, code: "INVALID_GROUP_ID" };
}

/** For the requests in which Kafka refuses the empty id: those of members, and OffsetDelete. */
export function checkNamedGroupId(groupId: string): GroupError | undefined {
  if (groupId !== "") return checkGroupId(groupId);
  const message = 'group.id is ""; this request needs a group id of at least 1 character';
  return { code: "INVALID_GROUP_ID", message, field: "group.id" };
}

export function checkJoin(request: Omit<JoinGroup, "unique">): GroupError | undefined {
  const { rebalanceTimeoutMs, protocols } = request;
  const error =
    checkNamedGroupId(request.groupId) ??
    checkLength("group.instance.id", request.groupInstanceId ?? "") ??
    checkLength("client.id", request.clientId) ??
    checkLength("client host", request.clientHost) ??
    checkLength("protocol type", request.protocolType);
  if (error !== undefined) return error;
  if (!isIndex(rebalanceTimeoutMs) || rebalanceTimeoutMs === 0) {
    const allowed = `1 to ${TIMEOUT_LONGEST_MS} ms`;
    return invalid("rebalance.timeout.ms", rebalanceTimeoutMs, allowed);
  }
  if (protocols.length > LIMITS.groupProtocolsCount) {
    return limit("protocols", protocols.length, `${LIMITS.groupProtocolsCount} protocols`);
  }
  const names = new Set<string>();
  let bytes = 0;
  for (const { name, metadata } of protocols) {
    const tooLong = checkLength("protocols.name", name);
    if (tooLong !== undefined) return tooLong;
    if (names.has(name)) {
      return invalid("protocols.name", JSON.stringify(name.slice(0, 100)), "each name once");
    }
    names.add(name);
    bytes += metadata.length;
  }
  if (bytes <= LIMITS.groupSubscriptionBytes) return undefined;
  return limit("protocols.metadata", bytes, `${LIMITS.groupSubscriptionBytes} bytes in total`);
}

export function checkSync(request: SyncGroup): GroupError | undefined {
  let bytes = 0;
  for (const { assignment } of request.assignments) bytes += assignment.length;
  if (bytes > LIMITS.groupMetadataBytes) {
    return limit("assignments", bytes, `${LIMITS.groupMetadataBytes} bytes in total`);
  }
  return checkNamedGroupId(request.groupId);
}

export function checkLeave(request: LeaveGroup): GroupError | undefined {
  const { groupId, members } = request;
  if (members.length > LIMITS.offsetsPerRequestCount) {
    return limit("members", members.length, `${LIMITS.offsetsPerRequestCount} members`);
  }
  return checkNamedGroupId(groupId);
}

export function checkCommit(request: OffsetCommit): GroupError | undefined {
  const { groupId, offsets } = request;
  const error = checkGroupId(groupId) ?? checkTransaction(request);
  if (error !== undefined) return error;
  if (offsets.length > LIMITS.offsetsPerRequestCount) {
    return limit("offsets", offsets.length, `${LIMITS.offsetsPerRequestCount} offsets`);
  }
  const mayBeTooLong = offsets.length * groupId.length * UTF8_LONGEST > COMMIT_KEYS_BYTES;
  const keysBytes = mayBeTooLong ? offsets.length * utf8(groupId).length : 0;
  if (keysBytes > COMMIT_KEYS_BYTES) {
    return limit("offsets", keysBytes, `${COMMIT_KEYS_BYTES} bytes of group id over all offsets`);
  }
  if (request.acceptsAnyValue === true) return undefined;
  for (const { partition, offset, leaderEpoch, retentionMs } of offsets) {
    if (!isIndex(partition)) return invalid("offsets.partition", partition, "0 or more");
    if (!Number.isSafeInteger(offset) || offset < 0) {
      return invalid("offsets.offset", offset, `0 to ${Number.MAX_SAFE_INTEGER}`);
    }
    if (leaderEpoch !== NONE && !isIndex(leaderEpoch)) {
      return invalid("offsets.leader_epoch", leaderEpoch, "-1 (not known) or more");
    }
    if (!Number.isSafeInteger(retentionMs) || retentionMs < NONE) {
      return invalid("offsets.retention", retentionMs, "-1 (the broker's) or more");
    }
  }
  return undefined;
}

export function checkFetch(request: {
  readonly groupId: string;
  readonly partitions: readonly { readonly topic: string; readonly partition: number }[] | null;
}): GroupError | undefined {
  const count = request.partitions?.length ?? 0;
  if (count > LIMITS.offsetsPerRequestCount) {
    return limit("partitions", count, `${LIMITS.offsetsPerRequestCount} partitions`);
  }
  return checkGroupId(request.groupId);
}

function checkTransaction({ transaction }: OffsetCommit): GroupError | undefined {
  if (transaction === undefined) return undefined;
  const { producerEpoch, producerId, transactionalId } = transaction;
  if (transactionalId === "") return invalid("transactional.id", '""', "at least 1 character");
  if (!(producerId >= 0)) return invalid("producer.id", producerId, "0 or more");
  if (!isIndex(producerEpoch) || producerEpoch > LARGEST_EPOCH) {
    return invalid("producer.epoch", producerEpoch, `0 to ${LARGEST_EPOCH}`);
  }
  return checkLength("transactional.id", transactionalId);
}

export function checkLength(field: string, value: string): GroupError | undefined {
  if (value.length * UTF8_LONGEST <= STRING_MAX_BYTES) return undefined;
  const bytes = utf8(value).length;
  if (bytes <= STRING_MAX_BYTES) return undefined;
  return invalid(field, `${bytes} bytes long`, `at most ${STRING_MAX_BYTES} bytes`);
}

export function isIndex(value: number): boolean {
  return Number.isInteger(value) && value >= 0 && value <= LARGEST_INDEX;
}

export function invalid(field: string, value: string | number, allowed: string): GroupError {
  return { code: "INVALID_REQUEST", message: `${field} is ${value}; expected ${allowed}`, field };
}

function limit(field: string, value: number, allowed: string): GroupError {
  return { code: "LIMIT_EXCEEDED", message: `${field}: ${value}; the limit is ${allowed}`, field };
}
