/** Every request as users with different rights. Each has a topic, a group and a transactional id. */
import type { ApiName } from "../../../src/core/kafka-wire/api-keys.ts";
import type { RequestInputs } from "../../../src/core/kafka-wire/messages.ts";
import { ZERO_UUID } from "../../../src/core/kafka-wire/reader.ts";
import { eventually } from "../../support/eventually.ts";
import { rawBatch } from "../../support/raw-client.ts";
import {
  addPartitionsRequest,
  latestOffsetRequest,
  markerRequest,
  offsetCommitRequest,
  produceRequest,
} from "../../support/transaction-requests.ts";
import {
  assignmentsOf,
  BROKER_IDS,
  metadataOf,
  type Target,
  UNKNOWN_ID,
  versionsOf,
} from "../target.ts";

const [TOPIC, GROUP, CLUSTER, TRANSACTIONAL_ID] = [2, 3, 4, 5];
const [ANY, ALL, DESCRIBE, ALLOW, LITERAL] = [1, 2, 8, 3, 3];
const BROKER_CONFIG = 4;
const timeoutMs = 10_000;

/** By user: an operation, and the resource types on which it is allowed. */
export const RIGHTS: Readonly<Record<string, readonly [number, readonly number[]]>> = {
  denied: [ALL, []],
  describer: [DESCRIBE, [TOPIC, GROUP, CLUSTER, TRANSACTIONAL_ID]],
  "topics-only": [ALL, [TOPIC]],
  "all-but-topics": [ALL, [GROUP, CLUSTER, TRANSACTIONAL_ID]],
  allowed: [ALL, [TOPIC, GROUP, CLUSTER, TRANSACTIONAL_ID]],
};

type Case = {
  [Name in ApiName]: readonly [label: string, api: Name, body: RequestInputs[Name], to?: number];
}[ApiName];

interface Resources {
  /** Of the topic, the group and the transactional id. */
  readonly name: string;
  readonly topicId: string;
  readonly groupCoordinator: number;
  readonly transactionCoordinator: number;
}

/** `admin` is a super user. The answers are collected in `admin.observations`. */
export async function aclsScript(
  admin: Target,
  connectAs: (user: string) => Promise<Target>,
): Promise<void> {
  const prepared = new Map<string, Resources>();
  for (const user of Object.keys(RIGHTS)) prepared.set(user, await prepare(admin, user));
  for (const [user, resources] of prepared) {
    const target = await connectAs(user);
    for (const [other, { topicId }] of prepared) target.know(topicId, `id of ${other}`);
    await observeListings(target, user);
    const cases = [recordCases, groupCases, transactionCases, clusterCases, topicCases];
    for (const [label, api, body, to = 1] of cases.flatMap((of) => of(resources))) {
      for (const version of versionsOf(api)) {
        await target.observe(`${user}: ${label}`, to, api, version, body);
      }
    }
    admin.observations.push(...target.observations);
    target.close();
  }
}

/** The clusters choose different coordinators, so the answers of all brokers are joined. */
async function observeListings(target: Target, user: string): Promise<void> {
  const names = { ListGroups: [] as string[], ListTransactions: [] as string[] };
  for (const id of BROKER_IDS) {
    const groups = await target.ask(id, "ListGroups", 4, { statesFilter: [], typesFilter: [] });
    names.ListGroups.push(`error ${groups.errorCode}`, ...groups.groups.map((one) => one.groupId));
    const filters = { stateFilters: [], producerIdFilters: [] };
    const { errorCode, transactionStates } = await target.ask(id, "ListTransactions", 0, filters);
    const ids = transactionStates.map((one) => one.transactionalId);
    names.ListTransactions.push(`error ${errorCode}`, ...ids);
  }
  target.observations.push(
    { api: "ListGroups", version: 4, label: `${user}: all`, outcome: names.ListGroups },
    { api: "ListTransactions", version: 0, label: `${user}: all`, outcome: names.ListTransactions },
  );
}

async function prepare(admin: Target, user: string): Promise<Resources> {
  const name = admin.name(user);
  const [operation, types] = RIGHTS[user] as (typeof RIGHTS)[string];
  const principal = `User:${user}`;
  const creations = types.map((resourceType) => ({
    resourceType,
    resourceName: resourceType === CLUSTER ? "kafka-cluster" : "*",
    ...{ resourcePatternType: LITERAL, principal, host: "*", operation, permissionType: ALLOW },
  }));
  if (creations.length > 0) await admin.ask(1, "CreateAcls", 3, { creations });
  // A broker that knows the topic also has the ACLs, which precede it in the metadata log.
  const topicId = await admin.topic(user);
  const groupCoordinator = await admin.coordinatorOf(name);
  let transactionCoordinator = -1;
  await eventually(
    `a producer id for ${user}`,
    async () => {
      const found = await admin.ask(1, "FindCoordinator", 3, findRequest(name, 1));
      transactionCoordinator = found.nodeId;
      if (found.errorCode !== 0) return false;
      const request = { transactionalId: name, transactionTimeoutMs: 60_000 };
      return (await admin.ask(found.nodeId, "InitProducerId", 4, request)).errorCode === 0;
    },
    60_000,
  );
  for (const id of BROKER_IDS) {
    const request = { transactionalId: null, transactionTimeoutMs: 0 };
    const hasIds = async () => (await admin.ask(id, "InitProducerId", 4, request)).errorCode === 0;
    await eventually(`producer ids on broker ${id}`, hasIds, 60_000);
  }
  await admin.ask(groupCoordinator, "OffsetCommit", 8, commitRequest(name, topicId));
  return { name, topicId, groupCoordinator, transactionCoordinator };
}

