/** Starts, finishes and cancels restores. The command drives them, and may repeat every request. */

import { compareText } from "../../base/text.ts";
import { OttlaError } from "../../model/errors.ts";
import { type BrokerId, NONE, type TopicId } from "../../model/ids.ts";
import { isInternalTopic } from "../../model/internal-topics.ts";
import { SCHEMAS_TOPIC } from "../../model/schemas-topic.ts";
import { limitTitle } from "../../model/topic-limits.ts";
import { formatAcl } from "../../security/acl/binding.ts";
import { quotaEntityKey } from "../../security/quota/entity.ts";
import { type MetadataImage, type TopicImage, topicByName } from "../image.ts";
import { configResource, configuredMinIsr, MIN_INSYNC_REPLICAS } from "../image-configs.ts";
import type { MetadataRecord } from "../records.ts";
import { isLostBroker } from "../recoveries.ts";
import { REMOTE_STORAGE_ENABLE } from "../remote-settings.ts";
import {
  type FinishRestore,
  isOfClusterRestore,
  RESTORE_GAPS_COUNT,
  type RestoredConfig,
  type RestoreGap,
  type RestoreRequests,
  type RestoreSource,
  type RestoreTopic,
  restoredWith,
  type StartedTopic,
  type StartRestore,
} from "../restores.ts";
import type { ItemOutcome } from "../security-commands.ts";
import { decideAlterConfigs } from "./alter-configs.ts";
import { confirmedWallMs, type DecideContext, type Decision, imageAfter } from "./decision.ts";
import { skipProducerIds } from "./producer-ids.ts";
import { decideCreateAcls } from "./security/acls.ts";
import { decideAlterClientQuotas } from "./security/client-quotas.ts";
import { decideAlterUserScramCredentials } from "./security/scram-credentials.ts";
import { decideAlterTopicLimits } from "./security/topic-limits.ts";
import { placeableBrokers } from "./topics/assignment.ts";
import { decideCreateTopics, withMarks } from "./topics/create-topics.ts";
import { restoredTiering } from "./topics/tiering-checks.ts";

type Decided<Name extends keyof RestoreRequests> = Decision<RestoreRequests[Name]["reply"]>;

const NAMED_TOPICS_COUNT = 5;

export function decideDescribeRestores(image: MetadataImage): Decided<"describe-restores"> {
  const topics = [...image.topics.values()];
  const ofCluster = topics.find(isOfClusterRestore);
  const restores = topics
    .filter((topic) => topic === ofCluster || !isOfClusterRestore(topic))
    .flatMap(({ id, name, restoring }) =>
      restoring === undefined ? [] : [{ source: restoring, name, topicId: id }],
    );
  return { records: [], reply: { clusterId: image.clusterId ?? "", restores } };
}

export function decideStartRestore(
  image: MetadataImage,
  request: StartRestore,
  { limit: _limit, ...context }: DecideContext,
): Decided<"start-restore"> {
  const { source, topics, validateOnly } = request;
  const records = source.topic === null ? prepareCluster(image, request, context.seed) : [];
  if (source.topic !== null) checkSingleTopic(request);
  // The restored group offsets get the controller's time, and would expire early if it is behind.
  const nowMs = source.topic !== null && context.isClockUnconfirmed ? 0 : confirmedWallMs(context);
  const prepared = imageAfter(image, records);
  const started: StartedTopic[] = [];
  const missing = topics.filter((wanted) => {
    const { gaps: added = [], name } = wanted;
    const topic = topicByName(prepared, name);
    if (topic === undefined) return true;
    checkResumable(topic, source);
    const replicationFactor = topic.partitions[0]?.replicas.length ?? 0;
    for (const { replicas } of validateOnly ? topic.partitions : [])
      checkWritable(prepared, { ...wanted, replicationFactor }, replicas);
    const noted = topic.restoring?.gaps ?? [];
    const gaps = withGaps(noted, added);
    if (gaps.length > noted.length) {
      records.push({ type: "topic-restoring", topicId: topic.id, source: { ...source, gaps } });
    }
    started.push({ name, topicId: topic.id, replicationFactor, gaps });
    return false;
  });
  const tiering = new Map<string, readonly MetadataRecord[]>();
  const newTopics = missing.map((topic) => {
    const { [REMOTE_STORAGE_ENABLE]: enable, ...configs } = topic.configs;
    if (enable !== undefined)
      tiering.set(topic.name, restoredTiering(topic.name, enable, context.properties));
    return { ...topic, configs, clampReplicationFactor: true, assignment: [] };
  });
  const creation = decideCreateTopics(prepared, { topics: newTopics, validateOnly }, context);
  const epochs = new Map<TopicId, number>();
  for (const [index, created] of creation.reply.topics.entries()) {
    const { error, name, replicationFactor, topicId } = created;
    if (error !== null) throw new OttlaError(error.code, `topic ${name}: ${error.message}`);
    checkWritable(prepared, { ...missing[index]!, replicationFactor });
    epochs.set(topicId, missing[index]!.leaderEpoch);
    started.push({ name, topicId, replicationFactor });
  }
  const created = withMarks(creation.records, ({ name, topicId }) => ({
    leaderEpoch: epochs.get(topicId)!,
    origin: { kind: "restored", clusterId: source.clusterId, point: source.point },
    marks: [{ type: "topic-restoring", topicId, source }, ...(tiering.get(name) ?? [])],
  }));
  return {
    records: validateOnly ? [] : [...records, ...created],
    reply: { topics: started, nowMs },
  };
}

