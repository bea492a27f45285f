/**
 * Why an answer of Ottla may differ from Kafka's. Ottla differs only where no released client can be
 * hurt by it, so each reason says why that holds. The first reason that matches is used.
 */
import type { Reason } from "./table.ts";

const MISSING_FEATURES: readonly Reason[] = [
  {
    api: "ApiVersions",
    path: /^apiKeys\[\d+\]$/,
    ottla: /^absent$/,
    because:
      "APIs that are not implemented are not advertised: delegation tokens, telemetry, changes of voters, UnregisterController, streams groups (KIP-1071), and the requests that Kafka's brokers send to its share coordinator",
  },
  {
    api: "ApiVersions",
    path: /^(supported|finalized)Features/,
    ottla: /^(absent|present|33)$/,
    because:
      "Ottla advertises transaction.version, group.version, share.version, eligible.leader.replicas.version, one level of metadata.version, and its own ottla.metadata.version. Kafka's other features describe its own metadata and protocols that are not implemented",
  },
  {
    api: "DescribeConfigs",
    label: /client metrics/,
    path: /configs/,
    because: "Client metrics subscriptions (KIP-714) are not implemented, so they have no settings",
  },
  {
    api: "IncrementalAlterConfigs",
    label: /logger/,
    path: /errorCode$/,
    because:
      "Log levels cannot be changed at run time. Kafka also refuses this logger, which it does not have",
  },
  {
    api: "IncrementalAlterConfigs",
    label: /client authentication/,
    path: /errorCode$/,
    ottla: /^42$/,
    because:
      "Security settings cannot be changed with a request. They are read from the configuration at startup",
  },
  {
    api: "DescribeConfigs",
    label: /^a password$/,
    path: /readOnly$/,
    because:
      "TLS settings cannot be changed with a request, so they are read-only. Brokers reload the files that they name",
  },
  {
    api: "CreateTopics",
    label: /remote\.storage/,
    path: /errorCode$/,
    ottla: /^0$/,
    because:
      "Without an object store, tiered storage settings are accepted and have no effect: all data stays on the brokers. Kafka refuses them unless tiered storage is enabled",
  },
  {
    api: "Fetch",
    label: /an unknown replica/,
    path: /errorCode$/,
    because:
      "Brokers replicate over their own listener. A fetch with a replica id fails on both, with different codes",
  },
];

