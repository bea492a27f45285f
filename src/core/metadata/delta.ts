/**
 * Builds the next image by replaying records, and tracks what they changed. Unchanged parts are
 * shared with the base image. A record that does not fit the image is a bug in its writer and fails
 * an assertion, because skipping it would make the nodes' images diverge.
 */

import { assert, unreachable } from "../base/assert.ts";
import { compareText } from "../base/text.ts";
import {
  type BrokerId,
  type LogIndex,
  NONE,
  type PartitionIndex,
  type Term,
  type TopicId,
} from "../model/ids.ts";
import {
  HIGHEST_METADATA_VERSION,
  LOSS_EPOCHS_METADATA_VERSION,
  newerReleaseError,
} from "../model/metadata-version.ts";
import type { UncopiedEntry } from "../model/uncopied.ts";
import type { Backups } from "./backups.ts";
import { labelsOf } from "./broker-labels.ts";
import { carryLoad } from "./cluster-load.ts";
import { CopyOnWrite } from "./copy-on-write.ts";
import {
  type BrokerRegistration,
  EMPTY_IMAGE,
  type MetadataImage,
  type TopicImage,
} from "./image.ts";
import { configResource } from "./image-configs.ts";
import { NO_CUT_YET } from "./mirror-cuts.ts";
import { assertMark, type MirrorRecord, type StoredMark, switchedMark } from "./mirrors.ts";
import { changeJob, type ReassignmentJob } from "./reassignment-job.ts";
import type {
  BrokerChangeRecord,
  ConfigRecord,
  MetadataRecord,
  PartitionChangeRecord,
  PartitionRecord,
  PartitionState,
  RegisterBrokerRecord,
} from "./records.ts";
import { RemoteDelta, remoteRecords } from "./remote-logs.ts";
import { restoredWith } from "./restores.ts";
import { storedValue } from "./secret-configs.ts";
import { SecurityDelta, securityRecords } from "./security-delta.ts";
import { changeUncopied } from "./uncopied.ts";
import type { StoredVoters } from "./voters.ts";

/** A broker that misses more deletions keeps the logs of the earlier ones, and warns. */
const DELETED_TOPICS_COUNT = 10_000;
/** Snapshots from below this level list no deletions, and a replay of the log must give the same image. */
const DELETED_TOPICS_LEVEL = 12;

export class MetadataDelta {
  readonly base: MetadataImage;
  readonly #brokers: CopyOnWrite<BrokerId, BrokerRegistration>;
  readonly #topics: CopyOnWrite<TopicId, TopicImage>;
  readonly #topicIds: CopyOnWrite<string, TopicId>;
  readonly #configs: CopyOnWrite<string, ReadonlyMap<string, string>>;
  readonly #security: SecurityDelta;
  readonly #remote: RemoteDelta;
  /** Partition arrays that this delta made and may change in place. */
  readonly #ownPartitions = new Map<TopicId, PartitionState[]>();
  readonly #changedPartitions = new Map<TopicId, Set<PartitionIndex>>();
  readonly #deletedTopics = new Set<TopicId>();
  readonly #changedBrokers = new Set<BrokerId>();
  readonly #changedConfigs = new Set<string>();
  #metadataVersion: number;
  #clusterId: MetadataImage["clusterId"];
  #voters: StoredVoters | undefined;
  #lastBrokerEpoch: number;
  #nextProducerId: number;
  #uncleanElectionsCount: number;
  #lastCreatedMs: number;
  /** Set once it differs from the base's. */
  #deletedTopicIds: TopicId[] | undefined;
  #reassignmentJob: ReassignmentJob | undefined;
  #backups: Backups | undefined;
  #uncopied: readonly UncopiedEntry[];
  #recordsCount = 0;

  constructor(base: MetadataImage) {
    this.base = base;
    this.#brokers = new CopyOnWrite(base.brokers);
    this.#topics = new CopyOnWrite(base.topics);
    this.#topicIds = new CopyOnWrite(base.topicIds);
    this.#configs = new CopyOnWrite(base.configs);
    this.#security = new SecurityDelta(base);
    this.#remote = new RemoteDelta(base);
    this.#metadataVersion = base.metadataVersion;
    this.#clusterId = base.clusterId;
    this.#voters = base.voters;
    this.#lastBrokerEpoch = base.lastBrokerEpoch;
    this.#nextProducerId = base.nextProducerId;
    this.#uncleanElectionsCount = base.uncleanElectionsCount;
    this.#lastCreatedMs = base.lastCreatedMs ?? 0;
    this.#reassignmentJob = base.reassignmentJob;
    this.#backups = base.backups;
    this.#uncopied = base.uncopied ?? [];
  }

