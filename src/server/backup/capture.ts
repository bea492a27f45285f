/** Has the leaders upload every partition up to its end in the cut. */
import { assert } from "../../core/base/assert.ts";
import type { ItemError } from "../../core/metadata/commands.ts";
import { OttlaError } from "../../core/model/errors.ts";
import { type BrokerId, NONE, partitionKey } from "../../core/model/ids.ts";
import {
  type CutProblem,
  deletedTopicProblem,
  earlierBackup,
  missingProblems,
} from "../../core/tier/backup-cut.ts";
import type { CaptureResult, PartitionEnd } from "../../core/tier/backup-messages.ts";
import type { PartitionBackup } from "../../core/tier/restore-point.ts";
import type { Ports } from "../../ports/ports.ts";
import { type BackupCluster, callsByLeader } from "./backup-cluster.ts";
import type { Cut } from "./cut.ts";

export interface Captured {
  readonly partitions: PartitionBackup[];
  readonly problems: CutProblem[];
}

interface Upload {
  readonly end: PartitionEnd;
  readonly label: string;
  leader: BrokerId;
  /** When the current run of errors began. */
  failingSinceMs: number | undefined;
  storeFailuresCount: number;
  /** How often the upload ran again after errors. */
  resumedCount: number;
}

/** Longer than a failover. The offsets of the cut are committed, so the next leader has them too. */
const LEADER_PATIENCE_MS = 10_000;
const STORE_FAILURES_COUNT = 3;
/** An upload that always fails after a while must not keep the backup running. */
const RESUMPTIONS_COUNT = 5;
const RETRY_MS = 200;
const NO_LEADER: ItemError = { code: "LEADER_NOT_AVAILABLE", message: "it is offline" };

/** Rejects if the store fails. A partition that fails for another reason is one of the problems. */
export async function captureCut(
  { clock, timers }: Pick<Ports, "clock" | "timers">,
  cluster: BackupCluster,
  { ends, snapshot, starts }: Cut,
): Promise<Captured> {
  const captured: Captured = { partitions: [], problems: [] };
  let open: Upload[] = [];
  for (const { endOffset, label, leader, partition, topicId } of ends) {
    if (endOffset === null) {
      captured.partitions.push(earlierBackup(snapshot, { topicId, partition }));
      continue;
    }
    const end = { topicId, partition, endOffset };
    open.push({
      end,
      label,
      leader,
      failingSinceMs: undefined,
      storeFailuresCount: 0,
      resumedCount: 0,
    });
  }
  while (open.length > 0) {
    const results = await askLeaders(cluster, snapshot.index, open);
    open = [];
    for (const [upload, result] of results) {
      if (result !== null && !("code" in result)) {
        captured.partitions.push(result);
        captured.problems.push(...deletionProblems(upload, result, starts));
        captured.problems.push(...missingProblems(upload.label, result));
        continue;
      }
      const topic = snapshot.topics.get(upload.end.topicId);
      const isDeleted = topic !== undefined && !cluster.image().topics.has(topic.id);
      const problem = isDeleted
        ? deletedTopicProblem(topic)
        : problemOf(upload, result, clock.monotonicMs());
      if (problem === undefined) open.push(upload);
      else {
        captured.problems.push(problem);
        captured.partitions.push(earlierBackup(snapshot, upload.end));
      }
    }
    if (open.some(({ failingSinceMs }) => failingSinceMs !== undefined)) {
      await timers.sleep(RETRY_MS);
    }
  }
  assert(captured.partitions.length === ends.length, "each partition of a cut is captured once");
  return captured;
}

/** A pin can lapse, and a new leader has none. Only this check proves that nothing was deleted. */
function deletionProblems(
  { label }: Upload,
  { partition, startOffset, topicId }: PartitionBackup,
  starts: Cut["starts"],
): CutProblem[] {
  if (startOffset <= (starts.get(partitionKey(topicId, partition)) ?? 0)) return [];
  const text = `records of ${label} below offset ${startOffset} were deleted before their upload`;
  return [{ kind: "unavailable", text, topicId }];
}

async function askLeaders(
  cluster: BackupCluster,
  index: number,
  uploads: readonly Upload[],
): Promise<(readonly [Upload, CaptureResult])[]> {
  const { topics } = cluster.image();
  for (const upload of uploads) {
    const { partition, topicId } = upload.end;
    upload.leader = topics.get(topicId)?.partitions[partition]?.leader ?? NONE;
  }
  const calls = callsByLeader(uploads).map(async ([leader, some]) => {
    const request = { index, partitions: some.map(({ end }) => end) };
    const reply = leader === NONE ? NO_LEADER : await cluster.ask(leader, "capture", request);
    return some.map((one, at) => [one, "code" in reply ? reply : (reply[at] ?? null)] as const);
  });
  return (await Promise.all(calls)).flat();
}

/** Undefined if the leader is to be asked again. */
function problemOf(upload: Upload, error: ItemError | null, nowMs: number): CutProblem | undefined {
  if (error === null) {
    const hasResumed = upload.failingSinceMs !== undefined;
    if (hasResumed && upload.resumedCount++ < RESUMPTIONS_COUNT) upload.failingSinceMs = undefined;
    return undefined;
  }
  const { code, message } = error;
  const { topicId } = upload.end;
  const text = `${upload.label} could not be uploaded: ${message}`;
  // Compaction has passed the cut, so only a later cut is whole.
  if (code === "OFFSET_OUT_OF_RANGE") return { kind: "changed", text, topicId };
  const isOutage = code === "REMOTE_STORAGE_UNAVAILABLE";
  if (
    code === "INVALID_CONFIG" ||
    (isOutage && ++upload.storeFailuresCount >= STORE_FAILURES_COUNT)
  ) {
    throw new OttlaError(code, text);
  }
  upload.failingSinceMs ??= nowMs;
  if (isOutage || nowMs - upload.failingSinceMs < LEADER_PATIENCE_MS) return undefined;
  return { kind: "unavailable", text, topicId };
}
