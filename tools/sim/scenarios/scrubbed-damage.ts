/** A replica rots in a segment that no client reads. It must be repaired before it is the last one. */
import { flipRecord } from "../faults/damage.ts";
import { CONTROLLER_ASIDE, scenario } from "./story.ts";

const [A, B, C] = [2, 3, 4];
const VALUES = ["m1", "m2", "m3", "m4", "m5", "m6"];

export const scrubbedDamage = scenario(
  "scrubbed-damage",
  "a bit flips in a sealed segment; the scrubber finds it, and the replica is rebuilt",
  {
    ...CONTROLLER_ASIDE,
    configs: { "internal.segment.bytes": "150" },
    properties: { "log.scrub.interval.ms": "2000" },
  },
  async (story) => {
    await story.produce(...VALUES);
    await story.wait(1_000);
    await story.stop(A);
    flipRecord(story.broker(A), 1);
    story.start(A);
    await story.until("the log is set aside", () => story.said(/replica quarantined/).length === 1);
    await story.untilAtRest();
    story.expect("the scrubber found it", story.said(/scrubber found/).length === 1);
    story.kill(B, C);
    await story.untilLeader(A);
    story.expectEqual("A has everything", (await story.read({ from: A })).values, VALUES);
    story.start(B, C);
    await story.untilAtRest();
  },
);
