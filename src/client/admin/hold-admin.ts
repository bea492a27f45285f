/** The requests and results of `Admin`'s methods for retention holds. */
import { checkExcludable, EXCLUDED_GROUPS } from "../../core/config/hold-exclusions.ts";
import { OttlaError } from "../../core/model/errors.ts";
import type { RetentionHold } from "../../core/model/retention-hold.ts";
import type { UnaryCalls } from "../cluster/messages.ts";
import type { ConfigAlteration } from "./types.ts";

export function describedHolds({
  holds,
}: UnaryCalls["DescribeRetentionHolds"]["response"]): RetentionHold[] {
  return holds.map(({ groupId, holdMs, isUnlimited, startOffsets, topic }) => ({
    topic,
    groupId: groupId || null,
    holdMs,
    isUnlimited,
    startOffsets: [...startOffsets],
  }));
}

/** The change that ends one of a topic's holds. A misspelt id would end none, so it is refused. */
export function exclusionOf(
  topic: string,
  groupId: string,
  holds: readonly RetentionHold[],
): ConfigAlteration {
  if (!holds.some((hold) => hold.groupId === groupId)) {
    if (holds.some((hold) => hold.groupId === null)) {
      const message = `it is unknown whether queue ${groupId} has a retention hold on topic ${topic}, because a coordinator does not answer`;
      throw new OttlaError("COORDINATOR_NOT_AVAILABLE", message);
    }
    const holders = holds.flatMap((hold) => hold.groupId ?? []).join(", ") || "none";
    const message = `queue ${groupId} has no retention hold on topic ${topic}; the queues with one are: ${holders}`;
    throw new OttlaError("GROUP_ID_NOT_FOUND", message, { field: "groupId" });
  }
  checkExcludable(groupId);
  const changes = [{ key: EXCLUDED_GROUPS, operation: "append" as const, value: groupId }];
  return { type: "topic", name: topic, changes };
}
