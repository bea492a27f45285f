/** KAFKA-9835: a read races with the high watermark and must not pass it. */
import { NONE } from "../../../../src/core/model/ids.ts";
import { DEDICATED_CONTROLLER, scenario, TOPIC } from "../script/script.ts";

const [A, B, C] = [2, 3, 4];
const AT_ONCE = { maxBytes: 10_000, minBytes: 1, maxWaitMs: 0 };
const ALL = {
  topic: TOPIC,
  partition: 0,
  offset: 0,
  currentLeaderEpoch: NONE,
  lastFetchedEpoch: NONE,
  maxBytes: AT_ONCE.maxBytes,
};

export const readBound = scenario(
  "read-bound",
  "consumers get nothing at or above the high watermark, whatever the log holds, before and after a truncation",
  DEDICATED_CONTROLLER,
  async (script) => {
    await script.produce("m1");
    script.cut([A], [B, C]);
    const open = script.send("uncommitted", { timeoutMs: 1_000 });
    await script.until("A has it", () => script.logEnd(A) === 2);
    const { values, highWatermark } = await script.read({ from: A });
    script.expectEqual("a read ends where the ISR does", values, ["m1"]);
    script.expectEqual("and says so", highWatermark, 1);
    const once = script.clients.call(A, "fetch", (api) => api.fetchOnce([ALL], AT_ONCE).done);
    await script.until("a fetch of Kafka's kind is answered", () => once.settled);
    script.expectEqual("it ends there too", once.value?.[0]?.batches.length, 1);
    script.expectEqual(
      "there is nothing behind it",
      (await script.read({ from: A, offset: 1 })).values,
      [],
    );
    script.expect("it is not acknowledged", (await script.answer(open)) !== "acknowledged");
    script.pause(A);
    await script.untilLeader(B);
    script.join([A], [B, C]);
    await script.produce("m2");
    script.resume(A);
    const stale = await script.read({ from: A });
    script.expect(
      "A serves nothing uncommitted as it wakes up",
      !stale.values.includes("uncommitted"),
    );
    await script.untilAtRest();
    script.expectEqual("it is gone", await script.everything(), ["m1", "m2"]);
  },
);
