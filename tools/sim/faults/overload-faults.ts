/** An overloaded machine: all brokers share its disk and its CPU. */
import { z } from "zod";
import { defineFault, type FaultKind, ms } from "./fault-kind.ts";

const busyDisks = defineFault({
  kind: "busy-disks",
  class: "overload",
  params: { syncMs: ms },
  draw: ({ prng }) => ({
    syncMs: prng.between(200, 3_000),
    durationMs: prng.between(2_000, 12_000),
  }),
  begin(stage, { syncMs, durationMs }) {
    stage.note(`all disks are busy, ${syncMs} ms a sync`);
    const latency = { readMs: 2, writeMs: 3, syncMs, tailOneIn: 0 };
    for (const broker of stage.cluster.brokers) {
      stage.later(durationMs, stage.latency(broker, latency));
    }
    return true;
  },
});

const busyCpus = defineFault({
  kind: "busy-cpus",
  class: "overload",
  params: { times: z.number().int().min(2).max(1_000) },
  draw: ({ prng }) => ({
    times: prng.pick([10, 30, 100, 300]),
    durationMs: prng.between(2_000, 12_000),
  }),
  begin(stage, { times, durationMs }) {
    stage.note(`all brokers are ${times} times as slow for ${durationMs} ms`);
    for (const broker of stage.cluster.brokers) stage.later(durationMs, stage.slow(broker, times));
    return true;
  },
});

export const overloadFaults: readonly FaultKind[] = [busyDisks, busyCpus];
