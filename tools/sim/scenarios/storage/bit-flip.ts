/** NATS #7549: bit flips on a minority of replicas must not be served or damage the other copies. */
import { flipMetadata, flipRecord } from "../../faults/damage.ts";
import { scenario } from "../script/script.ts";

const [A, B, C] = [1, 3, 2];

export const bitFlip = scenario(
  "bit-flip",
  "a bit flips in a replica's log and in its metadata log; it is rebuilt from the others, and then leads",
  { replicas: [A, B, C] },
  async (script) => {
    await script.produce("m1", "m2", "m3", "m4");
    await script.wait(2_000);
    script.kill(B);
    await script.untilIsr(A, C);
    flipRecord(script.broker(B), 1);
    flipMetadata(script.broker(B));
    script.start(B);
    await script.untilAtRest();
    script.expect("the log was set aside", script.said(/replica quarantined/).length === 1);
    script.expect("so was the metadata log", script.said(/lost its tail/).length === 1);
    script.kill(A);
    await script.untilLeader(B);
    const { values } = await script.read({ from: B });
    script.expect(
      "B has nothing that was not written",
      values.every((value) => /^m[1-4]$/.test(value)),
    );
    script.start(A);
    await script.untilAtRest();
    script.expectEqual("B has everything", await script.everything(), ["m1", "m2", "m3", "m4"]);
  },
);
