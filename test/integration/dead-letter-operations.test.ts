/** A queue's default dead-letter topic over HTTP and in the metrics, also after the queue has changed. */
import { afterAll, beforeAll, expect, test } from "vitest";
import { Admin, Consumer, Producer, QueueAdmin, QueueConsumer } from "../../src/client/index.ts";
import { type Cluster, startCluster } from "../../src/testing/index.ts";
import { callApi } from "../support/http-api.ts";
import { metadataApplied } from "../support/metadata-applied.ts";

const groupId = "mail_v2";
const PATH = `/queues/${groupId}`;

let cluster: Cluster;

beforeAll(async () => {
  cluster = await startCluster({ brokers: 1, topics: [{ name: "jobs", partitions: 1 }] });
});

afterAll(() => cluster?.stop());

async function reject(values: readonly string[], options: object = {}): Promise<void> {
  await using producer = new Producer(cluster.clientOptions);
  for (const value of values) await producer.send({ topic: "jobs", value });
  const queue = new QueueConsumer({
    ...cluster.clientOptions,
    groupId,
    topics: ["jobs"],
    ...options,
  });
  let count = 0;
  for await (const job of queue) {
    await job.reject("invalid");
    if (++count === values.length) break;
  }
  await queue.close();
}

async function counted(): Promise<number> {
  const text = await (await fetch(`${cluster.httpUrl}/metrics`)).text();
  return Number(/^ottla_share_queue_dead_letters\{.*\} (\d+)$/m.exec(text)?.[1]);
}

const call = async (request: string, body?: unknown) =>
  (await callApi(cluster.httpUrl, request, body)).json;

test("letters are counted and listed until they are discarded, beside those of a named topic", async () => {
  await reject(["a", "b", "c"]);
  await expect.poll(counted).toBe(3);
  const second = { letters: [{ partition: 0, offset: 1 }] };
  expect(await call(`POST ${PATH}/discard`, second)).toEqual({
    outcome: "done",
    discarded: 1,
    problems: [],
  });
  await reject(["d"], { deadLetterTopic: "named" });
  await expect.poll(counted).toBe(3);
  expect(await call(`GET ${PATH}`)).toMatchObject({ deadLetterTopic: "named", dead: 3 });
  const first = await call(`GET ${PATH}/dead-letters?limit=2`);
  const rest = await call(`GET ${PATH}/dead-letters?cursor=${first.cursor}`);
  expect([...first.letters, ...rest.letters]).toMatchObject([
    { value: "d", partition: 0, offset: 0 },
    { value: "c", partition: 10_000, offset: 2 },
    { value: "a", partition: 10_000, offset: 0 },
  ]);
  const oldest = { letters: [{ partition: 10_000, offset: 0 }] };
  expect(await call(`POST ${PATH}/discard`, oldest)).toEqual({
    outcome: "done",
    discarded: 1,
    problems: [],
  });
  await expect.poll(counted).toBe(2);
});

test.each(["classic", "consumer"] as const)(
  "a %s group's pattern leaves it out",
  async (groupProtocol) => {
    await using consumer = new Consumer({
      ...cluster.clientOptions,
      groupId: groupProtocol,
      groupProtocol,
    });
    await consumer.subscribe({ pattern: /.*(jobs|letters).*/ });
    for await (const _ of consumer) break;
    expect(consumer.assignment().map(({ topic }) => topic)).toEqual(["jobs"]);
  },
);

test("the letters of a deleted queue are still reported, and can be sent back", async () => {
  await using admin = new Admin(cluster.clientOptions);
  await using queues = new QueueAdmin(cluster.clientOptions);
  await admin.deleteGroups([groupId], { deleteConfigs: true });
  await expect.poll(counted).toBe(1);
  expect(await queues.redrive(groupId)).toMatchObject({ outcome: "done", sent: 1, skipped: 0 });
  await expect.poll(counted).toBe(0);
  await expect(queues.discard(groupId, {} as never)).rejects.toMatchObject({
    code: "INVALID_ARGUMENT",
  });
});

