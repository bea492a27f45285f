/** The rules for backups. */
import { audited, type Rules } from "./rule.ts";

export const BACKUP_RULES = {
  describeBackups({ broker, rights }) {
    rights.require("DescribeBackups", "describe", "cluster");
    return broker.describeBackups();
  },

  async startBackup(call, id, timeoutMs) {
    const request = "StartBackup";
    call.rights.require(request, "alter", "cluster");
    const change = { request, resources: [`backup ${id}`] };
    return await audited(call, change, call.broker.startBackup(id, timeoutMs));
  },

  // It delays every producer's commits, and names every topic.
  async takeCut({ broker, rights }, request) {
    if (!rights.holds("alter", "cluster"))
      rights.require("DescribeCluster", "cluster-action", "cluster");
    return await broker.takeCut(request);
  },

  async listRestorePoints({ broker, rights }) {
    rights.require("ListRestorePoints", "describe", "cluster");
    return await broker.listRestorePoints();
  },

  // It downloads the whole backup, and marks damaged objects.
  async verifyRestorePoint({ broker, rights }, step) {
    rights.require("VerifyRestorePoint", "alter", "cluster");
    return await broker.verifyRestorePoint(step);
  },
} satisfies Partial<Rules>;
