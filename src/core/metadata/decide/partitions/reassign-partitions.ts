/**
 * Moves partitions to other brokers (KIP-455). The old replicas are kept until all new ones are in
 * sync, and are then removed (`endReassignment` in `partition-change.ts`). The data is therefore
 * never on fewer replicas than before or after the move.
 */
import { OttlaError } from "../../../model/errors.ts";
import { type BrokerId, NONE, type PartitionIndex, partitionKey } from "../../../model/ids.ts";
import { LIMITS } from "../../../model/limits.ts";
import { type MetadataImage, type TopicImage, topicByName } from "../../image.ts";
import { minIsrOf } from "../../image-configs.ts";
import type { ItemError } from "../../item-error.ts";
import { holdsPartitions } from "../../node-roles.ts";
import { changePartition, electableIn, withEnd } from "../../partition-change.ts";
import { drainingBrokers } from "../../reassignment-job.ts";
import type { MetadataRecord, PartitionChangeRecord, PartitionState } from "../../records.ts";
import * as is from "../../shapes.ts";
import { type DecideContext, type Decision, itemErrorOf } from "../decision.ts";
import { LimitCheck } from "../topics/limit-check.ts";

const ITEM = is.object({
  topic: is.name,
  partition: is.partition,
  /** The target replicas in order of preference. Null cancels the reassignment in progress. */
  replicas: is.nullable(is.brokerIds),
});
export type ReassignPartition = is.Of<typeof ITEM>;

export const REASSIGN_PARTITIONS = is.object({
  partitions: is.partitions(ITEM),
  /** If false, a reassignment that changes the number of replicas fails (KIP-860). */
  allowReplicationFactorChange: is.boolean,
});
export type ReassignPartitions = is.Of<typeof REASSIGN_PARTITIONS>;

export interface ReassignPartitionResult {
  readonly topic: string;
  readonly partition: PartitionIndex;
  readonly error: ItemError | null;
}

export function decideReassignPartitions(
  given: MetadataImage,
  request: ReassignPartitions,
  context: Pick<DecideContext, "forElections"> = {},
): Decision<{ readonly partitions: readonly ReassignPartitionResult[] }> {
  const image = context.forElections?.(given) ?? given;
  if (request.partitions.length > LIMITS.partitionsPerTopicCount) {
    throw new OttlaError(
      "LIMIT_EXCEEDED",
      `the request has ${request.partitions.length} partitions; the limit is ${LIMITS.partitionsPerTopicCount}`,
      { field: "partitions" },
    );
  }
  const records: MetadataRecord[] = [];
  const limits = new LimitCheck(image);
  const seen = new Set<string>();
  const partitions = request.partitions.map((item): ReassignPartitionResult => {
    const { partition } = item;
    const error = itemErrorOf(() => {
      const { topic, state } = find(image, item);
      const key = partitionKey(topic.id, partition);
      if (seen.has(key)) {
        throw new OttlaError(
          "DUPLICATE_RESOURCE",
          `${topic.name}-${partition} is listed more than once`,
        );
      }
      seen.add(key);
      const wanted =
        item.replicas === null
          ? cancelled(image, topic, state)
          : begun(image, state, item.replicas, request.allowReplicationFactorChange);
      if (item.replicas !== null) limits.reassign(topic.name, state, item.replicas.length);
      records.push(...recordsOf(image, topic, partition, state, wanted));
    });
    return { topic: item.topic, partition, error };
  });
  return { records, reply: { partitions } };
}

type PartitionName = Pick<ReassignPartition, "topic" | "partition">;

function find(
  image: MetadataImage,
  { topic: name, partition }: PartitionName,
): { readonly topic: TopicImage; readonly state: PartitionState } {
  const topic = topicByName(image, name);
  const state = topic?.partitions[partition];
  if (topic !== undefined && state !== undefined) return { topic, state };
  throw new OttlaError(
    "UNKNOWN_TOPIC_OR_PARTITION",
    topic === undefined
      ? `topic ${name} does not exist`
      : `topic ${name} has no partition ${partition}; it has ${topic.partitions.length}`,
  );
}

type Wanted = Pick<PartitionState, "replicas" | "adding" | "removing">;

/** Returns the replicas from before the reassignment. */
function originals({ replicas, adding }: PartitionState): readonly BrokerId[] {
  return replicas.filter((id) => !adding.includes(id));
}

