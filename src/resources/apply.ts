/** Compares resources with a cluster, and applies the difference. */
import type { ClientOptions } from "../client/options.ts";
import { SchemaRegistry } from "../client/schema/registry.ts";
import { count } from "../core/base/text.ts";
import { CONFIRMING_HEADERS } from "../core/model/confirmed-metadata.ts";
import { OttlaError, toOttlaError } from "../core/model/errors.ts";
import { WORKER_SETTINGS } from "../core/model/worker-settings.ts";
import type { AclBinding } from "../core/security/acl/binding.ts";
import { SECURITY_LIMITS } from "../core/security/limits.ts";
import { accessFindings } from "./access-findings.ts";
import { refuseIfAny } from "./core/mistakes.ts";
import type { Consent, Plan, Policy, Resources, Step } from "./core/model.ts";
import { planOf, unconfirmed } from "./core/plan.ts";
import { settingsWarnings, tieringWarnings } from "./core/plan-topics.ts";
import { readCurrent } from "./read-current.ts";
import { batchesOf, type Context, send } from "./requests.ts";
import { Subjects } from "./subjects.ts";
import { isDenied, Target } from "./target.ts";
import { limitWarnings, type Refusal, refusalsOf } from "./validate.ts";

export interface Comparison extends Plan {
  /** Asks the cluster whether it would accept the steps. */
  refusals(steps: readonly Step[], allowed: readonly Consent[]): Promise<Refusal[]>;
  /** Runs the steps and clears the marks of `adopted`, unless a step lacks its consent or would be refused. Then it throws `Mistakes`. */
  apply(
    steps: readonly Step[],
    allowed: readonly Consent[],
    onDone?: (step: Step) => unknown,
  ): Promise<void>;
}

export async function compare(
  target: Target,
  wanted: Resources,
  policy: Policy = {},
): Promise<Comparison> {
  const subjects = new Subjects(target, wanted.subjects);
  const current = await readCurrent(target, subjects, wanted);
  const refusals: Comparison["refusals"] = (steps, allowed) =>
    refusalsOf(steps, wanted, current, { target, subjects, allowed, validateOnly: true });
  const plan = planOf(wanted, current, policy);
  const access = await accessFindings(target.admin, wanted, plan.steps);
  return {
    ...plan,
    conflicts: [...plan.conflicts, ...access.conflicts],
    warnings: [
      ...plan.warnings,
      ...settingsWarnings(wanted.topics),
      ...tieringWarnings(wanted.topics, current),
      ...access.warnings,
      ...(await limitWarnings(target, plan.steps, wanted, current)),
    ],
    refusals,
    async apply(steps, allowed, onDone) {
      const refused = await refusals(steps, allowed);
      const messages = [...refused.map(({ message }) => message), ...unconfirmed(steps, allowed)];
      refuseIfAny(refused[0]?.code ?? "INVALID_REQUEST", messages);
      // This comes first, because a step may take the caller's right to do it.
      await adopt(target, plan.adopted);
      await run(steps, { target, subjects, allowed, validateOnly: false }, onDone);
    },
  };
}

/** Creating an ACL again clears its mark. A caller that may not change ACLs leaves that to a later run. */
async function adopt({ admin }: Target, acls: readonly AclBinding[]): Promise<void> {
  const most = SECURITY_LIMITS.itemsPerRequestCount;
  try {
    for (let at = 0; at < acls.length; at += most)
      await admin.createAcls(acls.slice(at, at + most));
  } catch (thrown) {
    if (!isDenied(thrown)) throw thrown;
  }
}

async function run(
  steps: readonly Step[],
  context: Context,
  onDone?: (step: Step) => unknown,
): Promise<void> {
  let doneCount = 0;
  const batches = batchesOf(steps);
  for (let batch = batches.shift(); batch !== undefined; batch = batches.shift()) {
    try {
      await send(batch, context);
    } catch (cause) {
      const { code, message } = toOttlaError(cause);
      if (code === "THROTTLING_QUOTA_EXCEEDED" && batch.length > 1) {
        // Each step gets a timeout of its own. Repeating a finished one uses no quota.
        batches.unshift(...batch.map((step) => [step]));
        continue;
      }
      const { entry, text } = batch[0]!;
      const others = batch.length > 1 ? ", or a change of the same kind after it" : "";
      const state = `At least ${doneCount} of ${count(steps.length, "change")} succeeded; apply the files again for the rest`;
      throw new OttlaError(
        code,
        `${entry.at()}: could not ${text}${others}: ${message}. ${state}`,
        { cause },
      );
    }
    doneCount += batch.length;
    for (const step of batch) await onDone?.(step);
  }
}

/** For `ottla dev` and `startCluster`, which make no change that needs a consent. */
export async function applyAtStart(
  wanted: Resources,
  options: ClientOptions,
  registryUrl: string,
): Promise<Plan> {
  const { auth, tls } = options;
  const registry = new SchemaRegistry({ url: registryUrl, tls, auth, headers: CONFIRMING_HEADERS });
  await using target = new Target(options, registry);
  const kept: string[] = [];
  const keeps: Policy["keeps"] = (entry, key, text) => {
    const isOfWorkers = Object.values<string>(WORKER_SETTINGS).includes(key);
    if (isOfWorkers)
      kept.push(
        `${entry.at()}: ${text} stays, because workers may have set it; list it in the file`,
      );
    return isOfWorkers;
  };
  const plan = await compare(target, wanted, { keeps });
  refuseIfAny("INVALID_REQUEST", plan.conflicts);
  await plan.apply(plan.steps, []);
  return { ...plan, warnings: [...plan.warnings, ...kept] };
}
