/**
 * Every Kafka request and unary gRPC call, with the rights that it needs. A new request needs a row
 * here, or every-request.test.ts and test/integration/no-rights.test.ts fail.
 */
import { ZERO_UUID } from "../../../../../src/core/kafka-wire/reader.ts";
import { ERRORS, type ErrorCode } from "../../../../../src/core/model/errors.ts";
import { makeBatch } from "../../../../support/storage.ts";

/** The rights are in the order in which they are checked. None: it is open, or its answer is filtered. */
export type KafkaCase = readonly [
  rights: readonly string[],
  version: number,
  body: object | BodyOf,
];
/** For a request that names the topic `t` by its id. */
export type BodyOf = (topicId: string) => object;
export type GrpcCase = readonly [rights: readonly string[], request: object];

/** The connection answers these before a caller exists. */
export const LOGIN_APIS = ["SaslHandshake", "SaslAuthenticate"];

export const DENIALS: Record<string, ErrorCode> = {
  topic: "TOPIC_AUTHORIZATION_FAILED",
  group: "GROUP_AUTHORIZATION_FAILED",
  cluster: "CLUSTER_AUTHORIZATION_FAILED",
  "transactional-id": "TRANSACTIONAL_ID_AUTHORIZATION_FAILED",
};

/** The authorization errors anywhere in a response. */
export function denialsIn(response: unknown): ErrorCode[] {
  const text = JSON.stringify(response, (_, value) => (typeof value === "bigint" ? 0 : value));
  return Object.values(DENIALS).filter(
    (code) =>
      text.includes(code) ||
      new RegExp(`"(partitionE|e)rrorCode":${ERRORS[code].kafka}\\b`).test(text),
  );
}

const topic = (operation: string, name = "t"): string => `${operation} topic ${name}`;
const group = (operation: string): string => `${operation} group g`;
const WRITE_ID = "write transactional-id x";
const DESCRIBE_ID = "describe transactional-id x";
const ALTER = "alter cluster";
const DESCRIBE = "describe cluster";

const producer = { transactionalId: "x", producerId: 1, producerEpoch: 0 };
const member = { groupId: "g", generationId: 1, memberId: "m" };
const committed = [
  { name: "t", partitions: [{ partitionIndex: 0, committedOffset: 0, committedMetadata: "" }] },
];
const indexes = [{ name: "t", partitionIndexes: [0] }];
const settings = {
  resources: [{ resourceType: 2, resourceName: "t", configs: [] }],
  validateOnly: true,
};
const aclFilter = {
  resourceTypeFilter: 1,
  resourceNameFilter: "none",
  patternTypeFilter: 1,
  principalFilter: null,
  hostFilter: null,
  operation: 1,
  permissionType: 1,
};
const timeoutMs = 5_000;

