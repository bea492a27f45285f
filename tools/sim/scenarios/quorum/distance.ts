/** Healthy brokers that are far apart, or joined by a thin link. */
import { NONE } from "../../../../src/core/model/ids.ts";
import { LIMITS } from "../../../../src/core/model/limits.ts";
import { distanceOf } from "../../../../src/simulation/world/network/sim-links.ts";
import type { Scenario } from "../scenario.ts";
import { type Script, scenario, TOPIC } from "../script/script.ts";

const ALL = [1, 2, 3];
const TOLERANT = { "broker.slow.threshold.ms": "0" };

const resets = scenario(
  "distant-broker-survives-a-reset",
  "all connections of one broker are reset, at 20 to 300 ms: it is not fenced, but a killed one is",
  { properties: TOLERANT, overrides: { sessionReconnectMs: 150 } },
  async (script) => {
    const { cluster } = script;
    for (const roundTripMs of [20, 70, 150, 300]) {
      script.setQuality(ALL, ALL, distanceOf(roundTripMs));
      for (const id of ALL) {
        await script.wait(5_000);
        for (const other of ALL.filter((other) => other !== id)) {
          cluster.network.resetConnections(cluster.nodeOf(id), cluster.nodeOf(other));
        }
      }
      await script.wait(5_000);
      script.expectEqual(`the fenced brokers at ${roundTripMs} ms`, script.fenced, []);
    }
    script.setQuality(ALL, ALL, distanceOf(20));
    await script.wait(1_000);
    script.kill(ALL.find((id) => id !== script.controller) ?? 3);
    await script.until("the killed broker is fenced", () => script.fenced.length > 0, 300);
  },
);

/** Writes about twice a second, until `isDone` or for `maxMs`. */
async function write(script: Script, maxMs: number, isDone = () => false): Promise<void> {
  const { clients, world } = script;
  const producer = clients.producer();
  for (const endMs = world.nowMs + maxMs; world.nowMs < endMs && !isDone();) {
    await script.deliver(clients.prepare(`at ${world.nowMs}`, { producer }));
    await script.wait(400);
  }
}

const returns = scenario(
  "distant-broker-is-taken-back",
  "a broker is tolerated at 45 ms, or at 70 ms beside one at 20 ms: after a congestion it is tolerated again",
  {},
  async (script) => {
    for (const [nearMs, farMs] of [
      [2, 45],
      [20, 70],
    ] as const) {
      script.setQuality([1], [2], distanceOf(nearMs));
      script.setQuality([3], ALL, distanceOf(200));
      await write(script, 40_000, () => script.isr === "1,2");
      script.expectEqual("the ISR during the congestion", script.isr, "1,2");
      script.setQuality([3], ALL, distanceOf(farMs, 0.3));
      await write(script, 55_000, () => script.isr === "1,2,3");
      script.expectEqual(`the ISR at ${farMs} ms`, script.isr, "1,2,3");
    }
  },
);

const joins = scenario(
  "distant-follower-joins-under-load",
  "a follower at 300 ms is always a round trip behind the steady writes, and still joins the ISR",
  { properties: TOLERANT },
  async (script) => {
    script.setQuality([3], ALL, distanceOf(300));
    script.kill(3);
    await script.untilIsr(1, 2);
    script.start(3);
    const producer = script.clients.producer();
    for (let count = 0; count < 300 && script.isr !== "1,2,3"; count++) {
      await script.deliver(script.clients.prepare(`m${count}`, { producer }));
      await script.wait(40);
    }
    script.expectEqual("the ISR", script.isr, "1,2,3");
  },
);

const METADATA_BYTES = 1_200_000;

/** Grows the metadata by about `METADATA_BYTES`, with settings of 30 kB each. */
async function addMetadata(script: Script): Promise<void> {
  const configs = { "leader.replication.throttled.replicas": "0:1,".repeat(7_500).slice(0, -1) };
  for (let index = 0; index < METADATA_BYTES / 30_000; index++) {
    const shape = { partitionsCount: NONE, replicationFactor: NONE, assignment: [[1]] };
    const topics = [{ name: `large-${index}`, configs, ...shape }];
    const created = script.clients.call(1, "create a topic", (api) =>
      api.controller("create-topics", { topics, validateOnly: false }, 5_000),
    );
    await script.until("the topic is created", () => created.settled);
    script.expectEqual("the error", created.error ?? created.value?.topics[0]?.error, null);
  }
}

/** Broker 3 returns with an empty disk, behind a link that needs 15 s for the metadata. */
async function catchUp(script: Script): Promise<void> {
  script.kill(3);
  await script.untilIsr(1, 2);
  await addMetadata(script);
  script.wipe(3);
  script.setQuality([3], ALL, { ...distanceOf(70), bytesPerSecond: METADATA_BYTES / 15 });
  script.start(3);
  let endedCount = 0;
  script.cluster.network.onStreamEnd.push(({ channel, incarnation }) => {
    if (channel === "raft" && incarnation.node.name === script.cluster.nodeOf(1)) endedCount++;
  });
  const { index } = script.image;
  await script.until(
    "it has the metadata",
    () => (script.broker(3).image?.index ?? 0) >= index,
    22_000,
  );
  script.expectEqual("the leader's reopened streams", endedCount, 0);
}

const THIN_LINKS = [
  scenario(
    "metadata-log-crosses-a-thin-link",
    "each append takes longer than an election timeout: none is sent twice",
    { properties: TOLERANT },
    catchUp,
  ),
  scenario(
    "snapshot-crosses-a-thin-link",
    "each chunk of a snapshot takes longer than an election timeout: none is sent twice",
    { properties: TOLERANT, snapshotBytes: METADATA_BYTES },
    async (script) => {
      // A snapshot is sent only to a node that is further behind than the trailing entries.
      for (let count = 0; count < LIMITS.raftTrailingEntriesCount; count++) {
        const operations = [
          { key: "retention.ms", operation: "set", value: String(1e9 + count) },
        ] as const;
        const resources = [{ resource: "topic", name: TOPIC, operations }] as const;
        const altered = script.clients.call(1, "add an entry", (api) =>
          api.controller("alter-configs", { resources, validateOnly: false }, 5_000),
        );
        await script.until("the entry is committed", () => altered.settled);
        script.expectEqual("the error", altered.value?.resources[0]?.error, null);
      }
      await catchUp(script);
    },
  ),
];

export const DISTANCE: readonly Scenario[] = [resets, returns, joins, ...THIN_LINKS];
