/** NATS #7556: a corrupt snapshot was trusted, and the data missing from it was deleted. */
import { flipSnapshots } from "../../faults/damage.ts";
import { scenario, TOPIC } from "../script/script.ts";

export const corruptedSnapshot = scenario(
  "corrupted-snapshot",
  "a voter finds its snapshot of the metadata damaged: it is sent a sound one, and no topic goes",
  { snapshotBytes: 600 },
  async (script) => {
    await script.produce("m1");
    script.kill(3);
    await script.untilIsr(1, 2);
    flipSnapshots(script.broker(3), TOPIC);
    script.start(3);
    await script.untilAtRest();
    script.expectEqual("it was noticed", script.said(/damaged and was skipped/).length, 1);
    script.expectEqual("the topic is there", await script.everything(), ["m1"]);
  },
);
