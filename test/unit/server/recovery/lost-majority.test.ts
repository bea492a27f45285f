import { describe, expect, test } from "vitest";
import { formatRecovery, recoveryReport } from "../../../../src/cli/cluster/print-recovery.ts";
import { checkImage } from "../../../../src/core/metadata/invariants.ts";
import { loseBatchesFrom } from "../../../../tools/sim/observers/logs/stored-runs.ts";
import { LostMajority, METADATA_LOG, VOTERS } from "../../../support/lost-majority.ts";

const SERVERS = { "controller.quorum.bootstrap.servers": "node-1:9392,node-2:9392,node-3:9392" };

/** Broker 1 misses five records of `orders` and the topic `late`. Then all brokers are down. */
async function withStaleSurvivor(): Promise<LostMajority> {
  const cluster = await LostMajority.withOrders();
  cluster.crash(1);
  await cluster.until(() => cluster.state(2, "orders")?.isr.length === 2);
  await cluster.create(2, "late", [2, 3]);
  for (const topic of ["orders", "late"]) await cluster.produce(2, topic, 5);
  cluster.crash(2, 3);
  return cluster;
}

describe("a recovered survivor", () => {
  test.each([
    ["the controller", true, VOTERS],
    ["a follower", false, VOTERS],
    ["a node with bootstrap servers", false, SERVERS],
  ])("that was %s serves alone, and empty brokers restore replication", async (_, led, quorum) => {
    const cluster = await LostMajority.withOrders([1, 2, 3], quorum);
    const controller = cluster.broker(1).controllerId();
    const survivor = led ? controller : (controller % 3) + 1;
    const lost = [1, 2, 3].filter((id) => id !== survivor);
    cluster.crash(1, 2, 3);
    cluster.wipe(...lost);
    const plan = await cluster.recover(survivor);
    expect(plan).toMatchObject({ lost, partitions: [{ outcome: "in-sync" }] });
    expect(checkImage(plan.image)).toEqual([]);
    expect((await cluster.plan(survivor)).isDone).toBe(true);

    await cluster.run([survivor]);
    await cluster.autoCreate(survivor, "new");
    for (const topic of ["orders", "new"]) await cluster.produce(survivor, topic, 2);
    expect(await cluster.world.settle(cluster.broker(survivor).schemaLog.topic())).toBeUndefined();
    cluster.crash(survivor);
    // Without the survivor, the empty brokers must not found a cluster.
    for (const id of lost) await cluster.start(id);
    await cluster.world.runFor(5_000);
    for (const id of lost) expect(cluster.broker(id).image().clusterId).toBeUndefined();
    await cluster.run([survivor]);
    for (const topic of ["orders", "new"]) await cluster.whole(topic);
    expect(cluster.state(1, "orders")?.replicas).toEqual([1, 2, 3]);

    cluster.crash(survivor);
    const [other = 0] = lost;
    await cluster.until(() => cluster.state(other, "orders")?.isr.length === 2);
    expect(await cluster.readable(other, "orders")).toBe(12);
  });

  test("keeps the entries that it had not seen committed", async () => {
    const cluster = await LostMajority.withOrders();
    const controller = cluster.broker(1).controllerId();
    cluster.crash(...[1, 2, 3].filter((id) => id !== controller));
    void cluster
      .broker(controller)
      .topics(["pending"], true)
      .catch(() => undefined);
    await cluster.world.runFor(100);
    cluster.crash(controller);
    expect((await cluster.recover(controller)).before.uncommittedCount).toBeGreaterThan(0);
    await cluster.run([controller]);
    await cluster.produce(controller, "pending", 1);
    expect(await cluster.readable(controller, "orders")).toBe(10);
  });

  test("passes the producer ids and epochs that it never saw", async () => {
    const cluster = await LostMajority.withOrders();
    cluster.crash(1);
    await cluster.until(() => cluster.state(2, "orders")?.isr.length === 2);
    const { producerId } = await cluster.world.settle(cluster.broker(2).initProducerId());
    const leaderEpoch = cluster.state(2, "orders")?.leaderEpoch ?? Number.NaN;
    cluster.crash(2, 3);
    await cluster.recover(1);
    await cluster.run([1]);
    const next = await cluster.world.settle(cluster.broker(1).initProducerId());
    expect(next.producerId).toBeGreaterThan(producerId + 1_000);
    expect(cluster.state(1, "orders")?.leaderEpoch).toBeGreaterThan(leaderEpoch + 1_000);
  });

  test("leads where it was behind, and leaves what it lacks to the brokers that have it", async () => {
    const cluster = await LostMajority.withOrders([1, 2, 3, 4]);
    const topics = { shared: [2, 4, 1], behind: [2, 3, 1], gone: [2, 3] };
    for (const [name, replicas] of Object.entries(topics)) await cluster.create(1, name, replicas);
    cluster.machine(1).node.disk.arm("write-error", { path: "/data/journal", times: Infinity });
    cluster.machine(1).node.disk.arm("write-error", { path: "/data/logs", times: Infinity });
    for (const topic of Object.keys(topics)) await cluster.produce(1, topic, 3);
    cluster.crash(1, 2, 3, 4);
    cluster.machine(1).node.disk.disarm();

    const { image, partitions } = await cluster.recover(1);
    expect(checkImage(image)).toEqual([]);
    expect(Object.fromEntries(partitions.map(({ topic, outcome }) => [topic, outcome]))).toEqual({
      orders: "in-sync",
      shared: "elsewhere",
      behind: "behind",
      gone: "offline",
    });
    await cluster.run([1]);
    expect(await cluster.readable(1, "behind")).toBe(0);
    expect(cluster.state(1, "shared")?.leader).toBe(-1);
    await cluster.run([4]);
    expect(await cluster.readable(1, "shared")).toBe(3);
    expect(cluster.state(1, "gone")?.leader).toBe(-1);
    await cluster.run([3]);
    expect(await cluster.readable(1, "gone")).toBe(3);
  });

  test("that was down is told that an InSync partition can lack records", async () => {
    const plan = await (await withStaleSurvivor()).plan(1);
    expect(plan.partitions).toMatchObject([{ outcome: "in-sync" }]);
    expect(formatRecovery(recoveryReport({ plan }))).toContain("Records of 1 partition (InSync");
  });

  test("that left the ISR in its shutdown is not said to lack records", async () => {
    const cluster = await LostMajority.withOrders();
    const id = cluster.broker(1).controllerId();
    const stopped = cluster.broker(id).shutdown();
    cluster.crash(...[1, 2, 3].filter((other) => other !== id));
    await cluster.world.settle(stopped);
    cluster.crash(id);
    const report = recoveryReport({ plan: await cluster.plan(id), backup: undefined });
    expect(report.partitions).toMatchObject([{ outcome: "behind", logEndOffset: 10 }]);
    expect(formatRecovery(report)).toMatch(/MaybeBehind.*cannot tell whether/s);
  });

  test("leaves a damaged log's partition to a broker with an intact one", async () => {
    const cluster = await LostMajority.withOrders([1, 2, 3, 4]);
    await cluster.create(1, "shared", [1, 4, 3]);
    await cluster.create(1, "single", [1]);
    await cluster.configure(1, "shared", "unclean.leader.election.enable", "true");
    for (const topic of ["shared", "single"]) await cluster.produce(1, topic, 10);
    await cluster.world.settle(cluster.broker(1).shutdown());
    cluster.crash(1);
    await cluster.run([1]);
    for (const topic of ["orders", "shared"]) await cluster.whole(topic);
    cluster.crash(1, 2, 3, 4);
    const { disk } = cluster.machine(1).node;
    for (const name of disk.list("/data/logs")) {
      loseBatchesFrom(disk.store(`/data/logs/${name}/${"0".repeat(20)}`, false), 5);
    }

    const plan = await cluster.recover(1);
    expect(checkImage(plan.image)).toEqual([]);
    const report = recoveryReport({ plan, backup: undefined });
    expect(report.partitions.map(({ outcome }) => outcome)).toEqual([
      "offline",
      "elsewhere",
      "behind",
    ]);
    expect(formatRecovery(report)).toContain("- orders-0: the log ends at 5");
    await cluster.run([1]);
    await cluster.world.runFor(5_000);
    const leaders = report.partitions.map(({ topic }) => cluster.state(1, topic)?.leader);
    expect(leaders).toEqual([-1, -1, 1]);
    await cluster.run([2, 3, 4]);
    for (const topic of ["orders", "shared"]) {
      await cluster.whole(topic);
      expect(await cluster.readable(1, topic)).toBe(10);
    }
  });

  test("starts although its metadata log had lost its tail", async () => {
    const cluster = await LostMajority.withOrders();
    cluster.crash(1);
    await cluster.backUp(1, ["/data/raft"]);
    await cluster.run([1]);
    await cluster.produce(1, "orders", 2);
    cluster.crash(1, 2, 3);
    await cluster.restore(1, ["/data/raft"]);
    const { before, partitions } = await cluster.recover(1);
    expect(before.missingCount).toBeGreaterThan(0);
    expect(partitions[0]?.outcome).toBe("behind");
    await cluster.run([1]);
    expect(await cluster.readable(1, "orders")).toBe(12);
  });

  test.each(["write-error", "remove-error"] as const)(
    "starts after a recovery that a %s interrupted is repeated",
    async (fault) => {
      const cluster = await LostMajority.withOrders();
      cluster.crash(1, 2, 3);
      const { before } = await cluster.plan(1);
      const backup = `/data/raft-before-recovery-${before.image.index}`;
      const path = fault === "write-error" ? "/data/snapshots" : backup;
      cluster.machine(1).node.disk.arm(fault, { path });
      await expect(cluster.recover(1)).rejects.toMatchObject({ code: "KAFKA_STORAGE_ERROR" });
      cluster.machine(1).restart("power loss");
      const { isDone } = await cluster.plan(1);
      expect(isDone).toBe(fault === "remove-error");
      if (!isDone) await cluster.recover(1);
      await cluster.run([1]);
      expect(await cluster.readable(1, "orders")).toBe(10);
    },
  );

  test("can be recovered again", async () => {
    const cluster = await LostMajority.withOrders();
    cluster.crash(1, 2, 3);
    await cluster.recover(1);
    await cluster.run([1, 2]);
    await cluster.until(() => cluster.state(2, "orders")?.isr.length === 2);
    await cluster.produce(1, "orders", 1);
    cluster.crash(1, 2);
    await cluster.recover(2);
    await cluster.run([2]);
    await cluster.run([1, 3]);
    await cluster.whole("orders");
    expect(await cluster.readable(3, "orders")).toBe(11);
  });
});

