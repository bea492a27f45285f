/** The controller replaces the replicas of brokers that stay down, unless that is unwise. */
import { reassignmentJobs } from "../../invariants/controller/j-reassignment-jobs.ts";
import { type Script, scenario } from "../script/script.ts";

const AFTER_MS = 5_000;
const properties = { "auto.repair.after.ms": String(AFTER_MS) };

function untilJob(script: Script, state: string): Promise<void> {
  return script.until(
    `the repair is ${state}`,
    () => script.image.reassignmentJob?.state === state,
    30_000,
  );
}

async function untilWaiting(script: Script, reason: string): Promise<void> {
  await script.until(
    `the repair waits: ${reason}`,
    () => script.said(/repair is waiting/).at(-1)?.fields?.["reason"] === reason,
  );
  script.expectEqual("no job has started", script.image.reassignmentJob, undefined);
}

const lostMachine = scenario(
  "repair-lost-machine",
  "a machine with two replicas is lost, and its repair survives a controller failover",
  { brokers: 6, replicas: [4, 5, 6], machineOf: (id) => "abcdda".charAt(id - 1), properties },
  async (script) => {
    script.cluster.watch([reassignmentJobs(script.cluster)]);
    await script.produce("before");
    script.losePower(4, 5);
    await untilJob(script, "running");
    const { controller } = script;
    script.losePower(controller);
    await script.wait(1_000);
    script.start(controller);
    await untilJob(script, "completed");
    script.expectEqual(
      "each machine has a replica",
      script.partition.replicas.toSorted(),
      [2, 3, 6],
    );
    script.losePower(1, 6);
    await script.produce("after the loss of a second machine");
  },
);

const holdsOff = scenario(
  "repair-holds-off",
  "no repair starts while two machines are down, or while the receiving disk is full",
  { brokers: 4, voters: 1, replicas: [1, 2, 3], properties },
  async (script) => {
    await script.produce("before");
    script.losePower(2, 3);
    await untilWaiting(script, "many-missing");
    const { disk } = script.broker(4).node;
    const free = disk.fill();
    script.start(2);
    await untilWaiting(script, "disk-space");
    free();
    await untilJob(script, "completed");
    script.expectEqual("the replica has moved", script.partition.replicas, [1, 2, 4]);
  },
);

const brokerReturns = scenario(
  "repair-broker-returns",
  "a repair starts after its delay, and a broker that returns during the copy keeps its replica",
  {
    brokers: 4,
    voters: 1,
    replicas: [3, 2, 1],
    properties,
  },
  async (script) => {
    await script.produce("before");
    script.kill(3);
    const killedMs = script.world.nowMs;
    await untilJob(script, "running");
    script.cut([4], [2, 3]);
    script.expect("the delay has passed", script.world.nowMs - killedMs >= AFTER_MS);
    await script.produce("during the copy");
    await script.until("the move has begun", () => script.partition.adding.length > 0);
    script.start(3);
    await untilJob(script, "cancelled");
    script.expectEqual("the replicas are as before", script.partition.replicas, [3, 2, 1]);
  },
);

const crashLoop = scenario(
  "repair-crash-loop",
  "a broker that crashes after each registration has its replicas replaced",
  { brokers: 4, voters: 1, replicas: [3, 2, 1], properties },
  async (script) => {
    await script.produce("before");
    const epochOf = () => script.image.brokers.get(3)?.epoch;
    for (let left = 5; left > 0; left--) {
      const epoch = epochOf();
      script.kill(3);
      await script.wait(AFTER_MS / 2);
      script.start(3);
      await script.until("it has registered", () => epochOf() !== epoch);
    }
    script.expectEqual("the replica has moved", script.partition.replicas, [4, 2, 1]);
  },
);

export const REPAIR_SCENARIOS = [lostMachine, holdsOff, brokerReturns, crashLoop];
