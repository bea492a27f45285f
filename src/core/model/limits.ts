/**
 * Limits that no configuration key governs. Each name ends with its unit. Configurable limits are in
 * the tables of `core/config/keys`.
 */
import { assert } from "../base/assert.ts";

export const LIMITS = {
  /**
   * Kafka's limit (Topic.java): a longer name does not fit in a file name with partition and
   * suffix.
   */
  topicNameCharacters: 249,
  /** Partitions of one topic. A request for more is most likely a typing error. */
  partitionsPerTopicCount: 10_000,
  /** All partitions of one cluster, so that the metadata image fits its snapshot. */
  partitionsPerClusterCount: 200_000,
  topicsPerRequestCount: 2_000,
  /** Largest gRPC message, from a client or a broker: a fetch frame or a produce request. */
  grpcMessageBytes: 16 * 1024 * 1024,
  /** Partly received requests of all clients of one gRPC listener. */
  grpcRequestsBytes: 192 * 1024 * 1024,
  /**
   * List elements in one Kafka request, nested ones included. This bounds the memory that tiny
   * elements take once decoded. 200,000 partitions with a few lists each fit.
   */
  frameElementsCount: 2_000_000,
  /** One batch, whatever `max.message.bytes` allows: a message to a follower must hold it. */
  batchBytes: 15 * 1024 * 1024,
  /** One batch of dead letters: the largest job, and the headers that its letter adds. */
  letterBatchBytes: 15 * 1024 * 1024 + 128 * 1024,
  /** Uncompressed size of one batch. Decompression stops here, which defuses a compression bomb. */
  decompressedBatchBytes: 64 * 1024 * 1024,
  /** One record that a client writes in such a batch. The rest is for the headers of its dead letter. */
  decompressedRecordBytes: 64 * 1024 * 1024 - 128 * 1024,
  /** A batch that decompresses to more is large work: it is decompressed again, one at a time. */
  smallBatchBytes: 4 * 1024 * 1024,
  /** Memory for decompressing and decoding, of all requests of a broker: small work, and large. */
  smallWorkBytes: 64 * 1024 * 1024,
  largeWorkBytes: 128 * 1024 * 1024,
  /** Invalid records that a Produce response names (KIP-467): for one batch, and in total. */
  recordErrorsPerBatchCount: 10_000,
  recordErrorsPerResponseCount: 100_000,
  /** Payload of one replication frame. Partitions take turns frame by frame. */
  replicationFrameBytes: 256 * 1024,
  /** In-flight bytes from a leader to one follower: its credit window. */
  replicationWindowBytes: 8 * 1024 * 1024,
  /**
   * Recent batches kept in memory, per partition and per broker. Buffers that outlive V8's young
   * generation are freed only by full collections, which take a fifth of a busy broker's CPU at 4
   * MiB per partition.
   */
  tailCachePartitionBytes: 1024 * 1024,
  tailCacheTotalBytes: 64 * 1024 * 1024,
  /** Bytes queued for one partition's disk before the broker applies backpressure to producers. */
  appendQueueBytes: 32 * 1024 * 1024,
  /** Produce requests that wait for acknowledgement in one broker, in bytes of their batches. */
  produceInFlightBytes: 256 * 1024 * 1024,
  /** Batches of one producer that a leader remembers for retries (Kafka: 5). */
  producerBatchesCount: 5,
  /** A partition with more producer states evicts idle ones. See `producer-budget.ts`. */
  producersPerPartitionCount: 20_000,
  /** The most recent producers of a partition, which never expire. */
  producersKeptCount: 32,
  /** One chunk of a Raft snapshot, and entries of one append. Heartbeats wait behind them. */
  snapshotChunkBytes: 256 * 1024,
  raftAppendBytes: 256 * 1024,
  /** A larger metadata change is split into several entries. */
  metadataEntryBytes: 1024 * 1024,
  raftInflightAppendsCount: 64,
  raftInflightBytes: 16 * 1024 * 1024,
  /** One entry of the metadata log; must fit a message together with its envelope. */
  raftEntryBytes: 8 * 1024 * 1024,
  /** Entries that a leader has appended and no majority holds yet. */
  raftUncommittedBytes: 64 * 1024 * 1024,
  /** Committed entries handed to the state machine in one turn. */
  raftApplyBytes: 1024 * 1024,
  /** A follower collects a snapshot in memory before it installs it. */
  raftSnapshotBytes: 512 * 1024 * 1024,
  /** Brokers that are not voters and follow the metadata log. */
  raftObserversCount: 1_000,
  /** Entries kept behind a snapshot, so that a follower a little behind needs no snapshot. */
  raftTrailingEntriesCount: 1_000,
  /** An admin request to the controller, or its response. Each must fit in one message. */
  controllerCallBytes: 15 * 1024 * 1024,
  /** Proposals that wait for commit in the active controller. */
  controllerPendingCount: 10_000,
  /**
   * Partitions in one request from a broker to the controller. A large cluster's do not fit in one
   * message.
   */
  partitionsPerReportCount: 10_000,
  /** Streams of one kind that one peer may hold open, and streams of one client connection. */
  streamsPerConnectionCount: 256,
  /**
   * Per Kafka connection: in-flight Produce requests, their bytes (one request is always allowed),
   * and the unread response bytes above which no further request starts.
   */
  kafkaRequestsPerConnectionCount: 128,
  kafkaBytesPerConnection: 16 * 1024 * 1024,
  kafkaUnreadBytes: 1024 * 1024,
  /**
   * Request bytes of all Kafka connections of one broker. Above this, the broker mutes connections
   * that hold more than an equal share.
   */
  kafkaRequestsBytes: 192 * 1024 * 1024,
  /**
   * Partitions in one Produce request, and groups in one describe request. Items beyond the limit
   * get a retriable error.
   */
  kafkaProducedPartitionsCount: 10_000,
  kafkaDescribedGroupsCount: 10_000,
  /** Unread response bytes of all connections of a listener. Above this, fetches return less data. */
  answersBytes: 256 * 1024 * 1024,
  /** Partitions that a broker remembers for fetch sessions, over all of them: some 300 bytes each. */
  fetchSessionsPartitionsCount: 1_000_000,
  /** Longest time that a Kafka admin request waits for the controller. */
  kafkaAdminWaitMs: 300_000,
  /** The same for configuration changes, whose requests have no timeout. */
  kafkaConfigWaitMs: 30_000,
  /**
   * A peer that reads nothing for this long is disconnected. A Kafka client is disconnected only
   * while response memory is short.
   */
  slowReaderMs: 30_000,
  /** A partial Kafka or HTTP request must grow by this much, or complete, within `slowReaderMs`. */
  slowSenderBytes: 4_096,
  /** An idle client connection is closed after this time (Kafka: connections.max.idle.ms). */
  connectionIdleMs: 600_000,
  configValueCharacters: 32_768,
  /** Group and client ids in the SDK. The broker accepts what Kafka does: 32,767 bytes. */
  groupIdCharacters: 1_024,
  /** Length of `client.rack` and `broker.rack`. */
  rackCharacters: 1_024,
  /** Protocols that one member offers its group, and their metadata in sum (its subscription). */
  groupProtocolsCount: 32,
  groupSubscriptionBytes: 3 * 1024 * 1024,
  /** One group's record: subscriptions and assignments of all members, which must fit a message. */
  groupMetadataBytes: 4 * 1024 * 1024,
  /** The members' identities in that record: member ids, client ids, hosts and timeouts. */
  groupIdentitiesBytes: 4 * 1024 * 1024,
  /** Unwritten record bytes of one coordinator shard before it refuses further requests. */
  groupPendingBytes: 16 * 1024 * 1024,
  /** In-flight group requests on one client stream, and groups that the stream watches. */
  groupCallsPerStreamCount: 4_096,
  transactionalIdCharacters: 1_024,
  /** Transactional ids on one coordinating broker. Above this, a new id evicts the longest idle. */
  transactionalIdsCount: 100_000,
  /** Transactions that are open or completing on one coordinating broker. */
  openTransactionsCount: 20_000,
  /** Partitions in one transaction. They are all in one record. */
  transactionPartitionsCount: 10_000,
  /** Offsets that one call may commit, fetch or delete by name. */
  offsetsPerRequestCount: 10_000,
  /**
   * Partitions in one end-offset request from a coordinator to a leader, and in-flight requests per
   * stream. Small requests let the responses that arrive in time be used.
   */
  offsetsAskedCount: 500,
  offsetsQuestionsCount: 1_000,
  /**
   * Metric series about groups on one broker; each costs memory and time in a scrape. Groups beyond
   * the limit are left out and counted.
   */
  groupSeriesCount: 20_000,
  /** The same for partitions: 4 series per replica, 14 for a leader with two followers. */
  partitionSeriesCount: 100_000,
} as const;

