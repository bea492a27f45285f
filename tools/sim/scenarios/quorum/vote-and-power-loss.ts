/** Databend #1051: a node votes twice if a power loss erases its first vote. */
import { NONE } from "../../../../src/core/model/ids.ts";
import type { RaftStreamMessage } from "../../../../src/core/raft/messages.ts";
import { scenario } from "../script/script.ts";

export const voteAndPowerLoss = scenario(
  "vote-and-power-loss",
  "voters lose power as their votes leave, again and again: no vote is forgotten, no identity lost",
  { brokers: 5, replicas: [4, 5], minIsr: 1 },
  async (script) => {
    for (let round = 1; round <= 6; round++) {
      await script.until("there is a controller", () => script.controller !== NONE);
      const leader = script.controller;
      script.kill(leader);
      const { from, to } = await script.untilSent("a vote is given", ({ channel, message }) => {
        const sent = message as RaftStreamMessage;
        return channel === "raft" && sent.type === "vote-response" && sent.granted && !sent.preVote;
      });
      const ids = [from.node.name, to].map((name) => Number(name.slice("broker-".length)));
      script.losePower(...ids);
      await script.wait(300);
      script.start(leader, ...ids);
      await script.untilAtRest();
    }
    script.expectEqual("all are who they were", script.said(/new directory id/).length, 0);
  },
);
