/** Counts a queue's workers without those that died, whose sessions last much longer. */
import type { ShareGroupConfig } from "../config/group-config.ts";
import type { ShareMember } from "../group/share/group.ts";

const SILENT_INTERVALS = 2;

export function liveWorkersCount(
  members: Iterable<Pick<ShareMember, "deadlineMs">>,
  {
    heartbeatIntervalMs,
    sessionTimeoutMs,
  }: Pick<ShareGroupConfig, "heartbeatIntervalMs" | "sessionTimeoutMs">,
  monotonicMs: number,
): number {
  const sinceMs = monotonicMs - SILENT_INTERVALS * heartbeatIntervalMs;
  return [...members].filter(({ deadlineMs }) => deadlineMs - sessionTimeoutMs >= sinceMs).length;
}
