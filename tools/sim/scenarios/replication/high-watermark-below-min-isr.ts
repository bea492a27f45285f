/** KAFKA-15583. */
import { DEDICATED_CONTROLLER, LEADER_ACKS, scenario } from "../script/script.ts";

const [A, B, C] = [2, 3, 4];

export const highWatermarkBelowMinIsr = scenario(
  "high-watermark-below-min-isr",
  "below min.insync.replicas the high watermark stands still, and a leader from the ELR retracts nothing",
  { ...DEDICATED_CONTROLLER, configs: LEADER_ACKS },
  async (script) => {
    await script.produce("m1");
    script.kill(B, C);
    await script.untilIsr(A);
    const [eligible = B] = script.partition.elr;
    const lone = script.send("lone", { acks: 1 });
    script.expectEqual("acks=1 is served", await script.answer(lone), "acknowledged");
    await script.wait(2_000);
    const { values, highWatermark } = await script.read();
    script.expectEqual("consumers do not see it", values, ["m1"]);
    script.expectEqual("for it is not committed", highWatermark, 1);
    script.kill(A);
    await script.until("nobody leads", () => script.leader === -1);
    script.start(eligible);
    await script.untilLeader(eligible);
    script.start(A, B, C);
    await script.untilAtRest();
    script.expectEqual("what was read is still there", await script.everything(), ["m1"]);
  },
);
