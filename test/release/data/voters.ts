/** The stored voters and the decommission of a machine in a fixture, from format 13 on. */
import type { Admin, ChangeVotersOptions } from "../../../src/client/index.ts";
import { eventually } from "../../../tools/support/eventually.ts";
import type { Build } from "../builds.ts";
import type { MixedCluster } from "../mixed-cluster.ts";
import { JOB } from "./reassignment-job.ts";

export const LEAVING = { machine: "server-2", brokerIds: [2] };

/** A second machine joins, votes and leaves. Call it last, so that no partition is placed on it. */
export async function writeVoters(
  build: Build,
  cluster: MixedCluster,
  admin: Admin,
  options: ChangeVotersOptions,
): Promise<void> {
  await cluster.start(2, build, { "broker.machine": LEAVING.machine });
  for (const ids of [[1, 2], [1]]) {
    await admin.changeVoters(ids, options);
    await eventually(`the voters are ${ids}`, async () => {
      return (await admin.describeCluster()).quorum?.voters.length === ids.length;
    });
  }
  await admin.executeReassignment(await admin.planMachineDecommission(LEAVING.machine), JOB);
  await cluster.stop(2);
  await eventually("the job has completed", async () => {
    return (await admin.describeReassignment())?.state === "completed";
  });
}
