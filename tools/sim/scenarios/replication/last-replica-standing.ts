/** KIP-966: eligible leader replicas. */
import { DEDICATED_CONTROLLER, scenario } from "../script/script.ts";

const [A, B, C] = [2, 3, 4];

export const lastReplicaStanding = scenario(
  "last-replica-standing",
  "the ISR shrinks to one, which dies: only who held what was committed as it left may lead",
  DEDICATED_CONTROLLER,
  async (script) => {
    await script.produce("m1");
    script.kill(C);
    await script.untilIsr(A, B);
    script.expectEqual("two in sync are enough to go on without C", script.elr, "");
    await script.produce("m2");
    script.kill(B);
    await script.untilIsr(A);
    script.expectEqual("B holds what was committed as it left", script.elr, `${B}`);
    script.losePower(A);
    await script.until("nobody leads", () => script.leader === -1);
    script.start(C);
    await script.wait(4_000);
    script.expectEqual("C lacks m2 and must not lead", script.leader, -1);
    script.start(B);
    await script.untilLeader(B);
    script.start(A);
    await script.untilAtRest();
    script.expectEqual("nothing is lost", await script.everything(), ["m1", "m2"]);
  },
);
