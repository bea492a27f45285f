/** KIP-279, KAFKA-6361. */
import { DEDICATED_CONTROLLER, LEADER_ACKS, scenario } from "../script/script.ts";

const [A, B, C] = [2, 3, 4];

export const fastFailover = scenario(
  "fast-failover",
  "two leaders in a row write what nobody else has; the third is asked about epochs it never knew",
  { ...DEDICATED_CONTROLLER, configs: LEADER_ACKS },
  async (script) => {
    await script.produce("m1");
    // Everybody has written down that m1 is committed.
    await script.wait(2_000);
    script.cut([A], [B, C]);
    script.cut([B], [C]);
    script.send("a1", { to: A, acks: 1 });
    await script.until("A alone has a1", () => script.logEnd(A) === 2);
    script.kill(A);
    await script.untilLeader(B);
    const b1 = script.send("b1", { to: B, acks: 1 });
    await script.answer(b1);
    script.send("b2", { to: B, acks: 1 });
    await script.until("B alone has b1 and b2", () => script.logEnd(B) === 3);
    script.kill(B);
    await script.untilLeader(C);
    const c1 = script.send("c1", { to: C, acks: 1 });
    script.expectEqual("C takes c1", await script.answer(c1), "acknowledged");
    script.join([A], [B, C]);
    script.join([B], [C]);
    script.start(A, B);
    await script.untilAtRest();
    script.expectEqual("C's log is everybody's", await script.everything(), ["m1", "c1"]);
  },
);
