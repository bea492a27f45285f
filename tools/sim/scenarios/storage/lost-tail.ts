/** NATS #7567: a node that lost its tail must not be elected while those that have it are away. */
import { loseTail } from "../../faults/damage.ts";
import { DEDICATED_CONTROLLER, scenario } from "../script/script.ts";

const [A, B, C] = [2, 3, 4];

export const lostTail = scenario(
  "lost-tail",
  "the only eligible replica comes back without its tail, which it had vouched for: nobody leads until another is back",
  DEDICATED_CONTROLLER,
  async (script) => {
    await script.produce("m1");
    script.kill(C);
    await script.untilIsr(A, B);
    await script.produce("m2", "m3");
    await script.wait(2_000);
    script.kill(B);
    await script.untilIsr(A);
    script.losePower(A);
    await script.until("nobody leads", () => script.leader === -1);
    script.expect("B is eligible", script.partition.elr.includes(B));
    loseTail(script.broker(B), 1);
    script.start(B);
    await script.wait(5_000);
    script.expectEqual("B must not lead", script.leader, -1);
    script.expect("B is not eligible any more", !script.partition.elr.includes(B));
    script.start(A);
    await script.untilLeader(A);
    await script.untilIsr(A, B);
    script.start(C);
    await script.untilAtRest();
    script.expectEqual("nothing is lost", await script.everything(), ["m1", "m2", "m3"]);
  },
);
