import { expect, test } from "vitest";
import { LostMajority, VOTERS } from "../../../support/lost-majority.ts";

const SETTINGS = { ...VOTERS, "metadata.log.max.record.bytes.between.snapshots": "1024" };

/** Broker 3 then needs a snapshot, and shares no log entry with the others. */
async function leaveBehind(cluster: LostMajority): Promise<void> {
  for (let at = 0; at < 1_100; at++)
    await cluster.configure(1, "orders", "retention.ms", `${1e12 + at}`);
  await cluster.world.runFor(1_000);
  cluster.crash(1, 2);
  await cluster.run([1, 2]);
}

test("a snapshot of restored voters deletes no newer topic, but one that they deleted", async () => {
  const cluster = await LostMajority.withOrders([1, 2, 3], SETTINGS);
  await cluster.create(1, "old", [1, 2, 3]);
  cluster.crash(1, 2, 3);
  for (const id of [1, 2]) await cluster.backUp(id, ["/data"]);
  await cluster.run([1, 2, 3]);
  await cluster.create(1, "late", [3]);
  await cluster.produce(1, "late", 4);
  cluster.crash(1, 2, 3);
  for (const id of [1, 2]) await cluster.restore(id, ["/data"]);
  await cluster.run([1, 2]);
  await cluster.delete(1, "old");
  await leaveBehind(cluster);
  for (const _ of ["first start", "second start"]) {
    await cluster.run([3]);
    await cluster.world.runFor(2_000);
    expect(cluster.topicsOnDisk(3)).toEqual(["late", "orders"]);
    cluster.crash(3);
  }
  expect(cluster.logOf(3)).toContain("keeping a replica that the metadata does not know");
  cluster.crash(1, 2);
  await cluster.recover(3);
  await cluster.run([3]);
  expect(await cluster.readable(3, "late")).toBe(4);
});