  /** Computes the delta between two complete images, for loading a snapshot. */
  static between(base: MetadataImage, next: MetadataImage): MetadataDelta {
    const delta = new MetadataDelta(base);
    for (const id of base.topics.keys()) if (!next.topics.has(id)) delta.#deletedTopics.add(id);
    for (const topic of next.topics.values()) {
      const old = base.topics.get(topic.id)?.partitions ?? [];
      topic.partitions.forEach((state, partition) => {
        if (state.partitionEpoch !== old[partition]?.partitionEpoch) {
          delta.#touchPartition(topic.id, partition);
        }
      });
      if (topic.partitions.length === 0) delta.#changedPartitions.set(topic.id, new Set());
    }
    for (const id of new Set([...base.brokers.keys(), ...next.brokers.keys()])) {
      const [left, right] = [base.brokers.get(id), next.brokers.get(id)];
      if (JSON.stringify(left) !== JSON.stringify(right)) delta.#changedBrokers.add(id);
    }
    for (const resource of new Set([...base.configs.keys(), ...next.configs.keys()])) {
      const [left, right] = [base.configs.get(resource), next.configs.get(resource)];
      if (!sameConfigs(left, right)) delta.#changedConfigs.add(resource);
    }
    return delta;
  }

  /** The changed partitions by topic, including new topics. */
  get changedPartitions(): ReadonlyMap<TopicId, ReadonlySet<PartitionIndex>> {
    return this.#changedPartitions;
  }

  get deletedTopics(): ReadonlySet<TopicId> {
    return this.#deletedTopics;
  }

  /** Registered, changed or unregistered. */
  get changedBrokers(): ReadonlySet<BrokerId> {
    return this.#changedBrokers;
  }

  /** Keys as in an image's `configs`. */
  get changedConfigs(): ReadonlySet<string> {
    return this.#changedConfigs;
  }

  get recordsCount(): number {
    return this.#recordsCount;
  }

  replayAll(records: readonly MetadataRecord[]): void {
    for (const record of records) this.replay(record);
  }

