/** How long `Consumer` and `QueueConsumer` wait before another attempt. */
import { invalidArgument } from "../arguments.ts";

export interface Backoff {
  readonly backoffMs: number;
  readonly maxBackoffMs: number;
  readonly backoff: ((attempts: number, error: unknown) => number) | undefined;
}

/** Each backoff is shortened by up to this share, so that consumers do not retry in step. */
const JITTER = 0.2;
export const LONGEST_DELAY_MS = 0x7fff_ffff;

/** `attempts` have failed. Throws what `backoff` throws, and INVALID_ARGUMENT for its result. */
export function backoffMsOf(
  { backoff, backoffMs, maxBackoffMs }: Backoff,
  failure: { readonly attempts: number; readonly error: unknown },
  random: { below(bound: number): number },
  limitMs = LONGEST_DELAY_MS,
): number {
  const { attempts, error } = failure;
  if (backoff !== undefined) {
    return Math.min(
      checkedDelayMs("the result of retry.backoff", backoff(attempts, error)),
      limitMs,
    );
  }
  const fullMs = Math.min(backoffMs * 2 ** Math.min(attempts - 1, 31), maxBackoffMs, limitMs);
  return fullMs - random.below(Math.floor(fullMs * JITTER) + 1);
}

/** Rounds up. Throws INVALID_ARGUMENT. */
export function checkedDelayMs(name: string, value: unknown): number {
  if (typeof value === "number" && value >= 0 && value <= LONGEST_DELAY_MS) return Math.ceil(value);
  throw invalidArgument(name, value, `0 to ${LONGEST_DELAY_MS} milliseconds`);
}
