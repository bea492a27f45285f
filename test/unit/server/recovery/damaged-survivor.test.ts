// A recovery's plan must see every loss that the survivor would find after its start.
import { expect, test } from "vitest";
import { checkImage } from "../../../../src/core/metadata/invariants.ts";
import { loseBatchesFrom } from "../../../../tools/sim/observers/logs/stored-runs.ts";
import { LostMajority, VOTERS } from "../../../support/lost-majority.ts";

const diskOf = (cluster: LostMajority) => cluster.machine(1).node.disk;
const logOf = (cluster: LostMajority) => `/data/logs/${diskOf(cluster).list("/data/logs")[0]}`;

function loseTail(cluster: LostMajority): void {
  loseBatchesFrom(diskOf(cluster).store(`${logOf(cluster)}/${"0".repeat(20)}`, false), 5);
}

const LOSSES: Record<string, (cluster: LostMajority) => unknown> = {
  "its replica's directory": (cluster) => diskOf(cluster).remove(logOf(cluster)),
  "all logs and their state": (cluster) => {
    for (const name of ["logs", "marks", "broker", "journal"])
      diskOf(cluster).remove(`/data/${name}`);
  },
  "records and the durable marks": (cluster) => {
    loseTail(cluster);
    diskOf(cluster).remove("/data/marks");
  },
  "records, and has damaged marks": (cluster) => {
    loseTail(cluster);
    const { files } = cluster.machine(1).ports;
    return cluster.world.settle(files.replace("/data/marks", new Uint8Array(20)));
  },
};

test.each(Object.keys(LOSSES))("a survivor that lost %s waits for the others", async (kind) => {
  const cluster = await LostMajority.withOrders();
  await cluster.world.settle(cluster.broker(1).shutdown());
  cluster.crash(1);
  await cluster.run([1]);
  await cluster.whole("orders");
  cluster.crash(1, 2, 3);
  await LOSSES[kind]?.(cluster);
  const plan = await cluster.recover(1);
  expect(checkImage(plan.image)).toEqual([]);
  expect(plan.partitions[0]?.outcome).toBe("offline");
  await cluster.run([1]);
  await cluster.world.runFor(2_000);
  expect(cluster.state(1, "orders")?.leader).toBe(-1);
  await cluster.run([2, 3]);
  expect(await cluster.readable(1, "orders")).toBe(10);
});

test("a missing log gives way to another survivor, and is offline if it was the only one", async () => {
  const cluster = await LostMajority.withOrders([1, 2, 3, 4]);
  await cluster.create(1, "shared", [1, 4, 3]);
  await cluster.create(1, "single", [1]);
  for (const topic of ["shared", "single"]) await cluster.produce(1, topic, 3);
  cluster.crash(1, 2, 3, 4);
  for (const name of ["logs", "marks"]) diskOf(cluster).remove(`/data/${name}`);
  const { image, partitions } = await cluster.recover(1);
  expect(checkImage(image)).toEqual([]);
  expect(partitions.map(({ outcome }) => outcome)).toEqual(["offline", "elsewhere", "offline"]);
  await cluster.run([1]);
  await cluster.world.runFor(2_000);
  expect(cluster.state(1, "single")?.leader).toBe(-1);
  await cluster.run([4]);
  expect(await cluster.readable(1, "shared")).toBe(3);
});

test("different copies in two log directories do not count as in sync", async () => {
  const settings = { ...VOTERS, "metadata.log.dir": "/metadata", "log.dirs": "/data,/two" };
  const cluster = await LostMajority.withOrders([1, 2, 3], settings);
  cluster.crash(1);
  await cluster.run([1], { "log.dirs": "/two" });
  await cluster.whole("orders");
  await cluster.produce(1, "orders", 2);
  cluster.crash(1, 2, 3);
  expect((await cluster.plan(1)).partitions).toMatchObject([
    { outcome: "offline", damage: "two log directories have different copies" },
  ]);
});

test("an old copy does not stand in for the log on a missing drive", async () => {
  const settings = { ...VOTERS, "metadata.log.dir": "/metadata", "log.dirs": "/data,/two" };
  const cluster = await LostMajority.withOrders([1, 2, 3], settings);
  cluster.crash(1);
  await cluster.run([1], { "log.dirs": "/two" });
  await cluster.whole("orders");
  await cluster.produce(1, "orders", 2);
  cluster.crash(1, 2, 3);
  diskOf(cluster).remove("/two");
  expect((await cluster.recover(1)).partitions[0]?.outcome).toBe("offline");
  await cluster.run([1]);
  await cluster.run([2, 3]);
  expect(await cluster.readable(1, "orders")).toBe(12);
});

test.each([
  { lost: "journal marks", isRestarted: false },
  { lost: "journal marks", isRestarted: true },
  { lost: "broker", isRestarted: false },
  { lost: "broker", isRestarted: true },
  { lost: "journal", isRestarted: true },
  { lost: "logs", isRestarted: true },
  { lost: "logs marks broker journal", isRestarted: true },
  { lost: "marks broker journal", isRestarted: false },
  { lost: "marks broker journal", isRestarted: true },
  { lost: "marks broker", isRestarted: true },
])("journaled records are missed without $lost (restarted: $isRestarted)", async (loss) => {
  const cluster = await LostMajority.withOrders();
  await cluster.world.runFor(6_000);
  cluster.crash(1, 2, 3);
  for (const name of loss.lost.split(" ")) diskOf(cluster).remove(`/data/${name}`);
  if (loss.isRestarted) {
    await cluster.start(1);
    await cluster.world.runFor(3_000);
    cluster.crash(1);
  }
  expect((await cluster.recover(1)).partitions[0]?.outcome).toBe("offline");
  await cluster.run([1]);
  await cluster.run([2, 3]);
  expect(await cluster.readable(1, "orders")).toBe(10);
});

test.each([
  ["power loss", "behind"],
  ["shutdown", "in-sync"],
])("after a %s, a topic that acknowledges before fsync is %s", async (end, outcome) => {
  const cluster = await LostMajority.withOrders();
  await cluster.configure(1, "orders", "flush.messages", "1000");
  await cluster.produce(1, "orders", 2);
  cluster.crash(2, 3);
  await cluster.world.runFor(3_000);
  if (end === "shutdown") await cluster.world.settle(cluster.broker(1).shutdown());
  cluster.machine(1).restart("power loss");
  const { partitions } = await cluster.recover(1);
  await cluster.run([1]);
  const isComplete = (await cluster.readable(1, "orders")) === 12;
  expect([partitions[0]?.outcome, isComplete]).toEqual([outcome, end === "shutdown"]);
});

test("a loss that the survivor has since repaired does not count", async () => {
  const cluster = await LostMajority.withOrders();
  cluster.crash(1);
  for (const name of ["marks", "broker", "journal"]) diskOf(cluster).remove(`/data/${name}`);
  await cluster.run([1]);
  await cluster.whole("orders");
  cluster.crash(1, 2, 3);
  expect((await cluster.recover(1)).partitions[0]?.outcome).toBe("in-sync");
});
