/**
 * `sim.heal`. One crash stalls a group for its session timeout, which is longer than most tests. The
 * records that wait meanwhile would meet no fault, so random faults go on while groups work them off.
 */
import type { Nemesis } from "../faults/nemesis.ts";
import type { HealOptions } from "../options.ts";
import type { Machine } from "./machine.ts";
import type { Stage } from "./stage.ts";
import { callerIn, waitUntil } from "./waits.ts";

const POLL_MS = 100;
/** Twice the default interval of automatic commits. */
const IDLE_MS = 10_000;
/** The default session timeout. */
const STALL_MS = 45_000;
const BACKLOG_MS_MAX = 180_000;

export async function heal(
  stage: Stage,
  machines: ReadonlyMap<string, Machine>,
  nemesis: Nemesis,
  { immediately = false }: HealOptions,
): Promise<void> {
  const { log } = callerIn(stage);
  const repair = (): void => {
    stage.heal();
    for (const machine of machines.values()) machine.recover();
  };
  const backlog = stage.workload.backlog();
  if (!immediately && backlog > 0 && nemesis.aimAtBacklog(backlog)) {
    log(`ends the current faults, and waits for a backlog of ${backlog}`);
    repair();
    await workOffBacklog(stage, nemesis);
  }
  log("ends all faults");
  nemesis.stop();
  repair();
  await waitUntil(stage, () => stage.isSettled(), "the cluster has not recovered");
}

/** Gives up on a group that makes no progress, because a process need not ever commit. */
async function workOffBacklog(stage: Stage, nemesis: Nemesis): Promise<void> {
  const { workload } = stage;
  const ends = workload.ends();
  let progressMs = stage.runningMs;
  for (let left = workload.backlog(ends); left > 0 && stage.backlogMs < BACKLOG_MS_MAX; ) {
    stage.backlogMs += POLL_MS;
    await callerIn(stage).ports.timers.sleep(POLL_MS);
    const before = left;
    left = workload.backlog(ends);
    if (left < before) progressMs = stage.runningMs;
    if (stage.runningMs > Math.max(progressMs, nemesis.lastProcessFaultMs + STALL_MS) + IDLE_MS)
      return;
  }
}
