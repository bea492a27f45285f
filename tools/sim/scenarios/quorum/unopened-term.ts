/** Redpanda #5090; Raft, section 8: what a new leader finds in its log may not be committed yet. */
import type { ControllerDown } from "../../../../src/core/metadata/session-messages.ts";
import type { RaftStreamMessage } from "../../../../src/core/raft/messages.ts";
import type { SentMessage } from "../../../../src/simulation/world/network/network-events.ts";
import { scenario } from "../script/script.ts";

const REQUESTER = 4;

export const unopenedTerm = scenario(
  "unopened-term",
  "a new controller whose first entry is not committed decides and answers nothing",
  { brokers: 5, replicas: [4, 5], minIsr: 1 },
  async (script) => {
    const active: string[] = [];
    script.cluster.network.onSend.push(({ channel, from, message }) => {
      const down = message as ControllerDown;
      if (channel === "controller" && down.type === "status" && down.active) {
        active.push(from.node.name);
      }
    });
    script.kill(script.controller);
    active.length = 0;
    const { from, to } = await script.untilSent("there is a new leader", isNoOp);
    const leader = Number(from.node.name.slice("broker-".length));
    const other = [1, 2, 3].filter((id) => id !== leader && id !== 1);
    script.expect("one other voter is left", other.length === 1, to);
    script.mute(other, [leader]);
    const asked = script.clients.call(REQUESTER, "init producer id", (api) => api.initProducerId());
    const described = script.clients.call(REQUESTER, "describe quorum", (api) =>
      api.describeQuorum(),
    );
    await script.wait(900);
    script.expectEqual("nobody says that it is the active controller", active, []);
    script.expect("nobody answers", !described.settled);
    script.unmute(other, [leader]);
    await script.until("both are answered", () => asked.settled && described.settled);
    script.expectEqual(
      "and not with an error",
      [asked.error, described.error],
      [undefined, undefined],
    );
  },
);

function isNoOp({ channel, message }: SentMessage): boolean {
  const sent = message as RaftStreamMessage;
  if (channel !== "raft" || sent.type !== "append-request") return false;
  return sent.entries.some(({ kind }) => kind === "no-op");
}
