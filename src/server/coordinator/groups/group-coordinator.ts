/** A broker's group coordinator: validates each request and passes it to the group's shard. */

import type { GroupsConfig } from "../../../core/config/groups-config.ts";
import type { Now } from "../../../core/coordinator/state-machine.ts";
import {
  type CommitOffset,
  type DeleteOffsets,
  type DescribedGroup,
  type GroupError,
  type GroupResults,
  type Heartbeat,
  type HeartbeatResult,
  type JoinGroup,
  type JoinGroupResult,
  type LeaveGroup,
  type LeaveGroupResult,
  type OffsetCommit,
  type OffsetFetch,
  type OffsetFetchResult,
  type OffsetsPermission,
  type PartitionResult,
  type PartitionsResult,
  REFUSED,
  type SyncGroup,
  type SyncGroupResult,
} from "../../../core/group/calls.ts";
import {
  type ConsumerGroupHeartbeat,
  type ConsumerGroupHeartbeatResult,
  type DescribedConsumerGroup,
  JOIN_EPOCH,
  refusedDescription,
  refusedHeartbeat,
} from "../../../core/group/consumer/calls.ts";
import { ConsumerGroups } from "../../../core/group/consumer/consumer-groups.ts";
import type { ConsumerEnvironment } from "../../../core/group/consumer/environment.ts";
import { partitionOfGroup } from "../../../core/group/offsets-topic/partition-of.ts";
import type { GroupShard } from "../../../core/group/shard.ts";
import type { NewTopic } from "../../../core/metadata/commands.ts";
import type { MetadataDelta } from "../../../core/metadata/delta.ts";
import { type MetadataImage, type TopicImage, topicByName } from "../../../core/metadata/image.ts";
import { toOttlaError } from "../../../core/model/errors.ts";
import { type BrokerId, type TopicId, uuidFrom } from "../../../core/model/ids.ts";
import { OFFSETS_TOPIC, TRANSACTION_STATE_TOPIC } from "../../../core/model/internal-topics.ts";
import type { WriteMarker } from "../../../core/replica/transaction-messages.ts";
import type { Timer } from "../../../ports/clock.ts";
import type { Ports } from "../../../ports/ports.ts";
import type { LeaderReplica } from "../../replication/leader-replica.ts";
import { newInternalTopic } from "../new-internal-topic.ts";
import { CoordinatorRuntime } from "../runtime.ts";
import { checkConsumerHeartbeat } from "./consumer-checks.ts";
import { type DeleteQueueOptions, deleteQueue } from "./delete-queue.ts";
import type {
  DeletedGroup,
  FoundCoordinator,
  GroupApi,
  ListedGroups,
  ListGroups,
  Unwatch,
} from "./group-api.ts";
import {
  checkCommit,
  checkFetch,
  checkGroupId,
  checkJoin,
  checkLeave,
  checkNamedGroupId,
  checkSync,
} from "./group-checks.ts";
import { GroupCoordinatorShard } from "./group-coordinator-shard.ts";
import { consumerEnvironment } from "./group-kinds.ts";
import { searchGroups } from "./group-search.ts";
import { type AskPermission, obtainPermission } from "./offsets-permission.ts";
import { afterLosses, type LogStarts, withBeginnings, withStarts } from "./partition-starts.ts";

export interface GroupCoordinatorOptions {
  readonly self: BrokerId;
  readonly image: () => MetadataImage;
  readonly config: GroupsConfig;
  /** `ensure` returns the topic, and creates it first if it is missing. */
  readonly topics: { ensure(topic: NewTopic): Promise<TopicImage> };
  /** Returns a new cache of what the leaders of partitions report. */
  readonly newLogStarts: () => LogStarts;
  /** Without it, transactional commits are refused. */
  readonly askPermission?: AskPermission;
  /** Ends the pause of a deleted queue. */
  readonly alterConfigs?: DeleteQueueOptions["alterConfigs"];
  /** Called after each change of a shard that has a share group. */
  readonly onShareGroups?: () => void;
}

