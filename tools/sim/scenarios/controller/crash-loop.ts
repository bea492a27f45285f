/** Recovery must reach the same result however often it is interrupted. */
import { DEDICATED_CONTROLLER, type Script, scenario } from "../script/script.ts";

const [A, B, C] = [2, 3, 4];
const CRASHES_COUNT = 60;
const EVENTS_APART = 5;

export const crashLoop = scenario(
  "crash-loop",
  "a replica that has to cut its log dies at sixty moments of its recovery, by crash and by power loss",
  DEDICATED_CONTROLLER,
  async (script) => {
    await script.produce("m1", "m2", "m3");
    await script.wait(1_500);
    script.cut([A], [B, C]);
    for (let count = 1; count <= 3; count++) script.send(`only A ${count}`, { to: A, acks: 1 });
    await script.until("A alone has it", () => script.logEnd(A) === 6);
    await script.wait(1_500);
    script.losePower(A);
    await script.untilLeader(B);
    script.join([A], [B, C]);
    await script.produce("m4");
    for (let crash = 1; crash <= CRASHES_COUNT; crash++) await dieAfter(script, crash);
    script.start(A);
    await script.untilAtRest();
    const reported = script.said(/^logs recovered$/).filter(({ fields }) => fields["lost"] !== 0);
    script.expectEqual("nothing that was vouched for is missing", reported.length, 0);
    script.expectEqual(
      "nothing was set aside",
      script.said(/quarantined|new directory id/).length,
      0,
    );
  },
);

async function dieAfter(script: Script, crash: number): Promise<void> {
  script.start(A);
  const last = script.world.eventsCount + crash * EVENTS_APART;
  await script.until(`moment ${crash}`, () => script.world.eventsCount >= last);
  if (crash % 2 === 0) script.kill(A);
  else script.losePower(A);
  await script.wait(400);
}
