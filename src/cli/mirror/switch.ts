/** Runs `ottla mirror promote`, `failover` and `demote`. */
import type { DescribedMirror } from "../../core/metadata/mirrors.ts";
import { EXIT } from "../../main/exit-codes.ts";
import { demote, failover } from "../../mirror/failover.ts";
import { promote } from "../../mirror/promote.ts";
import { count, formatTable, note, writeJson, writeLine } from "../output.ts";
import { companionsOf, warn, withClusters, withTarget } from "./connect.ts";
import { copyOptionsOf, type MirrorOptions, selectionOf } from "./options.ts";
import { formatCounts } from "./run.ts";
import { mirrorJson } from "./status.ts";

const RESTART = "start the applications with this cluster's address";

export async function runPromote(options: MirrorOptions): Promise<void> {
  const { force, output, quietMs, timeoutMs } = options;
  const { counts, leftBehind, mirrors, warnings } = await withClusters(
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
  warn([...warnings, ...unrecorded(mirrors)]);
  if (output === "json") {
    await writeJson({
      topics: mirrors.map(mirrorJson),
      counts: Object.fromEntries(counts),
      warnings,
      leftBehind,
    });
  } else await writeLine(`promoted ${formatCounts(mirrors.length, counts)}; ${RESTART}`);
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
  const { aborted, remaining, reopened } = result;
  if (options.output === "json") await writeJson({ topics: mirrors.map(mirrorJson), ...result });
  else {
    const rows = mirrors.map((one) => [
      one.name,
      mayBeMissing(one),
      one.endOffsets?.join(",") ?? "unknown",
    ]);
    if (rows.length > 0)
      await writeLine(formatTable(["TOPIC", "MAY BE MISSING", "COPIED UP TO"], rows));
    await writeLine(
      `made ${count(mirrors.length + reopened.length, "topic")} writable; ${RESTART}`,
    );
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
    ...(remaining.length > 0 ? [`these topics stay read-only: ${remaining.join(", ")}`] : []),
  ]);
}

export async function runDemote(options: MirrorOptions): Promise<void> {
  const topics = await withTarget(options, (context) => demote(context, selectionOf(options)));
  if (options.output === "json") await writeJson({ topics });
  else await writeLine(`made ${count(topics.length, "topic")} read-only: ${topics.join(", ")}`);
}

function mayBeMissing({ caughtUpMs, lag }: DescribedMirror): string {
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
