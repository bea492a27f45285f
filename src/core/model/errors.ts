/**
 * The error table. A code is API and never changes its meaning; messages may change. Codes use Kafka's
 * names and numbers (Errors.java) where Kafka has one, and Ottla's own have `kafka: -1`. `retriable`:
 * the same request may succeed later without intervention. `action`: advice for the user. `grpc`: the
 * status on the gRPC listener.
 */
interface ErrorRow {
  readonly kafka: number;
  readonly retriable: boolean;
  readonly grpc: GrpcStatus;
  readonly action: string;
}

/** Numbers of google.rpc.Code. */
export const GRPC_STATUS = {
  CANCELLED: 1,
  INVALID_ARGUMENT: 3,
  DEADLINE_EXCEEDED: 4,
  NOT_FOUND: 5,
  ALREADY_EXISTS: 6,
  PERMISSION_DENIED: 7,
  RESOURCE_EXHAUSTED: 8,
  FAILED_PRECONDITION: 9,
  ABORTED: 10,
  OUT_OF_RANGE: 11,
  INTERNAL: 13,
  UNAVAILABLE: 14,
  DATA_LOSS: 15,
  UNAUTHENTICATED: 16,
} as const;
export type GrpcStatus = keyof typeof GRPC_STATUS;

function row(kafka: number, retriable: boolean, grpc: GrpcStatus, action: string): ErrorRow {
  return { kafka, retriable, grpc, action };
}

