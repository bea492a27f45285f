/** Jepsen on Kafka 0.8: an isolated leader shrank its ISR to itself and acknowledged alone. */
import { DEDICATED_CONTROLLER, scenario } from "../script/script.ts";

const [CONTROLLER, A, B, C] = [1, 2, 3, 4];

export const isolatedLeader = scenario(
  "isolated-leader",
  "a leader that reaches neither followers nor controller acknowledges nothing, and then dies",
  DEDICATED_CONTROLLER,
  async (script) => {
    await script.produce("m1");
    script.cut([A], [CONTROLLER, B, C]);
    const first = script.send("lonely 1", { to: A, timeoutMs: 9_000 });
    await script.untilLeader(B);
    await script.produce("m2");
    await script.wait(4_000);
    const second = script.send("lonely 2", { to: A, timeoutMs: 3_000 });
    script.expect("A did not acknowledge", (await script.answer(first)) !== "acknowledged");
    script.expect("nor did it later", (await script.answer(second)) !== "acknowledged");
    script.losePower(A);
    await script.wait(500);
    script.join([A], [CONTROLLER, B, C]);
    script.start(A);
    await script.untilAtRest();
    script.expectEqual("the log is what was acknowledged", await script.everything(), ["m1", "m2"]);
  },
);
