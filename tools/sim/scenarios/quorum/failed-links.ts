/** Links that stay broken, and pauses that a raised session timeout allows. */
import { NONE } from "../../../../src/core/model/ids.ts";
import { Canaries } from "../../clients/programs/canaries.ts";
import { beginLasting } from "../../faults/lasting-faults.ts";
import { scenario } from "../script/script.ts";

const TRANSFER = /^Transferring leadership/;

const unreachableController = scenario(
  "unreachable-controller",
  "no broker can connect to the controller, whose own connections keep it the Raft leader: it hands over once",
  { replicas: [2, 3] },
  async (script) => {
    script.expectEqual("broker 1 is the controller", script.controller, 1);
    await script.produce("m1");
    const links = [2, 3].map((from) => [from, 1] as const);
    beginLasting(script.cluster, { kind: "link", links, what: "connections", how: "refused" });
    await script.wait(1_000);
    await script.until("the partition has a leader again", () => script.leader !== NONE, 8_000);
    await script.deliver(script.clients.prepare("m2"), 8_000);
    await script.wait(10_000);
    script.expectEqual("transfers", script.said(TRANSFER).length, 1);
  },
);

const unreachableSuccessor = scenario(
  "unreachable-successor",
  "the controller freezes, and the leader cannot connect to the next one: it keeps its partition",
  { replicas: [3, 1, 2] },
  async (script) => {
    const { cluster } = script;
    script.expectEqual("broker 1 is the controller", script.controller, 1);
    beginLasting(cluster, { kind: "link", links: [[3, 2]], what: "connections", how: "refused" });
    await script.wait(1_000);
    // Broker 3 misses an entry of the metadata log, so only broker 2 can win the election.
    script.cut([1], [3]);
    const { index } = script.image;
    const topic = {
      name: "other",
      partitionsCount: 1,
      replicationFactor: 1,
      assignment: [],
      configs: {},
    };
    script.clients.call(1, "create a topic", (api) =>
      api.controller("create-topics", { topics: [topic], validateOnly: false }, 1_000),
    );
    await script.until("the entry is committed", () => script.image.index > index, 200);
    script.pause(1);
    await script.until("broker 2 hands over", () => script.said(TRANSFER).length > 0);
    await script.deliver(script.clients.prepare("m1"), 3_000);
    script.expectEqual("the leader and the ISR", [script.leader, script.isr], [3, "3,2"]);
  },
);

const raisedSessionTimeout = scenario(
  "raised-session-timeout",
  "with a session timeout of 20 s, a leader pauses for 17 s and keeps its partition, but a killed one is replaced at once",
  { properties: { "broker.session.timeout.ms": "20000" } },
  async (script) => {
    await script.produce("m1");
    const { leaderEpoch } = script.partition;
    script.expectEqual("the leader is the controller at first", script.controller, script.leader);
    for (const value of ["m2", "m3"]) {
      script.pause(1);
      const asked = script.clients.call(2, "describe the quorum", (api) => api.describeQuorum());
      await script.wait(4_000);
      script.expect("a running controller answers", asked.value !== undefined);
      await script.wait(13_000);
      script.resume(1);
      await script.produce(value);
      await script.wait(45_000);
    }
    script.expectEqual("the leader epoch", script.partition.leaderEpoch, leaderEpoch);
    script.expectEqual("transfers", script.said(TRANSFER).length, 0);
    script.kill(1);
    await script.untilLeader(2, 1_000);
  },
);

const transactionsLeaveIsolatedBroker = scenario(
  "transactions-leave-isolated-broker",
  "a leader that only clients can reach cannot verify transactions: their producers find its successor",
  {
    properties: {
      "offsets.topic.num.partitions": "1",
      "transaction.state.log.num.partitions": "3",
    },
  },
  async (script) => {
    const { cluster } = script;
    const canaries = new Canaries(cluster);
    await canaries.expectProgress("before the fault", { withinMs: 10_000, forMs: 2_000 });
    const links = [1, 3].map((to) => [2, to] as const);
    beginLasting(cluster, { kind: "link", links, what: "packets", how: "refused" });
    await canaries.expectProgress("without broker 2", { withinMs: 10_000, forMs: 4_000 });
    await script.until("the canaries end", canaries.stop());
  },
);

export const FAILED_LINKS = [
  unreachableController,
  unreachableSuccessor,
  raisedSessionTimeout,
  transactionsLeaveIsolatedBroker,
];
