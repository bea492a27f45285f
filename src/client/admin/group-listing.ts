/**
 * Lists all groups. Each broker knows only the groups in the `__consumer_offsets` partitions that
 * it leads. Partitions that do not answer are retried and then reported as missing.
 */
import { OttlaError, toOttlaError } from "../../core/model/errors.ts";
import { type BrokerId, NONE, type PartitionIndex } from "../../core/model/ids.ts";
import { OFFSETS_TOPIC } from "../../core/model/internal-topics.ts";
import { type ClusterClient, RETRY_LIMITS } from "../cluster/cluster-client.ts";
import { retryDelayMs } from "../cluster/core/retry-delay.ts";
import { QUICK_ATTEMPT_MS } from "../cluster/leader-calls.ts";
import { attemptOf, type CallOptions, type Connection } from "../cluster/transport.ts";
import { errorFrom } from "../errors.ts";
import { type GroupState, type GroupType, groupTypeOf } from "./group-admin.ts";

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

/** Retries missing partitions for `patienceMs`. */
export async function listReachableGroups(
  cluster: ClusterClient,
  states: readonly GroupState[],
  options: CallOptions,
  { timeoutMs: patienceMs }: { readonly timeoutMs: number },
): Promise<GroupListings> {
  const { timers } = cluster.environment;
  const startMs = cluster.nowMs();
  for (;;) {
    const spentMs = cluster.nowMs() - startMs;
    const leftMs = Math.max(1, options.timeoutMs - spentMs);
    const listed = await listOnce(cluster, states, { ...options, timeoutMs: leftMs });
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
  states: readonly GroupState[],
  options: CallOptions,
): Promise<GroupListings> {
  const known = await cluster.refresh([OFFSETS_TOPIC], {
    ...options,
    allowAutoTopicCreation: false,
  });
  const topic = known.topics[0];
  // The offsets topic does not exist until the first group is used.
  if (topic?.error?.code === "UNKNOWN_TOPIC_OR_PARTITION") return { groups: [], missing: [] };
  // A user who may not see the topic asks every live broker, as Kafka's clients do.
  const isHidden = topic?.error?.code === "TOPIC_AUTHORIZATION_FAILED";
  if (topic?.error && !isHidden)
    return { groups: [], missing: [{ partitions: [], error: errorFrom(topic.error) }] };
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
  let lacksCoordinator = false;
  await Promise.all(
    [...byLeader].map(async ([leader, partitions]) => {
      const connection = cluster.connection(leader);
      let error: OttlaError | undefined;
      if (leader === NONE) error = leaderless(partitions);
      else if (connection === undefined) error = addressless(leader);
      else {
        const listed = await ask(connection, leader, states, options);
        for (const each of listed.groups) groups.set(each.groupId, each);
        error = listed.error;
        lacksCoordinator ||= listed.lacksCoordinator === true;
      }
      if (error !== undefined) missing.push({ partitions, error });
    }),
  );
  if (isHidden && lacksCoordinator) missing.push({ partitions: [], error: leaderless([]) });
  missing.sort((left, right) => (left.partitions[0] ?? 0) - (right.partitions[0] ?? 0));
  const sorted = [...groups.values()].sort((left, right) =>
    left.groupId < right.groupId ? -1 : 1,
  );
  return { groups: sorted, missing };
}

/** Lists one broker's groups. With an error, the list may be incomplete. */
async function ask(
  connection: Connection,
  id: BrokerId,
  states: readonly GroupState[],
  options: CallOptions,
): Promise<{
  readonly groups: readonly GroupListing[];
  readonly error: OttlaError | undefined;
  readonly lacksCoordinator?: boolean;
}> {
  const attempt = attemptOf(options, QUICK_ATTEMPT_MS);
  try {
    const answer = await connection.call("ListGroups", { states }, attempt);
    const error = answer.error === null ? undefined : errorFrom(answer.error, `broker ${id}: `);
    const groups = answer.groups.map(({ groupId, members, protocolType, state, type }) => {
      return {
        groupId,
        type: groupTypeOf({ type }),
        protocolType,
        state: state as GroupState,
        membersCount: members,
      };
    });
    return { groups, error, lacksCoordinator: answer.lacksCoordinator === true };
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
