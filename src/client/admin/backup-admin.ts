/** The Admin's calls for backups. Making and verifying one take many requests. */

import { isErrorCode, OttlaError, toOttlaError } from "../../core/model/errors.ts";
import { uuidFrom } from "../../core/model/ids.ts";
import type { ClusterClient } from "../cluster/cluster-client.ts";
import type { UnaryCalls } from "../cluster/messages.ts";
import type { CallOptions as Call } from "../cluster/transport.ts";
import { optional, string } from "../shapes.ts";
import { CALL, options } from "./arguments.ts";
import type {
  BackupStart,
  BackupStatus,
  BackupVerification,
  RestorePoint,
  RestorePoints,
  VerifyBackupOptions,
} from "./backup-types.ts";

type StatusMessage = UnaryCalls["DescribeBackups"]["response"];
type VerifiedStep = BackupVerification & { readonly cursor: string };

const FIRST_POLL_MS = 20;
const LONGEST_POLL_MS = 500;

export const verifyOptions = options<VerifyBackupOptions>("verifyBackup()", {
  ...CALL,
  point: optional(string),
  onProgress: optional((value, field) => {
    if (typeof value === "function") return value as NonNullable<VerifyBackupOptions["onProgress"]>;
    throw new OttlaError("INVALID_ARGUMENT", `${field} must be a function`, { field });
  }),
});

export async function describeBackups(cluster: ClusterClient, call: Call): Promise<BackupStatus> {
  return statusOf(await describe(cluster, call));
}

export async function startBackup(cluster: ClusterClient, call: Call): Promise<BackupStart> {
  const id = newId(cluster);
  const status = await start(cluster, id, call);
  const started = [status.running?.id, status.lastId, status.failure?.id].includes(id);
  return { ...statusOf(status), started };
}

/**
 * A backup that is already running may have made its cut before this call. So this call waits for
 * it to end, and then starts its own.
 */
export async function createBackup(cluster: ClusterClient, call: Call): Promise<RestorePoint> {
  const id = newId(cluster);
  let status: StatusMessage | undefined;
  let answeredMs = cluster.nowMs();
  for (let pollMs = FIRST_POLL_MS; ; pollMs = Math.min(1.5 * pollMs, LONGEST_POLL_MS)) {
    try {
      status = await (status?.running ? describe(cluster, call) : start(cluster, id, call));
      answeredMs = cluster.nowMs();
    } catch (thrown) {
      // The backup survives a failover, and starting it twice does no harm.
      const isPatient = cluster.nowMs() - answeredMs < call.timeoutMs;
      if (!toOttlaError(thrown).retriable || !isPatient) throw thrown;
    }
    if (status?.lastId === id && status.last !== null) return pointOf(status.last);
    if (status?.failure?.id === id) {
      const { code, message } = failureOf(status.failure);
      throw new OttlaError(code, `the backup failed: ${message}`);
    }
    await cluster.environment.timers.sleep(pollMs, call.signal);
  }
}

export async function listRestorePoints(
  cluster: ClusterClient,
  call: Call,
): Promise<RestorePoints> {
  const reply = await cluster.find("ListRestorePoints", {}, { ...call, hedge: false });
  return { points: reply.points.map(pointOf), damaged: [...reply.damaged] };
}

export function verifyBackup(
  cluster: ClusterClient,
  wanted: VerifyBackupOptions,
  call: Call,
): Promise<BackupVerification> {
  return verifyInSteps(wanted, (point = "", cursor) =>
    cluster.find("VerifyRestorePoint", { point, cursor }, { ...call, hedge: false }),
  );
}

/** Follows the cursor to its end, and adds up the steps. */
export async function verifyInSteps(
  { onProgress, point }: VerifyBackupOptions,
  step: (point: string | undefined, cursor: string) => Promise<VerifiedStep>,
): Promise<BackupVerification> {
  let total: BackupVerification | undefined;
  for (let cursor = ""; ;) {
    const done: VerifiedStep = await step(total?.point ?? point, cursor);
    const damaged = done.damaged.map(({ key, message }) => ({ key, message }));
    total = {
      point: done.point,
      objectsCount: (total?.objectsCount ?? 0) + done.objectsCount,
      sizeBytes: (total?.sizeBytes ?? 0) + done.sizeBytes,
      damaged: [...(total?.damaged ?? []), ...damaged],
    };
    ({ cursor } = done);
    if (cursor === "") return total;
    onProgress?.(total);
  }
}

function newId(cluster: ClusterClient): string {
  return uuidFrom(cluster.environment.random.bytes(16));
}

function describe(cluster: ClusterClient, call: Call): Promise<StatusMessage> {
  return cluster.find("DescribeBackups", {}, { ...call, hedge: true });
}

function start(cluster: ClusterClient, id: string, call: Call): Promise<StatusMessage> {
  return cluster.find("StartBackup", { id }, { ...call, hedge: false });
}

function statusOf(status: StatusMessage): BackupStatus {
  const { failure, intervalMs, last, late, retentionMs, running } = status;
  return {
    storeUrl: status.storeUrl ?? null,
    intervalMs,
    retentionMs,
    running: running && { id: running.id, startedMs: running.startedMs },
    last: last && pointOf(last),
    lastCompleteMs: status.lastCompleteMs ?? null,
    failure: failure && failureOf(failure),
    late,
  };
}

function failureOf({ atMs, code, id, message }: NonNullable<StatusMessage["failure"]>) {
  return { id, atMs, code: isErrorCode(code) ? code : ("BACKUP_FAILED" as const), message };
}

function pointOf(point: NonNullable<StatusMessage["last"]>): RestorePoint {
  const { clusterId, createdMs, id, metadataVersion, partitionsCount, sizeBytes } = point;
  return {
    id,
    clusterId,
    createdMs,
    metadataVersion,
    topicsCount: point.topicsCount,
    partitionsCount,
    sizeBytes,
    incomplete: point.incomplete ?? null,
  };
}
