// Renders reports, urgent ones first, and records each job's progress and result.
import { setTimeout as sleep } from "node:timers/promises";
import { QueueConsumer } from "ottla";
import { bootstrapServers, JOB_TOPICS, openJobs } from "./jobs.js";

const jobs = await openJobs();
const queue = new QueueConsumer({
  bootstrapServers,
  groupId: "reports",
  topics: JOB_TOPICS,
  byPriority: true,
  keyDeserializer: String,
  valueDeserializer: (bytes) => JSON.parse(String(bytes)),
});
for (const signal of ["SIGINT", "SIGTERM"]) process.once(signal, () => void queue.close());

/**
 * @param {string} id @param {number} pages @param {AbortSignal} signal
 * @returns {Promise<import("./jobs.js").Status>}
 */
async function render(id, pages, signal) {
  if (!(pages >= 1)) return { state: "failed", error: "a report needs a page" };
  for (let page = 0; page < pages; page++) {
    if (await jobs.isCancelled(id)) return { state: "cancelled" };
    await jobs.setStatus(id, { state: "running", progress: Math.floor((100 * page) / pages) });
    await sleep(200, undefined, { signal });
  }
  return { state: "done", result: `${id}.pdf` };
}

await queue.run({
  concurrency: 2,
  eachMessage: async ({ isLastDelivery, key: id, signal, value: { pages } }) => {
    // A job arrives again if its worker died just after finishing it.
    if ((await jobs.status(id))?.state === "done") return;
    try {
      await jobs.setStatus(id, await render(id, pages, signal));
    } catch (error) {
      // After an abort, another worker may have the job, and its status.
      const state = isLastDelivery ? "failed" : "waiting";
      if (!signal.aborted) await jobs.setStatus(id, { state, error: String(error) });
      throw error;
    }
  },
});
await jobs.close();
