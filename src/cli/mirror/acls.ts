/** Connects the copier of ACLs to the target's gRPC API. */
import { describedAcl, throwFirstResult } from "../../client/admin/security-admin.ts";
import type { ClusterClient } from "../../client/cluster/cluster-client.ts";
import { OttlaError } from "../../core/model/errors.ts";
import type { AclBinding } from "../../core/security/acl/binding.ts";
import { aclCopier } from "../../mirror/acls/acl-copier.ts";
import type { AclScope } from "../../mirror/acls/core/plan.ts";
import type { Companion, MirrorContext } from "../../mirror/context.ts";

const REQUEST_ACLS_COUNT = 1_000;

export function aclCompanion(
  context: MirrorContext,
  cluster: ClusterClient,
  scope: AclScope,
): Companion {
  const call = { timeoutMs: cluster.options.requestTimeoutMs, hedge: false };
  const change = async (
    name: "CreateAcls" | "DeleteAcls",
    all: readonly AclBinding[],
  ): Promise<void> => {
    for (let at = 0; at < all.length; at += REQUEST_ACLS_COUNT) {
      const acls = all.slice(at, at + REQUEST_ACLS_COUNT);
      const request = name === "CreateAcls" ? { acls } : { filters: acls };
      throwFirstResult((await cluster.find(name, request, call).catch(onTarget)).results, "acls");
    }
  };
  return aclCopier(
    context,
    {
      list: async () =>
        (await cluster.find("DescribeAcls", { filter: {} }, call).catch(onTarget)).acls.map(
          describedAcl,
        ),
      users: async () =>
        (await cluster.find("ListUsers", {}, call).catch(onTarget)).users.map(({ name }) => name),
      create: (acls) => change("CreateAcls", acls),
      remove: (acls) => change("DeleteAcls", acls),
    },
    scope,
  );
}

function onTarget({ code, message }: OttlaError): never {
  throw new OttlaError(code, `on the target: ${message}`);
}
