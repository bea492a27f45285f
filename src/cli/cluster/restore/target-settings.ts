/** Reads and changes the settings of a restore's target, over the gRPC API. */
import { describeConfigs } from "../../../client/admin/broker-calls.ts";
import { CONFIG_OPERATION, CONFIG_RESOURCE_TYPE } from "../../../client/admin/enums.ts";
import { throwItem } from "../../../client/admin/item-errors.ts";
import type { ClusterClient } from "../../../client/cluster/cluster-client.ts";
import type { ConfigEntryMessage } from "../../../client/cluster/messages.ts";
import type { ConfigSource, ConfigSources } from "../../../core/config/values.ts";
import { toOttlaError } from "../../../core/model/errors.ts";
import { slices } from "../../../server/backup/restore/core/plan.ts";
import type { Settings } from "../../../server/backup/restore/core/topic-settings.ts";
import type { RestoreTarget } from "../../../server/backup/restore/target.ts";

const TOPICS_AT_ONCE_COUNT = 100;

type Retrying = <Result>(
  attempt: (options: { timeoutMs: number }) => Promise<Result>,
) => Promise<Result>;

export function targetSettings(
  cluster: ClusterClient,
  retrying: Retrying,
): Pick<RestoreTarget, "alterTopics" | "describeSettings"> {
  /** Omits what the caller may not describe. */
  const describe = async (
    type: number,
    names: readonly string[],
    options: { timeoutMs: number },
  ) => {
    const request = { resources: names.map((name) => ({ type, name })) };
    const { resources } = await describeConfigs(cluster, request, options);
    return resources.filter(({ error, resource }) => {
      try {
        throwItem(error, resource?.name ?? "");
        return true;
      } catch (thrown) {
        if (toOttlaError(thrown).code.endsWith("AUTHORIZATION_FAILED")) return false;
        throw thrown;
      }
    });
  };
  return {
    async describeSettings(names) {
      const brokers = await retrying(async (options) => {
        await cluster.refresh([], { ...options, allowAutoTopicCreation: false });
        const ids = cluster.cache.brokers().map(({ id }) => `${id}`);
        return await describe(CONFIG_RESOURCE_TYPE.broker, ids, options);
      });
      const topics = new Map<string, Settings>();
      for (const some of slices(names, TOPICS_AT_ONCE_COUNT)) {
        const described = await retrying((options) =>
          describe(CONFIG_RESOURCE_TYPE.topic, some, options),
        );
        for (const { entries, resource } of described) {
          topics.set(resource!.name, Object.fromEntries(valuesOf(entries, "DYNAMIC_TOPIC_CONFIG")));
        }
      }
      return { brokers: brokers.map(({ entries }) => sourcesOf(entries)), topics };
    },
    async alterTopics(names, settings) {
      const operations = Object.entries(settings).map(([key, value]) => ({
        key,
        operation: CONFIG_OPERATION.set,
        value,
      }));
      for (const some of slices(names, TOPICS_AT_ONCE_COUNT)) {
        const resources = some.map((name) => ({
          resource: { type: CONFIG_RESOURCE_TYPE.topic, name },
          operations,
        }));
        await retrying(async (options) => {
          const request = { resources, validateOnly: false, confirm: true };
          const reply = await cluster.find("IncrementalAlterConfigs", request, {
            ...options,
            hedge: false,
          });
          for (const { error, resource } of reply.resources) throwItem(error, resource?.name ?? "");
        });
      }
    },
  };
}

function sourcesOf(entries: readonly ConfigEntryMessage[]): ConfigSources {
  return {
    broker: valuesOf(entries, "DYNAMIC_BROKER_CONFIG"),
    allBrokers: valuesOf(entries, "DYNAMIC_DEFAULT_BROKER_CONFIG"),
    properties: valuesOf(entries, "STATIC_BROKER_CONFIG"),
  };
}

function valuesOf(
  entries: readonly ConfigEntryMessage[],
  wanted: ConfigSource,
): Map<string, string> {
  return new Map(
    entries.filter(({ source }) => source === wanted).map(({ key, value }) => [key, value]),
  );
}
