/** A rebalance and a decommission continue through controller failovers, with no client attached. */
import { planDecommission, planRebalance } from "../../../../src/client/admin/core/planner.ts";
import type { ReassignmentPlan } from "../../../../src/client/admin/reassignment-types.ts";
import { NONE } from "../../../../src/core/model/ids.ts";
import { layoutOf } from "../../clients/programs/job-workload.ts";
import { reassignmentJobs } from "../../invariants/controller/j-reassignment-jobs.ts";
import { type Script, scenario } from "../script/script.ts";

/** Brokers 1 to 3 are voters. Broker 4 starts with all partitions, and broker 5 with none. */
const SHAPE = { brokers: 5, voters: 3, replicas: [4, 1, 2], snapshotBytes: 1 } as const;
const [FULL, EMPTY] = [4, 5];

async function begin(script: Script, plan: () => ReassignmentPlan): Promise<void> {
  script.cluster.watch([reassignmentJobs(script.cluster)]);
  const assignment = Array.from({ length: 9 }, () => [FULL, 1, 2]);
  const topic = { name: "more", partitionsCount: NONE, replicationFactor: NONE, assignment };
  const create = { topics: [{ ...topic, configs: {} }], validateOnly: false };
  script.clients.call(EMPTY, "create", (api) => api.controller("create-topics", create, 5_000));
  await script.until("the topic exists", () => script.image.topicIds.has("more"));
  await script.produce("before");
  await script.untilAtRest();
  const { kind, brokerId, moves, refusals } = plan();
  script.expectEqual("the plan is accepted", refusals, []);
  const limits = { throttleBytesPerSecond: 10_000, maxMovesPerBroker: 1 };
  const request = { id: "job", kind, brokerId, moves, ...limits };
  script.clients.call(EMPTY, "start", (api) =>
    api.controller("start-reassignment", request, 5_000),
  );
  await script.until("a move is in progress", () => !!script.image.reassignmentJob?.moving.length);
}

async function failOver(script: Script): Promise<void> {
  const { controller } = script;
  script.expectEqual("the job is unfinished", script.image.reassignmentJob?.state, "running");
  script.losePower(controller);
  await script.until("the old controller is fenced", () =>
    script.cluster.isFenced(script.broker(controller)),
  );
  script.start(controller);
  await script.produce(`after the failover at ${script.world.nowMs}`);
}

async function untilState(script: Script, state: string): Promise<void> {
  await script.until(
    `the job is ${state}`,
    () => script.image.reassignmentJob?.state === state,
    60_000,
  );
  const { movesDone, movesTotal } = script.image.reassignmentJob ?? {};
  script.expectEqual("every move is done", movesDone, movesTotal);
}

const rebalanceFailover = scenario(
  "rebalance-failover",
  "a rebalance completes although the controller and a receiving broker lose power",
  SHAPE,
  async (script) => {
    await begin(script, () => planRebalance(layoutOf(script.image)));
    script.losePower(EMPTY);
    await failOver(script);
    script.start(EMPTY);
    await untilState(script, "completed");
    const { brokers } = planRebalance(layoutOf(script.image));
    const loads = brokers.map(({ before }) => `${before.replicas}/${before.leaders}`);
    script.expectEqual("replicas and leaders are even", loads, Array(5).fill("6/2"));
  },
);

const decommissionFailover = scenario(
  "decommission-failover",
  "a decommission survives a failover, and unregisters its broker once that has stopped",
  SHAPE,
  async (script) => {
    await begin(script, () => planDecommission(layoutOf(script.image), FULL, false));
    await failOver(script);
    await untilState(script, "drained");
    await script.wait(2_000);
    script.expect("a running broker stays registered", script.image.brokers.has(FULL));
    await script.stop(FULL);
    await untilState(script, "completed");
    script.expect("the broker is unregistered", !script.image.brokers.has(FULL));
  },
);

const slowStop = scenario(
  "decommissioned-broker-stops-slowly",
  "a broker that is unregistered before its process has ended does not register again",
  SHAPE,
  async (script) => {
    await begin(script, () => planDecommission(layoutOf(script.image), FULL, false));
    await untilState(script, "drained");
    const broker = script.broker(FULL);
    script.cluster.stop(broker, 10_000);
    await script.untilSent(
      "the broker asks to be fenced",
      ({ message }) => (message as { readonly wantFence?: boolean }).wantFence === true,
    );
    broker.node.disk.hang(1_500);
    await untilState(script, "completed");
    await script.wait(3_000);
    script.expect("the broker stays unregistered", !script.image.brokers.has(FULL));
  },
);

export const JOB_SCENARIOS = [rebalanceFailover, decommissionFailover, slowStop];
