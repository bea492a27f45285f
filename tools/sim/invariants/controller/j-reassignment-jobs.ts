/**
 * The reassignment job, checked at each entry of the committed log:
 * - J1: no broker copies more of the job's replicas at once than the job allows.
 * - J2: a broker that is being decommissioned gets no new replica.
 * - J3: a decommission completes only if its broker holds no replica and is unregistered.
 * - J4: a move counts as done only if its partition has exactly the planned replicas.
 */
import { type Invariant, partitionsOf, type RunContext } from "../../observers/run-context.ts";
import { partitionSteps } from "./partition-steps.ts";

export function reassignmentJobs(context: Pick<RunContext, "fail">): Invariant {
  return {
    onMetadata(step) {
      const { before, after, records } = step;
      const [old, job] = [before.reassignmentJob, after.reassignmentJob];
      if (job === undefined || old?.id !== job.id) return;
      const copies = job.moving.flatMap(({ from, to }) => to.filter((id) => !from.includes(id)));
      for (const id of new Set(copies)) {
        const { length } = copies.filter((each) => each === id);
        if (length <= job.maxMovesPerBroker) continue;
        context.fail("J1 concurrent moves", `broker ${id} copies ${length} replicas`);
      }
      for (const record of records) {
        if (record.type !== "reassignment-job-change") continue;
        for (const move of old.moving.filter((_, position) => record.done?.includes(position))) {
          const state = after.topics.get(move.topicId)?.partitions[move.partition];
          if (state?.replicas.join() === move.to.join()) continue;
          context.fail("J4 a done move", `${JSON.stringify(move)} is on ${state?.replicas}`);
        }
      }
      const { brokerId } = job;
      if (brokerId === null || (old.state !== "running" && old.state !== "drained")) return;
      for (const { key, before: was, after: is } of partitionSteps(step)) {
        if (!is.replicas.includes(brokerId) || was?.replicas.includes(brokerId) === true) continue;
        context.fail("J2 a draining broker", `broker ${brokerId} gets a replica of ${key}`);
      }
      if (job.state !== "completed") return;
      const holds = [...partitionsOf(after)].some(([, { replicas }]) =>
        replicas.includes(brokerId),
      );
      if (holds || after.brokers.has(brokerId)) {
        context.fail("J3 a completed decommission", `broker ${brokerId} is still in use`);
      }
    },
  };
}