  replay(record: MetadataRecord): void {
    this.#recordsCount++;
    assert(
      this.#metadataVersion > 0 || record.type === "feature-level",
      `the first record of a cluster is its metadata.version, not ${record.type}`,
    );
    switch (record.type) {
      case "feature-level":
        assert(
          record.level >= this.#metadataVersion,
          `metadata.version falls from ${this.#metadataVersion} to ${record.level}`,
        );
        if (record.level > HIGHEST_METADATA_VERSION) {
          throw newerReleaseError("the cluster's metadata", record.level);
        }
        this.#metadataVersion = record.level;
        return;
      case "cluster":
        assert(this.#clusterId === undefined, `the cluster ${this.#clusterId} is founded twice`);
        this.#clusterId = record.clusterId;
        return;
      case "register-broker":
        this.#registerBroker(record);
        return;
      case "broker-change":
        this.#changeBroker(record);
        return;
      case "unregister-broker":
        assert(
          this.#brokers.change().delete(record.brokerId),
          `broker ${record.brokerId} is unregistered twice`,
        );
        this.#changedBrokers.add(record.brokerId);
        return;
      case "voters": {
        const { type: _type, ...voters } = record;
        assert(voters.ids.length > 0, "there is at least one voter");
        this.#voters = voters;
        return;
      }
      case "topic":
        assert(!this.#topics.current.has(record.topicId), `topic id ${record.topicId} twice`);
        assert(!this.#topicIds.current.has(record.name), `topic ${record.name} is created twice`);
        this.#setTopic(record.topicId, record.name, []);
        if (record.origin) this.#changeTopic(record.topicId, { origin: record.origin });
        if (record.rewind) this.#changeTopic(record.topicId, { rewind: record.rewind });
        this.#topicIds.change().set(record.name, record.topicId);
        this.#changedPartitions.set(record.topicId, new Set());
        return;
      case "topic-restoring":
        this.#changeTopic(record.topicId, { restoring: record.source });
        return;
      case "setting-origins": {
        const { inherited, local, topicId } = record;
        this.#changeTopic(topicId, { settingOrigins: { inherited, local } });
        return;
      }
      case "uncopied":
        this.#uncopied = changeUncopied(this.#uncopied, record);
        return;
      case "restore-finished":
        this.#finishRestore(this.#topic(record.topicId));
        return;
      case "topic-mirror":
      case "mirror-progress":
      case "mirror-cuts":
      case "mirrors-switched":
        this.#changeMirrors(record);
        return;
      case "remove-topic":
        this.#removeTopic(record.topicId);
        return;
      case "rename-topic":
        this.#renameTopic(this.#topic(record.topicId), record.name);
        return;
      case "partition":
        this.#addPartition(record);
        return;
      case "partition-change":
        this.#changePartition(record);
        return;
      case "config":
        this.#setConfig(record);
        return;
      case "producer-ids":
        assert(
          record.nextProducerId >= this.#nextProducerId,
          `producer ids fall from ${this.#nextProducerId} to ${record.nextProducerId}`,
        );
        this.#nextProducerId = record.nextProducerId;
        return;
      case "counters":
        this.#lastBrokerEpoch = Math.max(this.#lastBrokerEpoch, record.lastBrokerEpoch);
        this.#uncleanElectionsCount = record.uncleanElectionsCount;
        this.#deletedTopicIds = record.deletedTopicIds?.slice();
        this.#lastCreatedMs = Math.max(this.#lastCreatedMs, record.lastCreatedMs ?? 0);
        return;
      case "reassignment-job": {
        const { type: _type, ...job } = record;
        this.#reassignmentJob = job;
        return;
      }
      case "reassignment-job-change":
        this.#reassignmentJob = changeJob(this.#reassignmentJob, record);
        return;
      case "backups": {
        const { type: _type, ...backups } = record;
        this.#backups = backups;
        return;
      }
      case "remote-log":
      case "remote-tokens":
        this.#remote.replay(record, this.#topics.current);
        return;
      case "acl":
      case "remove-acl":
      case "scram-credential":
      case "client-quota":
      case "topic-limit":
        this.#security.replay(record);
        return;
      default:
        unreachable(record);
    }
  }

  /** The image after the entry at `index`. The delta must not be changed any more. */
  apply(index: LogIndex, term: Term): MetadataImage {
    carryLoad(this.base.topics, this.#topics.current, this.#changedPartitions, this.#deletedTopics);
    const deletedTopicIds =
      this.#deletedTopicIds?.slice(-DELETED_TOPICS_COUNT) ?? this.base.deletedTopicIds;
    return {
      index,
      term,
      metadataVersion: this.#metadataVersion,
      clusterId: this.#clusterId,
      brokers: this.#brokers.current,
      lastBrokerEpoch: this.#lastBrokerEpoch,
      topics: this.#topics.current,
      topicIds: this.#topicIds.current,
      configs: this.#configs.current,
      ...this.#security.current,
      ...this.#remote.current,
      nextProducerId: this.#nextProducerId,
      uncleanElectionsCount: this.#uncleanElectionsCount,
      ...(this.#lastCreatedMs > 0 && { lastCreatedMs: this.#lastCreatedMs }),
      ...(this.#voters && { voters: this.#voters }),
      ...(deletedTopicIds && { deletedTopicIds }),
      ...(this.#reassignmentJob === undefined ? {} : { reassignmentJob: this.#reassignmentJob }),
      ...(this.#backups === undefined ? {} : { backups: this.#backups }),
      ...(this.#uncopied.length === 0 ? {} : { uncopied: this.#uncopied }),
    };
  }

  #registerBroker(record: RegisterBrokerRecord): void {
    const { type: _type, brokerId, brokerEpoch, ...rest } = record;
    assert(
      brokerEpoch > (this.#brokers.current.get(brokerId)?.epoch ?? 0),
      `broker ${brokerId} registers with an old epoch ${brokerEpoch}`,
    );
    this.#lastBrokerEpoch = Math.max(this.#lastBrokerEpoch, brokerEpoch);
    this.#brokers.change().set(brokerId, {
      id: brokerId,
      epoch: brokerEpoch,
      ...rest,
      fenced: true,
      inControlledShutdown: false,
    });
    this.#changedBrokers.add(brokerId);
  }

  #changeBroker(record: BrokerChangeRecord): void {
    const broker = this.#brokers.current.get(record.brokerId);
    assert(
      broker?.epoch === record.brokerEpoch,
      `broker ${record.brokerId} has epoch ${broker?.epoch}, not ${record.brokerEpoch}`,
    );
    this.#brokers.change().set(broker.id, {
      ...broker,
      fenced: record.fenced ?? broker.fenced,
      inControlledShutdown: record.inControlledShutdown ?? broker.inControlledShutdown,
      ...labelsOf(record),
      ...(record.profile && { profile: record.profile }),
    });
    this.#changedBrokers.add(broker.id);
  }

  #changeTopic(topicId: TopicId, change: Partial<TopicImage>): void {
    this.#topics.change().set(topicId, { ...this.#topic(topicId), ...change });
  }

  #removeTopic(topicId: TopicId): void {
    const topic = this.#topics.current.get(topicId);
    assert(topic !== undefined, `topic ${topicId} is removed twice`);
    this.#topics.change().delete(topicId);
    this.#topicIds.change().delete(topic.name);
    this.#changedPartitions.delete(topicId);
    this.#deletedTopics.add(topicId);
    if (this.#metadataVersion >= DELETED_TOPICS_LEVEL) {
      this.#deletedTopicIds ??= [...(this.base.deletedTopicIds ?? [])];
      this.#deletedTopicIds.push(topicId);
    }
    this.#remote.removeTopic(topicId);
    const resource = configResource("topic", topic.name);
    if (this.#configs.current.has(resource)) {
      this.#configs.change().delete(resource);
      this.#changedConfigs.add(resource);
    }
  }

  #renameTopic({ id, name: old }: TopicImage, name: string): void {
    assert(!this.#topicIds.current.has(name), `topic ${old} is renamed to the topic ${name}`);
    this.#changeTopic(id, { name });
    this.#topicIds.change().delete(old);
    this.#topicIds.change().set(name, id);
    for (const [key, value] of this.#configs.current.get(configResource("topic", old)) ?? []) {
      this.#setConfig({ type: "config", resource: "topic", name: old, key, value: null });
      this.#setConfig({ type: "config", resource: "topic", name, key, value });
    }
  }

  #finishRestore(topic: TopicImage): void {
    assert(topic.restoring !== undefined, `topic ${topic.id} is not being restored`);
    for (const { restoring: _source, ...done } of restoredWith(
      topic,
      this.#topics.current.values(),
    )) {
      this.#topics.change().set(done.id, done);
      this.#bumpLeaderEpochs(done);
    }
  }

  #bumpLeaderEpochs({ id: topicId, partitions }: TopicImage): void {
    for (const [partition, { leader }] of partitions.entries()) {
      this.#changePartition({ type: "partition-change", topicId, partition, leader });
    }
  }

