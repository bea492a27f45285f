/**
 * Faults in windows that random timing rarely hits: a crash during a segment swap or between a
 * group's join and its sync, and a disk that is replaced while another one fails.
 */
import { z } from "zod";
import type { CrashAt } from "../../../src/simulation/world/crash-points.ts";
import { defineFault, type FaultDraw, type FaultKind, ms } from "./fault-kind.ts";
import { target } from "./target.ts";

const DOWN_MS = [10, 3_000] as const;

/** What `src/server/storage/segments/swap.ts` does in this order. */
const CLEANING: readonly Pick<CrashAt, "kind" | "stage" | "detail">[] = [
  { kind: "sync", stage: "completed", detail: ".cleaned" },
  { kind: "store-close", stage: "completed", detail: ".cleaned" },
  { kind: "rename", stage: "issued", detail: "/logs" },
  { kind: "rename", stage: "completed", detail: "/logs" },
  { kind: "rename", stage: "issued", detail: ".cleaned" },
  { kind: "rename", stage: "completed", detail: ".cleaned" },
  { kind: "remove", stage: "issued", detail: ".deleted" },
];

const how = { powerLoss: z.boolean(), downMs: ms };

function drawHow({ prng }: FaultDraw): { readonly powerLoss: boolean; readonly downMs: number } {
  return { powerLoss: prng.chance(1, 2), downMs: prng.between(...DOWN_MS) };
}

const crashInCleaning = defineFault({
  kind: "crash-in-cleaning",
  class: "moment",
  params: {
    on: target,
    step: z
      .number()
      .int()
      .min(0)
      .max(CLEANING.length - 1),
    ...how,
  },
  draw: (draw) => ({
    on: draw.target(),
    step: draw.prng.below(CLEANING.length),
    ...drawHow(draw),
    durationMs: 0,
  }),
  begin(stage, { on, step, powerLoss, downMs }) {
    const broker = stage.resolve(on);
    const point = CLEANING[step];
    if (broker === undefined || point === undefined) return false;
    broker.node.crashAt({
      ...point,
      // biome-ignore lint/suspicious/noThenProperty: no promise, and nobody awaits it
      then: () => stage.later(downMs, stage.down(broker, powerLoss ? "power loss" : "crash")),
    });
    return true;
  },
});

/** The coordinator has told a group who is in it, and dies before everybody knows what is whose. */
const crashInRebalance = defineFault({
  kind: "crash-in-rebalance",
  class: "moment",
  params: { afterMs: ms, ...how },
  draw: (draw) => ({ afterMs: draw.prng.between(0, 8), ...drawHow(draw), durationMs: 0 }),
  begin(stage, { afterMs, powerLoss, downMs }) {
    const { cluster } = stage;
    let over = false;
    const onJoined = (node: string): void => {
      over = true;
      const broker = cluster.broker(cluster.brokerIdOf(node));
      stage.later(afterMs, () => {
        stage.later(downMs, stage.down(broker, powerLoss ? "power loss" : "crash"));
      });
    };
    cluster.watch([
      {
        onGroupAnswer({ call, name, result }) {
          if (!over && name === "join" && result.error === undefined) onJoined(call.node);
        },
      },
    ]);
    return true;
  },
});

/** Until one that was started has registered, and says what it has. */
const BACK_MS = 3_000;
const EVERY_SYNC = { path: "/logs", times: Number.POSITIVE_INFINITY } as const;

/**
 * Storage errors take the replicas of a broker offline, and somebody gives it an empty disk. Those of
 * another one are offline too, so that too few are in sync: whoever leaves an ISR then is remembered, and
 * must not be taken for what it was. That one's process lives, for it may be needed as a voter.
 */
const replacedDisk = defineFault({
  kind: "replaced-disk",
  class: "moment",
  params: { on: target, beside: target, failsMs: ms, downMs: ms },
  draw: (draw) => {
    const [on = 1, beside = 2] = draw.order();
    const failsMs = draw.prng.between(200, 1_500);
    return { on, beside, failsMs, downMs: draw.prng.between(10, 1_000), durationMs: 0 };
  },
  begin(stage, { on, beside, failsMs, downMs }) {
    const { lossBudget, cluster } = stage;
    const [broker, other] = [stage.resolve(on), stage.resolve(beside)];
    if (broker === undefined || other === undefined || !lossBudget.mayLose(broker)) return false;
    stage.note(`brokers ${broker.id} and ${other.id}: disks fail`);
    const repair = broker.node.disk.arm("sync-error", EVERY_SYNC);
    stage.later(failsMs + downMs + BACK_MS, other.node.disk.arm("sync-error", EVERY_SYNC));
    stage.later(failsMs, () => {
      repair();
      if (!lossBudget.mayLose(broker)) return;
      const up = stage.down(broker, "crash");
      cluster.wipe(broker);
      lossBudget.lose(broker);
      stage.later(downMs, up);
    });
    return true;
  },
});

export const raceFaults: readonly FaultKind[] = [crashInCleaning, crashInRebalance, replacedDisk];
