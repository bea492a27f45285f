/** Follows docs/disaster-recovery.md. */
import { randomBytes } from "node:crypto";
import { readdir, readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { expect, test } from "vitest";
import { Admin, Consumer, Producer } from "../../src/client/index.ts";
import { startCluster } from "../../src/testing/index.ts";
import { jsonLines, ottla } from "../support/cli.ts";

async function filesOf(directory: string): Promise<Record<string, string>> {
  const files: Record<string, string> = {};
  for (const entry of await readdir(directory, { recursive: true, withFileTypes: true })) {
    const path = join(entry.parentPath, entry.name);
    files[path] = entry.isFile() ? await readFile(path, "latin1") : "";
  }
  return files;
}

test("one of three brokers serves again after a recovery, and the others rejoin", async () => {
  const properties = {
    "offsets.topic.num.partitions": 2,
    "transaction.state.log.num.partitions": 1,
  };
  await using cluster = await startCluster({ brokers: 3, topics: ["orders", "large"], properties });
  const options = cluster.clientOptions;
  const file = join(cluster.directory, "broker-1", "broker.properties");
  const recover = (...words: string[]) => ottla(["cluster", "recover", "--config", file, ...words]);
  const send = async (value: string): Promise<void> => {
    await using producer = new Producer({ ...options, transactionalId: "billing" });
    await producer.transaction((transaction) =>
      transaction.send({ topic: "orders", partition: 0, value }),
    );
  };
  const next = async (): Promise<string> => {
    await using consumer = new Consumer({
      ...options,
      groupId: "shipping",
      autoOffsetReset: "earliest",
    });
    await consumer.subscribe({ topics: ["orders"] });
    for await (const message of consumer) {
      await consumer.commit([{ ...message, offset: message.offset + 1 }]);
      return String(message.value);
    }
    return "";
  };
  const register = async (subject: string, type: string): Promise<unknown> => {
    const response = await fetch(`${cluster.httpUrlOf(1)}/subjects/${subject}/versions`, {
      method: "POST",
      headers: { "content-type": "application/json" },
      body: JSON.stringify({ schema: JSON.stringify(type) }),
    });
    return ((await response.json()) as { id?: number }).id;
  };
  await send("before");
  {
    // A large batch goes to a segment's file of values, which the plan must read but not change.
    await using producer = new Producer(options);
    await producer.send({ topic: "large", value: randomBytes(100_000) });
  }
  expect(await next()).toBe("before");
  await expect.poll(() => register("first", "string")).toBe(1);
  expect(await recover("--execute")).toMatchObject({
    code: 3,
    stderr: expect.stringContaining("stop the broker first"),
  });
  await Promise.all([1, 2, 3].map((id) => cluster.killBroker(id)));
  await cluster.wipeBroker(2);

  const [data = ""] = cluster.logDirsOf(1);
  const before = await filesOf(data);
  await writeFile(file, `\uFEFF${(await readFile(file, "utf8")).replaceAll("\n", "\r\n")}`);
  const plan = await recover();
  expect(plan.stdout).toContain("Lost nodes: 2, 3.");
  expect(plan.stdout).toContain("Nothing was changed");
  expect(plan.stdout).not.toContain("Damaged");
  expect((await recover("--lost", "2,7", "--lost", "3", "--execute")).stderr).toContain(
    "--lost names node 7; the other nodes are 2, 3",
  );
  const foreign = await ottla(["cluster", "recover", "--config", file, "--execute"], {
    environment: { OTTLA_LOG_DIRS: cluster.logDirsOf(3).join() },
  });
  expect(foreign.stderr).toContain("belongs to broker 3, this is broker 1");
  expect(await filesOf(data)).toEqual(before);
  const done = await recover("--execute", "--no-verify", "--output", "json");
  expect(jsonLines(done.stdout)).toMatchObject([{ executed: true, verified: false, lost: [2, 3] }]);

  await cluster.startBroker(1);
  await send("after");
  expect(await next()).toBe("after");
  await expect.poll(() => register("second", "long")).toBe(2);

  await Promise.all([2, 3].map((id) => cluster.startBroker(id)));
  await using admin = new Admin(options);
  await expect.poll(async () => (await admin.describeCluster()).quorum?.voters.length).toBe(3);
  await expect.poll(() => admin.listPartitionReassignments()).toEqual([]);
});
