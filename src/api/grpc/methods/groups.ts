/** Administration of consumer groups: the unary methods of the Groups service. */

import type { DescribedGroup, GroupError } from "../../../core/group/calls.ts";
import { GROUP_STATES, GROUP_TYPES } from "../../../core/group/calls.ts";
import { MIRRORED_GROUPS_COUNT } from "../../../core/group/mirrored.ts";
import { decodeRanges } from "../../../core/group/share/records.ts";
import { LIMITS } from "../../../core/model/limits.ts";
import type { In, Out } from "../../../gen/ottla.codecs.js";
import type { CallerApi } from "../../../server/access/caller-api.ts";
import type { LeaderHint } from "../../../server/operations/leader-hint.ts";
import { checkCount } from "../calls/checks.ts";
import { type AdminCall, methodsOf } from "../calls/method.ts";
import { errorMessage, invalid, throwIf } from "../calls/status.ts";
import { consumerGroupMessage, shareGroupMessage } from "../messages/consumer-group-messages.ts";
import {
  commitFrom,
  describedMessage,
  fetchFrom,
  fetchMessage,
  partitionsMessage,
} from "../messages/group-messages.ts";
import { hintMessage } from "../messages/image-messages.ts";

export const GROUP_METHODS = methodsOf("Groups", {
  FindCoordinator: findCoordinator,
  ListGroups: listGroups,
  DescribeGroups: describeGroups,
  DeleteGroups: deleteGroups,
  DeleteOffsets: deleteOffsets,
  OffsetCommit: offsetCommit,
  OffsetFetch: offsetFetch,
  DescribeShareOffsets: describeShareOffsets,
  AlterShareOffsets: alterShareOffsets,
  DeleteShareOffsets: deleteShareOffsets,
  MirrorGroups: mirrorGroups,
});

async function findCoordinator(
  request: In.FindCoordinatorRequest,
  { broker }: AdminCall,
): Promise<Out.FindCoordinatorResponse> {
  const groupIds = checkGroups(request.groupIds);
  const found = await Promise.all(groupIds.map((groupId) => broker.findCoordinator(groupId)));
  return {
    coordinators: found.map(({ error, coordinator }, index) => ({
      groupId: groupIds[index],
      error: errorMessage(error),
      coordinator: hintMessage(coordinator, broker),
    })),
  };
}

async function listGroups(
  request: In.ListGroupsRequest,
  { broker }: AdminCall,
): Promise<Out.ListGroupsResponse> {
  const states = request.states.map((state) => {
    const known = GROUP_STATES.find((each) => each.toLowerCase() === state.toLowerCase());
    if (known === undefined)
      throw invalid("states", state, `expected one of ${GROUP_STATES.join(", ")}`);
    return known;
  });
  const { search } = request;
  const listed = broker.listGroups({ states, ...(search && searchFrom(search)) });
  return {
    error: errorMessage(listed.error),
    lacksCoordinator: listed.lacksCoordinator,
    omitted: search ? (listed.omittedCount ?? 0) : undefined,
    hasHiddenGroups: listed.hasHiddenGroups,
    groups: listed.groups.map((group) => ({ members: group.membersCount, ...group })),
  };
}

function searchFrom({ limit, streams, text, topic, type }: In.GroupSearch) {
  const types = GROUP_TYPES.filter((each) => each === (type ?? each));
  if (types.length === 0)
    throw invalid("search.type", type, `expected one of ${GROUP_TYPES.join(", ")}`);
  // The text is compared with every group's id.
  if (text !== undefined && text.length > LIMITS.groupIdCharacters)
    throw invalid("search.text", text, `expected at most ${LIMITS.groupIdCharacters} characters`);
  return { types, text, topic, streams, limit };
}

async function describeGroups(
  request: In.DescribeGroupsRequest,
  { broker }: AdminCall,
): Promise<Out.DescribeGroupsResponse> {
  const asked = checkGroups(request.groupIds);
  // A repeated group is described only once, because a description may have megabytes.
  const described = await broker.describeGroups([...new Set(asked)]);
  const others = await describeOtherTypes(broker, described);
  const groups = await Promise.all(
    described.map(async (group) => {
      const other = others.get(group.groupId);
      if (other !== undefined) return other;
      const coordinator = await hintFor(broker, group.groupId, group.error);
      return describedMessage(group, hintMessage(coordinator, broker));
    }),
  );
  const byId = new Map(groups.map((group) => [group.groupId, group]));
  return { groups: asked.flatMap((groupId) => byId.get(groupId) ?? []) };
}