assert(
  LIMITS.replicationFrameBytes < LIMITS.replicationWindowBytes,
  "a window must hold several frames, or the stream would stop and go",
);
assert(
  LIMITS.letterBatchBytes + 2 * LIMITS.replicationFrameBytes < LIMITS.grpcMessageBytes,
  "a frame takes batches until it is full, and the last may be the largest there is",
);
assert(
  LIMITS.controllerCallBytes < LIMITS.grpcMessageBytes,
  "an oversized message would end the session, and be sent again on the next one",
);
assert(
  LIMITS.snapshotChunkBytes < LIMITS.grpcMessageBytes &&
    LIMITS.raftAppendBytes < LIMITS.grpcMessageBytes,
  "what Raft sends must fit a message",
);
assert(
  LIMITS.raftAppendBytes + LIMITS.raftEntryBytes < LIMITS.grpcMessageBytes,
  "an append takes entries until it passes its limit, and the last may be the largest there is",
);
assert(
  LIMITS.groupSubscriptionBytes < LIMITS.groupMetadataBytes &&
    2 * LIMITS.groupMetadataBytes + LIMITS.groupIdentitiesBytes < LIMITS.batchBytes,
  "the leader's members and assignments, and the group's record, must fit a message",
);
assert(
  LIMITS.raftAppendBytes < LIMITS.raftInflightBytes,
  "a window must hold several appends, or replication would stop and go",
);
