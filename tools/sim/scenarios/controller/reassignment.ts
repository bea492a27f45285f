/** KIP-455: a partition moves to other brokers under load, while the brokers involved die. */
import type { BrokerId } from "../../../../src/core/model/ids.ts";
import { type Script, scenario, TOPIC } from "../script/script.ts";

const [CONTROLLER, A, B, C, D, E] = [1, 2, 3, 4, 5, 6];
const SHAPE = { brokers: 6, voters: 1, replicas: [A, B, C] } as const;

async function reassign(script: Script, replicas: readonly BrokerId[] | null): Promise<string> {
  const request = {
    partitions: [{ topic: TOPIC, partition: 0, replicas }],
    allowReplicationFactorChange: true,
  };
  const call = script.clients.call(CONTROLLER, "reassign", (api) =>
    api.controller("reassign-partitions", request, 5_000),
  );
  await script.until("the controller has answered", () => call.settled);
  return call.value?.partitions[0]?.error?.code ?? "begun";
}

async function untilMoved(script: Script, ...replicas: readonly BrokerId[]): Promise<void> {
  const wanted = replicas.join(",");
  await script.until(`the replicas are ${wanted}`, () => {
    const { partition } = script;
    return partition.replicas.join(",") === wanted && partition.adding.length === 0;
  });
  // The process may be dead for now; what lies on its disk goes once it is back.
  await script.until("the others have no log of it", () =>
    [A, B, C, D, E].every(
      (id) => replicas.includes(id) || script.broker(id).node.disk.list("/data/logs").length === 0,
    ),
  );
}

export const reassignmentUnderDeaths = scenario(
  "reassignment-under-deaths",
  "a partition moves while its leader, a new replica and the controller die; it moves back to brokers that had it",
  SHAPE,
  async (script) => {
    await script.produce("m1", "m2");
    script.cut([A, B, C], [D, E]);
    script.expectEqual("it begins", await reassign(script, [D, E, C]), "begun");
    await script.produce("while nobody copies");
    script.expectEqual("all five hold it", script.partition.replicas.join(","), "5,6,4,2,3");
    script.join([A, B, C], [D]);
    await script.until("D is in sync", () => script.partition.isr.includes(D));
    await script.produce("while one has copied");
    script.expectEqual("it goes on", script.partition.removing.join(","), `${A},${B}`);
    script.losePower(A);
    await script.until("another leads", () => script.leader !== A && script.leader > 0);
    await script.produce("after the leader died");
    script.kill(CONTROLLER);
    script.start(CONTROLLER);
    script.kill(D);
    await script.until("D is out of sync", () => !script.partition.isr.includes(D));
    script.start(D);
    script.join([B, C], [E]);
    script.start(A);
    await untilMoved(script, D, E, C);
    await script.produce("at its new place");
    const { leader } = script;
    script.losePower(leader);
    await script.until("another leads there", () => ![leader, -1].includes(script.leader));
    await script.produce("without the first of it");
    script.start(leader);
    await script.untilAtRest();
    script.join([A, B, C], [D, E]);
    script.expectEqual("back it goes", await reassign(script, [A, B, C]), "begun");
    await untilMoved(script, A, B, C);
    script.expectEqual("nothing is lost", await script.everything(), [
      "m1",
      "m2",
      "while nobody copies",
      "while one has copied",
      "after the leader died",
      "at its new place",
      "without the first of it",
    ]);
  },
);

export const reassignmentGivenUp = scenario(
  "reassignment-given-up",
  "a reassignment is given up, and what was copied is not counted on any more; not while it must be",
  SHAPE,
  async (script) => {
    await script.produce("m1");
    script.cut([A, B, C], [E]);
    await reassign(script, [D, E]);
    await script.until("D is in sync", () => script.partition.isr.includes(D));
    script.kill(B, C);
    await script.until("A and D alone", () => script.isr === `${D},${A}`);
    await script.produce("on A and D");
    script.expectEqual(
      "A alone would hold what two acknowledged",
      await reassign(script, null),
      "INVALID_REPLICA_ASSIGNMENT",
    );
    script.start(B);
    await script.until("B is back", () => script.partition.isr.includes(B));
    script.expectEqual("now it can be given up", await reassign(script, null), "begun");
    script.expectEqual("it is gone", await reassign(script, null), "NO_REASSIGNMENT_IN_PROGRESS");
    script.start(C);
    await untilMoved(script, A, B, C);
    script.expectEqual("nothing is lost", await script.everything(), ["m1", "on A and D"]);
  },
);
