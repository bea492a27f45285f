/** Connects the copier of groups to the target's gRPC API. */

import {
  alterGroupOffsets,
  fetchGroupOffsets,
  listGroupOffsets,
} from "../../client/admin/group-admin.ts";
import { listGroups } from "../../client/admin/group-listing.ts";
import { alterShareGroupOffsets, listShareGroupOffsets } from "../../client/admin/share-offsets.ts";
import type { ClusterClient } from "../../client/cluster/cluster-client.ts";
import { errorFrom } from "../../client/errors.ts";
import { encodeRanges } from "../../core/group/share/records.ts";
import { NONE } from "../../core/model/ids.ts";
import type { Companion, MirrorContext } from "../../mirror/context.ts";
import type { OwnGroup } from "../../mirror/cuts/later-positions.ts";
import type { GroupOffset } from "../../mirror/groups/core/positions.ts";
import {
  GroupChecks,
  type GroupChoices,
  type StoredGroups,
} from "../../mirror/groups/group-checks.ts";
import { GroupCopier } from "../../mirror/groups/group-copier.ts";
import { GroupMove, type MoveChoices, type MoveTarget } from "../../mirror/groups/group-move.ts";
import type { SendGroups } from "../../mirror/groups/target-groups.ts";
import { targetLogs } from "./target-facts.ts";

const CALL = { timeoutMs: 10_000 };

export function groupCompanion(
  context: MirrorContext,
  cluster: ClusterClient,
  matches: (groupId: string) => boolean,
  choices: GroupChoices = {},
): Companion {
  const checks = new GroupChecks(context, storedGroups(cluster), matches, choices);
  return new GroupCopier(context, groupSender(cluster), matches, checks);
}

export function groupMove(
  context: MirrorContext,
  cluster: ClusterClient,
  matches: (groupId: string) => boolean,
  choices: MoveChoices,
): GroupMove {
  const target: MoveTarget = {
    ...storedGroups(cluster),
    send: groupSender(cluster),
    logs: targetLogs(cluster),
    types: async () =>
      new Map((await listGroups(cluster, [], CALL)).map(({ groupId, type }) => [groupId, type])),
    queueStarts: (groupId) => queueStarts(cluster, groupId),
  };
  return new GroupMove(context, target, matches, choices);
}

export function groupSender(cluster: ClusterClient): SendGroups {
  return async (broker, all) => {
    const groups = all.map(({ positions, settings, ...group }) => ({
      ...group,
      positions: positions.map((one) => ({ ...one, ranges: encodeRanges(one.ranges) })),
      hasSettings: settings !== null,
      settings: settings ?? {},
    }));
    if (broker === NONE) cluster.rotateBroker();
    else if (cluster.connection(broker) === undefined)
      await cluster.refresh([], { ...CALL, allowAutoTopicCreation: false });
    const response = await (cluster.connection(broker)?.call("MirrorGroups", { groups }, CALL) ??
      cluster.find("MirrorGroups", { groups }, { ...CALL, hedge: false }));
    return response.groups.map(({ coordinator, error, isOutdated, warnings }) => {
      const cause = error === null ? undefined : errorFrom(error);
      return {
        error: cause && { code: cause.code, message: cause.message },
        coordinator,
        isOutdated,
        warnings,
      };
    });
  };
}

export async function ownGroups(cluster: ClusterClient): Promise<OwnGroup[]> {
  return (await listGroups(cluster, [], CALL)).map(({ groupId, type }) => {
    const isQueue = type === "share";
    return {
      groupId,
      isQueue,
      positions: () =>
        isQueue ? queueStarts(cluster, groupId) : listGroupOffsets(cluster, groupId, [], CALL),
      set: (positions) =>
        isQueue
          ? alterShareGroupOffsets(
              cluster,
              groupId,
              positions.map(({ offset, ...place }) => ({ ...place, startOffset: offset })),
              CALL,
            )
          : alterGroupOffsets(cluster, groupId, positions, CALL),
    };
  });
}

async function queueStarts(cluster: ClusterClient, groupId: string): Promise<GroupOffset[]> {
  return (await listShareGroupOffsets(cluster, groupId, CALL)).map((one) => ({
    ...one,
    offset: one.startOffset,
  }));
}

export function storedGroups(cluster: ClusterClient): StoredGroups {
  return {
    list: async () => (await listGroups(cluster, [], CALL)).map(({ groupId }) => groupId),
    offsets: (groupId) =>
      fetchGroupOffsets(cluster, { groupId, partitions: [], requireStable: false }, CALL),
  };
}
