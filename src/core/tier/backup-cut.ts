/**
 * The rules of a backup's cut: which partitions it reads in which order, and whether the result is
 * consistent. docs/internals/remote-storage.md gives the reasoning.
 */

import { exponentialBackoffMs } from "../base/backoff.ts";
import { MetadataDelta } from "../metadata/delta.ts";
import { type MetadataImage, type TopicImage, topicByName } from "../metadata/image.ts";
import { letterOriginOf, letterOriginsOf } from "../metadata/letter-origins.ts";
import { remoteLogOf } from "../metadata/remote-logs.ts";
import { isBackedUp } from "../metadata/remote-settings.ts";
import { type BrokerId, NONE, type TopicId, type TopicPartition } from "../model/ids.ts";
import {
  OFFSETS_TOPIC,
  SCHEDULED_TOPIC,
  TRANSACTION_STATE_TOPIC,
} from "../model/internal-topics.ts";
import { SCHEMAS_TOPIC } from "../model/schemas-topic.ts";
import type { CommitsReport, LedPartition } from "./backup-messages.ts";
import type { PartitionBackup } from "./restore-point.ts";

export interface CutPartition extends LedPartition {
  /** Such as `orders-3`. */
  readonly label: string;
  readonly leader: BrokerId;
}

/**
 * Why an attempt is no complete and consistent cut. `changed` passes by itself, `unavailable` may last, and
 * no other attempt brings back what is `lost`.
 */
export interface CutProblem {
  readonly kind: "changed" | "unavailable" | "lost";
  readonly text: string;
  /** Set if the problem is in one topic. */
  readonly topicId?: TopicId;
}

export type Verdict = "store" | "retry" | "fail";

const POSITION_TOPICS = [OFFSETS_TOPIC, SCHEDULED_TOPIC];
const CLUSTER_TOPICS: readonly string[] = [
  ...POSITION_TOPICS,
  SCHEMAS_TOPIC,
  TRANSACTION_STATE_TOPIC,
];

/** The pauses before this attempt add up to 8 s, which is longer than a failover. */
const FIRST_INCOMPLETE_ATTEMPT = 6;
const ATTEMPTS_COUNT = 12;
const SHOWN_PROBLEMS_COUNT = 5;

/** The topics with `backup.enable=false`. Other topics depend on the cluster's own, so those stay. */
export function excludedTopics(image: MetadataImage): TopicId[] {
  return [...image.topics.values()]
    .filter(({ name }) => isExcluded(image, name))
    .map(({ id }) => id);
}

function isExcluded(image: MetadataImage, topic: string): boolean {
  return !CLUSTER_TOPICS.includes(topic) && !isBackedUp(image, topic);
}

/** The id of the running backup, if it includes the topic's records. */
export function runningBackupOf(image: MetadataImage, topic: string): string | undefined {
  const id = image.backups?.running?.id;
  return id === undefined || isExcluded(image, topic) ? undefined : id;
}

/** These say which records were consumed or delivered, so the cut reads them before the records. */
export function positionPartitions(image: MetadataImage): CutPartition[] {
  return POSITION_TOPICS.flatMap((name) => partitionsOfTopic(image, name));
}

export function partitionsOfTopic(image: MetadataImage, name: string): CutPartition[] {
  const topic = topicByName(image, name);
  return topic === undefined ? [] : partitionsOf(topic);
}

export function userPartitions(image: MetadataImage, excluded: readonly TopicId[]): CutPartition[] {
  const skipped = new Set(excluded);
  return [...image.topics.values()]
    .filter(({ id, name }) => !skipped.has(id) && !CLUSTER_TOPICS.includes(name))
    .filter(({ restoring }) => restoring === undefined)
    .flatMap(partitionsOf);
}

