/** Asks a broker which of the files' ACLs, users and quotas would have no effect. */
import type { Admin } from "../client/admin/admin.ts";
import type { AccessFindings } from "../client/index.ts";
import { bindingOf } from "../core/security/acl/binding.ts";
import { SECURITY_LIMITS } from "../core/security/limits.ts";
import { about, type Entry, type Plan, type Resources, type Step } from "./core/model.ts";

export async function accessFindings(
  admin: Admin,
  wanted: Resources,
  steps: readonly Step[],
): Promise<Pick<Plan, "conflicts" | "warnings">> {
  const conflicts = new Set<string>();
  /** A warning about the brokers' settings is given once, at its first entry. */
  const warnings = new Map<string, string>();
  async function check<Item>(
    all: readonly (readonly [Entry, Item])[],
    ask: (items: Item[]) => Promise<AccessFindings["acls"]>,
  ): Promise<void> {
    const most = SECURITY_LIMITS.itemsPerRequestCount;
    for (let start = 0; start < all.length; start += most) {
      const some = all.slice(start, start + most);
      for (const [at, found] of (await ask(some.map(([, item]) => item))).entries()) {
        const [entry] = some[at]!;
        if (found.refusal !== null) conflicts.add(about(entry, found.refusal));
        for (const text of found.warnings)
          if (!warnings.has(text)) warnings.set(text, about(entry, text));
      }
    }
  }
  await check(
    wanted.acls.flatMap((entry) => entry.acls.map((acl) => [entry, bindingOf(acl)] as const)),
    async (acls) => (await admin.checkAccess({ acls })).acls,
  );
  await check(
    steps.flatMap(({ action, entry, item }) =>
      action === "create-user" || action === "set-password" ? [[entry, item.name] as const] : [],
    ),
    async (users) => (await admin.checkAccess({ users })).users,
  );
  await check(
    wanted.quotas.map((entry) => [entry, { entity: entry.entity, values: entry.values }] as const),
    async (quotas) => (await admin.checkAccess({ quotas })).quotas,
  );
  return { conflicts: [...conflicts], warnings: [...warnings.values()] };
}
