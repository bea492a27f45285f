/** Format 11: deduplication ids, a queue's count of lost jobs, and the lock of a running job. */
import type { Admin } from "../../../src/client/index.ts";
import { eventually } from "../../../tools/support/eventually.ts";
import type { Build } from "../builds.ts";

/** Names a topic and its share group. */
export const INVOICES = "invoices";
/** The longest that is allowed. */
const TTL_MS = 10 * 365 * 86_400_000;

export function invoice(id: string) {
  return { topic: INVOICES, value: id, deduplication: { id, ttlMs: TTL_MS } };
}

/** Of three jobs, the first is lost, the second is running in the returned worker, and the third is done. */
export async function writeJobs(build: Build, bootstrapServers: readonly string[], admin: Admin) {
  await admin.createTopics([{ name: INVOICES, partitions: 1 }]);
  await using producer = new build.sdk.Producer({ bootstrapServers });
  for (const id of ["lost", "running", "running", "done"]) await producer.send(invoice(id));
  const queue = invoiceQueue(build, bootstrapServers);
  const jobs = queue.messages();
  await (await jobs.next()).value!.release({ delayMs: 3_600_000 });
  await jobs.next();
  const last = (await jobs.next()).value!;
  await admin.deleteRecords([{ topic: INVOICES, partition: 0, beforeOffset: 1 }]);
  await using queues = new build.sdk.QueueAdmin({ bootstrapServers });
  await eventually("the loss is counted", async () => (await queues.describe(INVOICES)).lost === 1);
  await last.ack();
  return queue;
}

export function invoiceQueue(build: Build, bootstrapServers: readonly string[]) {
  const options = { bootstrapServers, groupId: INVOICES, topics: [INVOICES] };
  return new build.sdk.QueueConsumer({
    ...options,
    autoOffsetReset: "earliest",
    lockDurationMs: 3_000,
  });
}
