/** Administration of consumer groups: the unary methods of the Groups service. */

import { EMPTY_BYTES } from "../../../core/base/bytes.ts";
import type { AnyGroupState, DescribedGroup, GroupError } from "../../../core/group/calls.ts";
import { MIRRORED_GROUPS_COUNT } from "../../../core/group/mirrored.ts";
import { decodeRanges } from "../../../core/group/share/records.ts";
import { LIMITS } from "../../../core/model/limits.ts";
import { ottla } from "../../../gen/ottla.js";
import type { CallerApi } from "../../../server/access/caller-api.ts";
import type { LeaderHint } from "../../../server/operations/leader-hint.ts";
import { checkCount } from "../calls/checks.ts";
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
import { type AdminCall, method } from "./admin.ts";

const v1 = ottla.v1;

/** Keyed by the method names of `ottla.v1.Groups`. */
export const GROUP_METHODS = {
  FindCoordinator: method(v1.FindCoordinatorRequest, v1.FindCoordinatorResponse, findCoordinator),
  ListGroups: method(v1.ListGroupsRequest, v1.ListGroupsResponse, listGroups),
  DescribeGroups: method(v1.DescribeGroupsRequest, v1.DescribeGroupsResponse, describeGroups),
  DeleteGroups: method(v1.DeleteGroupsRequest, v1.DeleteGroupsResponse, deleteGroups),
  DeleteOffsets: method(v1.DeleteOffsetsRequest, v1.DeleteOffsetsResponse, deleteOffsets),
  OffsetCommit: method(v1.OffsetCommitRequest, v1.OffsetCommitResponse, offsetCommit),
  OffsetFetch: method(v1.OffsetFetchRequest, v1.OffsetFetchResponse, offsetFetch),
  DescribeShareOffsets: method(
    v1.DescribeShareOffsetsRequest,
    v1.DescribeShareOffsetsResponse,
    describeShareOffsets,
  ),
  AlterShareOffsets: method(
    v1.AlterShareOffsetsRequest,
    v1.OffsetCommitResponse,
    alterShareOffsets,
  ),
  DeleteShareOffsets: method(
    v1.DeleteShareOffsetsRequest,
    v1.DeleteShareOffsetsResponse,
    deleteShareOffsets,
  ),
  MirrorGroups: method(v1.MirrorGroupsRequest, v1.MirrorGroupsResponse, mirrorGroups),
} as const;

const STATES: readonly AnyGroupState[] = [
  "Empty",
  "PreparingRebalance",
  "CompletingRebalance",
  "Assigning",
  "Reconciling",
  "Stable",
  "Dead",
];

async function findCoordinator(
  request: ottla.v1.FindCoordinatorRequest.$Properties,
  { broker }: AdminCall,
): Promise<ottla.v1.FindCoordinatorResponse.$Properties> {
  const groupIds = checkGroups(request.groupIds);
  const found = await Promise.all(groupIds.map((groupId) => broker.findCoordinator(groupId)));
  return {
    coordinators: found.map(({ error, coordinator }, index) => ({
      groupId: groupIds[index] ?? "",
      error: errorMessage(error),
      coordinator: hintMessage(coordinator, broker),
    })),
  };
}

async function listGroups(
  request: ottla.v1.ListGroupsRequest.$Properties,
  { broker }: AdminCall,
): Promise<ottla.v1.ListGroupsResponse.$Properties> {
  const states = (request.states ?? []).map((state) => {
    const known = STATES.find((each) => each.toLowerCase() === state.toLowerCase());
    if (known === undefined) throw invalid("states", state, `expected one of ${STATES.join(", ")}`);
    return known;
  });
  const { error, groups } = broker.listGroups({ states });
  return {
    error: errorMessage(error),
    groups: groups.map(({ groupId, type, protocolType, state, membersCount }) => ({
      groupId,
      type,
      protocolType,
      state,
      members: membersCount,
    })),
  };
}

async function describeGroups(
  request: ottla.v1.DescribeGroupsRequest.$Properties,
  { broker }: AdminCall,
): Promise<ottla.v1.DescribeGroupsResponse.$Properties> {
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
): Promise<ReadonlyMap<string, ottla.v1.DescribedGroup.$Properties>> {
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
  request: ottla.v1.DeleteGroupsRequest.$Properties,
  { broker }: AdminCall,
): Promise<ottla.v1.DeleteGroupsResponse.$Properties> {
  const deleted = await broker.deleteGroups(checkGroups(request.groupIds));
  return {
    groups: deleted.map(({ groupId, error }) => ({ groupId, error: errorMessage(error) })),
  };
}

