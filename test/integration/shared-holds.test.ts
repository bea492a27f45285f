/** A topic's owner sees and ends the retention hold of another team's queue, on any broker. */
import { afterAll, beforeAll, expect, test } from "vitest";
import { Admin, Producer, QueueConsumer } from "../../src/client/index.ts";
import { type Cluster, startCluster } from "../../src/testing/index.ts";
import { jsonLines, ottla } from "../support/cli.ts";
import { metadataApplied } from "../support/metadata-applied.ts";
import { aclOf } from "../unit/server/access/guard/guard-fixture.ts";

const PASSWORD = "a long enough password";
const TOPICS = ["orders", "refunds"];
const PATIENT = { timeout: 120_000 };

let cluster: Cluster;
let admin: Admin;

const optionsOf = (username: string) => ({
  ...cluster.clientOptions,
  auth: { username, password: PASSWORD },
});

function command(username: string, line: string): ReturnType<typeof ottla> {
  const login = ["--ca-file", cluster.security.caFile, "--username", username];
  return ottla([...line.split(" "), "-b", cluster.bootstrapServers.join(), ...login], {
    environment: { OTTLA_PASSWORD: PASSWORD },
  });
}

async function startOf(topic: string): Promise<number | undefined> {
  return (await admin.listOffsets([{ topic, partition: 0, offset: "beginning" }]))[0]?.offset;
}

beforeAll(async () => {
  cluster = await startCluster({
    brokers: 2,
    voters: 1,
    secure: true,
    properties: { "log.retention.check.interval.ms": "200" },
    topics: [...TOPICS, "dead"].map((name) => ({ name, partitions: 1 })),
  });
  admin = new Admin(cluster.clientOptions);
  for (const user of ["shop", "billing"]) await admin.createUser(user, PASSWORD);
  await admin.createAcls([
    ...TOPICS.flatMap((name) => [
      aclOf("shop", `all topic ${name}`),
      aclOf("billing", `read topic ${name}`),
    ]),
    aclOf("billing", "all topic dead"),
    aclOf("billing", "all group invoicing"),
  ]);
  await metadataApplied(cluster);
});

afterAll(async () => {
  await admin?.close();
  await cluster?.stop();
});

test("the owner ends the hold of a queue that has lost its right to read", async () => {
  await using producer = new Producer(optionsOf("shop"));
  await using shop = new Admin(optionsOf("shop"));
  await using billing = new Admin(optionsOf("billing"));
  for (const topic of TOPICS) await producer.send({ topic, value: "first" });
  const queue = new QueueConsumer({
    ...optionsOf("billing"),
    groupId: "invoicing",
    topics: TOPICS,
    autoOffsetReset: "earliest",
    deadLetterTopic: "dead",
  });
  let finishedCount = 0;
  for await (const job of queue) {
    await job.ack();
    if (++finishedCount === TOPICS.length) break;
  }
  await queue.close();
  const refused = { code: "TOPIC_AUTHORIZATION_FAILED" };
  await expect(billing.describeRetentionHolds(["orders"])).rejects.toMatchObject(refused);
  await expect(billing.endRetentionHold("orders", "invoicing")).rejects.toMatchObject(refused);
  await admin.deleteAcls([{ principal: "User:billing", operation: "read" }]);
  for (const topic of TOPICS) await producer.send({ topic, value: "second" });

  const hold = { groupId: "invoicing", holdMs: 7 * 86_400_000, isUnlimited: true };
  const described = async () =>
    jsonLines((await command("shop", "topic describe orders --output json")).stdout)[0];
  await expect
    .poll(described, PATIENT)
    .toMatchObject({ retentionHolds: [{ ...hold, records: 1 }] });
  const { stdout } = await command("shop", "topic describe orders");
  expect(stdout).toMatch(/invoicing +until finished +1/);
  expect(stdout, "the size").toMatch(/^orders .* [1-9]\d*B$/m);
  expect((await command("shop", "topic end-hold orders invoices")).stderr).toContain(
    "the queues with one are: invoicing",
  );
  expect((await command("shop", "topic end-hold orders invoicing")).code).toBe(0);
  await metadataApplied(cluster);
  expect(await shop.describeRetentionHolds(TOPICS)).toMatchObject([{ ...hold, topic: "refunds" }]);

  const changes = [{ key: "retention.ms", operation: "set", value: "1" }] as const;
  await shop.alterConfigs(
    TOPICS.toReversed().map((name) => ({ type: "topic", name, changes })),
    { confirm: true },
  );
  await expect.poll(() => startOf("orders"), PATIENT).toBe(2);
  expect(await startOf("refunds")).toBeLessThan(2);
  const lost = async () =>
    (await admin.diagnoseShareGroup("invoicing")).partitions.flatMap((one) =>
      one.lostCount > 0 ? [[one.topic, one.lostCount]] : [],
    );
  await expect.poll(lost, PATIENT).toEqual([["orders", 1]]);
});
