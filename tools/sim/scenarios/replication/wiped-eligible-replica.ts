/** KIP-966: an eligible leader replica that returns with an empty disk is no longer eligible. */
import { DEDICATED_CONTROLLER, scenario } from "../script/script.ts";

const [A, B, C] = [2, 3, 4];

export const wipedEligibleReplica = scenario(
  "wiped-eligible-replica",
  "the only live member of the ELR comes back with an empty disk: nobody leads until another one is back",
  DEDICATED_CONTROLLER,
  async (script) => {
    await script.produce("m1");
    script.kill(C);
    await script.untilIsr(A, B);
    await script.produce("m2");
    script.kill(B);
    await script.untilIsr(A);
    script.kill(A);
    await script.until("nobody leads", () => script.leader === -1);
    script.wipe(B);
    script.start(B);
    await script.wait(5_000);
    script.expectEqual("B must not lead", script.leader, -1);
    script.start(A);
    await script.untilLeader(A);
    script.start(C);
    await script.untilAtRest();
    script.expectEqual("nothing is lost", await script.everything(), ["m1", "m2"]);
  },
);
