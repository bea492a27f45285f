/** After an ordinary restart, a clock is unconfirmed only until the other nodes have reconnected. */
import type { Ports } from "../../ports/ports.ts";

const WAIT_MS = 5_000;
const POLL_MS = 100;

/** Waits a few seconds for another node to confirm the clock, and returns whether one did. */
export async function isConfirmedSoon(ports: Pick<Ports, "clock" | "timers">): Promise<boolean> {
  const { clock, timers } = ports;
  for (let waitedMs = 0; clock.isUnconfirmed && waitedMs < WAIT_MS; waitedMs += POLL_MS)
    await timers.sleep(POLL_MS);
  return !clock.isUnconfirmed;
}
