/** The rules for consumer groups and their offsets. */
import { type PartitionsResult, REFUSED } from "../../../../core/group/calls.ts";
import type { ItemError } from "../../../../core/metadata/commands.ts";
import { NONE } from "../../../../core/model/ids.ts";
import { audited, errorsOf, partitionName, perItem, type Rules, screen } from "./rule.ts";
import { withVisiblePartitions } from "./visible-partitions.ts";

interface Named {
  readonly topic: string;
  readonly partition: number;
}

function refusedPartition({ topic, partition }: Named, error: ItemError) {
  return { topic, partition, error };
}

/** Merges refusals into the coordinator's result, which has no partitions if it failed as a whole. */
function merged<Result extends PartitionsResult>(
  result: Result,
  merge: (partitions: Result["partitions"]) => Result["partitions"],
): Result {
  return result.error === undefined ? { ...result, partitions: merge(result.partitions) } : result;
}

export const GROUP_RULES = {
  async findCoordinator({ broker, rights }, groupId) {
    const error = rights.refusal("FindCoordinator", "describe", "group", groupId);
    return error ? { error, coordinator: undefined } : await broker.findCoordinator(groupId);
  },

  /** A join or sync may wait for minutes, so the right is checked again before the answer. */
  async joinGroup({ broker, rights }, request) {
    const refused = () => {
      const error = rights.refusal("JoinGroup", "read", "group", request.groupId);
      return error && REFUSED.join(error);
    };
    return refused() ?? (await broker.joinGroup(request).then((result) => refused() ?? result));
  },

  async syncGroup({ broker, rights }, request) {
    const refused = () => {
      const error = rights.refusal("SyncGroup", "read", "group", request.groupId);
      return error && REFUSED.sync(error);
    };
    return refused() ?? (await broker.syncGroup(request).then((result) => refused() ?? result));
  },

  async heartbeat({ broker, rights }, request) {
    const error = rights.refusal("Heartbeat", "read", "group", request.groupId);
    return error ? REFUSED.heartbeat(error) : await broker.heartbeat(request);
  },

  async leaveGroup({ broker, rights }, request) {
    const error = rights.refusal("LeaveGroup", "read", "group", request.groupId);
    return error ? REFUSED.leave(error) : await broker.leaveGroup(request);
  },

  async offsetCommit({ broker, rights }, request) {
    const { groupId, transaction } = request;
    const name = transaction ? "TxnOffsetCommit" : "OffsetCommit";
    const error =
      (transaction &&
        rights.refusal(name, "write", "transactional-id", transaction.transactionalId)) ??
      rights.refusal(name, "read", "group", groupId);
    if (error) return REFUSED.commit(error);
    const { allowed, merge } = screen(request.offsets, ({ topic }) =>
      rights.refusal(name, "read", "topic", topic),
    );
    if (allowed.length === 0 && request.offsets.length > 0) {
      return { error: undefined, partitions: merge([], refusedPartition) };
    }
    const result = await broker.offsetCommit({ ...request, offsets: allowed });
    return merged(result, (partitions) => merge(partitions, refusedPartition));
  },

  async offsetFetch({ broker, rights }, request) {
    const error = rights.refusal("OffsetFetch", "describe", "group", request.groupId);
    if (error) return { error, partitions: [] };
    if (request.partitions === null) {
      const all = withVisiblePartitions(rights, await broker.offsetFetch(request));
      const topics = all.topics?.filter((topic) => rights.allows("describe", "topic", topic));
      return topics?.length === all.topics?.length
        ? all
        : { ...all, topics, hasHiddenTopics: true };
    }
    const { allowed, merge } = screen(request.partitions, ({ topic }) =>
      rights.refusal("OffsetFetch", "describe", "topic", topic),
    );
    const nothing = { offset: NONE, leaderEpoch: NONE, metadata: "", commitTimestampMs: NONE };
    return merged(await broker.offsetFetch({ ...request, partitions: allowed }), (partitions) =>
      merge(partitions, (one, refusal) => ({ ...refusedPartition(one, refusal), ...nothing })),
    );
  },

  listGroups({ broker, rights }, request) {
    const listsAll = rights.allows("describe", "cluster");
    const describes = (groupId: string): boolean => rights.allows("describe", "group", groupId);
    const sight = {
      lists: (groupId: string) => listsAll || describes(groupId),
      describes,
      seesTopic: (topic: string) => rights.allows("describe", "topic", topic),
    };
    return broker.listGroups({ ...request, sight });
  },

  describeGroups: ({ broker, rights }, groupIds) =>
    perItem(
      groupIds,
      (groupId) => rights.refusal("DescribeGroups", "describe", "group", groupId),
      (allowed) => broker.describeGroups(allowed),
      (groupId, error) => REFUSED.describe(error, groupId),
    ),

  deleteGroups: (call, groupIds) =>
    perItem(
      groupIds,
      (groupId) => call.rights.refusal("DeleteGroups", "delete", "group", groupId),
      (allowed) => {
        const resources = allowed.map((groupId) => `group ${groupId}`);
        const deleted = call.broker.deleteGroups(allowed);
        return audited(call, { request: "DeleteGroups", resources, errors: errorsOf }, deleted);
      },
      (groupId, error) => ({ groupId, error }),
    ),

  async deleteOffsets(call, { groupId, partitions: asked }) {
    const { broker, rights } = call;
    const request = "OffsetDelete";
    const error = rights.refusal(request, "delete", "group", groupId);
    if (error) return REFUSED["delete-offsets"](error);
    const { allowed, merge } = screen(asked, ({ topic }) =>
      rights.refusal(request, "read", "topic", topic),
    );
    const resources = allowed.map((one) => `group ${groupId} ${partitionName(one)}`);
    const errors = (result: PartitionsResult) =>
      allowed.map((_, index) => result.error ?? result.partitions[index]?.error);
    const deleted = broker.deleteOffsets({ groupId, partitions: allowed });
    const result = await audited(call, { request, resources, errors }, deleted);
    return merged(result, (partitions) => merge(partitions, refusedPartition));
  },

  /** The last hint goes out when the right is revoked. The member rejoins, and learns of it. */
  watchGroup({ broker, rights }, groupId, listener, memberId) {
    const mayRead = (): boolean => rights.allows("read", "group", groupId);
    let wasAllowed = mayRead();
    const notify = (): void => (mayRead() ? listener() : undefined);
    const unwatch = broker.watchGroup(groupId, notify, wasAllowed ? memberId : undefined);
    const unsubscribe = rights.onChanged(() => {
      const isRevoked = wasAllowed && !mayRead();
      wasAllowed = mayRead();
      if (isRevoked) listener();
    });
    return (hasClientClosed) => {
      unwatch(hasClientClosed);
      unsubscribe();
    };
  },
} satisfies Partial<Rules>;
