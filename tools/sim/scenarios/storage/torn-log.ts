/** KAFKA-3919, KAFKA-3955: a log whose end has a hole must not keep its broker from starting. */
import { tearTail } from "../../faults/damage.ts";
import { DEDICATED_CONTROLLER, scenario } from "../script/script.ts";

const [A, B, C] = [2, 3, 4];

export const tornLog = scenario(
  "torn-log",
  "behind what a replica had vouched for its log has a hole and a batch: it is cut off there, and may lead",
  DEDICATED_CONTROLLER,
  async (script) => {
    await script.produce("m1");
    script.kill(C);
    await script.untilIsr(A, B);
    await script.produce("m2");
    script.kill(B);
    await script.untilIsr(A);
    tearTail(script.broker(B), 3);
    script.kill(A);
    await script.until("nobody leads", () => script.leader === -1);
    script.start(B);
    await script.untilLeader(B);
    script.expectEqual("B goes on where it is sound", script.logEnd(B), 2);
    script.start(A, C);
    await script.untilIsr(A, B, C);
    await script.produce("m3");
    await script.untilAtRest();
    script.expectEqual("nothing else is there", await script.everything(), ["m1", "m2", "m3"]);
  },
);
