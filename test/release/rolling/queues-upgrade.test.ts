/** The queues of the last release keep their start, and their failed jobs are kept below the new level too. */
import { expect, test } from "vitest";
import { buildRelease, LAST_RELEASE, loadBuild, REPOSITORY } from "../builds.ts";
import { storedGroupSettings } from "../data/groups.ts";
import { MixedCluster } from "../mixed-cluster.ts";
import { runCommand } from "./clients.ts";

const ACLS = {
  "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
  "allow.everyone.if.no.acl.found": "true",
  "inter.broker.tls": "off",
};
const RESET = "share.auto.offset.reset";

test.each([
  ["without an authorizer", {}],
  ["under ACLs", ACLS],
])("a queue of the last release %s", async (_, security) => {
  const [released, current] = await Promise.all([
    buildRelease(LAST_RELEASE),
    loadBuild(REPOSITORY),
  ]);
  await using cluster = await MixedCluster.create(1, {
    "offsets.topic.num.partitions": "1",
    ...security,
  });
  await cluster.start(1, released);
  const { bootstrapServers } = cluster;
  const { Admin, Producer, QueueAdmin, QueueConsumer } = current.sdk;
  await using admin = new Admin({ bootstrapServers });
  await using producer = new Producer({ bootstrapServers });
  await using queues = new QueueAdmin({ bootstrapServers });
  await admin.createTopics(["jobs", "history"].map((name) => ({ name, partitions: 1 })));
  await producer.send({ topic: "history", value: "old" });
  await admin.alterShareGroupOffsets("old", [{ topic: "jobs", partition: 0, startOffset: 0 }]);
  await cluster.stop(1);
  await cluster.start(1, current);

  const startOf = async (groupId: string) =>
    (await admin.describeGroupConfigs(groupId)).find(({ key }) => key === RESET)?.value;
  const seen: string[] = [];
  const workers = ["old", "new"].map((groupId) => {
    const worker = new QueueConsumer({ bootstrapServers, groupId, topics: ["history"] });
    const run = worker.run({
      eachMessage: async (job) => {
        seen.push(`${groupId} runs ${job.value}`);
        if (groupId === "old") await job.reject("invalid");
      },
    });
    return { worker, run };
  });
  await expect
    .poll(() => admin.listShareGroupOffsets("old"))
    .toContainEqual(expect.objectContaining({ topic: "history", startOffset: 1 }));
  await producer.send({ topic: "history", value: "new" });
  await expect
    .poll(() => seen.toSorted((a, b) => a.localeCompare(b)))
    .toEqual(["new runs new", "new runs old", "old runs new"]);
  expect([await startOf("old"), await startOf("new")]).toEqual(["latest", "earliest"]);
  // A leader of the last release would apply its own default, so the new queue stores this one.
  expect(await storedGroupSettings(admin, "new")).toEqual({ [RESET]: "earliest" });

  if (security === ACLS) {
    await expect
      .poll(() => queues.describe("old"))
      .toMatchObject({
        dead: 0,
        problems: [{ reason: "dead-letter-topic-awaits-upgrade", stuck: false }],
      });
    await runCommand(current, ["cluster", "upgrade", "--bootstrap-server", bootstrapServers[0]!]);
  }
  await expect
    .poll(() => queues.describe("old"))
    .toMatchObject({ dead: 1, lastErrors: [{ reason: "invalid" }], problems: [] });
  await Promise.all(workers.flatMap(({ run, worker }) => [worker.close(), run]));

  // The migration happens once, so an operator can remove the setting.
  await admin.alterGroupConfigs("old", { [RESET]: null });
  await cluster.stop(1);
  await cluster.start(1, current);
  const later = new QueueConsumer({ bootstrapServers, groupId: "old", topics: ["later"] });
  await admin.createTopics([{ name: "later", partitions: 1 }]);
  await producer.send({ topic: "later", value: "early" });
  for await (const job of later) {
    await job.ack();
    break;
  }
  await later.close();
  expect(await startOf("old")).toBe("earliest");
});
