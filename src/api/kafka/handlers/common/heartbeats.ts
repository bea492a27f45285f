/** What ConsumerGroupHeartbeat and ShareGroupHeartbeat have in common. */

import type { ConsumerGroupHeartbeatResult } from "../../../../core/group/consumer/calls.ts";
import type { ShareGroupHeartbeatResult } from "../../../../core/group/share/calls.ts";
import type { ResponseInputs } from "../../../../core/kafka-wire/messages.ts";
import type { Caller } from "../../../../server/operations/caller.ts";
import { errorNumber } from "../../wire-errors.ts";

/** The host has the format of Java's InetAddress, which Kafka's tools show. */
export function clientOf({ clientAddress, clientId }: Caller) {
  return { clientId, clientHost: `/${clientAddress}` };
}

export function heartbeatResponse(
  result: ConsumerGroupHeartbeatResult | ShareGroupHeartbeatResult,
): ResponseInputs["ConsumerGroupHeartbeat" | "ShareGroupHeartbeat"] {
  const { assignment, error, heartbeatIntervalMs, memberEpoch, memberId } = result;
  return {
    errorCode: errorNumber(error),
    errorMessage: error?.message ?? null,
    memberId,
    memberEpoch,
    heartbeatIntervalMs,
    assignment: assignment === null ? null : { topicPartitions: assignment },
  };
}
