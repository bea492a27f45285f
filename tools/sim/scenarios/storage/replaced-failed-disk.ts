/** KIP-966, KIP-858: a disk that failed is replaced; the replica on the new one is not what the old one held. */
import { DEDICATED_CONTROLLER, scenario } from "../script/script.ts";

const [A, B, C] = [2, 3, 4];

export const replacedFailedDisk = scenario(
  "replaced-failed-disk",
  "the last leader's disk fails and is replaced: nobody leads until another one is back",
  DEDICATED_CONTROLLER,
  async (script) => {
    await script.produce("m1");
    script.kill(C);
    await script.untilIsr(A, B);
    await script.produce("m2");
    script.kill(B);
    await script.untilIsr(A);
    const { disk } = script.broker(A).node;
    disk.arm("sync-error");
    script.send("on a failing disk", { acks: 1 });
    await script.until("nobody leads", () => script.leader === -1);
    script.kill(A);
    script.wipe(A);
    script.start(A);
    await script.wait(5_000);
    script.expectEqual("A must not lead", script.leader, -1);
    script.start(B);
    await script.untilLeader(B);
    script.start(C);
    await script.untilAtRest();
    script.expectEqual("nothing is lost", await script.everything(), ["m1", "m2"]);
  },
);
