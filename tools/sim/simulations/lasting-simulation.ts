/**
 * One run with one lasting fault, and with the canaries as its only clients. The first seeds go through
 * all link failures of three brokers. Later seeds draw the cluster and any kind of fault.
 */
import type { Prng } from "../../../src/core/base/prng.ts";
import { startProductionBroker } from "../../../src/simulation/cluster/production-broker.ts";
import { Cluster } from "../cluster/cluster.ts";
import { type ClusterShape, JOURNAL_SIZES } from "../cluster/cluster-config.ts";
import { watchLogLines } from "../cluster/log-lines.ts";
import { drawLasting, type LastingFault, linkFaultsOf } from "../faults/lasting-faults.ts";
import type { WaitUntil } from "../final-steps/final-step.ts";
import { outlastFault } from "../final-steps/lasting-fault.ts";
import { allInvariants } from "../invariants/all.ts";
import { highWatermarkTap } from "../observers/requests/high-watermark-tap.ts";
import { type RunWorldOptions, runWorld, type SimulationResult } from "./run-world.ts";

export interface LastingOptions extends RunWorldOptions {
  /** How long the progress must be steady, in virtual ms. */
  readonly faultsMs: number;
  readonly verbose?: boolean;
}

type Layout = Pick<ClusterShape, "brokersCount" | "votersCount" | "dedicatedControllers">;

const THREE: Layout = { brokersCount: 3, votersCount: 3 };
const LAYOUTS: readonly Layout[] = [
  THREE,
  { brokersCount: 5, votersCount: 3 },
  { brokersCount: 5, votersCount: 5 },
  { brokersCount: 6, votersCount: 3, dedicatedControllers: true },
];
/** Every node takes every place in a failure, so the controller does too. */
const LINK_FAULTS = [1, 2, 3].flatMap((id, _, all) => linkFaultsOf(id, all));
/** Has no factor in common with their number, so that a few consecutive seeds differ widely. */
const STRIDE = 25;

function draw(seed: number, prng: Prng): { layout: Layout; fault: LastingFault } {
  if (seed <= LINK_FAULTS.length) {
    return {
      layout: THREE,
      fault: LINK_FAULTS[(seed * STRIDE) % LINK_FAULTS.length] as LastingFault,
    };
  }
  const layout = prng.pick(LAYOUTS);
  const ids = Array.from({ length: layout.brokersCount }, (_, index) => index + 1);
  return { layout, fault: drawLasting(prng, ids) };
}

export function runLastingSimulation(options: LastingOptions): Promise<SimulationResult> {
  return runWorld(options, (world) => {
    const prng = world.prng.fork("shape");
    const { layout, fault } = draw(options.seed, prng);
    const hostsCount = layout.brokersCount - (layout.dedicatedControllers ? layout.votersCount : 0);
    const properties = new Map([
      ["offsets.topic.num.partitions", String(hostsCount)],
      ["transaction.state.log.num.partitions", String(hostsCount)],
    ]);
    const sizes = {
      snapshotBytes: prng.pick([3_000, 2 ** 24]),
      journalMaxBytes: prng.pick(JOURNAL_SIZES),
    };
    const shape = { ...layout, ...sizes, properties };
    const cluster = new Cluster({ world, shape, startBroker: startProductionBroker });
    const invariants = allInvariants(cluster);
    cluster.watch([...invariants, highWatermarkTap(invariants)]);
    watchLogLines(cluster, options.verbose === true);
    const waitUntil: WaitUntil = async (what, condition, maxMs = 90_000) => {
      if (await world.runUntil(condition, maxMs)) return;
      world.fail(`liveness: ${what}`, `not within ${maxMs} ms: ${cluster.describe()}`);
      throw world.failure;
    };
    let acknowledgedCount = 0;
    return {
      async play() {
        world.note(JSON.stringify(layout));
        for (const broker of cluster.brokers) cluster.start(broker);
        acknowledgedCount = await outlastFault({
          cluster,
          waitUntil,
          fault,
          forMs: options.faultsMs,
        });
        cluster.finish();
      },
      summary: () => ({ acknowledgedCount, faultsCount: 1, injected: { [fault.kind]: 1 } }),
    };
  });
}
