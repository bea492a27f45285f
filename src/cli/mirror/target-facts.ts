/** Reads the target's settings, offsets and sizes for the checks of a promotion or a dry run. */
import { describeConfigs, describeLogDirs } from "../../client/admin/broker-calls.ts";
import { describedConfigs, resourceMessage } from "../../client/admin/config-admin.ts";
import { CONFIG_RESOURCE_TYPE } from "../../client/admin/enums.ts";
import { listOffsets } from "../../client/admin/log-admin.ts";
import type { ConfigResource } from "../../client/admin/types.ts";
import type { ClusterClient } from "../../client/cluster/cluster-client.ts";
import { retentionHoldOf } from "../../core/config/group-config.ts";
import type { Brokers } from "../../mirror/brokers/comparison.ts";
import type { TargetLogs } from "../../mirror/groups/retention-check.ts";
import { nameOf } from "../../mirror/source/core/responses.ts";
import { readUncommitted } from "./verify-target.ts";

const CALL = { timeoutMs: 10_000 };

export function targetBrokers(cluster: ClusterClient): Brokers {
  return {
    list: async () =>
      (await cluster.refresh([], { ...CALL, allowAutoTopicCreation: false })).brokers.map(
        ({ id }) => id,
      ),
    settings: (id) => settingsOf(cluster, { type: "broker", name: `${id}` }),
  };
}

export function targetLogs(cluster: ClusterClient): TargetLogs {
  return {
    offsets: async (queries) =>
      (await listOffsets(cluster, queries, { readCommitted: false }, CALL)).map(
        ({ offset }) => offset,
      ),
    settings: async (name) =>
      Object.fromEntries(await settingsOf(cluster, { type: "topic", name })),
    read: (...place) => readUncommitted(cluster, ...place),
    async holdMs(name) {
      const request = { resources: [{ type: CONFIG_RESOURCE_TYPE.group, name }] };
      // Without the right to describe the group, the default is the best estimate.
      const group = await describeConfigs(cluster, request, CALL)
        .then(valuesOf)
        .catch(() => undefined);
      return retentionHoldOf({ group, properties: new Map() });
    },
    async sizes() {
      const ids = await targetBrokers(cluster).list();
      const directories = await Promise.all(ids.map((id) => describeLogDirs(cluster, id, CALL)));
      const sizes = new Map<string, number>();
      for (const replica of directories.flat().flatMap(({ replicas }) => replicas)) {
        const name = nameOf(replica);
        // The local and the remote part overlap, so their sum would be too large.
        sizes.set(
          name,
          Math.max(sizes.get(name) ?? 0, replica.sizeBytes, replica.remoteSizeBytes ?? 0),
        );
      }
      return sizes;
    },
  };
}

/** Leaves out the settings that have no effect. */
async function settingsOf(
  cluster: ClusterClient,
  resource: ConfigResource,
): Promise<Map<string, string>> {
  return valuesOf(await describeConfigs(cluster, { resources: [resourceMessage(resource)] }, CALL));
}

function valuesOf(response: Parameters<typeof describedConfigs>[0]): Map<string, string> {
  const entries = describedConfigs(response).flatMap((one) => one.entries);
  return new Map(
    entries.filter(({ hasEffect }) => hasEffect).map(({ key, value }) => [key, value]),
  );
}
