/** The asymmetric sibling of `isolated-leader`: the controller is still reached. */
import { DEDICATED_CONTROLLER, scenario } from "../script/script.ts";

const [A, B, C] = [2, 3, 4];

export const leaderWithoutFollowers = scenario(
  "leader-without-followers",
  "a leader reaches only the controller: it shrinks the ISR, and acks=all waits or is refused",
  DEDICATED_CONTROLLER,
  async (script) => {
    await script.produce("m1");
    script.cut([A], [B, C]);
    const before = script.send("before", { timeoutMs: 9_000 });
    await script.untilIsr(A);
    const [eligible] = script.partition.elr;
    script.expect("who left last holds what is committed", eligible === B || eligible === C);
    const after = script.send("after");
    script.expectEqual("refused at once", await script.answer(after, 500), "NOT_ENOUGH_REPLICAS");
    script.expectEqual("and not appended", script.logEnd(A), 2);
    script.expectEqual(
      "what was appended before is not acknowledged",
      await script.answer(before),
      "NOT_ENOUGH_REPLICAS_AFTER_APPEND",
    );
    script.kill(A);
    await script.untilLeader(eligible ?? B);
    script.join([A], [B, C]);
    await script.produce("m2");
    script.start(A);
    await script.untilAtRest();
    script.expectEqual("the log is what was acknowledged", await script.everything(), ["m1", "m2"]);
  },
);
