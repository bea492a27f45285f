/** NATS #7564: the whole cluster loses power under load. */
import { type Script, scenario } from "../script/script.ts";

export const powerLossEverywhere = scenario(
  "power-loss-everywhere",
  "all machines lose power at once under load, three times: what was acknowledged is there",
  { configs: { "flush.messages": "1" } },
  async (script) => {
    await script.produce("m1");
    for (let round = 1; round <= 3; round++) await play(script, round);
  },
);

async function play(script: Script, round: number): Promise<void> {
  for (let count = 0; count < 15; count++) {
    script.send(`round ${round} record ${count}`);
    await script.wait(1);
  }
  script.losePower(1, 2, 3);
  await script.wait(500);
  script.start(1, 2, 3);
  await script.untilAtRest();
  const values = await script.everything();
  const lost = script.clients.acknowledged.filter((value) => !values.includes(value));
  script.expectEqual("nothing that was acknowledged is missing", lost, []);
}
