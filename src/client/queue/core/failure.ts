/** A request that keeps failing, and when to try it again. */
import type { OttlaError } from "../../../core/model/errors.ts";
import { type RetryLimits, retryDelayMs } from "../../cluster/core/retry-delay.ts";

const RETRY: RetryLimits = { minMs: 20, maxMs: 1_000 };

export interface Failure {
  readonly error: OttlaError;
  readonly sinceMs: number;
  readonly retryAtMs: number;
}

export function failureAfter(last: Failure | undefined, error: OttlaError, nowMs: number): Failure {
  const sinceMs = last?.sinceMs ?? nowMs;
  return { error, sinceMs, retryAtMs: nowMs + retryDelayMs(nowMs - sinceMs, RETRY) };
}

export function isLeaderLost({ code }: OttlaError): boolean {
  return code === "NOT_LEADER_OR_FOLLOWER" || code === "FENCED_LEADER_EPOCH";
}
