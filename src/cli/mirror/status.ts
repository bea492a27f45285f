/** Runs `ottla mirror status`. */
import type { DescribedMirror } from "../../core/metadata/mirrors.ts";
import { isSelected } from "../../mirror/core/options.ts";
import { explainStop } from "../../mirror/core/plan.ts";
import { type Cell, formatTable, note, styledIf, writeJson, writeLine } from "../output.ts";
import { formatDuration } from "../reassign/wording.ts";
import { warn, withTarget } from "./connect.ts";
import { type MirrorOptions, selectionOf } from "./options.ts";

const SILENT_MS = 20_000;

export async function runStatus(options: MirrorOptions): Promise<void> {
  const selection = selectionOf(options);
  const here = await withTarget(options, ({ target }) => target.ask("describe-mirrors", {}));
  const { nowMs } = here;
  const mirrors = here.mirrors.filter(({ name }) => isSelected(selection, name));
  if (options.output === "json") {
    for (const mirror of mirrors) await writeJson(mirrorJson(mirror));
    return;
  }
  if (mirrors.length === 0) {
    note("There are no such mirrors. `ottla mirror run` creates them.");
    return;
  }
  const isSilent = ({ reportedMs, sinceMs, state }: DescribedMirror): boolean =>
    state === "mirroring" && nowMs - (reportedMs ?? sinceMs) > SILENT_MS;
  const rows = mirrors.map((mirror): Cell[] => {
    const { caughtUpMs, lag, name, partitionsCount, problem, source, state } = mirror;
    const isMirror = state === "mirroring" || state === "stopped";
    const isKnown =
      state === "mirroring" &&
      !isSilent(mirror) &&
      (lag > 0 || (problem === null && caughtUpMs !== null));
    const caughtUp =
      caughtUpMs === null ? "not yet" : `${formatDuration(Math.max(0, nowMs - caughtUpMs))} ago`;
    const progress = isMirror ? [isKnown ? lag : "unknown", caughtUp] : ["-", "-"];
    return [
      name,
      styledIf(state === "stopped", "bad", state),
      partitionsCount,
      ...progress,
      source?.clusterId ?? "-",
    ];
  });
  await writeLine(
    formatTable(["TOPIC", "STATE", "PARTITIONS", "LAG", "CAUGHT UP", "SOURCE"], rows),
  );
  for (const mirror of mirrors) {
    const { name, problem, state, stop } = mirror;
    if (state === "stopped") warn([`topic ${name}: ${explainStop(stop!)}`]);
    else if (state === "mirroring" && problem !== null && !isSilent(mirror))
      warn([`topic ${name}: ${problem}`]);
  }
  const silent = mirrors.filter(isSilent).map(({ name }) => name);
  if (silent.length > 0)
    warn([`no copier reports on ${silent.join(", ")}; start \`ottla mirror run\``]);
}

export function mirrorJson(mirror: DescribedMirror): object {
  const { leaderEpoch: _epoch, settings: _settings, wasDemoted: _wasDemoted, ...shown } = mirror;
  return shown;
}
