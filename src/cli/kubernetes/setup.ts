/** Waits for the brokers, applies the chart's values, and rebalances. */
import { whyNoMoves } from "../../api/services/inspect/plan-wording.ts";
import type { Admin } from "../../client/index.ts";
import { OttlaError, toOttlaError } from "../../core/model/errors.ts";
import type { Target } from "../../resources/target.ts";
import { formatJob, isMoving } from "../reassign/wording.ts";
import type { KubernetesApi, Log } from "./api.ts";
import { applyValues, type Values } from "./values.ts";
import { waitFor } from "./wait.ts";

export interface SetupSpec extends Values {
  /** Placement needs brokers 1 to this number to be live. */
  readonly brokers: number;
  readonly rebalance?: { readonly throttleBytesPerSecond: number };
}

const BROKERS_MS = 900_000;
/** A longer rebalance continues in the controller, so that it does not time out the upgrade. */
const FOLLOW_MS = 120_000;

export async function setUp(
  api: KubernetesApi,
  target: Target,
  spec: SetupSpec,
  log: Log,
): Promise<void> {
  const { admin } = target;
  await waitFor(`${spec.brokers} live brokers`, BROKERS_MS, async () => {
    const cluster = await admin.describeCluster().catch((thrown: unknown) => {
      const error = toOttlaError(thrown);
      if (error.code.endsWith("AUTHENTICATION_FAILED")) throw error;
      log(error.message);
    });
    const live = cluster?.brokers.filter(
      ({ fenced, id, inControlledShutdown }) =>
        id <= spec.brokers && !fenced && !inControlledShutdown,
    );
    return live?.length === spec.brokers || undefined;
  });
  await applyValues(api, target, spec, log);
  if (spec.rebalance) await rebalance(admin, spec.rebalance.throttleBytesPerSecond, log);
}

export async function rebalance(
  admin: Admin,
  throttleBytesPerSecond: number,
  log: Log,
): Promise<void> {
  const before = await admin.describeReassignment();
  if (before?.kind !== "rebalance" || !isMoving(before)) {
    const plan = await admin.planRebalance();
    if (plan.refusals.length > 0) {
      throw new OttlaError("INVALID_ARGUMENT", `cannot rebalance: ${plan.refusals.join(" ")}`);
    }
    if (plan.moves.length === 0) return log([whyNoMoves(plan), ...plan.warnings].join(" "));
    await admin.executeReassignment(plan, { throttleBytesPerSecond });
  }
  const leaveMs = performance.now() + FOLLOW_MS;
  const job = await waitFor("the rebalance", 2 * FOLLOW_MS, async () => {
    const job = await admin.describeReassignment();
    return job !== null && isMoving(job) && performance.now() < leaveMs ? undefined : job;
  });
  if (job?.state === "failed") throw new OttlaError("INVALID_ARGUMENT", formatJob(job));
  if (job !== null) log(formatJob(job));
}
