/** The unary methods of the Admin service. */

import { plainValue } from "../../../core/config/units.ts";
import type { ConfigOperation, QuorumDescription } from "../../../core/metadata/commands.ts";
import { configuredGroups } from "../../../core/metadata/group-configs.ts";
import { type MetadataImage, type TopicImage, topicByName } from "../../../core/metadata/image.ts";
import type { ConfigResourceType } from "../../../core/metadata/records.ts";
import { remoteLogOf } from "../../../core/metadata/remote-logs.ts";
import { withoutSecrets } from "../../../core/metadata/secret-configs.ts";
import { OttlaError } from "../../../core/model/errors.ts";
import { NONE } from "../../../core/model/ids.ts";
import { OFFSETS_TOPIC, TRANSACTION_STATE_TOPIC } from "../../../core/model/internal-topics.ts";
import { LIMITS } from "../../../core/model/limits.ts";
import type { In, Out } from "../../../gen/ottla.codecs.js";
import { ottla } from "../../../gen/ottla.js";
import { inTurns } from "../../../server/concurrency/in-turns.ts";
import type { ConfigResourceName } from "../../../server/operations/admin/admin-api.ts";
import type { IsolationLevel } from "../../../server/operations/fetch/fetch-api.ts";
import { brokerReports, clusterFacts, PATIENCE_MS } from "../../services/gateway/cluster-facts.ts";
import { clusterProblems } from "../../services/inspect/cluster-problems.ts";
import { replicaSum } from "../../services/inspect/replica-sum.ts";
import { checkCount, checkName, checkNumber, checkRepeats } from "../calls/checks.ts";
import { type AdminCall, methodsOf } from "../calls/method.ts";
import { errorMessage, invalid } from "../calls/status.ts";
import {
  brokerMessages,
  clusterBrokerMessage,
  hintMessage,
  quorumMessage,
  topicMessage,
} from "../messages/image-messages.ts";
import { BACKUP_HANDLERS } from "./backup-admin.ts";
import { MIRROR_HANDLERS } from "./mirror-admin.ts";
import { REASSIGNMENT_HANDLERS } from "./reassignment-admin.ts";
import { RESTORE_HANDLERS } from "./restore-admin.ts";
import { SCHEDULE_HANDLERS } from "./schedules.ts";
import { SECURITY_HANDLERS } from "./security-admin.ts";
import { type Given, mirrorWarnings, settingsAnswer } from "./setting-answers.ts";
import { TOPIC_LIMIT_HANDLERS } from "./topic-limits.ts";
import { VOTER_HANDLERS } from "./voter-admin.ts";

const v1 = ottla.v1;
const COORDINATOR_TOPICS: ReadonlySet<string> = new Set([OFFSETS_TOPIC, TRANSACTION_STATE_TOPIC]);
const DESCRIBED_AT_ONCE_COUNT = 50;
/** Roughly the settings of a topic. */
const CONFIG_ENTRIES_COUNT = 40;

export const ADMIN_METHODS = methodsOf("Admin", {
  Metadata: metadata,
  DescribeCluster: describeCluster,
  CreateTopics: createTopics,
  DeleteTopics: deleteTopics,
  CreatePartitions: createPartitions,
  DescribeConfigs: describeConfigs,
  IncrementalAlterConfigs: alterConfigs,
  ListOffsets: listOffsets,
  DeleteRecords: deleteRecords,
  DescribeRetentionHolds: describeRetentionHolds,
  ElectLeaders: electLeaders,
  UnregisterBroker: unregisterBroker,
  UpgradeCluster: upgradeCluster,
  AlterReplicaLogDirs: alterReplicaLogDirs,
  DescribeLogDirs: describeLogDirs,
  InitProducerId: initProducerId,
  ...VOTER_HANDLERS,
  ...BACKUP_HANDLERS,
  ...REASSIGNMENT_HANDLERS,
  ...RESTORE_HANDLERS,
  ...MIRROR_HANDLERS,
  ...SECURITY_HANDLERS,
  ...TOPIC_LIMIT_HANDLERS,
  ...SCHEDULE_HANDLERS,
});

