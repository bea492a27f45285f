/** acks=all means fsynced, not received. */
import { DEDICATED_CONTROLLER, scenario } from "../script/script.ts";

const [A, B, C] = [2, 3, 4];

export const hungFollowerDisks = scenario(
  "hung-follower-disks",
  "the followers have received a record and their disks hang: it is not acknowledged before they go on",
  DEDICATED_CONTROLLER,
  async (script) => {
    await script.produce("m1");
    for (const id of [B, C]) script.broker(id).node.disk.hang(1_500);
    const waits = script.send("m2", { timeoutMs: 20_000 });
    await script.wait(1_000);
    script.expectEqual("A has it", script.logEnd(A), 2);
    script.expectEqual("it is not acknowledged", waits.outcome, "waiting");
    script.expectEqual("then it is", await script.answer(waits), "acknowledged");
    // And the leader itself counts by its own fsync.
    script.broker(A).node.disk.hang(1_500);
    const again = script.send("m3", { timeoutMs: 20_000 });
    await script.wait(1_000);
    script.expectEqual("m3 is not acknowledged", again.outcome, "waiting");
    script.expectEqual("then it is, too", await script.answer(again), "acknowledged");
  },
);
