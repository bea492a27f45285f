/** KIP-98: the retry of a truncated batch must be written again, not treated as a duplicate. */
import { DEDICATED_CONTROLLER, scenario } from "../script/script.ts";

const [CONTROLLER, A, B, C] = [1, 2, 3, 4];

export const retryAfterTruncation = scenario(
  "retry-after-truncation",
  "a leader cuts off a batch that nobody else has, leads again, and is sent the batch once more",
  DEDICATED_CONTROLLER,
  async (script) => {
    await script.produce("m1");
    script.cut([A], [CONTROLLER, B, C]);
    const sent = script.send("m2");
    await script.until("A alone has m2", () => script.logEnd(A) === 2);
    await script.untilLeader(B);
    await script.produce("n2");
    script.join([A], [CONTROLLER, B, C]);
    await script.untilIsr(A, B, C);
    script.expectEqual("A has cut m2 off", script.log(A)?.at(1)?.crc, script.log(B)?.at(1)?.crc);
    script.kill(B);
    await script.untilLeader(A);
    await script.deliver(sent);
    script.expectEqual("m2 is written anew", sent.offset, 2);
    script.start(B);
    await script.untilAtRest();
    script.expectEqual("once", await script.everything(), ["m1", "n2", "m2"]);
  },
);