async function metadata(
  request: In.MetadataRequest,
  { broker, ports }: AdminCall,
): Promise<Out.MetadataResponse> {
  const names = checkCount("topics", request.topics);
  for (const name of names) checkName("topics", name);
  // A broker without metadata must not report an empty cluster: another broker may know better.
  if (broker.image().clusterId === undefined) {
    throw new OttlaError(
      "BROKER_NOT_AVAILABLE",
      `broker ${broker.brokerId} has no cluster metadata yet`,
    );
  }
  const creates = request.allowAutoTopicCreation;
  // To list groups or transactions, the SDK looks up their coordinators. If it may not, it asks all brokers.
  const isListing = !creates && names.every((name) => COORDINATOR_TOPICS.has(name));
  const source = isListing && names.length > 0 ? broker.forListing() : broker;
  const found = names.length > 0 ? await source.topics(names, creates) : [];
  checkRepeats("topics", found, (topic) => [
    topic.name,
    "code" in topic ? 1 : topic.partitions.length,
  ]);
  const live = broker.liveBrokers();
  const liveIds = new Set(live.map(({ id }) => id));
  const image = broker.image();
  const all = names.length === 0 && !request.noTopics ? topicsIn(image, request.only) : [];
  return {
    clusterId: image.clusterId,
    controllerId: broker.controllerId(),
    brokers: brokerMessages(live, broker.caller.listenerName),
    topics: [...found, ...all].map((topic) =>
      "code" in topic
        ? { name: topic.name, error: errorMessage(topic) }
        : topicMessage(image, topic, liveIds),
    ),
    nowMs: request.includeTime ? Math.floor(ports.clock.wallMs()) : null,
    isTimeUnconfirmed: (request.includeTime && ports.clock.isUnconfirmed) || null,
  };
}

function topicsIn(
  image: MetadataImage,
  only: In.TopicSelection | undefined,
): readonly TopicImage[] {
  const names = selected(only);
  return names?.flatMap((name) => topicByName(image, name) ?? []) ?? [...image.topics.values()];
}

/** Undefined means all topics. */
function selected(only: In.TopicSelection | undefined): readonly string[] | undefined {
  return only ? [...new Set(checkCount("only.topics", only.topics))] : undefined;
}

/** Lists the brokers even without a quorum, which is when an operator needs them most. */
async function describeCluster(
  { includeProblems }: In.DescribeClusterRequest,
  call: AdminCall,
): Promise<Out.DescribeClusterResponse> {
  const { broker, gateway, ports, timeoutMs } = call;
  const askBrokers = async () =>
    brokerReports(broker, await gateway?.load(), Math.min(PATIENCE_MS, Math.ceil(timeoutMs / 2)));
  const [quorum, reports] = await Promise.all([
    quorumIfAny(call),
    includeProblems ? askBrokers() : undefined,
  ]);
  const known = { quorum, nowMs: ports.clock.wallMs() };
  const problems = (reports && clusterProblems(clusterFacts(broker, { reports, ...known })))?.map(
    ({ brokerId = NONE, ...rest }) => ({ brokerId, ...rest }),
  );
  const image = broker.image();
  const hiding = broker.brokersWithHiddenReplicas();
  return {
    clusterId: image.clusterId,
    controllerId: broker.controllerId(),
    brokers: broker
      .describeBrokers()
      .map((each) => ({ ...clusterBrokerMessage(each), hasHiddenReplicas: hiding.has(each.id) })),
    quorum: quorum === undefined ? null : quorumMessage(quorum),
    health: problems && { problems },
    metadataVersion: image.metadataVersion,
  };
}

/** Waits for an election only so long that the answer arrives before the call's deadline. */
function quorumIfAny({
  broker,
  ports,
  timeoutMs,
}: AdminCall): Promise<QuorumDescription | undefined> {
  return new Promise((resolve) => {
    const late = ports.timers.after(Math.ceil(0.75 * timeoutMs), () => {
      if (broker.controllerId() === NONE) resolve(undefined);
    });
    const asked = broker.forListing().describeQuorum();
    asked.finally(() => late.cancel()).then(resolve, () => resolve(undefined));
  });
}

