/** The routes that administer topics. */

import type { RetentionHold, TopicDescription } from "../../../../client/index.ts";
import { plainValue } from "../../../../core/config/units.ts";
import { resolveConfig } from "../../../../core/config/values.ts";
import { type MetadataImage, topicByName } from "../../../../core/metadata/image.ts";
import { configuredMinIsr, topicSources } from "../../../../core/metadata/image-configs.ts";
import { isReadOnly } from "../../../../core/metadata/mirrors.ts";
import { remoteLogOf } from "../../../../core/metadata/remote-logs.ts";
import { mirrorsAmong } from "../../../services/gateway/cluster-facts.ts";
import { tally } from "../../../services/inspect/cluster-tally.ts";
import { requireSameTopic } from "../../../services/inspect/topic-losses.ts";
import {
  fetchUsage,
  holdUsage,
  totalUsage,
  unansweredReplicas,
} from "../../../services/inspect/topic-usage.ts";
import { PageQuery } from "../contract.ts";
import { countsAsInternal, topicNames } from "../internal.ts";
import { matches, pageOf } from "../paging.ts";
import { type Call, type Route, route } from "../route.ts";
import {
  ChangedSettings,
  CreatedTopic,
  NewPartitions,
  NewTopic,
  PartitionPage,
  Settings,
  SettingsChange,
  Topic,
  TopicPage,
  TopicsQuery,
} from "../topics-contract.ts";
import { applied } from "./applied.ts";
import { settingsOf } from "./settings.ts";
import { TOPIC_DELETION_ROUTES } from "./topic-deletion.ts";

export const TOPIC_ROUTES: readonly Route[] = [
  route({
    method: "GET",
    path: "/topics",
    api: "admin",
    name: "listTopics",
    summary: "List topics by name",
    query: TopicsQuery,
    response: TopicPage,
    handle: async (call) => {
      const { internal, search } = call.query;
      const { all, ordinary } = topicNames(call.exchange.broker.image());
      const names = internal ? all : ordinary;
      const found = search === "" ? names : names.filter((name) => matches(name, search));
      const [shown, page] = pageOf(found, call.query);
      return { topics: await summaries(call, shown), ...page };
    },
  }),
  route({
    method: "POST",
    path: "/topics",
    api: "admin",
    name: "createTopic",
    summary: "Create a topic",
    body: NewTopic,
    response: CreatedTopic,
    status: 201,
    handle: async ({ body: { validateOnly, ...topic }, exchange, gateway }) => {
      const [created] = await gateway.withLocalAdmin(exchange.caller, (admin) =>
        admin.createTopics([topic], { validateOnly }),
      );
      if (!validateOnly) await applied(exchange, (image) => image.topicIds.has(topic.name));
      const { warnings = [], ...rest } = created!;
      for (const text of warnings) exchange.warn(text);
      return rest;
    },
  }),
  route({
    method: "GET",
    path: "/topics/{topic}",
    api: "admin",
    name: "getTopic",
    summary: "Describe a topic",
    response: Topic,
    handle: async (call) => {
      const { name } = await call.gateway.topic(call.exchange.caller, call.params.topic);
      const { broker } = call.exchange;
      const mayAsk = broker.allows("describe-configs", "topic", name);
      const holds = mayAsk ? await broker.forListing().describeRetentionHolds([name]) : [];
      return (await summaries(call, [name], holds))[0] as Topic;
    },
  }),
  route({
    method: "GET",
    path: "/topics/{topic}/partitions",
    api: "admin",
    name: "listPartitions",
    summary: "List a topic's partitions with their replicas, offsets and sizes",
    query: PageQuery,
    response: PartitionPage,
    handle: async (call) => {
      const { exchange, gateway } = call;
      const { name } = await gateway.topic(exchange.caller, call.params.topic);
      const topic = (await describe(call, [name]))[0] as TopicDescription;
      const [shown, page] = pageOf(topic.partitions, call.query);
      const usageOf = await gateway.withAdmin(exchange.caller, (admin) =>
        fetchUsage(admin, [{ ...topic, partitions: shown }], { followers: true }),
      );
      const partitions = shown.map(({ lastKnownElr: _lastKnownElr, ...each }) => {
        const usage = usageOf(name, each.partition);
        const { highWatermark, logStartOffset, replicas, sizeBytes } = usage;
        const leader = each.leader < 0 ? null : each.leader;
        return {
          ...each,
          leader,
          unansweredReplicas: unansweredReplicas(each, usage),
          logStartOffset,
          highWatermark,
          sizeBytes,
          remoteSizeBytes: remoteSizeOf(exchange.broker.image(), topic.id, [each]),
          replicaSizes: replicas,
        };
      });
      return { partitions, ...page };
    },
  }),
  route({
    method: "POST",
    path: "/topics/{topic}/partitions",
    api: "admin",
    name: "createPartitions",
    summary: "Add partitions. Keys then map to other partitions than before",
    body: NewPartitions,
    handle: async ({ body, exchange, gateway, params }) => {
      const { confirm, id, partitions, validateOnly } = body;
      const found = await gateway.topic(exchange.caller, params.topic);
      requireSameTopic(found, id);
      const topic = found.name;
      await gateway.withLocalAdmin(exchange.caller, (admin) =>
        admin.createPartitions({ topic, partitions }, { confirm, validateOnly }),
      );
      if (validateOnly) return;
      await applied(
        exchange,
        (image) => topicByName(image, topic)?.partitions.length === partitions,
      );
    },
  }),
  route({
    method: "GET",
    path: "/topics/{topic}/configs",
    api: "admin",
    name: "getTopicConfigs",
    summary: "List a topic's settings",
    response: Settings,
    handle: async ({ exchange: { caller }, gateway, params }) => {
      const { name } = await gateway.topic(caller, params.topic);
      return gateway.withLocalAdmin(caller, (admin) => settingsOf(admin, { type: "topic", name }));
    },
  }),
  route({
    method: "PATCH",
    path: "/topics/{topic}/configs",
    api: "admin",
    name: "alterTopicConfigs",
    summary: "Change the named settings of a topic",
    body: SettingsChange,
    response: ChangedSettings,
    handle: async ({ body: { configs, confirm, id, validateOnly }, exchange, gateway, params }) => {
      const found = await gateway.topic(exchange.caller, params.topic);
      requireSameTopic(found, id);
      const { name } = found;
      const resource = { type: "topic", name } as const;
      const entries = Object.entries(configs);
      const changes = entries.map(([key, value]) =>
        value === null
          ? { key, operation: "delete" as const }
          : { key, operation: "set" as const, value },
      );
      const isApplied = (image: MetadataImage): boolean => {
        const own = topicSources(image, name, new Map()).topic;
        return entries.every(([key, value]) => {
          const wanted = value === null ? undefined : plainValue("topic", key, String(value));
          return own?.get(key)?.trim() === wanted?.trim();
        });
      };
      return gateway.withLocalAdmin(exchange.caller, async (admin) => {
        const [altered] = await admin.alterConfigs([{ ...resource, changes }], {
          confirm,
          validateOnly,
        });
        const { changedKeys, warnings } = altered!;
        for (const text of warnings) exchange.warn(text);
        if (!validateOnly) await applied(exchange, isApplied);
        const outcome = changedKeys.length === 0 ? ("nothing" as const) : ("done" as const);
        return { ...(await settingsOf(admin, resource)), outcome, changedKeys };
      });
    },
  }),
  ...TOPIC_DELETION_ROUTES,
];

