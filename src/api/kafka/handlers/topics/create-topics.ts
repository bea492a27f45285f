/** CreateTopics. Java's client requires exactly one result for each topic. */

import type { Requests, ResponseInputs } from "../../../../core/kafka-wire/messages.ts";
import { ZERO_UUID } from "../../../../core/kafka-wire/reader.ts";
import type { CreateTopicResult, ItemError, NewTopic } from "../../../../core/metadata/commands.ts";
import { checkTopicName } from "../../../../core/metadata/decide/topics/topic-names.ts";
import { OttlaError } from "../../../../core/model/errors.ts";
import type { BrokerId } from "../../../../core/model/ids.ts";
import { NONE } from "../../../../core/model/ids.ts";
import { LIMITS } from "../../../../core/model/limits.ts";
import { inPieces, inTurns, TURN_COUNT } from "../../../../server/concurrency/in-turns.ts";
import type { DescribedConfigEntry } from "../../../../server/operations/admin/admin-api.ts";
import { MutationQuota } from "../../../../server/operations/admin/mutation-quota.ts";
import type { RequestContext } from "../../handler.ts";
import { errorNumber } from "../../wire-errors.ts";
import {
  duplicatesOf,
  errorFields,
  invalidRequest,
  isOverlong,
  refusalOf,
  settled,
  waitTogether,
} from "../common/admin-requests.ts";
import { CONFIG_SOURCES, isShown } from "../common/config-numbers.ts";

type NewTopicAsked = Requests["CreateTopics"]["topics"][number];
type TopicCreated = ResponseInputs["CreateTopics"]["topics"][number];

/** The response has all settings of each topic. */
const TOPICS_COUNT = 20_000;
const DESCRIBED_AT_ONCE_COUNT = 100;

/** The first version with THROTTLING_QUOTA_EXCEEDED (KIP-599). */
const STRICT_QUOTA = 6;

export async function createTopics(
  { topics, timeoutMs, validateOnly }: Requests["CreateTopics"],
  context: RequestContext,
): Promise<ResponseInputs["CreateTopics"]> {
  const { broker, ports, version } = context;
  if (topics.length > TOPICS_COUNT) {
    const error: ItemError = {
      code: "POLICY_VIOLATION",
      message: `one request creates at most ${TOPICS_COUNT} topics`,
    };
    return {
      topics: [...new Set(topics.map(({ name }) => name))].map((name) => notCreated(name, error)),
    };
  }
  const twice = duplicatesOf(topics.map(({ name }) => name));
  const results = new Map<string, TopicCreated>();
  const wanted: NewTopic[] = [];
  for (const topic of new Map(topics.map((one) => [one.name, one])).values()) {
    if (topics.length > TURN_COUNT && ports.turns.isSpent) await ports.turns.next("large");
    try {
      if (twice.has(topic.name))
        throw invalidRequest(`topic ${topic.name} is named more than once`);
      wanted.push(newTopic(topic));
    } catch (thrown) {
      results.set(topic.name, notCreated(topic.name, refusalOf(thrown)));
    }
  }
  const quota = new MutationQuota(broker.caller, version >= STRICT_QUOTA);
  if (wanted.length > 0) {
    const leftMs = waitTogether(ports.clock, timeoutMs);
    const answers = await inPieces(wanted, LIMITS.topicsPerRequestCount, async (piece) => {
      const request = { topics: piece, validateOnly };
      const reply = await settled(broker.controller("create-topics", request, leftMs(), quota));
      const error = "error" in reply ? reply.error : null;
      const replies = "value" in reply ? reply.value.topics : [];
      const describe = async (some: readonly (readonly [number, NewTopic])[]) =>
        some.map(([index, topic]) => created(topic, replies[index], error, context));
      return await inTurns(ports, [...piece.entries()], describe, DESCRIBED_AT_ONCE_COUNT);
    });
    for (const answer of answers) results.set(answer.name, answer);
  }
  const names = new Set(topics.map(({ name }) => name));
  return {
    throttleTimeMs: quota.throttleMs,
    topics: [...names].flatMap((name) => results.get(name) ?? []),
  };
}

function newTopic(topic: NewTopicAsked): NewTopic {
  // The controller refuses a whole request with a very long name in it.
  if (isOverlong(topic.name)) checkTopicName(topic.name);
  if (topic.assignments.some(({ brokerIds }) => brokerIds.some((id) => id < 0))) {
    throw new OttlaError("INVALID_REPLICA_ASSIGNMENT", `${topic.name}: a broker id is negative`, {
      field: "assignments",
    });
  }
  if (
    topic.assignments.length > 0 &&
    (topic.numPartitions !== NONE || topic.replicationFactor !== NONE)
  ) {
    throw invalidRequest(
      `${topic.name} has replicas assigned, ${topic.numPartitions} partitions and a replication factor of ${topic.replicationFactor}; with an assignment both are -1`,
    );
  }
  const configs: Record<string, string> = {};
  for (const { name, value } of topic.configs) {
    if (value === null) {
      throw new OttlaError("INVALID_CONFIG", `${name} has a null value; a value is required`, {
        field: name,
      });
    }
    configs[name] = value;
  }
  return {
    name: topic.name,
    partitionsCount: topic.numPartitions,
    replicationFactor: topic.replicationFactor,
    assignment: assignmentOf(topic.assignments),
    configs,
  };
}

/**
 * Orders the replicas by partition. The request may use any order, but must name each partition
 * from 0 once.
 */
function assignmentOf(assignments: NewTopicAsked["assignments"]): readonly (readonly BrokerId[])[] {
  const sorted = [...assignments].sort((left, right) => left.partitionIndex - right.partitionIndex);
  return sorted.map(({ partitionIndex, brokerIds }, index) => {
    if (partitionIndex === index) return brokerIds;
    throw new OttlaError(
      "INVALID_REPLICA_ASSIGNMENT",
      `the assignment names partition ${partitionIndex} where ${index} is expected; it must name each partition from 0 once`,
      { field: "assignments" },
    );
  });
}

function created(
  topic: NewTopic,
  result: CreateTopicResult | undefined,
  refused: ItemError | null,
  { broker }: RequestContext,
): TopicCreated {
  const error = refused ?? result?.error ?? null;
  if (error !== null || result === undefined) return notCreated(topic.name, error);
  const topicId = result.topicId === "" ? ZERO_UUID : result.topicId;
  if (!broker.allows("describe-configs", "topic", topic.name)) {
    const topicConfigErrorCode = errorNumber("TOPIC_AUTHORIZATION_FAILED");
    return { ...notCreated(topic.name, null), topicId, topicConfigErrorCode };
  }
  const overrides = new Map(Object.entries(topic.configs));
  const [described] = broker.describeConfigs([{ resource: "topic", name: topic.name, overrides }]);
  return {
    name: topic.name,
    topicId,
    errorCode: 0,
    errorMessage: null,
    numPartitions: result.partitionsCount,
    replicationFactor: result.replicationFactor,
    configs: (described?.entries ?? []).filter(isShown).map(createdConfig),
  };
}

function createdConfig(entry: DescribedConfigEntry): NonNullable<TopicCreated["configs"]>[number] {
  return {
    name: entry.key,
    value: entry.isSet ? entry.value : null,
    readOnly: entry.readOnly,
    configSource: CONFIG_SOURCES[entry.source],
    isSensitive: false,
  };
}

function notCreated(name: string, error: ItemError | null): TopicCreated {
  return { name, topicId: ZERO_UUID, ...errorFields(error), configs: [] };
}
