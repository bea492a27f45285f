import { beforeEach, expect, test } from "vitest";
import { MemoryBrokers, type Settings } from "../../../support/memory-brokers.ts";

const META = { "metadata.log.dir": "/meta" };

let cluster: MemoryBrokers;
beforeEach(() => {
  cluster = new MemoryBrokers();
});

/** Runs the broker once and returns its topics. */
async function runOnce(settings: Settings, topic?: string): Promise<readonly string[]> {
  await cluster.run([1], settings);
  if (topic !== undefined) await cluster.autoCreate(1, topic);
  await cluster.world.runFor(1_000);
  const topics = cluster.topicsOf(1);
  await cluster.world.settle(cluster.broker(1).shutdown());
  cluster.crash(1);
  return topics;
}

const list = (path: string) => cluster.world.settle(cluster.machine(1).ports.files.list(path));

test("a new metadata log is created in metadata.log.dir, which can join log.dirs later", async () => {
  await runOnce(META, "events");
  expect(await list("/meta")).toContain("raft-mark");
  expect(await list("/data")).not.toContain("raft-mark");
  expect(await runOnce(META)).toEqual(["events"]);
  expect(await runOnce({ "log.dirs": "/data,/meta" })).toEqual(["events"]);
});

test("metadata.log.dir may be an entry of log.dirs", async () => {
  await runOnce({ ...META, "log.dirs": "/data,/meta" });
  expect(await list("/meta")).toContain("raft-mark");
  expect(await list("/data")).not.toContain("raft-mark");
});

test("a log in log.dirs stays in use, and can be moved as the warning says", async () => {
  await runOnce({}, "events");
  expect(await runOnce(META)).toEqual(["events"]);
  expect(cluster.logOf(1)).toContain("move raft, raft-mark and snapshots from /data to /meta");
  const { files } = cluster.machine(1).ports;
  await cluster.world.settle(files.makeDirectory("/meta"));
  for (const part of ["raft", "raft-mark", "snapshots"]) {
    await cluster.world.settle(files.rename(`/data/${part}`, `/meta/${part}`));
  }
  expect(await runOnce(META)).toEqual(["events"]);
  expect(await list("/data")).not.toContain("raft-mark");
});

test.each([{}, { "metadata.log.dir": "/other" }])(
  "the only voter does not start empty when the setting changes to %j",
  async (changed) => {
    await runOnce(META, "events");
    await expect(cluster.start(1, changed)).rejects.toMatchObject({
      code: "DIRECTORY_DAMAGED",
      message: expect.stringContaining("metadata.log.dir"),
    });
    cluster.crash(1);
    expect(await runOnce(META)).toEqual(["events"]);
  },
);

test("the metadata.log.dir of another broker is refused", async () => {
  await runOnce(META);
  const other = { ...META, "node.id": "2", "log.dirs": "/second" };
  await expect(cluster.start(1, other)).rejects.toMatchObject({
    code: "DIRECTORY_FOREIGN",
    field: "metadata.log.dir",
  });
});
