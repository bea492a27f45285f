/** Brokers with more segments than they keep open, whose writes go through appenders. */
import type { Scenario } from "../scenario.ts";
import { DEDICATED_CONTROLLER, scenario } from "../script/script.ts";

const BROKERS = [2, 3, 4];

const appends = scenario(
  "closed-segment-appends",
  "all replicas lose power while they write to closed segments: nothing is lost",
  DEDICATED_CONTROLLER,
  async (script) => {
    const disks = BROKERS.map((id) => script.broker(id).node.disk);
    for (const disk of disks) disk.openCountMax = 0;
    await script.produce("m0");
    for (let round = 1; round <= 3; round++) {
      script.losePower(...BROKERS);
      await script.wait(500);
      script.start(...BROKERS);
      await script.untilAtRest();
      await script.produce(`round ${round}`, `round ${round} again`);
      // The older records are not cached, so this read takes the segment from its appender.
      const values = await script.everything();
      const lost = script.clients.acknowledged.filter((value) => !values.includes(value));
      script.expectEqual("nothing that was acknowledged is missing", lost, []);
      for (let count = 0; count < 15; count++) {
        script.send(`round ${round} record ${count}`);
        await script.wait(1);
      }
    }
    await script.untilAtRest();
    script.expect(
      "appenders were used",
      disks.every(({ appendersCount }) => appendersCount > 0),
    );
  },
);

export const CLOSED_SEGMENT_SCENARIOS: readonly Scenario[] = [appends];
