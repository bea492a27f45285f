/** `ottla backup ...`: makes, lists and verifies restore points. */
import type { Command } from "commander";
import { DEADLINE_MS } from "../../adapters/object-store/store-calls.ts";
import type { BackupStatus, BackupVerification, RestorePoint } from "../../client/index.ts";
import { EXIT } from "../../main/exit-codes.ts";
import {
  type ClusterOptions,
  type OutputOptions,
  withAdmin,
  withCluster,
  withOutput,
} from "../common.ts";
import {
  type Cell,
  count,
  formatTable,
  note,
  printable,
  styledIf,
  UsageError,
  writeJson,
  writeLine,
} from "../output.ts";
import { formatSize } from "../topic/topic-usage.ts";
import type { Backups } from "./stored-backups.ts";

type Options = ClusterOptions & OutputOptions;

interface ReadOptions extends Options {
  readonly url?: string;
  readonly clusterId?: string;
}

/** It outlasts a broker's call to a silent store, so that the error names the store. */
const TIMEOUT_MS = DEADLINE_MS + 15_000;

export function registerBackup(program: Command): void {
  const backup = program.command("backup").description("create, list and verify backups");
  const command = (name: string, description: string, help: string): Command =>
    withOutput(withCluster(backup.command(name).description(description), TIMEOUT_MS)).addHelpText(
      "after",
      help,
    );
  command(
    "create",
    "back the cluster up to its object store",
    `
The brokers need remote.log.storage.url. Only new records are uploaded. The backup goes on if this
command is interrupted. The exit code is 5 if the point is incomplete.

Examples:
  $ ottla backup create
  $ ottla backup create --output json | jq -r .id`,
  ).action(create);
  withStore(
    command(
      "list",
      "list the restore points, oldest first",
      `
Points share their objects, so the store holds less than the sum of SIZE.

Examples:
  $ ottla backup list
  $ ottla backup list --url file:///mnt/backups`,
    ),
  ).action(list);
  withStore(
    command(
      "verify",
      "read every object of a restore point and check it",
      `
The exit code is 5 if an object is missing or damaged. A damaged object is marked in the store, and
the next backup uploads its records again if the brokers have them.

Examples:
  $ ottla backup verify
  $ ottla backup verify 20260301T120000.000Z-3fa9 --url file:///mnt/backups`,
    ),
  )
    .argument("[point]", "the point's id (default: the newest)")
    .action(verify);
}

function withStore(command: Command): Command {
  return command
    .option("--url <url>", "read this store directly, without a cluster")
    .option("--cluster-id <id>", "with --url, read only the points of this cluster");
}

async function create(options: Options): Promise<void> {
  const point = await withAdmin(options, (admin) => admin.createBackup());
  const { id, incomplete, partitionsCount, sizeBytes, topicsCount } = point;
  const contents = `${count(topicsCount, "topic")}, ${count(partitionsCount, "partition")}, ${formatSize(sizeBytes)}`;
  if (options.output === "json") await writeJson(point);
  else await writeLine(`Created the restore point ${id}: ${contents}.`);
  if (incomplete === null) return;
  note(`warning: the point is incomplete: ${incomplete}`);
  process.exitCode = EXIT.RECORDS_FAILED;
}

async function list(options: ReadOptions): Promise<void> {
  const [{ damaged, points }, status] = await withBackups(options, (backups, describe) =>
    Promise.all([backups.listRestorePoints(), describe?.()]),
  );
  if (options.output === "json") for (const point of points) await writeJson(point);
  else if (points.length === 0) note("There are no restore points.");
  else {
    const head = ["POINT", "CLUSTER", "TOPICS", "PARTITIONS", "SIZE", "STATE"];
    await writeLine(formatTable(head, points.map(rowOf)));
  }
  for (const id of damaged) note(`warning: the summary of point ${id} is damaged`);
  if (status?.running) note(`A backup is running since ${timeOf(status.running.startedMs)}.`);
  if (status?.failure) {
    note(`warning: the backup at ${timeOf(status.failure.atMs)} failed: ${status.failure.message}`);
  }
  if (status?.late) note("warning: the scheduled backups are late");
}

async function verify(point: string | undefined, options: ReadOptions): Promise<void> {
  const amount = ({ objectsCount, sizeBytes }: BackupVerification): string =>
    `${count(objectsCount, "object")}, ${formatSize(sizeBytes)}`;
  const onProgress = (soFar: BackupVerification): void => note(`Read ${amount(soFar)} so far.`);
  const [result, { points }] = await withBackups(
    options,
    async (backups) =>
      [
        await backups.verifyBackup({ point, onProgress }),
        await backups.listRestorePoints(),
      ] as const,
  );
  const incomplete = points.find(({ id }) => id === result.point)?.incomplete;
  if (incomplete) note(`warning: the point is incomplete: ${incomplete}`);
  const { damaged } = result;
  if (damaged.length > 0) process.exitCode = EXIT.RECORDS_FAILED;
  if (options.output === "json") return await writeJson(result);
  for (const { message } of damaged) await writeLine(printable(message));
  const verdict = damaged.length === 0 ? "is intact" : `has ${count(damaged.length, "problem")}`;
  await writeLine(`The restore point ${result.point} ${verdict}: ${amount(result)}.`);
}

async function withBackups<Result>(
  options: ReadOptions,
  use: (backups: Backups, describe?: () => Promise<BackupStatus>) => Promise<Result>,
): Promise<Result> {
  const { clusterId, url } = options;
  if (url === undefined) {
    if (clusterId !== undefined) throw new UsageError("--cluster-id requires --url");
    return await withAdmin(options, (admin) => use(admin, () => admin.describeBackups()));
  }
  const { storedBackups } = await import("./stored-backups.ts");
  return await use(await storedBackups(url, clusterId));
}

function rowOf(point: RestorePoint): Cell[] {
  const { clusterId, id, incomplete, partitionsCount, sizeBytes, topicsCount } = point;
  const state = incomplete === null ? "complete" : `incomplete: ${incomplete}`;
  const shown = styledIf(incomplete !== null, "warning", state);
  return [id, clusterId, topicsCount, partitionsCount, formatSize(sizeBytes), shown];
}

function timeOf(ms: number): string {
  return new Date(ms).toISOString();
}