/** The partitions without a leader that a complete cut needs. */
export function offlinePartitions(
  image: MetadataImage,
  excluded: readonly TopicId[],
): CutPartition[] {
  return [
    ...userPartitions(image, excluded),
    ...CLUSTER_TOPICS.flatMap((name) => partitionsOfTopic(image, name)),
  ].filter(({ leader }) => leader === NONE);
}

export function offlineProblem({ label, topicId }: CutPartition): CutProblem {
  return { kind: "unavailable", text: `${label} is offline`, topicId };
}

/**
 * No transaction is torn if every coordinator had finished its commits before the first high watermark
 * was read, and began none until after the last. The hold makes that likely, and this check proves it.
 */
export function commitProblems(
  coordinators: readonly CutPartition[],
  held: readonly CommitsReport[],
  released: readonly CommitsReport[],
): CutProblem[] {
  return coordinators.flatMap(({ label, leader, leaderEpoch, partition }): CutProblem[] => {
    if (leader === NONE) return [];
    const [before, after] = [held, released].map((reports) =>
      reports.find((each) => each.partition === partition && each.leaderEpoch === leaderEpoch),
    );
    if (before === undefined || after === undefined) {
      return [{ kind: "unavailable", text: `the coordinator of ${label} did not answer` }];
    }
    if (before.isCommitting) {
      return [{ kind: "unavailable", text: `a commit in ${label} could not write its markers` }];
    }
    if (after.begunCount === before.begunCount) return [];
    return [{ kind: "changed", text: `a transaction in ${label} committed during the cut` }];
  });
}

/**
 * Compares what the cut relied on with `after`, which is newer than every answer. A broker that is
 * deposed without knowing it reports an old high watermark, and misses its successor's commits.
 */
export function metadataProblems(
  before: MetadataImage,
  asked: readonly CutPartition[],
  after: MetadataImage,
): CutProblem[] {
  const moved = asked.filter(({ leaderEpoch, partition, topicId }) => {
    const state = after.topics.get(topicId)?.partitions[partition];
    return state !== undefined && state.leaderEpoch !== leaderEpoch;
  });
  const created = CLUSTER_TOPICS.filter(
    (name) => before.topicIds.get(name) !== after.topicIds.get(name),
  );
  return [
    ...moved.map(({ label }) => `the leader of ${label} changed during the cut`),
    ...created.map((name) => `${name} was created or deleted during the cut`),
  ].map((text) => ({ kind: "changed", text }));
}

/** After an unclean election or a rewind, a leader may have uploaded other records at the offsets of the cut. */
export function electionProblems(snapshot: MetadataImage, after: MetadataImage): CutProblem[] {
  for (const { id, name, rewind } of after.topics.values())
    if (rewind?.epoch !== snapshot.topics.get(id)?.rewind?.epoch)
      return [{ kind: "changed", text: `topic ${name} was rewound during the backup` }];
  if (after.uncleanElectionsCount === snapshot.uncleanElectionsCount) return [];
  return [{ kind: "changed", text: "there was an unclean leader election during the backup" }];
}

/** The cut may have a letter of a new source, which the snapshot's settings would not protect. */
export function letterProblems(snapshot: MetadataImage, after: MetadataImage): CutProblem[] {
  return [...letterOriginsOf(snapshot)]
    .filter(
      ([name, { sources }]) => sources?.join() !== letterOriginOf(after, name)?.sources?.join(),
    )
    .filter(([name]) => after.topicIds.get(name) === snapshot.topicIds.get(name))
    .map(([name]) => ({ kind: "changed", text: `${name} got a new source during the cut` }));
}

/** A topic that was excluded when the cut began must not look backed up in the point. */
export function exclusionProblems(
  excluded: readonly TopicId[],
  snapshot: MetadataImage,
): CutProblem[] {
  return excluded
    .flatMap((id) => snapshot.topics.get(id) ?? [])
    .filter(({ name }) => !isExcluded(snapshot, name))
    .map(({ name }) => ({
      kind: "changed",
      text: `backup.enable of ${name} changed during the cut`,
    }));
}

