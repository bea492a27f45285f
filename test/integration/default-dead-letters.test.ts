/** The default dead-letter topic under ACLs, through the SDK and the command. */
import { afterAll, beforeAll, expect, test } from "vitest";
import { Admin, Consumer, Producer, QueueAdmin, QueueConsumer } from "../../src/client/index.ts";
import { type Cluster, startCluster } from "../../src/testing/index.ts";
import { ottla } from "../support/cli.ts";
import { metadataApplied } from "../support/metadata-applied.ts";
import { aclOf } from "../unit/server/access/guard/guard-fixture.ts";

const PASSWORD = "a long enough password";
const LETTERS = "__dead-letters.mail";
const DENIED = { code: "TOPIC_AUTHORIZATION_FAILED" };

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

/** Adds a job, and rejects it as the user `worker`. */
async function reject(topic: string, value: string): Promise<void> {
  await using producer = new Producer(cluster.clientOptions);
  await producer.send({ topic, value });
  const queue = new QueueConsumer({ ...optionsOf("worker"), groupId: "mail", topics: [topic] });
  for await (const job of queue) {
    await job.reject("invalid");
    break;
  }
  await queue.close();
  await expect.poll(() => lettersOf("worker")).toContain(value);
}

async function lettersOf(username: string): Promise<string[]> {
  await using queues = new QueueAdmin(optionsOf(username));
  const { letters } = await queues.deadLetters("mail");
  return letters.map(({ value }) => Buffer.from(value ?? []).toString());
}

async function firstRecord(username: string): Promise<unknown> {
  await using consumer = new Consumer(optionsOf(username));
  await consumer.assign([{ topic: LETTERS, partition: 0, offset: 0 }]);
  for await (const { messages } of consumer.batches()) return messages[0]?.offset;
}

beforeAll(async () => {
  cluster = await startCluster({
    brokers: 2,
    voters: 1,
    secure: true,
    properties: { "log.cleanup.policy": "compact" },
    topics: ["jobs", "secrets"].map((name) => ({
      name,
      partitions: 1,
      configs: { "cleanup.policy": "delete" },
    })),
  });
  admin = new Admin(cluster.clientOptions);
  for (const user of ["worker", "auditor", "operator"]) await admin.createUser(user, PASSWORD);
  await admin.createAcls([
    ...["read topic jobs", "read topic secrets", "read group mail"].map((one) =>
      aclOf("worker", one),
    ),
    ...["all topic *", "all group *"].map((one) => aclOf("auditor", one)),
    { ...aclOf("auditor", "read topic secrets"), permission: "deny" },
    ...["all topic jobs", "all topic secrets", "all group mail"].map((one) =>
      aclOf("operator", one),
    ),
  ]);
  await metadataApplied(cluster);
});

afterAll(async () => {
  await admin?.close();
  await cluster?.stop();
});

test("a worker that may only read keeps its letters, and lists them", async () => {
  await admin.alterShareGroupOffsets("mail", [{ topic: "jobs", partition: 0, startOffset: 0 }]);
  expect(await lettersOf("worker")).toEqual([]);
  await reject("jobs", "first");
  const [described] = await admin.describeConfigs([{ type: "topic", name: LETTERS }]);
  expect(described.entries).toContainEqual(
    expect.objectContaining({ key: "cleanup.policy", value: "delete" }),
  );
  expect(await firstRecord("auditor")).toBe(0);
});

test("a letter of a topic that a user may not read closes the topic to that user", async () => {
  await reject("secrets", "second");
  await metadataApplied(cluster);
  await expect(firstRecord("auditor")).rejects.toMatchObject(DENIED);
  await expect(lettersOf("auditor")).rejects.toMatchObject(DENIED);
  await using queues = new QueueAdmin(optionsOf("auditor"));
  expect(await queues.describe("mail")).toMatchObject({
    deadLetterTopic: LETTERS,
    dead: 2,
    lastErrors: [],
  });
});