export const ERRORS = {
  UNKNOWN_SERVER_ERROR: row(-1, false, "INTERNAL", "Look in the broker's log for the cause."),
  OFFSET_OUT_OF_RANGE: row(
    1,
    false,
    "OUT_OF_RANGE",
    "Seek to an offset between the log start and the high watermark.",
  ),
  CORRUPT_MESSAGE: row(
    2,
    true,
    "DATA_LOSS",
    "Send the batch again. If this recurs, the producer or the network is corrupting data.",
  ),
  UNKNOWN_TOPIC_OR_PARTITION: row(
    3,
    true,
    "NOT_FOUND",
    "Create the topic, or check its name and the partition number.",
  ),
  LEADER_NOT_AVAILABLE: row(
    5,
    true,
    "UNAVAILABLE",
    "Wait for the leader election. If the error persists, start the brokers that hold the partition.",
  ),
  NOT_LEADER_OR_FOLLOWER: row(
    6,
    true,
    "FAILED_PRECONDITION",
    "Refresh the metadata and send the request to the current leader.",
  ),
  REQUEST_TIMED_OUT: row(
    7,
    true,
    "DEADLINE_EXCEEDED",
    "Retry; the result of the first attempt is unknown.",
  ),
  BROKER_NOT_AVAILABLE: row(
    8,
    true,
    "UNAVAILABLE",
    "Start the broker, or wait until it is unfenced.",
  ),
  REPLICA_NOT_AVAILABLE: row(9, true, "UNAVAILABLE", "Wait until the replica is online again."),
  MESSAGE_TOO_LARGE: row(
    10,
    false,
    "INVALID_ARGUMENT",
    "Make the record smaller, or raise max.message.bytes of the topic. No batch may exceed 15 MiB.",
  ),
  OFFSET_METADATA_TOO_LARGE: row(
    12,
    false,
    "INVALID_ARGUMENT",
    "Commit shorter metadata with the offset, or raise offset.metadata.max.bytes.",
  ),
  NETWORK_EXCEPTION: row(
    13,
    true,
    "UNAVAILABLE",
    "Check that the brokers are reachable. The client retries automatically.",
  ),
  COORDINATOR_LOAD_IN_PROGRESS: row(
    14,
    true,
    "UNAVAILABLE",
    "Retry: the coordinator is loading its groups.",
  ),
  COORDINATOR_NOT_AVAILABLE: row(
    15,
    true,
    "UNAVAILABLE",
    "Retry. If the error persists, check that __consumer_offsets has leaders and enough in-sync replicas.",
  ),
  NOT_COORDINATOR: row(
    16,
    true,
    "FAILED_PRECONDITION",
    "Look up the group's coordinator again and send the request there.",
  ),
  INVALID_TOPIC_EXCEPTION: row(
    17,
    false,
    "INVALID_ARGUMENT",
    "Use 1 to 249 characters of a-z A-Z 0-9 . _ - and neither '.' nor '..'.",
  ),
  RECORD_LIST_TOO_LARGE: row(18, false, "INVALID_ARGUMENT", "Send smaller batches."),
  NOT_ENOUGH_REPLICAS: row(
    19,
    true,
    "UNAVAILABLE",
    "Start brokers until the ISR has min.insync.replicas members.",
  ),
  NOT_ENOUGH_REPLICAS_AFTER_APPEND: row(
    20,
    true,
    "UNAVAILABLE",
    "The record may or may not be kept. Retry with an idempotent producer.",
  ),
  INVALID_REQUIRED_ACKS: row(21, false, "INVALID_ARGUMENT", "acks is 0, 1 or all (-1)."),
  ILLEGAL_GENERATION: row(
    22,
    false,
    "ABORTED",
    "The group has rebalanced without this member. Rejoin the group.",
  ),
  INCONSISTENT_GROUP_PROTOCOL: row(
    23,
    false,
    "INVALID_ARGUMENT",
    "Use the group's protocol type and an assignor that all its members support.",
  ),
  INVALID_GROUP_ID: row(
    24,
    false,
    "INVALID_ARGUMENT",
    "Use a group id that is not empty and within the limits that the message names.",
  ),
  UNKNOWN_MEMBER_ID: row(
    25,
    false,
    "NOT_FOUND",
    "The member was removed from the group: join again without a member id.",
  ),
  INVALID_SESSION_TIMEOUT: row(
    26,
    false,
    "INVALID_ARGUMENT",
    "Use a session timeout between group.min.session.timeout.ms and group.max.session.timeout.ms.",
  ),
  REBALANCE_IN_PROGRESS: row(
    27,
    true,
    "FAILED_PRECONDITION",
    "The group is rebalancing. Rejoin it.",
  ),
  CLUSTER_AUTHORIZATION_FAILED: row(
    31,
    false,
    "PERMISSION_DENIED",
    "Ask an administrator for an ACL on the cluster. Requests between brokers are never allowed on a client listener.",
  ),
  INVALID_TIMESTAMP: row(
    32,
    false,
    "INVALID_ARGUMENT",
    "Check the clock, or message.timestamp.before.max.ms and after.max.ms.",
  ),
  UNSUPPORTED_VERSION: row(
    35,
    false,
    "INVALID_ARGUMENT",
    "The broker or the cluster does not support this request or version. Upgrade it, or use a version that ApiVersions lists.",
  ),
  TOPIC_ALREADY_EXISTS: row(
    36,
    false,
    "ALREADY_EXISTS",
    "Use the existing topic, or choose another name.",
  ),
  INVALID_PARTITIONS: row(
    37,
    false,
    "INVALID_ARGUMENT",
    "Use a partition count in the allowed range. The count can only grow.",
  ),
  INVALID_REPLICATION_FACTOR: row(
    38,
    false,
    "INVALID_ARGUMENT",
    "Use a replication factor between 1 and the number of registered brokers.",
  ),
  INVALID_REPLICA_ASSIGNMENT: row(
    39,
    false,
    "INVALID_ARGUMENT",
    "List only registered brokers, without duplicates, and the same number for every partition.",
  ),
  INVALID_CONFIG: row(40, false, "INVALID_ARGUMENT", "Correct the key or the value."),
  NOT_CONTROLLER: row(
    41,
    true,
    "UNAVAILABLE",
    "Retry. Nothing was changed, and the broker forwards the request to the active controller.",
  ),
  INVALID_REQUEST: row(42, false, "INVALID_ARGUMENT", "Correct the field that the message names."),
  UNSUPPORTED_FOR_MESSAGE_FORMAT: row(
    43,
    false,
    "INVALID_ARGUMENT",
    "Send RecordBatch v2 (magic 2).",
  ),
  POLICY_VIOLATION: row(
    44,
    false,
    "FAILED_PRECONDITION",
    "The message names the limit or the rule.",
  ),
  OUT_OF_ORDER_SEQUENCE_NUMBER: row(
    45,
    false,
    "ABORTED",
    "An earlier batch was lost or skipped. The producer needs a new producer id or epoch.",
  ),
  INVALID_PRODUCER_EPOCH: row(
    47,
    false,
    "ABORTED",
    "A newer producer with this id exists: stop this one.",
  ),
  INVALID_TXN_STATE: row(
    48,
    false,
    "FAILED_PRECONDITION",
    "The transaction is not in a state that allows this request. Start a new producer.",
  ),
  INVALID_PRODUCER_ID_MAPPING: row(
    49,
    false,
    "FAILED_PRECONDITION",
    "The coordinator has forgotten the transactional id, or it belongs to another producer id. Start a new producer.",
  ),
  INVALID_TRANSACTION_TIMEOUT: row(
    50,
    false,
    "INVALID_ARGUMENT",
    "Keep the transaction timeout between 1 ms and the broker's transaction.max.timeout.ms.",
  ),
  CONCURRENT_TRANSACTIONS: row(
    51,
    true,
    "UNAVAILABLE",
    "Retry: the previous transaction of this transactional id is still completing.",
  ),
  TRANSACTION_COORDINATOR_FENCED: row(
    52,
    false,
    "ABORTED",
    "A newer transaction coordinator has taken over. Use its coordinator epoch.",
  ),
  OPERATION_NOT_ATTEMPTED: row(
    55,
    false,
    "ABORTED",
    "Another item of the request failed. Correct that item, and send the request again.",
  ),
  KAFKA_STORAGE_ERROR: row(
    56,
    true,
    "UNAVAILABLE",
    "Check the broker's disk; another replica takes over.",
  ),
  LOG_DIR_NOT_FOUND: row(57, false, "NOT_FOUND", "Name an entry of that broker's log.dirs."),
  UNKNOWN_PRODUCER_ID: row(
    59,
    false,
    "ABORTED",
    "The partition has no state for this producer. Request a new producer id.",
  ),
  NON_EMPTY_GROUP: row(68, false, "FAILED_PRECONDITION", "Stop the group's members first."),
  GROUP_ID_NOT_FOUND: row(69, false, "NOT_FOUND", "Check the group id: no such group exists."),
  FETCH_SESSION_ID_NOT_FOUND: row(
    70,
    true,
    "NOT_FOUND",
    "The fetch session was evicted. Start a new one.",
  ),
  INVALID_FETCH_SESSION_EPOCH: row(
    71,
    true,
    "ABORTED",
    "A request of this fetch session was lost or repeated. Start a new session.",
  ),
  LISTENER_NOT_FOUND: row(
    72,
    true,
    "UNAVAILABLE",
    "Give the leader a listener with the same name as the one that the client connected to.",
  ),
  TOPIC_DELETION_DISABLED: row(
    73,
    false,
    "FAILED_PRECONDITION",
    "Set delete.topic.enable=true on the brokers.",
  ),
  FENCED_LEADER_EPOCH: row(
    74,
    true,
    "FAILED_PRECONDITION",
    "Refresh metadata: the partition has a newer leader epoch.",
  ),
  UNKNOWN_LEADER_EPOCH: row(
    75,
    true,
    "UNAVAILABLE",
    "Retry: this broker has not received that leader epoch yet.",
  ),
  UNSUPPORTED_COMPRESSION_TYPE: row(
    76,
    false,
    "INVALID_ARGUMENT",
    "Use none, gzip, snappy, lz4 or zstd.",
  ),
  STALE_BROKER_EPOCH: row(
    77,
    false,
    "FAILED_PRECONDITION",
    "The broker registered again with a newer epoch, so this process stops.",
  ),
  OFFSET_NOT_AVAILABLE: row(
    78,
    true,
    "UNAVAILABLE",
    "Retry: the new leader's high watermark is catching up.",
  ),
  MEMBER_ID_REQUIRED: row(
    79,
    true,
    "FAILED_PRECONDITION",
    "Rejoin with the member id in this response.",
  ),
  PREFERRED_LEADER_NOT_AVAILABLE: row(
    80,
    true,
    "FAILED_PRECONDITION",
    "Start the preferred replica and let it join the ISR.",
  ),
  GROUP_MAX_SIZE_REACHED: row(
    81,
    false,
    "RESOURCE_EXHAUSTED",
    "The group is full: stop members, or raise group.max.size.",
  ),
  FENCED_INSTANCE_ID: row(
    82,
    false,
    "ABORTED",
    "Another member has joined with this group.instance.id. Give each member its own.",
  ),
  ELIGIBLE_LEADERS_NOT_AVAILABLE: row(
    83,
    true,
    "FAILED_PRECONDITION",
    "No eligible replica is running. Start one of those listed.",
  ),
  ELECTION_NOT_NEEDED: row(
    84,
    false,
    "FAILED_PRECONDITION",
    "The preferred replica is already the leader.",
  ),
  REASSIGNMENT_IN_PROGRESS: row(
    60,
    false,
    "FAILED_PRECONDITION",
    "Another reassignment job is active. Wait for it, or cancel it.",
  ),
  NO_REASSIGNMENT_IN_PROGRESS: row(
    85,
    false,
    "FAILED_PRECONDITION",
    "There is no reassignment to cancel or throttle.",
  ),
  GROUP_SUBSCRIBED_TO_TOPIC: row(
    86,
    false,
    "FAILED_PRECONDITION",
    "Stop the members that consume the topic first.",
  ),
  INVALID_RECORD: row(87, false, "INVALID_ARGUMENT", "Correct the record that the message names."),
  UNSTABLE_OFFSET_COMMIT: row(
    88,
    true,
    "UNAVAILABLE",
    "Retry: a commit of this offset is in progress.",
  ),
  PRODUCER_FENCED: row(
    90,
    false,
    "ABORTED",
    "A newer producer has the same transactional id: stop this one.",
  ),
  TRANSACTIONAL_ID_NOT_FOUND: row(
    105,
    false,
    "NOT_FOUND",
    "Check the transactional id: it does not exist, or it has expired.",
  ),
  TRANSACTION_ABORTABLE: row(
    120,
    false,
    "ABORTED",
    "Abort the transaction. The producer can then begin another.",
  ),
  INVALID_REGULAR_EXPRESSION: row(
    128,
    false,
    "INVALID_ARGUMENT",
    "Correct the pattern. Its syntax is that of RE2.",
  ),
  DUPLICATE_RESOURCE: row(
    92,
    false,
    "INVALID_ARGUMENT",
    "Name each resource once in a request. To change an existing user, set a new password.",
  ),
  INCONSISTENT_VOTER_SET: row(
    94,
    false,
    "FAILED_PRECONDITION",
    "Give every broker the same controller.quorum.voters.",
  ),
  DUPLICATE_VOTER: row(126, false, "ALREADY_EXISTS", "Nothing to do: the node is a voter."),
  VOTER_NOT_FOUND: row(
    127,
    false,
    "NOT_FOUND",
    "Run `ottla cluster describe` to see the voters and their directory ids.",
  ),
  INVALID_UPDATE_VERSION: row(
    95,
    true,
    "ABORTED",
    "The state that the request builds on has changed. Read it again, and repeat the request. For UpdateFeatures, see the message.",
  ),
  FEATURE_UPDATE_FAILED: row(
    96,
    false,
    "FAILED_PRECONDITION",
    "Run `ottla cluster describe` to see the supported levels. Upgrade the brokers that are behind, or unregister those that are gone.",
  ),
  DUPLICATE_BROKER_REGISTRATION: row(
    101,
    false,
    "ALREADY_EXISTS",
    "Another live broker has this node.id: give each its own.",
  ),
  BROKER_ID_NOT_REGISTERED: row(102, true, "NOT_FOUND", "Start the broker first."),
  INCONSISTENT_CLUSTER_ID: row(
    104,
    false,
    "FAILED_PRECONDITION",
    "This data directory belongs to another cluster: use its own, or an empty one. If the other nodes have lost their disks, keep it, and see `ottla cluster recover`.",
  ),
  UNKNOWN_TOPIC_ID: row(
    100,
    true,
    "NOT_FOUND",
    "Refresh metadata: the topic was deleted or not yet published here.",
  ),
  FETCH_SESSION_TOPIC_ID_ERROR: row(
    106,
    true,
    "ABORTED",
    "Start a new fetch session. A session identifies topics by id or by name, not both.",
  ),
  INELIGIBLE_REPLICA: row(
    107,
    true,
    "FAILED_PRECONDITION",
    "The replica's broker is fenced or shutting down. The replica joins the ISR when the broker is back.",
  ),
  MISMATCHED_ENDPOINT_TYPE: row(
    114,
    false,
    "INVALID_ARGUMENT",
    "Request broker endpoints. Clients cannot connect to controllers.",
  ),
  UNSUPPORTED_ENDPOINT_TYPE: row(
    115,
    false,
    "INVALID_ARGUMENT",
    "Request broker endpoints (type 1).",
  ),
  TRANSACTIONAL_ID_AUTHORIZATION_FAILED: row(
    53,
    false,
    "PERMISSION_DENIED",
    "Ask an administrator for an ACL on the transactional id, and send the id with each transactional batch.",
  ),
  THROTTLING_QUOTA_EXCEEDED: row(
    89,
    true,
    "RESOURCE_EXHAUSTED",
    "The broker is applying backpressure. Send more slowly, and retry.",
  ),
  TOPIC_AUTHORIZATION_FAILED: row(
    29,
    false,
    "PERMISSION_DENIED",
    "Ask an administrator for an ACL on the topic. `ottla acl explain` names the deciding rule.",
  ),
  GROUP_AUTHORIZATION_FAILED: row(
    30,
    false,
    "PERMISSION_DENIED",
    "Ask an administrator for an ACL on the group. `ottla acl explain` names the deciding rule.",
  ),
  UNSUPPORTED_SASL_MECHANISM: row(
    33,
    false,
    "UNAUTHENTICATED",
    "Use one of the listener's sasl.enabled.mechanisms.",
  ),
  ILLEGAL_SASL_STATE: row(
    34,
    false,
    "UNAUTHENTICATED",
    "Check the client's security.protocol, and log in before any other request.",
  ),
  SECURITY_DISABLED: row(
    54,
    false,
    "FAILED_PRECONDITION",
    "Set authorizer.class.name on every broker to turn ACLs on.",
  ),
  SASL_AUTHENTICATION_FAILED: row(
    58,
    false,
    "UNAUTHENTICATED",
    "Check the user name and password, or the token.",
  ),
  RESOURCE_NOT_FOUND: row(
    91,
    false,
    "NOT_FOUND",
    "Check the user name and the mechanism. `ottla user list` shows them.",
  ),
  UNACCEPTABLE_CREDENTIAL: row(
    93,
    false,
    "INVALID_ARGUMENT",
    "Give a user name, and 4,096 to 16,384 iterations.",
  ),
  FENCED_MEMBER_EPOCH: row(
    110,
    false,
    "ABORTED",
    "Give up all partitions and join the group again.",
  ),
  UNRELEASED_INSTANCE_ID: row(
    111,
    false,
    "FAILED_PRECONDITION",
    "Stop the other member with this group.instance.id, or wait until its session expires.",
  ),
  UNSUPPORTED_ASSIGNOR: row(
    112,
    false,
    "INVALID_ARGUMENT",
    "Use an assignor of the brokers' group.consumer.assignors.",
  ),
  STALE_MEMBER_EPOCH: row(
    113,
    false,
    "ABORTED",
    "Retry with the member epoch of the next heartbeat.",
  ),
  INVALID_RECORD_STATE: row(
    121,
    false,
    "FAILED_PRECONDITION",
    "The member does not hold the record. If its lock expired, the record is delivered again.",
  ),
  SHARE_SESSION_NOT_FOUND: row(122, true, "NOT_FOUND", "Open a new share session."),
  INVALID_SHARE_SESSION_EPOCH: row(123, true, "FAILED_PRECONDITION", "Open a new share session."),
  FENCED_STATE_EPOCH: row(
    124,
    false,
    "ABORTED",
    "The group's offsets were reset or deleted. Fetch again.",
  ),
  REBOOTSTRAP_REQUIRED: row(
    129,
    false,
    "FAILED_PRECONDITION",
    "The address belongs to another broker or cluster than the client expects. Connect to the bootstrap servers again.",
  ),
  SHARE_SESSION_LIMIT_REACHED: row(
    133,
    true,
    "RESOURCE_EXHAUSTED",
    "Run fewer share consumers, or raise group.share.max.share.sessions.",
  ),
  // Ottla's own.
  SSL_AUTHENTICATION_FAILED: row(
    -1,
    false,
    "UNAUTHENTICATED",
    "Check that both sides use TLS and trust the other's authority, and that the certificate is valid for the host name.",
  ),
  SUBJECT_AUTHORIZATION_FAILED: row(
    -1,
    false,
    "PERMISSION_DENIED",
    "Ask an administrator for an ACL on the subject or its topic.",
  ),
  INVALID_ARGUMENT: row(
    -1,
    false,
    "INVALID_ARGUMENT",
    "Correct the argument that the message names.",
  ),
  BUFFER_EXHAUSTED: row(
    -1,
    true,
    "RESOURCE_EXHAUSTED",
    "Wait for acknowledgements, or raise bufferMemory.",
  ),
  DELIVERY_TIMED_OUT: row(
    -1,
    false,
    "DEADLINE_EXCEEDED",
    "The record may have been written; raise deliveryTimeoutMs if outages last longer.",
  ),
  TRANSACTION_ABORTED: row(
    -1,
    false,
    "ABORTED",
    "Nothing that the transaction wrote is visible. Look at the cause, and run the transaction again.",
  ),
  TRANSACTION_OUTCOME_UNKNOWN: row(
    -1,
    false,
    "DEADLINE_EXCEEDED",
    "The transaction may have committed. Find out from its records or offsets before you repeat it.",
  ),
  LIMIT_EXCEEDED: row(
    -1,
    false,
    "RESOURCE_EXHAUSTED",
    "Stay below the limit that the message names.",
  ),
  ABORTED: row(-1, false, "CANCELLED", "The caller aborted the operation."),
  CLOSED: row(
    -1,
    false,
    "FAILED_PRECONDITION",
    "The client or resource is closed. Create a new one.",
  ),
  QUEUE_STALLED: row(
    -1,
    true,
    "UNAVAILABLE",
    "A queue's worker gets no jobs, for the reason in the message. It keeps trying.",
  ),
  SLOW_HANDLER: row(
    -1,
    false,
    "DEADLINE_EXCEEDED",
    "A handler runs too long. Check it, or raise the limit that the message names.",
  ),
  MESSAGE_ABANDONED: row(
    -1,
    false,
    "FAILED_PRECONDITION",
    "A loop or stream leaves a message unprocessed. Call acknowledge() when it is processed, or wait before another attempt.",
  ),
  NO_BROKER_REACHABLE: row(
    -1,
    true,
    "UNAVAILABLE",
    "Start the brokers, or check the bootstrap servers. They must be GRPC listeners (port 9192 by default), not Kafka's 9092.",
  ),
  NO_QUORUM: row(
    -1,
    true,
    "UNAVAILABLE",
    "Start voters until a majority of them is up. If they are lost for good, see `ottla cluster recover`.",
  ),
  SHUTTING_DOWN: row(-1, true, "UNAVAILABLE", "Retry: another broker takes over."),
  DISK_FULL: row(
    -1,
    true,
    "RESOURCE_EXHAUSTED",
    "Free space or inodes (df -i) in log.dirs. The replica recovers automatically.",
  ),
  BACKUP_FAILED: row(
    -1,
    false,
    "ABORTED",
    "Wait until `ottla cluster describe` shows a healthy cluster, and start the backup again.",
  ),
  RESTORE_POINT_NOT_FOUND: row(
    -1,
    false,
    "NOT_FOUND",
    "`ottla backup list` shows the restore points, and `ottla backup create` makes one.",
  ),
  REMOTE_STORAGE_UNAVAILABLE: row(
    -1,
    true,
    "UNAVAILABLE",
    "Check the store that remote.log.storage.url names. Writes go on, and nothing local is deleted meanwhile.",
  ),
  REMOTE_OBJECT_DAMAGED: row(
    -1,
    false,
    "DATA_LOSS",
    "Put the object back from a copy of the bucket, or choose a restore point that `ottla backup verify` accepts.",
  ),
  CONFIRMATION_REQUIRED: row(
    -1,
    false,
    "FAILED_PRECONDITION",
    "Nothing was changed. To accept that, repeat it with `--confirm`, or with `confirm: true` in a request.",
  ),
  PREVIEW_OUTDATED: row(
    -1,
    false,
    "FAILED_PRECONDITION",
    "Nothing was changed. Look at the current state, and decide again.",
  ),
  DEDUPLICATION_CONFLICT: row(
    -1,
    false,
    "ALREADY_EXISTS",
    "Use a new `Idempotency-Key` for each request, and the same body for its retries.",
  ),
  RESTORE_REFUSED: row(
    -1,
    false,
    "FAILED_PRECONDITION",
    "Follow the advice in the message. `--dry-run` checks a restore without changing anything.",
  ),
  MIRROR_REFUSED: row(
    -1,
    false,
    "FAILED_PRECONDITION",
    "Follow the advice in the message. `ottla mirror status` shows the state of each mirror.",
  ),
  CONNECTOR_STOPPED: row(
    -1,
    false,
    "FAILED_PRECONDITION",
    "Follow the advice in the message, and start the connector again. It continues at its stored position.",
  ),
  DIRECTORY_LOCKED: row(
    -1,
    false,
    "FAILED_PRECONDITION",
    "Another process uses this data directory: stop it, or use another directory.",
  ),
  DIRECTORY_FOREIGN: row(
    -1,
    false,
    "FAILED_PRECONDITION",
    "This data directory belongs to another broker: give each broker its own.",
  ),
  FULL_STOP_REQUIRED: row(
    -1,
    false,
    "FAILED_PRECONDITION",
    "Stop every node, and then start them all with this release. To avoid downtime, start this node with its old release again, roll the cluster to 0.6.0, run `ottla cluster upgrade`, and then roll to this release. If the cluster already has level 13, because this node was down while 0.6.0 raised it, just start this node once with 0.6.0. Read docs/upgrading.md first.",
  ),
  NEWER_RELEASE_REQUIRED: row(
    -1,
    false,
    "FAILED_PRECONDITION",
    "Start this broker with the newer release. A rollback is not possible after `ottla cluster upgrade`.",
  ),
  DIRECTORY_DAMAGED: row(
    -1,
    false,
    "DATA_LOSS",
    "Unless the message has other advice, move the directory away and keep it. The broker can restore only the data that other brokers also hold.",
  ),
  DIRECTORY_READ_ONLY: row(
    -1,
    false,
    "FAILED_PRECONDITION",
    "Mount the volume of log.dirs writable (without :ro), or name another directory.",
  ),
  DIRECTORY_DENIED: row(
    -1,
    false,
    "FAILED_PRECONDITION",
    "Make the broker's user the owner of the directory (chown -R; the image runs as user 1000).",
  ),
  NOT_ENOUGH_MEMORY: row(
    -1,
    false,
    "RESOURCE_EXHAUSTED",
    "Raise the memory limit of the container (docker --memory, mem_limit, resources.limits.memory).",
  ),
  NOT_ENOUGH_OPEN_FILES: row(
    -1,
    false,
    "RESOURCE_EXHAUSTED",
    "Raise the hard limit to 16384 (ulimit -n, docker --ulimit nofile, LimitNOFILE in systemd).",
  ),
  UNSUPPORTED_RUNTIME: row(-1, false, "FAILED_PRECONDITION", "Use Node 26 or later."),
  CLOCK_OUT_OF_STEP: row(
    -1,
    false,
    "FAILED_PRECONDITION",
    "If a clock is wrong, set it (chronyd, ntpd). If it is a broker's, start that broker again.",
  ),
  PORT_IN_USE: row(
    -1,
    false,
    "FAILED_PRECONDITION",
    "Stop the process that listens there, or change listeners (ottla dev: --port-offset).",
  ),
  CONFIG_UNREADABLE: row(
    -1,
    false,
    "INVALID_ARGUMENT",
    "Correct the file or its path, as the message says.",
  ),
  SCHEMA_NOT_FOUND: row(
    -1,
    false,
    "NOT_FOUND",
    "Check the subject, version or id, and the registry's URL. `ottla schema list` shows the subjects.",
  ),
  INVALID_SCHEMA: row(-1, false, "INVALID_ARGUMENT", "Correct the schema or its references."),
  INCOMPATIBLE_SCHEMA: row(
    -1,
    false,
    "FAILED_PRECONDITION",
    "Change the schema as the message says, use a new subject, or change the subject's compatibility level.",
  ),
  SCHEMA_REGISTRY_REFUSED: row(
    -1,
    false,
    "FAILED_PRECONDITION",
    "Correct what the message names: the request, the credentials, or the registry's URL or mode.",
  ),
  SCHEMA_REGISTRY_UNAVAILABLE: row(
    -1,
    true,
    "UNAVAILABLE",
    "Check the registry's URL, that it is running, and that the brokers' http.apis includes registry.",
  ),
  MISSING_PACKAGE: row(
    -1,
    false,
    "FAILED_PRECONDITION",
    "Run the `npm install` command in the message where the program runs.",
  ),
} as const satisfies Record<string, ErrorRow>;

