/** Deletes groups. Brokers keep their settings, except a pause, so removing those takes further calls. */
import type { OttlaError } from "../../core/model/errors.ts";
import type { ClusterClient } from "../cluster/cluster-client.ts";
import type { CallOptions } from "../cluster/transport.ts";
import { callCoordinators, type GroupResult } from "./coordinator-calls.ts";
import { CONFIG_OPERATION, CONFIG_RESOURCE_TYPE } from "./enums.ts";
import { COMMIT_ATTEMPT_MS, goneAlready } from "./group-admin.ts";
import { throwItem } from "./item-errors.ts";

/** A description lists every setting of a group, and a response has a size limit. */
const DESCRIBED_COUNT = 100;

/** Rejects if a group has members, or if there was nothing of it to delete. */
export async function deleteGroups(
  cluster: ClusterClient,
  groupIds: readonly string[],
  deleteConfigs: boolean,
  options: CallOptions,
): Promise<void> {
  const deadlineMs = cluster.nowMs() + options.timeoutMs;
  const rest = () => ({ ...options, timeoutMs: Math.max(1, deadlineMs - cluster.nowMs()) });
  const refusals = new Map<string, OttlaError>();
  await callCoordinators<GroupResult>(
    cluster,
    {
      groupIds,
      attemptMs: COMMIT_ATTEMPT_MS,
      send: async (connection, some, call) =>
        (await connection.call("DeleteGroups", { groupIds: some }, call)).groups,
      settle: (groupId, error, earlier) => {
        const settled = goneAlready(groupId, error, earlier);
        if (settled !== undefined || !deleteConfigs) return settled;
        // The other groups' settings are removed before the call rejects.
        refusals.set(groupId, error);
        return { groupId, error: null };
      },
    },
    options,
  );
  if (!deleteConfigs) return;
  const gone = [...new Set(groupIds)].filter(
    (id) => !refusals.has(id) || refusals.get(id)?.code === "GROUP_ID_NOT_FOUND",
  );
  for (let at = 0; at < gone.length; at += DESCRIBED_COUNT) {
    const some = gone.slice(at, at + DESCRIBED_COUNT);
    for (const id of await removeSettings(cluster, some, rest)) refusals.delete(id);
  }
  const [refusal] = refusals.values();
  if (refusal !== undefined) throw refusal;
}

/** Returns the groups that had settings. */
async function removeSettings(
  cluster: ClusterClient,
  groupIds: readonly string[],
  options: () => CallOptions,
): Promise<string[]> {
  const type = CONFIG_RESOURCE_TYPE.group;
  const asked = { resources: groupIds.map((name) => ({ type, name })) };
  const described = await cluster.find("DescribeConfigs", asked, { ...options(), hedge: true });
  const resources = described.resources.flatMap(({ entries, error, resource }) => {
    const name = resource?.name ?? "";
    throwItem(error, name);
    const operations = entries
      .filter(({ source }) => source === "DYNAMIC_GROUP_CONFIG")
      .map(({ key }) => ({ key, operation: CONFIG_OPERATION.delete, value: "" }));
    return operations.length === 0 ? [] : [{ resource: { type, name }, operations }];
  });
  if (resources.length === 0) return [];
  const request = { resources, validateOnly: false, confirm: true };
  const altered = await cluster.find("IncrementalAlterConfigs", request, {
    ...options(),
    hedge: false,
  });
  for (const { error, resource } of altered.resources) throwItem(error, resource?.name ?? "");
  return resources.map(({ resource }) => resource.name);
}
