/** Metadata: the brokers, and the partitions of the requested topics. */

import type { ResponseInputs } from "../../../core/kafka-wire/messages.ts";
import { ZERO_UUID } from "../../../core/kafka-wire/reader.ts";
import type { MetadataImage } from "../../../core/metadata/image.ts";
import type { ErrorCode } from "../../../core/model/errors.ts";
import { ERRORS } from "../../../core/model/errors.ts";
import type { CallerApi } from "../../../server/access/caller-api.ts";
import { inTurns } from "../../../server/concurrency/in-turns.ts";
import { nodeEndpoints } from "../endpoints.ts";
import type { Handler, RequestContext } from "../handler.ts";
import { authorizedOperations, NOT_ASKED } from "./common/authorized-operations.ts";
import type { Found, MetadataTopic } from "./common/cluster-view.ts";
import { controllerOf, TopicView, unknownOrBad } from "./common/cluster-view.ts";

/** From this version null means all topics. Before it, an empty list does. */
const NULL_IS_ALL = 1;
/**
 * Delays the response. A client that loses its leader asks within a millisecond, often before this
 * broker has noticed the loss itself. The delay is harmless, because clients otherwise ask only at
 * start and every few minutes.
 */
const LOSS_KNOWN_MS = 10;

export const metadata: Handler<"Metadata"> = async (request, context) => {
  const { broker, ports, version } = context;
  const asked =
    request.topics === null || (version < NULL_IS_ALL && request.topics.length === 0)
      ? undefined
      : distinctRequests(request.topics);
  const create = request.allowAutoTopicCreation;
  const found =
    asked === undefined ? [] : await inTurns(ports, asked, (piece) => find(context, piece, create));
  if (found.length > 0) await ports.timers.sleep(LOSS_KNOWN_MS);
  // Read after the last await, so that the whole response comes from the newest image.
  const image = broker.image();
  const nodes = nodeEndpoints(broker.liveBrokers(), broker.caller.listenerName);
  const justLost = broker.justLostLeaders();
  const view = new TopicView({ nodes, justLost, version });
  const { includeClusterAuthorizedOperations, includeTopicAuthorizedOperations } = request;
  const around = {
    brokers: nodes,
    clusterId: image.clusterId ?? null,
    controllerId: controllerOf(broker.controllerId(), nodes),
    clusterAuthorizedOperations: includeClusterAuthorizedOperations
      ? authorizedOperations(broker, "cluster")
      : NOT_ASKED,
    errorCode: 0,
  };
  const withOperations = includeTopicAuthorizedOperations;
  if (asked !== undefined) {
    const topics = distinctTopics(found.map((one) => view.found(one, image)));
    return {
      ...around,
      topics: withOperations ? withAuthorizedOperations(topics, broker) : topics,
    };
  }
  const state = [broker.caller.principal, version, around, [...justLost], withOperations];
  const answer = allTopicsResponse(around, {
    image,
    view,
    operationsOf: withOperations ? broker : undefined,
  });
  return cachedResponse(image, JSON.stringify(state), answer);
};

function withAuthorizedOperations(
  topics: readonly MetadataTopic[],
  broker: CallerApi,
): MetadataTopic[] {
  const refused = ERRORS.TOPIC_AUTHORIZATION_FAILED.kafka;
  return topics.map((topic) => ({
    ...topic,
    topicAuthorizedOperations:
      topic.errorCode === refused
        ? NOT_ASKED
        : authorizedOperations(broker, "topic", topic.name ?? ""),
  }));
}

/**
 * Builds the topic list only when it is encoded. The response outlives the request, so it is
 * created outside the handler, where its closure cannot retain the client's connection.
 */
