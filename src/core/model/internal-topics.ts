/**
 * The topics in which coordinators store their state. Clients may read an internal topic, but cannot
 * produce to it or delete its records. Its partition count is fixed, because a coordinator finds a
 * key's partition by hashing.
 */

export const OFFSETS_TOPIC = "__consumer_offsets";
export const TRANSACTION_STATE_TOPIC = "__transaction_state";
/** The exception: clients write scheduled records to it, and cannot read it. */
export const SCHEDULED_TOPIC = "__scheduled";
/** The client id of `ottla mirror`, the only client that may read `__scheduled`. */
export const MIRROR_CLIENT_ID = "ottla-mirror";

/** The default topic of `ottla monitor`. It is an ordinary topic, but each cluster needs its own. */
export const MONITOR_TOPIC = "ottla-monitor";

export type InternalTopicName =
  typeof OFFSETS_TOPIC | typeof TRANSACTION_STATE_TOPIC | typeof SCHEDULED_TOPIC;

export interface InternalTopic {
  readonly name: InternalTopicName;
  /** The only writer, as error messages name it. */
  readonly owner: string;
  /** The broker setting for the topic's replication factor. */
  readonly replicationFactorKey: string;
}

const INTERNAL_TOPICS: readonly InternalTopic[] = [
  {
    name: OFFSETS_TOPIC,
    owner: "the group coordinator",
    replicationFactorKey: "offsets.topic.replication.factor",
  },
  {
    name: TRANSACTION_STATE_TOPIC,
    owner: "the transaction coordinator",
    replicationFactorKey: "transaction.state.log.replication.factor",
  },
  {
    name: SCHEDULED_TOPIC,
    owner: "the scheduler",
    replicationFactorKey: "offsets.topic.replication.factor",
  },
];

/** Returns undefined for an ordinary topic. */
export function internalTopic(name: string): InternalTopic | undefined {
  for (const topic of INTERNAL_TOPICS) if (topic.name === name) return topic;
  return undefined;
}

export function isInternalTopic(name: string): boolean {
  return internalTopic(name) !== undefined;
}

/** Stream processors delete these topics' records as soon as they have processed them. */
export const REPARTITION_TOPICS =
  /-(?:repartition|subscription-(?:registration|response)(?:-\d+)?-topic)$/i;
