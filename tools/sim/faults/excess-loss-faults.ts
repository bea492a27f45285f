/**
 * Faults that exceed the guarantees by losing several disks at once. The data is gone. The loss
 * must be reported, and no broker may serve wrong bytes or enter a crash loop.
 */
import { z } from "zod";
import { defineFault, type FaultKind, ms } from "./fault-kind.ts";
import { target } from "./target.ts";

/** Of replicas, but of a minority of the voters: the metadata survive, and can tell of the loss. */
const wipeSome = defineFault({
  kind: "wipe-some",
  class: "beyond",
  params: { on: z.array(target).min(1), spreadMs: z.array(ms).min(1) },
  draw: (draw) => {
    const on = draw.order().slice(0, draw.prng.between(1, draw.brokersCount - 1));
    return {
      on,
      spreadMs: on.map(() => draw.prng.between(0, 1_000)),
      durationMs: draw.prng.between(10, 5_000),
    };
  },
  begin(stage, { on, spreadMs, durationMs }) {
    const { cluster, lossBudget } = stage;
    const { isChangingVoters, voterIds } = cluster;
    if (voterIds.length < 3 || isChangingVoters) return false;
    const minority = Math.floor((voterIds.length - 1) / 2);
    const unwhole = cluster.brokers.filter(
      (broker) => voterIds.includes(broker.id) && !lossBudget.isWhole(broker),
    );
    let votersLeft = minority - unwhole.length;
    let hit = false;
    for (const [index, each] of on.entries()) {
      const broker = stage.resolve(each);
      if (broker === undefined || lossBudget.isLastListed(broker)) continue;
      const isVoter = voterIds.includes(broker.id);
      if (isVoter && votersLeft <= 0) continue;
      if (isVoter) votersLeft--;
      hit = true;
      if (!lossBudget.mayLose(broker)) lossBudget.exceed();
      const release = stage.down(broker, "crash");
      cluster.wipe(broker);
      lossBudget.lose(broker);
      stage.later(durationMs + (spreadMs[index] ?? 0), release);
    }
    return hit;
  },
});

export const excessLossFaults: readonly FaultKind[] = [wipeSome];
