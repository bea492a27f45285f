/**
 * Lists all groups. Each broker knows only the groups in the `__consumer_offsets` partitions that
 * it leads. Partitions that do not answer are retried and then reported as missing.
 */
import { matches } from "../../core/base/text.ts";
import { OttlaError, toOttlaError } from "../../core/model/errors.ts";
import { type BrokerId, NONE, type PartitionIndex } from "../../core/model/ids.ts";
import { OFFSETS_TOPIC } from "../../core/model/internal-topics.ts";
import { type ClusterClient, RETRY_LIMITS } from "../cluster/cluster-client.ts";
import { retryDelayMs } from "../cluster/core/retry-delay.ts";
import { QUICK_ATTEMPT_MS } from "../cluster/leader-calls.ts";
import type { ListGroupsRequest } from "../cluster/messages.ts";
import { attemptOf, type CallOptions, type Connection } from "../cluster/transport.ts";
import { errorFrom } from "../errors.ts";
import type { GroupState, GroupType } from "./group-admin.ts";
import type { SearchGroupsOptions } from "./types.ts";

export interface GroupListing {
  readonly groupId: string;
  /** "consumer" is the protocol of KIP-848, and "share" a queue (KIP-932). */
  readonly type: GroupType;
  /** Usually "consumer". Empty if the group never had a member. */
  readonly protocolType: string;
  readonly state: GroupState;
  readonly membersCount: number;
}

/** A set of groups that could not be listed. */
export interface MissingGroups {
  /** The partitions of `__consumer_offsets` whose groups are missing. */
  readonly partitions: readonly PartitionIndex[];
  readonly error: OttlaError;
}

export interface GroupListings {
  /** Sorted by id. */
  readonly groups: readonly GroupListing[];
  /** Empty if the list is complete. */
  readonly missing: readonly MissingGroups[];
}

export interface FoundGroups extends GroupListings {
  /** The matches that are not in `groups`. None of them is among the `limit` matches with the lowest ids. */
  readonly omittedCount: number;
  /** Those of `groups` whose coordinator runs release 0.6.0, which cannot check `topic` or `streams`. */
  readonly uncheckedIds: readonly string[];
  /** Whether `topic` or `streams` has skipped groups that the caller may list but not describe. */
  readonly hasHiddenGroups: boolean;
}

function noGroups(missing: readonly MissingGroups[]): FoundGroups {
  return { groups: [], missing, omittedCount: 0, uncheckedIds: [], hasHiddenGroups: false };
}

/** Lists the groups of all coordinators, and waits for a coordinator that is still loading. */
export async function listGroups(
  cluster: ClusterClient,
  states: readonly GroupState[],
  options: CallOptions,
): Promise<readonly GroupListing[]> {
  const { groups, missing } = await listReachableGroups(cluster, states, options, options);
  const [first] = missing;
  if (first !== undefined) throw first.error;
  return groups;
}

export async function listReachableGroups(
  cluster: ClusterClient,
  states: readonly GroupState[],
  options: CallOptions,
  { timeoutMs: patienceMs }: { readonly timeoutMs: number },
): Promise<GroupListings> {
  const { groups, missing } = await listPatiently(cluster, { states }, options, patienceMs);
  return { groups, missing };
}

export function searchGroups(
  cluster: ClusterClient,
  { limit, states = [], streams, text, topic, type }: SearchGroupsOptions,
  options: CallOptions,
  patienceMs: number,
): Promise<FoundGroups> {
  const search = { type, text, topic, streams, limit };
  return listPatiently(cluster, { states, search }, options, patienceMs);
}

/** Retries missing partitions for `patienceMs`. */
async function listPatiently(
  cluster: ClusterClient,
  request: ListGroupsRequest,
  options: CallOptions,
  patienceMs: number,
): Promise<FoundGroups> {
  const { timers } = cluster.environment;
  const startMs = cluster.nowMs();
  for (;;) {
    const spentMs = cluster.nowMs() - startMs;
    const leftMs = Math.max(1, options.timeoutMs - spentMs);
    const listed = await listOnce(cluster, request, { ...options, timeoutMs: leftMs });
    const final = listed.missing.find(({ error }) => !error.retriable);
    if (final !== undefined) throw final.error;
    if (listed.missing.length === 0) return listed;
    const waitMs = retryDelayMs(spentMs, RETRY_LIMITS);
    if (patienceMs - (cluster.nowMs() - startMs) <= waitMs) return listed;
    await timers.sleep(waitMs, options.signal);
  }
}

