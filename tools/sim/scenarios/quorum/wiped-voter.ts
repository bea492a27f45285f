/** A wiped voter must rejoin the quorum. In-sync replicas alone do not show that it has. */
import { scenario } from "../script/script.ts";

export const wipedVoter = scenario(
  "wiped-voter",
  "a voter comes back with an empty disk; once all replicas are in sync any other broker may die",
  {},
  async (script) => {
    await script.produce("m1", "m2");
    for (const [wiped, dies] of [
      [3, 1],
      [1, 2],
    ] as const) {
      script.kill(wiped);
      script.wipe(wiped);
      await script.until("it is missed", () => !script.partition.isr.includes(wiped));
      script.start(wiped);
      await script.untilAtRest();
      script.kill(dies);
      await script.until("the others take over", () => ![dies, -1].includes(script.leader));
      await script.until("and take it out", () => !script.partition.isr.includes(dies));
      await script.produce(`without ${dies}`);
      script.start(dies);
      await script.untilAtRest();
    }
  },
);
