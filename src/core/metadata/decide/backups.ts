/** Decides the start and the end of a backup. */
import { OttlaError } from "../../model/errors.ts";
import {
  REMOTE_STORAGE_METADATA_VERSION,
  requireMetadataVersion,
} from "../../model/metadata-version.ts";
import { type BackupRequests, type Backups, backupRefusal, backupsOf } from "../backups.ts";
import type { MetadataImage } from "../image.ts";
import { confirmedWallMs, type DecideContext, type Decision } from "./decision.ts";

type Context = Pick<DecideContext, "wallMs" | "isClockUnconfirmed">;

export function decideStartBackup(
  image: MetadataImage,
  { id }: BackupRequests["start-backup"]["request"],
  context: Context,
): Decision<Backups> {
  requireMetadataVersion(image.metadataVersion, REMOTE_STORAGE_METADATA_VERSION, "a backup");
  const backups = backupsOf(image);
  const hasEnded = backups.last?.id === id || backups.failure?.id === id;
  if (backups.running !== null || hasEnded) return { records: [], reply: backups };
  const refusal = backupRefusal(image);
  if (refusal !== undefined) throw refusal;
  const wallMs = confirmedWallMs(context);
  const firstStartedMs = backups.firstStartedMs ?? wallMs;
  return changed({ ...backups, running: { id, startedMs: wallMs }, firstStartedMs });
}

export function decideFinishBackup(
  image: MetadataImage,
  { error, id, point, term }: BackupRequests["finish-backup"]["request"],
  { wallMs = 0 }: Context,
): Decision<Backups> {
  const backups = backupsOf(image);
  const { running } = backups;
  // A deposed controller must not end the backup: its successor's objects would lose their protection.
  if (running?.id !== id || term !== image.term) return { records: [], reply: backups };
  if (error !== null) {
    return changed({ ...backups, running: null, failure: { id, atMs: wallMs, ...error } });
  }
  if (point === null) {
    throw new OttlaError("INVALID_REQUEST", "a backup ends with a point or an error");
  }
  const lastCompleteMs = point.incomplete === null ? point.createdMs : backups.lastCompleteMs;
  const last = { ...running, point };
  // The clock of a cluster with one node can have been set back.
  const firstStartedMs = Math.min(backups.firstStartedMs ?? Infinity, point.createdMs);
  return changed({
    ...backups,
    running: null,
    last,
    failure: null,
    lastCompleteMs,
    firstStartedMs,
  });
}

function changed(backups: Backups): Decision<Backups> {
  return { records: [{ type: "backups", ...backups }], reply: backups };
}
