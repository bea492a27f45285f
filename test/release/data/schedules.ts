/** Format 10: scheduled records in each state, and a job that waits for its retry. */
import assert from "node:assert/strict";
import type { Admin } from "../../../src/client/index.ts";
import { eventually } from "../../../tools/support/eventually.ts";
import type { Build } from "../builds.ts";
import { readPartition } from "../read-partition.ts";

/** It gains records with time, so it is not in a fixture's manifest. */
export const REMINDERS_TOPIC = "reminders";
export const YEARLY = { scheduleId: "yearly", cron: "0 9 1 7 *", timeZone: "Asia/Tokyo" };
/** Names a topic and its share group. */
export const RETRIES = "retries";
/** Longer than the rest of the recording, and over when a test opens the fixture. */
const SOON_MS = 30_000;

export async function writeSchedules(
  build: Build,
  bootstrapServers: readonly string[],
  admin: Admin,
): Promise<void> {
  const topic = REMINDERS_TOPIC;
  await admin.createTopics([{ name: topic, partitions: 1 }]);
  await using producer = new build.sdk.Producer({ bootstrapServers });
  await producer.send({ topic, value: "delivered", scheduleId: "once", deliverAt: Date.now() });
  await eventually(
    "the first reminder is delivered",
    async () => (await remindersOf(build, bootstrapServers)).length > 0,
  );
  await producer.send({ topic, value: "cancelled", scheduleId: "gone", delayMs: SOON_MS });
  assert.ok((await admin.cancelSchedule({ topic, scheduleId: "gone" })).cancelled);
  await producer.send({ topic, value: "replaced", scheduleId: "nästa", delayMs: SOON_MS });
  await producer.send({ topic, value: "pending", scheduleId: "nästa", delayMs: SOON_MS });
  await admin.createSchedule({ topic, value: YEARLY.scheduleId, ...YEARLY });
}

/** The delivered values, without those of the recurring schedule. */
export async function remindersOf(build: Build, bootstrapServers: readonly string[]) {
  const read = readPartition(build, bootstrapServers, { topic: REMINDERS_TOPIC, partition: 0 });
  return (await read).map(({ value }) => String(value)).filter((it) => it !== YEARLY.scheduleId);
}

/** Leaves the first of two jobs waiting for its retry, and the second one finished. */
export async function writeDelayedRetry(
  build: Build,
  bootstrapServers: readonly string[],
  admin: Admin,
): Promise<void> {
  await admin.createTopics([{ name: RETRIES, partitions: 1 }]);
  await using producer = new build.sdk.Producer({ bootstrapServers });
  await producer.sendBatch(RETRIES, [{ value: "retried" }, { value: "done" }]);
  await using queue = retryQueue(build, bootstrapServers);
  for await (const job of queue.messages()) {
    if (job.offset === 0) await job.release({ delayMs: SOON_MS });
    else return await job.ack();
  }
}

function retryQueue(build: Build, bootstrapServers: readonly string[]) {
  const options = { bootstrapServers, groupId: RETRIES, topics: [RETRIES] };
  return new build.sdk.QueueConsumer({ ...options, autoOffsetReset: "earliest" });
}
