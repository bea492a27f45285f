/** Connects the copier of ACLs to the target's gRPC API. */
import { fetchGroupOffsets } from "../../client/admin/group-admin.ts";
import { listGroups } from "../../client/admin/group-listing.ts";
import { describedAcl, throwFirstResult } from "../../client/admin/security-admin.ts";
import { listShareGroupOffsets } from "../../client/admin/share-offsets.ts";
import type { ClusterClient } from "../../client/cluster/cluster-client.ts";
import type { DescribedMirror } from "../../core/metadata/mirrors.ts";
import { OttlaError } from "../../core/model/errors.ts";
import {
  type AclBinding,
  bindingOf,
  LOCAL_ORIGIN,
  withOrigin,
} from "../../core/security/acl/binding.ts";
import { aclCopier, type TargetAcls } from "../../mirror/acls/acl-copier.ts";
import { affectsMoved } from "../../mirror/acls/core/moved.ts";
import type { AclScope } from "../../mirror/acls/core/plan.ts";
import type { Companion, MirrorContext } from "../../mirror/context.ts";
import { slices } from "../../server/backup/restore/core/plan.ts";
import { storedGroups } from "./groups.ts";

const REQUEST_ACLS_COUNT = 1_000;
const GROUPS_AT_ONCE_COUNT = 50;

export function aclCompanion(
  context: MirrorContext,
  cluster: ClusterClient,
  scope: AclScope,
): Companion {
  return aclCopier(context, targetAcls(cluster), scope);
}

/** A group that has moved by name may start much later, so its users' ACLs become the target's own now. */
export async function keepAclsOfGroups(
  cluster: ClusterClient,
  matches: (groupId: string) => boolean,
): Promise<void> {
  const acls = targetAcls(cluster);
  const all = await acls.list().catch((error: OttlaError) => {
    if (error.code !== "SECURITY_DISABLED") throw error;
    return [];
  });
  const copied = all.filter(({ origin = LOCAL_ORIGIN }) => !origin.startsWith(LOCAL_ORIGIN));
  if (copied.length === 0) return;
  const stored = storedGroups(cluster);
  const groups = new Map<string, string[]>();
  for (const groupId of (await stored.list()).filter(matches))
    groups.set(
      groupId,
      (await stored.offsets(groupId)).map(({ topic }) => topic),
    );
  await acls.create(copied.filter(affectsMoved(all, { topics: [], groups }, "surely")));
}

function targetAcls(cluster: ClusterClient): TargetAcls {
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
  return {
    async list() {
      const { acls, origins } = await cluster
        .find("DescribeAcls", { filter: {} }, call)
        .catch(onTarget);
      return acls.map((acl, at) => withOrigin(describedAcl(acl), origins[at] || undefined));
    },
    users: async () =>
      (await cluster.find("ListUsers", {}, call).catch(onTarget)).users.map(({ name }) => name),
    consumers: (...topics) => consumersOf(cluster, ...topics).catch(onTarget),
    create: (acls, origin) => change("CreateAcls", acls, origin),
    remove: (acls) => change("DeleteAcls", acls),
  };
}

/**
 * A group consumes a writable topic in which it has a position, and a mirror if it also has members, or has
 * committed here. Queues get nothing from mirrors.
 */
async function consumersOf(
  cluster: ClusterClient,
  mirrors: readonly DescribedMirror[],
  writable: readonly string[],
): Promise<Map<string, string[]>> {
  const call = { timeoutMs: cluster.options.requestTimeoutMs };
  const since = new Map(mirrors.map(({ name, sinceMs }) => [name, sinceMs]));
  const isWritable = new Set(writable);
  const groups = await listGroups(cluster, [], call);
  const consumers = new Map<string, string[]>();
  for (const some of slices(groups, GROUPS_AT_ONCE_COUNT)) {
    const reads = some.map(async ({ groupId, membersCount, type }) => {
      if (type === "share") {
        const starts =
          writable.length === 0 ? [] : await listShareGroupOffsets(cluster, groupId, call);
        const read = starts.map(({ topic }) => topic).filter((topic) => isWritable.has(topic));
        if (read.length > 0) consumers.set(groupId, read);
        return;
      }
      const request = { groupId, partitions: [], requireStable: false };
      const offsets = await fetchGroupOffsets(cluster, request, call);
      const read = offsets
        .filter(
          ({ mirrorSinceMs, topic }) =>
            isWritable.has(topic) ||
            (since.has(topic) && (membersCount > 0 || mirrorSinceMs === since.get(topic))),
        )
        .map(({ topic }) => topic);
      if (read.length > 0) consumers.set(groupId, [...new Set(read)]);
      else if (membersCount > 0 && offsets.length === 0)
        consumers.set(groupId, [...since.keys(), ...writable]);
    });
    await Promise.all(reads);
  }
  return consumers;
}

function onTarget({ code, message }: OttlaError): never {
  throw new OttlaError(code, `on the target: ${message}`);
}
