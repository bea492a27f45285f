/** Finds the steps that the cluster would refuse, before any of them runs. */
import type { Admin } from "../client/admin/admin.ts";
import type { ErrorCode, OttlaError } from "../core/model/errors.ts";
import { brokenLimits } from "./core/broken-limits.ts";
import { about, type Current, type Resources, type Step } from "./core/model.ts";
import { batchesOf, type Context, send } from "./requests.ts";
import { isDenied, isRefusal } from "./target.ts";

const VIOLATION = "POLICY_VIOLATION";

export interface Refusal {
  readonly code: ErrorCode;
  readonly message: string;
  /** The step may be valid, but the caller lacks a right or a password file. */
  readonly isOfCaller: boolean;
}

export async function refusalsOf(
  steps: readonly Step[],
  wanted: Resources,
  current: Current,
  context: Context,
): Promise<Refusal[]> {
  const batches = batchesOf(steps);
  const actions = batches.map(([step]) => step?.action);
  // The controller validates each request against the limits and partitions that exist now.
  const isLimitStale =
    actions.includes("set-limit") ||
    actions.includes("delete-topic") ||
    actions.filter((action) => action === "create-topic" || action === "add-partitions").length > 1;
  const broken = isLimitStale
    ? await testLimits(context.target.admin, steps, wanted, current).catch((thrown: unknown) => {
        // If the caller may not read the limits, the controller's answers count.
        if (isDenied(thrown)) return undefined;
        throw thrown;
      })
    : undefined;
  const refusals = (broken ?? []).map(
    (message): Refusal => ({
      code: VIOLATION,
      isOfCaller: false,
      message: `${message} (${VIOLATION})`,
    }),
  );
  for (const batch of batches) {
    for (let rest = batch; rest.length > 0; ) {
      const found = await firstRefused(rest, context);
      if (found === undefined) break;
      const { code, field = "", message } = found.error;
      const { action, entry } = rest[found.index]!;
      rest = rest.slice(found.index + 1);
      if (code === VIOLATION && broken !== undefined && entry.id.startsWith("topic ")) continue;
      const path = field.includes(".") ? ["configs", field] : [field];
      const isOfCaller =
        isDenied(found.error) || action === "create-user" || action === "set-password";
      const reason = `${message.replace(`${entry.id}: `, "")} (${code})`;
      refusals.push({ code, isOfCaller, message: about(entry, reason, ...path) });
      break;
    }
  }
  return refusals;
}

/** Bisects for the shortest start of the batch that is refused, because steps can break a limit together. */
async function firstRefused(
  batch: readonly Step[],
  context: Context,
): Promise<{ index: number; error: OttlaError } | undefined> {
  let found: { index: number; error: OttlaError } | undefined;
  let accepted = 0;
  for (let length = batch.length; length > accepted; ) {
    try {
      await send(batch.slice(0, length), context);
      accepted = length;
    } catch (error) {
      if (!isRefusal(error)) throw error;
      found = { index: length - 1, error };
    }
    length = Math.ceil((accepted + (found?.index ?? 0)) / 2);
  }
  return found;
}

async function testLimits(
  admin: Admin,
  steps: readonly Step[],
  wanted: Resources,
  current: Current,
): Promise<string[] | undefined> {
  const all = [...(await admin.describeTopicLimits()), ...wanted.limits];
  if (all.length === 0 || wanted.topics.length === 0) return undefined;
  const limits = [...new Map(all.map((limit) => [limit.prefix, limit])).values()];
  const { brokers } = await admin.describeCluster();
  const broker = brokers.find(({ fenced }) => !fenced);
  const [config] = await admin.describeConfigs([
    { type: "broker", name: String(broker?.id ?? "") },
  ]);
  const given = config?.entries.filter(({ source }) => source !== "DEFAULT_CONFIG");
  const properties = new Map(given?.map(({ key, value }) => [key, value]));
  return brokenLimits(steps, current, limits, { brokersCount: brokers.length, properties });
}
