/**
 * Computes the metadata with which a survivor starts a quorum alone. The lost voters may have
 * committed entries that it never saw, so every counter jumps past what they can have handed out.
 */

import { assert } from "../../core/base/assert.ts";
import { utf8 } from "../../core/base/bytes.ts";
import { murmur2 } from "../../core/base/murmur2.ts";
import { PRODUCER_IDS_SKIP, skipProducerIds } from "../../core/metadata/decide/producer-ids.ts";
import type { MetadataImage, TopicImage } from "../../core/metadata/image.ts";
import { isActive } from "../../core/metadata/reassignment-job.ts";
import type { PartitionState } from "../../core/metadata/records.ts";
import {
  lostIncarnation,
  RECOVERY_EPOCH_STEP,
  withRecovery,
} from "../../core/metadata/recoveries.ts";
import {
  type BrokerId,
  type DirectoryId,
  NONE,
  partitionKey,
  type Term,
  type TopicId,
} from "../../core/model/ids.ts";
import { LOSS_EPOCHS_METADATA_VERSION } from "../../core/model/metadata-version.ts";
import type { StoredReplica } from "../storage/directory/inventory.ts";

/** Any node of the old cluster is then far enough behind to be sent the snapshot. */
const INDEX_STEP = 1_000_000_000;

/**
 * - `in-sync`: the survivor has every acknowledged record, as far as its metadata knows.
 * - `elsewhere`: another surviving broker has them.
 * - `behind`: no survivor is known to have them, and this one leads with what it has. That may be
 *   everything: only the lost brokers knew whether anything was written after it left the ISR.
 * - `offline`: no other survivor has them, and this one has no intact copy.
 */
export type PartitionOutcome = "in-sync" | "elsewhere" | "behind" | "offline";

export interface RecoveredPartition {
  readonly topic: string;
  readonly partition: number;
  readonly outcome: PartitionOutcome;
  readonly replicas: readonly BrokerId[];
  /** The brokers that had every acknowledged record. */
  readonly inSync: readonly BrokerId[];
  readonly stored: StoredReplica | undefined;
  /** Why the survivor's log is not intact. */
  readonly damage: string | undefined;
}

export interface RecoveryOptions {
  readonly id: string;
  readonly self: BrokerId;
  readonly lost: readonly BrokerId[];
  readonly term: Term;
  readonly stored: readonly StoredReplica[];
  /** The survivor's log directories that are present. */
  readonly directories: readonly DirectoryId[];
  /** Whether an intact log may lack acknowledged records, even if the metadata has it in sync. */
  readonly mayLackTail: (replica: StoredReplica, topic: string) => boolean;
  /** The highest leader epoch in the object store, by partition. */
  readonly storedEpochs: ReadonlyMap<string, number>;
  readonly wallMs: number;
}

export function recoverImage(
  before: MetadataImage,
  options: RecoveryOptions,
): { readonly image: MetadataImage; readonly partitions: readonly RecoveredPartition[] } {
  const { lost, self, wallMs } = options;
  assert(!lost.includes(self), "the survivor is not lost");
  const onDisk = new Map(
    options.stored.map((replica) => [partitionKey(replica.topicId, replica.partition), replica]),
  );
  const partitions: RecoveredPartition[] = [];
  const topics = new Map<TopicId, TopicImage>();
  for (const topic of before.topics.values()) {
    const states = topic.partitions.map((state, partition) => {
      const stored = onDisk.get(partitionKey(topic.id, partition));
      const storedEpoch = options.storedEpochs.get(partitionKey(topic.id, partition)) ?? 0;
      const inSync = inSyncOf(state);
      const damage = stored?.damage ?? missingLog(state, stored, options);
      const outcome = outcomeOf({ damage, inSync, stored, topic: topic.name }, options);
      // A leader with an incomplete log would cost the intact replicas their place in the ELR.
      const givesWay = outcome === "elsewhere" && (damage !== undefined || inSync.includes(self));
      const members =
        outcome === "offline"
          ? offline(state, self)
          : amongSurvivors(state, stored, { self, lost: givesWay ? [...lost, self] : lost });
      const { elr } = members;
      assert(
        elr.every((id) => members.replicas.includes(id)),
        "only replicas may be elected",
      );
      const leadsHere = outcome === "in-sync" || outcome === "behind";
      assert(elr.includes(self) === leadsHere, "the survivor may lead only where the plan says so");
      assert(
        outcome === "offline" || !elr.some((id) => lost.includes(id)),
        "only an offline partition waits for a lost broker",
      );
      const { replicas } = state;
      partitions.push({ topic: topic.name, partition, outcome, replicas, inSync, stored, damage });
      const leaderEpoch =
        Math.max(state.leaderEpoch, stored?.leaderEpoch ?? 0, storedEpoch) + RECOVERY_EPOCH_STEP;
      return {
        ...members,
        ...(before.metadataVersion >= LOSS_EPOCHS_METADATA_VERSION && { lossEpoch: leaderEpoch }),
        ...(state.createdMs !== undefined && { createdMs: state.createdMs }),
        isr: [],
        leader: NONE,
        leaderEpoch,
        partitionEpoch: state.partitionEpoch + RECOVERY_EPOCH_STEP,
      };
    });
    topics.set(topic.id, { ...topic, partitions: states });
  }
  const brokers = [...before.brokers.values()].map((broker) => ({
    ...broker,
    incarnationId: lost.includes(broker.id) ? lostIncarnation(broker.id) : broker.incarnationId,
    fenced: true,
    inControlledShutdown: false,
  }));
  const job = before.reassignmentJob;
  const uncleanCount = partitions.filter(({ outcome }) => outcome === "behind").length;
  const image: MetadataImage = {
    ...withRecovery(before, options.id),
    index: before.index + INDEX_STEP,
    term: options.term + RECOVERY_EPOCH_STEP,
    brokers: new Map(brokers.map((broker) => [broker.id, broker])),
    lastBrokerEpoch: before.lastBrokerEpoch + RECOVERY_EPOCH_STEP,
    topics,
    // The lost entries may hold a skip too.
    nextProducerId: skipProducerIds(
      before.nextProducerId + 2 * PRODUCER_IDS_SKIP,
      murmur2(utf8(options.id)),
    ),
    uncleanElectionsCount: before.uncleanElectionsCount + uncleanCount,
    // The lost cluster's last point may have the only copy of something, so it must not expire.
    ...(before.backups && { backups: { ...before.backups, firstStartedMs: null } }),
    ...(job !== undefined &&
      isActive(job) && {
        reassignmentJob: { ...job, state: "cancelled", endedMs: wallMs, waiting: [], moving: [] },
      }),
  };
  return { image, partitions };
}

