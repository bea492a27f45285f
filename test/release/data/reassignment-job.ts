/** The reassignment job of a fixture, from format 7 on. With one broker, it has no moves. */
import type { Admin } from "../../../src/client/index.ts";
import { eventually } from "../../../tools/support/eventually.ts";

export const JOB = { throttleBytesPerSecond: 1_000_000, maxMovesPerBroker: 2 };

export async function writeReassignmentJob(admin: Admin): Promise<void> {
  await admin.executeReassignment(await admin.planRebalance(), JOB);
  await eventually("the job has completed", async () => {
    return (await admin.describeReassignment())?.state === "completed";
  });
}
