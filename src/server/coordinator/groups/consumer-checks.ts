/** Checks a ConsumerGroupHeartbeat before it reaches the group, so that a refusal changes nothing. */
import { utf8 } from "../../../core/base/bytes.ts";
import type { GroupError } from "../../../core/group/calls.ts";
import {
  type ConsumerGroupHeartbeat,
  JOIN_EPOCH,
  STATIC_LEAVE_EPOCH,
} from "../../../core/group/consumer/calls.ts";
import type { ConsumerEnvironment } from "../../../core/group/consumer/environment.ts";
import { OttlaError } from "../../../core/model/errors.ts";
import { NONE } from "../../../core/model/ids.ts";
import { LIMITS } from "../../../core/model/limits.ts";
import { checkLength, invalid, isIndex } from "./group-checks.ts";

export function checkConsumerHeartbeat(
  request: ConsumerGroupHeartbeat,
  environment: ConsumerEnvironment,
): GroupError | undefined {
  return (
    checkIds(request) ??
    checkEpoch(request) ??
    checkTopics(request.subscribedTopicNames ?? []) ??
    checkAssignor(request, environment) ??
    checkPattern(request.subscribedTopicRegex, environment)
  );
}

function checkIds(request: ConsumerGroupHeartbeat): GroupError | undefined {
  const { clientHost, clientId, groupId, instanceId, memberId, rackId } = request;
  const named = { "group.id": groupId, "member.id": memberId, "group.instance.id": instanceId };
  for (const [field, value] of Object.entries(named)) {
    if (value === "") return invalid(field, '""', "at least 1 character");
    const error = checkLength(field, value ?? "");
    if (error !== undefined) return error;
  }
  return (
    checkLength("client.rack", rackId ?? "") ??
    checkLength("client.id", clientId) ??
    checkLength("client host", clientHost)
  );
}

function checkEpoch(request: ConsumerGroupHeartbeat): GroupError | undefined {
  const { memberEpoch, ownedPartitions, rebalanceTimeoutMs } = request;
  const isJoin = memberEpoch === JOIN_EPOCH;
  if (memberEpoch < STATIC_LEAVE_EPOCH) return invalid("member.epoch", memberEpoch, "-2 or more");
  if (memberEpoch === STATIC_LEAVE_EPOCH && request.instanceId === null) {
    return invalid("group.instance.id", "null", "an id if the member epoch is -2");
  }
  if (!isIndex(rebalanceTimeoutMs) && (isJoin || rebalanceTimeoutMs !== NONE)) {
    return invalid("rebalance.timeout.ms", rebalanceTimeoutMs, "0 or more");
  }
  if (!isJoin) return undefined;
  if (ownedPartitions === null || ownedPartitions.some((one) => one.partitions.length > 0)) {
    const value = ownedPartitions === null ? "null" : "not empty";
    return invalid("topic.partitions", value, "an empty list in a join");
  }
  if (request.subscribedTopicNames !== null || request.subscribedTopicRegex !== null)
    return undefined;
  return invalid("subscribed.topic.names", "null", "topic names or a pattern in a join");
}

function checkTopics(names: readonly string[]): GroupError | undefined {
  const field = "subscribed.topic.names";
  let bytes = 0;
  for (const name of names) {
    const error = checkLength(field, name);
    if (error !== undefined) return error;
    bytes += utf8(name).length + 2;
    if (bytes <= LIMITS.groupSubscriptionBytes) continue;
    return invalid(field, "too long", `at most ${LIMITS.groupSubscriptionBytes} bytes in total`);
  }
  return undefined;
}

function checkAssignor(
  { groupId, serverAssignor }: ConsumerGroupHeartbeat,
  environment: ConsumerEnvironment,
): GroupError | undefined {
  if (serverAssignor === null) return undefined;
  const names = environment.settingsOf(groupId).assignors.map(({ name }) => name);
  if (names.includes(serverAssignor)) return undefined;
  const message = `group.remote.assignor is ${JSON.stringify(serverAssignor.slice(0, 100))}; this broker has ${names.join(", ")}`;
  return { code: "UNSUPPORTED_ASSIGNOR", message, field: "group.remote.assignor" };
}

function checkPattern(
  pattern: string | null,
  environment: ConsumerEnvironment,
): GroupError | undefined {
  try {
    if (pattern) environment.compilePattern(pattern);
    return undefined;
  } catch (thrown) {
    if (!(thrown instanceof OttlaError)) throw thrown;
    return { code: thrown.code, message: thrown.message, field: "subscribed.topic.regex" };
  }
}
