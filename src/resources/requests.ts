/** The requests that carry out steps, or only validate them. */
import type { Admin } from "../client/admin/admin.ts";
import type { ConfigChange } from "../client/admin/types.ts";
import type { Action, Actions, Consent, Step, User } from "./core/model.ts";
import { requireMatching } from "./existing-topics.ts";
import { readPassword } from "./files/sources.ts";
import { requireRight } from "./rights.ts";
import type { Subjects } from "./subjects.ts";
import type { Target } from "./target.ts";

export interface Context {
  readonly target: Target;
  readonly subjects: Subjects;
  readonly validateOnly: boolean;
  readonly allowed: readonly Consent[];
}

interface Request<Item> {
  readonly itemsCount: number;
  readonly send: (items: readonly Item[], admin: Admin, context: Context) => unknown;
}

function many<Item>(send: Request<Item>["send"]): Request<Item> {
  return { itemsCount: 500, send };
}

function one<Item>(send: (item: Item, admin: Admin, context: Context) => unknown): Request<Item> {
  return { itemsCount: 1, send: (items, admin, context) => send(items[0]!, admin, context) };
}

function password(method: "createUser" | "alterUser"): Request<User> {
  return one(({ name, passwordFile }, admin, { validateOnly }) => {
    const secret = readPassword(passwordFile);
    return validateOnly ? admin.deleteUsers([]) : admin[method](name, secret);
  });
}

const ALTER_LIMITS = many<Actions["set-limit"]>((items, admin, { validateOnly }) =>
  admin.alterTopicLimits(
    items.map(({ changes, prefix }) => ({ ...changes, prefix })),
    { validateOnly },
  ),
);

/** Requests for ACLs and users cannot be validated, but an empty one tests the caller's right. */
const REQUESTS: { readonly [One in Action]: Request<Actions[One]> } = {
  "set-limit": ALTER_LIMITS,
  "tighten-limit": ALTER_LIMITS,
  "set-quota": many((items, admin, { validateOnly }) =>
    admin.alterClientQuotas(
      items.map(({ changes, entity }) => ({ entity, values: changes })),
      { validateOnly },
    ),
  ),
  "add-acl": many((acls, admin, { validateOnly }) => admin.createAcls(validateOnly ? [] : acls)),
  "remove-acl": many((acls, admin, { validateOnly }) => admin.deleteAcls(validateOnly ? [] : acls)),
  "create-user": password("createUser"),
  "set-password": password("alterUser"),
  "delete-user": many((users, admin, { validateOnly }) =>
    admin.deleteUsers(validateOnly ? [] : users.map(({ name }) => name)),
  ),
  "set-compatibility": one(({ compatibility = null, name }, admin, { target, validateOnly }) =>
    validateOnly
      ? requireRight(admin, "alter-configs", "subject", [{ name }])
      : target.registry.setCompatibility(compatibility, name),
  ),
  "register-schema": one(async (subject, admin, { subjects, validateOnly }) => {
    if (!validateOnly) return await subjects.register(subject);
    await subjects.check(subject);
    await requireRight(admin, "write", "subject", [subject]);
  }),
  "delete-subject": many(async (items, admin, { subjects, validateOnly }) => {
    if (!validateOnly) return await subjects.delete(items);
    await requireRight(admin, "delete", "subject", items);
    for (const subject of items) await subjects.checkUnused(subject);
  }),
  "delete-topic": many((topics, admin, { validateOnly }) =>
    validateOnly
      ? requireRight(admin, "delete", "topic", topics)
      : admin.deleteTopics(
          topics.map(({ name }) => name),
          { ifExists: true },
        ),
  ),
  "create-topic": many(async (items, admin, { target, validateOnly }) => {
    const topics = items.map(({ configs, name, partitions, replicationFactor }) => ({
      name,
      partitions,
      replicationFactor,
      configs,
    }));
    // A retry after a failover may find the topics that its first attempt created.
    const created = await admin.createTopics(topics, { validateOnly, ifNotExists: !validateOnly });
    const existing = items.filter(({ name }) => !created.some((topic) => topic.name === name));
    if (existing.length > 0) await requireMatching(target, existing);
  }),
  "add-partitions": one((change, admin, { allowed, validateOnly }) =>
    admin.createPartitions(change, { validateOnly, confirm: allowed.includes("more-partitions") }),
  ),
  "configure-group": one(({ changes, name }, admin, { allowed, validateOnly }) =>
    admin.alterGroupConfigs(name, changes, { validateOnly, confirm: allowed.includes("shorten") }),
  ),
  "configure-topic": many((items, admin, { allowed, validateOnly }) => {
    const change = ([key, value]: [string, string | null]): ConfigChange =>
      value === null ? { key, operation: "delete" } : { key, operation: "set", value };
    return admin.alterConfigs(
      items.map(({ changes, name }) => ({
        type: "topic",
        name,
        changes: Object.entries(changes).map(change),
      })),
      { validateOnly, confirm: allowed.includes("shorten") },
    );
  }),
};

/** Splits steps into runs of one action, each of which fits one request. */
export function batchesOf(steps: readonly Step[]): Step[][] {
  const batches: Step[][] = [];
  let used = 0;
  for (const step of steps) {
    const last = batches.at(-1);
    const size = step.action === "create-topic" ? (step.item.partitions ?? 1) : 1;
    used += size;
    if (last?.[0]?.action === step.action && used <= REQUESTS[step.action].itemsCount)
      last.push(step);
    else {
      batches.push([step]);
      used = size;
    }
  }
  return batches;
}

export async function send<One extends Action>(
  batch: readonly Step<One>[],
  context: Context,
): Promise<void> {
  await REQUESTS[batch[0]!.action].send(
    batch.map(({ item }) => item),
    context.target.admin,
    context,
  );
}
