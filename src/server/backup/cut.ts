/** One attempt at a consistent cut: a metadata snapshot, and an end offset for every partition. */

import type { MetadataImage } from "../../core/metadata/image.ts";
import {
  type BrokerId,
  NONE,
  type Offset,
  partitionKey,
  type TopicId,
} from "../../core/model/ids.ts";
import { SCHEDULED_TOPIC, TRANSACTION_STATE_TOPIC } from "../../core/model/internal-topics.ts";
import { SCHEMAS_TOPIC } from "../../core/model/schemas-topic.ts";
import {
  type CutPartition,
  type CutProblem,
  commitProblems,
  deletedTopicProblem,
  excludedTopics,
  exclusionProblems,
  letterProblems,
  metadataProblems,
  offlinePartitions,
  offlineProblem,
  partitionsOfTopic,
  positionPartitions,
  userPartitions,
} from "../../core/tier/backup-cut.ts";
import type { BackupCalls, CommitsReport } from "../../core/tier/backup-messages.ts";
import type { TopicDefaults } from "../../core/tier/inherited-settings.ts";
import { type BackupCluster, callsByLeader } from "./backup-cluster.ts";

export interface CutEnd extends CutPartition {
  /** The high watermark. Null if no leader reported it. */
  readonly endOffset: Offset | null;
  /** Only from `stable-ends`. */
  readonly stableOffset?: Offset | undefined;
}

export interface Cut {
  readonly snapshot: MetadataImage;
  /** The log start offsets before the cut, by `partitionKey`. A missing one counts as 0. */
  readonly starts: ReadonlyMap<string, Offset>;
  readonly ends: readonly CutEnd[];
  /** Those of each leader. Empty if they are not known. */
  readonly defaults: ReadonlyMap<BrokerId, TopicDefaults>;
  /** Empty if the cut is consistent. */
  readonly problems: readonly CutProblem[];
}

export const NO_QUORUM: CutProblem = {
  kind: "changed",
  text: "the metadata quorum did not confirm the controller in time",
};

export async function takeCut(cluster: BackupCluster, holdMs: number): Promise<Cut> {
  const before = cluster.image();
  const excluded = excludedTopics(before);
  const askingDefaults = readDefaults(cluster, before);
  // A consumer may delete what it has committed, so the starts are read before the positions.
  const starts = await pinRecords(cluster, [
    ...positionPartitions(before),
    ...userPartitions(before, excluded),
    ...partitionsOfTopic(before, SCHEMAS_TOPIC),
  ]);
  const cut = await readCut(cluster, { before, excluded, holdMs, call: "watermarks" });
  const { defaults, unanswered } = await askingDefaults;
  const problems = [...cut.problems, ...exclusionProblems(excluded, cut.snapshot), ...unanswered];
  return { ...cut, starts, defaults, problems };
}

interface CutRequest {
  readonly before: MetadataImage;
  readonly excluded: readonly TopicId[];
  readonly holdMs: number;
  readonly call: "watermarks" | "stable-ends";
}

/** The part that a backup and a standby share. */
export async function readCut(
  cluster: BackupCluster,
  { before, call, excluded, holdMs }: CutRequest,
): Promise<Pick<Cut, "snapshot" | "ends" | "problems">> {
  const offline = offlinePartitions(before, excluded);
  const coordinators = partitionsOfTopic(before, TRANSACTION_STATE_TOPIC);
  // Schedulers send nothing meanwhile, so no record is both pending and delivered in the cut.
  const holding = [...coordinators, ...partitionsOfTopic(before, SCHEDULED_TOPIC)];
  const held = await askCoordinators(cluster, holding, "hold", {
    holdMs,
    excluded,
    offline: offline.map(({ partition, topicId }) => ({ topicId, partition })),
  });
  // A position refers to records, and a record to its schema. So each is read before what it refers to.
  const positions = await readEnds(cluster, call, positionPartitions(before));
  // The snapshot must have every topic that one of those positions is in.
  const confirmed = await cluster.confirmedImage();
  const snapshot = confirmed ?? before;
  const records = await readEnds(cluster, call, userPartitions(snapshot, excluded));
  const schemas = await readEnds(cluster, call, partitionsOfTopic(snapshot, SCHEMAS_TOPIC));
  const released = await askCoordinators(cluster, holding, "release", null);
  const after = await cluster.confirmedImage();
  const ends = [...positions, ...records, ...schemas];
  const problemOf = (end: CutEnd): CutProblem => {
    const topic = snapshot.topics.get(end.topicId);
    const isDeleted = topic !== undefined && after?.topics.has(topic.id) === false;
    return isDeleted ? deletedTopicProblem(topic) : missingEnd(end);
  };
  const problems = [
    ...offline.map(offlineProblem),
    ...ends.filter((end) => end.endOffset === null).map(problemOf),
    ...commitProblems(coordinators, held, released),
    ...(confirmed === undefined || after === undefined
      ? [NO_QUORUM]
      : [
          ...metadataProblems(before, [...coordinators, ...ends], after),
          ...letterProblems(snapshot, after),
        ]),
  ];
  return { snapshot, ends, problems };
}

