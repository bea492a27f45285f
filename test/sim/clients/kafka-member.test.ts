import { expect, test } from "vitest";
import { Admin } from "../../../src/client/index.ts";
import { bootstrapServers } from "../../../src/simulation/cluster/broker-settings.ts";
import { HistoryWriter } from "../../../tools/history/format.ts";
import { type ClientInstance, ClientMachine } from "../../../tools/sim/clients/client-process.ts";
import { KafkaMember } from "../../../tools/sim/clients/kafka/kafka-member.ts";
import { kafkaServers } from "../../../tools/sim/cluster/cluster-config.ts";
import { Script, TOPIC } from "../../../tools/sim/scenarios/script/script.ts";
import { GROUP_OVERRIDES } from "../../../tools/sim/scenarios/script/scripted-members.ts";

test("a group's leader assigns new partitions, also after a restart as a static member", async () => {
  const shape = { kafkaListener: true, overrides: GROUP_OVERRIDES };
  const { failure } = await Script.play(shape, async (script) => {
    const { cluster, world } = script;
    const history = new HistoryWriter({ nowMs: () => world.nowMs });
    const start = (
      name: string,
      live: (instance: ClientInstance) => Promise<void>,
    ): ClientMachine => {
      const prng = world.prng.fork(name);
      const machine = new ClientMachine({
        world,
        network: cluster.network,
        history,
        prng,
        name,
        live,
      });
      machine.start();
      return machine;
    };
    let assignedCount = 0;
    const machine = start("member", async ({ connect, environment }) => {
      const member = new KafkaMember({
        bootstrapServers: kafkaServers(cluster.shape),
        connect,
        environment,
        clientId: "member",
        requestTimeoutMs: 3_000,
        readsCommitted: false,
        groupId: "group",
        groupInstanceId: "static",
        strategy: "range",
        sessionTimeoutMs: 30_000,
        heartbeatIntervalMs: 200,
        maxPollIntervalMs: 60_000,
        autoCommitMs: 0,
        autoOffsetReset: "earliest",
        version: 12,
        maxBytes: 1_024,
      });
      await member.subscribe({
        topics: [TOPIC],
        onAssigned: ({ length }) => {
          assignedCount = length;
        },
      });
      for await (const _ of member.batches());
    });
    const growTo = async (partitions: number): Promise<void> => {
      start(`admin-${partitions}`, async ({ environment }) => {
        const admin = new Admin({ bootstrapServers: bootstrapServers(cluster.shape), environment });
        await admin.createPartitions({ topic: TOPIC, partitions });
      }).end();
      await script.until(
        `${partitions} partitions are assigned`,
        () => assignedCount === partitions,
      );
    };
    await script.until("the member has joined", () => assignedCount === 1);
    await growTo(2);
    machine.crash();
    await growTo(3);
  });
  expect(failure).toBeUndefined();
});