async function createTopics(
  request: In.CreateTopicsRequest,
  { broker, timeoutMs }: AdminCall,
): Promise<Out.CreateTopicsResponse> {
  const topics = checkCount("topics", request.topics).map((topic) => ({
    name: topic.name,
    partitionsCount: topic.partitions,
    replicationFactor: topic.replicationFactor,
    assignment: assignment(topic.assignment),
    configs: Object.fromEntries(
      Object.entries(topic.configs).map(([key, value]) => [key, plainValue("topic", key, value)]),
    ),
  }));
  const reply = await broker.controller(
    "create-topics",
    { topics, validateOnly: request.validateOnly },
    timeoutMs,
  );
  return {
    topics: reply.topics.map((topic, index) => ({
      name: topic.name,
      id: topic.topicId,
      ...settingsAnswer(
        "topic",
        new Map(Object.entries(request.topics[index]?.configs ?? {})),
        topic.error,
      ),
      partitions: Math.max(0, topic.partitionsCount),
      replicationFactor: Math.max(0, topic.replicationFactor),
    })),
  };
}

function assignment(partitions: readonly In.ReplicaAssignment[]): readonly (readonly number[])[] {
  const list = checkCount("assignment", partitions, LIMITS.partitionsPerTopicCount);
  return list.map(({ replicas }) => replicas);
}

async function deleteTopics(
  request: In.DeleteTopicsRequest,
  { broker, timeoutMs }: AdminCall,
): Promise<Out.DeleteTopicsResponse> {
  const topics = checkCount("topics", [
    ...request.topics.map((name) => ({ name: checkName("topics", name) })),
    ...request.topicIds.map((id) => ({ topicId: checkName("topic_ids", id) })),
  ]);
  const reply = await broker.controller(
    "delete-topics",
    { topics, internal: request.internal },
    timeoutMs,
  );
  return {
    topics: reply.topics.map(({ name, error }) => ({ name, error: errorMessage(error) })),
  };
}

async function createPartitions(
  request: In.CreatePartitionsRequest,
  { broker, timeoutMs }: AdminCall,
): Promise<Out.CreatePartitionsResponse> {
  await broker.controller(
    "create-partitions",
    {
      topic: checkName("topic", request.topic),
      partitionsCount: request.partitions,
      assignment: assignment(request.assignment),
      validateOnly: request.validateOnly,
      isUnconfirmed: !request.confirm,
    },
    timeoutMs,
  );
  return {};
}

const RESOURCE_TYPES: Readonly<Record<ConfigResourceType, number>> = {
  topic: v1.ConfigResourceType.CONFIG_RESOURCE_TYPE_TOPIC,
  broker: v1.ConfigResourceType.CONFIG_RESOURCE_TYPE_BROKER,
  group: v1.ConfigResourceType.CONFIG_RESOURCE_TYPE_GROUP,
};

function resourceOf(message: In.ConfigResource | undefined): ConfigResourceName {
  const { name = "", type = 0 } = message ?? {};
  if (type === RESOURCE_TYPES.topic) {
    return { resource: "topic", name: checkName("resource.name", name) };
  }
  if (type === RESOURCE_TYPES.broker) {
    if (/^\d{0,10}$/.test(name)) return { resource: "broker", name };
    throw invalid("resource.name", name, 'it must be a broker\'s id, or "" for all brokers');
  }
  if (type === RESOURCE_TYPES.group) {
    if (name !== "" && name.length <= LIMITS.groupIdCharacters) return { resource: "group", name };
    throw invalid(
      "resource.name",
      name,
      `it must be a group id of 1 to ${LIMITS.groupIdCharacters} characters`,
    );
  }
  throw invalid("resource.type", type, "it must be 2 (topic), 4 (broker) or 32 (group)");
}

function resourceMessage({ resource, name }: ConfigResourceName): Out.ConfigResource {
  return { type: RESOURCE_TYPES[resource], name };
}

