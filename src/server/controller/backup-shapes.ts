/** Validators for the requests that start and end a backup. */
import type { BackupRequests } from "../../core/metadata/backups.ts";
import { type ErrorCode, isErrorCode } from "../../core/model/errors.ts";
import { integer, nullable, object, type Shape, string } from "./shapes.ts";

const id = string(64);
const count = integer(0);
const text = string(10_000);

/** A newer broker may know more errors than this one. */
const code: Shape<ErrorCode> = (value, field) => {
  const name = id(value, field);
  return isErrorCode(name) ? name : "BACKUP_FAILED";
};

const point = object({
  id,
  clusterId: text,
  createdMs: count,
  metadataVersion: count,
  topicsCount: count,
  partitionsCount: count,
  sizeBytes: count,
  incomplete: nullable(text),
});

export const BACKUP_SHAPES: {
  readonly [Name in keyof BackupRequests]: Shape<BackupRequests[Name]["request"]>;
} = {
  "start-backup": object({ id }),
  "finish-backup": object({
    id,
    term: count,
    point: nullable(point),
    error: nullable(object({ code, message: text })),
  }),
};
