/** KIP-320, KAFKA-6880. */
import { DEDICATED_CONTROLLER, scenario } from "../script/script.ts";

const [A, B] = [2, 3];

export const zombieLeader = scenario(
  "zombie-leader",
  "a leader sleeps through the election of its successor, and wakes up to requests",
  DEDICATED_CONTROLLER,
  async (script) => {
    await script.produce("m1");
    const old = script.partition.leaderEpoch;
    script.pause(A);
    await script.untilLeader(B);
    const epoch = script.partition.leaderEpoch;
    const fenced = await script.read({ from: B, epoch: old });
    script.expectEqual("who knows an older epoch is told so", fenced.error, "FENCED_LEADER_EPOCH");
    const early = await script.read({ from: B, epoch: epoch + 1 });
    script.expectEqual("who knows a newer one, too", early.error, "UNKNOWN_LEADER_EPOCH");
    await script.produce("m2");
    const zombie = script.send("zombie", { to: A });
    await script.wait(100);
    script.resume(A);
    script.expect("A acknowledges nothing", (await script.answer(zombie)) !== "acknowledged");
    await script.untilAtRest();
    const { values, error } = await script.read({ from: B, epoch: script.partition.leaderEpoch });
    script.expectEqual("who knows the epoch is served", error, undefined);
    script.expectEqual("the log is what B acknowledged", values, ["m1", "m2"]);
  },
);
