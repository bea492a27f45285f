/** The controller, topics and partitions as the clients of one listener see them. */

import type { ResponseInputs } from "../../../../core/kafka-wire/messages.ts";
import { checkTopicName } from "../../../../core/metadata/decide/topics/topic-names.ts";
import type { MetadataImage, PartitionImage, TopicImage } from "../../../../core/metadata/image.ts";
import { isDefaultLetterTopic } from "../../../../core/model/dead-letters.ts";
import type { ErrorCode } from "../../../../core/model/errors.ts";
import { toOttlaError } from "../../../../core/model/errors.ts";
import { NONE } from "../../../../core/model/ids.ts";
import { isInternalTopic } from "../../../../core/model/internal-topics.ts";
import type { NodeEndpoint } from "../../endpoints.ts";
import { errorNumber } from "../../wire-errors.ts";

export type MetadataTopic = ResponseInputs["Metadata"]["topics"][number];
type MetadataPartition = MetadataTopic["partitions"][number];
/** Clients of version 0 fail on a replica that is missing from the list of brokers. */
const NAMES_DEAD_BROKERS = 1;
/** The first version with LISTENER_NOT_FOUND. */
const KNOWS_LISTENERS = 6;
/** From this version an unknown topic id gets a null name. */
export const NULL_NAMES = 12;
/** The result of looking up one requested topic. */
export type Found =
  | { readonly topic: TopicImage }
  | { readonly error: ErrorCode; readonly name: string | null; readonly id: string };

/** As in Kafka, an illegal topic name gets an error that clients do not retry. */
export function unknownOrBad(name: string): ErrorCode {
  try {
    checkTopicName(name);
    return "UNKNOWN_TOPIC_OR_PARTITION";
  } catch (thrown) {
    return toOttlaError(thrown).code;
  }
}

/**
 * Every broker forwards requests to the controller, so a reachable broker stands in for an
 * unreachable one.
 */
export function controllerOf(active: number, nodes: readonly NodeEndpoint[]): number {
  const reachable = nodes.some(({ nodeId }) => nodeId === active);
  return reachable ? active : (nodes[0]?.nodeId ?? NONE);
}

interface TopicViewOptions {
  readonly nodes: readonly NodeEndpoint[];
  readonly justLost: ReadonlySet<number>;
  readonly version: number;
}

/**
 * Topics as the clients of one listener see them.
 *
 * A client that loses a leader asks for metadata within a millisecond, long before the controller
 * elects a new one. Given the old leader, librdkafka waits a second before it asks again. Given no
 * leader, it asks after 250 ms, and Java's client after 100 ms.
 */
export class TopicView {
  readonly #reachable: ReadonlySet<number>;
  readonly #justLost: ReadonlySet<number>;
  readonly #version: number;

  constructor({ nodes, justLost, version }: TopicViewOptions) {
    this.#reachable = new Set(nodes.map(({ nodeId }) => nodeId));
    this.#justLost = justLost;
    this.#version = version;
  }

  found(found: Found, image: MetadataImage): MetadataTopic {
    if ("topic" in found) return this.topic(image.topics.get(found.topic.id) ?? found.topic);
    const { error, name, id } = found;
    const shownName = name ?? (this.#version >= NULL_NAMES ? null : "");
    return { errorCode: errorNumber(error), name: shownName, topicId: id, partitions: [] };
  }

  topic(topic: TopicImage): MetadataTopic {
    return {
      errorCode: 0,
      name: topic.name,
      topicId: topic.id,
      isInternal: isInternalTopic(topic.name) || isDefaultLetterTopic(topic.name),
      partitions: topic.partitions.map((partition, index) => this.partition(partition, index)),
    };
  }

  partition(image: PartitionImage, partitionIndex: number): MetadataPartition {
    const { leader, replicas } = image;
    const gone = leader === NONE || this.#justLost.has(leader);
    const led = !gone && this.#reachable.has(leader);
    const error =
      gone || this.#version < KNOWS_LISTENERS ? "LEADER_NOT_AVAILABLE" : "LISTENER_NOT_FOUND";
    const offlineReplicas = replicas.filter((id) => !this.#reachable.has(id));
    const shown = {
      errorCode: led ? 0 : errorNumber(error),
      partitionIndex,
      leaderId: led ? leader : NONE,
      leaderEpoch: image.leaderEpoch,
      replicaNodes: replicas,
      isrNodes: image.isr,
      offlineReplicas,
    };
    if (this.#version >= NAMES_DEAD_BROKERS || offlineReplicas.length === 0) return shown;
    return {
      ...shown,
      errorCode: shown.errorCode || errorNumber("REPLICA_NOT_AVAILABLE"),
      replicaNodes: replicas.filter((id) => this.#reachable.has(id)),
      isrNodes: image.isr.filter((id) => this.#reachable.has(id)),
    };
  }
}