/** The topics that the backup began with, and that were deleted before this cut. */
export function deletedTopicProblems(began: MetadataImage, snapshot: MetadataImage): CutProblem[] {
  return [...began.topics.values()]
    .filter(({ id, restoring }) => !snapshot.topics.has(id) && restoring === undefined)
    .filter(({ name }) => !isExcluded(began, name))
    .map(deletedTopicProblem);
}

export function deletedTopicProblem({ id: topicId, name }: TopicImage): CutProblem {
  return { kind: "lost", text: `topic ${name} was deleted before its upload`, topicId };
}

export function missingProblems(
  label: string,
  { missing = [], topicId }: PartitionBackup,
): CutProblem[] {
  return missing.map(({ baseOffset, endOffset }) => ({
    kind: "lost",
    text: `offsets ${baseOffset} to ${endOffset - 1} of ${label} are missing or damaged in the store`,
    topicId,
  }));
}

/** See `PointContents.incompleteTopics`. Without a coordinator, any topic may have a torn transaction. */
export function incompleteTopics(
  problems: readonly CutProblem[],
  snapshot: MetadataImage,
): TopicId[] | undefined {
  if (problems.length === 0) return undefined;
  const coordinators = snapshot.topicIds.get(TRANSACTION_STATE_TOPIC);
  const ids = problems.flatMap(({ topicId }) => topicId ?? []).filter((id) => id !== coordinators);
  return ids.length === problems.length ? [...new Set(ids)] : undefined;
}

/** Attempts count from 1. */
export function verdictOn(problems: readonly CutProblem[], attempt: number): Verdict {
  if (problems.every(({ kind }) => kind === "lost")) return "store";
  const isLasting = problems.some(({ kind }) => kind === "unavailable");
  if (isLasting && attempt >= FIRST_INCOMPLETE_ATTEMPT) return "store";
  return attempt < ATTEMPTS_COUNT ? "retry" : "fail";
}

export function pauseAfterMs(attempt: number): number {
  return exponentialBackoffMs({ firstMs: 250, maxMs: 4_000 }, attempt - 1);
}

/** A cluster that is too slow for the first attempts gets more time. */
export function holdMsOf(attempt: number): number {
  return attempt < FIRST_INCOMPLETE_ATTEMPT - 1 ? 1_000 : 3_000;
}

export function describeProblems(problems: readonly CutProblem[]): string {
  const texts = [...new Set(problems.map(({ text }) => text))];
  const moreCount = texts.length - SHOWN_PROBLEMS_COUNT;
  const more = moreCount > 0 ? [`and ${moreCount} more`] : [];
  return [...texts.slice(0, SHOWN_PROBLEMS_COUNT), ...more].join("; ");
}

/** An incomplete point holds what an unavailable partition had uploaded earlier. */
export function earlierBackup(
  image: MetadataImage,
  { partition, topicId }: TopicPartition,
): PartitionBackup {
  const log = remoteLogOf(image, topicId, partition);
  const { endOffset = 0, manifest = null, sizeBytes = 0, startOffset = 0 } = log ?? {};
  return { topicId, partition, startOffset, endOffset, manifest, tail: [], sizeBytes };
}

/** The cut's metadata without the topics that were being restored. */
export function snapshotToStore(snapshot: MetadataImage): MetadataImage {
  const delta = new MetadataDelta(snapshot);
  for (const { id: topicId, restoring } of snapshot.topics.values()) {
    if (restoring !== undefined) delta.replay({ type: "remove-topic", topicId });
  }
  const { backups: _backups, ...stored } = delta.apply(snapshot.index, snapshot.term);
  return stored;
}

function partitionsOf({ id: topicId, name, partitions }: TopicImage): CutPartition[] {
  return partitions.map(({ leader, leaderEpoch }, partition) => {
    return { topicId, partition, label: `${name}-${partition}`, leader, leaderEpoch };
  });
}
