/** KIP-996: a voter that could not receive must not depose a healthy leader when it returns. */
import { scenario } from "../script/script.ts";

export const oneWayVoter = scenario(
  "one-way-voter",
  "a voter hears nobody for two minutes, asks for votes all the time, and comes back: the leader stays",
  { brokers: 5, replicas: [4, 5], minIsr: 1 },
  async (script) => {
    const before = [script.image.term, script.controller];
    const others = [1, 2, 3, 4, 5].filter((id) => id !== 3);
    script.mute(others, [3]);
    await script.wait(120_000);
    script.unmute(others, [3]);
    await script.until("it is back", () => script.image.brokers.get(3)?.fenced === false, 30_000);
    await script.wait(5_000);
    script.expectEqual("term and leader", [script.image.term, script.controller], before);
  },
);
