/** Default dead-letter topics: only a broker creates one, and nobody edits whose jobs it holds. */
import {
  isLetterKey,
  LETTERS_GROUP,
  LETTERS_SOURCES,
  UNKNOWN_SOURCES,
} from "../../../config/letter-keys.ts";
import { defaultLetterTopic, isDefaultLetterTopic } from "../../../model/dead-letters.ts";
import { OttlaError } from "../../../model/errors.ts";
import { LIMITS } from "../../../model/limits.ts";
import { DEAD_LETTERS_METADATA_VERSION } from "../../../model/metadata-version.ts";
import type { MetadataImage } from "../../image.ts";
import { configResource } from "../../image-configs.ts";
import type { ItemError } from "../../item-error.ts";
import { type LetterOrigin, letterOriginOf } from "../../letter-origins.ts";
import { isReadOnly } from "../../mirrors.ts";
import type { ConfigRecord } from "../../records.ts";
import * as is from "../../shapes.ts";
import type { DecideContext, Decision } from "../decision.ts";
import {
  CREATE_TOPICS,
  type CreateTopicResult,
  type CreateTopics,
  decideCreateTopics,
  type NewTopic,
} from "./create-topics.ts";

const CLEANUP_POLICY = "cleanup.policy";
const LETTERS = is.object({ groupId: is.kafkaString, source: is.name });
type Letters = is.Of<typeof LETTERS>;

export interface TopicsRequest extends CreateTopics {
  /**
   * Set only by a broker, whose one topic is then the queue's default dead-letter topic. A controller
   * of release 0.6.0 ignores this field, and creates that topic like any other.
   */
  readonly letters?: Letters;
}

type Reply = { readonly topics: readonly CreateTopicResult[] };

export const TOPICS_REQUEST: is.Shape<TopicsRequest> = (value, field) => {
  const request = CREATE_TOPICS(value, field);
  const { letters } = value as { readonly letters?: unknown };
  return letters === undefined ? request : { ...request, letters: LETTERS(letters, "letters") };
};

/** Creates the queue's default topic if necessary, and adds `source` to its sources. */
export function lettersRequest(letters: Letters, replicationFactor: number): TopicsRequest {
  const topic: NewTopic = {
    name: defaultLetterTopic(letters.groupId),
    partitionsCount: 1,
    replicationFactor,
    clampReplicationFactor: true,
    assignment: [],
    configs: { [CLEANUP_POLICY]: "delete" },
  };
  return { topics: [topic], validateOnly: false, letters };
}

export function decideTopicsRequest(
  image: MetadataImage,
  request: TopicsRequest,
  context: DecideContext,
  previous?: Reply,
): Decision<Reply> {
  const [first] = request.topics;
  if (request.letters !== undefined && first !== undefined) {
    return decideLetterTopic(image, first, request.letters, context);
  }
  const refusals = request.topics.map(reservedRefusal);
  // A topic without a name fails by itself, and keeps its place in the reply.
  const topics = request.topics.map((one, at) => (refusals[at] ? { ...one, name: "" } : one));
  const decision = decideCreateTopics(image, { ...request, topics }, context, previous);
  const results = decision.reply.topics.map((result, at) => {
    const error = refusals[at];
    return error ? { ...result, name: (request.topics[at] as NewTopic).name, error } : result;
  });
  return { ...decision, reply: { topics: results } };
}

function reservedRefusal({ configs, name }: NewTopic): ItemError | undefined {
  if (isDefaultLetterTopic(name)) {
    const message = `topic name ${name} is reserved for a queue's dead letters; the broker creates that topic when it is needed`;
    return { code: "INVALID_TOPIC_EXCEPTION", message, field: "name" };
  }
  const key = Object.keys(configs).find(isLetterKey);
  if (key === undefined) return undefined;
  return { code: "INVALID_CONFIG", message: `${key} is set by the controller`, field: key };
}

function decideLetterTopic(
  image: MetadataImage,
  topic: NewTopic,
  { groupId, source }: Letters,
  context: DecideContext,
): Decision<Reply> {
  const { name } = topic;
  const origin = letterOriginOf(image, name);
  if (origin?.groupId !== undefined && origin.groupId !== groupId) {
    throw new OttlaError("INVALID_REQUEST", `topic ${name} has the dead letters of another queue`);
  }
  const settings = {
    ...topic.configs,
    ...(image.metadataVersion >= DEAD_LETTERS_METADATA_VERSION && {
      [LETTERS_GROUP]: groupId,
      [LETTERS_SOURCES]: withSource(image, origin, source),
    }),
  };
  if (origin === undefined) {
    const topics = [{ ...topic, configs: settings }];
    return decideCreateTopics(image, { topics, validateOnly: false }, context);
  }
  if (isReadOnly(image, image.topicIds.get(name) ?? "")) {
    throw new OttlaError("INVALID_REQUEST", `topic ${name} is mirrored or demoted; promote it`);
  }
  const own = image.configs.get(configResource("topic", name));
  const records = Object.entries(settings)
    .filter(([key, value]) => own?.get(key) !== value)
    .map(([key, value]): ConfigRecord => ({ type: "config", resource: "topic", name, key, value }));
  return { records, reply: { topics: [] } };
}

function withSource(
  image: MetadataImage,
  origin: LetterOrigin | undefined,
  source: string,
): string {
  // A letter about another queue's letter holds a job of any of that queue's topics.
  if (letterOriginOf(image, source) !== undefined) return UNKNOWN_SOURCES;
  if (origin === undefined) return source;
  if (origin.sources === undefined) return UNKNOWN_SOURCES;
  const text = [...new Set([...origin.sources, source])].join();
  return text.length > LIMITS.configValueCharacters ? UNKNOWN_SOURCES : text;
}

/** Whether an operator may not change this setting of the topic. Compaction would remove letters. */
export function isFixedSetting(topic: string, key: string): boolean {
  return isLetterKey(key) || (key === CLEANUP_POLICY && isDefaultLetterTopic(topic));
}