function allTopicsResponse(
  around: Omit<ResponseInputs["Metadata"], "topics">,
  given: {
    readonly image: MetadataImage;
    readonly view: TopicView;
    readonly operationsOf: CallerApi | undefined;
  },
): ResponseInputs["Metadata"] {
  return {
    ...around,
    get topics() {
      const topics = [...given.image.topics.values()].map((topic) => given.view.topic(topic));
      return given.operationsOf ? withAuthorizedOperations(topics, given.operationsOf) : topics;
    },
  };
}

/** Cached responses for all topics, keyed by the caller's view and then by their other inputs. */
const allTopics = new WeakMap<MetadataImage, Map<string, ResponseInputs["Metadata"]>>();
/** The limit per view. Responses differ by request version, listener and principal. */
const ANSWERS_COUNT = 8;

/**
 * Pattern subscribers ask for all topics. For 100,000 partitions that takes 100 ms and 4 MB, and a
 * thousand clients may ask at once after a broker starts. While nothing changes, callers with the
 * same view get the same object, which is encoded once (requests.ts).
 */
function cachedResponse(
  image: MetadataImage,
  state: string,
  answer: ResponseInputs["Metadata"],
): ResponseInputs["Metadata"] {
  const answers = allTopics.get(image) ?? new Map<string, ResponseInputs["Metadata"]>();
  const known = answers.get(state);
  if (known !== undefined) return known;
  if (answers.size >= ANSWERS_COUNT) answers.clear();
  allTopics.set(image, answers.set(state, answer));
  return answer;
}

interface AskedTopic {
  readonly name: string | null;
  readonly topicId: string;
}

/** As in Kafka, a topic id takes precedence over a name. */
function isNamed(asked: AskedTopic): asked is AskedTopic & { readonly name: string } {
  return asked.name !== null && asked.topicId === ZERO_UUID;
}

/** Removes duplicates, with which a small request could ask for a large topic many times. */
function distinctRequests(topics: readonly AskedTopic[]): readonly AskedTopic[] {
  const keyOf = (one: AskedTopic): string => (isNamed(one) ? `name ${one.name}` : one.topicId);
  return [...new Map(topics.map((one) => [keyOf(one), one])).values()];
}

/** A topic that is requested both by name and by id is returned once. */
function distinctTopics(topics: readonly MetadataTopic[]): readonly MetadataTopic[] {
  return [...new Map(topics.map((topic) => [`${topic.name} ${topic.topicId}`, topic])).values()];
}

async function find(
  { broker }: RequestContext,
  asked: readonly AskedTopic[],
  allowAutoCreate: boolean,
): Promise<readonly Found[]> {
  const names = asked.filter(isNamed).map(({ name }) => name);
  const byName = await broker.topics(names, allowAutoCreate);
  let next = 0;
  return asked.map((one): Found => {
    if (!isNamed(one)) {
      const known = broker.topicName(one.topicId);
      const refusal =
        known === undefined ? undefined : broker.refusal("Metadata", "describe", "topic", known);
      if (refusal !== undefined) return { error: refusal.code, name: null, id: one.topicId };
      const topic = broker.image().topics.get(one.topicId);
      if (topic !== undefined) return { topic };
      return { error: "UNKNOWN_TOPIC_ID", name: null, id: one.topicId };
    }
    const { name } = one;
    const result = byName[next++];
    if (result === undefined) return { error: "UNKNOWN_TOPIC_OR_PARTITION", name, id: ZERO_UUID };
    if (!("code" in result)) return { topic: result };
    const error = result.code === "UNKNOWN_TOPIC_OR_PARTITION" ? unknownOrBad(name) : result.code;
    return { error: notYet(error), name, id: ZERO_UUID };
  });
}

/**
 * Maps a temporary failure of auto-creation, such as a missing controller, to LEADER_NOT_AVAILABLE.
 * On any other error librdkafka fails its queued records, and kafkajs fails the call.
 */
function notYet(code: ErrorCode): ErrorCode {
  const passes = ERRORS[code].retriable && code !== "UNKNOWN_TOPIC_OR_PARTITION";
  return passes ? "LEADER_NOT_AVAILABLE" : code;
}
