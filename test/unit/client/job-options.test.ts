/** What the producer refuses before a job can run at the wrong time, or twice. */
import { expect, onTestFinished, test, vi } from "vitest";
import { Producer } from "../../../src/client/index.ts";
import { scheduleHeaders } from "../../../src/client/producer/scheduled-sends.ts";
import { jobOf } from "../../../src/client/queue/admin/letters.ts";
import { MemoryCluster } from "./memory-cluster.ts";

const job = { topic: "t", value: "v" };
const recurring = { ...job, cron: "@daily", scheduleId: "s" };
const deduplication = { id: "a", ttlMs: 1 };

function producerWith(options = {}, cluster = new MemoryCluster()) {
  cluster.createTopic("t", 1);
  const { bootstrapServers } = cluster;
  return new Producer({ bootstrapServers, environment: { transport: cluster }, ...options });
}

test.each([
  ["delay delay_ms dealyMs DelaySeconds startAfter", "delayMs"],
  ["runAt deliveryAt scheduledFor", "deliverAt"],
  ["repeat pattern every corn endDate limit immediately", "cron"],
  ["tz timezone", "timeZone"],
  ["jobId dedupe deduplicaton debounce", "deduplication"],
])("%s are refused, naming %s", async (names, advice) => {
  await using producer = producerWith();
  for (const field of names.split(" ")) {
    const option: object = { [field]: 5 };
    const error = { code: "INVALID_ARGUMENT", field, message: expect.stringContaining(advice) };
    await expect(producer.send({ ...recurring, ...option })).rejects.toMatchObject(error);
    await expect(producer.send(job, option)).rejects.toMatchObject(error);
    const forwarded = { ...recurring, offset: 1, partition: 0, ...option };
    await expect(producer.sendBatch("t", [job, forwarded])).rejects.toMatchObject(error);
  }
  expect((await producer.send(job)).offset).toBe(0);
});

test("an application's data, and options that change no time, only cause a warning", async () => {
  const warnings = vi.spyOn(process, "emitWarning").mockImplementation(() => undefined);
  onTestFinished(() => warnings.mockRestore());
  await using producer = producerWith();
  const data = {
    priority: 1,
    attempts: 3,
    limit: 2,
    count: 2,
    timezone: "UTC",
    scheduled: true,
    jobId: "j",
    scheduledAt: 1,
  };
  expect((await producer.send({ ...job, ...data })).offset).toBe(0);
  expect(warnings.mock.calls.join()).toMatch(/a topic for each priority.*set retry/);
  const timings = [
    { delay: 5 },
    { pattern: "0 9 * * *" },
    { options: { delay: 5 } },
    { schedule: { delayMs: 5 } },
  ];
  for (const timing of timings) {
    await expect(producer.send({ ...job, ...timing })).rejects.toThrow("on the record");
  }
  scheduleHeaders("t", { ...job, scheduleId: "s", deliverAt: 1.5e12 }, 1.6e12);
  expect(warnings.mock.calls.join()).toContain("to deliver it once");
});

test("a record's own options are refused anywhere else", async () => {
  await using producer = producerWith();
  for (const option of [{ delayMs: 5 }, { deduplication }, { defaultJobOptions: { delay: 5 } }]) {
    await expect(producer.send(job, option as object)).rejects.toThrow("on the record");
    expect(() => producerWith(option)).toThrow("on the record");
  }
});

test("a consumed message is forwarded, also with a header that an older release stored", async () => {
  await using producer = producerWith();
  const headers = { "ottla.deduplication.id": "a" };
  const message = { ...job, headers, offset: 7, deliveryCount: 2, delay: 0 };
  expect((await producer.send(message)).offset).toBe(0);
  await expect(producer.send({ ...job, headers })).rejects.toThrow("set deduplication");
  const letter = {
    key: null,
    value: null,
    headers: [{ key: "ottla.deduplication.id", value: null }],
  };
  expect(jobOf(letter as never).headers).toEqual([]);
});

test.each([
  [{ deduplication: "a" }, "{ id, ttlMs }"],
  [{ deduplication: { id: "a" } }, "deduplication.ttlMs"],
  [{ deduplication: { id: "a", ttl: 5 } }, "use id and ttlMs"],
  [{ deduplication: { id: "a", ttlMs: Number.NaN } }, "deduplication.ttlMs"],
  [{ deduplication: { id: 1, ttlMs: 1 } }, "deduplication.id"],
  [{ deduplication: { id: "é".repeat(513), ttlMs: 1 } }, "1024 bytes"],
  [{ deduplication: { id: "\ud800", ttlMs: 1 } }, "UTF-8"],
  [{ deduplication: { ...deduplication, replace: true } }, "scheduleId"],
  [{ deduplication, scheduleId: "s", delayMs: 1 }, "scheduleId"],
  [{ deduplication, timestamp: 1 }, "timestamp"],
])("bad deduplication %# is refused", async (fields: object, words) => {
  await using producer = producerWith();
  await expect(producer.send({ ...job, ...fields })).rejects.toThrow(words);
});

test("deduplication needs a result", async () => {
  await using producer = producerWith({ acks: 0 });
  await expect(producer.send({ ...job, deduplication })).rejects.toThrow("acks 0");
});