async function deleteOffsets(
  request: ottla.v1.DeleteOffsetsRequest.$Properties,
  { broker }: AdminCall,
): Promise<ottla.v1.DeleteOffsetsResponse.$Properties> {
  const result = await broker.deleteOffsets({
    groupId: request.groupId ?? "",
    partitions: (request.partitions ?? []).map(({ topic, partition }) => ({
      topic: topic ?? "",
      partition: partition ?? 0,
    })),
  });
  return { error: errorMessage(result.error), ...partitionsMessage(result) };
}

async function offsetCommit(
  request: ottla.v1.OffsetCommitRequest.$Properties,
  { broker }: AdminCall,
): Promise<ottla.v1.OffsetCommitResponse.$Properties> {
  const result = await broker.offsetCommit(commitFrom(request));
  throwIf(result.error);
  return partitionsMessage(result);
}

async function offsetFetch(
  request: ottla.v1.OffsetFetchRequest.$Properties,
  { broker }: AdminCall,
): Promise<ottla.v1.OffsetFetchResponse.$Properties> {
  const result = await broker.offsetFetch(fetchFrom(request));
  throwIf(result.error);
  return fetchMessage(result);
}

async function describeShareOffsets(
  request: ottla.v1.DescribeShareOffsetsRequest.$Properties,
  { broker }: AdminCall,
): Promise<ottla.v1.DescribeShareOffsetsResponse.$Properties> {
  const { groupId, partitions } = fetchFrom(request);
  const diagnose = request.diagnose === true;
  const result = await broker.describeShareGroupOffsets({ groupId, partitions, diagnose });
  throwIf(result.error);
  return {
    problems: [...(result.problems ?? [])],
    workers: result.workersCount ?? 0,
    diagnosed: result.problems !== undefined,
    partitions: result.partitions.map((one) => ({
      ...one,
      givenUp: [...(one.givenUp ?? [])],
      error: errorMessage(one.error),
    })),
  };
}

async function alterShareOffsets(
  request: ottla.v1.AlterShareOffsetsRequest.$Properties,
  { broker }: AdminCall,
): Promise<ottla.v1.OffsetCommitResponse.$Properties> {
  const result = await broker.alterShareGroupOffsets({
    groupId: request.groupId ?? "",
    partitions: (request.partitions ?? []).map(({ topic, partition, startOffset }) => ({
      topic: topic ?? "",
      partition: partition ?? 0,
      startOffset: startOffset ?? 0,
    })),
  });
  throwIf(result.error);
  return partitionsMessage(result);
}

async function mirrorGroups(
  request: ottla.v1.MirrorGroupsRequest.$Properties,
  { broker, timeoutMs }: AdminCall,
): Promise<ottla.v1.MirrorGroupsResponse.$Properties> {
  const groups = checkCount("groups", request.groups, MIRRORED_GROUPS_COUNT).map((group) => ({
    groupId: group.groupId ?? "",
    isShare: group.isShare === true,
    readAtMs: group.readAtMs ?? 0,
    settings: group.hasSettings ? (group.settings ?? {}) : null,
    positions: checkCount("positions", group.positions, LIMITS.offsetsPerRequestCount).map(
      (one) => ({
        topicId: one.topicId ?? "",
        partition: one.partition ?? 0,
        offset: one.offset ?? 0,
        leaderEpoch: one.leaderEpoch ?? 0,
        metadata: one.metadata ?? "",
        ranges: decodeRanges(one.ranges ?? EMPTY_BYTES),
        isCapped: one.isCapped === true,
      }),
    ),
  }));
  const results = await broker.mirrorGroups(groups, timeoutMs);
  return {
    groups: results.map((one) => ({
      ...one,
      error: errorMessage(one.error),
      warnings: [...one.warnings],
    })),
  };
}

async function deleteShareOffsets(
  request: ottla.v1.DeleteShareOffsetsRequest.$Properties,
  { broker }: AdminCall,
): Promise<ottla.v1.DeleteShareOffsetsResponse.$Properties> {
  const topics = checkCount("topics", request.topics, LIMITS.topicsPerRequestCount);
  const result = await broker.deleteShareGroupOffsets({ groupId: request.groupId ?? "", topics });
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

function checkGroups(groupIds: readonly string[] | null | undefined): readonly string[] {
  return checkCount("group_ids", groupIds, LIMITS.topicsPerRequestCount);
}
