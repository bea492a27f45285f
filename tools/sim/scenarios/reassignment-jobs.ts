/** A rebalance and a decommission continue through controller failovers, with no client attached. */
import { planDecommission, planRebalance } from "../../../src/client/admin/core/planner.ts";
import type { ReassignmentPlan } from "../../../src/client/admin/reassignment-types.ts";
import { NONE } from "../../../src/model/ids.ts";
import { layoutOf } from "../clients/job-workload.ts";
import { reassignmentJobs } from "../invariants/j-reassignment-jobs.ts";
import { type Story, scenario } from "./story.ts";

/** Brokers 1 to 3 are voters. Broker 4 starts with all partitions, and broker 5 with none. */
const SHAPE = { brokers: 5, voters: 3, replicas: [4, 1, 2], snapshotBytes: 1 } as const;
const [FULL, EMPTY] = [4, 5];

async function begin(story: Story, plan: () => ReassignmentPlan): Promise<void> {
  story.cluster.watch([reassignmentJobs(story.cluster)]);
  const assignment = Array.from({ length: 9 }, () => [FULL, 1, 2]);
  const topic = { name: "more", partitionsCount: NONE, replicationFactor: NONE, assignment };
  const create = { topics: [{ ...topic, configs: {} }], validateOnly: false };
  story.clients.call(EMPTY, "create", (api) => api.controller("create-topics", create, 5_000));
  await story.until("the topic exists", () => story.image.topicIds.has("more"));
  await story.produce("before");
  await story.untilAtRest();
  const { kind, brokerId, moves, refusals } = plan();
  story.expectEqual("the plan is accepted", refusals, []);
  const limits = { throttleBytesPerSecond: 10_000, maxMovesPerBroker: 1 };
  const request = { id: "job", kind, brokerId, moves, ...limits };
  story.clients.call(EMPTY, "start", (api) => api.controller("start-reassignment", request, 5_000));
  await story.until("a move is in progress", () => !!story.image.reassignmentJob?.moving.length);
}

async function failOver(story: Story): Promise<void> {
  const { controller } = story;
  story.expectEqual("the job is unfinished", story.image.reassignmentJob?.state, "running");
  story.losePower(controller);
  await story.until("the old controller is fenced", () =>
    story.cluster.isFenced(story.broker(controller)),
  );
  story.start(controller);
  await story.produce(`after the failover at ${story.world.nowMs}`);
}

async function untilState(story: Story, state: string): Promise<void> {
  await story.until(
    `the job is ${state}`,
    () => story.image.reassignmentJob?.state === state,
    60_000,
  );
  const { movesDone, movesTotal } = story.image.reassignmentJob ?? {};
  story.expectEqual("every move is done", movesDone, movesTotal);
}

const rebalanceFailover = scenario(
  "rebalance-failover",
  "a rebalance completes although the controller and a receiving broker lose power",
  SHAPE,
  async (story) => {
    await begin(story, () => planRebalance(layoutOf(story.image)));
    story.losePower(EMPTY);
    await failOver(story);
    story.start(EMPTY);
    await untilState(story, "completed");
    const { brokers } = planRebalance(layoutOf(story.image));
    const loads = brokers.map(({ before }) => `${before.replicas}/${before.leaders}`);
    story.expectEqual("replicas and leaders are even", loads, Array(5).fill("6/2"));
  },
);

const decommissionFailover = scenario(
  "decommission-failover",
  "a decommission survives a failover, and unregisters its broker once that has stopped",
  SHAPE,
  async (story) => {
    await begin(story, () => planDecommission(layoutOf(story.image), FULL, false));
    await failOver(story);
    await untilState(story, "drained");
    await story.wait(2_000);
    story.expect("a running broker stays registered", story.image.brokers.has(FULL));
    await story.stop(FULL);
    await untilState(story, "completed");
    story.expect("the broker is unregistered", !story.image.brokers.has(FULL));
  },
);

export const JOB_SCENARIOS = [rebalanceFailover, decommissionFailover];