export type ErrorCode = keyof typeof ERRORS;

const NOT_READY =
  "A broker runs, but is not ready. If that lasts, there is probably no controller: start a majority of the voters. `ottla health` on its machine gives the reason.";

/** Optional details of an error. */
export interface ErrorDetails {
  /** The underlying error. */
  readonly cause?: unknown;
  /** The field at fault, as the user knows it: `partitions`, `max.message.bytes`. */
  readonly field?: string;
}

/**
 * The error that Ottla throws. Identify it by `code`, never by message or
 * class identity (two copies of the package may be loaded).
 */
export class OttlaError extends Error {
  override readonly name = "OttlaError";
  readonly code: ErrorCode;
  readonly field: string | undefined;

  constructor(code: ErrorCode, message: string, details: ErrorDetails = {}) {
    super(message, details.cause === undefined ? undefined : { cause: details.cause });
    this.code = code;
    this.field = details.field;
  }

  /** Whether the same request may succeed later without intervention. */
  get retriable(): boolean {
    return ERRORS[this.code].retriable;
  }

  /** Advice on how to resolve the error. */
  get action(): string {
    const isUnready =
      this.cause instanceof OttlaError && this.cause.code === "BROKER_NOT_AVAILABLE";
    return this.code === "NO_BROKER_REACHABLE" && isUnready ? NOT_READY : ERRORS[this.code].action;
  }
}

export function isErrorCode(text: string): text is ErrorCode {
  return Object.hasOwn(ERRORS, text);
}

/** Converts a thrown value to an `OttlaError`. An unexpected one becomes UNKNOWN_SERVER_ERROR. */
export function toOttlaError(thrown: unknown): OttlaError {
  if (thrown instanceof OttlaError) return thrown;
  if (thrown instanceof Error) {
    const { code } = thrown as { code?: unknown };
    if (thrown.name === "OttlaError" && typeof code === "string" && isErrorCode(code)) {
      return new OttlaError(code, thrown.message, { cause: thrown });
    }
    return new OttlaError("UNKNOWN_SERVER_ERROR", thrown.message, { cause: thrown });
  }
  return new OttlaError("UNKNOWN_SERVER_ERROR", String(thrown));
}
