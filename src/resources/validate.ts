/** Finds the steps that the cluster would refuse, before any of them runs. */
import type { Admin } from "../client/admin/admin.ts";
import type { ErrorCode, OttlaError } from "../core/model/errors.ts";
import type { TopicFacts, TopicLimit } from "../core/model/topic-limits.ts";
import { type Brokers, brokenLimits, toleratedViolations } from "./core/broken-limits.ts";
import { about, type Current, type Resources, type Step } from "./core/model.ts";
import { limitDuringRun } from "./core/plan-access.ts";
import { batchesOf, type Context, send } from "./requests.ts";
import { isDenied, isRefusal, type Target } from "./target.ts";
import { together } from "./together.ts";

const VIOLATION = "POLICY_VIOLATION";

export interface Refusal {
  readonly code: ErrorCode;
  readonly message: string;
  /** The step may be valid, but the caller lacks a right, a password file or a consent. */
  readonly isOfCaller: boolean;
  /** The broker has found that the step would cost records. */
  readonly needsConsent?: boolean;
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
  const tested = isLimitStale
    ? await testLimits(context.target, steps, wanted, current)
    : undefined;
  const refusals = (tested?.broken ?? []).map(
    (message): Refusal => ({
      code: VIOLATION,
      isOfCaller: false,
      message: `${message} (${VIOLATION})`,
    }),
  );
  const ofBatches = await together(batches, async (batch): Promise<Refusal[]> => {
    for (let rest = batch; rest.length > 0;) {
      const found = await firstRefused(rest, context);
      if (found === undefined) break;
      const { code, field = "", message } = found.error;
      const step = rest[found.index]!;
      const { action, entry } = step;
      rest = rest.slice(found.index + 1);
      if (code === VIOLATION && entry.id.startsWith("topic ") && tested?.covers(step, field))
        continue;
      if (code === "CONFIRMATION_REQUIRED") {
        const flag = action === "add-partitions" ? "--allow-more-partitions" : "--allow-shorten";
        const reason = `${message.replace(`${entry.id}: `, "")}; confirm it with ${flag}`;
        return [
          {
            code: "INVALID_REQUEST",
            isOfCaller: true,
            needsConsent: true,
            message: about(entry, reason),
          },
        ];
      }
      const path = field.includes(".") ? ["configs", field] : [field];
      const isOfCaller =
        isDenied(found.error) || action === "create-user" || action === "set-password";
      const reason = `${message.replace(`${entry.id}: `, "")} (${code})`;
      return [{ code, isOfCaller, message: about(entry, reason, ...path) }];
    }
    return [];
  });
  return [...refusals, ...ofBatches.flat()];
}

/** Bisects for the shortest start of the batch that is refused, because steps can break a limit together. */
async function firstRefused(
  batch: readonly Step[],
  context: Context,
): Promise<{ index: number; error: OttlaError } | undefined> {
  let found: { index: number; error: OttlaError } | undefined;
  let accepted = 0;
  for (let length = batch.length; length > accepted;) {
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

interface LimitTest {
  readonly broken: readonly string[];
  /** Whether this test replaces the controller's objection to a step. `field` is that of its error. */
  covers(step: Step, field: string): boolean;
}

async function testLimits(
  target: Target,
  steps: readonly Step[],
  wanted: Resources,
  current: Current,
): Promise<LimitTest | undefined> {
  const existing = await target.admin.describeTopicLimits();
  const limits = new Map<string, TopicLimit & TopicFacts>(
    existing.map((limit) => [limit.prefix, limit]),
  );
  for (const limit of wanted.limits) {
    const before = limits.get(limit.prefix);
    limits.set(limit.prefix, { ...before, ...limitDuringRun(before, limit) });
  }
  if (limits.size === 0 || wanted.topics.length === 0) return undefined;
  const brokers = await readBrokers(target.admin).catch((thrown: unknown) => {
    if (isDenied(thrown)) return undefined;
    throw thrown;
  });
  return {
    broken: brokenLimits(steps, current, [...limits.values()], brokers),
    covers({ action, item }, field) {
      if (brokers !== undefined) return true;
      if (action === "create-topic" && item.partitions === undefined) return false;
      return field === "maxPartitions";
    },
  };
}

export async function limitWarnings(
  { admin }: Target,
  steps: readonly Step[],
  wanted: Resources,
  current: Current,
): Promise<string[]> {
  const tightened = new Set(
    steps.flatMap(({ action, entry }) => (action === "tighten-limit" ? [entry] : [])),
  );
  if (tightened.size === 0 || wanted.topics.length === 0) return [];
  const limits = wanted.limits.filter((limit) => tightened.has(limit));
  // The caller has read all limits, which needs the same right as the brokers' settings.
  return toleratedViolations(wanted.topics, current, limits, await readBrokers(admin));
}

async function readBrokers(admin: Admin): Promise<Brokers> {
  const { brokers } = await admin.describeCluster();
  const broker = brokers.find(({ fenced }) => !fenced);
  const [config] = await admin.describeConfigs([
    { type: "broker", name: String(broker?.id ?? "") },
  ]);
  const given = config?.entries.filter(({ source }) => source !== "DEFAULT_CONFIG");
  const properties = new Map(given?.map(({ key, value }) => [key, value]));
  return { brokersCount: brokers.length, properties };
}
