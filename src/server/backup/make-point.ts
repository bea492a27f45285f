/** One backup: cuts until a cut is consistent, has it uploaded, and stores the restore point. */

import { assert } from "../../core/base/assert.ts";
import { backupRefusal, backupsOf, type PointSummary } from "../../core/metadata/backups.ts";
import { imageToRecords } from "../../core/metadata/delta.ts";
import type { MetadataImage } from "../../core/metadata/image.ts";
import { textOfRecords } from "../../core/metadata/record-codec.ts";
import { OttlaError } from "../../core/model/errors.ts";
import { partitionKey } from "../../core/model/ids.ts";
import {
  type CutProblem,
  deletedTopicProblems,
  describeProblems,
  electionProblems,
  excludedTopics,
  holdMsOf,
  incompleteTopics,
  offlinePartitions,
  offlineProblem,
  pauseAfterMs,
  snapshotToStore,
  verdictOn,
} from "../../core/tier/backup-cut.ts";
import { inheritedSettings } from "../../core/tier/inherited-settings.ts";
import { pointId, timeOfPointId } from "../../core/tier/keys.ts";
import type { PartitionBackup } from "../../core/tier/restore-point.ts";
import type { Ports } from "../../ports/ports.ts";
import { TimeSlices } from "../concurrency/time-slices.ts";
import type { Bucket } from "../tiering/bucket.ts";
import type { BackupCluster } from "./backup-cluster.ts";
import { captureCut } from "./capture.ts";
import { type Cut, NO_QUORUM, takeCut } from "./cut.ts";

type PointPorts = Pick<Ports, "clock" | "logger" | "random" | "timers">;

interface Attempt {
  readonly problems: readonly CutProblem[];
  /** Set if the attempt is to be stored. */
  readonly draft?: Draft;
}

interface Draft {
  readonly createdMs: number;
  readonly snapshot: MetadataImage;
  readonly partitions: readonly PartitionBackup[];
  readonly defaults: Cut["defaults"];
}

const CONFIRMATIONS_COUNT = 10;
const CONFIRMATION_PAUSE_MS = 200;

/** Rejects with BACKUP_FAILED, NOT_CONTROLLER or the store's error. */
export async function makePoint(
  ports: PointPorts,
  cluster: BackupCluster,
  bucket: Bucket,
): Promise<PointSummary> {
  const began = cluster.image();
  for (let attempt = 1; ; attempt++) {
    const { draft, problems } = await attemptPoint(ports, cluster, began, attempt);
    if (draft !== undefined) return await storePoint(ports, cluster, bucket, draft, problems);
    const reason = describeProblems(problems);
    if (verdictOn(problems, attempt) === "fail") {
      throw new OttlaError("BACKUP_FAILED", `no consistent cut in ${attempt} attempts: ${reason}`);
    }
    ports.logger.info("the backup needs another cut", { attempt, reason });
    await ports.timers.sleep(pauseAfterMs(attempt));
  }
}

async function attemptPoint(
  ports: PointPorts,
  cluster: BackupCluster,
  began: MetadataImage,
  attempt: number,
): Promise<Attempt> {
  const isRejected = (problems: readonly CutProblem[]): boolean =>
    verdictOn(problems, attempt) !== "store";
  // An attempt that cannot succeed delays no commit.
  const image = cluster.image();
  const offline = offlinePartitions(image, excludedTopics(image));
  if (isRejected(offline.map(offlineProblem))) return { problems: offline.map(offlineProblem) };

  const createdMs = Math.floor(ports.clock.wallMs());
  const cut = await takeCut(cluster, holdMsOf(attempt));
  const refusal = backupRefusal(cut.snapshot);
  if (refusal !== undefined) throw refusal;
  if (isRejected(cut.problems)) return { problems: cut.problems };

  const captured = await captureCut(ports, cluster, cut);
  const after = await confirmed(ports, cluster);
  const problems = [
    ...deletedTopicProblems(began, cut.snapshot),
    ...cut.problems,
    ...captured.problems,
    ...electionProblems(cut.snapshot, after),
  ];
  if (isRejected(problems)) return { problems };
  const snapshot = snapshotToStore(cut.snapshot);
  const partitions = captured.partitions.filter(({ topicId }) => snapshot.topics.has(topicId));
  return {
    problems,
    draft: { createdMs, snapshot, partitions, defaults: cut.defaults },
  };
}

async function storePoint(
  ports: PointPorts,
  cluster: BackupCluster,
  bucket: Bucket,
  { createdMs, defaults, partitions, snapshot }: Draft,
  problems: readonly CutProblem[],
): Promise<PointSummary> {
  // Ids keep their order when the clock is set back, or another controller's is behind.
  const previous = backupsOf(cluster.image()).last?.point.id;
  const idMs = Math.max(createdMs, previous === undefined ? 0 : timeOfPointId(previous) + 1);
  const summary: PointSummary = {
    id: pointId(idMs, ports.random.bytes(2)),
    clusterId: bucket.clusterId,
    createdMs,
    metadataVersion: snapshot.metadataVersion,
    topicsCount: new Set(partitions.map(({ topicId }) => topicId)).size,
    partitionsCount: partitions.length,
    sizeBytes: partitions.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0),
    incomplete: problems.length === 0 ? null : describeProblems(problems),
  };
  assert(previous === undefined || summary.id > previous, "the ids of restore points rise");
  const keys = new Set(
    partitions.map(({ partition, topicId }) => partitionKey(topicId, partition)),
  );
  assert(keys.size === partitions.length, "a restore point has no partition twice");
  await bucket.writeContents(summary.id, {
    metadata: await textOf(ports, snapshot),
    partitions,
    incompleteTopics: incompleteTopics(problems, snapshot),
    inheritedSettings: defaults.size === 0 ? undefined : inheritedSettings(snapshot, defaults),
  });
  // The contents protect their objects from now on. Until now, the running backup must have done so.
  await confirmed(ports, cluster);
  await bucket.writeSummary(summary);
  return summary;
}

async function confirmed({ timers }: PointPorts, cluster: BackupCluster): Promise<MetadataImage> {
  for (let count = 0; count < CONFIRMATIONS_COUNT; count++) {
    const image = await cluster.confirmedImage();
    if (image !== undefined) return image;
    await timers.sleep(CONFIRMATION_PAUSE_MS);
  }
  throw new OttlaError("BACKUP_FAILED", NO_QUORUM.text);
}

async function textOf(ports: PointPorts, snapshot: MetadataImage): Promise<string> {
  const slices = new TimeSlices(ports);
  const parts: string[] = [];
  for (const part of textOfRecords(imageToRecords(snapshot))) {
    parts.push(part);
    if (slices.due) await slices.pause();
  }
  return parts.join("");
}
