/**
 * `sim.heal`. One crash stalls a group for its session timeout, which is longer than most tests. The
 * records that wait meanwhile would meet no fault, so random faults go on while groups work them off.
 */
import type { Nemesis } from "../faults/nemesis.ts";
import type { Ends } from "../faults/workload.ts";
import type { HealOptions } from "../options.ts";
import type { Machine } from "./machine.ts";
import type { Stage } from "./stage.ts";
import { callerIn, waitUntil } from "./waits.ts";

const POLL_MS = 100;
const JOIN_POLL_MS = 5;
const JOIN_MS_MAX = 5_000;
/** Twice the default interval of automatic commits. */
const IDLE_MS = 10_000;
/** The default session timeout. */
const STALL_MS = 45_000;
/** Enough for each fault to stall a group. */
const BACKLOG_MS_MAX = 420_000;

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
  if (!immediately && nemesis.endTimedFaults()) {
    repair();
    await waitForFirstJoin(stage, [...machines.keys()]);
    const { workload } = stage;
    await workOffBacklog(stage, nemesis, workload.ends());
    // Each stage of a pipeline leaves a backlog for the next.
    for (let round = 1; round < workload.groupsCount; round++)
      await workOffBacklog(stage, nemesis, workload.forwardedEnds());
  }
  log("ends all faults");
  nemesis.stop();
  repair();
  await waitUntil(stage, () => stage.isSettled(), "the cluster has not recovered");
}

/** A process that a fault hit at its start has no backlog until it joins its group. */
async function waitForFirstJoin(stage: Stage, names: readonly string[]): Promise<void> {
  const { workload } = stage;
  while (
    stage.backlogMs < JOIN_MS_MAX &&
    workload.backlog() === 0 &&
    names.some((name) => workload.mayJoin(name))
  )
    await pause(stage, JOIN_POLL_MS);
}

function pause(stage: Stage, ms: number): Promise<void> {
  stage.backlogMs += ms;
  return callerIn(stage).ports.timers.sleep(ms);
}

/** Gives up on a group that makes no progress, because a process need not ever commit. */
async function workOffBacklog(stage: Stage, nemesis: Nemesis, ends: Ends): Promise<void> {
  const { workload } = stage;
  const limitMs = stage.backlogMs + BACKLOG_MS_MAX;
  let progressMs = stage.runningMs;
  let left = workload.backlog(ends);
  if (left === 0) return;
  callerIn(stage).log(`waits for a backlog of ${left}, with further faults`);
  nemesis.aimAtBacklog(left);
  while (left > 0 && stage.backlogMs < limitMs) {
    await pause(stage, POLL_MS);
    const before = left;
    left = workload.backlog(ends);
    if (left < before) progressMs = stage.runningMs;
    if (stage.runningMs > Math.max(progressMs, nemesis.lastStallMs + STALL_MS) + IDLE_MS) return;
  }
}