async function readDefaults(
  cluster: BackupCluster,
  { topics }: MetadataImage,
): Promise<{ defaults: Cut["defaults"]; unanswered: CutProblem[] }> {
  const states = [...topics.values()].flatMap(({ partitions }) => partitions);
  const leaders = [...new Set(states.map(({ leader }) => leader))].filter((id) => id !== NONE);
  const calls = leaders.map(async (id) => [id, await cluster.ask(id, "defaults", null)] as const);
  const defaults = new Map<BrokerId, TopicDefaults>();
  const unanswered: CutProblem[] = [];
  for (const [id, reply] of await Promise.all(calls)) {
    if (!("code" in reply)) defaults.set(id, reply.topic);
    else unanswered.push({ kind: "unavailable", text: `broker ${id} did not report its settings` });
  }
  return { defaults, unanswered };
}

async function pinRecords(
  cluster: BackupCluster,
  partitions: readonly CutPartition[],
): Promise<Map<string, Offset>> {
  const led = partitions.filter(({ leader }) => leader !== NONE);
  const calls = callsByLeader(led).map(async ([leader, some]) => {
    const asked = some.map(({ partition, topicId }) => ({ topicId, partition }));
    const reply = await cluster.ask(leader, "pin", asked);
    const offsets = "code" in reply ? [] : reply;
    return some.map(({ partition, topicId }, index) => {
      const start = offsets[index] ?? 0;
      return [partitionKey(topicId, partition), start] as const;
    });
  });
  return new Map((await Promise.all(calls)).flat());
}

async function askCoordinators<Name extends "hold" | "release">(
  cluster: BackupCluster,
  coordinators: readonly CutPartition[],
  name: Name,
  request: BackupCalls[Name]["request"],
): Promise<CommitsReport[]> {
  const brokers = new Set(coordinators.map(({ leader }) => leader).filter((id) => id !== NONE));
  const replies = await Promise.all([...brokers].map((id) => cluster.ask(id, name, request)));
  return replies.flatMap((reply) => ("code" in reply ? [] : reply));
}

async function readEnds(
  cluster: BackupCluster,
  call: CutRequest["call"],
  partitions: readonly CutPartition[],
): Promise<CutEnd[]> {
  const calls = callsByLeader(partitions).map(async ([leader, some]) => {
    const asked = some.map(({ leaderEpoch, partition, topicId }) => {
      return { topicId, partition, leaderEpoch };
    });
    const reply = leader === NONE ? [] : await cluster.ask(leader, call, asked);
    const offsets = "code" in reply ? [] : reply;
    return some.map((one, index) => {
      const [endOffset = null, stableOffset] = [offsets[index] ?? []].flat();
      return { endOffset, stableOffset, ...one };
    });
  });
  return (await Promise.all(calls)).flat();
}

function missingEnd(end: CutEnd): CutProblem {
  if (end.leader === NONE) return offlineProblem(end);
  const text = `broker ${end.leader} did not report the high watermark of ${end.label}`;
  return { kind: "unavailable", text, topicId: end.topicId };
}
