/** Reads the source's groups: their positions, their settings and their members' topics. */

import {
  CONSUMER_PROTOCOL_TYPE,
  subscribedTopics,
} from "../../core/group/classic/consumer-protocol.ts";
import { decodeRanges } from "../../core/group/share/records.ts";
import { OttlaError, toOttlaError } from "../../core/model/errors.ts";
import { type BrokerId, NONE, type TopicId } from "../../core/model/ids.ts";
import { slices } from "../../server/backup/restore/core/plan.ts";
import { nameOf, sourceError } from "../source/core/responses.ts";
import type { MirrorSource } from "../source/source.ts";
import type { SourcePosition } from "./core/positions.ts";

export interface SourceGroup {
  readonly groupId: string;
  readonly coordinator: BrokerId;
  /** classic, consumer, share or streams. */
  readonly type: string;
  readonly hasMembers: boolean;
  /** Only in the wanted topics. */
  positions: readonly SourcePosition[];
  error?: OttlaError | undefined;
}

export interface GroupQuery {
  readonly brokers: readonly BrokerId[];
  readonly matches: (groupId: string) => boolean;
  /** The wanted topics' names, by their ids in the source. */
  readonly topics: ReadonlyMap<TopicId, string>;
  readonly requireStable: boolean;
}

export type GroupSettings = Readonly<Record<string, string>>;

const GROUPS_PER_REQUEST = 200;
/** Kafka 2.8 takes one group in each OffsetFetch. */
const BATCHED_FETCH_VERSION = 8;
const SINGLE_FETCHES_IN_FLIGHT = 20;
const GROUP_RESOURCE = 32;
const DYNAMIC_GROUP_CONFIG = 8;
const DESCRIBE_OPERATION = 8;

/** A broker that fails does not hold up the groups of the others. */
export async function readGroups(
  source: MirrorSource,
  query: GroupQuery,
): Promise<{ groups: SourceGroup[]; errors: OttlaError[] }> {
  const errors: OttlaError[] = [];
  const names = new Set(query.topics.values());
  const read = async (coordinator: BrokerId): Promise<SourceGroup[]> => {
    const listed = await source.ask(coordinator, "ListGroups", () => ({
      statesFilter: [],
      typesFilter: [],
    }));
    const error = errorOf(`the groups of broker ${coordinator}`, [listed]);
    if (error !== undefined) errors.push(error);
    const groups = listed.groups
      .filter(({ groupId }) => query.matches(groupId))
      .map(
        ({ groupId, groupState, groupType }): SourceGroup => ({
          groupId,
          coordinator,
          type: groupType.toLowerCase() || "classic",
          hasMembers: !/^(empty|dead)$/i.test(groupState),
          positions: [],
        }),
      );
    for (const some of slices(groups, GROUPS_PER_REQUEST)) {
      await fetchOffsets(
        source,
        some.filter(({ type }) => type !== "share"),
        query,
      );
      const queues = some.filter(({ type }) => type === "share");
      await fetchStarts(source, queues, names);
      await skipFinishedJobs(source, queues, names);
    }
    return groups;
  };
  const results = await Promise.allSettled(query.brokers.map(read));
  for (const result of results)
    if (result.status === "rejected") errors.push(toOttlaError(result.reason));
  return {
    groups: results.flatMap((result) => (result.status === "fulfilled" ? result.value : [])),
    errors,
  };
}