function describe({ exchange, gateway }: Call<never>, names: readonly string[]) {
  return gateway.withLocalAdmin(exchange.caller, (admin) => admin.describeTopics(names));
}

/** `holds` are those of the only topic. */
async function summaries(
  call: Call<never>,
  names: readonly string[],
  holds: readonly RetentionHold[] = [],
): Promise<readonly Topic[]> {
  const { broker, caller, context } = call.exchange;
  const topics = await describe(call, names);
  const usageOf = await call.gateway.withAdmin(caller, (admin) =>
    fetchUsage(admin, topics, { followers: true }),
  );
  const image = broker.image();
  const nowMs = call.exchange.context.ports.clock.wallMs();
  const mirrors = new Map(
    mirrorsAmong(call.exchange.broker, topics, nowMs).map((each) => [each.topic, each]),
  );
  return topics.map((topic) => {
    const { id, name, partitions } = topic;
    const { offlineCount, underReplicatedCount } = tally([topic]);
    const { recordsCount, sizeBytes } = totalUsage(topic, usageOf);
    const sources = topicSources(image, name, context.config.properties);
    return {
      name,
      id,
      internal: countsAsInternal(name),
      partitions: partitions.length,
      replicationFactor: partitions[0]?.replicas.length ?? 0,
      underReplicatedPartitions: underReplicatedCount,
      offlinePartitions: offlineCount,
      unansweredPartitions: partitions.filter(
        (each) => unansweredReplicas(each, usageOf(name, each.partition)).length > 0,
      ).length,
      cleanupPolicy: resolveConfig("topic", "cleanup.policy", sources).value ?? "",
      minInSyncReplicas: configuredMinIsr(image, name),
      records: recordsCount,
      sizeBytes,
      remoteSizeBytes: remoteSizeOf(image, id, partitions),
      readOnly: isReadOnly(image, id),
      mirror: mirrors.get(name) ?? null,
      ...(holds.length > 0 && { retentionHolds: holds.map((hold) => holdUsage(hold, usageOf)) }),
    };
  });
}

function remoteSizeOf(
  image: Parameters<typeof remoteLogOf>[0],
  topicId: string,
  partitions: readonly { readonly partition: number }[],
): number {
  const logs = partitions.map(({ partition }) => remoteLogOf(image, topicId, partition));
  return logs.reduce((sum, log) => sum + (log?.sizeBytes ?? 0), 0);
}
