/** The routes that show and start backups. */
import { z } from "zod";
import { BackupStart, BackupStatus, RestorePointList } from "../backups-contract.ts";
import { type Route, route } from "../route.ts";

export const BACKUP_ROUTES: readonly Route[] = [
  route({
    method: "GET",
    path: "/backups",
    api: "admin",
    name: "describeBackups",
    summary: "Show the schedule and the last backup",
    response: BackupStatus,
    handle: ({ exchange, gateway }) =>
      gateway.withLocalAdmin(exchange.caller, (admin) => admin.describeBackups()),
  }),
  route({
    method: "POST",
    path: "/backups",
    api: "admin",
    name: "startBackup",
    summary: "Start a backup, unless one is running",
    body: z.strictObject({}),
    response: BackupStart,
    status: 202,
    handle: ({ exchange, gateway }) =>
      gateway.withAdmin(exchange.caller, (admin) => admin.startBackup()),
  }),
  route({
    method: "GET",
    path: "/backups/points",
    api: "admin",
    name: "listRestorePoints",
    summary: "List the restore points in the object store",
    response: RestorePointList,
    handle: async ({ exchange, gateway }) => {
      const { damaged, points } = await gateway.withAdmin(exchange.caller, (admin) =>
        admin.listRestorePoints(),
      );
      return { points: points.toReversed(), damaged };
    },
  }),
];