async function fetchOffsets(
  source: MirrorSource,
  groups: readonly SourceGroup[],
  query: GroupQuery,
): Promise<void> {
  const [first, ...others] = groups;
  if (first === undefined) return;
  let isBatched = true;
  const response = await source.ask(first.coordinator, "OffsetFetch", (version) => {
    isBatched = version >= BATCHED_FETCH_VERSION;
    const all = groups.map(({ groupId }) => ({ groupId, topics: null }));
    return {
      groupId: first.groupId,
      topics: null,
      groups: all,
      requireStable: query.requireStable,
    };
  });
  const wanted = new Set(query.topics.values());
  for (const group of isBatched ? groups : [first]) {
    const answer = isBatched ? answerFor(group, response.groups) : response;
    const partitions = answer.topics.flatMap((one) => {
      const topic = ("topicId" in one && query.topics.get(one.topicId as TopicId)) || one.name;
      return wanted.has(topic) ? one.partitions.map((partition) => ({ topic, ...partition })) : [];
    });
    group.error = errorOf(`the offsets of group ${group.groupId}`, [answer, ...partitions]);
    group.positions = partitions
      .filter(({ committedOffset }) => committedOffset >= 0)
      .map((one) => ({
        topic: one.topic,
        partition: one.partitionIndex,
        offset: Number(one.committedOffset),
        leaderEpoch: Math.max(NONE, one.committedLeaderEpoch),
        metadata: one.metadata ?? "",
        ranges: [],
      }));
  }
  for (const some of slices(isBatched ? [] : others, SINGLE_FETCHES_IN_FLIGHT)) {
    await Promise.all(some.map((group) => fetchOffsets(source, [group], query)));
  }
}

async function fetchStarts(
  source: MirrorSource,
  groups: readonly SourceGroup[],
  wanted: ReadonlySet<string>,
): Promise<void> {
  if (groups[0] === undefined) return;
  try {
    const response = await source.ask(groups[0].coordinator, "DescribeShareGroupOffsets", () => ({
      groups: groups.map(({ groupId }) => ({ groupId, topics: null })),
      includeRanges: true,
    }));
    for (const group of groups) {
      const answer = answerFor(group, response.groups);
      const partitions = answer.topics.flatMap(({ partitions, topicName: topic }) =>
        wanted.has(topic) ? partitions.map((partition) => ({ topic, ...partition })) : [],
      );
      group.error = errorOf(`the offsets of group ${group.groupId}`, [answer, ...partitions]);
      group.positions = partitions.map(
        ({ lag, partitionIndex: partition, ranges, startOffset: offset, topic }) => ({
          topic,
          partition,
          offset,
          leaderEpoch: NONE,
          metadata: "",
          ranges: ranges ? decodeRanges(ranges) : [],
          lag: ranges ? undefined : lag,
        }),
      );
    }
  } catch (thrown) {
    // Kafka 4.0 has share groups, but not this request.
    for (const group of groups) group.error = toOttlaError(thrown);
  }
}

/**
 * Kafka stores a start offset with the next acknowledgement, so a drained queue would repeat its last
 * jobs. A lag of 0 shows that all jobs are finished, up to an end that was listed before that lag.
 * ReadShareGroupState has the state of every job, but it can write to the source.
 */
async function skipFinishedJobs(
  source: MirrorSource,
  groups: readonly SourceGroup[],
  wanted: ReadonlySet<string>,
): Promise<void> {
  const drainedOf = ({ hasMembers, positions }: SourceGroup): SourcePosition[] =>
    hasMembers ? [] : positions.filter(({ lag, offset }) => lag === 0 && offset !== NONE);
  const drained = groups.filter((group) => drainedOf(group).length > 0);
  if (drained.length === 0) return;
  const partitions = new Map(drained.flatMap(drainedOf).map((one) => [nameOf(one), one]));
  const listed = await source.listOffsets([...partitions.values()], "stable");
  const ends = new Map([...partitions.keys()].map((name, at) => [name, listed[at]]));
  await fetchStarts(source, drained, wanted);
  for (const group of drained) {
    const stillDrained = new Set(drainedOf(group));
    group.positions = group.positions.map((position) => {
      const end = ends.get(nameOf(position));
      if (end === undefined || !stillDrained.has(position)) return position;
      if ("offset" in end) return { ...position, offset: Math.max(position.offset, end.offset) };
      group.error ??= new OttlaError(end.error.code, end.error.message);
      return position;
    });
  }
}

/** Without Describe on the cluster, ListGroups leaves out the groups that the login may not describe. */
export async function seesAllGroups(source: MirrorSource): Promise<boolean> {
  const described = await source
    .ask("any", "DescribeCluster", () => ({
      includeClusterAuthorizedOperations: true,
      includeFencedBrokers: false,
    }))
    .catch(unlessUnsupported);
  return (
    described === undefined ||
    (described.clusterAuthorizedOperations & (1 << DESCRIBE_OPERATION)) !== 0
  );
}