const DETAILS: readonly Reason[] = [
  {
    api: ["CreateTopics", "DescribeConfigs"],
    path: /configs\[(backup\.enable|confluent\..*|leader\.acks\.enable|share\.(paused|retention\..*|retry\..*))\]$/,
    kafka: /^absent$/,
    because: "Ottla also describes its own settings",
  },
  {
    api: "DescribeConfigs",
    path: /configs\[(.*\.offload\.enable|streams\.(acceptable|num\.warmup|task)\..*)\]$/,
    kafka: /^absent$/,
    because:
      "Both accept these group settings. Kafka treats them as internal and hides their defaults",
  },
  {
    api: "TxnOffsetCommit",
    label: /an unknown topic and a later epoch$/,
    path: /^topics\[nowhere\].*errorCode$/,
    because:
      "If the group refuses a commit, a topic with an unknown name gets the group's error too. Neither stores an offset",
  },
  {
    api: "any",
    path: /message$/i,
    ottla: /^<text>$/,
    kafka: /^(null|"")$/,
    because: "Ottla adds an error message where Kafka sends only the code",
  },
  {
    api: "any",
    path: /message$/i,
    ottla: /^null$/,
    kafka: /^""$/,
    because:
      "Without an error, the message is null in Ottla and empty in Kafka. The protocol allows both",
  },
  {
    api: "DescribeQuorum",
    path: /replicaDirectoryId$/,
    because:
      "Ottla's voters have directory ids, like those of a dynamic Kafka quorum. The Kafka under test has a static quorum",
  },
  {
    api: "DescribeQuorum",
    path: /listeners/,
    because:
      "Ottla's voters are brokers, so the response lists the listener that the client connected to",
  },
  {
    api: ["CreateTopics", "DescribeConfigs"],
    path: /configs\[flush\.messages\]\.value$/,
    because: "By default Ottla flushes before it acknowledges, and Kafka does not",
  },
  {
    api: "DescribeConfigs",
    path: /synonyms/,
    because:
      "Synonyms show Ottla's own defaults, and include the defaults in hours. The value in force is the same",
  },
  {
    api: "CreateTopics",
    label: /^(validated only|cleanup\.policy = |a key twice)$/,
    path: /topicId$/,
    because:
      "With validateOnly no topic is created, so Ottla returns no id. Kafka returns a random id that it then forgets",
  },
  {
    api: "IncrementalAlterConfigs",
    label: /a topic twice/,
    path: /^responses/,
    ottla: /^absent$/,
    because:
      "A resource that is named twice gets one INVALID_REQUEST instead of two. Clients look results up by resource",
  },
  {
    api: "Produce",
    path: /logStartOffset$/,
    kafka: /^-1$/,
    because:
      "Ottla includes the log start offset with more errors than Kafka. The value is correct, and the protocol allows it",
  },
  {
    api: "Produce",
    label: /^(idempotent: the first (again|once more)|classic: the batch again)$/,
    path: /logAppendTimeMs$/,
    because:
      "A retried batch gets the same answer as its first attempt: no log append time on a CreateTime topic",
  },
  {
    api: "Fetch",
    path: /abortedTransactions$/,
    because:
      "A partition with an error has a null list of aborted transactions, as Kafka sends with its other errors",
  },
  {
    api: "Fetch",
    label: /a future epoch/,
    path: /currentLeader|nodeEndpoints/,
    because:
      "Ottla names the current leader with UNKNOWN_LEADER_EPOCH too. Clients ignore a leader with an older epoch",
  },
  {
    api: "DescribeGroups",
    label: /^before the assignment, /,
    path: /^groups/,
    kafka: /^(Dead|""|absent)$/,
    because:
      "Ottla describes a new group as soon as a member has joined. Kafka reports it as Dead until the first assignment is stored",
  },
  {
    api: "JoinGroup",
    label: /an empty protocol name/,
    path: /^protocolName$/,
    because: "An empty protocol name comes back as it was sent. Kafka turns it into null",
  },
];

const MORE_LENIENT: readonly Reason[] = [
  {
    api: ["CreateTopics", "CreatePartitions", "DeleteTopics", "DeleteRecords", "ElectLeaders"],
    label: /^(a timeout of 0|timeout (0|-1))$/,
    path: /errorCode$/,
    kafka: /^7$/,
    because:
      "With a timeout of 0 or less, Ottla carries the request out and returns the result. Kafka returns REQUEST_TIMED_OUT, which leaves the outcome open",
  },
  {
    api: "Metadata",
    label: /auto-created/,
    path: /errorCode$/,
    because:
      "Ottla waits for an auto-created topic and returns it. Kafka returns a retriable error first",
  },
  {
    api: "Metadata",
    label: /by the id of zeros/,
    path: /errorCode$/,
    because:
      "A topic with neither name nor id gets an error of its own. Kafka fails the whole request",
  },
  {
    api: "DescribeTopicPartitions",
    label: /cursor/,
    path: /^topics/,
    kafka: /42$/,
    because:
      "Ottla accepts any cursor as a position in the order of names. Kafka refuses one that is negative or outside the requested topics",
  },
  {
    api: ["Fetch", "ListOffsets"],
    label: /isolation level/,
    path: /errorCode$/,
    kafka: /^-1$/,
    because:
      "An unknown isolation level is read as read_uncommitted. Kafka fails with UNKNOWN_SERVER_ERROR",
  },
  {
    api: "Fetch",
    label: /a negative number of bytes/,
    path: /errorCode$/,
    kafka: /^-1$/,
    because:
      "A negative byte limit is read as 0, which returns one batch. Kafka fails with UNKNOWN_SERVER_ERROR",
  },
  {
    api: "Fetch",
    label: /a future last epoch/,
    path: /errorCode$/,
    because:
      "For an unknown last fetched epoch, Ottla returns the diverging epoch, where the client can resume. Kafka returns OFFSET_OUT_OF_RANGE",
  },
];