/** Describes the consumer and share groups among those that were not found as classic groups. */
async function describeOtherTypes(
  broker: CallerApi,
  classic: readonly DescribedGroup[],
): Promise<ReadonlyMap<string, Out.DescribedGroup>> {
  const ids = classic
    .filter(({ error }) => error?.code === "GROUP_ID_NOT_FOUND")
    .map(({ groupId }) => groupId);
  if (ids.length === 0) return new Map();
  const [consumer, share] = await Promise.all([
    broker.consumerGroupDescribe(ids),
    broker.shareGroupDescribe(ids),
  ]);
  const exists = ({ error }: { readonly error: GroupError | undefined }): boolean =>
    error?.code !== "GROUP_ID_NOT_FOUND" && error?.code !== "UNSUPPORTED_VERSION";
  return new Map([
    ...share.filter(exists).map((group) => [group.groupId, shareGroupMessage(group)] as const),
    ...consumer
      .filter(exists)
      .map((group) => [group.groupId, consumerGroupMessage(group)] as const),
  ]);
}

async function deleteGroups(
  request: In.DeleteGroupsRequest,
  { broker }: AdminCall,
): Promise<Out.DeleteGroupsResponse> {
  const deleted = await broker.deleteGroups(checkGroups(request.groupIds));
  return {
    groups: deleted.map(({ groupId, error }) => ({ groupId, error: errorMessage(error) })),
  };
}

async function deleteOffsets(
  request: In.DeleteOffsetsRequest,
  { broker }: AdminCall,
): Promise<Out.DeleteOffsetsResponse> {
  const result = await broker.deleteOffsets(request);
  return { error: errorMessage(result.error), ...partitionsMessage(result) };
}

async function offsetCommit(
  request: In.OffsetCommitRequest,
  { broker }: AdminCall,
): Promise<Out.OffsetCommitResponse> {
  const result = await broker.offsetCommit(commitFrom(request));
  throwIf(result.error);
  return partitionsMessage(result);
}

async function offsetFetch(
  request: In.OffsetFetchRequest,
  { broker }: AdminCall,
): Promise<Out.OffsetFetchResponse> {
  const result = await broker.offsetFetch({
    ...fetchFrom(request),
    withProgress: request.partitions.length === 0,
  });
  throwIf(result.error);
  return fetchMessage(result);
}

async function describeShareOffsets(
  request: In.DescribeShareOffsetsRequest,
  { broker }: AdminCall,
): Promise<Out.DescribeShareOffsetsResponse> {
  const partitions = request.partitions.length === 0 ? null : request.partitions;
  const result = await broker.describeShareGroupOffsets({ ...request, partitions });
  throwIf(result.error);
  return {
    problems: result.problems,
    workers: result.workersCount,
    deadLetterTopic: result.deadLetterTopic,
    hasHiddenTopics: result.hasHiddenTopics,
    diagnosed: result.problems !== undefined,
    partitions: result.partitions.map((one) => ({ ...one, error: errorMessage(one.error) })),
  };
}

async function alterShareOffsets(
  request: In.AlterShareOffsetsRequest,
  { broker }: AdminCall,
): Promise<Out.OffsetCommitResponse> {
  const result = await broker.alterShareGroupOffsets(request);
  throwIf(result.error);
  return partitionsMessage(result);
}

async function mirrorGroups(
  request: In.MirrorGroupsRequest,
  { broker, timeoutMs }: AdminCall,
): Promise<Out.MirrorGroupsResponse> {
  const groups = checkCount("groups", request.groups, MIRRORED_GROUPS_COUNT).map((group) => ({
    groupId: group.groupId,
    isShare: group.isShare,
    readAtMs: group.readAtMs,
    settings: group.hasSettings ? group.settings : null,
    positions: checkCount("positions", group.positions, LIMITS.offsetsPerRequestCount).map(
      (one) => ({ ...one, ranges: decodeRanges(one.ranges) }),
    ),
  }));
  const results = await broker.mirrorGroups(groups, timeoutMs);
  return { groups: results.map((one) => ({ ...one, error: errorMessage(one.error) })) };
}

async function deleteShareOffsets(
  request: In.DeleteShareOffsetsRequest,
  { broker }: AdminCall,
): Promise<Out.DeleteShareOffsetsResponse> {
  const topics = checkCount("topics", request.topics, LIMITS.topicsPerRequestCount);
  const result = await broker.deleteShareGroupOffsets({ groupId: request.groupId, topics });
  throwIf(result.error);
  return {
    topics: result.topics.map(({ topic, error }) => ({ name: topic, error: errorMessage(error) })),
  };
}

async function hintFor(
  broker: CallerApi,
  groupId: string,
  error: GroupError | undefined,
): Promise<LeaderHint | undefined> {
  if (error?.code !== "NOT_COORDINATOR") return undefined;
  const { coordinator } = await broker.findCoordinator(groupId);
  return coordinator;
}

function checkGroups(groupIds: readonly string[]): readonly string[] {
  return checkCount("group_ids", groupIds, LIMITS.topicsPerRequestCount);
}
