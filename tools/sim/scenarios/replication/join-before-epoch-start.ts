/** KIP-207, KAFKA-7128: a new leader's high watermark lags what its predecessor committed. */
import { DEDICATED_CONTROLLER, scenario } from "../script/script.ts";

const [A, B, C] = [2, 3, 4];

export const joinBeforeEpochStart = scenario(
  "join-before-epoch-start",
  "a follower has all below the new leader's high watermark, but not what was committed: it must not join the ISR",
  DEDICATED_CONTROLLER,
  async (script) => {
    await script.produce("m1");
    await script.wait(2_000);
    script.kill(C);
    await script.untilIsr(A, B);
    const m2 = script.send("m2");
    await script.answer(m2);
    // B holds m2 and has not heard that it is committed.
    script.kill(A, B);
    await script.until("nobody leads", () => script.leader === -1);
    const [eligible = B] = script.partition.elr;
    script.start(eligible);
    await script.untilLeader(eligible);
    script.start(C);
    await script.untilFetching(C);
    script.broker(C).node.disk.hang(1_500);
    await script.wait(1_000);
    script.expectEqual("C lacks m2 and stays out", script.isr, `${eligible}`);
    await script.until("C has m2", () => script.logEnd(C) === 2);
    script.start(A, B);
    await script.untilAtRest();
    script.expectEqual("m2 is there", await script.everything(), ["m1", "m2"]);
  },
);
