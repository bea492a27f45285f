/** The routes that administer consumer groups. */

import { keyOf } from "../../../../client/admin/log-offsets.ts";
import type { Admin, GroupListing } from "../../../../client/index.ts";
import { OttlaError } from "../../../../core/model/errors.ts";
import { isApplication } from "../../../../streams/runtime/admin/application-list.ts";
import { BatchSource } from "../../../services/gateway/read/batch-source.ts";
import { firstTimestamps } from "../../../services/gateway/read/first-timestamps.ts";
import {
  deletionLoss,
  groupRevision,
  requireRevision,
} from "../../../services/inspect/group-deletion.ts";
import { explainGroup } from "../../../services/inspect/group-explain.ts";
import {
  availableFacts,
  factsToExplain,
  type GroupFacts,
  type GroupPartition,
} from "../../../services/inspect/group-facts.ts";
import { progressOf, totalLag } from "../../../services/inspect/group-progress.ts";
import { resetOffsets } from "../../../services/inspect/reset-offsets.ts";
import { IdPageQuery, IdQuery } from "../contract.ts";
import {
  DeleteGroupQuery,
  Group,
  GroupPage,
  GroupsQuery,
  OffsetReset,
  ResetPlan,
} from "../groups-contract.ts";
import { pageOf } from "../paging.ts";
import { type Call, type Route, route } from "../route.ts";

/** Operators look at groups during an outage, so a silent broker may cost only this long. */
const PATIENCE_MS = 1_500;
/** The coordinators of listed groups have just answered, but may be busy. */
const DESCRIBE_MS = 5_000;
const CHECKED_AT_ONCE_COUNT = 100;

export const GROUP_ROUTES: readonly Route[] = [
  route({
    method: "GET",
    path: "/groups",
    api: "admin",
    name: "listGroups",
    summary: "List consumer groups by id, with their lag",
    query: GroupsQuery,
    response: GroupPage,
    handle: ({ exchange, gateway, query }) =>
      gateway.withAdmin(exchange.caller, async (admin) => {
        const { limit, offset, search: text, state, topic, type } = query;
        const states = state && [state];
        const search = { states, type, text, topic, limit: offset + limit };
        const found = await admin.searchGroups({ ...search, patienceMs: PATIENCE_MS });
        const others = await nonReaders(exchange, admin, found.uncheckedIds, topic);
        const listed = found.groups.filter(({ groupId }) => !others.ids.has(groupId));
        const [shown, page] = pageOf(listed, query, found.omittedCount);
        const complete = found.missing.length === 0 && !found.hasHiddenGroups && others.complete;
        return { groups: await summaries(exchange, admin, shown, topic), complete, ...page };
      }),
  }),
  route({
    method: "GET",
    path: "/groups/{group}",
    api: "admin",
    name: "getGroup",
    summary: "Describe a group: its members, its lag, and why it is stuck",
    query: IdPageQuery,
    response: Group,
    handle: async (call) => {
      const { exchange, gateway, params, query } = call;
      const facts = await gateway.withAdmin(exchange.caller, (admin) =>
        factsOf(exchange, admin, query.id ?? params.group),
      );
      const [shown, page] = pageOf(facts.partitions, query);
      const oldest = await oldestUnread(call, shown, facts.group.type === "share");
      const nowMs = exchange.context.ports.clock.wallMs();
      const partitions = shown.map((each) => {
        const {
          committedAtMs,
          currentOffset,
          lag,
          logEndOffset,
          logStartOffset,
          partition,
          topic,
        } = each;
        const sinceMs = lag === 0 ? nowMs : oldest.get(keyOf(each));
        const lagMs = sinceMs === undefined ? null : Math.max(0, nowMs - sinceMs);
        const offsets = { currentOffset, committedAtMs, logStartOffset, logEndOffset };
        return {
          topic,
          partition,
          ...offsets,
          lag,
          lagMs,
          memberId: each.member?.memberId ?? null,
        };
      });
      const { members, stateTimestampMs: _sinceMs, ...group } = facts.group;
      const { findings, progress, sinceMs } = explainGroup(facts, nowMs);
      const times = partitions.flatMap(({ lagMs }) => lagMs ?? []);
      const isTimed = times.length > 0 && times.length === shown.length && !facts.hasHiddenTopics;
      return {
        ...group,
        sinceMs,
        members: members.map(
          ({ rebalanceTimeoutMs: _rebalance, sessionTimeoutMs: _session, ...each }) => each,
        ),
        topics: topicsOf(facts.partitions),
        ...totalLag(facts),
        hasHiddenTopics: facts.hasHiddenTopics === true,
        progress,
        lagMs: isTimed ? Math.max(...times) : null,
        deletionLoss: deletionLoss(facts),
        revision: groupRevision(facts),
        findings,
        streamsApplication: isApplication({ group: facts.group, offsets: facts.commits ?? [] }),
        partitions,
        ...page,
      };
    },
  }),
  route({
    method: "DELETE",
    path: "/groups/{group}",
    api: "admin",
    name: "deleteGroup",
    summary: "Delete a group that has no members, and its offsets",
    query: DeleteGroupQuery,
    handle: ({ exchange, gateway, params, query }) =>
      gateway.withAdmin(exchange.caller, async (admin) => {
        const { deleteConfigs, id = params.group, revision } = query;
        if (revision !== undefined) requireRevision(await factsOf(exchange, admin, id), revision);
        await admin.deleteGroups([id], { deleteConfigs });
      }),
  }),
  route({
    method: "POST",
    path: "/groups/{group}/reset-offsets",
    api: "admin",
    name: "resetOffsets",
    summary: "Preview or execute an offset reset of a group that has no members",
    query: IdQuery,
    body: OffsetReset,
    response: ResetPlan,
    handle: async ({ body, exchange: { caller }, gateway, params, query }) => {
      const { execute = false, previewed, to: target } = body;
      if (previewed === undefined ? target === undefined : (target ?? body.topics) !== undefined) {
        const message = "expected either to, with optional topics, or previewed";
        throw new OttlaError("INVALID_REQUEST", message, { field: "to" });
      }
      const groupId = query.id ?? params.group;
      const scopes = body.topics?.map(({ partitions, topic }) => ({ topic, partitions }));
      const findTopics = (topics: readonly string[]) =>
        gateway.withLocalAdmin(caller, (admin) => admin.listTopics({ topics }));
      const plan = await gateway.withAdmin(caller, (admin) =>
        resetOffsets(admin, { groupId, findTopics, scopes, target, previewed, execute }),
      );
      return { groupId, executed: execute, ...plan };
    },
  }),
];

