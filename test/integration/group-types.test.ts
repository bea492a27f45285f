/** Consumer groups (KIP-848) and share groups in the command, the HTTP API and the example. */
import { execFile } from "node:child_process";
import { join } from "node:path";
import { promisify } from "node:util";
import { afterAll, beforeAll, expect, it } from "vitest";
import { Admin, Producer, QueueConsumer } from "../../src/client/index.ts";
import { type Cluster, startCluster } from "../../src/testing/index.ts";
import { eventually } from "../../tools/support/eventually.ts";
import { jsonLines, ottla } from "../support/cli.ts";
import { fill, textConsumer } from "../support/consume.ts";
import { ROOT } from "../tidy/source-files.ts";

let cluster: Cluster;
let admin: Admin;
let environment: Readonly<Record<string, string>>;

beforeAll(async () => {
  const properties = {
    "group.initial.rebalance.delay.ms": "0",
    "group.consumer.assignment.interval.ms": "0",
  };
  cluster = await startCluster({ brokers: 1, properties });
  const { bootstrapServers } = cluster;
  environment = { OTTLA_BOOTSTRAP_SERVERS: bootstrapServers.join(",") };
  admin = new Admin({ bootstrapServers });
  await admin.createTopics([{ name: "jobs", partitions: 1 }]);
  await using producer = new Producer({ bootstrapServers });
  await fill(producer, "jobs", 1, 300);
});

afterAll(async () => {
  await admin.close();
  await cluster.stop();
});

async function run(line: string): Promise<readonly unknown[]> {
  const { code, stderr, stdout } = await ottla([...line.split(" "), "--output", "json"], {
    environment,
  });
  expect(code, stderr).toBe(0);
  return jsonLines(stdout);
}

async function get<Body>(path: string): Promise<Body> {
  return (await (await fetch(`${cluster.httpUrl}/api/v1${path}`)).json()) as Body;
}

it("shows a consumer group's epochs and targets", async () => {
  const { bootstrapServers } = cluster;
  await using consumer = textConsumer({
    bootstrapServers,
    groupId: "new",
    groupProtocol: "consumer",
  });
  await consumer.subscribe({ topics: ["jobs"] });
  const member = {
    protocol: "consumer",
    memberEpoch: consumer.groupMetadata()?.generationId,
    targetAssignment: [{ topic: "jobs", partition: 0 }],
    revoking: [],
  };
  expect(await run("group describe new --members")).toMatchObject([member]);
  expect(await get("/groups/new")).toMatchObject({ type: "consumer", members: [member] });
});

it("configures, explains, resets and deletes a share group", async () => {
  await run(
    "config alter --group mail --set share.auto.offset.reset=earliest --set share.partition.max.record.locks=100",
  );
  expect(await run("config describe --group mail share.auto.offset.reset")).toMatchObject([
    { resourceType: "group", value: "earliest" },
  ]);
  const { bootstrapServers } = cluster;
  const queue = new QueueConsumer({ bootstrapServers, groupId: "mail", topics: ["jobs"] });
  const working = (async () => {
    for await (const message of queue) if (message.offset > 0) await message.ack();
  })();
  const kinds = async () =>
    (await get<{ findings?: { kind: string }[] }>("/groups/mail")).findings?.map(
      ({ kind }) => kind,
    );
  await eventually(
    "the first record holds up the window",
    async () => `${await kinds()}` === "held-by-locks",
  );
  await expect(admin.deleteShareGroupOffsets("mail", ["jobs"])).rejects.toMatchObject({
    code: "NON_EMPTY_GROUP",
  });
  // The first record is never settled, so there is nothing to wait for.
  await queue.close({ timeoutMs: 10 });
  await working;
  await expect.poll(kinds).toEqual(["no-members"]);

  await run("group reset-offsets mail --all-topics --to-offset 290 --execute");
  expect(await run("group describe mail")).toMatchObject([{ startOffset: 290, lag: 10 }]);
  expect(await run("group list --type share")).toMatchObject([{ groupId: "mail", type: "share" }]);
  expect(await get("/groups?type=share")).toMatchObject({ groups: [{ groupId: "mail", lag: 10 }] });
  await run("group delete-offsets mail --topic jobs");
  expect(await admin.listShareGroupOffsets("mail")).toEqual([]);
  await admin.deleteGroups(["mail"]);
  await expect(admin.describeGroups(["mail"])).rejects.toMatchObject({
    code: "GROUP_ID_NOT_FOUND",
  });
});

it("examples/migrate-group.js migrates a group without losing or repeating a record", async () => {
  const example = join(ROOT, "examples", "migrate-group.js");
  const env = { ...process.env, ...environment };
  const { stdout } = await promisify(execFile)(process.execPath, [example], { env });
  expect(stdout).toContain("consumer group with members: classic, classic, consumer");
  expect(stdout).toMatch(/consumer, consumer, consumer\nall \d+ records arrived, 0 of them twice/);
});