test("not even a super user can write to it, take such a name, or edit its sources", async () => {
  await using producer = new Producer(cluster.clientOptions);
  const invalid = { code: "INVALID_TOPIC_EXCEPTION" };
  await expect(producer.send({ topic: LETTERS, value: "forged" })).rejects.toMatchObject(invalid);
  await expect(admin.createTopics([{ name: "__dead-letters.next" }])).rejects.toMatchObject(
    invalid,
  );
  for (const change of [
    "--set internal.dead.letter.sources=jobs",
    "--set cleanup.policy=compact",
  ]) {
    const { stderr } = await command("auditor", `config alter --topic ${LETTERS} ${change}`);
    expect(stderr).toMatch(/cannot be changed/);
  }
});

test("a redrive that may not read the job of an empty letter keeps the letter", async () => {
  const [groupId, topic] = ["bare", "bare-jobs"];
  const configs = { "cleanup.policy": "delete" };
  await admin.createTopics(
    [topic, "bare-letters"].map((name) => ({ name, partitions: 1, configs })),
  );
  const rights = ["all topic bare-letters", "all group bare", "all group bare.redrive"];
  await admin.createAcls([...rights, `write topic ${topic}`].map((one) => aclOf("operator", one)));
  const key = "errors.deadletterqueue.copy.record.enable";

  await admin.alterGroupConfigs(groupId, { [key]: "false" });
  await metadataApplied(cluster);
  await using producer = new Producer(cluster.clientOptions);
  await producer.send({ topic, value: "job" });
  const own = { groupId, topics: [topic], deadLetterTopic: "bare-letters" };
  const queue = new QueueConsumer({ ...cluster.clientOptions, ...own });
  for await (const job of queue) {
    await job.reject("invalid");
    break;
  }
  await queue.close();
  await using queues = new QueueAdmin(optionsOf("operator"));
  await expect.poll(async () => (await queues.describe(groupId)).dead).toBe(1);
  await expect(queues.redrive(groupId)).rejects.toMatchObject(DENIED);
  await using owner = new QueueAdmin(cluster.clientOptions);
  expect(await owner.redrive(groupId)).toMatchObject({ outcome: "done", sent: 1 });
});

test("a queue is deleted only after its letters were sent back or discarded", async () => {
  const output = async (line: string) => {
    const { stderr, stdout } = await command("operator", `queue ${line}`);
    return stdout + stderr;
  };
  expect(await output("delete mail")).toMatch(/has 2 dead letters/);
  expect(await output("discard mail --letter 0:1")).toMatch(/Discarded 1 dead letter/);
  expect(await output("redrive mail --all")).toMatch(/Sent 1 dead letter back/);
  expect(await output("delete mail")).toBe("queue mail deleted\n");
  await expect.poll(async () => JSON.stringify(await admin.listTopics())).not.toContain(LETTERS);
});

test("a retired topic closes the letters only until its name is granted, or their topic is deleted", async () => {
  await admin.createTopics([
    { name: "old", partitions: 1, configs: { "cleanup.policy": "delete" } },
  ]);
  const onOld = aclOf("worker", "read topic old");
  await admin.createAcls([onOld]);
  await metadataApplied(cluster);
  await reject("old", "third");
  await admin.deleteTopics(["old"]);
  expect(await lettersOf("worker")).toEqual(["third"]);
  await admin.deleteAcls([onOld]);
  await metadataApplied(cluster);
  await expect(lettersOf("worker")).rejects.toMatchObject(DENIED);
  await using queues = new QueueAdmin(cluster.clientOptions);
  await queues.discard("mail", { letters: "all" });
  await admin.deleteTopics([LETTERS]);
  await admin.createTopics([
    { name: "new", partitions: 1, configs: { "cleanup.policy": "delete" } },
  ]);
  await admin.createAcls([aclOf("worker", "read topic new")]);
  await metadataApplied(cluster);
  await reject("new", "fourth");
  expect(await lettersOf("worker")).toEqual(["fourth"]);
});