export const KAFKA_CASES: Readonly<Record<string, KafkaCase>> = {
  ApiVersions: [[], 0, {}],
  DescribeCluster: [[], 1, { endpointType: 1 }],
  ListGroups: [[], 0, {}],
  ListTransactions: [[], 0, { stateFilters: [], producerIdFilters: [] }],
  Metadata: [
    [topic("describe")],
    12,
    { topics: [{ name: "t", topicId: ZERO_UUID }], allowAutoTopicCreation: false },
  ],
  DescribeTopicPartitions: [[topic("describe")], 0, { topics: [{ name: "t" }], cursor: null }],
  Produce: [
    [topic("write")],
    9,
    {
      transactionalId: null,
      acks: 1,
      timeoutMs,
      topicData: [
        { name: "t", partitionData: [{ index: 0, records: makeBatch({ baseOffset: 0 }).bytes }] },
      ],
    },
  ],
  Fetch: [
    [topic("read")],
    11,
    {
      replicaId: -1,
      maxBytes: 1_000,
      forgottenTopicsData: [],
      topics: [{ topic: "t", partitions: [{ partition: 0, partitionMaxBytes: 1_000 }] }],
    },
  ],
  ListOffsets: [
    [topic("describe")],
    5,
    { replicaId: -1, topics: [{ name: "t", partitions: [{ partitionIndex: 0, timestamp: -1 }] }] },
  ],
  OffsetForLeaderEpoch: [
    [topic("describe")],
    3,
    { topics: [{ topic: "t", partitions: [{ partition: 0 }] }] },
  ],
  DescribeProducers: [[topic("read")], 0, { topics: indexes }],
  InitProducerId: [["idempotent-write cluster"], 2, { transactionalId: null }],
  FindCoordinator: [[group("describe")], 2, { key: "g" }],
  JoinGroup: [
    [group("read")],
    5,
    {
      groupId: "g",
      memberId: "",
      sessionTimeoutMs: 10_000,
      rebalanceTimeoutMs: 10_000,
      protocolType: "consumer",
      protocols: [{ name: "range", metadata: new Uint8Array(0) }],
    },
  ],
  SyncGroup: [[group("read")], 3, { ...member, assignments: [] }],
  Heartbeat: [[group("read")], 3, member],
  LeaveGroup: [[group("read")], 3, { groupId: "g", members: [{ memberId: "m" }] }],
  OffsetCommit: [
    [group("read"), topic("read")],
    7,
    { groupId: "g", memberId: "", topics: committed },
  ],
  OffsetFetch: [[group("describe"), topic("describe")], 7, { groupId: "g", topics: indexes }],
  OffsetDelete: [[group("delete"), topic("read")], 0, { groupId: "g", topics: committed }],
  ConsumerGroupHeartbeat: [
    ["read group new", topic("describe")],
    1,
    {
      groupId: "new",
      memberId: "m",
      memberEpoch: 0,
      rebalanceTimeoutMs: timeoutMs,
      subscribedTopicNames: ["t"],
      topicPartitions: [],
    },
  ],
  ConsumerGroupDescribe: [[group("describe")], 1, { groupIds: ["g"] }],
  ShareGroupHeartbeat: [
    ["read group queue", topic("describe")],
    1,
    { groupId: "queue", memberId: "m", memberEpoch: 0, subscribedTopicNames: ["t"] },
  ],
  ShareGroupDescribe: [["describe group queue", topic("describe")], 1, { groupIds: ["queue"] }],
  ShareFetch: [
    ["read group queue", topic("read")],
    2,
    (topicId: string) => ({
      groupId: "queue",
      memberId: "m",
      shareSessionEpoch: 0,
      maxRecords: 1,
      topics: [{ topicId, partitions: [{ partitionIndex: 0, acknowledgementBatches: [] }] }],
      forgottenTopicsData: [],
    }),
  ],
  // Topics are checked only within a session, which this case does not open.
  ShareAcknowledge: [
    ["read group queue"],
    2,
    { groupId: "queue", memberId: "m", shareSessionEpoch: 1, topics: [] },
  ],
  DescribeShareGroupOffsets: [
    ["describe group queue", topic("describe")],
    1,
    { groups: [{ groupId: "queue", topics: [{ topicName: "t", partitions: [0] }] }] },
  ],
  AlterShareGroupOffsets: [
    ["read group idle", topic("read")],
    0,
    {
      groupId: "idle",
      topics: [{ topicName: "t", partitions: [{ partitionIndex: 0, startOffset: 0 }] }],
    },
  ],
  DeleteShareGroupOffsets: [
    ["delete group idle", topic("read")],
    0,
    { groupId: "idle", topics: [{ topicName: "t" }] },
  ],
  DescribeGroups: [[group("describe")], 5, { groups: ["g"] }],
  DeleteGroups: [["delete group gone"], 1, { groupsNames: ["gone"] }],
  AddPartitionsToTxn: [
    [WRITE_ID, topic("write")],
    3,
    { v3AndBelowTransactionalId: "x", v3AndBelowTopics: [{ name: "t", partitions: [0] }] },
  ],
  AddOffsetsToTxn: [[WRITE_ID, group("read")], 3, { ...producer, groupId: "g" }],
  TxnOffsetCommit: [
    [WRITE_ID, group("read"), topic("read")],
    3,
    { ...producer, groupId: "g", topics: committed },
  ],
  EndTxn: [[WRITE_ID], 3, producer],
  WriteTxnMarkers: [[ALTER], 1, { markers: [{ producerId: 1, topics: indexes }] }],
  DescribeTransactions: [[DESCRIBE_ID], 0, { transactionalIds: ["x"] }],
  CreateTopics: [
    [topic("create", "new")],
    5,
    {
      timeoutMs,
      validateOnly: true,
      topics: [
        { name: "new", numPartitions: 1, replicationFactor: 1, assignments: [], configs: [] },
      ],
    },
  ],
  DeleteTopics: [[topic("delete", "old")], 5, { timeoutMs, topicNames: ["old"] }],
  DeleteRecords: [
    [topic("delete")],
    1,
    { timeoutMs, topics: [{ name: "t", partitions: [{ partitionIndex: 0, offset: 0 }] }] },
  ],
  CreatePartitions: [
    [topic("alter")],
    2,
    { timeoutMs, validateOnly: true, topics: [{ name: "t", count: 2, assignments: null }] },
  ],
  DescribeConfigs: [
    [topic("describe-configs")],
    2,
    { resources: [{ resourceType: 2, resourceName: "t", configurationKeys: null }] },
  ],
  AlterConfigs: [[topic("alter-configs")], 1, settings],
  IncrementalAlterConfigs: [[topic("alter-configs")], 1, settings],
  ListConfigResources: [["describe-configs cluster"], 1, { resourceTypes: [] }],
  AlterReplicaLogDirs: [
    [ALTER],
    2,
    { dirs: [{ path: "/data", topics: [{ name: "t", partitions: [0] }] }] },
  ],
  DescribeLogDirs: [[DESCRIBE], 4, { topics: null }],
  DescribeQuorum: [[DESCRIBE], 1, { topics: [] }],
  ListPartitionReassignments: [[DESCRIBE], 0, { topics: null }],
  AlterPartitionReassignments: [
    [ALTER],
    0,
    { timeoutMs, topics: [{ name: "t", partitions: [{ partitionIndex: 0, replicas: [1] }] }] },
  ],
  ElectLeaders: [[ALTER], 2, { timeoutMs, topicPartitions: null }],
  UnregisterBroker: [[ALTER], 0, { brokerId: 9 }],
  AddRaftVoter: [
    [ALTER],
    1,
    { clusterId: null, timeoutMs, voterId: 9, voterDirectoryId: ZERO_UUID, listeners: [] },
  ],
  RemoveRaftVoter: [[ALTER], 0, { clusterId: null, voterId: 9, voterDirectoryId: ZERO_UUID }],
  UpdateFeatures: [
    [ALTER],
    1,
    {
      timeoutMs,
      validateOnly: true,
      featureUpdates: [{ feature: "metadata.version", maxVersionLevel: 4 }],
    },
  ],
  DescribeAcls: [[DESCRIBE], 2, aclFilter],
  CreateAcls: [
    [ALTER],
    2,
    {
      creations: [
        {
          resourceType: 2,
          resourceName: "other",
          resourcePatternType: 3,
          principal: "User:other",
          host: "*",
          operation: 3,
          permissionType: 3,
        },
      ],
    },
  ],
  DeleteAcls: [[ALTER], 2, { filters: [aclFilter] }],
  DescribeUserScramCredentials: [[DESCRIBE], 0, { users: null }],
  AlterUserScramCredentials: [
    [ALTER],
    0,
    { deletions: [{ name: "other", mechanism: 1 }], upsertions: [] },
  ],
  DescribeClientQuotas: [["describe-configs cluster"], 1, { components: [] }],
  AlterClientQuotas: [
    ["alter-configs cluster"],
    1,
    {
      validateOnly: true,
      entries: [
        {
          entity: [{ entityType: "user", entityName: "other" }],
          ops: [{ key: "producer_byte_rate", value: 1 }],
        },
      ],
    },
  ],
};

