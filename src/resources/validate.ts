/** Finds the steps that the cluster would refuse, before any of them runs. */
import type { Admin } from "../client/admin/admin.ts";
import type { ErrorCode, OttlaError } from "../core/model/errors.ts";
import { brokenLimits } from "./core/broken-limits.ts";
import { about, type Current, type Resources, type Step } from "./core/model.ts";
import { batchesOf, type Context, send } from "./requests.ts";
import { isDenied, isRefusal } from "./target.ts";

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
  // The controller would judge by the limits and the partitions that exist before these steps.
  const isLimitStale = steps.some(
    ({ action }) => action === "set-limit" || action === "delete-topic",
  );
  const growing = batches.filter(
    ([step]) => step?.action === "create-topic" || step?.action === "add-partitions",
  );
  const refusals: Refusal[] = [];
  for (const batch of batches) {
    for (let rest = batch; rest.length > 0; ) {
      const found = await firstRefused(rest, context);
      if (found === undefined) break;
      const { code, field = "", message } = found.error;
      const { action, entry } = rest[found.index]!;
      rest = rest.slice(found.index + 1);
      if (code === "POLICY_VIOLATION" && isLimitStale && entry.id.startsWith("topic ")) continue;
      const path = field.includes(".") ? ["configs", field] : [field];
      const isOfCaller =
        isDenied(found.error) || action === "create-user" || action === "set-password";
      refusals.push({ code, isOfCaller, message: about(entry, `${message} (${code})`, ...path) });
      break;
    }
  }
  if (refusals.length > 0 || !(isLimitStale || growing.length > 1)) return refusals;
  const code = "POLICY_VIOLATION";
  const broken = await testLimits(context.target.admin, steps, wanted, current).catch(
    (thrown: unknown) => {
      // The controller still enforces the limits that the caller may not read.
      if (isDenied(thrown)) return [];
      throw thrown;
    },
  );
  return broken.map((message) => ({ code, isOfCaller: false, message: `${message} (${code})` }));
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
): Promise<string[]> {
  const all = [...(await admin.describeTopicLimits()), ...wanted.limits];
  if (all.length === 0 || wanted.topics.length === 0) return [];
  const limits = [...new Map(all.map((limit) => [limit.prefix, limit])).values()];
  const broker = (await admin.describeCluster()).brokers.find(({ fenced }) => !fenced);
  const [config] = await admin.describeConfigs([
    { type: "broker", name: String(broker?.id ?? "") },
  ]);
  const given = config?.entries.filter(({ source }) => source !== "DEFAULT_CONFIG");
  return brokenLimits(
    steps,
    current,
    limits,
    new Map(given?.map(({ key, value }) => [key, value])),
  );
}