/** A topic can be created on brokers that are down, but its records could then not be committed. */
function checkWritable(
  image: MetadataImage,
  { configs, name, replicationFactor }: RestoreTopic,
  replicas?: readonly BrokerId[],
): void {
  const brokers = placeableBrokers(image).filter(
    ({ id }) => replicas?.includes(id) ?? !isLostBroker(image, id),
  );
  const down = brokers.filter(({ fenced, inControlledShutdown }) => fenced || inControlledShutdown);
  const minIsr = Number(configs[MIN_INSYNC_REPLICAS] ?? configuredMinIsr(image, name));
  const neededCount = Math.min(minIsr, replicationFactor, brokers.length);
  const liveCount = brokers.length - down.length;
  if (liveCount >= neededCount) return;
  const ids = down.map(({ id }) => id).sort((left, right) => left - right);
  const takesConfig = name !== SCHEMAS_TOPIC && !isInternalTopic(name);
  const other =
    takesConfig && liveCount > 0 ? `, or add --config ${MIN_INSYNC_REPLICAS}=${liveCount}` : "";
  throw refusal(
    `topic ${name} needs ${neededCount} running brokers for ${MIN_INSYNC_REPLICAS}=${minIsr}, and has ${liveCount}; start broker ${ids.join(", ")}${other}`,
  );
}

function withGaps(noted: readonly RestoreGap[], added: readonly RestoreGap[]): RestoreGap[] {
  const keyed = [...noted, ...added].map(
    (gap) =>
      [`${gap.partition} ${gap.firstOffset} ${gap.lastOffset} ${!gap.aborted}`, gap] as const,
  );
  return [...new Map(keyed).values()].slice(0, RESTORE_GAPS_COUNT);
}

/** The coordinators' topics do not count as contents: any client that connects may have made them. */
function prepareCluster(
  image: MetadataImage,
  request: StartRestore,
  seed: number,
): MetadataRecord[] {
  const { source } = request;
  if (source.clusterId === image.clusterId) {
    throw refusal(
      `the cluster has the id ${source.clusterId} of the backup's cluster, and would write to its objects; restore into a new cluster with another id, or restore single topics with --topic`,
    );
  }
  const topics = [...image.topics.values()];
  const running = topics.find(isOfClusterRestore);
  if (running !== undefined) {
    checkResumable(running, source);
    return [];
  }
  const names = [...image.topicIds.keys()].filter((name) => !isInternalTopic(name));
  if (names.length > 0) {
    const more = names.length - NAMED_TOPICS_COUNT;
    const shown = names.sort(compareText).slice(0, NAMED_TOPICS_COUNT).join(", ");
    throw refusal(
      `the cluster is not empty: it has the topics ${shown}${more > 0 ? ` and ${more} more` : ""}; restore into a new cluster, or restore single topics with --topic`,
    );
  }
  const nextProducerId = skipProducerIds(
    Math.max(image.nextProducerId, request.nextProducerId),
    seed,
  );
  return [
    ...topics.map(({ id }): MetadataRecord => ({ type: "remove-topic", topicId: id })),
    { type: "producer-ids", brokerId: NONE, brokerEpoch: NONE, nextProducerId },
  ];
}

function checkSingleTopic({ topics }: StartRestore): void {
  const internal = topics.find(({ name }) => isInternalTopic(name));
  if (internal !== undefined) {
    throw refusal(
      `topic ${internal.name} is internal, and is restored only with the whole cluster`,
    );
  }
}

function checkResumable({ name, restoring }: TopicImage, source: RestoreSource): void {
  if (restoring === undefined) {
    const advice = source.topic === null ? "" : ", or choose another name with --as";
    const message = `topic ${name} exists already; delete it${advice}`;
    throw new OttlaError("TOPIC_ALREADY_EXISTS", message, { field: "name" });
  }
  const { clusterId, point, topic } = restoring;
  if (clusterId === source.clusterId && point === source.point && topic === source.topic) return;
  const what = topic === null ? "the cluster" : `topic ${name}`;
  throw refusal(
    `${what} is being restored from point ${point} of cluster ${clusterId}; finish that restore, or end it with --cancel`,
  );
}

