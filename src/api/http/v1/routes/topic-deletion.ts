/** The routes that delete a topic, its records or a hold on it, and the preview of what that loses. */

import type { TopicDescription } from "../../../../client/index.ts";
import { count } from "../../../../core/base/text.ts";
import { mayHold } from "../../../../core/metadata/image-configs.ts";
import { OttlaError, toOttlaError } from "../../../../core/model/errors.ts";
import { done, nothingToDo, partlyDone } from "../../../../core/model/outcome.ts";
import { noSuchPartition } from "../../../services/gateway/no-such-partition.ts";
import { deleteInEach, deletionError } from "../../../services/inspect/record-deletion.ts";
import {
  type LossPreview,
  previewLoss,
  type Removal,
  replacedError,
  requireSameTopic,
  requireShown,
} from "../../../services/inspect/topic-losses.ts";
import { fetchUsage } from "../../../services/inspect/topic-usage.ts";
import { invalid } from "../../errors.ts";
import { type Call, type Route, route } from "../route.ts";
import {
  DeletedRecords,
  DeleteRecordsQuery,
  DeleteTopicQuery,
  Emptied,
  Emptying,
  EndHoldQuery,
  Losses,
  LossesQuery,
} from "../topics-contract.ts";
import { applied } from "./applied.ts";

/** Longer than a failover, and short enough that a client still waits for the answer. */
const EMPTYING = { timeoutMs: 10_000 };

