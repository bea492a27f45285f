/** R22: a voter that has lost durable entries must not vote under its old identity. */
import { loseMetadata } from "../../faults/damage.ts";
import { scenario } from "../script/script.ts";

export const lostMetadataTail = scenario(
  "lost-metadata-tail",
  "a voter comes back without the end of its metadata log: it returns as another node, and is taken in",
  {},
  async (script) => {
    await script.produce("m1");
    await script.wait(1_000);
    script.kill(3);
    loseMetadata(script.broker(3), 4);
    await script.untilIsr(1, 2);
    script.start(3);
    await script.untilAtRest();
    script.expectEqual("it is somebody else", script.said(/new directory id/).length, 1);
    script.kill(1);
    await script.until("the others take over", () => ![1, -1].includes(script.leader));
    await script.produce("m2");
  },
);