  #changeMirrors(record: MirrorRecord): void {
    if (record.type === "mirror-progress") {
      const { problem, reportedMs } = record;
      for (const [topicId, caughtUpMs, lag] of record.topics) {
        const { mirror } = this.#topic(topicId);
        assert(mirror !== undefined, `topic ${topicId} is not a mirror`);
        this.#setMark(topicId, { ...mirror, reportedMs, caughtUpMs, lag, problem });
      }
    } else if (record.type === "mirror-cuts") {
      for (const [topicId, change] of record.topics) {
        const topic = this.#topic(topicId);
        assert(topic.mirror !== undefined, `topic ${topicId} is not a mirror`);
        const { cut, ...mark } = topic.mirror;
        this.#setMark(
          topicId,
          change ? { ...mark, cut: { ...NO_CUT_YET, ...cut, ...change } } : mark,
        );
        if (cut === undefined) this.#bumpLeaderEpochs(topic);
      }
    } else if (record.type === "mirrors-switched") {
      for (const topicId of record.topicIds) {
        const topic = this.#topic(topicId);
        const { mark, rewind } = switchedMark(topic.mirror, record, topic.partitions.length);
        this.#setMark(topicId, mark);
        if (rewind) this.#changeTopic(topicId, { rewind });
        this.#bumpLeaderEpochs(topic);
      }
    } else {
      const { mark, rewind, topicId } = record;
      this.#setMark(topicId, mark);
      if (rewind) this.#changeTopic(topicId, { rewind });
      for (const [partition, old] of this.#topic(topicId).partitions.entries()) {
        if (old.leaderEpoch >= mark.ownEpoch) continue;
        const epochs = { leaderEpoch: mark.ownEpoch, partitionEpoch: old.partitionEpoch + 1 };
        this.#partitionsOf(topicId)[partition] = { ...old, ...epochs };
        this.#touchPartition(topicId, partition);
      }
    }
  }

  #setMark(topicId: TopicId, mirror: StoredMark | undefined): void {
    const { mirror: old, ...topic } = this.#topic(topicId);
    assertMark(topic.name, old, mirror);
    this.#topics.change().set(topicId, mirror === undefined ? topic : { mirror, ...topic });
  }

  #topic(topicId: TopicId): TopicImage {
    const topic = this.#topics.current.get(topicId);
    assert(topic !== undefined, `topic ${topicId} does not exist`);
    return topic;
  }

  #addPartition(record: PartitionRecord): void {
    const { type: _type, topicId, partition, ...state } = record;
    const partitions = this.#partitionsOf(topicId);
    assert(partition === partitions.length, `${topicId}-${partition} does not follow its topic`);
    partitions.push(state);
    this.#lastCreatedMs = Math.max(this.#lastCreatedMs, state.createdMs ?? 0);
    this.#touchPartition(topicId, partition);
  }

  #changePartition(record: PartitionChangeRecord): void {
    const { topicId, partition } = record;
    const partitions = this.#partitionsOf(topicId);
    const old = partitions[partition];
    assert(old !== undefined, `partition ${topicId}-${partition} does not exist`);
    const { failed = old.failed ?? [] } = record;
    const lost = record.lastKnownLeaderLost ?? old.lastKnownLeaderLost ?? false;
    const leaderEpoch = old.leaderEpoch + (record.leader === undefined ? 0 : 1);
    const isLoss = record.unclean === true && this.#metadataVersion >= LOSS_EPOCHS_METADATA_VERSION;
    const lossEpoch = isLoss ? leaderEpoch : old.lossEpoch;
    partitions[partition] = {
      replicas: record.replicas ?? old.replicas,
      directories: record.directories ?? old.directories,
      isr: record.isr ?? old.isr,
      elr: record.elr ?? old.elr,
      lastKnownLeader: record.lastKnownLeader ?? old.lastKnownLeader,
      adding: record.adding ?? old.adding,
      removing: record.removing ?? old.removing,
      leader: record.leader ?? old.leader,
      leaderEpoch,
      partitionEpoch: old.partitionEpoch + 1,
      ...(failed.length > 0 ? { failed } : {}),
      ...(lost ? { lastKnownLeaderLost: true } : {}),
      ...(old.createdMs === undefined ? {} : { createdMs: old.createdMs }),
      ...(lossEpoch === undefined ? {} : { lossEpoch }),
    };
    if (record.unclean === true) this.#uncleanElectionsCount++;
    this.#touchPartition(topicId, partition);
  }

  #setConfig({ resource, name, key, value }: ConfigRecord): void {
    const id = configResource(resource, name);
    const values = new Map(this.#configs.current.get(id));
    if (value === null) values.delete(key);
    // An older release's log may hold a secret. It must not reach the image, and so no snapshot.
    else values.set(key, storedValue(resource, key, value));
    if (values.size === 0) this.#configs.change().delete(id);
    else this.#configs.change().set(id, values);
    this.#changedConfigs.add(id);
  }

  #partitionsOf(topicId: TopicId): PartitionState[] {
    const own = this.#ownPartitions.get(topicId);
    if (own !== undefined) return own;
    const topic = this.#topic(topicId);
    return this.#setTopic(topicId, topic.name, [...topic.partitions]);
  }

  #setTopic(id: TopicId, name: string, partitions: PartitionState[]): PartitionState[] {
    this.#topics.change().set(id, { ...this.#topics.current.get(id), id, name, partitions });
    this.#ownPartitions.set(id, partitions);
    return partitions;
  }

  #touchPartition(topicId: TopicId, partition: PartitionIndex): void {
    const touched = this.#changedPartitions.get(topicId);
    if (touched === undefined) this.#changedPartitions.set(topicId, new Set([partition]));
    else touched.add(partition);
  }
}

