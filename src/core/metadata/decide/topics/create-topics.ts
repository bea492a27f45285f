/**
 * Creates topics. Each succeeds or fails independently. A request with very many partitions is
 * decided in parts.
 */

import { validateConfigValue } from "../../../config/definitions.ts";
import { requireStorable } from "../../../config/keys/levels.ts";
import { isStateTopic } from "../../../config/state-topics.ts";
import { configNumber, resolveConfig } from "../../../config/values.ts";
import { OttlaError } from "../../../model/errors.ts";
import { type LeaderEpoch, NONE, type TopicId } from "../../../model/ids.ts";
import { LIMITS } from "../../../model/limits.ts";
import type { Load } from "../../../placement/load.ts";
import { Topology } from "../../../placement/spread.ts";
import { clusterLoadOf } from "../../cluster-load.ts";
import { creationTime } from "../../creation-times.ts";
import type { MetadataImage } from "../../image.ts";
import { MIN_INSYNC_REPLICAS, topicSources } from "../../image-configs.ts";
import type { ItemError } from "../../item-error.ts";
import { isBrokersTopic } from "../../limit-usage.ts";
import { placeOf } from "../../machines.ts";
import { partitionHosts } from "../../node-roles.ts";
import type { TopicOrigin } from "../../origins.ts";
import type { ConfigRecord, MetadataRecord, TopicRecord } from "../../records.ts";
import * as is from "../../shapes.ts";
import { type DecideContext, type Decision, itemErrorOf } from "../decision.ts";
import {
  checkAssignment,
  checkPlaceable,
  newPartition,
  partitionsCountIn,
  placeableBrokers,
  placePartitions,
} from "./assignment.ts";
import { LimitCheck } from "./limit-check.ts";
import { checkTiering } from "./tiering-checks.ts";
import { checkTopicName, NameCollisions } from "./topic-names.ts";

const NEW_TOPIC = is.object({
  name: is.name,
  /** -1: `num.partitions` (also with `assignment`). */
  partitionsCount: is.int32,
  /** -1 means `default.replication.factor`. If that is unset: 3, or the broker count if smaller. */
  replicationFactor: is.int32,
  /**
   * Reduces the replication factor to the number of registered brokers, including fenced ones, as
   * with -1. By default the request fails if the factor cannot be met.
   */
  clampReplicationFactor: is.optional(is.boolean),
  /** Replicas by partition; empty: the controller places them. */
  assignment: is.partitions(is.brokerIds),
  configs: is.configs,
});
export type NewTopic = is.Of<typeof NEW_TOPIC>;

export const CREATE_TOPICS = is.object({
  topics: is.list(NEW_TOPIC, LIMITS.partitionsPerClusterCount),
  /** Validates the request and replies without changing anything. */
  validateOnly: is.boolean,
});
export type CreateTopics = is.Of<typeof CREATE_TOPICS>;

export interface CreateTopicResult {
  readonly name: string;
  readonly error: ItemError | null;
  readonly topicId: TopicId;
  readonly partitionsCount: number;
  readonly replicationFactor: number;
}

