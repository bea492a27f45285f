/** A stalled controller must not mistake its own pause for the failure of every broker. */

import { DEDICATED_CONTROLLER, scenario } from "../script/script.ts";
import { stall } from "./stalls.ts";

const CONTROLLER = 1;

export const stalledController = scenario(
  "stalled-controller",
  "the only controller stalls for three seconds, more than a session timeout: nobody is taken for dead",
  DEDICATED_CONTROLLER,
  async (script) => {
    await script.produce("m1");
    const before = script.partition;
    for (let round = 0; round < 6; round++) {
      // Shorter than the keepalive of the network: a stall, not a partition.
      await stall(script, [CONTROLLER], 1_950);
      await script.wait(2_000);
    }
    script.expectEqual("nobody was fenced", script.said(/^fencing a broker/).length, 0);
    script.expectEqual("nothing has changed", script.partition, before);
  },
);
