/** KIP-966, KAFKA-9876: an in-sync replica has every committed record on disk. */
import { DEDICATED_CONTROLLER, scenario } from "../script/script.ts";

const [A, B, C] = [2, 3, 4];

export const joinWhileBehind = scenario(
  "join-while-behind",
  "a follower returns and its disk hangs before it has caught up: it stays out of the ISR until it has",
  DEDICATED_CONTROLLER,
  async (script) => {
    await script.produce("m1");
    script.kill(B);
    await script.untilIsr(A, C);
    await script.produce("m2");
    script.start(B);
    await script.untilFetching(B);
    script.broker(B).node.disk.hang(1_500);
    await script.wait(1_000);
    script.expectEqual("B lacks m2 and stays out", script.isr, `${A},${C}`);
    await script.untilIsr(A, B, C);
    script.expectEqual("B has m2", script.logEnd(B), 2);
  },
);
