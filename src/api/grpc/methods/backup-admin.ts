/** The Admin service's methods for backups. */

import { ottla } from "../../../gen/ottla.js";
import type { BackupStatus } from "../../../server/backup/backup-api.ts";
import { method } from "../calls/method.ts";
import { invalid } from "../calls/status.ts";

const v1 = ottla.v1;
const ID_CHARACTERS = 64;
/** The last objects of a step must fit into the rest of the request's time. */
const VERIFY_STEP_MS = 2_000;

export const BACKUP_METHODS = {
  DescribeBackups: method(v1.DescribeBackupsRequest, v1.BackupStatus, async (_request, call) =>
    statusMessage(call.broker.describeBackups()),
  ),
  StartBackup: method(v1.StartBackupRequest, v1.BackupStatus, async ({ id }, call) => {
    if (!id || id.length > ID_CHARACTERS) {
      throw invalid("id", id ?? "", `it must have 1 to ${ID_CHARACTERS} characters`);
    }
    return statusMessage(await call.broker.startBackup(id, call.timeoutMs));
  }),
  ListRestorePoints: method(
    v1.ListRestorePointsRequest,
    v1.ListRestorePointsResponse,
    async (_request, { broker }): Promise<ottla.v1.ListRestorePointsResponse.$Properties> => {
      const { damaged, points } = await broker.listRestorePoints();
      return { points: [...points], damaged: [...damaged] };
    },
  ),
  VerifyRestorePoint: method(
    v1.VerifyRestorePointRequest,
    v1.VerifyRestorePointResponse,
    async (
      { cursor, point },
      { broker, timeoutMs },
    ): Promise<ottla.v1.VerifyRestorePointResponse.$Properties> => {
      if (point && point.length > ID_CHARACTERS) {
        throw invalid("point", point, `it must have at most ${ID_CHARACTERS} characters`);
      }
      const step = await broker.verifyRestorePoint({
        point: point || undefined,
        cursor: cursor ?? "",
        budgetMs: Math.min(VERIFY_STEP_MS, timeoutMs / 4),
      });
      return { ...step, damaged: [...step.damaged] };
    },
  ),
} as const;

function statusMessage(status: BackupStatus): ottla.v1.BackupStatus.$Properties {
  const { last, ...rest } = status;
  return { ...rest, last: last?.point ?? null, lastId: last?.id ?? "" };
}
