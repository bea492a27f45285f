/** Faults of the object store. They happen only in runs that have one, and that name them. */
import { z } from "zod";
import { defineFault, type FaultKind, ms } from "./fault-kind.ts";
import { target } from "./target.ts";

const percent = z.number().int().min(0).max(100);

/** Calls are slow, fail, hang or take effect late, for all brokers or for one. */
const storeTrouble = defineFault({
  kind: "store-trouble",
  class: "store",
  params: {
    on: target.optional(),
    delayMs: ms,
    failPercent: percent,
    lostAnswerPercent: percent,
    hangPercent: percent,
    latePercent: percent,
  },
  draw: (draw) => {
    const share = () => draw.prng.pick([0, 0, 10, 40, 100]);
    return {
      ...(draw.prng.chance(1, 3) ? { on: draw.target() } : {}),
      delayMs: draw.prng.pick([0, 200, 2_000, 5_000]),
      failPercent: share(),
      lostAnswerPercent: share(),
      hangPercent: share(),
      latePercent: share(),
      durationMs: draw.prng.between(200, 15_000),
    };
  },
  begin(stage, { on, durationMs, atMs: _atMs, kind: _kind, ...faults }) {
    const { bucket } = stage.cluster;
    const broker = on === undefined ? undefined : stage.resolve(on);
    if (bucket === undefined || (on !== undefined && broker === undefined)) return false;
    const machines = broker === undefined ? stage.names : [broker.node.name];
    const own = { machines, ...faults };
    stage.note(`the store has trouble: ${JSON.stringify(own)}`);
    bucket.faults = own;
    stage.later(durationMs, () => {
      if (bucket.faults === own) bucket.heal();
    });
    return true;
  },
});

export const storeFaults: readonly FaultKind[] = [storeTrouble];