export function decideCreateTopics(
  image: MetadataImage,
  request: CreateTopics,
  context: DecideContext,
  previous: { readonly topics: readonly CreateTopicResult[] } = { topics: [] },
): Decision<{ readonly topics: readonly CreateTopicResult[] }> {
  if (request.topics.length > LIMITS.topicsPerRequestCount) {
    throw new OttlaError(
      "LIMIT_EXCEEDED",
      `the request has ${request.topics.length} topics; the limit is ${LIMITS.topicsPerRequestCount}`,
      { field: "topics" },
    );
  }
  const records: MetadataRecord[] = [];
  const names = new Map<string, number>();
  for (const { name } of request.topics) names.set(name, (names.get(name) ?? 0) + 1);
  const collisions = new NameCollisions(image);
  let totalCount = partitionsCountIn(image);
  const clusterLoad = clusterLoadOf(image);
  const limits = new LimitCheck(image);
  const create = (topic: NewTopic, index: number): CreateTopicResult => {
    const topicId = context.topicIds[index] as TopicId;
    let planned: Plan | undefined;
    let configs: readonly ConfigRecord[] = [];
    const error = itemErrorOf(() => {
      if ((names.get(topic.name) ?? 0) > 1) {
        throw new OttlaError("DUPLICATE_RESOURCE", `topic ${topic.name} is listed more than once`, {
          field: "name",
        });
      }
      checkTopicName(topic.name);
      if (image.topicIds.has(topic.name)) {
        throw new OttlaError("TOPIC_ALREADY_EXISTS", `topic ${topic.name} exists already`, {
          field: "name",
        });
      }
      collisions.check(topic.name);
      for (const [key, value] of Object.entries(topic.configs)) {
        validateConfigValue("topic", key, value);
        requireStorable(image.metadataVersion, key);
      }
      configs = configRecords(image, topic, context);
      const seed = (context.seed + index) >>> 0;
      const admit = (size: Size): void => {
        limits.create(topic.name, size, configs, context.properties);
        if (!request.validateOnly && !isBrokersTopic(topic.name))
          context.charge?.(size.partitionsCount);
      };
      const plan = planPartitions(
        image,
        topic,
        { ...context, seed, totalCount, clusterLoad, admit },
        request.validateOnly,
      );
      totalCount += plan.partitionsCount;
      for (const replicas of plan.replicas) clusterLoad.count(replicas);
      collisions.add(topic.name);
      planned = plan;
    });
    if (planned === undefined) {
      return {
        name: topic.name,
        error,
        topicId: "",
        partitionsCount: NONE,
        replicationFactor: NONE,
      };
    }
    if (!request.validateOnly)
      records.push(...topicRecords(image, topic, topicId, { configs, ...planned }, context.wallMs));
    return {
      name: topic.name,
      error: null,
      topicId: request.validateOnly ? "" : topicId,
      partitionsCount: planned.partitionsCount,
      replicationFactor: planned.replicationFactor,
    };
  };
  // Topics of earlier parts are skipped, so that one that was deleted since is not recreated.
  const topics = [...previous.topics];
  for (const topic of request.topics.slice(topics.length)) {
    const isPart = records.length >= (context.limit ?? Number.POSITIVE_INFINITY);
    if (isPart) return { records, reply: { topics }, isPart };
    topics.push(create(topic, topics.length));
  }
  return { records, reply: { topics } };
}

/** Gives each new topic of a restore or a mirror its marks and its first leader epoch. */
export function withMarks(
  records: readonly MetadataRecord[],
  startOf: (topic: TopicRecord) => {
    readonly leaderEpoch: LeaderEpoch;
    readonly origin: TopicOrigin;
    readonly marks: readonly MetadataRecord[];
  },
): MetadataRecord[] {
  let leaderEpoch = 0;
  return records.flatMap((record): MetadataRecord[] => {
    if (record.type === "partition") return [{ ...record, leaderEpoch }];
    if (record.type !== "topic") return [record];
    const start = startOf(record);
    leaderEpoch = start.leaderEpoch;
    return [record.origin ? { ...record, origin: start.origin } : record, ...start.marks];
  });
}

const REPLICATION_FACTOR = "default.replication.factor";

/** Caps the factor at the registered brokers. Throws while a new cluster is still registering. */
function clampedReplicationFactor(
  image: MetadataImage,
  configured: number,
  { votersCount }: DecideContext,
): number {
  const registered = partitionHosts(image).length;
  const expected = Math.min(configured, votersCount);
  if (registered < expected) {
    throw new OttlaError(
      "BROKER_NOT_AVAILABLE",
      `the replication factor is ${configured}, but only ${registered} brokers are registered, fewer than the ${votersCount} of controller.quorum.voters`,
      { field: "replicationFactor" },
    );
  }
  return Math.min(configured, Math.max(1, placeableBrokers(image).length));
}

function checkConfiguredFactor(
  image: MetadataImage,
  configured: number,
  context: DecideContext,
): void {
  if (clampedReplicationFactor(image, configured, context) === configured) return;
  throw new OttlaError(
    "INVALID_REPLICATION_FACTOR",
    `${REPLICATION_FACTOR} is ${configured}; it must be from 1 to ${placeableBrokers(image).length}, the number of registered brokers`,
    { field: "replicationFactor" },
  );
}

interface Size {
  readonly partitionsCount: number;
  readonly replicationFactor: number;
}

interface Plan extends Size {
  readonly replicas: readonly (readonly number[])[];
}

