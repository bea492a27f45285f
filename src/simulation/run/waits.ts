/** Waits on the virtual time of whichever process calls them. */
import { OttlaError } from "../../core/model/errors.ts";
import { seconds } from "../report/timeline.ts";
import { currentGuest, type Guest } from "../sandbox/guest.ts";
import type { Stage } from "./stage.ts";

const TIMEOUT_MS = 120_000;
const POLL_MS = { min: 5, max: 250 };

export function callerIn({ world }: Stage): Guest {
  const guest = currentGuest();
  if (guest?.incarnation.world === world) return guest;
  throw new OttlaError("CLOSED", "a simulation was used outside its test function");
}

/** Polls less often as the wait grows. `problem` begins the error's message. */
export async function waitUntil(
  stage: Stage,
  condition: () => unknown,
  problem: string,
  timeoutMs = TIMEOUT_MS,
): Promise<void> {
  const { timers } = callerIn(stage).ports;
  // Created here, where the test's line is on the stack.
  const late = new Error(`${problem} after ${seconds(timeoutMs)} of virtual time`);
  const startMs = stage.runningMs;
  while (!(await condition())) {
    const waitedMs = stage.runningMs - startMs;
    if (waitedMs >= timeoutMs) throw late;
    await timers.sleep(
      Math.min(timeoutMs - waitedMs, POLL_MS.max, Math.max(POLL_MS.min, waitedMs / 20)),
    );
  }
}