test("concurrent discards and redrives keep each other's marks", async () => {
  await using admin = new Admin(cluster.clientOptions);
  await using producer = new Producer(cluster.clientOptions);
  await using queues = new QueueAdmin(cluster.clientOptions);
  await admin.createTopics([{ name: "race", partitions: 1 }]);
  await producer.sendBatch("race", Array(12).fill({ value: "job" }));
  const queue = new QueueConsumer({ ...cluster.clientOptions, groupId: "race", topics: ["race"] });
  let left = 12;
  for await (const job of queue) {
    await job.reject("invalid");
    if (--left === 0) break;
  }
  await queue.close();
  const listed = async () => (await queues.deadLetters("race")).letters;
  await expect.poll(listed).toHaveLength(12);
  const letters = await listed();
  await Promise.all(
    letters
      .slice(0, 10)
      .map((letter, at) =>
        queues[at % 3 === 0 ? "redrive" : "discard"]("race", { letters: [letter] }),
      ),
  );
  expect(await listed()).toEqual(letters.slice(10));
});

/** Adds jobs to the queue's own topic, and waits until they are dead letters in the topic "shared". */
async function addShared(name: string, jobsCount: number): Promise<void> {
  await using producer = new Producer(cluster.clientOptions);
  await using queues = new QueueAdmin(cluster.clientOptions);
  await producer.sendBatch(name, Array(jobsCount).fill({ value: "job" }));
  const own = { groupId: name, topics: [name], deadLetterTopic: "shared" };
  await using queue = new QueueConsumer({ ...cluster.clientOptions, ...own });
  let left = jobsCount;
  for await (const job of queue) {
    void job.reject("invalid");
    if (--left === 0) break;
  }
  await queue.close();
  await expect
    .poll(async () => (await queues.describe(name)).jobs)
    .toEqual({ waiting: 0, active: 0, delayed: 0 });
}

test("queues that share a topic count their own letters, and discard only those that were counted", async () => {
  await using admin = new Admin(cluster.clientOptions);
  await admin.createTopics(["one", "many"].map((name) => ({ name, partitions: 1 })));
  await addShared("one", 2);
  await addShared("many", 600);
  const { dead, deadBefore: before } = await call("GET /queues/one");
  expect(dead).toBe(2);
  expect((await call("GET /queues?search=many")).queues).toMatchObject([{ dead: 600 }]);
  await addShared("one", 1);
  const discard = (body: object) => call("POST /queues/one/discard", { letters: "all", ...body });
  expect(await discard({ before })).toEqual({ outcome: "done", discarded: 2, problems: [] });
  expect(await discard({ before })).toEqual({ outcome: "nothing", discarded: 0, problems: [] });
  expect(await discard({ before: `${before}1` })).toMatchObject({
    error: { code: "PREVIEW_OUTDATED" },
  });
  expect(await discard({ before: "now" })).toMatchObject({ error: { field: "before" } });
  const idOf = (offset: number) => ({ partition: 0, offset });
  expect(await discard({ letters: [idOf(603)] })).toMatchObject({ error: { field: "letters" } });
  const letters = [idOf(0), idOf(602), idOf(602)];
  expect(await discard({ letters })).toMatchObject({ outcome: "partly", discarded: 1 });
  expect(await call("GET /queues/many")).toMatchObject({ dead: 600, deadComplete: true });
});

test("redrives of all letters at the same time send each job once", async () => {
  await using admin = new Admin(cluster.clientOptions);
  await using queues = new QueueAdmin(cluster.clientOptions);
  const overHttp = () => call("POST /queues/many/redrive", { letters: "all" });
  const results = await Promise.all([overHttp(), overHttp(), queues.redrive("many")]);
  const told = results.map(({ outcome, sent }) => `${outcome} ${sent}`);
  expect(told.sort((a, b) => a.localeCompare(b))).toEqual(["done 600", "nothing 0", "nothing 0"]);
  const ends = await admin.listOffsets([{ topic: "many", partition: 0, offset: "end" }]);
  expect(ends).toMatchObject([{ offset: 1_200 }]);
});

test("a pause of a paused queue is nothing to do", async () => {
  for (const action of ["pause", "resume"]) {
    expect(await call(`POST /queues/one/${action}`, {})).toEqual({ outcome: "done" });
    await metadataApplied(cluster);
    expect(await call(`POST /queues/one/${action}`, {})).toEqual({ outcome: "nothing" });
  }
});
