/** KIP-853, and Ongaro's bug of 2015: a voter is replaced while leaders die at each step of it. */
import type { RaftStreamMessage } from "../../../../src/core/raft/messages.ts";
import type { SentMessage } from "../../../../src/simulation/world/network/network-events.ts";
import { type Script, scenario } from "../script/script.ts";

export const voterReplacement = scenario(
  "voter-replacement",
  "a voter with a new disk is taken in again, while the leader dies at each step, or is itself replaced",
  {},
  async (script) => {
    await script.produce("m1");
    await replace(script, 3, 1);
    await replace(script, 2, 2);
    const leader = script.controller;
    script.kill(leader);
    script.wipe(leader);
    await script.wait(1_000);
    script.start(leader);
    await script.untilAtRest();
    await script.produce("m2");
  },
);

/** The leader dies as it sends the voter set number `step` of the replacement. */
async function replace(script: Script, id: number, step: number): Promise<void> {
  script.kill(id);
  script.wipe(id);
  await script.until("it is missed", () => !script.partition.isr.includes(id));
  script.start(id);
  const leader = await untilVoterSet(script, step);
  script.kill(leader);
  await script.wait(500);
  script.start(leader);
  await script.untilAtRest();
}

/** Until a leader sends that many voter sets, counted from now. Returns the leader. */
export async function untilVoterSet(script: Script, step: number): Promise<number> {
  const seen = new Set<number>();
  const { from } = await script.untilSent(`voter set ${step} is sent`, (sent) => {
    for (const index of voterSetsOf(sent)) seen.add(index);
    return seen.size >= step;
  });
  return script.cluster.brokerIdOf(from.node.name);
}

function voterSetsOf({ channel, message }: SentMessage): readonly number[] {
  const sent = message as RaftStreamMessage;
  if (channel !== "raft" || sent.type !== "append-request") return [];
  return sent.entries
    .filter(({ kind, index }) => kind === "config" && index > 1)
    .map((e) => e.index);
}
