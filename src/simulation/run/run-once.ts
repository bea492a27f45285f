/** One run: a new cluster, its topics, and the test function with one list of faults. */
import { Admin } from "../../client/admin/admin.ts";
import { OttlaError } from "../../core/model/errors.ts";
import { Nemesis } from "../faults/nemesis.ts";
import type { Fault } from "../faults/plan.ts";
import type { SimulateOptions } from "../options.ts";
import type { Outcome } from "../report/outcome.ts";
import { withSandbox } from "../sandbox/sandbox.ts";
import type { ProcessContext, Simulation } from "../types.ts";
import { createControls } from "./controls.ts";
import { Machine } from "./machine.ts";
import { Stage } from "./stage.ts";
import { watchTraffic } from "./traffic.ts";
import { waitUntil } from "./waits.ts";

export interface Run {
  readonly seed: number;
  readonly faults: readonly Fault[];
  readonly options: SimulateOptions;
  readonly test: (sim: Simulation) => unknown;
}

const START_TIMEOUT_MS = 60_000;
const MAX_VIRTUAL_MS = 600_000;
/** The default of 50 partitions each would slow every run, and clients see no difference. */
const SMALL_INTERNAL_TOPICS = {
  "offsets.topic.num.partitions": 3,
  "transaction.state.log.num.partitions": 3,
};

/** Rejects if the cluster or its topics cannot be created. */
export async function runOnce({ faults, options, seed, test }: Run): Promise<Outcome> {
  const { maxVirtualMs = MAX_VIRTUAL_MS } = options;
  const stage = await startBrokers(seed, options);
  stage.hasOutages = (options.faults ?? []).length > 0;
  const { timeline, world } = stage;
  const machines = new Map<string, Machine>();
  const nemesis = new Nemesis(stage, machines, stage.hasOutages);
  let hasBegun = false;
  let hasReturned = false;

  const main = async (context: ProcessContext): Promise<void> => {
    await createTopics(context, options);
    await waitUntil(stage, () => stage.isSettled(), "the topics are not ready");
    hasBegun = true;
    timeline.restart();
    nemesis.start(faults);
    limitTime(stage, maxVirtualMs);
    await test(createControls(stage, machines, nemesis));
    hasReturned = true;
  };
  watchTraffic(stage);
  const tester = new Machine(stage, { name: "test", instance: 0, main });
  tester.start();
  stage.test = tester.node.guest;
  const isOver = (): boolean => hasReturned || stage.failure !== undefined;
  await withSandbox(() =>
    world
      .runUntil(isOver, Number.POSITIVE_INFINITY)
      .catch((thrown: unknown) => stage.fail("cluster", thrown)),
  );
  for (const machine of machines.values()) machine.cleanUp();
  const { failure } = stage;
  if (!hasBegun) throw failure?.thrown;
  return {
    seed,
    failure,
    virtualMs: timeline.elapsedMs,
    traceHash: world.traceHash,
    plan: nemesis.reached,
    faults: nemesis.happened,
    workUnderFaults: nemesis.workUnderFaults(),
    workloadMs: nemesis.workloadMs,
    lines: timeline.lines,
  };
}

function limitTime(stage: Stage, maxVirtualMs: number, leftMs = maxVirtualMs): void {
  const { backlogMs } = stage;
  stage.afterRunning(leftMs, () => {
    if (stage.backlogMs > backlogMs) limitTime(stage, maxVirtualMs, stage.backlogMs - backlogMs);
    else
      stage.fail(
        "test",
        `It has not returned within maxVirtualMs (${maxVirtualMs}). Raise that, or use sim.skip() for a long wait.`,
      );
  });
}

async function startBrokers(
  seed: number,
  { brokers = 3, properties }: SimulateOptions,
): Promise<Stage> {
  const stage = new Stage(seed, {
    brokersCount: brokers,
    properties: { ...SMALL_INTERNAL_TOPICS, ...properties },
  });
  const { cluster, world } = stage;
  if (
    await world.runUntil(
      () => cluster.brokers.every((each) => cluster.isReady(each)),
      START_TIMEOUT_MS,
    )
  )
    return stage;
  const last = world.timeline.at(-1)?.text.split("\n")[0];
  throw new OttlaError(
    "BROKER_NOT_AVAILABLE",
    `the simulated brokers did not become ready; the last event was: ${last}`,
  );
}

async function createTopics(
  { clientOptions }: ProcessContext,
  { topics = [] }: SimulateOptions,
): Promise<void> {
  if (topics.length === 0) return;
  const admin = new Admin(clientOptions);
  await admin.createTopics(
    topics.map((topic) => (typeof topic === "string" ? { name: topic } : topic)),
  );
  await admin.close();
}
