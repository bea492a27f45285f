/** Finds a partition's replica on this broker, or the error and leader hint for the client. */

import type { ItemError } from "../../core/metadata/commands.ts";
import type { MetadataImage } from "../../core/metadata/image.ts";
import { readOnlyError } from "../../core/metadata/mirrors.ts";
import type { ErrorCode } from "../../core/model/errors.ts";
import { OttlaError, toOttlaError } from "../../core/model/errors.ts";
import {
  type BrokerId,
  type LeaderEpoch,
  NONE,
  type Offset,
  type PartitionIndex,
  type TopicId,
} from "../../core/model/ids.ts";
import { SCHEDULED_TOPIC } from "../../core/model/internal-topics.ts";
import type { Timers } from "../../ports/clock.ts";
import { LeaderReplica } from "../replication/leader-replica.ts";
import type { ReadableReplica } from "../replication/readable-replica.ts";
import type { ReplicaManager } from "../replication/replica-manager.ts";
import type { LeaderHint } from "./leader-hint.ts";
import type { MetadataBarrier } from "./metadata-barrier.ts";
import { Openings } from "./openings.ts";

export interface PartitionsOptions {
  readonly self: BrokerId;
  readonly image: () => MetadataImage;
  readonly replicas: ReplicaManager;
  readonly isCurrent: () => boolean;
  readonly barrier: Pick<MetadataBarrier, "pass">;
}

/** Why this broker cannot serve a partition, and its leader if known. */
export interface Refusal {
  readonly error: ItemError;
  readonly leader: LeaderHint | undefined;
}

export class Partitions {
  /** A request passes through it before it looks up its partition. */
  readonly openings: Openings;
  readonly #options: PartitionsOptions;

  constructor(timers: Timers, options: PartitionsOptions) {
    this.openings = new Openings(timers, options);
    this.#options = options;
  }

  get metadataVersion(): number {
    return this.#options.image().metadataVersion;
  }

  /** The leader replica, if it is on this broker and has started. */
  leader(topic: string, partition: PartitionIndex): LeaderReplica | undefined {
    const topicId = this.#options.image().topicIds.get(topic);
    return topicId === undefined || this.isRestoring(topicId)
      ? undefined
      : this.#options.replicas.get(topicId, partition)?.leader;
  }

  /** The replica here that a consumer may read; with `anyReplica` it may be one that follows. */
  readable(
    topic: string,
    partition: PartitionIndex,
    anyReplica: boolean,
  ): ReadableReplica | undefined {
    const topicId = this.#options.image().topicIds.get(topic);
    if (topicId === undefined || this.isRestoring(topicId)) return undefined;
    const host = this.#options.replicas.get(topicId, partition);
    return host?.leader ?? (anyReplica ? host?.follower : undefined);
  }

  /** Such a topic has no leader and no readable replica for clients. */
  isRestoring(topicId: TopicId): boolean {
    return this.#options.image().topics.get(topicId)?.restoring !== undefined;
  }

  /** As `require`, for the restore itself. */
  requireRestoring(topic: string, partition: PartitionIndex): LeaderReplica {
    const topicId = this.#options.image().topicIds.get(topic);
    const leader =
      topicId === undefined ? undefined : this.#options.replicas.get(topicId, partition)?.leader;
    if (leader !== undefined && this.isRestoring(leader.name.topicId)) return leader;
    if (leader !== undefined) {
      // This may be the deleted topic of the same name, on a broker whose metadata lags.
      throw new OttlaError("LEADER_NOT_AVAILABLE", `topic ${topic} is not being restored`);
    }
    const { code, message } = this.refusal(topic, partition).error;
    throw new OttlaError(code, message);
  }

  /** `__scheduled` holds records for all topics, so no consumer may read it. */
  readRefusal(topic: string): ItemError | undefined {
    if (topic !== SCHEDULED_TOPIC) return undefined;
    const message = `topic ${topic} cannot be read; \`ottla schedule list\` shows what is pending`;
    return { code: "TOPIC_AUTHORIZATION_FAILED", message };
  }

  /** The leader according to this broker's metadata, if there is one. */
  hint(topic: string, partition: PartitionIndex): LeaderHint | undefined {
    const image = this.#options.image();
    const topicId = image.topicIds.get(topic);
    const state =
      topicId === undefined ? undefined : image.topics.get(topicId)?.partitions[partition];
    if (state === undefined || state.leader === NONE) return undefined;
    return { brokerId: state.leader, leaderEpoch: state.leaderEpoch };
  }

  /** The reason why `leader` returned undefined. */
  refusal(topic: string, partition: PartitionIndex): Refusal {
    const { self, image: imageOf, isCurrent, replicas } = this.#options;
    const image = imageOf();
    const topicId = image.topicIds.get(topic);
    const found = topicId === undefined ? undefined : image.topics.get(topicId);
    if (topicId === undefined || found === undefined) {
      const { code, message } = missingTopic(topic, isCurrent());
      return refuse(code, message);
    }
    const state = found.partitions[partition];
    if (state === undefined) {
      const last = found.partitions.length - 1;
      return refuse(
        "UNKNOWN_TOPIC_OR_PARTITION",
        `topic ${topic} has no partition ${partition}; expected 0 to ${last}`,
      );
    }
    if (replicas.get(topicId, partition)?.offline === true && state.leader === self) {
      return refuse("KAFKA_STORAGE_ERROR", `the replica of ${topic}-${partition} here is offline`);
    }
    if (found.restoring !== undefined && state.leader === self) {
      return refuse("LEADER_NOT_AVAILABLE", `topic ${topic} is being restored`);
    }
    if (state.leader === NONE || state.leader === self) {
      return refuse("LEADER_NOT_AVAILABLE", `${topic}-${partition} has no leader at the moment`);
    }
    return {
      ...refuse(
        "NOT_LEADER_OR_FOLLOWER",
        `broker ${state.leader} leads ${topic}-${partition}, not broker ${self}`,
      ),
      leader: { brokerId: state.leader, leaderEpoch: state.leaderEpoch },
    };
  }