/** Throws INVALID_REPLICA_ASSIGNMENT or INVALID_REPLICATION_FACTOR. */
function begun(
  image: MetadataImage,
  state: PartitionState,
  target: readonly BrokerId[],
  mayChangeFactor: boolean,
): Wanted {
  const shown = JSON.stringify(target);
  const refuse = (why: string): never => {
    const message = `replicas ${shown}: ${why}`;
    throw new OttlaError("INVALID_REPLICA_ASSIGNMENT", message, { field: "replicas" });
  };
  if (target.length === 0) refuse("at least one is needed");
  if (new Set(target).size !== target.length) refuse("a broker is listed more than once");
  const unknown = target.find((id) => !holdsPartitions(image, id));
  if (unknown !== undefined) refuse(`broker ${unknown} is not registered`);
  const draining = target.find((id) => drainingBrokers(image.reassignmentJob).includes(id));
  if (draining !== undefined && !state.replicas.includes(draining)) {
    refuse(`broker ${draining} is being decommissioned`);
  }
  const before = originals(state);
  if (!mayChangeFactor && target.length !== before.length) {
    throw new OttlaError(
      "INVALID_REPLICATION_FACTOR",
      `replicas ${shown}: the partition has ${before.length} replicas, and the request does not allow changing the replication factor`,
      { field: "replicas" },
    );
  }
  const removing = state.replicas.filter((id) => !target.includes(id));
  const replicas = [...target, ...removing];
  // A replica that an earlier reassignment was adding and this one drops is in both `adding` and
  // `removing`. It may be in sync by now, but a cancellation must not go back to it.
  return { replicas, adding: replicas.filter((id) => !before.includes(id)), removing };
}

/**
 * Cancels a reassignment by restoring the original replicas. This is refused if it would remove ISR
 * or ELR members that `min.insync.replicas` depends on, because acknowledged records could then be
 * on too few replicas.
 */
function cancelled(image: MetadataImage, topic: TopicImage, state: PartitionState): Wanted {
  if (state.adding.length === 0 && state.removing.length === 0) {
    throw new OttlaError(
      "NO_REASSIGNMENT_IN_PROGRESS",
      `no reassignment of ${topic.name}-${topic.partitions.indexOf(state)} is in progress`,
    );
  }
  const replicas = originals(state);
  const wanted: Wanted = { replicas, adding: [], removing: [] };
  const holders = [...state.isr, ...state.elr];
  const kept = replicas.filter((id) => holders.includes(id));
  const enough = Math.min(holders.length, minIsrOf(image, topic.name, wanted));
  const canLead = replicas.some((id) => state.isr.includes(id));
  if (!canLead || kept.length < Math.max(1, enough)) {
    throw new OttlaError(
      "INVALID_REPLICA_ASSIGNMENT",
      `cannot cancel the reassignment: ${kept.length} of the original replicas ${JSON.stringify(replicas)} have all acknowledged records; ${Math.max(1, enough)} are needed, and one must be in sync`,
      { field: "replicas" },
    );
  }
  return wanted;
}

/**
 * Ends a move that can be neither finished nor undone. The replicas with all acknowledged records
 * stay, and old ones fill up the original replication factor. Returns no records without a leader, or
 * if too many would have to stay.
 */
export function endHalfway(image: MetadataImage, item: PartitionName): readonly MetadataRecord[] {
  const { topic, state } = find(image, item);
  const holders = [...state.isr, ...state.elr, ...(state.failed ?? [])];
  const before = originals(state);
  if (state.leader === NONE || holders.length > before.length) return [];
  const running = before.filter((id) => image.brokers.get(id)?.fenced === false);
  const replicas = [...new Set([...holders, ...running, ...before])].slice(0, before.length);
  return recordsOf(image, topic, item.partition, state, { replicas, adding: [], removing: [] });
}

/** Returns no records if nothing changes. A move that needs no copying completes immediately. */
function recordsOf(
  image: MetadataImage,
  topic: TopicImage,
  partition: PartitionIndex,
  state: PartitionState,
  wanted: Wanted,
): readonly MetadataRecord[] {
  const { replicas, adding, removing } = state;
  if (JSON.stringify(wanted) === JSON.stringify({ replicas, adding, removing })) return [];
  const directories = wanted.replicas.map((id) => state.directories[replicas.indexOf(id)] ?? "");
  const within = (ids: readonly BrokerId[]): readonly BrokerId[] =>
    wanted.replicas.filter((id) => ids.includes(id));
  const changed = {
    ...state,
    ...wanted,
    directories,
    elr: within(state.elr),
    isr: within(state.isr),
    failed: within(state.failed ?? []),
  };
  const electable = electableIn(image);
  // Dropping replicas may require a new leader, and may clear the ELR.
  const follows = changePartition(
    topic.id,
    partition,
    changed,
    {},
    {
      electable,
      minIsr: minIsrOf(image, topic.name, wanted),
    },
  );
  const change: PartitionChangeRecord = {
    type: "partition-change",
    topicId: topic.id,
    partition,
    ...wanted,
    directories,
    ...(changed.isr.length === state.isr.length ? {} : { isr: changed.isr }),
    ...(changed.elr.length === state.elr.length ? {} : { elr: changed.elr }),
    ...(changed.failed.length === (state.failed?.length ?? 0) ? {} : { failed: changed.failed }),
    ...follows,
  };
  return withEnd(topic.id, partition, state, change, electable);
}
