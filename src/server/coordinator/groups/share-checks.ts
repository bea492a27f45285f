/** Checks a share group request before it reaches the group, so that a refused request changes nothing. */
import { utf8 } from "../../../core/base/bytes.ts";
import type { GroupError } from "../../../core/group/calls.ts";
import { JOIN_EPOCH, LEAVE_EPOCH } from "../../../core/group/consumer/calls.ts";
import type {
  AlterShareGroupOffsets,
  ShareGroupHeartbeat,
} from "../../../core/group/share/calls.ts";
import { STRING_MAX_BYTES } from "../../../core/kafka-wire/reader.ts";
import { NONE } from "../../../core/model/ids.ts";
import { LIMITS } from "../../../core/model/limits.ts";
import { invalid } from "./group-checks.ts";

export function checkShareHeartbeat(request: ShareGroupHeartbeat): GroupError | undefined {
  const { memberEpoch, memberId, rackId, subscribedTopicNames: names } = request;
  if (request.groupId === "") return invalid("group.id", "empty", "a name");
  if (memberId.trim() === "") return invalid("member.id", "empty", "an id that the client chose");
  if (rackId?.trim() === "") return invalid("rack.id", "empty", "a name or null");
  if (!Number.isInteger(memberEpoch) || memberEpoch < LEAVE_EPOCH) {
    return invalid("member.epoch", memberEpoch, "-1 (leave), 0 (join) or the member's epoch");
  }
  if (memberEpoch === JOIN_EPOCH && (names?.length ?? 0) === 0) {
    return invalid("subscribed.topic.names", "empty", "at least one topic in a join");
  }
  const error =
    checkLength("member.id", memberId) ??
    checkLength("rack.id", rackId ?? "") ??
    checkLength("client.id", request.clientId) ??
    checkLength("client host", request.clientHost) ??
    checkCount("subscribed.topic.names", names?.length ?? 0);
  if (error !== undefined) return error;
  for (const name of names ?? []) {
    const tooLong = checkLength("subscribed.topic.names", name);
    if (tooLong !== undefined) return tooLong;
  }
  return undefined;
}

export function checkAlter(request: AlterShareGroupOffsets): GroupError | undefined {
  const { groupId, partitions } = request;
  for (const { startOffset } of partitions) {
    if (!Number.isSafeInteger(startOffset) || startOffset < NONE) {
      const allowed = `0 to ${Number.MAX_SAFE_INTEGER}, or -1 for share.auto.offset.reset`;
      return invalid("start.offset", startOffset, allowed);
    }
  }
  // Each partition's record repeats the group id, so a small request could fill the memory.
  const bytes = partitions.length * utf8(groupId).length;
  if (bytes > LIMITS.groupPendingBytes) {
    const message = `partitions: ${bytes} bytes of group id over all partitions; the limit is ${LIMITS.groupPendingBytes}`;
    return { code: "LIMIT_EXCEEDED", message, field: "partitions" };
  }
  return checkCount("partitions", partitions.length);
}

export function checkCount(field: string, count: number): GroupError | undefined {
  if (count <= LIMITS.offsetsPerRequestCount) return undefined;
  const message = `${field}: ${count}; the limit is ${LIMITS.offsetsPerRequestCount}`;
  return { code: "LIMIT_EXCEEDED", message, field };
}

function checkLength(field: string, value: string): GroupError | undefined {
  const bytes = utf8(value).length;
  if (bytes <= STRING_MAX_BYTES) return undefined;
  return invalid(field, `${bytes} bytes long`, `at most ${STRING_MAX_BYTES} bytes`);
}