export const TOPIC_DELETION_ROUTES: readonly Route[] = [
  route({
    method: "GET",
    path: "/topics/{topic}/losses",
    api: "admin",
    name: "previewTopicLosses",
    summary: "List what deleting a topic, emptying it or ending a hold would lose",
    query: LossesQuery,
    response: Losses,
    handle: async (call) => {
      const { groupId, id, of } = call.query;
      const topic = await shownTopic(call, id);
      if (of !== "hold") return await preview(call, topic, { of });
      if (groupId === undefined) throw invalid("groupId", undefined, "expected the hold's queue");
      return await preview(call, topic, { of, groupId });
    },
  }),
  route({
    method: "DELETE",
    path: "/topics/{topic}",
    api: "admin",
    name: "deleteTopic",
    summary: "Delete a topic with its records, its schedules and its groups' offsets",
    query: DeleteTopicQuery,
    handle: async (call) => {
      const { exchange, gateway, query } = call;
      const topic = await shownTopic(call, query.id);
      await checkShown(call, topic, { of: "topic" }, query.revision);
      const { id, name } = topic;
      await gateway
        .withLocalAdmin(exchange.caller, (admin) =>
          admin.deleteTopics([query.id === undefined ? name : { id }]),
        )
        .catch((thrown: unknown) => {
          throw toOttlaError(thrown).code === "UNKNOWN_TOPIC_ID" ? replacedError(name, id) : thrown;
        });
      await applied(exchange, (image) => !image.topics.has(id));
    },
  }),
  route({
    method: "DELETE",
    path: "/topics/{topic}/holds",
    api: "admin",
    name: "endRetentionHold",
    summary: "End a queue's retention hold, so that retention removes its unfinished jobs too",
    query: EndHoldQuery,
    handle: async (call) => {
      const { exchange, gateway } = call;
      const { revision, groupId, id } = call.query;
      const topic = await shownTopic(call, id);
      await checkShown(call, topic, { of: "hold", groupId }, revision);
      await gateway.withLocalAdmin(exchange.caller, (admin) =>
        admin.endRetentionHold(topic.name, groupId),
      );
      await applied(exchange, (image) => !mayHold(image, topic.name, groupId));
    },
  }),
  route({
    method: "POST",
    path: "/topics/{topic}/empty",
    api: "admin",
    name: "emptyTopic",
    summary: "Delete the records that a preview showed. Later records stay",
    body: Emptying,
    response: Emptied,
    handle: async (call) => {
      const { body, exchange, gateway } = call;
      const topic = await shownTopic(call, body.id);
      const { id: topicId, name, partitions } = topic;
      const stray = body.partitions.find(({ partition }) => partition >= partitions.length);
      if (stray !== undefined) throw noSuchPartition(name, stray.partition, partitions.length);
      return await gateway.withAdmin(exchange.caller, async (admin) => {
        const usageOf = await fetchUsage(admin, [topic]);
        const wanted = new Map(body.partitions.map(({ before, partition }) => [partition, before]));
        const deletions = [...wanted].flatMap(([partition, beforeOffset]) =>
          beforeOffset === null ? [] : { topic: name, topicId, partition, beforeOffset },
        );
        const { deleted, failed } = await deleteInEach(admin, topic, deletions, EMPTYING);
        const unseen = [...wanted].flatMap(([partition, before]) => {
          const message = `no leader of ${name}-${partition} answered for the preview`;
          const error = new OttlaError("LEADER_NOT_AVAILABLE", message);
          return before === null ? { partition, error } : [];
        });
        const left = [...failed, ...unseen];
        const error = deletionError({ deleted, failed: left });
        if (error !== undefined && deleted.length === 0) throw error;
        const answer = {
          partitions: deleted.map(shownStart),
          failed: left.map((each) => ({ partition: each.partition, message: each.error.message })),
        };
        if (error !== undefined)
          return { ...partlyDone(`Partly done: ${error.message}.`), ...answer };
        const changes = deleted.some(
          ({ partition }) =>
            (usageOf(name, partition).logStartOffset ?? -1) < wanted.get(partition)!,
        );
        const laterCount = partitions.reduce((sum, { partition }) => {
          const { highWatermark, logStartOffset } = usageOf(name, partition);
          const start = Math.max(wanted.get(partition) ?? 0, logStartOffset ?? 0);
          return sum + Math.max(0, (highWatermark ?? 0) - start);
        }, 0);
        const later = laterCount === 0 ? "" : ` It keeps ${count(laterCount, "later record")}.`;
        const result = changes
          ? done(`Deleted the records of topic ${name}.${later}`)
          : nothingToDo(`Topic ${name} had no records to delete.${later}`);
        return { ...result, ...answer };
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
      const found = await gateway.topic(caller, params.topic);
      const { name: topic, partitions } = found;
      if (partition === undefined && before !== "end") {
        throw invalid("partition", undefined, "an offset belongs to one partition, so name it");
      }
      if (partition !== undefined && partition >= partitions.length) {
        throw noSuchPartition(topic, partition, partitions.length);
      }
      const beforeOffset = before === "end" ? ("high-watermark" as const) : before;
      const numbers = partition === undefined ? [...partitions.keys()] : [partition];
      const deletions = numbers.map((each) => ({ topic, partition: each, beforeOffset }));
      const result = await gateway.withAdmin(caller, (admin) =>
        deleteInEach(admin, found, deletions),
      );
      const error = deletionError(result);
      if (error !== undefined) throw error;
      return { partitions: result.deleted.map(shownStart) };
    },
  }),
];

function shownStart({ lowWatermark, partition }: { lowWatermark: number; partition: number }) {
  return { partition, logStartOffset: lowWatermark };
}

async function shownTopic(
  { exchange: { caller }, gateway, params }: Call<"topic">,
  shownId: string | undefined,
): Promise<TopicDescription> {
  const { name } = await gateway.topic(caller, params.topic);
  const [topic] = await gateway.withLocalAdmin(caller, (admin) => admin.describeTopics([name]));
  requireSameTopic(topic!, shownId);
  return topic!;
}

function preview(
  { exchange: { broker, caller }, gateway }: Call<"topic">,
  topic: TopicDescription,
  removal: Removal,
): Promise<LossPreview> {
  return gateway.withAdmin(caller, (admin) =>
    previewLoss({ admin, may: (...right) => broker.allows(...right) }, topic, removal),
  );
}

async function checkShown(
  call: Call<"topic">,
  topic: TopicDescription,
  removal: Removal,
  shown: string | undefined,
): Promise<void> {
  if (shown !== undefined) requireShown(await preview(call, topic, removal), shown);
}
