/** Runs `ottla mirror promote`. */
import { EXIT } from "../../main/exit-codes.ts";
import { promote } from "../../mirror/promote.ts";
import { note, writeJson, writeLine } from "../output.ts";
import { companionsOf, warn, withClusters } from "./connect.ts";
import { copyOptionsOf, type MirrorOptions } from "./options.ts";
import { formatCounts } from "./run.ts";
import { mirrorJson } from "./status.ts";
import { stillReadOnly, summary, unrecorded } from "./switch.ts";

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
