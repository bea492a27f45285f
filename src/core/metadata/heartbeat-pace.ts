/** A broker at rest leaves out every second heartbeat, which would tell the voters nothing new. */
import type { ControllerDown, Heartbeat } from "./session-messages.ts";

/** A session outlasts at least this many gaps between heartbeats at rest. */
const GAPS_PER_SESSION_COUNT = 4;

export interface HeartbeatTiming {
  readonly heartbeatIntervalMs: number;
  readonly sessionTimeoutMs: number;
}

/** The time between two heartbeats of a broker at rest. */
export function restingGapMs({ heartbeatIntervalMs, sessionTimeoutMs }: HeartbeatTiming): number {
  const doubleMs = 2 * heartbeatIntervalMs;
  return GAPS_PER_SESSION_COUNT * doubleMs <= sessionTimeoutMs ? doubleMs : heartbeatIntervalMs;
}

/**
 * Whether neither side of the session waits for anything. `last` is the last heartbeat that was sent,
 * and `status` is the active controller's.
 */
export function isAtRest(
  heartbeat: Heartbeat,
  last: Heartbeat,
  status: Extract<ControllerDown, { readonly type: "status" }>,
  { heartbeatIntervalMs }: HeartbeatTiming,
): boolean {
  const asks = ({ wantFence, wantShutdown, disk }: Heartbeat): boolean =>
    wantFence || wantShutdown || (disk?.pendingMs ?? 0) >= heartbeatIntervalMs;
  const isAsked = status.probeDisk === true || status.reportStorage === true;
  return (
    !asks(heartbeat) &&
    !asks(last) &&
    heartbeat.appliedIndex === last.appliedIndex &&
    status.registered &&
    !status.fenced &&
    !isAsked
  );
}