function inSyncOf(state: PartitionState): readonly BrokerId[] {
  const { elr, isr, lastKnownLeader, lastKnownLeaderLost, replicas } = state;
  const last = lastKnownLeaderLost === true ? NONE : lastKnownLeader;
  return replicas.filter((id) => isr.includes(id) || elr.includes(id) || id === last);
}

function missingLog(
  state: PartitionState,
  stored: StoredReplica | undefined,
  { directories: present, self }: RecoveryOptions,
): string | undefined {
  const { directories, lastKnownLeader, replicas } = state;
  const directory = directories[replicas.indexOf(self)] ?? "";
  // If the log's own drive is gone, a copy on another drive may be an old one.
  if (stored !== undefined && (directory === "" || present.includes(directory))) return undefined;
  // The broker may not have created the log of a new partition yet.
  const isNew = directory === "" && lastKnownLeader !== self;
  if (isNew || !inSyncOf(state).includes(self)) return undefined;
  return "the log is missing; check that every drive of log.dirs is mounted";
}

function outcomeOf(
  {
    damage,
    inSync,
    stored,
    topic,
  }: Pick<RecoveredPartition, "damage" | "inSync" | "stored" | "topic">,
  { lost, mayLackTail, self }: RecoveryOptions,
): PartitionOutcome {
  const isDamaged = damage !== undefined;
  const isInDoubt = stored !== undefined && mayLackTail(stored, topic);
  if (inSync.includes(self) && !isDamaged && !isInDoubt) return "in-sync";
  const others = inSync.filter((id) => id !== self);
  if (others.some((id) => !lost.includes(id))) return "elsewhere";
  return stored === undefined || (isDamaged && others.length > 0) ? "offline" : "behind";
}

type Members = Omit<PartitionState, "isr" | "leader" | "leaderEpoch" | "partitionEpoch">;

/** The partition waits for a lost broker to return with its disk, or for an unclean election. */
function offline(state: PartitionState, self: BrokerId): Members {
  const { failed: _, lastKnownLeaderLost, ...rest } = state;
  const { elr, isr, lastKnownLeader, replicas } = state;
  const failed = (state.failed ?? []).filter((id) => id !== self);
  const others = replicas.filter((id) => id !== self && (isr.includes(id) || elr.includes(id)));
  const members = { ...rest, elr: others, ...(failed.length > 0 && { failed }) };
  if (lastKnownLeader !== self && lastKnownLeader !== NONE)
    return { ...members, ...(lastKnownLeaderLost && { lastKnownLeaderLost }) };
  if (others.length > 0) return { ...members, lastKnownLeader: NONE };
  return { ...members, lastKnownLeader: self, lastKnownLeaderLost: true };
}

/**
 * The surviving in-sync replicas form the ELR, and the controller elects one as usual. The lost ones
 * are added again, as by a reassignment. Until that completes, they do not count towards
 * `min.insync.replicas`, and an unclean election does not choose them by itself.
 */
function amongSurvivors(
  state: PartitionState,
  stored: StoredReplica | undefined,
  { lost, self }: Pick<RecoveryOptions, "lost" | "self">,
): Members {
  const isLost = (id: BrokerId): boolean => lost.includes(id);
  const complete = inSyncOf(state).filter((id) => !isLost(id));
  const elr = complete.length > 0 ? complete : [self];
  const kept = state.replicas.filter((id) => !(isLost(id) && state.removing.includes(id)));
  const replicas = [...new Set([...kept, ...elr])];
  const directoryOf = (id: BrokerId): string => {
    if (id === self && complete.length === 0) return stored?.directoryId ?? "";
    return isLost(id) ? "" : (state.directories[state.replicas.indexOf(id)] ?? "");
  };
  return {
    replicas,
    directories: replicas.map(directoryOf),
    elr,
    lastKnownLeader: NONE,
    adding: replicas.filter((id) => isLost(id) || (state.adding.includes(id) && !elr.includes(id))),
    removing: state.removing.filter((id) => !isLost(id)),
  };
}
