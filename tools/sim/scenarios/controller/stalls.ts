/** A stalled event loop must not cause failovers, although timers fire before sockets are read. */
import { type Script, scenario } from "../script/script.ts";

export const stalls = scenario(
  "stalls",
  "a leader and controller stalls for half a second again and again: nothing changes; five seconds cost one change",
  { brokers: 4, replicas: [1, 2, 3] },
  async (script) => {
    await script.produce("m1");
    const before = [script.image.term, script.partition.leaderEpoch];
    for (let round = 0; round < 8; round++) {
      await stall(script, [1], 500);
      await stall(script, [1, 2, 3], 200);
      await script.wait(1_300);
    }
    script.expectEqual(
      "nobody was accused",
      [script.image.term, script.partition.leaderEpoch],
      before,
    );
    await stall(script, [1], 5_000);
    await script.wait(3_000);
    script.expectEqual("one change of leaders", script.partition.leaderEpoch, (before[1] ?? 0) + 1);
    script.expectEqual("one of controllers", script.image.term, (before[0] ?? 0) + 1);
    await script.produce("m2");
  },
);

export async function stall(script: Script, ids: readonly number[], ms: number): Promise<void> {
  for (const id of ids) script.pause(id);
  await script.wait(ms);
  for (const id of ids) script.resume(id);
}