const partitions = [{ topic: "t", partition: 0 }];
const commit = {
  groupId: "g",
  generationId: -1,
  offsets: [{ ...partitions[0], offset: 0, leaderEpoch: -1 }],
};
const resource = { type: 2, name: "t" };

export const GRPC_CASES: Readonly<Record<string, GrpcCase>> = {
  DescribeCluster: [[], {}],
  ShareGroupHeartbeat: [
    ["read group queue", topic("describe")],
    { groupId: "queue", memberId: "grpc", memberEpoch: 0, topics: ["t"] },
  ],
  ListGroups: [[], {}],
  ListTransactions: [[], {}],
  FindSchedules: [[topic("describe", "__scheduled")], {}],
  ListSchedules: [[topic("describe")], { topic: "t" }],
  CancelSchedule: [[topic("write")], { topic: "t", id: "x" }],
  Metadata: [[topic("describe")], { topics: ["t"] }],
  CreateTopics: [
    [topic("create", "new")],
    { validateOnly: true, topics: [{ name: "new", partitions: 1, replicationFactor: 1 }] },
  ],
  DeleteTopics: [[topic("delete", "older")], { topics: ["older"] }],
  CreatePartitions: [[topic("alter")], { topic: "t", partitions: 2, validateOnly: true }],
  DescribeConfigs: [["describe-configs cluster"], { resources: [{ type: 4, name: "1" }] }],
  IncrementalAlterConfigs: [
    [topic("alter-configs")],
    { resources: [{ resource }], validateOnly: true },
  ],
  ListOffsets: [[topic("describe")], { partitions: [{ ...partitions[0], timestamp: -1 }] }],
  DeleteRecords: [[topic("delete")], { partitions }],
  ElectLeaders: [[ALTER], { partitions }],
  UnregisterBroker: [[ALTER], { brokerId: 9 }],
  ChangeVoters: [[ALTER], { voterIds: [9] }],
  CheckStop: [[DESCRIBE], { brokerIds: [1] }],
  AlterPartitionReassignments: [[ALTER], { partitions: [{ ...partitions[0], cancel: true }] }],
  ListPartitionReassignments: [[DESCRIBE], {}],
  StartReassignment: [[ALTER], { id: "job", kind: "rebalance" }],
  DescribeReassignment: [[DESCRIBE], {}],
  ThrottleReassignment: [[ALTER], {}],
  CancelReassignment: [[ALTER], {}],
  DescribeBackups: [[DESCRIBE], {}],
  StartBackup: [[ALTER], { id: "backup" }],
  ListRestorePoints: [[DESCRIBE], {}],
  VerifyRestorePoint: [[ALTER], {}],
  DescribeRestores: [[ALTER], {}],
  StartRestore: [[ALTER], { source: { clusterId: "c", point: "p" }, validateOnly: true }],
  RestoreBatches: [[ALTER], { topic: "t", topicId: "id", baseOffset: -1 }],
  FinishRestore: [[ALTER], {}],
  CancelRestore: [[ALTER], { topicId: "id" }],
  DescribeMirrors: [[DESCRIBE], {}],
  FollowTopics: [[ALTER], { validateOnly: true }],
  MirrorBatches: [[ALTER], {}],
  ReportMirrors: [[ALTER], {}],
  ChangeCuts: [[ALTER], { action: "begin" }],
  SwitchMirrors: [[ALTER], { action: "promote" }],
  UpgradeCluster: [[ALTER], { validateOnly: true }],
  AlterReplicaLogDirs: [[ALTER], { replicas: [{ topic: "t", partition: 0, path: "/data" }] }],
  DescribeRetentionHolds: [[topic("describe-configs")], { topics: ["t"] }],
  DescribeLogDirs: [[DESCRIBE], {}],
  InitProducerId: [["idempotent-write cluster"], {}],
  FindCoordinator: [[group("describe")], { groupIds: ["g"] }],
  DescribeGroups: [[group("describe")], { groupIds: ["g"] }],
  DeleteGroups: [["delete group gone"], { groupIds: ["gone"] }],
  OffsetCommit: [[group("read"), topic("read")], commit],
  OffsetFetch: [[group("describe"), topic("describe")], { groupId: "g", partitions }],
  DeleteOffsets: [[group("delete"), topic("read")], { groupId: "g", partitions }],
  DescribeShareOffsets: [[group("describe"), topic("describe")], { groupId: "g", partitions }],
  AlterShareOffsets: [["read group idle", topic("read")], { groupId: "idle", partitions }],
  MirrorGroups: [[ALTER], { groups: [{ groupId: "idle" }] }],
  DeleteShareOffsets: [["delete group idle", topic("read")], { groupId: "idle", topics: ["t"] }],
  FindTransactionCoordinator: [[DESCRIBE_ID], { transactionalIds: ["x"] }],
  InitTransactions: [[WRITE_ID], { transactionalId: "x", transactionTimeoutMs: 10_000 }],
  EndTransaction: [[WRITE_ID], producer],
  RenewTransactionalId: [[WRITE_ID], producer],
  TransactionOffsetCommit: [[WRITE_ID, group("read"), topic("read")], { ...producer, commit }],
  DescribeTransactions: [[DESCRIBE_ID], { transactionalIds: ["x"] }],
  DescribeProducers: [[topic("read")], { partitions }],
  AbortTransaction: [[WRITE_ID], { transactionalId: "x" }],
  AbortStartedTransaction: [[WRITE_ID], { transactionalId: "x", startTimestampMs: 1 }],
  AbortPartitionTransaction: [[ALTER], { ...partitions[0], producerId: 1 }],
  CreateAcls: [
    [ALTER],
    {
      acls: [
        {
          resourceType: "topic",
          resourceName: "other",
          patternType: "literal",
          principal: "User:other",
          host: "*",
          operation: "read",
          permission: "allow",
        },
      ],
    },
  ],
  DescribeAcls: [[DESCRIBE], { filter: {} }],
  DeleteAcls: [[ALTER], { filters: [{ principal: "User:other" }] }],
  ExplainAcl: [
    [DESCRIBE],
    { principal: "User:other", operation: "read", resourceType: "topic", resourceName: "t" },
  ],
  CheckAccess: [[DESCRIBE], { users: ["other"] }],
  WhoAmI: [[], {}],
  SetUserPassword: [[ALTER], { name: "other", password: "a long password" }],
  DeleteUsers: [[ALTER], { names: ["other"] }],
  ListUsers: [[DESCRIBE], {}],
  AlterClientQuotas: [
    ["alter-configs cluster"],
    {
      validateOnly: true,
      changes: [{ entity: { user: "other" }, remove: ["producer_byte_rate"] }],
    },
  ],
  DescribeClientQuotas: [["describe-configs cluster"], {}],
  AlterTopicLimits: [
    ["alter-configs cluster"],
    { changes: [{ set: { prefix: "team.", maxPartitions: 1 }, remove: [] }], validateOnly: true },
  ],
  DescribeTopicLimits: [[], {}],
};