function findRequest(key: string, keyType: number): RequestInputs["FindCoordinator"] {
  return { key, keyType, coordinatorKeys: [key] };
}

function commitRequest(name: string, topicId: string): RequestInputs["OffsetCommit"] {
  const partitions = [{ partitionIndex: 0, committedOffset: 1, committedMetadata: "" }];
  return { groupId: name, memberId: "", topics: [{ name, topicId, partitions }] };
}

function recordCases({ name, topicId }: Resources): readonly Case[] {
  const records = rawBatch([{ value: "value" }]);
  const topicData = [{ name, topicId, partitionData: [{ index: 0, records }] }];
  const partitions = [{ partition: 0, fetchOffset: 0, partitionMaxBytes: 1, leaderEpoch: 0 }];
  const topics = [{ topic: name, topicId, partitions }];
  const fetch = { maxWaitMs: 0, minBytes: 0, topics, forgottenTopicsData: [] };
  return [
    ["empty partition", "Fetch", fetch],
    ["latest", "ListOffsets", latestOffsetRequest(name, 0, 0)],
    ["missing topic", "ListOffsets", latestOffsetRequest(`${name}-missing`, 0, 0)],
    ["one record", "Produce", { acks: -1, timeoutMs, topicData }],
    ["epoch 0", "OffsetForLeaderEpoch", { topics }],
    ["no producers", "DescribeProducers", { topics: [{ name, partitionIndexes: [0] }] }],
    ["idempotent", "InitProducerId", { transactionalId: null, transactionTimeoutMs: 0 }],
    [
      "nothing",
      "DeleteRecords",
      { topics: [{ name, partitions: [{ partitionIndex: 0, offset: 0 }] }], timeoutMs },
    ],
  ];
}

function groupCases({ name, topicId, groupCoordinator: to }: Resources): readonly Case[] {
  const member = { groupId: name, generationId: 1, memberId: "stranger" };
  const protocols = [{ name: "range", metadata: new Uint8Array(0) }];
  const join = { ...member, sessionTimeoutMs: timeoutMs, protocolType: "consumer", protocols };
  const topics = [{ name, topicId, partitionIndexes: [0], partitions: [{ partitionIndex: 0 }] }];
  const fetch = (wanted: typeof topics | null) => {
    return { groupId: name, topics: wanted ?? [], groups: [{ groupId: name, topics: wanted }] };
  };
  return [
    ["group", "FindCoordinator", findRequest(name, 0)],
    ["unknown member", "JoinGroup", join, to],
    ["unknown member", "SyncGroup", { ...member, assignments: [] }, to],
    ["unknown member", "Heartbeat", member, to],
    ["unknown member", "LeaveGroup", { ...member, members: [{ memberId: "stranger" }] }, to],
    ["no member", "OffsetCommit", commitRequest(name, topicId), to],
    ["one topic", "OffsetFetch", fetch(topics), to],
    ["all topics", "OffsetFetch", fetch(null), to],
    ["its group", "DescribeGroups", { groups: [name], includeAuthorizedOperations: true }, to],
    ["its offset", "OffsetDelete", { groupId: name, topics }, to],
    ["its group", "DeleteGroups", { groupsNames: [name] }, to],
  ];
}

/** The producer id is nobody's, so a request that passes the ACLs changes nothing. */
function transactionCases({
  name,
  transactionCoordinator: to,
  ...rest
}: Resources): readonly Case[] {
  const producer = { transactionalId: name, producerId: 999_999, producerEpoch: 0 };
  const marker = { topic: name, partition: 7, coordinatorEpoch: 0 };
  const produce = produceRequest(producer, { topic: name, partition: 7, sequence: 0 });
  const topicData = produce.topicData.map((topic) => ({ ...topic, topicId: rest.topicId }));
  const offsets = offsetCommitRequest(producer, name, name, 1, rest.topicId);
  const unknown = offsetCommitRequest(producer, name, `${name}-missing`, 1, UNKNOWN_ID);
  return [
    ["transactional id", "FindCoordinator", findRequest(name, 1)],
    ["its id", "DescribeTransactions", { transactionalIds: [name] }, to],
    ["wrong producer", "AddPartitionsToTxn", addPartitionsRequest(producer, name, [0]), to],
    ["wrong producer", "AddOffsetsToTxn", { ...producer, groupId: name }, to],
    ["wrong producer", "TxnOffsetCommit", offsets, rest.groupCoordinator],
    ["missing topic", "TxnOffsetCommit", unknown, rest.groupCoordinator],
    ["missing topic", "OffsetCommit", { ...unknown, memberId: "" }, rest.groupCoordinator],
    ["transactional, missing partition", "Produce", { ...produce, topicData }],
    ["wrong producer", "EndTxn", { ...producer, committed: false }, to],
    ["missing partition", "WriteTxnMarkers", markerRequest(producer, marker)],
    ["its id", "InitProducerId", { transactionalId: name, transactionTimeoutMs: 60_000 }, to],
  ];
}

