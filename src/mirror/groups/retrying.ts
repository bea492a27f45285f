/** Repeats a call to the groups' coordinators while they change or load. */
import { toOttlaError } from "../../core/model/errors.ts";
import type { MirrorContext } from "../context.ts";

const RETRY_MS = 250;
const TIMEOUT_MS = 30_000;

export async function retrying<Result>(
  { ports: { clock, timers } }: MirrorContext,
  attempt: () => Promise<Result>,
): Promise<Result> {
  const deadlineMs = clock.monotonicMs() + TIMEOUT_MS;
  for (; ; await timers.sleep(RETRY_MS)) {
    try {
      return await attempt();
    } catch (thrown) {
      if (!toOttlaError(thrown).retriable || clock.monotonicMs() >= deadlineMs) throw thrown;
    }
  }
}