async function factsOf(
  { broker, context }: Call["exchange"],
  admin: Admin,
  id: string,
): Promise<GroupFacts> {
  const readsSettings = broker.allows("describe-configs", "group", id);
  const nowMs = context.ports.clock.wallMs();
  return (await factsToExplain(admin, [id], { readsSettings, nowMs }))[0] as GroupFacts;
}

/** Omits the groups that cannot be described. */
async function factsById(
  { broker, context }: Call["exchange"],
  admin: Admin,
  groupIds: readonly string[],
): Promise<ReadonlyMap<string, GroupFacts>> {
  const nowMs = context.ports.clock.wallMs();
  // Describe on the cluster lists every group, and each refused description would be audited.
  const ids = groupIds.filter((id) => broker.allows("describe", "group", id));
  const found = await availableFacts(admin, ids, { nowMs, timeoutMs: DESCRIBE_MS });
  return new Map(found.map((facts) => [facts.group.groupId, facts]));
}

/** Of the groups that their coordinators could not check: those that are not known to read the topic. */
async function nonReaders(
  exchange: Call["exchange"],
  admin: Admin,
  groupIds: readonly string[],
  topic: string | undefined,
): Promise<{ readonly ids: ReadonlySet<string>; readonly complete: boolean }> {
  const ids = new Set(groupIds);
  let describedCount = 0;
  for (let at = 0; at < groupIds.length; at += CHECKED_AT_ONCE_COUNT) {
    exchange.signal.throwIfAborted();
    const some = await factsById(exchange, admin, groupIds.slice(at, at + CHECKED_AT_ONCE_COUNT));
    describedCount += some.size;
    for (const [id, { partitions }] of some)
      if (partitions.some((each) => each.topic === topic)) ids.delete(id);
  }
  return { ids, complete: describedCount === groupIds.length };
}

/** With `topic`, it counts only the lag in that topic. */
async function summaries(
  exchange: Call["exchange"],
  admin: Admin,
  listed: readonly GroupListing[],
  topic: string | undefined,
) {
  const nowMs = exchange.context.ports.clock.wallMs();
  const byId = await factsById(
    exchange,
    admin,
    listed.map(({ groupId }) => groupId),
  );
  return listed.map(({ groupId, membersCount, protocolType, state, type }) => {
    const whole = byId.get(groupId);
    const topics = topicsOf(whole?.partitions ?? []);
    const facts = whole && topic !== undefined ? inTopic(whole, topic) : whole;
    return {
      groupId,
      type,
      state,
      protocolType,
      members: membersCount,
      topics,
      ...totalLag(facts ?? { partitions: [] }),
      hasHiddenTopics: whole?.hasHiddenTopics === true,
      progress: facts === undefined ? ("unknown" as const) : progressOf(facts, nowMs),
    };
  });
}

function inTopic(facts: GroupFacts, topic: string): GroupFacts {
  const partitions = facts.partitions.filter((each) => each.topic === topic);
  return { ...facts, partitions, hasHiddenTopics: false, unknownTopics: [] };
}

function topicsOf(partitions: readonly GroupPartition[]): string[] {
  return [...new Set(partitions.map(({ topic }) => topic))];
}

/** The timestamp of each partition's next record, as far as the leaders deliver it in time. */
async function oldestUnread(
  { exchange: { broker, caller, client, owner, signal }, gateway }: Call<never>,
  partitions: readonly GroupPartition[],
  isShared: boolean,
): Promise<ReadonlyMap<string, number>> {
  const ranges = partitions.flatMap(
    ({ currentOffset, lag, logEndOffset: to, logStartOffset, partition, topic }) => {
      if (!lag || to === null || !broker.allows("read", "topic", topic)) return [];
      // A share group finishes records in any order, so its oldest one is at the start offset.
      const next = isShared ? (currentOffset ?? 0) : to - lag;
      const from = Math.max(next, logStartOffset ?? 0);
      return from < to ? [{ topic, partition, from, to }] : [];
    },
  );
  if (ranges.length === 0) return new Map();
  const patience = { clock: gateway.ports.clock, patienceMs: PATIENCE_MS };
  return await gateway.memory.use(client, async (share) => {
    const options = { caller, owner, share, signal, isolation: "read_uncommitted" } as const;
    const source = new BatchSource(gateway, options);
    // The group is worth showing without these times.
    return await gateway
      .boundedRead(() => firstTimestamps(source, ranges, patience))
      .catch(() => new Map<string, number>())
      .finally(() => source.close());
  });
}