async function describeConfigs(
  request: In.DescribeConfigsRequest,
  { broker, ports }: AdminCall,
): Promise<Out.DescribeConfigsResponse> {
  const resources = checkCount("resources", request.resources).map(resourceOf);
  checkRepeats("resources", resources, ({ name, resource }) => [
    `${resource} ${name}`,
    CONFIG_ENTRIES_COUNT,
  ]);
  const describe = async (piece: readonly ConfigResourceName[]) =>
    broker.describeConfigs(piece).map((described) => ({
      resource: resourceMessage(described),
      error: errorMessage(described.error),
      entries: described.entries.map((entry) => ({
        fallback: entry.fallbacks[1]?.value,
        ...entry,
      })),
    }));
  const isVisible = (name: string): boolean =>
    broker.allows("describe-configs", "group", name) || broker.allows("describe", "group", name);
  return {
    resources: await inTurns(ports, resources, describe, DESCRIBED_AT_ONCE_COUNT),
    configuredGroups: request.listGroups
      ? { names: configuredGroups(broker.image()).filter(isVisible) }
      : null,
  };
}

const { Operation } = v1.ConfigOperation;
const OPERATIONS = new Map<number, ConfigOperation["operation"]>([
  [Operation.SET, "set"],
  [Operation.DELETE, "delete"],
  [Operation.APPEND, "append"],
  [Operation.SUBTRACT, "subtract"],
]);

function configOperation(message: In.ConfigOperation): ConfigOperation {
  const operation = OPERATIONS.get(message.operation);
  if (operation === undefined) {
    throw invalid(
      "operations.operation",
      message.operation,
      "it must be 0 (set), 1 (delete), 2 (append) or 3 (subtract)",
    );
  }
  const { key, value } = message;
  const most = LIMITS.configValueCharacters;
  if (value.length > most) {
    // The value is not quoted: it may be a password.
    const text = `operations.value has ${value.length} characters; it must have at most ${most} characters`;
    throw new OttlaError("INVALID_REQUEST", text, { field: "operations.value" });
  }
  return { key, operation, value: operation === "delete" ? null : value };
}

async function alterConfigs(
  request: In.IncrementalAlterConfigsRequest,
  { broker, timeoutMs }: AdminCall,
): Promise<Out.IncrementalAlterConfigsResponse> {
  const written = checkCount("resources", request.resources).map((resource) => {
    const named = resourceOf(resource.resource);
    const operations = checkCount("operations", resource.operations).map(configOperation);
    return { ...named, operations: withoutSecrets(named.resource, operations) };
  });
  const resources = written.map(({ operations, ...named }) => ({
    ...named,
    operations: operations.map((each) => ({
      ...each,
      value: each.value && plainValue(named.resource, each.key, each.value),
    })),
  }));
  const reply = await broker.controller(
    "alter-configs",
    { resources, validateOnly: request.validateOnly, isUnconfirmed: !request.confirm },
    timeoutMs,
  );
  return {
    resources: reply.resources.map((altered, index) => {
      const { name, resource, unchangedKeys = [] } = altered;
      const given: Given = new Map(
        written[index]?.operations.map(({ key, value }) => [key, value]),
      );
      const { error, warnings } = settingsAnswer(resource, given, altered.error);
      const ofMirror =
        resource === "topic" && error === null ? mirrorWarnings(broker, name, given) : [];
      return {
        resource: resourceMessage(altered),
        error,
        unchangedKeys,
        warnings: [...warnings, ...ofMirror],
      };
    }),
  };
}

async function describeRetentionHolds(
  request: In.DescribeRetentionHoldsRequest,
  { broker }: AdminCall,
): Promise<Out.DescribeRetentionHoldsResponse> {
  const names = checkCount("topics", request.topics).map((name) => checkName("topics", name));
  const holds = await broker.describeRetentionHolds(names);
  const unknown = names.find((name) => !broker.image().topicIds.has(name));
  if (unknown !== undefined)
    throw new OttlaError("UNKNOWN_TOPIC_OR_PARTITION", `topic ${unknown} does not exist`);
  return { holds };
}

async function describeLogDirs(
  request: In.DescribeLogDirsRequest,
  { broker }: AdminCall,
): Promise<Out.DescribeLogDirsResponse> {
  const { only, replicasOnly = false, summed } = request;
  const directories = await broker.describeLogDirectories(replicasOnly, selected(only));
  if (summed) {
    const sums = directories.map((each) => ({
      ...each,
      replicas: [],
      sum: replicaSum(each.replicas),
    }));
    return { logDirs: sums };
  }
  const image = broker.image();
  const logDirs = directories.map((each) => ({
    ...each,
    replicas: each.replicas.map((one) => {
      const remote = remoteLogOf(image, image.topicIds.get(one.topic) ?? "", one.partition);
      return { ...one, remoteSizeBytes: remote?.sizeBytes };
    }),
  }));
  return { logDirs };
}

