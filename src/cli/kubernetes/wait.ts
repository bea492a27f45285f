import { setTimeout as sleep } from "node:timers/promises";
import { OttlaError } from "../../core/model/errors.ts";

export const POLL_MS = 1_000;

/** Resolves to the first result of `attempt` that is not undefined. */
export async function waitFor<Result>(
  what: string,
  timeoutMs: number,
  attempt: () => Promise<Result | undefined>,
): Promise<Result> {
  const deadlineMs = performance.now() + timeoutMs;
  for (;;) {
    const result = await attempt();
    if (result !== undefined) return result;
    if (performance.now() >= deadlineMs) {
      throw new OttlaError("REQUEST_TIMED_OUT", `waited ${timeoutMs / 1_000} s for ${what}`);
    }
    await sleep(POLL_MS);
  }
}