const OTHER_ERROR_CODES: readonly Reason[] = [
  {
    api: ["DescribeTopicPartitions", "IncrementalAlterConfigs", "Produce"],
    label:
      /^(an empty name|an unknown operation|an unknown codec|invalid gzip|zstd|malformed: .*)$/,
    path: /errorCode$/,
    ottla: /^(17|42|76|87)$/,
    kafka: /^-1$/,
    because:
      "Both refuse the request. Ottla's code names the cause, and Kafka's is UNKNOWN_SERVER_ERROR. Clients retry neither",
  },
  {
    api: "Produce",
    label: /^(a batch cut short|less than a header)$/,
    path: /errorCode$/,
    ottla: /^2$/,
    because:
      "A truncated batch gets CORRUPT_MESSAGE, and INVALID_RECORD from Kafka. Neither writes it",
  },
  {
    api: "Produce",
    label: /magic 3/,
    path: /errorCode$/,
    because:
      "An unknown batch format gets INVALID_RECORD, and CORRUPT_MESSAGE from Kafka. No client writes one",
  },
];

const NEW_PRODUCERS: readonly Reason[] = [
  {
    api: "EndTxn",
    label: /^implicit: a commit of nothing$/,
    path: /^errorCode$/,
    ottla: /^51$/,
    because:
      "The Java producer can send a commit ahead of its batches, so the first commit of an empty transaction gets the retriable CONCURRENT_TRANSACTIONS. The second gets INVALID_TXN_STATE, as on Kafka",
  },
  {
    api: "DescribeProducers",
    label: /^(those of a partition|a partition twice|another broker than the leader)$/,
    path: /activeProducers/,
    because: "Both list the same producers, in a different order. Clients look them up by id",
  },
];

const NEW_GROUPS: readonly Reason[] = [
  {
    api: ["ConsumerGroupHeartbeat", "ConsumerGroupDescribe"],
    label: /^(an empty rack|group type consumer)$/,
    path: /^errorCode$|rackId$/,
    ottla: /^(0|"")$/,
    because: "A member of a consumer group may have an empty rack. Kafka refuses it",
  },
  {
    api: "ConsumerGroupHeartbeat",
    label: /^an unknown group$/,
    path: /^errorCode$/,
    ottla: /^25$/,
    because:
      "A member whose group no longer exists gets UNKNOWN_MEMBER_ID, which makes it rejoin. Kafka returns GROUP_ID_NOT_FOUND",
  },
  {
    api: ["ShareFetch", "ShareAcknowledge"],
    path: /currentLeader/,
    ottla: /^-1$/,
    kafka: /^0$/,
    because:
      "Without a leader change, the current leader is -1 for unknown, and 0 in Kafka. Clients read it only with a leadership error",
  },
];

const DEAD_LETTERS: readonly Reason[] = [
  {
    api: ["DescribeConfigs", "Fetch"],
    label: /^(all of a group|dead letters, default)$/,
    path: /(copy\.record\.enable\]\.value|^\[\d\]\.(key|value))$/,
    kafka: /^(false|null)$/,
    because:
      "By default a dead letter holds its record, so that the job outlives its topic's retention. Kafka copies the record only on request",
  },
  {
    api: "DescribeConfigs",
    path: /(share\.(auto\.offset\.reset|isolation\.level|delivery\.count\.limit)|deadletterqueue\.topic\.name)\]\.value$/,
    because:
      "By default a queue runs the jobs that exist, runs no aborted job, retries for about an hour, and keeps dead letters",
  },
  {
    api: "Fetch",
    label: /^dead letters, (copied|default|auto-created)$/,
    path: /^\[[01]\]\.(headerOrder|headers\[(trace|empty)=.*)$/,
    because:
      "A copied record keeps its own headers, before the six that both add. Kafka drops them",
  },
  {
    api: "Fetch",
    label: /^dead letters, /,
    path: /^\[\d\]\.(headerOrder|headers\[__dlq\.errors\.target=.*)$/,
    because:
      "A seventh header names the dead-letter topic, so that retention can tell a letter from its copy",
  },
];

export const REASONS: readonly Reason[] = [
  ...MISSING_FEATURES,
  ...DETAILS,
  ...MORE_LENIENT,
  ...OTHER_ERROR_CODES,
  ...NEW_PRODUCERS,
  ...NEW_GROUPS,
  ...DEAD_LETTERS,
];
