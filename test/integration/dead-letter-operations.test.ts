/** A queue's default dead-letter topic over HTTP and in the metrics, also after the queue has changed. */
import { afterAll, beforeAll, expect, test } from "vitest";
import { Admin, Consumer, Producer, QueueAdmin, QueueConsumer } from "../../src/client/index.ts";
import { type Cluster, startCluster } from "../../src/testing/index.ts";
import { callApi } from "../support/http-api.ts";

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
  expect(await call(`POST ${PATH}/discard`, second)).toEqual({ discarded: 1 });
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
  expect(await call(`POST ${PATH}/discard`, oldest)).toEqual({ discarded: 1 });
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
  expect(await queues.redrive(groupId)).toEqual({ sent: 1, skipped: 0 });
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
