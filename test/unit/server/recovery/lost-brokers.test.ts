import { expect, test } from "vitest";
import { formatRecovery, recoveryReport } from "../../../../src/cli/cluster/print-recovery.ts";
import { checkImage } from "../../../../src/core/metadata/invariants.ts";
import { LostMajority } from "../../../support/lost-majority.ts";

/** Brokers 4 and 5 are not voters. Broker 4 shares the machine of voter 2. */
async function withFiveBrokers(): Promise<LostMajority> {
  const cluster = await LostMajority.withOrders([1, 2, 3, 5]);
  await cluster.run([4], { "broker.machine": "node-2" });
  await cluster.create(1, "wide", [4, 5, 1]);
  await cluster.produce(1, "wide", 3);
  return cluster;
}

test("the plan names the brokers that it assumes alive, and refuses a wrong --lost", async () => {
  const cluster = await withFiveBrokers();
  cluster.crash(1, 2, 3, 4, 5);
  expect(formatRecovery(recoveryReport({ plan: await cluster.plan(1) }))).toMatch(
    /these nodes are alive: 4, 5\..*add --lost 4\./s,
  );
  expect((await cluster.plan(1, [4])).onLostMachines).toEqual([]);
  expect(await cluster.plan(1, [], [4, 2, 4])).toMatchObject({ lost: [2, 3, 4], surviving: [5] });
  await expect(cluster.plan(1, [], [1])).rejects.toThrow("node 1, which is this node");
  await expect(cluster.plan(1, [], [9])).rejects.toThrow("the other nodes are 2, 3, 4, 5");
  await expect(cluster.plan(1, [2], [2])).rejects.toThrow("and so does --surviving");
});

test.each(["before", "after"])("a lost broker can be added %s the first start", async (when) => {
  const cluster = await withFiveBrokers();
  cluster.crash(1, 2, 3, 4, 5);
  await cluster.recover(1, [], [4]);
  expect((await cluster.plan(1, [], [4])).isDone).toBe(true);
  if (when === "after") {
    await cluster.run([1]);
    cluster.crash(1);
  }
  const plan = await cluster.recover(1, [], [5]);
  expect(plan).toMatchObject({ isDone: false, lost: [2, 3, 4, 5] });
  expect(checkImage(plan.image)).toEqual([]);
  await cluster.run([1]);
  await cluster.autoCreate(1, "new");
  for (const topic of ["wide", "new"]) await cluster.produce(1, topic, 1);
  expect(await cluster.readable(1, "wide")).toBe(4);
});

test.each(["stopped", "kept running"])(
  "lost brokers that %s keep the records that the survivor lacked",
  async (how) => {
    const cluster = await withFiveBrokers();
    await cluster.create(1, "theirs", [4, 5]);
    cluster.crash(1);
    await cluster.until(() => cluster.state(4, "wide")?.isr.length === 2);
    await cluster.create(2, "late", [4, 5]);
    for (const topic of ["wide", "theirs", "late"]) await cluster.produce(2, topic, 5);
    cluster.crash(2, 3);
    if (how === "stopped") cluster.crash(4, 5);
    await cluster.recover(1, [], [4, 5]);
    await cluster.run([1]);
    await cluster.produce(1, "wide", 1);
    if (how === "kept running") {
      await cluster.until(() => [4, 5].every((id) => cluster.machine(id).fatals.length > 0));
      cluster.crash(4, 5);
    }

    await cluster.run([4, 5]);
    await cluster.produce(1, "wide", 1);
    expect(await cluster.readable(1, "theirs")).toBe(5);
    expect(await cluster.readable(4, "wide")).toBe(5);
    expect(cluster.state(1, "wide")?.isr).toEqual([1]);
    expect(cluster.logOf(4)).toMatch(/committed records/);
    expect(cluster.topicsOnDisk(4)).toEqual(["late", "theirs", "wide"]);
    cluster.crash(4);
    const { partitions } = await cluster.plan(4);
    expect(partitions.find(({ topic }) => topic === "wide")?.stored?.logEndOffset).toBe(8);
  },
);