describe("lost brokers that return with their disks", () => {
  test("join the survivor, and nobody deletes what the other side lacks", async () => {
    const cluster = await withStaleSurvivor();
    await cluster.recover(1);
    await cluster.run([1]);
    await cluster.create(1, "new", [1, 2, 3]);
    await cluster.produce(1, "orders", 2);
    // Without a recovery, this setting lets followers truncate committed records.
    await cluster.configure(1, "orders", "flush.messages", "1000");
    await cluster.run([2, 3]);
    await cluster.whole("new");
    expect(await cluster.readable(2, "orders")).toBe(12);
    expect(cluster.state(1, "orders")?.isr).toEqual([1]);
    expect(cluster.topicsOnDisk(2)).toEqual(["late", "new", "orders"]);
    cluster.crash(2);
    const { partitions, restoredTopics } = await cluster.plan(2);
    expect(partitions.find(({ topic }) => topic === "orders")?.stored?.logEndOffset).toBe(15);
    expect(restoredTopics).toEqual(["late"]);

    await cluster.run([2]);
    expect(cluster.topicsOnDisk(2)).toContain("late");
    await cluster.configure(1, "orders", "unclean.leader.election.enable", "true");
    cluster.crash(2, 3);
    await cluster.run([2, 3]);
    await cluster.whole("orders");
  });

  test("give up the quorum that they formed while the survivor was down", async () => {
    const cluster = await withStaleSurvivor();
    await cluster.recover(1);
    await cluster.run([2, 3]);
    await cluster.delete(2, "orders");
    await cluster.run([1]);
    await cluster.until(() => [2, 3].every((id) => cluster.machine(id).fatals.length > 0));
    expect(cluster.machine(2).fatals).toEqual([expect.stringContaining("was recovered")]);
    cluster.crash(2, 3);
    await cluster.run([2, 3]);
    await cluster.whole("orders");
    expect(await cluster.readable(3, "orders")).toBe(10);
    expect(cluster.topicsOnDisk(3)).toEqual(["late", "orders"]);
    expect(cluster.machine(1).fatals).toEqual([]);
  });

  test("stay apart if one was recovered too, until it gives up its metadata log", async () => {
    const cluster = await LostMajority.withOrders();
    cluster.crash(1, 2, 3);
    for (const id of [1, 2]) await cluster.recover(id);
    await cluster.run([1, 2]);
    await cluster.delete(2, "orders");
    await cluster.world.runFor(3_000);
    expect(cluster.logOf(1)).toContain("separate runs of ottla cluster recover");
    expect(await cluster.readable(1, "orders")).toBe(10);
    cluster.crash(2);
    for (const path of METADATA_LOG) cluster.machine(2).node.disk.remove(path);
    await cluster.run([2, 3]);
    await cluster.whole("orders");
  });
});

