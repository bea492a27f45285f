/** The steps for users, ACLs, quotas and limits. */

import type { TopicLimit } from "../../core/model/topic-limits.ts";
import { type AclBinding, aclKey, bindingOf, formatAcl } from "../../core/security/acl/binding.ts";
import { quotaEntityKey } from "../../core/security/quota/entity.ts";
import { changesOf, formatChanges, type Values } from "./changes.ts";
import { about, type Current, type Plan, type Policy, type Resources, type User } from "./model.ts";

export function planUser(plan: Plan, entry: User, { users }: Current, policy: Policy): void {
  const { absent, id, name, passwordFile } = entry;
  const step = { entry, item: entry };
  if (absent) {
    if (users.has(name))
      plan.steps.push({ action: "delete-user", ...step, text: `delete ${id}`, needs: "delete" });
  } else if (passwordFile === undefined) {
    if (!users.has(name))
      plan.conflicts.push(about(entry, "it does not exist; add a passwordFile to create it"));
  } else if (!users.has(name)) {
    plan.steps.push({ action: "create-user", ...step, text: `create ${id}` });
  } else if (policy.updatePasswords) {
    plan.steps.push({ action: "set-password", ...step, text: `set the password of ${id}` });
  }
}

export function planAcls(plan: Plan, wanted: Resources, current: Current, policy: Policy): void {
  const owners = new Map(wanted.acls.map((entry) => [entry.principal, entry]));
  const listed = new Map(
    wanted.acls.flatMap(({ acls }) => acls.map((acl) => [aclKey(acl), acl] as const)),
  );
  const existing = new Set(current.acls.map(aclKey));
  // In this order, no Allow is ever in force without the Deny that belongs to it.
  for (const item of startingWith("deny", [...listed.values()].map(bindingOf))) {
    const entry = owners.get(item.principal);
    if (entry === undefined || existing.has(aclKey(item))) continue;
    plan.steps.push({ action: "add-acl", entry, item, text: `add ACL: ${formatAcl(item)}` });
  }
  for (const acl of current.acls) {
    const item = bindingOf(acl);
    const entry = owners.get(item.principal);
    if (entry === undefined) continue;
    const text = `the ACL "${formatAcl(item)}"`;
    if (listed.has(aclKey(item))) {
      if (!acl.isManual || listed.get(aclKey(item))?.isManual) continue;
      const message = `${text} was added by hand; once this entry is applied, the ACL is removed when it leaves the files`;
      plan.warnings.push(about(entry, message));
      plan.adopted.push(item);
      continue;
    }
    if (policy.keeps?.(entry, aclKey(item), text)) continue;
    if (acl.isManual && !policy.allowRemoveDeny) {
      const message = about(
        entry,
        `${text} was added by hand, and is kept; list it here, or remove it with: ottla apply FILE --allow-remove-deny`,
      );
      plan.warnings.push(message);
      plan.drift.push(message);
      continue;
    }
    plan.steps.push({ action: "remove-acl", entry, item, text: `remove ACL: ${formatAcl(item)}` });
  }
  for (const user of wanted.users) {
    const principal = `User:${user.name}`;
    if (!user.absent || !current.users.has(user.name) || owners.has(principal)) continue;
    const message = `its ACLs stay; to remove them, list ${principal} under acls with rules: []`;
    plan.warnings.push(about(user, message));
  }
}

function startingWith<Acl extends AclBinding>(
  permission: AclBinding["permission"],
  acls: readonly Acl[],
): Acl[] {
  const rank = (acl: AclBinding): number => (acl.permission === permission ? 0 : 1);
  return acls.toSorted((left, right) => rank(left) - rank(right));
}

export function planQuotas(plan: Plan, wanted: Resources, current: Current): void {
  const existing = new Map(
    current.quotas.map(({ entity, values }) => [quotaEntityKey(entity), values]),
  );
  for (const entry of wanted.quotas) {
    const { entity, id, values } = entry;
    const before = existing.get(quotaEntityKey(entity)) ?? {};
    const changes = changesOf<number>(before, values);
    if (changes === undefined) continue;
    const text = `change ${id}: ${formatChanges(changes, before)}`;
    plan.steps.push({ action: "set-quota", entry, item: { entity, changes }, text });
  }
}

export function rulesOf(limit: TopicLimit): Values<number | boolean> {
  const { deletionProtection, maxPartitions, maxRetentionMs, minReplicationFactor } = limit;
  return {
    maxPartitions,
    minReplicationFactor,
    maxRetentionMs,
    deletionProtection: deletionProtection || undefined,
  };
}

/** The limit while a run changes its topics: the looser of each bound, and the new deletion protection. */
export function limitDuringRun(before: TopicLimit | undefined, after: TopicLimit): TopicLimit {
  const looser = (pick: typeof Math.max, left?: number, right?: number): number | undefined =>
    left === undefined || right === undefined ? undefined : pick(left, right);
  return {
    prefix: after.prefix,
    deletionProtection: after.deletionProtection,
    maxPartitions: looser(Math.max, before?.maxPartitions, after.maxPartitions),
    minReplicationFactor: looser(
      Math.min,
      before?.minReplicationFactor,
      after.minReplicationFactor,
    ),
    maxRetentionMs: looser(Math.max, before?.maxRetentionMs, after.maxRetentionMs),
  };
}

export function planLimits(plan: Plan, wanted: Resources, current: Current): void {
  for (const entry of wanted.limits) {
    const { id, prefix } = entry;
    const change = (
      action: "set-limit" | "tighten-limit",
      from: TopicLimit,
      to: TopicLimit,
    ): void => {
      const changes = changesOf(rulesOf(from), rulesOf(to));
      if (changes === undefined) return;
      const text = `change ${id}: ${formatChanges(changes, rulesOf(from))}`;
      plan.steps.push({ action, entry, item: { prefix, changes }, text });
    };
    const before = current.limits.find((limit) => limit.prefix === prefix) ?? { prefix };
    const during = limitDuringRun(before, entry);
    change("set-limit", before, during);
    change("tighten-limit", during, entry);
  }
}
