/** Cloudflare, November 2020: a link between two of the voters fails, and leaders alternate for hours. */
import { scenario } from "../script/script.ts";

export const partialPartition = scenario(
  "partial-partition",
  "five voters form a ring, so two do not hear the leader: it stays; then it is deaf: another one leads at once",
  { brokers: 5, voters: 5, replicas: [2, 3], minIsr: 1 },
  async (script) => {
    const before = [script.image.term, script.controller];
    const [leader, others] = [1, [2, 3, 4, 5]];
    script.expectEqual("broker 1 is the controller", script.controller, leader);
    // No voter is connected to more nodes than the leader, which would make it hand over.
    script.cut([leader, 2], [4]);
    script.cut([leader, 3], [5]);
    script.cut([2], [3]);
    await script.wait(20_000);
    script.cluster.network.healAll();
    await script.wait(5_000);
    script.expectEqual("term and leader", [script.image.term, script.controller], before);
    // It speaks and hears no answer: its heartbeats must not keep others from leading for ever.
    script.mute(others, [leader]);
    const isLed = (): boolean =>
      others.includes(script.broker(2).running?.api.controllerId() ?? -1);
    await script.wait(1_900);
    const resigned = script.said(/no longer the active controller/).map(({ node }) => node);
    script.expectEqual("it gives up by itself", resigned, [script.cluster.nodeOf(leader)]);
    await script.until("another one leads", isLed, 5_000);
    await script.wait(3_000);
    const changed = [script.image.term, script.controller];
    script.unmute(others, [leader]);
    await script.wait(10_000);
    script.expectEqual(
      "and stays",
      [script.image.term, script.broker(2).running?.api.controllerId()],
      [changed[0], script.broker(3).running?.api.controllerId()],
    );
  },
);