test("a recovered copy of a broker at another address leaves the cluster alone", async () => {
  const cluster = await LostMajority.withOrders();
  cluster.crash(1, 2, 3);
  await cluster.recover(3);
  await cluster.run([1, 2]);
  await cluster.run([3], {
    listeners: "INTERNAL://node-3:19392,PLAINTEXT://node-3:19092",
    "controller.quorum.voters": "1@node-1:9392,2@node-2:9392,3@node-3:19392",
  });
  await cluster.world.runFor(3_000);
  expect(cluster.voterIdsOf(1)).toEqual([1, 2, 3]);
  await cluster.create(1, "new", [1, 2]);
  await cluster.produce(1, "orders", 1);
});

describe("a recovery is refused", () => {
  test("while the other voters make a majority, or already run a recovered cluster", async () => {
    const cluster = await LostMajority.withOrders();
    cluster.crash(1, 2);
    expect((await cluster.plan(1)).objection?.message).toContain("the majority is not lost");
    cluster.crash(3);
    await cluster.recover(3);
    await cluster.run([3]);
    expect((await cluster.plan(1)).objection?.message).toContain("already been recovered");
  });

  test("on an observer and on an empty node, but not beside empty nodes", async () => {
    const cluster = await LostMajority.withOrders([1, 2, 3, 4]);
    cluster.crash(1, 2, 3, 4);
    cluster.wipe(2, 3);
    expect((await cluster.plan(4)).objection).toMatchObject({ code: "INVALID_CONFIG" });
    await expect(cluster.plan(2)).rejects.toThrow("holds no cluster metadata");
    for (const id of [2, 3]) await cluster.start(id);
    await expect(cluster.plan(1, [7])).rejects.toThrow("the other nodes are 2, 3, 4");
    await cluster.recover(1);
    await cluster.run([1]);
    await cluster.whole("orders");
  });
});

