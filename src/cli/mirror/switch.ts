/** Runs `ottla mirror promote`, `failover` and `demote`. */
import type { DescribedMirror } from "../../core/metadata/mirrors.ts";
import { EXIT } from "../../main/exit-codes.ts";
import { SHARED_TOPICS } from "../../mirror/core/options.ts";
import { demote, failover } from "../../mirror/failover.ts";
import { missingPositions } from "../../mirror/groups/group-checks.ts";
import { promote } from "../../mirror/promote.ts";
import { count, formatTable, note, writeJson, writeLine } from "../output.ts";
import { companionsOf, warn, withClusters, withTarget } from "./connect.ts";
import { storedGroups } from "./groups.ts";
import { copyOptionsOf, type MirrorOptions, selectionOf } from "./options.ts";
import { formatCounts } from "./run.ts";
import { mirrorJson } from "./status.ts";

export async function runPromote(options: MirrorOptions): Promise<void> {
  const { force, output, quietMs, timeoutMs } = options;
  const { counts, leftBehind, mirrors, remaining, switchedCount, warnings } = await withClusters(
    options,
    (context, cluster) =>
      promote(context, {
        force,
        quietMs,
        timeoutMs,
        companions: companionsOf(context, cluster, options),
        onDraining: (lag) => note(`draining: lag ${lag}`),
        ...copyOptionsOf(options),
      }),
  );
  warn([...warnings, ...unrecorded(mirrors), ...stillReadOnly(remaining)]);
  if (output === "json") {
    await writeJson({
      topics: mirrors.map(mirrorJson),
      counts: Object.fromEntries(counts),
      warnings,
      leftBehind,
      switchedCount,
      remaining,
    });
  } else await writeLine(summary(`promoted ${formatCounts(switchedCount, counts)}`, switchedCount));
  if (leftBehind.length === 0) return;
  note(
    [
      "error: the source took records after the promotion, which were not copied:",
      ...leftBehind,
    ].join("\n  "),
  );
  process.exitCode = EXIT.RECORDS_FAILED;
}

export async function runFailover(options: MirrorOptions): Promise<void> {
  const { mirrors, ...result } = await withTarget(options, (context) =>
    failover(context, selectionOf(options), options.timeoutMs),
  );
  const { aborted, remaining, switchedCount } = result;
  if (options.output === "json") await writeJson({ topics: mirrors.map(mirrorJson), ...result });
  else {
    const rows = mirrors.map((one) => [
      one.name,
      mayBeMissing(one),
      one.endOffsets?.join(",") ?? "unknown",
    ]);
    if (rows.length > 0)
      await writeLine(formatTable(["TOPIC", "MAY BE MISSING", "COPIED UP TO"], rows));
    await writeLine(summary(`made ${count(switchedCount, "topic")} writable`, switchedCount));
  }
  warn([
    ...mirrors.flatMap(({ name, stop }) =>
      stop ? [`topic ${name} had stopped: ${stop.reason}`] : [],
    ),
    ...aborted.map(
      ({ offset, partition, topic }) =>
        `aborted the open transactions of ${topic}-${partition} from offset ${offset}; they may be committed in other partitions`,
    ),
    ...unrecorded(mirrors),
    ...stillReadOnly(remaining),
  ]);
  // This comes last, so that a slow coordinator does not delay the result.
  if (mirrors.length > 0)
    warn(
      await withTarget(options, (_, cluster) => missingPositions(storedGroups(cluster), mirrors)),
    );
}

export async function runDemote(options: MirrorOptions): Promise<void> {
  const { remaining, topics } = await withTarget(options, (context) =>
    demote(context, selectionOf(options)),
  );
  if (options.output === "json") await writeJson({ topics, remaining });
  else await writeLine(`made ${count(topics.length, "topic")} read-only: ${topics.join(", ")}`);
  warn(
    remaining.map(
      (name) =>
        `${name} stays writable; demote it with ${SHARED_TOPICS.get(name)} before its mirror is promoted`,
    ),
  );
}

function summary(done: string, switchedCount: number): string {
  return switchedCount === 0
    ? "nothing was changed: no selected topic is still a mirror"
    : `${done}; start the applications with this cluster's address`;
}

function stillReadOnly(names: readonly string[]): string[] {
  return names.length > 0 ? [`these topics stay read-only: ${names.join(", ")}`] : [];
}

function mayBeMissing({ caughtUpMs, hasFailedOver, lag }: DescribedMirror): string {
  if (!hasFailedOver) return "writes after its earlier promotion";
  const known = lag > 0 ? ` (last lag ${lag})` : "";
  return caughtUpMs === null
    ? `the rest of the first copy${known}`
    : `writes after ${new Date(caughtUpMs).toISOString()}${known}`;
}

function unrecorded(mirrors: readonly DescribedMirror[]): string[] {
  return mirrors
    .filter(({ endOffsets }) => endOffsets === null)
    .map(
      ({ name }) =>
        `a partition of ${name} has no working leader; run the command again when it has one`,
    );
}