async function alterReplicaLogDirs(
  request: In.AlterReplicaLogDirsRequest,
  { broker }: AdminCall,
): Promise<Out.AlterReplicaLogDirsResponse> {
  const items = checkCount("replicas", request.replicas).map((item) => ({
    ...item,
    topic: checkName("replicas.topic", item.topic),
  }));
  const error = (await broker.moveReplicas(items)).find((each) => each !== undefined);
  if (error !== undefined) throw new OttlaError(error.code, error.message);
  return {};
}

async function listOffsets(
  request: In.ListOffsetsRequest,
  { broker, ports }: AdminCall,
): Promise<Out.ListOffsetsResponse> {
  const isolationLevel: IsolationLevel = request.readCommitted
    ? "read_committed"
    : "read_uncommitted";
  const items = checkPartitions(request.partitions).map((item) => ({
    topic: checkName("partitions.topic", item.topic),
    partition: item.partition,
    timestamp: checkNumber("partitions.timestamp", item.timestamp, -3),
    isolationLevel,
    fromOffset:
      item.fromOffset === undefined
        ? undefined
        : checkNumber("partitions.from_offset", item.fromOffset, 0),
  }));
  const results = await inTurns(ports, items, (piece) => broker.listOffsets(piece));
  return {
    partitions: results.map((result) => ({
      ...result,
      error: errorMessage(result.error),
      leader: hintMessage(result.leader, broker),
    })),
  };
}

async function deleteRecords(
  request: In.DeleteRecordsRequest,
  { broker, timeoutMs }: AdminCall,
): Promise<Out.DeleteRecordsResponse> {
  const items = checkPartitions(request.partitions).map((item) => ({
    topic: checkName("partitions.topic", item.topic),
    partition: item.partition,
    beforeOffset: checkNumber("partitions.before_offset", item.beforeOffset, NONE),
    topicId: item.topicId,
  }));
  const asked = request.timeoutMs;
  const results = await broker.deleteRecords(
    items,
    asked === 0 ? timeoutMs : Math.min(asked, timeoutMs),
  );
  return {
    partitions: results.map((result) => ({
      ...result,
      error: errorMessage(result.error),
      leader: hintMessage(result.leader, broker),
    })),
  };
}

async function electLeaders(
  request: In.ElectLeadersRequest,
  { broker, timeoutMs }: AdminCall,
): Promise<Out.ElectLeadersResponse> {
  const partitions = checkPartitions(request.partitions).map((item) => ({
    topic: checkName("partitions.topic", item.topic),
    partition: item.partition,
  }));
  const { UNCLEAN } = v1.ElectLeadersRequest.ElectionType;
  const reply = await broker.controller(
    "elect-leaders",
    {
      type: request.type === UNCLEAN ? "unclean" : "preferred",
      partitions: partitions.length === 0 ? null : partitions,
    },
    timeoutMs,
  );
  return {
    partitions: reply.partitions.map((elected) => ({
      ...elected,
      error: errorMessage(elected.error),
    })),
  };
}

async function unregisterBroker(
  request: In.UnregisterBrokerRequest,
  { broker, timeoutMs }: AdminCall,
): Promise<Out.UnregisterBrokerResponse> {
  await broker.controller("unregister-broker", request, timeoutMs);
  return {};
}

async function upgradeCluster(
  { metadataVersion, validateOnly }: In.UpgradeClusterRequest,
  { broker, timeoutMs }: AdminCall,
): Promise<Out.UpgradeClusterResponse> {
  const request = { metadataVersion: metadataVersion || undefined, validateOnly };
  return await broker.upgradeCluster(request, timeoutMs);
}

async function initProducerId(
  _request: In.InitProducerIdRequest,
  { broker }: AdminCall,
): Promise<Out.InitProducerIdResponse> {
  return await broker.initProducerId();
}

function checkPartitions<Item>(items: readonly Item[]): readonly Item[] {
  return checkCount("partitions", items, LIMITS.partitionsPerTopicCount);
}
