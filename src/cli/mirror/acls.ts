/** Connects the copier of ACLs to the target's gRPC API. */
import { fetchGroupOffsets } from "../../client/admin/group-admin.ts";
import { listGroups } from "../../client/admin/group-listing.ts";
import { describedAcl, throwFirstResult } from "../../client/admin/security-admin.ts";
import type { ClusterClient } from "../../client/cluster/cluster-client.ts";
import type { DescribedMirror } from "../../core/metadata/mirrors.ts";
import { OttlaError } from "../../core/model/errors.ts";
import { type AclBinding, bindingOf, withOrigin } from "../../core/security/acl/binding.ts";
import { aclCopier } from "../../mirror/acls/acl-copier.ts";
import type { AclScope } from "../../mirror/acls/core/plan.ts";
import type { Companion, MirrorContext } from "../../mirror/context.ts";
import { slices } from "../../server/backup/restore/core/plan.ts";

const REQUEST_ACLS_COUNT = 1_000;
const GROUPS_AT_ONCE_COUNT = 50;

export function aclCompanion(
  context: MirrorContext,
  cluster: ClusterClient,
  scope: AclScope,
): Companion {
  const call = { timeoutMs: cluster.options.requestTimeoutMs, hedge: false };
  const change = async (
    name: "CreateAcls" | "DeleteAcls",
    all: readonly AclBinding[],
    origin?: string,
  ): Promise<void> => {
    for (let at = 0; at < all.length; at += REQUEST_ACLS_COUNT) {
      const acls = all.slice(at, at + REQUEST_ACLS_COUNT).map(bindingOf);
      const request = name === "CreateAcls" ? { acls, origin } : { filters: acls };
      throwFirstResult((await cluster.find(name, request, call).catch(onTarget)).results, "acls");
    }
  };
  return aclCopier(
    context,
    {
      async list() {
        const { acls, origins } = await cluster
          .find("DescribeAcls", { filter: {} }, call)
          .catch(onTarget);
        return acls.map((acl, at) => withOrigin(describedAcl(acl), origins[at] || undefined));
      },
      users: async () =>
        (await cluster.find("ListUsers", {}, call).catch(onTarget)).users.map(({ name }) => name),
      consumers: (mirrors) => consumersOf(cluster, mirrors).catch(onTarget),
      create: (acls, origin) => change("CreateAcls", acls, origin),
      remove: (acls) => change("DeleteAcls", acls),
    },
    scope,
  );
}

/** A group consumes a mirror if it has members, or has committed here. Queues get nothing from mirrors. */
async function consumersOf(
  cluster: ClusterClient,
  mirrors: readonly DescribedMirror[],
): Promise<Map<string, string[]>> {
  const call = { timeoutMs: cluster.options.requestTimeoutMs };
  const since = new Map(mirrors.map(({ name, sinceMs }) => [name, sinceMs]));
  const groups = (await listGroups(cluster, [], call)).filter(({ type }) => type !== "share");
  const consumers = new Map<string, string[]>();
  for (const some of slices(groups, GROUPS_AT_ONCE_COUNT)) {
    const reads = some.map(async ({ groupId, membersCount }) => {
      const request = { groupId, partitions: [], requireStable: false };
      const offsets = await fetchGroupOffsets(cluster, request, call);
      const read = offsets
        .filter(({ mirrorSinceMs, topic }) =>
          membersCount > 0 ? since.has(topic) : mirrorSinceMs === since.get(topic),
        )
        .map(({ topic }) => topic);
      if (read.length > 0) consumers.set(groupId, [...new Set(read)]);
      else if (membersCount > 0 && offsets.length === 0) consumers.set(groupId, [...since.keys()]);
    });
    await Promise.all(reads);
  }
  return consumers;
}

function onTarget({ code, message }: OttlaError): never {
  throw new OttlaError(code, `on the target: ${message}`);
}
