/** Runs `ottla cluster restore` and prints its plan, progress and result. */

import { openObjectStore } from "../../../adapters/object-store/open-object-store.ts";
import { ClusterClient } from "../../../client/cluster/cluster-client.ts";
import { OttlaError } from "../../../core/model/errors.ts";
import type { Finding } from "../../../server/backup/restore/core/findings.ts";
import {
  cancelRestore,
  prepareRestore,
  type RestoreContext,
  type RestoreOptions,
  type RestorePlan,
  type RestoreProgress,
  type RestoreResult,
} from "../../../server/backup/restore/restore.ts";
import { configs } from "../../arguments.ts";
import type { ClusterOptions, OutputOptions } from "../../common.ts";
import { count, formatTable, note, writeJson, writeLine } from "../../output.ts";
import { formatSize } from "../../topic/topic-usage.ts";
import { grpcTarget } from "./grpc-target.ts";

export interface RestoreCommandOptions
  extends Omit<RestoreOptions, "configs">,
    ClusterOptions,
    OutputOptions {
  readonly config?: readonly string[];
  readonly dryRun: boolean;
  readonly cancel: boolean;
  readonly confirm: boolean;
}

const PROGRESS_MS = 2_000;

/** Without a URL, it cancels the restore. */
export async function runRestore(
  url: string | undefined,
  options: RestoreCommandOptions,
): Promise<void> {
  const store = url === undefined ? undefined : await openObjectStore(url, { field: "the URL" });
  const cluster = new ClusterClient({
    bootstrapServers: options.bootstrapServer,
    ...options.security,
    requestTimeoutMs: options.timeoutMs,
  });
  try {
    const target = grpcTarget(cluster, options.timeoutMs);
    if (store !== undefined) await restore({ ports: cluster.environment, store, target }, options);
    else {
      const deletedTopicsCount = await cancelRestore(target, options);
      if (options.output === "json") await writeJson({ cancelled: true, deletedTopicsCount });
      else
        await writeLine(`cancelled the restore and deleted ${count(deletedTopicsCount, "topic")}`);
    }
  } finally {
    cluster.close();
  }
}

async function restore(context: RestoreContext, options: RestoreCommandOptions): Promise<void> {
  const { dryRun, output } = options;
  const { plan, run } = await prepareRestore(context, {
    ...options,
    configs: configs(options.config ?? []),
  });
  if (output === "table") await writeLine(formatPlan(plan));
  for (const text of plan.notes) note(`warning: ${text}`);
  const isUnconfirmed = plan.expiring.length > 0 && !options.confirm;
  if (isUnconfirmed && !dryRun) {
    const message = `retention would delete ${count(offsetsIn(plan.expiring), "offset")} of the restored topics; the warnings say how to keep them`;
    throw new OttlaError("CONFIRMATION_REQUIRED", message);
  }
  const { clock } = context.ports;
  const startMs = clock.monotonicMs();
  const seconds = (): number => (clock.monotonicMs() - startMs) / 1_000;
  let progress: RestoreProgress | undefined;
  const timer = setInterval(() => progress && note(formatProgress(progress)), PROGRESS_MS);
  let result: RestoreResult = { missing: plan.missing, aborted: [], notes: [] };
  try {
    if (!dryRun) {
      result = await run((now) => {
        progress = now;
      });
    }
  } catch (thrown) {
    note("The restore has not finished. Run the command again to continue, or add --cancel.");
    throw thrown;
  } finally {
    clearInterval(timer);
  }
  for (const text of result.notes) note(`warning: ${text}`);
  if (output === "json") {
    await writeJson({ ...plan, ...result, notes: [...plan.notes, ...result.notes], dryRun });
    return;
  }
  await writeFindings("MISSING OFFSETS", result.missing);
  await writeFindings("ABORTED WITHIN", result.aborted);
  const lostCount = offsetsIn(result.missing);
  const without = lostCount === 0 ? "" : ` without ${count(lostCount, "offset")}`;
  await writeLine(
    dryRun
      ? `dry run: the restore can start${without}${isUnconfirmed ? " with --confirm" : ""}, and nothing was changed`
      : `restored ${count(plan.topics.length, "topic")}${without} in ${seconds().toFixed(1)} s`,
  );
}

function offsetsIn(findings: readonly Finding[]): number {
  return findings.reduce((sum, one) => sum + one.lastOffset - one.firstOffset + 1, 0);
}

async function writeFindings(heading: string, findings: readonly Finding[]): Promise<void> {
  const rows = findings.map(({ firstOffset, lastOffset, partition, reason, topic }) => [
    topic,
    partition,
    `${firstOffset}-${lastOffset}`,
    reason,
  ]);
  if (rows.length > 0)
    await writeLine(formatTable(["TOPIC", "PARTITION", heading, "REASON"], rows));
}

function formatPlan(plan: RestorePlan): string {
  const { point, topics, usersCount, aclsCount, quotasCount } = plan;
  const made = new Date(point.createdMs).toISOString();
  const lines = [
    `${plan.isResumed ? "continuing with " : ""}point ${point.id} of cluster ${point.clusterId}, made ${made}`,
    formatTable(
      ["TOPIC", "PARTITIONS", "REPLICAS", "SIZE"],
      topics.map(({ name, partitionsCount, replicationFactor, sizeBytes }) => [
        name,
        partitionsCount,
        replicationFactor,
        formatSize(sizeBytes),
      ]),
    ),
  ];
  if (usersCount + aclsCount + quotasCount > 0) {
    lines.push(
      `${count(usersCount, "user")}, ${count(aclsCount, "ACL")}, ${count(quotasCount, "quota")}`,
    );
  }
  if (plan.limitsCount > 0) lines.push(count(plan.limitsCount, "topic limit"));
  return lines.join("\n");
}

function formatProgress(progress: RestoreProgress): string {
  const { bytesDone, bytesTotal, partitionsDone, partitionsTotal } = progress;
  const percent = Math.floor((100 * bytesDone) / Math.max(1, bytesTotal));
  return `${percent}%: ${formatSize(bytesDone)} of ${formatSize(bytesTotal)}, ${partitionsDone} of ${count(partitionsTotal, "partition")}`;
}
