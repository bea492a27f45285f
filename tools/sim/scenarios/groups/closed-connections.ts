/** The SDK's members leave their group soon after their connection closes, unless they reconnect. */
import { Admin, Consumer, type ConsumerOptions } from "../../../../src/client/index.ts";
import { processOn } from "../../backups/restored-cluster.ts";
import type { Scenario } from "../scenario.ts";
import { type Script, scenario, TOPIC } from "../script/script.ts";
import { settle } from "../script/scripted-transactions.ts";

const SHAPE = { properties: { "group.initial.rebalance.delay.ms": "0" } };

async function join(script: Script, name: string, more: Partial<ConsumerOptions> = {}) {
  const { node, options } = processOn(script.cluster, name);
  const consumer = new Consumer({ ...options, groupId: "g", ...more });
  const events: string[] = [];
  consumer.on("rebalance", ({ type }) => events.push(type));
  await settle(script, `${name} has joined`, consumer.subscribe({ topics: [TOPIC] }));
  void consumer.run({
    eachMessage: () => undefined,
    onError: ({ error }) => Promise.reject(error),
  });
  const links = [...script.cluster.brokers.values()].flatMap(({ node: broker }) => [
    [name, broker.name] as const,
    [broker.name, name] as const,
  ]);
  const memberId = consumer.groupMetadata()?.memberId ?? "";
  return { node, options, memberId, events, links, owns: () => consumer.assignment().length > 0 };
}

/** Returns the member that has the topic's only partition, and then the other. */
async function pair(script: Script, more: (name: string) => Partial<ConsumerOptions>) {
  const one = await join(script, "one", more("one"));
  const two = await join(script, "two", more("two"));
  await script.wait(6_000);
  for (const { events } of [one, two]) events.length = 0;
  return one.owns() ? ([one, two] as const) : ([two, one] as const);
}

function death(groupProtocol: "classic" | "consumer"): Scenario {
  return scenario(
    `dead-${groupProtocol}-member`,
    "a consumer's process dies; another member has its partition within seconds",
    SHAPE,
    async (script) => {
      const [owner, other] = await pair(script, () => ({ groupProtocol }));
      owner.node.crash();
      await script.until("the other member has the partition", other.owns, 7_000);
    },
  );
}

function crashLoop(groupProtocol: "classic" | "consumer"): Scenario {
  return scenario(
    `${groupProtocol}-member-in-a-crash-loop`,
    "a process dies again soon after each start; the first death still costs only seconds",
    SHAPE,
    async (script) => {
      const [owner, other] = await pair(script, () => ({ groupProtocol }));
      owner.node.crash();
      for (const name of ["second", "third"]) {
        const { node, options } = processOn(script.cluster, name);
        const consumer = new Consumer({ ...options, groupId: "g", groupProtocol });
        void consumer.subscribe({ topics: [TOPIC] });
        await script.wait(3_000);
        node.crash();
      }
      const describing = new Admin(other.options).describeGroups(["g"]);
      const [group] = await settle(script, "the group is described", describing);
      const memberIds = group?.members.map((member) => member.memberId) ?? [];
      script.expect("the healthy member is there", memberIds.includes(other.memberId));
      script.expect("the first is gone", !memberIds.includes(owner.memberId));
    },
  );
}

function patience(name: string, more: (name: string) => Partial<ConsumerOptions>): Scenario {
  return scenario(
    `dead-member-${name}`,
    "a consumer that has asked for its whole session dies; the group waits for it",
    SHAPE,
    async (script) => {
      const [owner, other] = await pair(script, more);
      owner.node.crash();
      await script.wait(15_000);
      script.expectEqual("rebalances", other.events, []);
    },
  );
}

const restart = scenario(
  "restarted-member",
  "a group's only consumer dies and starts again; it does not wait for the old session",
  SHAPE,
  async (script) => {
    (await join(script, "before")).node.crash();
    await script.wait(1_000);
    const startMs = script.world.nowMs;
    const after = await join(script, "after");
    script.expect("it has the partition", after.owns() && script.world.nowMs - startMs < 7_000);
  },
);

const proxy = scenario(
  "members-behind-a-proxy",
  "connections are reset, one member's or all in turn, and brokers restart; the group does not rebalance",
  SHAPE,
  async (script) => {
    const [owner, other] = await pair(script, () => ({}));
    const { network } = script.cluster;
    for (const [members, downMs] of [
      [[owner], 2_000],
      [[owner, other], 15_000],
    ] as const) {
      const heals: (() => void)[] = [];
      for (const { links } of members) {
        heals.push(network.cut(links, "reset"));
        await script.wait(200);
      }
      await script.wait(downMs);
      for (const heal of heals) heal();
      await script.wait(8_000);
      script.expectEqual(`after ${downMs} ms`, [owner.events, other.events], [[], []]);
    }
    for (const id of script.replicas) {
      await script.stop(id);
      script.start(id);
      await script.wait(7_000);
    }
    script.expectEqual("after the restarts", [owner.events, other.events], [[], []]);
  },
);

const mixed = scenario(
  "mixed-members-behind-a-proxy",
  "a proxy closes a default member's connection and then that of one with a timeout; neither is removed",
  SHAPE,
  async (script) => {
    const members = [
      await join(script, "one"),
      await join(script, "two", { sessionTimeoutMs: 45_000 }),
    ];
    await script.wait(6_000);
    const heals: (() => void)[] = [];
    for (const { events, links } of members) {
      events.length = 0;
      heals.push(script.cluster.network.cut(links, "reset"));
      await script.wait(200);
    }
    await script.wait(10_000);
    for (const heal of heals) heal();
    await script.wait(8_000);
    script.expectEqual(
      "rebalances",
      members.flatMap(({ events }) => events),
      [],
    );
  },
);

export const CLOSED_CONNECTION_SCENARIOS: readonly Scenario[] = [
  death("classic"),
  death("consumer"),
  crashLoop("classic"),
  crashLoop("consumer"),
  patience("static", (groupInstanceId) => ({ groupInstanceId })),
  patience("with-timeout", () => ({ sessionTimeoutMs: 45_000 })),
  restart,
  proxy,
  mixed,
];
