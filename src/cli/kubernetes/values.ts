/**
 * Applies the users and topics in the chart's values. A ConfigMap records the ACLs and settings that the
 * chart has applied, and the chart removes only those. It keeps and reports all others, unless `prune` is set.
 */
import type { NewAcl, NewTopic } from "../../client/index.ts";
import { toOttlaError } from "../../core/model/errors.ts";
import { aclKey, formatAcl } from "../../core/security/acl/binding.ts";
import { type Comparison, compare } from "../../resources/apply.ts";
import type { Consent, Entry, Resources, Step } from "../../resources/core/model.ts";
import { parseResources } from "../../resources/files/resources.ts";
import type { Target } from "../../resources/target.ts";
import type { KubernetesApi, Log } from "./api.ts";
import { AppliedRecord } from "./applied-record.ts";

export interface Values {
  readonly users: readonly {
    readonly name: string;
    readonly passwordFile: string;
    readonly acls: readonly Omit<NewAcl, "principal">[];
  }[];
  readonly topics: readonly NewTopic[] | null;
  /** The ConfigMap's name. */
  readonly record?: string;
  /** Set by a pod that creates only its own user. */
  readonly isPart?: boolean;
  /** The users that other parts of the chart create. */
  readonly otherUsers?: readonly string[];
  readonly prune?: boolean;
  readonly allowShorten?: boolean;
}

export async function applyValues(
  api: KubernetesApi,
  target: Target,
  values: Values,
  log: Log,
): Promise<void> {
  const record = new AppliedRecord(api, values.record);
  const before = await record.read();
  const users = values.users.map(({ name }) => name);
  const removedUsers = before?.users.filter((name) => !users.includes(name)) ?? [];
  const wanted = resourcesOf(values, removedUsers);
  const owned = new Set(before?.items);
  const kept: string[] = [];
  const plan = await compare(target, wanted, {
    updatePasswords: true,
    // The record tells what was added by hand, also below the level at which brokers mark it.
    allowRemoveDeny: true,
    keeps(entry, key, text) {
      if (values.prune || owned.has(itemOf(entry, key))) return false;
      kept.push(
        `${text} is not in the values, and is kept${values.isPart ? "" : "; setup.prune=true removes it"}`,
      );
      return true;
    },
  });
  // One topic must not fail the upgrade, which would also leave a withdrawn right in force.
  const held = values.allowShorten ? [] : await losingSteps(plan);
  const warnings = [
    ...plan.conflicts,
    ...plan.warnings,
    ...kept,
    ...held.map(
      ({ text }) =>
        `did not ${text}. This can lose records; confirm it with setup.allowShorten=true`,
    ),
    ...removedUsers.map(
      (name) =>
        `user ${name} is no longer in the values, but can still log in; delete it with: ottla user delete ${name}`,
    ),
    ...(before === undefined && !values.isPart
      ? await unlistedAcls(target, [...users, ...(values.otherUsers ?? [])])
      : []),
  ];
  for (const warning of warnings) log(`warning: ${warning}`);

  const items = [
    ...wanted.topics.flatMap((entry) =>
      Object.keys(entry.configs ?? {}).map((key) => itemOf(entry, key)),
    ),
    ...wanted.acls.flatMap((entry) => entry.acls.map((acl) => itemOf(entry, aclKey(acl)))),
    ...[...owned].filter((item) => held.some(({ entry }) => item.startsWith(itemOf(entry, "")))),
  ];
  // A run that is interrupted leaves both the old and the new items on record.
  await record.write({ users: [...users, ...removedUsers], items: [...owned, ...items] }, warnings);
  const steps = plan.steps.filter((step) => !held.includes(step));
  const allowed: Consent[] = values.allowShorten
    ? ["shorten", "more-partitions"]
    : ["more-partitions"];
  await plan.apply(steps, allowed, ({ text }) => log(text));
  await record.write({ users, items }, warnings);
}

async function losingSteps(plan: Comparison): Promise<Step[]> {
  const losing: Step[] = [];
  for (const step of plan.steps) {
    if (step.action !== "configure-topic" && step.action !== "add-partitions") continue;
    const isAsked = async () => (await plan.refusals([step], [])).some((one) => one.needsConsent);
    if (step.needs === "shorten" || (await isAsked())) losing.push(step);
  }
  return losing;
}

function itemOf({ id }: Entry, key: string): string {
  return `${id}: ${key}`;
}

function resourcesOf({ topics, users }: Values, removedUsers: readonly string[]): Resources {
  // Values that are merged from several files may list a topic twice.
  const merged = new Map<string, NewTopic>();
  for (const topic of topics ?? []) {
    const earlier = merged.get(topic.name);
    merged.set(topic.name, {
      ...earlier,
      ...topic,
      configs: { ...earlier?.configs, ...topic.configs },
    });
  }
  const principals = [...users, ...removedUsers.map((name) => ({ name, acls: [] }))];
  // The task does not see the lines of the values file, so each entry is a source with its own name.
  const source = (name: string, content: object) => ({
    name,
    text: JSON.stringify(content),
    hasLines: false,
  });
  return parseResources([
    ...[...merged].map(([name, topic]) => source(`topics[${name}]`, { topics: [topic] })),
    ...users.map(({ name, passwordFile }) =>
      source(`users[${name}]`, { users: [{ name, passwordFile }] }),
    ),
    ...principals.map(({ acls, name }) =>
      source(`users[${name}]`, { acls: [{ principal: `User:${name}`, rules: acls }] }),
    ),
  ]);
}

/** Without a record, any user outside the values may be one that earlier values had. */
async function unlistedAcls({ admin }: Target, listed: readonly string[]): Promise<string[]> {
  try {
    const acls = await admin.describeAcls();
    const others = (await admin.listUsers()).filter(({ name }) => !listed.includes(name));
    const principals = new Set(others.map(({ name }) => `User:${name}`));
    return acls
      .filter(({ principal }) => principals.has(principal))
      .map((acl) => `the ACL "${formatAcl(acl)}" is kept, although its user is not in the values`);
  } catch (thrown) {
    if (toOttlaError(thrown).code === "SECURITY_DISABLED") return [];
    throw thrown;
  }
}
