/** KIP-101 case 1, KAFKA-1211. */
import { DEDICATED_CONTROLLER, scenario, TOPIC } from "../script/script.ts";

const [A, B] = [2, 3];

export const highWatermarkTruncation = scenario(
  "high-watermark-truncation",
  "a follower that has not heard of the newest high watermark leads after a restart, and loses nothing",
  { ...DEDICATED_CONTROLLER, replicas: [A, B] },
  async (script) => {
    await script.produce("m1");
    await script.wait(2_000);
    const m2 = script.send("m2");
    await script.answer(m2);
    // High watermarks without data travel a little later: B holds m2, and knows of m1.
    script.kill(B);
    await script.untilIsr(A);
    script.cut([A], [B]);
    script.start(B);
    await script.wait(1_000);
    script.kill(A);
    await script.untilLeader(B);
    const { values } = await script.read();
    script.expectEqual(
      "the new leader serves nothing that it does not know to be committed",
      values,
      ["m1"],
    );
    const latest = script.clients.call(B, "list offsets", (api) =>
      api.listOffsets([{ topic: TOPIC, partition: 0, timestamp: -1 }]),
    );
    await script.until("offsets are listed", () => latest.settled);
    script.expectEqual(
      "nor does it say where the log ends",
      latest.value?.[0]?.error?.code,
      "OFFSET_NOT_AVAILABLE",
    );
    script.join([A], [B]);
    script.start(A);
    await script.untilAtRest();
    script.expectEqual("m2 is there", await script.everything(), ["m1", "m2"]);
  },
);