/** The settings come first: retention must not run on the topics with the wrong defaults. */
export function decideFinishRestore(
  image: MetadataImage,
  request: FinishRestore,
  { properties }: DecideContext,
): Decided<"finish-restore"> {
  const topic = request.topicId === null ? undefined : requireTopic(image, request.topicId);
  const skipped: string[] = [];
  const report = (outcomes: readonly ItemOutcome[], nameOf: (index: number) => string): void => {
    for (const [index, error] of outcomes.entries()) {
      if (error !== null) skipped.push(`${nameOf(index)} was not restored: ${error.message}`);
    }
  };
  // A limit must not keep a default out, because a shorter retention would delete restored records.
  const unlimited: MetadataImage = { ...image, topicLimits: new Map() };
  // One refused default must not take the others with it, because the topics' retention relies on them.
  const valid = request.configs.filter((config) => {
    if (config.resource !== "broker") return true;
    const one = { resources: newConfigs(image, [config], []), validateOnly: true };
    const error =
      decideAlterConfigs(unlimited, one, { properties }).reply.resources[0]?.error ?? null;
    report([error], () => `${config.key} of ${describeResource(config)}`);
    return error === null;
  });
  const resources = newConfigs(image, valid, skipped);
  const configs = decideAlterConfigs(unlimited, { resources, validateOnly: false }, { properties });
  report(
    configs.reply.resources.map(({ error }) => error),
    (index) => `the configuration of ${describeResource(resources[index]!)}`,
  );
  const entries = request.quotas.filter(
    ({ entity }) => !image.clientQuotas.has(quotaEntityKey(entity)),
  );
  const quotas = decideAlterClientQuotas(image, { entries, validateOnly: false });
  report(quotas.reply.errors, (index) => `the quota of ${JSON.stringify(entries[index]!.entity)}`);
  const newLimits = (request.limits ?? []).filter(({ prefix }) => !image.topicLimits.has(prefix));
  const limits = decideAlterTopicLimits(image, { limits: newLimits, validateOnly: false });
  report(limits.reply.errors, (index) => limitTitle(newLimits[index]!));
  const newUsers = request.users.filter(({ name, credentials }) => {
    const own = image.scramCredentials.get(name);
    const differs = credentials.some(
      ({ mechanism, credential }) => own?.get(mechanism)?.storedKey !== credential?.storedKey,
    );
    if (own !== undefined && differs) skipped.push(`user ${name} keeps its present password`);
    return own === undefined;
  });
  const users = decideAlterUserScramCredentials(image, { users: newUsers });
  report(users.reply.errors, (index) => `user ${newUsers[index]!.name}`);
  const acls = decideCreateAcls(image, request);
  report(acls.reply.errors, (index) => `the ACL ${formatAcl(request.acls[index]!)}`);
  const records = [configs, quotas, limits, users, acls].flatMap((decision) => decision.records);
  if (topic?.restoring !== undefined) records.push({ type: "restore-finished", topicId: topic.id });
  return { records, reply: { skipped } };
}

/** Groups the keys that the cluster does not set yet by their resource. */
function newConfigs(image: MetadataImage, configs: readonly RestoredConfig[], skipped: string[]) {
  type Resource = Pick<RestoredConfig, "resource" | "name"> & {
    readonly operations: { key: string; operation: "set"; value: string }[];
  };
  const resources = new Map<string, Resource>();
  for (const config of configs) {
    const { resource, name, key, value } = config;
    const id = configResource(resource, name);
    const own = image.configs.get(id)?.get(key);
    if (own === undefined) {
      const entry = resources.get(id) ?? { resource, name, operations: [] };
      entry.operations.push({ key, operation: "set", value });
      resources.set(id, entry);
    } else if (own !== value) {
      skipped.push(`${key} of ${describeResource(config)} stays ${own}; the backup has ${value}`);
    }
  }
  return [...resources.values()];
}

function describeResource({ resource, name }: Pick<RestoredConfig, "resource" | "name">): string {
  return resource === "broker" && name === "" ? "all brokers" : `${resource} ${name}`;
}

export function decideCancelRestore(
  image: MetadataImage,
  { topicId }: RestoreRequests["cancel-restore"]["request"],
): Decided<"cancel-restore"> {
  const topic = requireTopic(image, topicId);
  if (topic.restoring === undefined) throw refusal(`the restore of ${topic.name} has finished`);
  const records = restoredWith(topic, image.topics.values()).map(
    ({ id }): MetadataRecord => ({ type: "remove-topic", topicId: id }),
  );
  return { records, reply: { topicsCount: records.length } };
}

function requireTopic(image: MetadataImage, topicId: TopicId): TopicImage {
  const topic = image.topics.get(topicId);
  if (topic !== undefined) return topic;
  throw refusal(`the restore was cancelled, or its topic with the id ${topicId} was deleted`);
}

function refusal(message: string): OttlaError {
  return new OttlaError("RESTORE_REFUSED", message);
}
