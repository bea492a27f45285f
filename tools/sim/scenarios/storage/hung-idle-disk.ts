/** An idle broker's disk hangs unnoticed, because it has nothing to write until it must lead. */
import { DEDICATED_CONTROLLER, scenario } from "../script/script.ts";

const [A, B, C] = [2, 3, 4];

export const hungIdleDisk = scenario(
  "hung-idle-disk",
  "a broker without work is elected while its disk takes no writes: another leads within five seconds",
  DEDICATED_CONTROLLER,
  async (script) => {
    await script.produce("m1");
    await script.wait(3_000);
    script.broker(B).node.disk.stallStores(20_000);
    script.kill(A);
    await script.until("B is elected", () => script.leader === B);
    await script.untilLeader(C, 5_000);
    script.start(A);
    await script.produce("m2");
  },
);
