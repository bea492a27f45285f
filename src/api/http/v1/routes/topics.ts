/** The routes that administer topics. */

import type { RetentionHold, TopicDescription } from "../../../../client/index.ts";
import { resolveConfig } from "../../../../core/config/values.ts";
import { type MetadataImage, topicByName } from "../../../../core/metadata/image.ts";
import {
  configuredMinIsr,
  mayHold,
  topicSources,
} from "../../../../core/metadata/image-configs.ts";
import { isReadOnly } from "../../../../core/metadata/mirrors.ts";
import { remoteLogOf } from "../../../../core/metadata/remote-logs.ts";
import { mirrorsAmong } from "../../../services/gateway/cluster-facts.ts";
import { noSuchPartition } from "../../../services/gateway/no-such-partition.ts";
import { tally } from "../../../services/inspect/cluster-tally.ts";
import { fetchUsage, holdUsage, totalUsage } from "../../../services/inspect/topic-usage.ts";
import { invalid } from "../../errors.ts";
import type { Exchange } from "../../exchange.ts";
import { PageQuery } from "../contract.ts";
import { countsAsInternal } from "../internal.ts";
import { matches, pageOf } from "../paging.ts";
import { type Call, type Route, route } from "../route.ts";
import {
  CreatedTopic,
  DeletedRecords,
  DeleteRecordsQuery,
  EndHoldQuery,
  NewPartitions,
  NewTopic,
  PartitionPage,
  Settings,
  SettingsChange,
  Topic,
  TopicPage,
  TopicsQuery,
} from "../topics-contract.ts";
import { settingsOf } from "./settings.ts";

/** How long a change may take to reach this broker's metadata before the response leaves anyway. */
const APPLIED_MS = 1_000;
const POLL_MS = 5;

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
      const { metadataVersion, topicIds } = call.exchange.broker.image();
      const names = [...topicIds.keys()].filter(
        (name) => (internal || !countsAsInternal(name, metadataVersion)) && matches(name, search),
      );
      const [shown, page] = pageOf(
        names.sort((left, right) => (left < right ? -1 : 1)),
        call.query,
      );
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
      return created as CreatedTopic;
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
    method: "DELETE",
    path: "/topics/{topic}/holds",
    api: "admin",
    name: "endRetentionHold",
    summary: "End a queue's retention hold, so that retention removes its unfinished jobs too",
    query: EndHoldQuery,
    handle: async ({ exchange, gateway, params, query: { groupId } }) => {
      const { name } = await gateway.topic(exchange.caller, params.topic);
      await gateway.withLocalAdmin(exchange.caller, (admin) =>
        admin.endRetentionHold(name, groupId),
      );
      await applied(exchange, (image) => !mayHold(image, name, groupId));
    },
  }),
  route({
    method: "DELETE",
    path: "/topics/{topic}",
    api: "admin",
    name: "deleteTopic",
    summary: "Delete a topic and its records",
    handle: async ({ exchange, gateway, params }) => {
      const { id, name } = await gateway.topic(exchange.caller, params.topic);
      await gateway.withLocalAdmin(exchange.caller, (admin) => admin.deleteTopics([name]));
      await applied(exchange, (image) => !image.topics.has(id));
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
        const { highWatermark, logStartOffset, replicas, sizeBytes } = usageOf(
          name,
          each.partition,
        );
        const leader = each.leader < 0 ? null : each.leader;
        return {
          ...each,
          leader,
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
    handle: async ({ body: { confirm, partitions, validateOnly }, exchange, gateway, params }) => {
      const { name: topic } = await gateway.topic(exchange.caller, params.topic);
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
    response: Settings,
    handle: async ({ body: { configs, confirm, validateOnly }, exchange, gateway, params }) => {
      const { name } = await gateway.topic(exchange.caller, params.topic);
      const resource = { type: "topic", name } as const;
      const entries = Object.entries(configs);
      const changes = entries.map(([key, value]) =>
        value === null
          ? { key, operation: "delete" as const }
          : { key, operation: "set" as const, value },
      );
      const isApplied = (image: MetadataImage): boolean => {
        const own = topicSources(image, name, new Map()).topic;
        return entries.every(([key, value]) => own?.get(key)?.trim() === value?.toString().trim());
      };
      return gateway.withLocalAdmin(exchange.caller, async (admin) => {
        await admin.alterConfigs([{ ...resource, changes }], { confirm, validateOnly });
        if (!validateOnly) await applied(exchange, isApplied);
        return settingsOf(admin, resource);
      });
    },
  }),
  route({
    method: "DELETE",
    path: "/topics/{topic}/records",
    api: "admin",
    name: "deleteRecords",
    summary: "Delete the records below an offset",
    query: DeleteRecordsQuery,
    response: DeletedRecords,
    handle: async ({ exchange: { caller }, gateway, params, query: { before, partition } }) => {
      const { name: topic, partitions } = await gateway.topic(caller, params.topic);
      if (partition === undefined && before !== "end") {
        throw invalid("partition", undefined, "an offset belongs to one partition, so name it");
      }
      if (partition !== undefined && partition >= partitions.length) {
        throw noSuchPartition(topic, partition, partitions.length);
      }
      const beforeOffset = before === "end" ? "high-watermark" : before;
      const numbers = partition === undefined ? [...partitions.keys()] : [partition];
      const deleted = await gateway.withAdmin(caller, (admin) =>
        admin.deleteRecords(numbers.map((each) => ({ topic, partition: each, beforeOffset }))),
      );
      return {
        partitions: deleted.map((each) => ({
          partition: each.partition,
          logStartOffset: each.lowWatermark,
        })),
      };
    },
  }),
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
  const usageOf = await call.gateway.withAdmin(caller, (admin) => fetchUsage(admin, topics));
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
      internal: countsAsInternal(name, image.metadataVersion),
      partitions: partitions.length,
      replicationFactor: partitions[0]?.replicas.length ?? 0,
      underReplicatedPartitions: underReplicatedCount,
      offlinePartitions: offlineCount,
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

/** Waits until this broker's metadata has a change, so that the client's next request sees it. */
async function applied(
  exchange: Exchange,
  holds: (image: MetadataImage) => boolean,
): Promise<void> {
  const { clock, timers } = exchange.context.ports;
  const deadlineMs = clock.monotonicMs() + APPLIED_MS;
  while (!holds(exchange.broker.image()) && clock.monotonicMs() < deadlineMs) {
    await timers.sleep(POLL_MS);
  }
}

function remoteSizeOf(
  image: Parameters<typeof remoteLogOf>[0],
  topicId: string,
  partitions: readonly { readonly partition: number }[],
): number {
  const logs = partitions.map(({ partition }) => remoteLogOf(image, topicId, partition));
  return logs.reduce((sum, log) => sum + (log?.sizeBytes ?? 0), 0);
}
