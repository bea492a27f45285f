import { expect, test } from "vitest";
import { PARTITION, TwoDrives } from "../../../support/two-drives.ts";

test.each([
  ["a partition", {}],
  ["the metadata log too", { "metadata.log.dir": "/one" }],
])("a broker starts without a dead drive that held %s, and rebuilds it", async (_, settings) => {
  const cluster = await TwoDrives.withRecords([1, 2, 3], settings);
  const { "/one": size } = await cluster.sizesOn(1);
  cluster.crash(1);
  cluster.kill(1, "/one");
  await cluster.run([1], { "metadata.log.dir": "metadata.log.dir" in settings ? "" : "/metadata" });
  await cluster.inSync();
  expect(await cluster.sizesOn(1)).toEqual({ "/two": size });
  expect(cluster.logOf(1)).toContain("a log directory is offline");
});

test("a drive that dies at run time is given up, and its stale copy is not used later", async () => {
  const cluster = await TwoDrives.withRecords([1, 2, 3], { "log.dir.failure.timeout.ms": "2000" });
  const repair = cluster.kill(1, "/one");
  await cluster.until(() => cluster.state()?.isr.includes(1) === false);
  await cluster.inSync();
  await cluster.produce(5);
  const { "/one": size } = await cluster.sizesOn(2);
  expect(await cluster.sizesOn(1)).toEqual({ "/two": size });

  await cluster.world.settle(cluster.broker(1).shutdown());
  cluster.crash(1);
  repair();
  await cluster.run([1]);
  await cluster.inSync();
  expect(await cluster.sizesOn(1)).toEqual({ "/two": size });
  expect(cluster.machine(1).node.disk.list("/one/logs")).toEqual([
    expect.stringContaining(".quarantined-"),
  ]);
});

test("an empty replica does not lead in place of the only copy, which can return", async () => {
  const cluster = await TwoDrives.withRecords([1]);
  cluster.crash(1);
  const repair = cluster.kill(1, "/one");
  await cluster.run([1]);
  await cluster.world.runUntil(() => false, 5_000);
  expect(cluster.state()).toMatchObject({ leader: -1, isr: [], elr: [] });

  cluster.crash(1);
  repair();
  await cluster.run([1]);
  await cluster.until(() => cluster.state()?.directories[0] !== "");
  const request = { type: "unclean", partitions: [PARTITION] } as const;
  await cluster.world.settle(cluster.broker(1).controller("elect-leaders", request, 5_000));
  await cluster.inSync();
  await cluster.produce(1);
});

test("the only copy stays on a failing drive, and leads again when the drive recovers", async () => {
  const cluster = await TwoDrives.withRecords([1], { "log.dir.failure.timeout.ms": "1000" });
  const repair = cluster.kill(1, "/one");
  await cluster.until(() => cluster.state()?.leader === -1);
  await cluster.world.runUntil(() => false, 10_000);
  repair();
  await cluster.inSync();
  await cluster.produce(1);
  expect(Object.keys(await cluster.sizesOn(1))).toEqual(["/one"]);
});

test("a new broker does not start with a dead drive", async () => {
  const cluster = await TwoDrives.withRecords([1]);
  cluster.kill(2, "/two");
  await expect(cluster.start(2)).rejects.toMatchObject({ code: "KAFKA_STORAGE_ERROR" });
});