type GroupPartition = DeleteOffsets["partitions"][number];
/** `topicId` identifies the topic. If it is undefined, any topic with that name matches. */
type NamedPartition = GroupPartition & Pick<CommitOffset, "topicId">;
type UnknownPartitions = ReadonlyMap<GroupPartition, PartitionResult>;

export class GroupCoordinator implements GroupApi {
  readonly #ports: Ports;
  readonly #options: GroupCoordinatorOptions;
  readonly #runtime: CoordinatorRuntime<GroupCoordinatorShard>;
  /** By group: each listener, and the member whose connection it stands for. */
  readonly #watchers = new Map<string, Map<() => void, string | undefined>>();
  readonly #expiry: Timer;
  readonly #environment: ConsumerEnvironment;

  constructor(ports: Ports, options: GroupCoordinatorOptions) {
    const { config, image, self } = options;
    this.#ports = ports;
    this.#options = options;
    this.#environment = consumerEnvironment(ports, options);
    this.#runtime = new CoordinatorRuntime(ports, {
      self,
      image,
      topic: OFFSETS_TOPIC,
      keyName: "group",
      partitionOf: partitionOfGroup,
      createShard: (context) =>
        new GroupCoordinatorShard(ports, context, {
          self,
          config,
          image,
          onShareGroups: options.onShareGroups,
          onRebalancing: (groupId) => this.#notifyWatchers(groupId),
          isWatched: (groupId, memberId) => this.#isWatched(groupId, memberId),
          newLogStarts: options.newLogStarts,
        }),
    });
    const periodMs = config.offsetsRetentionCheckIntervalMs;
    this.#expiry = ports.timers.every(periodMs, () => this.#expireOffsets());
  }

  /** Called when a replica of any topic becomes leader. */
  onLeaderStarted(leader: LeaderReplica): void {
    this.#runtime.onLeaderStarted(leader);
  }

  onMetadata(delta: MetadataDelta): void {
    for (const topicId of delta.deletedTopics) {
      const name = delta.base.topics.get(topicId)?.name;
      if (name === undefined) continue;
      for (const shard of this.#runtime.shards()) shard.onTopicDeleted(name, topicId);
    }
    if (this.#options.image().uncleanElectionsCount !== delta.base.uncleanElectionsCount)
      for (const shard of this.#runtime.shards()) shard.onLosses();
    if (!changesTopics(delta, this.#options.image())) return;
    for (const shard of this.#runtime.shards()) shard.onTopicsChanged();
  }

  /** The state of each loaded partition. */
  *shards(): IterableIterator<GroupShard> {
    for (const shard of this.#runtime.shards()) if (shard.active) yield shard.machine;
  }

  /** The state of one partition, if it is loaded here. */
  shardAt(partition: number): GroupShard | undefined {
    const shard = this.#runtime.shardAt(partition);
    return shard?.active ? shard.machine : undefined;
  }

  /** The time that sessions run on. */
  now(): Now {
    return this.#runtime.now();
  }

  /** Waiting calls get NOT_COORDINATOR. */
  close(): void {
    this.#expiry.cancel();
    this.#runtime.close();
    this.#watchers.clear();
  }

  async findCoordinator(groupId: string): Promise<FoundCoordinator> {
    const error = checkGroupId(groupId);
    if (error !== undefined) return { error, coordinator: undefined };
    const { config, topics } = this.#options;
    try {
      const topic = await topics.ensure(newInternalTopic(OFFSETS_TOPIC, config));
      const found = this.#runtime.coordinatorOf(topic, groupId);
      if ("code" in found) return { error: found, coordinator: undefined };
      return { error: undefined, coordinator: found };
    } catch (thrown) {
      const { code, message } = toOttlaError(thrown);
      const text = `${OFFSETS_TOPIC} could not be created (${code}): ${message}`;
      const refusal: GroupError = { code: "COORDINATOR_NOT_AVAILABLE", message: text };
      return { error: refusal, coordinator: undefined };
    }
  }

  async joinGroup(request: Omit<JoinGroup, "unique">): Promise<JoinGroupResult> {
    const shard = this.shardFor(request.groupId);
    const error = checkJoin(request) ?? writeRefusal(shard);
    if (error !== undefined || "code" in shard) {
      return REFUSED.join(error as GroupError, request.memberId);
    }
    const unique = uuidFrom(this.#ports.random.bytes(16));
    return await shard.call("join", (groups, token, now) =>
      groups.join(token, { ...request, unique }, now),
    );
  }

  async syncGroup(request: SyncGroup): Promise<SyncGroupResult> {
    const shard = this.shardFor(request.groupId);
    const error = checkSync(request) ?? writeRefusal(shard);
    if (error !== undefined || "code" in shard) return REFUSED.sync(error as GroupError);
    return await shard.call("sync", (groups, token, now) => groups.sync(token, request, now));
  }

  async heartbeat(request: Heartbeat): Promise<HeartbeatResult> {
    const shard = this.shardFor(request.groupId);
    const error = checkNamedGroupId(request.groupId) ?? readRefusal(shard);
    if (error !== undefined || "code" in shard) return { error };
    return await shard.call("heartbeat", (groups, token, now) =>
      groups.heartbeat(token, request, now),
    );
  }

  async leaveGroup(request: LeaveGroup): Promise<LeaveGroupResult> {
    const shard = this.shardFor(request.groupId);
    const error = checkLeave(request) ?? writeRefusal(shard);
    if (error !== undefined || "code" in shard) return REFUSED.leave(error as GroupError);
    return await shard.call("leave", (groups, token, now) => groups.leave(token, request, now));
  }

  async consumerGroupHeartbeat(
    sent: ConsumerGroupHeartbeat,
  ): Promise<ConsumerGroupHeartbeatResult> {
    const needsId = sent.memberId === "" && sent.memberEpoch === JOIN_EPOCH;
    const request = needsId ? { ...sent, memberId: uuidFrom(this.#ports.random.bytes(16)) } : sent;
    const shard = this.shardFor(request.groupId);
    const error = checkConsumerHeartbeat(request, this.#environment) ?? readRefusal(shard);
    if (error !== undefined || "code" in shard) return refusedHeartbeat(error as GroupError);
    return await shard.submit((groups, token, now) => {
      groups.onHeard(request, now);
      groups.kind(ConsumerGroups).heartbeat(token, request, now, shard.writeRefusal);
    }, refusedHeartbeat);
  }

  consumerGroupDescribe(groupIds: readonly string[]): Promise<readonly DescribedConsumerGroup[]> {
    return Promise.all(
      groupIds.map((groupId) => {
        const shard = this.shardFor(groupId);
        const refuse = (error: GroupError) => refusedDescription(error, groupId);
        const error = readRefusal(shard);
        if (error !== undefined || "code" in shard) return refuse(error as GroupError);
        return shard.submit(
          (groups, token) => groups.kind(ConsumerGroups).describe(token, groupId),
          refuse,
        );
      }),
    );
  }

  async offsetCommit(request: OffsetCommit): Promise<PartitionsResult> {
    const shard = this.shardFor(request.groupId);
    const error = checkCommit(request) ?? writeRefusal(shard) ?? unnamedRefusal(shard, request);
    if (error !== undefined || "code" in shard) return REFUSED.commit(error as GroupError);
    const { transaction } = request;
    let permission: OffsetsPermission | undefined;
    if (transaction !== undefined && !shard.machine.producers.isOpen(transaction)) {
      const obtained = await obtainPermission(shard, transaction, this.#options.askPermission);
      if ("code" in obtained) return REFUSED.commit(obtained);
      // The shard may have closed in the meantime.
      if (shard.writeRefusal !== undefined) return REFUSED.commit(shard.writeRefusal);
      permission = obtained;
    }
    const unknown = this.#unknownPartitions(request.offsets);
    const { topicIds } = this.#options.image();
    const offsets: CommitOffset[] = [];
    for (const one of request.offsets) {
      if (!unknown?.has(one)) offsets.push(withTopicId(one, topicIds.get(one.topic)));
    }
    const result = await shard.call("commit", (groups, token, now) =>
      groups.commit(token, { ...request, offsets }, now, permission),
    );
    if (result.error === undefined) {
      const count = result.partitions.filter((one) => one.error === undefined).length;
      const name = "kafka_server_group_coordinator_metrics_offset_commit_count";
      this.#ports.meter.count(name, {}, count);
    }
    return withUnknown(request.offsets, unknown, result);
  }

  /**
   * Writes a marker to the partition of `__consumer_offsets` that `leader` leads. Settles when the
   * marker is committed and the offsets of its transaction are visible or gone. Never rejects.
   */
  async writeMarker(leader: LeaderReplica, request: WriteMarker): Promise<GroupResults["marker"]> {
    const shard = this.#runtime.shards().find((one) => one.leader === leader);
    if (shard === undefined) {
      const message = `this broker does not coordinate partition ${leader.name.partition} of ${OFFSETS_TOPIC}`;
      return { error: { code: "NOT_COORDINATOR", message } };
    }
    if (shard.writeRefusal !== undefined) return { error: shard.writeRefusal };
    const marker = { ...request, committed: request.commit };
    return await shard.call("marker", (groups, token, now) =>
      groups.writeMarker(token, marker, now),
    );
  }

  async offsetFetch(request: OffsetFetch): Promise<OffsetFetchResult> {
    const shard = this.shardFor(request.groupId);
    const error = checkFetch(request) ?? readRefusal(shard);
    if (error !== undefined || "code" in shard) {
      return { error: error as GroupError, partitions: [] };
    }
    const stored = await this.#fetchStored(shard, request);
    if (request.starts === undefined || stored.error !== undefined) return stored;
    const { image, newLogStarts } = this.#options;
    const fetched = await afterLosses(
      this.#ports,
      stored,
      { image: image(), isSdk: request.starts === "times" },
      newLogStarts,
    );
    if (fetched.error !== undefined) return fetched;
    const group = { groupId: request.groupId, groups: shard.machine, image: image() };
    if (request.starts === "times") return withBeginnings(fetched, group);
    return await withStarts(this.#ports, fetched, group, newLogStarts);
  }

  async #fetchStored(
    shard: GroupCoordinatorShard,
    request: OffsetFetch,
  ): Promise<OffsetFetchResult> {
    if (request.requireStable && hasTransactions(this.#options.image())) {
      // A coordinator that was replaced without knowing it would return an offset that a transaction
      // has since moved, and the input would be processed twice.
      const confirmed =
        shard.writeRefusal === undefined
          ? await shard.call("flush", (groups, token, now) => groups.confirmLeadership(token, now))
          : { error: shard.writeRefusal };
      if (confirmed.error !== undefined) return { error: confirmed.error, partitions: [] };
      return shard.machine.fetch(request, request.waitsUntilStable === true);
    }
    const fetched = shard.machine.fetch(request);
    const isUnstable = fetched.partitions.some((one) => one.error !== undefined);
    if (request.waitsUntilStable !== true || !isUnstable) return fetched;
    const flushed = await shard.call("flush", (groups, token) => groups.flush(token));
    if (flushed.error !== undefined) return { error: flushed.error, partitions: [] };
    // Commits that arrived after this request need not be waited for.
    return shard.machine.fetch(request, true);
  }

  listGroups(request: ListGroups): ListedGroups {
    const found = searchGroups(this.shards(), request, this.#options.image());
    return { error: this.#runtime.loadInProgress(), ...found, ...this.#runtime.gaps() };
  }

  describeGroups(groupIds: readonly string[]): Promise<readonly DescribedGroup[]> {
    return Promise.all(
      groupIds.map((groupId) => {
        const shard = this.shardFor(groupId);
        const error = readRefusal(shard);
        if (error !== undefined || "code" in shard) {
          return REFUSED.describe(error as GroupError, groupId);
        }
        return shard.call("describe", (groups, token) => groups.describe(token, groupId));
      }),
    );
  }

  deleteGroups(groupIds: readonly string[]): Promise<readonly DeletedGroup[]> {
    return Promise.all(
      groupIds.map(async (groupId): Promise<DeletedGroup> => {
        const shard = this.shardFor(groupId);
        const isQueue = !("code" in shard) && shard.machine.typeOf(groupId) === "share";
        const remove = () => this.#deleteGroup(groupId);
        const { alterConfigs, image } = this.#options;
        if (alterConfigs === undefined || !isQueue) return { groupId, ...(await remove()) };
        return { groupId, error: await deleteQueue({ alterConfigs, image }, groupId, remove) };
      }),
    );
  }

  /** Finds the shard again, because it may have closed while the controller was asked. */
  async #deleteGroup(groupId: string): Promise<GroupResults["delete-group"]> {
    const shard = this.shardFor(groupId);
    const error = writeRefusal(shard);
    if (error !== undefined || "code" in shard) return { error };
    return await shard.call("delete-group", (groups, token, now) =>
      groups.deleteGroup(token, groupId, now),
    );
  }

  async deleteOffsets(request: DeleteOffsets): Promise<PartitionsResult> {
    const shard = this.shardFor(request.groupId);
    const error = checkNamedGroupId(request.groupId) ?? checkFetch(request) ?? writeRefusal(shard);
    if (error !== undefined || "code" in shard) {
      return REFUSED["delete-offsets"](error as GroupError);
    }
    const unknown = this.#unknownPartitions(request.partitions);
    const partitions = request.partitions.filter((one) => !unknown?.has(one));
    const result = await shard.call("delete-offsets", (groups, token, now) =>
      groups.deleteOffsets(token, { ...request, partitions }, now),
    );
    return withUnknown(request.partitions, unknown, result);
  }

  watchGroup(groupId: string, listener: () => void, memberId?: string): Unwatch {
    const watchers = this.#watchers.get(groupId) ?? new Map<() => void, string | undefined>();
    const shard = (): GroupCoordinatorShard | undefined => {
      const found = this.shardFor(groupId);
      return "code" in found || !found.active ? undefined : found;
    };
    this.#watchers.set(groupId, watchers.set(listener, memberId));
    if (memberId !== undefined) shard()?.machine.onConnected(groupId, memberId);
    return (hasClientClosed) => {
      watchers.delete(listener);
      if (watchers.size === 0 && this.#watchers.get(groupId) === watchers) {
        this.#watchers.delete(groupId);
      }
      // The end of an old connection may be noticed long after the member has opened another.
      if (hasClientClosed && memberId !== undefined && !this.#isWatched(groupId, memberId))
        shard()?.onDisconnected(groupId, memberId);
    };
  }

  #isWatched(groupId: string, memberId: string): boolean {
    return [...(this.#watchers.get(groupId)?.values() ?? [])].includes(memberId);
  }

  /** The shard of a group, for the calls of other kinds of group. It may still be loading. */
  shardFor(groupId: string): GroupCoordinatorShard | GroupError {
    return checkGroupId(groupId) ?? this.#runtime.shardFor(groupId);
  }

  /** Returns an error for each partition that does not exist, or undefined if all exist. */
  #unknownPartitions(partitions: readonly NamedPartition[]): UnknownPartitions | undefined {
    const image = this.#options.image();
    let unknown: Map<GroupPartition, PartitionResult> | undefined;
    for (const one of partitions) {
      const { topic, partition } = one;
      const error = unknownPartition(one, topicByName(image, topic));
      if (error === undefined) continue;
      unknown ??= new Map();
      unknown.set(one, { topic, partition, error });
    }
    return unknown;
  }

  #expireOffsets(): void {
    if (this.#ports.clock.isUnconfirmed) return;
    for (const shard of this.#runtime.shards()) {
      shard
        .expireOffsets()
        .catch((error: unknown) => this.#ports.fatal("expiring offsets failed", error));
    }
  }

  #notifyWatchers(groupId: string): void {
    for (const listener of [...(this.#watchers.get(groupId)?.keys() ?? [])]) listener();
  }
}

/** Whether a topic was created or deleted, or got more partitions. */
function changesTopics(delta: MetadataDelta, { topics }: MetadataImage): boolean {
  const { base, changedPartitions, deletedTopics } = delta;
  for (const id of changedPartitions.keys()) {
    if (base.topics.get(id)?.partitions.length !== topics.get(id)?.partitions.length) return true;
  }
  return deletedTopics.size > 0;
}

function unknownPartition(
  { partition, topic, topicId }: NamedPartition,
  known: TopicImage | undefined,
): GroupError | undefined {
  const code = "UNKNOWN_TOPIC_OR_PARTITION";
  const field = "topic";
  if (known === undefined) return { code, message: `topic ${topic} is not known`, field };
  if (topicId !== undefined && topicId !== known.id) {
    // The topic was recreated, and either the client or this broker still has the old id.
    const message = `topic ${topic} has the id ${known.id} here, the request names ${topicId}`;
    return { code: "UNKNOWN_TOPIC_ID", message, field };
  }
  const count = known.partitions.length;
  if (partition >= 0 && partition < count) return undefined;
  const message = `topic ${topic} has no partition ${partition}; its partitions are 0 to ${count - 1}`;
  return { code, message, field };
}

/** Names each field, because a spread that adds one takes V8 longer than the offset's encoding. */
function withTopicId(one: CommitOffset, topicId: TopicId | undefined): Required<CommitOffset> {
  const { exactOffset, leaderEpoch, metadata, offset, partition, replaces, retentionMs, topic } =
    one;
  return {
    topic,
    topicId,
    partition,
    offset,
    exactOffset,
    leaderEpoch,
    metadata,
    retentionMs,
    replaces,
  };
}

/** Merges the shard's results with the errors for unknown partitions, in request order. */
function withUnknown(
  asked: readonly GroupPartition[],
  unknown: UnknownPartitions | undefined,
  result: PartitionsResult,
): PartitionsResult {
  if (unknown === undefined || result.error !== undefined) return result;
  let next = 0;
  const partitions = asked.map(
    (one): PartitionResult => unknown.get(one) ?? (result.partitions[next++] as PartitionResult),
  );
  return { error: undefined, partitions };
}

/**
 * Protobuf cannot tell an empty group id from a missing one. So a gRPC commit may change the offsets of
 * the group with the empty id, but only a Kafka client may create that group.
 */
function unnamedRefusal(
  shard: GroupCoordinatorShard | GroupError,
  { acceptsAnyValue, groupId }: OffsetCommit,
): GroupError | undefined {
  if (groupId !== "" || acceptsAnyValue === true || "code" in shard) return undefined;
  return shard.machine.has(groupId) ? undefined : checkNamedGroupId(groupId);
}

function readRefusal(shard: GroupCoordinatorShard | GroupError): GroupError | undefined {
  return "code" in shard ? shard : shard.refusal;
}

function writeRefusal(shard: GroupCoordinatorShard | GroupError): GroupError | undefined {
  return "code" in shard ? shard : shard.writeRefusal;
}

/** Whether any producer has ever looked for a transaction coordinator. */
function hasTransactions({ topicIds }: MetadataImage): boolean {
  return topicIds.has(TRANSACTION_STATE_TOPIC);
}
