/** Wall clocks jump; elections, sessions and retention must not. */
import { scenario } from "../script/script.ts";

const HOUR_MS = 3_600_000;

export const clockJump = scenario(
  "clock-jump",
  "the controller's clock jumps an hour ahead, another broker's an hour back, and then all clocks jump",
  {
    configs: { "retention.ms": String(2 * HOUR_MS) },
    overrides: { retentionCheckIntervalMs: 1_000 },
  },
  async (script) => {
    await script.produce("m1", "m2");
    const before = [script.image.term, script.partition];
    const jumps: readonly (readonly [number, number])[] = [
      [1, HOUR_MS],
      [2, -HOUR_MS],
      [1, 0],
      [2, 0],
    ];
    for (const [id, offsetMs] of jumps) {
      script.broker(id).node.wallOffsetMs = offsetMs;
      script.world.note(`broker ${id}: clock is off by ${offsetMs} ms`);
      await script.wait(5_000);
      await script.produce(`broker ${id} at ${offsetMs}`);
    }
    for (const offsetMs of [HOUR_MS, 0]) {
      script.setClocks(offsetMs);
      await script.wait(5_000);
    }
    script.expectEqual("no election, nobody fenced", [script.image.term, script.partition], before);
    script.expect("there is a controller", script.controller >= 0);
    const { values } = await script.read();
    script.expectEqual("nothing was deleted", values.length, 2 + jumps.length);
  },
);