/** Settings can precede their group. Empty before Kafka 4.1, or without DescribeConfigs on the cluster. */
export async function configuredGroups(source: MirrorSource): Promise<string[]> {
  const listed = await source
    .ask("any", "ListConfigResources", () => ({ resourceTypes: [GROUP_RESOURCE] }))
    .catch(unlessUnsupported);
  return (listed?.configResources ?? [])
    .filter(({ resourceType }) => resourceType === GROUP_RESOURCE)
    .map(({ resourceName }) => resourceName);
}

export async function readSettings(
  source: MirrorSource,
  groupIds: readonly string[],
): Promise<Map<string, GroupSettings | OttlaError>> {
  const settings = new Map<string, GroupSettings | OttlaError>();
  for (const some of slices(groupIds, GROUPS_PER_REQUEST)) {
    const { results } = await source.ask("any", "DescribeConfigs", () => ({
      resources: some.map((resourceName) => ({
        resourceType: GROUP_RESOURCE,
        resourceName,
        configurationKeys: null,
      })),
    }));
    for (const result of results) {
      const own = result.configs.filter(
        ({ configSource }) => configSource === DYNAMIC_GROUP_CONFIG,
      );
      const error = errorOf(`the settings of group ${result.resourceName}`, [result]);
      // Groups have no settings before Kafka 4.0.
      if (error?.code === "INVALID_REQUEST") continue;
      settings.set(
        result.resourceName,
        error ?? Object.fromEntries(own.map(({ name, value }) => [name, value ?? ""])),
      );
    }
  }
  return settings;
}

/** The topics that each group's members read. Where the source does not say, those with positions. */
export async function consumedTopics(
  source: MirrorSource,
  groups: readonly SourceGroup[],
): Promise<Map<string, readonly string[]>> {
  const topics = new Map(
    groups.map(({ groupId, positions }) => [groupId, positions.map(({ topic }) => topic)]),
  );
  const alike = Map.groupBy(groups, ({ coordinator, type }) => `${coordinator} ${type}`);
  for (const some of [...alike.values()].flatMap((all) => slices(all, GROUPS_PER_REQUEST))) {
    const { coordinator, type } = some[0] as SourceGroup;
    const groupIds = some.map(({ groupId }) => groupId);
    const request = () => ({ groupIds, groups: groupIds, includeAuthorizedOperations: false });
    if (type === "classic") {
      for (const { groupId, members, protocolType } of (
        await source.ask(coordinator, "DescribeGroups", request)
      ).groups) {
        if (protocolType !== CONSUMER_PROTOCOL_TYPE) continue;
        topics.set(
          groupId,
          members.flatMap(
            ({ memberMetadata }) => subscribedTopics(memberMetadata) ?? topics.get(groupId) ?? [],
          ),
        );
      }
    } else if (type === "consumer" || type === "share") {
      const api = type === "share" ? "ShareGroupDescribe" : "ConsumerGroupDescribe";
      for (const { errorCode, groupId, members } of (await source.ask(coordinator, api, request))
        .groups) {
        if (errorCode !== 0) continue;
        topics.set(
          groupId,
          members.flatMap(({ assignment, subscribedTopicNames }) => [
            ...subscribedTopicNames,
            ...assignment.topicPartitions.map(({ topicName }) => topicName),
          ]),
        );
      }
    }
  }
  return topics;
}

function answerFor<Answer extends { readonly groupId: string }>(
  { groupId }: SourceGroup,
  answers: readonly Answer[],
): Answer {
  const answer = answers.find((one) => one.groupId === groupId);
  if (answer !== undefined) return answer;
  throw new OttlaError("COORDINATOR_NOT_AVAILABLE", `the source's response lacks group ${groupId}`);
}

function errorOf(
  subject: string,
  parts: readonly { readonly errorCode: number }[],
): OttlaError | undefined {
  const failed = parts.find(({ errorCode }) => errorCode !== 0);
  if (failed === undefined) return undefined;
  const { code, message } = sourceError(failed.errorCode, `read ${subject}`);
  return new OttlaError(code, message);
}

function unlessUnsupported(thrown: unknown): undefined {
  if (toOttlaError(thrown).code !== "UNSUPPORTED_VERSION") throw thrown;
}
