/** The rules of a restore. It creates ACLs, so each of its calls needs the same right as that. */
import type { RestoreRequests } from "../../../../core/metadata/restores.ts";
import { type AdminRule, audited, type Rules } from "./rule.ts";

export const RESTORE_ADMIN_RULES: { readonly [Name in keyof RestoreRequests]: AdminRule<Name> } = {
  async "describe-restores"(call, asked, send) {
    call.rights.require("DescribeRestores", "alter", "cluster");
    return await send(asked);
  },
  async "start-restore"(call, asked, send) {
    const request = "StartRestore";
    call.rights.require(request, "alter", "cluster");
    const { source, topics, validateOnly } = asked;
    const resources = topics.map(({ name }) => `topic ${name} from point ${source.point}`);
    return await audited(call, { request, resources, validateOnly }, send(asked));
  },
  async "finish-restore"(call, asked, send) {
    const request = "FinishRestore";
    call.rights.require(request, "alter", "cluster");
    const { acls, configs, limits = [], quotas, users } = asked;
    const resources = [
      `restore with ${configs.length} settings, ${quotas.length} quotas, ${limits.length} limits, ${users.length} users and ${acls.length} ACLs`,
    ];
    return await audited(call, { request, resources }, send(asked));
  },
  async "cancel-restore"(call, asked, send) {
    const request = "CancelRestore";
    call.rights.require(request, "alter", "cluster");
    const resources = [`restore of the topic with the id ${asked.topicId}`];
    return await audited(call, { request, resources }, send(asked));
  },
};

export const RESTORE_RULES = {
  async restoreBatches({ broker, rights }, request, timeoutMs) {
    rights.require("RestoreBatches", "alter", "cluster");
    return await broker.restoreBatches(request, timeoutMs);
  },
} satisfies Partial<Rules>;