  /**
   * The error for an offset past the end of a leader's log. A deposed leader lacks its successor's
   * records, and OFFSET_OUT_OF_RANGE makes a client reset its position. So the leader first
   * confirms that it still leads, and otherwise returns NOT_LEADER_OR_FOLLOWER.
   */
  async beyondEnd(leader: ReadableReplica, offset: Offset): Promise<ItemError> {
    const { barrier, image, self } = this.#options;
    const { topic, topicId, partition } = leader.name;
    const error = outOfRange(leader, offset);
    const isCurrent = await barrier.pass();
    const state = image().topics.get(topicId)?.partitions[partition];
    if (isCurrent && state?.leaderEpoch === leader.leaderEpoch) return error;
    const message = `broker ${self} has no offset ${offset} of ${topic}-${partition}, and may not be its leader any more`;
    return { code: "NOT_LEADER_OR_FOLLOWER", message };
  }

  /** The error for a writer of a mirror or a demoted topic. */
  writeRefusal({ name }: LeaderReplica): OttlaError | undefined {
    return readOnlyError(this.#options.image(), name.topicId);
  }

  /** As `leader`; throws the refusal's error. */
  require(topic: string, partition: PartitionIndex): LeaderReplica {
    const leader = this.leader(topic, partition);
    if (leader !== undefined) return leader;
    const { code, message } = this.refusal(topic, partition).error;
    throw new OttlaError(code, message);
  }
}

/**
 * The error for a topic that is missing from the metadata. `isCurrent` is false while the metadata
 * may predate this broker's start. The topic may then exist, and calling it unknown would make a
 * producer drop records.
 */
export function missingTopic(name: string, isCurrent: boolean): ItemError {
  if (isCurrent) {
    return { code: "UNKNOWN_TOPIC_OR_PARTITION", message: `topic ${name} is not known` };
  }
  const message = `topic ${name} is not known yet: the broker is starting`;
  return { code: "LEADER_NOT_AVAILABLE", message };
}

/**
 * KIP-320: the error for a client with another leader epoch. Undefined if it matches or is unknown.
 */
export function epochRefusal(
  known: LeaderEpoch,
  leader: Pick<ReadableReplica, "leaderEpoch">,
): ItemError | undefined {
  if (known === NONE || known === leader.leaderEpoch) return undefined;
  const code = known < leader.leaderEpoch ? "FENCED_LEADER_EPOCH" : "UNKNOWN_LEADER_EPOCH";
  return { code, message: `leader epoch is ${leader.leaderEpoch}, the request names ${known}` };
}

/** KIP-516: offsets of a deleted topic do not apply to a new topic with the same name. */
export function topicRefusal(
  known: TopicId | undefined,
  { name }: Pick<ReadableReplica, "name">,
): ItemError | undefined {
  if (known === undefined || known === name.topicId) return undefined;
  const message = `topic ${name.topic} has the id ${name.topicId} here, the request names ${known}`;
  return { code: "UNKNOWN_TOPIC_ID", message };
}

export function itemError(error: OttlaError): ItemError {
  const { code, message, field } = error;
  return field === undefined ? { code, message } : { code, message, field };
}

/**
 * The error for a partition whose log threw. A log closes during a read when its replica moves away
 * or the broker stops, so the client is sent to find the new leader.
 */
export function partitionError(
  topic: string,
  partition: PartitionIndex,
  thrown: unknown,
): ItemError {
  const error = itemError(toOttlaError(thrown));
  if (error.code !== "CLOSED") return error;
  const message = `the log of ${topic}-${partition} was closed on this broker because its leader is changing`;
  return { code: "NOT_LEADER_OR_FOLLOWER", message };
}

/** Whether the replica is a follower, which may be behind the leader (KIP-392). */
export function isFollower(replica: ReadableReplica): boolean {
  return !(replica instanceof LeaderReplica);
}

/**
 * A follower's error for an offset that it lacks, or has in another epoch: only the leader can
 * judge it (KIP-392). Clients then ask the leader and keep their position, which some would reset
 * after OFFSET_OUT_OF_RANGE.
 */
export function offsetNotAvailable(replica: ReadableReplica, offset: Offset): ItemError {
  const { topic, partition } = replica.name;
  const message = `offset ${offset} of ${topic}-${partition} is not on this follower: ask the leader`;
  return { code: "OFFSET_NOT_AVAILABLE", message };
}

export function outOfRange(
  { unifiedLog, highWatermark }: ReadableReplica,
  offset: Offset,
): ItemError {
  const message = `offset ${offset} is outside ${unifiedLog.logStartOffset} to ${highWatermark}`;
  return { code: "OFFSET_OUT_OF_RANGE", message };
}

function refuse(code: ErrorCode, message: string): Refusal {
  return { error: { code, message }, leader: undefined };
}
