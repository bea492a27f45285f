/** Runs before an upgrade. If the upgrade removes a broker's pod, it moves the broker's replicas away. */
import type { Admin } from "../../client/index.ts";
import { OttlaError } from "../../core/model/errors.ts";
import { formatJob, isMoving } from "../reassign/wording.ts";
import type { KubernetesApi, Log } from "./api.ts";
import { waitFor } from "./wait.ts";

export interface DrainSpec {
  readonly statefulSet: string;
  /** The number of brokers after the upgrade. */
  readonly replicas: number;
  readonly throttleBytesPerSecond: number;
  readonly allowFewerRacks: boolean;
}

export type DrainAdmin = Pick<
  Admin,
  "describeCluster" | "describeReassignment" | "planDecommission" | "executeReassignment"
>;

interface StatefulSet {
  readonly metadata: { readonly generation: number };
  readonly spec: { readonly replicas: number };
}

const JOB_MS = 86_400_000;

export async function drain(
  api: KubernetesApi,
  admin: DrainAdmin,
  spec: DrainSpec,
  log: Log,
): Promise<void> {
  const path = `/apis/apps/v1/namespaces/{namespace}/statefulsets/${spec.statefulSet}`;
  const set = await api.get<StatefulSet>(path);
  // An upgrade that removes no pod must work while the brokers are down, because it may be the fix.
  if (set === undefined || set.spec.replicas <= spec.replicas) return log("no broker is removed");

  const cluster = await admin.describeCluster();
  const isLeaving = (id: number): boolean => id > spec.replicas && id <= set.spec.replicas;
  const voter = cluster.quorum?.voters.find(({ id }) => isLeaving(id));
  if (voter) throw refusal(spec, `broker ${voter.id} is a voter of the controller quorum`);
  const leaving = cluster.brokers.map(({ id }) => id).filter(isLeaving);
  if (leaving.length > 1) {
    const next = Math.max(...leaving) - 1;
    throw refusal(spec, `brokers are removed one at a time, so set it to ${next} first`);
  }
  for (const id of leaving) await decommission(admin, id, spec, log);

  // The chart's admission policy reads this. The generation makes it valid for one change only.
  const drained = `${spec.replicas}@${set.metadata.generation}`;
  await api.patch(path, { metadata: { annotations: { "ottla.io/drained": drained } } });
}

async function decommission(admin: DrainAdmin, id: number, spec: DrainSpec, log: Log) {
  let said = "";
  const settled = () =>
    waitFor("the reassignment job", JOB_MS, async () => {
      const job = await admin.describeReassignment();
      if (job === null) return null;
      if (said !== job.state + job.movesDone + job.message) log(formatJob(job));
      said = job.state + job.movesDone + job.message;
      return isMoving(job) ? undefined : job;
    });
  // An earlier attempt of this upgrade may have started the job.
  const before = await settled();
  if (before?.brokerId === id && before.state === "drained") return;
  if (!(await admin.describeCluster()).brokers.some((broker) => broker.id === id)) return;

  const { allowFewerRacks, throttleBytesPerSecond } = spec;
  const plan = await admin.planDecommission(id, { allowFewerRacks });
  if (plan.refusals.length > 0) throw refusal(spec, plan.refusals.join(" "));
  const started = await admin.executeReassignment(plan, { throttleBytesPerSecond });
  const job = await settled();
  if (job?.id !== started.id || (job.state !== "drained" && job.state !== "completed")) {
    throw refusal(spec, `broker ${id} was not drained. ${job === null ? "" : formatJob(job)}`);
  }
}

function refusal({ replicas }: DrainSpec, reason: string): OttlaError {
  const message = `replicas cannot be lowered to ${replicas}: ${reason}`;
  return new OttlaError("INVALID_ARGUMENT", message, { field: "replicas" });
}