function clusterCases({ name }: Resources): readonly Case[] {
  const filter = {
    ...{ resourceTypeFilter: ANY, resourceNameFilter: null, patternTypeFilter: ANY },
    ...{ principalFilter: "User:nobody", hostFilter: null, operation: ANY, permissionType: ANY },
  };
  const acl = { resourceType: TOPIC, resourceName: name, principal: "User:other", host: "*" };
  const entity = [{ entityType: "user", entityName: "other" }];
  const entries = [{ entity, ops: [{ key: "producer_byte_rate", value: 1, remove: false }] }];
  const quorum = [{ topicName: "__cluster_metadata", partitions: [{ partitionIndex: 0 }] }];
  const broker = { resourceType: BROKER_CONFIG, resourceName: "", configs: [] };
  const feature = { feature: "unknown", maxVersionLevel: 1, allowDowngrade: false };
  const reassigned = [{ name, partitions: [{ partitionIndex: 0, replicas: null }] }];
  const elected = [{ topic: name, partitions: [0] }];
  return [
    [
      "with operations",
      "DescribeCluster",
      { includeClusterAuthorizedOperations: true, includeFencedBrokers: false },
    ],
    ["no match", "DescribeAcls", filter],
    ["one", "CreateAcls", { creations: [{ ...acl, operation: ALL, permissionType: ALLOW }] }],
    ["no match", "DeleteAcls", { filters: [filter] }],
    ["all", "DescribeClientQuotas", { components: [], strict: false }],
    ["validate", "AlterClientQuotas", { entries, validateOnly: true }],
    ["unknown user", "DescribeUserScramCredentials", { users: [{ name: "other" }] }],
    [
      "unknown user",
      "AlterUserScramCredentials",
      { deletions: [{ name: "other", mechanism: 1 }], upsertions: [] },
    ],
    ["metadata log", "DescribeQuorum", { topics: quorum }],
    ["its topic", "DescribeLogDirs", { topics: [{ topic: name, partitions: [0] }] }],
    ["its topic", "ElectLeaders", { electionType: 0, topicPartitions: elected }],
    ["cancel", "AlterPartitionReassignments", { topics: reassigned }],
    ["all", "ListPartitionReassignments", {}],
    ["unknown broker", "UnregisterBroker", { brokerId: 99 }],
    ["unknown feature", "UpdateFeatures", { featureUpdates: [feature] }],
    ["brokers", "ListConfigResources", { resourceTypes: [BROKER_CONFIG] }],
    ["brokers", "DescribeConfigs", { resources: [{ ...broker, configurationKeys: ["none"] }] }],
    ["brokers", "AlterConfigs", { resources: [broker], validateOnly: true }],
    ["brokers", "IncrementalAlterConfigs", { resources: [broker], validateOnly: true }],
  ];
}

function topicCases({ name, topicId }: Resources): readonly Case[] {
  const missing = `${name}-missing`;
  const operations = { includeTopicAuthorizedOperations: true };
  const resource = { resourceType: TOPIC, resourceName: name, configs: [] };
  const counts = { numPartitions: -1, replicationFactor: -1 };
  const created = { name: missing, ...counts, assignments: assignmentsOf(1), configs: [] };
  const grown = { name, count: 2, assignments: null };
  const byName = { topics: [{ name: missing, topicId: ZERO_UUID }], topicNames: [missing] };
  return [
    ["its topic and a missing one", "Metadata", metadataOf([name, missing])],
    ["with operations", "Metadata", { ...metadataOf([name]), ...operations }],
    [
      "its topic and a missing one",
      "DescribeTopicPartitions",
      { topics: [{ name }, { name: missing }] },
    ],
    ["its topic", "DescribeConfigs", { resources: [{ ...resource, configurationKeys: ["none"] }] }],
    ["its topic", "AlterConfigs", { resources: [resource], validateOnly: true }],
    ["its topic", "IncrementalAlterConfigs", { resources: [resource], validateOnly: true }],
    ["validate", "CreateTopics", { topics: [created], validateOnly: true }],
    ["validate", "CreatePartitions", { topics: [grown], timeoutMs, validateOnly: true }],
    ["missing topic", "DeleteTopics", { ...byName, timeoutMs }],
    // The latest version deletes the topic by its id.
    ["by id", "DeleteTopics", { topics: [{ topicId }], topicNames: [missing], timeoutMs }],
  ];
}
