// Adds two jobs, cancels the long one once it has made progress, and prints each change of a status.
import { randomUUID } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";
import { openJobs } from "./jobs.js";

const jobs = await openJobs();

/** @param {string} name @param {{ pages: number, urgent?: boolean }} job */
async function follow(name, job) {
  const id = `${name}-${randomUUID().slice(0, 8)}`;
  await jobs.add(id, job);
  for (let shown = ""; ; await sleep(100)) {
    const status = await jobs.status(id);
    const line = `${name}: ${JSON.stringify(status)}`;
    if (line !== shown) console.log(line);
    shown = line;
    if (status?.state !== "waiting" && status?.state !== "running") return;
    if (name === "yearly" && status.progress) await jobs.cancel(id);
  }
}

await Promise.all([follow("yearly", { pages: 100 }), follow("daily", { pages: 3, urgent: true })]);
await jobs.close();
