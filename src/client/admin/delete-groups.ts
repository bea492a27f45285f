/**
 * Deletes groups. As in Kafka, brokers keep a deleted group's settings. A queue consumer stores its
 * options there, so every queue would stay in the metadata unless the SDK also removed them.
 */
import { type OttlaError, toOttlaError } from "../../core/model/errors.ts";
import type { ClusterClient } from "../cluster/cluster-client.ts";
import type { CallOptions } from "../cluster/transport.ts";
import { callCoordinators, type GroupResult } from "./coordinator-calls.ts";
import { CONFIG_OPERATION, CONFIG_RESOURCE_TYPE } from "./enums.ts";
import { COMMIT_ATTEMPT_MS, goneAlready } from "./group-admin.ts";
import { throwItem } from "./item-errors.ts";

/** A description lists every setting of a group, and a response has a size limit. */
const DESCRIBED_COUNT = 100;
const QUEUE_KEY = /^(share|errors\.deadletterqueue)\./;

/** Deletes what it can, and then rejects if a group has members, or nothing of it was found. */
export async function deleteGroups(
  cluster: ClusterClient,
  groupIds: readonly string[],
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
        if (goneAlready(groupId, error, earlier) === undefined) refusals.set(groupId, error);
        return { groupId, error: null };
      },
    },
    options,
  );
  const gone = [...new Set(groupIds)].filter(
    (id) => !refusals.has(id) || refusals.get(id)?.code === "GROUP_ID_NOT_FOUND",
  );
  for (let at = 0; at < gone.length; at += DESCRIBED_COUNT) {
    const some = gone.slice(at, at + DESCRIBED_COUNT);
    for (const id of await removeQueueSettings(cluster, some, rest)) refusals.delete(id);
  }
  const [refusal] = refusals.values();
  if (refusal !== undefined) throw refusal;
}

/** Returns the groups whose settings it removed. A caller without the rights leaves them in place. */
async function removeQueueSettings(
  cluster: ClusterClient,
  groupIds: readonly string[],
  options: () => CallOptions,
): Promise<string[]> {
  const asked = { resources: groupIds.map((name) => ({ type: CONFIG_RESOURCE_TYPE.group, name })) };
  const described = await cluster
    .find("DescribeConfigs", asked, { ...options(), hedge: true })
    .catch((thrown: unknown) => {
      // A broker of release 0.1.0 has no group settings, and refuses the resource type.
      if (toOttlaError(thrown).code !== "INVALID_REQUEST") throw thrown;
      return { resources: [] };
    });
  const resources = described.resources
    .map(({ entries, resource }) => ({
      resource: { type: CONFIG_RESOURCE_TYPE.group, name: resource?.name ?? "" },
      operations: entries
        .filter(({ key, source }) => source === "DYNAMIC_GROUP_CONFIG" && QUEUE_KEY.test(key))
        .map(({ key }) => ({ key, operation: CONFIG_OPERATION.delete, value: "" })),
    }))
    .filter(({ operations }) => operations.length > 0);
  if (resources.length === 0) return [];
  const request = { resources, validateOnly: false };
  const altered = await cluster.find("IncrementalAlterConfigs", request, {
    ...options(),
    hedge: false,
  });
  return altered.resources.flatMap(({ error, resource }) => {
    if (resource === null || error?.code === "GROUP_AUTHORIZATION_FAILED") return [];
    throwItem(error, resource.name);
    return [resource.name];
  });
}