function sameConfigs(
  left: ReadonlyMap<string, string> | undefined,
  right: ReadonlyMap<string, string> | undefined,
): boolean {
  if (left?.size !== right?.size) return false;
  return [...(left ?? [])].every(([key, value]) => right?.get(key) === value);
}

/** The image that the records of a whole log, or of a snapshot, add up to. */
export function recordsToImage(
  records: readonly MetadataRecord[],
  index: LogIndex,
  term: Term,
): MetadataImage {
  const delta = new MetadataDelta(EMPTY_IMAGE);
  delta.replayAll(records);
  return delta.apply(index, term);
}

/**
 * Yields an image as records, for a snapshot. Equal images give the same records in the same order.
 */
export function* imageToRecords(image: MetadataImage): Generator<MetadataRecord, void, undefined> {
  if (image.metadataVersion === 0) return;
  yield { type: "feature-level", name: "metadata.version", level: image.metadataVersion };
  if (image.clusterId !== undefined) yield { type: "cluster", clusterId: image.clusterId };
  for (const broker of [...image.brokers.values()].sort((left, right) => left.id - right.id)) {
    const { id: brokerId, epoch: brokerEpoch, fenced, inControlledShutdown, ...rest } = broker;
    yield { type: "register-broker", brokerId, brokerEpoch, ...rest };
    if (!fenced || inControlledShutdown) {
      yield { type: "broker-change", brokerId, brokerEpoch, fenced, inControlledShutdown };
    }
  }
  if (image.voters) yield { type: "voters", ...image.voters };
  for (const topicId of [...image.topics.keys()].sort(compareText)) {
    const topic = image.topics.get(topicId) as TopicImage;
    yield {
      type: "topic",
      topicId,
      name: topic.name,
      ...(topic.origin && { origin: topic.origin }),
      ...(topic.rewind && { rewind: topic.rewind }),
    };
    if (topic.restoring) yield { type: "topic-restoring", topicId, source: topic.restoring };
    if (topic.mirror) yield { type: "topic-mirror", topicId, mark: topic.mirror };
    for (const [partition, state] of topic.partitions.entries()) {
      yield { type: "partition", topicId, partition, ...state };
    }
    if (topic.settingOrigins) yield { type: "setting-origins", topicId, ...topic.settingOrigins };
  }
  for (const resourceId of [...image.configs.keys()].sort(compareText)) {
    const values = image.configs.get(resourceId) as ReadonlyMap<string, string>;
    const cut = resourceId.indexOf(":");
    const resource = resourceId.slice(0, cut) as ConfigRecord["resource"];
    for (const key of [...values.keys()].sort(compareText)) {
      const value = values.get(key) as string;
      yield { type: "config", resource, name: resourceId.slice(cut + 1), key, value };
    }
  }
  yield* remoteRecords(image);
  if (image.backups !== undefined) yield { type: "backups", ...image.backups };
  if (image.uncopied) yield { type: "uncopied", entries: image.uncopied, cleared: [] };
  yield* securityRecords(image);
  if (image.reassignmentJob !== undefined)
    yield { type: "reassignment-job", ...image.reassignmentJob };
  const { nextProducerId, lastBrokerEpoch, uncleanElectionsCount, deletedTopicIds } = image;
  yield { type: "producer-ids", brokerId: NONE, brokerEpoch: NONE, nextProducerId };
  yield {
    type: "counters",
    lastBrokerEpoch,
    uncleanElectionsCount,
    ...(deletedTopicIds && { deletedTopicIds }),
    ...(image.lastCreatedMs !== undefined && { lastCreatedMs: image.lastCreatedMs }),
  };
}
