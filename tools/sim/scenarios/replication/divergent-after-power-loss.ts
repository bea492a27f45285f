/** KIP-101 case 2. */
import { DEDICATED_CONTROLLER, scenario } from "../script/script.ts";

const [A, B, C] = [2, 3, 4];

export const divergentAfterPowerLoss = scenario(
  "divergent-after-power-loss",
  "all replicas lose power while only the leader has the newest record; another one leads first",
  DEDICATED_CONTROLLER,
  async (script) => {
    await script.produce("m0");
    await script.wait(2_000);
    // That m1 is committed A knows, and has not written down.
    await script.produce("m1");
    script.cut([A], [B, C]);
    const m2 = script.send("m2");
    await script.until("A alone has m2", () => script.logEnd(A) === 3);
    script.losePower(A, B, C);
    await script.until("nobody leads", () => script.leader === -1);
    script.join([A], [B, C]);
    script.start(B, C);
    await script.until("B or C leads", () => script.leader === B || script.leader === C);
    await script.produce("n2");
    script.expect("m2 was not acknowledged", m2.outcome !== "acknowledged");
    script.start(A);
    await script.untilAtRest();
    script.expectEqual("A has cut m2 off", await script.everything(), ["m0", "m1", "n2"]);
  },
);
