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
