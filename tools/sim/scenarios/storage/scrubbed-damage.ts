/** A replica rots in a segment that no client reads. It must be repaired before it is the last one. */
import { flipRecord } from "../../faults/damage.ts";
import { DEDICATED_CONTROLLER, scenario } from "../script/script.ts";

const [A, B, C] = [2, 3, 4];
const VALUES = ["m1", "m2", "m3", "m4", "m5", "m6"];

export const scrubbedDamage = scenario(
  "scrubbed-damage",
  "a bit flips in a sealed segment; the scrubber finds it, and the replica is rebuilt",
  {
    ...DEDICATED_CONTROLLER,
    configs: { "internal.segment.bytes": "150" },
    properties: { "log.scrub.interval.ms": "2000" },
  },
  async (script) => {
    await script.produce(...VALUES);
    await script.wait(1_000);
    await script.stop(A);
    flipRecord(script.broker(A), 1);
    script.start(A);
    await script.until(
      "the log is set aside",
      () => script.said(/replica quarantined/).length === 1,
    );
    await script.untilAtRest();
    script.expect("the scrubber found it", script.said(/scrubber found/).length === 1);
    script.kill(B, C);
    await script.untilLeader(A);
    script.expectEqual("A has everything", (await script.read({ from: A })).values, VALUES);
    script.start(B, C);
    await script.untilAtRest();
  },
);
