/** Changes the voters of real processes with the command and with Kafka's requests. */
import { rmSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { Admin } from "../../src/client/index.ts";
import { ZERO_UUID } from "../../src/core/kafka-wire/reader.ts";
import { freePorts } from "../../src/main/local-cluster.ts";
import { startCluster } from "../../src/testing/index.ts";
import { loadBuild, REPOSITORY } from "../release/builds.ts";
import { withKafka } from "../release/data/groups.ts";
import { MixedCluster } from "../release/mixed-cluster.ts";
import { ottla } from "../support/cli.ts";

test("one voter becomes three, and then leaves, with no change of the properties", async () => {
  await using cluster = await startCluster({ brokers: 4, voters: 1 });
  const { bootstrapServers, kafkaBootstrapServers } = cluster;
  const run = (line: string) => ottla([...line.split(" "), "-b", bootstrapServers.join()]);
  await using admin = new Admin({ bootstrapServers });
  const quorum = async () => (await admin.describeCluster()).quorum;

  expect(await run("cluster voters 3,1,2")).toMatchObject({
    code: 0,
    stdout: "Voters: 1 -> 1,2,3\n",
    stderr: expect.stringMatching(/node 1 names no other voter.*Add --execute/s),
  });
  expect(await run("cluster voters 1,9 --execute")).toMatchObject({
    code: 3,
    stderr: expect.stringContaining("node 9 is not registered"),
  });
  expect(await run("cluster voters 1,x")).toMatchObject({ code: 2 });
  expect((await run("cluster voters 1,2,3 --execute")).stderr).toContain("--confirm");
  expect((await run("cluster voters 1,2,3 --execute --confirm")).stdout).toContain("are now 1,2,3");

  expect((await run("cluster describe")).stdout).toContain("Node 1 lists only itself");

  const { observers, voters } = (await quorum())!;
  await withKafka(kafkaBootstrapServers, async (client) => {
    const add = async (voterId: number, voterDirectoryId: string, clusterId = null) => {
      const request = { clusterId, timeoutMs: 30_000, voterId, voterDirectoryId, listeners: [] };
      return (await client.ask("AddRaftVoter", 1, request)).errorCode;
    };
    const remove = async (voterId: number, voterDirectoryId: string) => {
      const request = { clusterId: null, voterId, voterDirectoryId };
      return (await client.ask("RemoveRaftVoter", 0, request)).errorCode;
    };
    const [first, fourth] = [voters[0]!.directoryId, observers[0]!.directoryId];
    expect([await add(2, ZERO_UUID), await add(4, first), await add(4, fourth, "other")]).toEqual([
      126, 42, 104,
    ]);
    expect([await remove(4, fourth), await remove(1, fourth)]).toEqual([127, 127]);
    expect([await add(4, fourth), await remove(1, first)]).toEqual([0, 0]);
  });
  expect((await quorum())?.voters.map(({ id }) => id)).toEqual([2, 3, 4]);

  for (const id of [1, 2, 3, 4]) await cluster.killBroker(id);
  await Promise.all([2, 3].map((id) => cluster.startBroker(id)));
  await expect.poll(async () => (await quorum())?.missingVoterIds).toEqual([4]);
  await cluster.killBroker(3);
  await expect
    .poll(() => run("cluster describe"))
    .toMatchObject({
      code: 0,
      stdout: expect.stringMatching(/There is no active controller.*voters 2, 3, 4/),
    });
  // The broker or the command says it, whichever reaches the timeout first.
  expect(await run("cluster can-stop --id 2 --timeout-ms 1000")).toMatchObject({
    code: 4,
    stderr: expect.stringMatching(/no active controller.*NO_QUORUM/),
  });

  await cluster.killBroker(2);
  rmSync(join(cluster.directory, "broker-2/data"), { recursive: true });
  cluster.startBroker(2).catch(() => undefined);
  await expect
    .poll(async () => (await run("cluster describe --timeout-ms 2000")).stderr)
    .toContain("there is probably no controller");
});

test("the founder of a grown cluster returns empty, and joins it", async () => {
  const build = await loadBuild(REPOSITORY);
  await using cluster = await MixedCluster.create(1, {}, { observersCount: 2 });
  await Promise.all([1, 2, 3].map((id) => cluster.start(id, build)));
  await using admin = new Admin({ bootstrapServers: cluster.bootstrapServers });
  await admin.changeVoters([1, 2, 3], { confirm: true });
  await expect.poll(async () => (await admin.describeCluster()).quorum?.voters).toHaveLength(3);
  const { clusterId } = await admin.describeCluster();
  await cluster.kill(1);
  rmSync(cluster.dataOf(1), { recursive: true });
  await cluster.start(1, build);
  expect((await admin.describeCluster()).clusterId).toBe(clusterId);
});

test("a broker finds a stored voter whose listener has another name than its own", async () => {
  const build = await loadBuild(REPOSITORY);
  await using cluster = await MixedCluster.create(1, {}, { observersCount: 2 });
  const [port] = await freePorts(1);
  const controller = {
    "process.roles": "controller",
    "controller.listener.names": "CONTROLLER",
    "inter.broker.listener.name": "CONTROLLER",
    listeners: `CONTROLLER://127.0.0.1:${port},${cluster.httpUrlOf(3).toUpperCase()}`,
  };
  await Promise.all([1, 2, 3].map((id) => cluster.start(id, build, id === 3 ? controller : {})));
  await using admin = new Admin({ bootstrapServers: cluster.bootstrapServers });
  await admin.changeVoters([3], { confirm: true });
  await expect
    .poll(async () => (await admin.describeCluster()).quorum?.voters.map(({ id }) => id))
    .toEqual([3]);
  await Promise.all([1, 2].map((id) => cluster.kill(id)));
  await cluster.start(1, build);
  expect((await admin.describeCluster()).controllerId).toBe(3);
});

test("stored voters that all move to other addresses find each other by their edited lists", async () => {
  const build = await loadBuild(REPOSITORY);
  await using cluster = await MixedCluster.create(1, {}, { observersCount: 1 });
  await Promise.all([1, 2].map((id) => cluster.start(id, build)));
  await using admin = new Admin({ bootstrapServers: cluster.bootstrapServers });
  await admin.changeVoters([1, 2], { confirm: true });
  await expect.poll(async () => (await admin.describeCluster()).quorum?.voters).toHaveLength(2);
  const { brokers } = await admin.describeCluster();
  await Promise.all([1, 2].map((id) => cluster.kill(id)));

  const ports = await freePorts(2);
  const voters = ports.map((port, at) => `${at + 1}@127.0.0.1:${port}`).join();
  await Promise.all(
    brokers.map(({ endpoints, id }) => {
      const listeners = endpoints.map(
        ({ host, name, port }) => `${name}://${host}:${name === "INTERNAL" ? ports[id - 1] : port}`,
      );
      const settings = { listeners: listeners.join(), "controller.quorum.voters": voters };
      return cluster.start(id, build, settings);
    }),
  );
  const moved = (await admin.describeCluster()).brokers.flatMap(({ endpoints }) => endpoints);
  expect(moved.filter(({ name }) => name === "INTERNAL").map(({ port }) => port)).toEqual(ports);
});