/** Rejects if the metadata request fails, because the leaders are unknown then. */
async function listOnce(
  cluster: ClusterClient,
  request: ListGroupsRequest,
  options: CallOptions,
): Promise<FoundGroups> {
  const known = await cluster.refresh([OFFSETS_TOPIC], {
    ...options,
    allowAutoTopicCreation: false,
  });
  const topic = known.topics[0];
  // The offsets topic does not exist until the first group is used.
  if (topic?.error?.code === "UNKNOWN_TOPIC_OR_PARTITION") return noGroups([]);
  // A user who may not see the topic asks every live broker, as Kafka's clients do.
  const isHidden = topic?.error?.code === "TOPIC_AUTHORIZATION_FAILED";
  if (topic?.error && !isHidden)
    return noGroups([{ partitions: [], error: errorFrom(topic.error) }]);
  const byLeader = new Map<BrokerId, PartitionIndex[]>(
    isHidden ? known.brokers.map(({ id }) => [id, []]) : [],
  );
  for (const { leader, partition } of topic?.partitions ?? []) {
    const partitions = byLeader.get(leader) ?? [];
    partitions.push(partition);
    byLeader.set(leader, partitions);
  }
  // Two brokers may list the same group if its coordinator moves between their responses.
  const groups = new Map<string, GroupListing>();
  const missing: MissingGroups[] = [];
  const answers: Answer[] = [];
  await Promise.all(
    [...byLeader].map(async ([leader, partitions]) => {
      const connection = cluster.connection(leader);
      let error: OttlaError | undefined;
      if (leader === NONE) error = leaderless(partitions);
      else if (connection === undefined) error = addressless(leader);
      else {
        const listed = await ask(connection, leader, request, options);
        for (const each of listed.groups) groups.set(each.groupId, each);
        error = listed.error;
        answers.push(listed);
      }
      if (error !== undefined) missing.push({ partitions, error });
    }),
  );
  if (isHidden && answers.some((each) => each.lacksCoordinator))
    missing.push({ partitions: [], error: leaderless([]) });
  missing.sort((left, right) => (left.partitions[0] ?? 0) - (right.partitions[0] ?? 0));
  const sorted = [...groups.values()].sort((left, right) =>
    left.groupId < right.groupId ? -1 : 1,
  );
  const unchecked = answers.flatMap((each) => (each.isUnchecked ? each.groups : []));
  return {
    groups: sorted,
    missing,
    omittedCount: answers.reduce((sum, { omittedCount = 0 }) => sum + omittedCount, 0),
    uncheckedIds: [...new Set(unchecked.map(({ groupId }) => groupId))],
    hasHiddenGroups: answers.some((each) => each.hasHiddenGroups),
  };
}

interface Answer {
  readonly groups: readonly GroupListing[];
  readonly error: OttlaError | undefined;
  readonly lacksCoordinator?: boolean;
  readonly omittedCount?: number;
  readonly hasHiddenGroups?: boolean;
  readonly isUnchecked?: boolean;
}

/** Lists one broker's groups. With an error, the list may be incomplete. */
async function ask(
  connection: Connection,
  id: BrokerId,
  request: ListGroupsRequest,
  options: CallOptions,
): Promise<Answer> {
  const attempt = attemptOf(options, QUICK_ATTEMPT_MS);
  try {
    const answer = await connection.call("ListGroups", request, attempt);
    const error = answer.error === null ? undefined : errorFrom(answer.error, `broker ${id}: `);
    const groups = answer.groups.map(({ groupId, members, protocolType, state, type }) => {
      return {
        groupId,
        type: type as GroupType,
        protocolType,
        state: state as GroupState,
        membersCount: members,
      };
    });
    // A broker of release 0.6.0 ignores the search, and lists all its groups.
    const ignored = answer.omitted === null ? request.search : undefined;
    const { streams = false, text = "", topic, type } = ignored ?? {};
    return {
      groups: groups.filter(
        (each) =>
          matches(each.groupId, text) &&
          each.type === (type ?? each.type) &&
          (!streams || each.type === "classic"),
      ),
      error,
      lacksCoordinator: answer.lacksCoordinator === true,
      omittedCount: answer.omitted ?? 0,
      hasHiddenGroups: answer.hasHiddenGroups === true,
      isUnchecked: streams || topic !== undefined,
    };
  } catch (thrown) {
    return { groups: [], error: toOttlaError(thrown) };
  }
}

function addressless(id: BrokerId): OttlaError {
  return new OttlaError("BROKER_NOT_AVAILABLE", `the address of broker ${id} is not known`);
}

function leaderless(partitions: readonly PartitionIndex[]): OttlaError {
  const [first, ...others] = partitions;
  const more = others.length === 0 ? "" : ` (and ${others.length} more)`;
  const which = first === undefined ? "a partition" : `partition ${first}${more}`;
  const message = `${which} of ${OFFSETS_TOPIC} has no leader: its groups cannot be listed`;
  return new OttlaError("COORDINATOR_NOT_AVAILABLE", message);
}
