/** Tells whether a broker that has exited was decommissioned. A restart would register it again. */
import type { AdminOptions } from "../../client/index.ts";
import type { BrokerId } from "../../core/model/ids.ts";
import { leavingBrokers } from "../../core/model/leaving.ts";

/** `startedMs` is when the broker's process started. False if the cluster does not answer. */
export async function wasDecommissioned(
  connection: AdminOptions,
  id: BrokerId,
  startedMs: number,
): Promise<boolean> {
  try {
    const { Admin } = await import("../../client/index.ts");
    await using admin = new Admin(connection);
    const job = await admin.describeReassignment();
    if (job === null || !leavingBrokers(job).includes(id)) return false;
    // The cluster keeps its last job, also after the broker has joined again.
    const isOfThisRun = job.startedMs + job.elapsedMs >= startedMs;
    return job.state === "drained" || (job.state === "completed" && isOfThisRun);
  } catch {
    return false;
  }
}
