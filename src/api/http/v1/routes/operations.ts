/** The routes that move partitions and votes between brokers, and the one that upgrades the cluster. */
import type { Admin, ReassignmentJob, ReassignmentPlan } from "../../../../client/index.ts";
import { named } from "../../../../core/base/text.ts";
import { OttlaError, toOttlaError } from "../../../../core/model/errors.ts";
import { leavingBrokers } from "../../../../core/model/leaving.ts";
import { HttpError, shown } from "../../errors.ts";
import {
  DecommissionRequest,
  JobChange,
  JobQuery,
  JobStatus,
  PlanResult,
  ReassignRequest,
  RebalanceRequest,
  StopCheck,
  ThrottleChange,
  UpgradeRequest,
  UpgradeResult,
  VotersRequest,
  VotersResult,
} from "../operations-contract.ts";
import { type Call, type Route, route } from "../route.ts";

export const OPERATION_ROUTES: readonly Route[] = [
  route({
    method: "POST",
    path: "/cluster/rebalance",
    api: "admin",
    name: "rebalanceCluster",
    summary: "Plan a rebalance, or start it",
    body: RebalanceRequest,
    response: PlanResult,
    handle: (call) => planned(call, (admin) => admin.planRebalance()),
  }),
  route({
    method: "POST",
    path: "/brokers/{id}/decommission",
    api: "admin",
    name: "decommissionBroker",
    summary: "Plan to drain and unregister a broker, or start that",
    body: DecommissionRequest,
    response: PlanResult,
    handle: async (call) => {
      const { body, exchange, params } = call;
      const id = /^\d+$/.test(params.id) ? Number(params.id) : -1;
      if (!exchange.broker.image().brokers.has(id)) {
        const message = `there is no broker ${shown(params.id)}`;
        throw new HttpError(404, "BROKER_ID_NOT_REGISTERED", message, "id");
      }
      const { allowFewerRacks } = body;
      return await planned(call, (admin) => admin.planDecommission(id, { allowFewerRacks }));
    },
  }),
  route({
    method: "POST",
    path: "/machines/{machine}/decommission",
    api: "admin",
    name: "decommissionMachine",
    summary: "Plan to drain and unregister all nodes of a machine, or start that",
    body: DecommissionRequest,
    response: PlanResult,
    handle: (call) => {
      const { allowFewerRacks } = call.body;
      return planned(call, (admin) =>
        admin.planMachineDecommission(call.params.machine, { allowFewerRacks }),
      );
    },
  }),
  route({
    method: "GET",
    path: "/machines/{machine}/can-stop",
    api: "admin",
    name: "checkStop",
    summary:
      "Say whether a machine can stop without the loss of the quorum or a writable partition",
    response: StopCheck,
    handle: ({ exchange, gateway, params: { machine } }) =>
      gateway.withAdmin(exchange.caller, (admin) => admin.checkStop({ machine })),
  }),
  route({
    method: "POST",
    path: "/cluster/voters",
    api: "admin",
    name: "changeVoters",
    summary: "Check new voters for the controller quorum, or set them",
    body: VotersRequest,
    response: VotersResult,
    handle: async ({ body: { confirm, execute, expectedIds, voterIds }, exchange, gateway }) => {
      const result = await gateway.withAdmin(exchange.caller, (admin) =>
        admin.changeVoters(voterIds, { confirm, expectedIds, validateOnly: !execute }),
      );
      return { ...result, executed: execute };
    },
  }),
  route({
    method: "POST",
    path: "/reassignment",
    api: "admin",
    name: "reassignPartitions",
    summary: "Check new replicas for partitions, or start to move them",
    body: ReassignRequest,
    response: PlanResult,
    handle: (call) => {
      const { allowFewerRacks, partitions } = call.body;
      return planned(call, (admin) => admin.planReassignment(partitions, { allowFewerRacks }));
    },
  }),
  route({
    method: "GET",
    path: "/reassignment",
    api: "admin",
    name: "getReassignment",
    summary: "Describe the current or last reassignment, rebalance or decommission",
    response: JobStatus,
    handle: async ({ exchange, gateway }) => ({
      job: await gateway.withAdmin(exchange.caller, (admin) => admin.describeReassignment()),
    }),
  }),
  route({
    method: "PATCH",
    path: "/reassignment",
    api: "admin",
    name: "throttleReassignment",
    summary: "Change the job's throttle",
    query: JobQuery,
    body: ThrottleChange,
    response: JobChange,
    handle: (call) => {
      const rate = call.body.throttleBytesPerSecond;
      return changeJob(
        call,
        (admin) => admin.throttleReassignment(rate),
        ({ throttleBytesPerSecond }) => throttleBytesPerSecond === rate,
      );
    },
  }),
  route({
    method: "DELETE",
    path: "/reassignment",
    api: "admin",
    name: "cancelReassignment",
    summary: "Cancel the job",
    query: JobQuery,
    response: JobChange,
    handle: (call) =>
      changeJob(
        call,
        (admin) => admin.cancelReassignment(),
        ({ state }) => state === "cancelling" || state === "cancelled",
      ),
  }),
  route({
    method: "POST",
    path: "/cluster/upgrade",
    api: "admin",
    name: "upgradeCluster",
    summary: "Check that metadata.version can be raised, or raise it",
    body: UpgradeRequest,
    response: UpgradeResult,
    handle: async ({ body: { execute, metadataVersion }, exchange, gateway }) => {
      const result = await gateway.withAdmin(exchange.caller, (admin) =>
        admin.upgradeCluster({ metadataVersion, validateOnly: !execute }),
      );
      return { ...result, executed: execute };
    },
  }),
];