describe("metadata that is restored from an old copy", () => {
  test("deletes no newer replica, and a recovery serves it again", async () => {
    const cluster = await LostMajority.withOrders([1], {
      "controller.quorum.voters": "1@node-1:9392",
    });
    cluster.crash(1);
    await cluster.backUp(1, METADATA_LOG);
    await cluster.run([1]);
    await cluster.create(1, "late", [1]);
    for (const topic of ["orders", "late"]) await cluster.produce(1, topic, 4);
    cluster.crash(1);
    await cluster.restore(1, METADATA_LOG);
    for (const _ of ["first start", "second start"]) {
      await cluster.run([1]);
      await cluster.world.runFor(2_000);
      cluster.crash(1);
    }
    expect(cluster.logOf(1)).toContain("keeping a replica that the metadata does not know");
    expect((await cluster.recover(1)).restoredTopics).toEqual(["late"]);
    await cluster.run([1]);
    expect(await cluster.readable(1, "late")).toBe(4);
    expect(await cluster.readable(1, "orders")).toBe(14);
  });

  test("logs a kept topic once, and a recovery renames it if its name was reused", async () => {
    const cluster = await LostMajority.withOrders([1], {
      "controller.quorum.voters": "1@node-1:9392",
      "log.retention.check.interval.ms": "500",
    });
    cluster.crash(1);
    await cluster.backUp(1, METADATA_LOG);
    await cluster.run([1]);
    await cluster.create(1, "late", [1]);
    await cluster.produce(1, "late", 4);
    cluster.crash(1);
    await cluster.restore(1, METADATA_LOG);
    await cluster.run([1]);
    await cluster.create(1, "late", [1]);
    await cluster.produce(1, "late", 2);
    await cluster.world.runFor(2_000);
    cluster.crash(1);
    expect(String(cluster.logOf(1)).match(/keeping a replica/g)).toHaveLength(1);
    expect(await cluster.recover(1)).toMatchObject({
      restoredTopics: ["late-recovered-1"],
      unassigned: [],
    });
    await cluster.run([1]);
    expect(await cluster.readable(1, "late")).toBe(2);
    await cluster.produce(1, "late-recovered-1", 1);
    await cluster.delete(1, "late");
    cluster.crash(1);
    await cluster.run([1]);
    expect(await cluster.readable(1, "late-recovered-1")).toBe(5);
  });

  test("of one voter catches up, and then drops a topic that was deleted", async () => {
    const cluster = await LostMajority.withOrders();
    await cluster.create(1, "old", [1, 2, 3]);
    cluster.crash(3);
    await cluster.backUp(3, ["/data"]);
    await cluster.run([3]);
    await cluster.delete(1, "old");
    await cluster.produce(1, "orders", 4);
    cluster.crash(3);
    await cluster.restore(3, ["/data"]);
    await cluster.run([3]);
    await cluster.whole("orders");
    expect(cluster.topicsOnDisk(3)).toEqual(["orders"]);
  });

  test.each([0, 20])(
    "of two voters that then made %i topics is refused by the third",
    async (count) => {
      const cluster = await LostMajority.withOrders([1, 2, 3], {
        ...VOTERS,
        "metadata.log.max.record.bytes.between.snapshots": "1024",
      });
      cluster.crash(1, 2, 3);
      for (const id of [1, 2]) await cluster.backUp(id, ["/data"]);
      await cluster.run([1, 2, 3]);
      await cluster.create(1, "late", [3, 1, 2]);
      for (const topic of ["orders", "late"]) await cluster.produce(1, topic, 4);
      cluster.crash(1, 2, 3);
      for (const id of [1, 2]) await cluster.restore(id, ["/data"]);
      await cluster.run([1, 2]);
      for (let made = 0; made < count; made++) await cluster.create(1, `other${made}`, [1]);
      await cluster.start(3);
      await cluster.world.runFor(3_000);
      expect([1, 2, 3].map((id) => cluster.logOf(id)).join()).toContain("different metadata");
      expect(cluster.topicsOnDisk(3)).toEqual(["late", "orders"]);
      cluster.crash(1, 2, 3);
      await cluster.recover(3);
      await cluster.run([3]);
      await cluster.run([1, 2]);
      await cluster.whole("late");
      expect(await cluster.readable(1, "orders")).toBe(14);
    },
  );

  test("of two voters wins no election while the third is connected", async () => {
    const cluster = await LostMajority.withOrders();
    cluster.crash(1, 2, 3);
    for (const id of [1, 2]) await cluster.backUp(id, METADATA_LOG);
    await cluster.run([1, 2, 3]);
    await cluster.create(1, "late", [1, 2, 3]);
    await cluster.produce(1, "late", 4);
    cluster.crash(1, 2, 3);
    for (const id of [1, 2]) await cluster.restore(id, METADATA_LOG);
    await cluster.start(3);
    cluster.machine(3).node.disk.hang(3_000);
    await cluster.run([1, 2]);
    await cluster.whole("late");
    expect(await cluster.readable(1, "late")).toBe(4);
  });
});

test("a survivor whose clock is behind serves only once that is set", async () => {
  const cluster = await LostMajority.withOrders();
  cluster.crash(1, 2, 3);
  cluster.machine(1).node.wallOffsetMs = -30 * 86_400_000;
  await cluster.recover(1);
  await cluster.start(1);
  await cluster.world.runFor(10_000);
  expect(cluster.broker(1).health().ready).toBe(false);
  expect(cluster.logOf(1)).toContain("behind that of the cluster when it last ran");
  cluster.machine(1).node.wallOffsetMs = 0;
  expect(await cluster.readable(1, "orders")).toBe(10);
});
