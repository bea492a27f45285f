/** Runs `ottla mirror status`. */

import { formatDuration } from "../../core/base/quantities.ts";
import { unconfirmedControllerClock } from "../../core/metadata/decide/decision.ts";
import type { DescribedMirror } from "../../core/metadata/mirrors.ts";
import { listUncopied, subjectOf } from "../../core/model/uncopied.ts";
import { examples } from "../../mirror/acls/core/plan.ts";
import { isSelected } from "../../mirror/core/options.ts";
import { stopAdvice } from "../../mirror/core/plan.ts";
import { type Cell, formatTable, note, styledIf, writeJson, writeLine } from "../output.ts";
import { warn, withTarget } from "./connect.ts";
import { type MirrorOptions, selectionOf } from "./options.ts";
import { formatUncopied, selectedUncopied, topicOf } from "./uncopied.ts";

const SILENT_MS = 20_000;

export async function runStatus(options: MirrorOptions): Promise<void> {
  const selection = selectionOf(options);
  const here = await withTarget(options, ({ target }) => target.ask("describe-mirrors", {}));
  const { isClockUnconfirmed, nowMs } = here;
  const mirrors = here.mirrors.filter(({ name }) => isSelected(selection, name));
  const uncopied = selectedUncopied(listUncopied(here), selection);
  const byTopic = new Map(uncopied.map((one) => [topicOf(one), one]));
  const byName = new Map(mirrors.map((mirror) => [mirror.name, mirror]));
  const others = uncopied.filter((one) => !byName.has(topicOf(one) ?? ""));
  if (isClockUnconfirmed)
    warn([
      `the ages may be wrong, and the copiers' reports are refused: ${unconfirmedControllerClock().message}`,
    ]);
  if (options.output === "json") {
    for (const mirror of mirrors)
      await writeJson({ ...mirrorJson(mirror), uncopied: byTopic.get(mirror.name) ?? null });
    for (const one of others)
      await writeJson({ name: topicOf(one) ?? "", state: "uncopied", uncopied: one });
    return;
  }
  if (mirrors.length + others.length === 0) {
    note("There are no such mirrors. `ottla mirror run` creates them.");
    return;
  }
  const isSilent = ({ reportedMs, sinceMs, state }: DescribedMirror): boolean =>
    state === "mirroring" && (isClockUnconfirmed || nowMs - (reportedMs ?? sinceMs) > SILENT_MS);
  const hasCuts = mirrors.some(({ followsCuts }) => followsCuts);
  const cutColumn = (text: string): string[] => (hasCuts ? [text] : []);
  const ago = (timeMs: number | null = null): string =>
    timeMs === null ? "not yet" : `${formatDuration(Math.max(0, nowMs - timeMs))} ago`;
  const rows = mirrors.map((mirror): Cell[] => {
    const { caughtUpMs, lag, name, partitionsCount, problem, source, state } = mirror;
    const isMirror = state === "mirroring" || state === "stopped";
    const isKnown =
      state === "mirroring" &&
      !isSilent(mirror) &&
      (lag > 0 || (problem === null && caughtUpMs !== null));
    const progress = isMirror ? [isKnown ? lag : "unknown", ago(caughtUpMs)] : ["-", "-"];
    return [
      name,
      styledIf(state === "stopped", "bad", state),
      partitionsCount,
      ...progress,
      ...cutColumn(mirror.followsCuts ? ago(mirror.cutMs) : "-"),
      source?.clusterId ?? "-",
    ];
  });
  for (const one of others) {
    const state = styledIf(true, "bad", "uncopied");
    rows.push([
      topicOf(one) ?? `(${subjectOf(one)})`,
      state,
      "-",
      "unknown",
      "-",
      ...cutColumn("-"),
      one.sourceClusterId,
    ]);
  }
  await writeLine(
    formatTable(
      ["TOPIC", "STATE", "PARTITIONS", "LAG", "CAUGHT UP", ...cutColumn("CUT"), "SOURCE"],
      rows,
    ),
  );
  for (const one of uncopied) {
    const stop = byName.get(topicOf(one) ?? "")?.stop;
    warn([stop ? `${formatUncopied(one)}. ${stopAdvice(stop)}` : formatUncopied(one)]);
  }
  for (const mirror of mirrors) {
    const { name, problem, state } = mirror;
    if (state === "mirroring" && problem !== null && !isSilent(mirror) && !byTopic.has(name))
      warn([`topic ${name}: ${problem}`]);
  }
  const silent = mirrors.filter(isSilent).map(({ name }) => name);
  if (silent.length > 0 && !isClockUnconfirmed)
    warn([`no copier reports on ${silent.join(", ")}; start \`ottla mirror run\``]);
}

/** For topics that have just become writable. */
export function keptDefaults(mirrors: readonly DescribedMirror[]): string[] {
  const bySettings = Map.groupBy(mirrors, ({ inherited = [], settings }) =>
    inherited.map((key) => `${key}=${settings[key]}`).join(", "),
  );
  bySettings.delete("");
  return [...bySettings].map(
    ([settings, some]) =>
      `this cluster has other defaults than the source, so these stay set on ${examples(some.map(({ name }) => name))}: ${settings}`,
  );
}

export function mirrorJson(mirror: DescribedMirror): object {
  const { leaderEpoch: _epoch, settings: _settings, wasDemoted: _wasDemoted, ...shown } = mirror;
  return shown;
}
