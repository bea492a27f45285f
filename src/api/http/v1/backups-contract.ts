/** The responses of the routes for backups. The console imports their types. */
import { z } from "zod";

const int = z.int();

export const RestorePoint = z.object({
  id: z.string(),
  clusterId: z.string(),
  createdMs: int,
  metadataVersion: int,
  topicsCount: int,
  partitionsCount: int,
  sizeBytes: int,
  incomplete: z.string().nullable().describe("Why the point is not complete and consistent"),
});
export type RestorePoint = z.infer<typeof RestorePoint>;

/** `GET /api/v1/backups` */
export const BackupStatus = z.object({
  storeUrl: z.string().nullable().describe("Null without an object store"),
  intervalMs: int.describe("0 without a schedule"),
  retentionMs: int.describe("-1 is unlimited"),
  running: z.object({ id: z.string(), startedMs: int }).nullable(),
  last: RestorePoint.nullable(),
  lastCompleteMs: int.nullable(),
  failure: z
    .object({ id: z.string(), atMs: int, code: z.string(), message: z.string() })
    .nullable()
    .describe("Set if the last backup stored no point"),
  late: z.boolean(),
});
export type BackupStatus = z.infer<typeof BackupStatus>;

/** `POST /api/v1/backups` */
export const BackupStart = BackupStatus.extend({
  started: z.boolean().describe("False if a backup was already running"),
});
export type BackupStart = z.infer<typeof BackupStart>;

/** `GET /api/v1/backups/points` */
export const RestorePointList = z.object({
  points: z.array(RestorePoint).describe("Newest first"),
  damaged: z.array(z.string()).describe("The ids of points whose summary cannot be read"),
});
export type RestorePointList = z.infer<typeof RestorePointList>;
