/** fsyncgate: a successful fsync after a failed one does not mean that the data is on disk. */
import { compareText } from "../../../../src/core/base/text.ts";
import { DEDICATED_CONTROLLER, scenario } from "../script/script.ts";

const [A, B, C] = [2, 3, 4];

export const failedSync = scenario(
  "failed-sync",
  "a leader's fsync fails once: it answers with an error, hands over, and verifies before it goes on",
  DEDICATED_CONTROLLER,
  async (script) => {
    await script.produce("m1");
    script.broker(A).node.disk.arm("sync-error");
    const sent = script.send("m2");
    const outcome = await script.answer(sent);
    script.expect("the disk's error is told", outcome !== "acknowledged", outcome);
    await script.untilLeader(B);
    await script.produce("m3");
    await script.untilIsr(A, B, C);
    await script.deliver(sent);
    await script.untilAtRest();
    const { values } = await script.read();
    script.expectEqual("everything once", [...values].sort(compareText), ["m1", "m2", "m3"]);
    script.expectEqual("A has it, too", script.logEnd(A), script.logEnd(B));
  },
);
