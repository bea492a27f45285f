/** A cleanly closed log is not verified at the next start, unless it has been written since. */
import { DEDICATED_CONTROLLER, scenario } from "../script/script.ts";

const [A, B, C] = [2, 3, 4];

export const cleanFlag = scenario(
  "clean-flag",
  "a replica is stopped in order, takes one more record and dies at once: the record is found",
  DEDICATED_CONTROLLER,
  async (script) => {
    await script.produce("m1");
    await script.stop(B);
    script.start(B);
    await script.untilAtRest();
    script.kill(C);
    await script.untilIsr(A, B);
    await script.produce("m2");
    script.kill(A, B);
    await script.until("nobody leads", () => script.leader === -1);
    script.start(B);
    await script.untilLeader(B);
    script.start(A, C);
    await script.untilAtRest();
    script.expectEqual("m2 is there", await script.everything(), ["m1", "m2"]);
  },
);