function planned(
  { body, exchange, gateway }: Call<never, unknown, RebalanceRequest>,
  makePlan: (admin: Admin) => Promise<ReassignmentPlan>,
) {
  const { execute, maxMovesPerBroker, plan: previewed, throttleBytesPerSecond } = body;
  return gateway.withAdmin(exchange.caller, async (admin) => {
    const current = await makePlan(admin);
    if (!execute) return { plan: current, job: null };
    // Sizes change all the time, and with them the moves of a new plan. The previewed ones still hold.
    const plan = previewed ?? current;
    const [was, is] = [scopeOf(plan), scopeOf(current)];
    if (was !== is) throw outdated(`the preview was of ${was}, and this is now ${is}`, "plan");
    const isEmpty = plan.moves.length + plan.refusals.length === 0 && plan.kind !== "decommission";
    if (isEmpty) return { plan, job: null };
    try {
      const options = { maxMovesPerBroker, throttleBytesPerSecond };
      return { plan, job: await admin.executeReassignment(plan, options) };
    } catch (thrown) {
      const { code, message } = toOttlaError(thrown);
      if (code !== "INVALID_REPLICA_ASSIGNMENT" || previewed?.refusals.length !== 0) throw thrown;
      throw outdated(`the cluster has changed since the preview, and ${message}`, "plan");
    }
  });
}

/** What a plan does besides its moves. The controller derives this anew when the job starts. */
function scopeOf({ allowFewerRacks, brokerId, kind, leaving, voters }: ReassignmentPlan): string {
  return [
    `a ${kind}`,
    brokerId !== null && `of ${named("node", leavingBrokers({ brokerId, leaving }))}`,
    leaving && `on machine ${leaving.machine}`,
    voters && `that changes the voters from ${voters.from} to ${voters.to}`,
    allowFewerRacks && "with allowFewerRacks",
  ]
    .filter(Boolean)
    .join(" ");
}

function changeJob(
  { exchange, gateway, query: { id } }: Call<never, JobQuery>,
  change: (admin: Admin) => Promise<ReassignmentJob>,
  isChanged: (job: ReassignmentJob) => boolean,
) {
  return gateway.withAdmin(exchange.caller, async (admin) => {
    // A user without rights should be told of the one that the change needs.
    const looks = id !== undefined || exchange.broker.allows("describe", "cluster");
    const before = looks ? await admin.describeReassignment() : null;
    if (before !== null && id !== undefined && before.id !== id) {
      throw outdated(`that job has ended, and a ${before.kind} job has replaced it`, "id");
    }
    return { job: await change(admin), changed: before === null || !isChanged(before) };
  });
}

function outdated(message: string, field: string): OttlaError {
  return new OttlaError("PREVIEW_OUTDATED", message, { field });
}
