/**
 * The backoff is an eighth of the time that attempts have been failing, within these limits. The
 * end of a short election is noticed at once, a long outage costs few requests, and the backoff
 * extends an outage by at most an eighth.
 */
export interface RetryLimits {
  /** The first wait, in ms. */
  readonly minMs: number;
  /** The longest wait, in ms. */
  readonly maxMs: number;
}

export function retryDelayMs(failingForMs: number, limits: RetryLimits): number {
  return Math.min(limits.maxMs, Math.max(limits.minMs, failingForMs / 8));
}

/**
 * Backoff between connection attempts. gRPC's default of one second would leave a restarted broker
 * unused that long.
 */
export const RECONNECT_BACKOFF = { minMs: 50, maxMs: 500 } as const;
