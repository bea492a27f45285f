/** KIP-966: a replica whose storage failed briefly is intact, and may be the only intact one. */
import { DEDICATED_CONTROLLER, scenario } from "../script/script.ts";

const [A, B, C] = [2, 3, 4];

export const failedBesideLost = scenario(
  "failed-beside-lost",
  "the leader's disk fails for a moment, and its successor loses its own before the first is back: the first leads again",
  DEDICATED_CONTROLLER,
  async (script) => {
    await script.produce("m1");
    script.kill(C);
    await script.untilIsr(A, B);
    await script.produce("m2");
    script.broker(A).node.disk.arm("sync-error", { visible: false });
    script.send("refused by the disk", { acks: 1 });
    await script.until("B leads", () => script.leader === B);
    script.kill(B);
    script.wipe(B);
    script.start(B);
    await script.untilLeader(A);
    script.start(C);
    await script.untilAtRest();
    script.expectEqual("nothing is lost", await script.everything(), ["m1", "m2"]);
  },
);