/** `totalCount` is the number of partitions in the cluster before this topic. */
function planPartitions(
  image: MetadataImage,
  topic: NewTopic,
  context: DecideContext & {
    readonly totalCount: number;
    readonly clusterLoad: Load;
    /** The last check. It precedes placement, so that a refusal costs little. */
    readonly admit: (size: Size) => void;
  },
  validateOnly: boolean,
): Plan {
  const { assignment } = topic;
  if (assignment.length > 0) {
    const replicationFactor = assignment[0]?.length ?? 0;
    checkAgrees("partitionsCount", topic.partitionsCount, assignment.length);
    checkAgrees("replicationFactor", topic.replicationFactor, replicationFactor);
    checkPartitionsCount(assignment.length);
    checkTotal(context.totalCount + assignment.length);
    checkAssignment(image, assignment, replicationFactor);
    context.admit({ partitionsCount: assignment.length, replicationFactor });
    return { partitionsCount: assignment.length, replicationFactor, replicas: assignment };
  }
  const sources = { allBrokers: image.configs.get("broker:"), properties: context.properties };
  const partitionsCount =
    topic.partitionsCount === NONE
      ? configNumber("broker", "num.partitions", sources)
      : topic.partitionsCount;
  checkPartitionsCount(partitionsCount);
  // Checked before placement, which could take a minute for a request with far too many partitions.
  checkTotal(context.totalCount + partitionsCount);
  const byDefault = topic.replicationFactor === NONE;
  const wanted = byDefault
    ? configNumber("broker", REPLICATION_FACTOR, sources)
    : topic.replicationFactor;
  // Only the built-in default adapts to a small cluster; a configured factor is kept or refused.
  const clamps = byDefault
    ? resolveConfig("broker", REPLICATION_FACTOR, sources).source === "DEFAULT_CONFIG"
    : topic.clampReplicationFactor === true;
  if (byDefault && !clamps) checkConfiguredFactor(image, wanted, context);
  const replicationFactor = clamps ? clampedReplicationFactor(image, wanted, context) : wanted;
  checkPlaceable(image, replicationFactor);
  context.admit({ partitionsCount, replicationFactor });
  const replicas = placePartitions(image, {
    // Placing one partition checks as much as placing all.
    partitionsCount: validateOnly ? 1 : partitionsCount,
    replicationFactor,
    minIsr: minIsrOf(image, topic),
    clusterLoad: context.clusterLoad,
    seed: context.seed,
    isGone: context.isGone,
  });
  if (context.awaitsVoter) checkMachines(image, topic.name, replicationFactor);
  return { partitionsCount, replicationFactor, replicas };
}

function minIsrOf(image: MetadataImage, { name, configs }: NewTopic): number {
  return configNumber("topic", MIN_INSYNC_REPLICAS, {
    ...topicSources(image, name, new Map()),
    topic: new Map(Object.entries(configs)),
  });
}

/** Any client can cause an internal topic, even while a new cluster's last machine is starting. */
function checkMachines(image: MetadataImage, name: string, replicationFactor: number): void {
  if (!isBrokersTopic(name)) return;
  const { length } = new Topology(placeableBrokers(image).map(placeOf)).machines;
  if (length >= replicationFactor) return;
  throw new OttlaError(
    "BROKER_NOT_AVAILABLE",
    `the replication factor of ${name} is ${replicationFactor}, but only ${length} machines have brokers, and a voter has yet to register; start it, or try again`,
    { field: "replicationFactor" },
  );
}

function checkAgrees(field: string, asked: number, assigned: number): void {
  if (asked === NONE || asked === assigned) return;
  throw new OttlaError(
    "INVALID_REQUEST",
    `${field} is ${asked}, but the assignment says ${assigned}; leave it out (-1)`,
    { field },
  );
}

export function checkPartitionsCount(count: number): void {
  if (count >= 1 && count <= LIMITS.partitionsPerTopicCount) return;
  throw new OttlaError(
    "INVALID_PARTITIONS",
    `partitions is ${count}; it must be from 1 to ${LIMITS.partitionsPerTopicCount}`,
    { field: "partitions" },
  );
}

export function checkTotal(count: number): void {
  if (count <= LIMITS.partitionsPerClusterCount) return;
  throw new OttlaError(
    "LIMIT_EXCEEDED",
    `the cluster would have ${count} partitions; the limit is ${LIMITS.partitionsPerClusterCount}`,
    { field: "partitions" },
  );
}

function configRecords(
  image: MetadataImage,
  { name, configs }: NewTopic,
  { properties }: DecideContext,
): readonly ConfigRecord[] {
  const own = isStateTopic(name) ? { "cleanup.policy": "compact" } : {};
  const changes = Object.entries({ ...own, ...configs }).map(
    ([key, value]): ConfigRecord => ({ type: "config", resource: "topic", name, key, value }),
  );
  return checkTiering(image, { name, changes, confirms: false, properties });
}

function topicRecords(
  image: MetadataImage,
  topic: NewTopic,
  topicId: TopicId,
  plan: Plan & { readonly configs: readonly ConfigRecord[] },
  wallMs: number | undefined,
): readonly MetadataRecord[] {
  const { name } = topic;
  const minIsr = minIsrOf(image, topic);
  return [
    { type: "topic", topicId, name, origin: { kind: "created" } },
    ...plan.configs,
    ...plan.replicas.map((replicas, partition) => ({
      ...newPartition(image, { topicId, minIsr }, partition, replicas),
      ...creationTime(image, wallMs),
    })),
  ];
}
