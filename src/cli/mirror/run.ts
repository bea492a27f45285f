/** Runs `ottla mirror run`, and prints its plan and progress. */
import { OttlaError } from "../../core/model/errors.ts";
import { onStopSignals } from "../../main/stop-signals.ts";
import type { MirrorContext } from "../../mirror/context.ts";
import { followsCutsByDefault, withCuts } from "../../mirror/cuts/companions.ts";
import { CutCopier } from "../../mirror/cuts/cut-copier.ts";
import { type MirrorPlan, planMirror, type RunProgress, runMirror } from "../../mirror/run.ts";
import { count, formatTable, note, styledIf, writeJson, writeLine } from "../output.ts";
import { formatSize } from "../topic/topic-usage.ts";
import { companionsOf, warn, withClusters } from "./connect.ts";
import { copyOptionsOf, type MirrorOptions } from "./options.ts";

const PROGRESS_MS = 5_000;
/** For a copier that has copied everything once. */
const STEADY_PROGRESS_MS = 60_000;

export async function runCopier(options: MirrorOptions): Promise<void> {
  const copying = copyOptionsOf(options);
  await withClusters(options, async (context, cluster) => {
    const plain = companionsOf(context, cluster, options);
    const cuts = new CutCopier(context, copying, options.groups?.matches ?? (() => true));
    const isConsistent =
      options.consistent ?? (await followsCutsByDefault(context, cuts, copying, warn));
    const companions = isConsistent ? withCuts(context, cuts, plain) : plain;
    const plan = await planMirror(context, copying, companions);
    await writePlan(context, plan, options);
    warn(plan.warnings);
    // One bad topic must not keep a restarted copier from the others.
    const isRestart = plan.topics.some(
      ({ mirror }) =>
        mirror?.source?.clusterId === plan.sourceClusterId && mirror.state !== "promoted",
    );
    if (plan.faults.length > 0 && (options.dryRun || !isRestart)) {
      const lines = [
        "nothing was changed. Fix these, or leave topics out with --exclude:",
        ...plan.faults,
      ];
      throw new OttlaError("MIRROR_REFUSED", lines.join("\n  "));
    }
    if (options.dryRun) {
      if (plan.topics.every(({ source }) => source === undefined))
        throw new OttlaError("MIRROR_REFUSED", "there is nothing to mirror");
      if (options.output === "table")
        await writeLine("dry run: the mirror can start, and nothing was changed");
      return;
    }
    const stopping = new AbortController();
    // Calls in flight are abandoned, which is as safe as a kill.
    const stopped = new Promise((onStop) => onStopSignals({ onStop })).then(() => stopping.abort());
    const running = runMirror(context, {
      companions,
      signal: stopping.signal,
      shown: plan.warnings,
      onWarning: (text) => warn([text]),
      onProgress: progressPrinter(context, options),
      ...copying,
    });
    await Promise.race([running, stopped]);
  });
}

async function writePlan(
  { source }: MirrorContext,
  plan: MirrorPlan,
  { dryRun, output }: MirrorOptions,
): Promise<void> {
  const { counts, faults, sourceClusterId, warnings } = plan;
  const sizes = await source.sizes(plan.topics.flatMap((topic) => topic.source ?? []));
  const topics = plan.topics.map(({ name, source: topic, step }) => ({
    name,
    partitionsCount: topic?.partitions.length ?? 0,
    sizeBytes: sizes?.get(name) ?? null,
    action: step.action,
  }));
  if (sizes === undefined)
    warn(["sizes are unknown without the right to describe the source cluster"]);
  if (output === "json") {
    await writeJson({
      sourceClusterId,
      topics,
      counts: Object.fromEntries(counts),
      warnings,
      faults,
      dryRun,
    });
    return;
  }
  const rows = topics.map(({ action, name, partitionsCount, sizeBytes }) => [
    name,
    partitionsCount,
    formatSize(sizeBytes),
    styledIf(["refused", "stop", "stopped"].includes(action), "bad", action),
  ]);
  if (rows.length > 0) await writeLine(formatTable(["TOPIC", "PARTITIONS", "SIZE", "PLAN"], rows));
  const copied = topics.filter(
    ({ action, partitionsCount }) => partitionsCount > 0 && action !== "promoted",
  );
  const totalBytes = copied.reduce((sum, { sizeBytes }) => sum + (sizeBytes ?? 0), 0);
  const size = sizes === undefined ? "" : `; ${formatSize(totalBytes)} for each replica`;
  await writeLine(
    `source cluster ${sourceClusterId}: ${formatCounts(copied.length, counts)}${size}`,
  );
}

export function formatCounts(topicsCount: number, counts: ReadonlyMap<string, number>): string {
  return [
    count(topicsCount, "topic"),
    ...[...counts].map(([noun, amount]) => count(amount, noun)),
  ].join(", ");
}

export function progressPrinter(
  { ports: { clock } }: MirrorContext,
  { output }: MirrorOptions,
): (progress: RunProgress) => void {
  let last = { atMs: clock.monotonicMs(), copiedBytes: 0, state: "" };
  return (progress) => {
    const { behindCount, copiedBytes, counts, lag, topicsCount, waitingFor } = progress;
    const atMs = clock.monotonicMs();
    const isFollowing = behindCount === 0 && waitingFor.length === 0;
    const copied = new Map([...counts].filter(([noun]) => !waitingFor.includes(noun)));
    const waits = waitingFor.map((noun) => `${noun}s`).join(" and ");
    const state = `${isFollowing ? "following" : "copying"} ${formatCounts(topicsCount, copied)}${waits && `, waiting for ${waits}`}`;
    const isDue = atMs - last.atMs >= (isFollowing ? STEADY_PROGRESS_MS : PROGRESS_MS);
    if (topicsCount === 0 || (state === last.state && !isDue)) return;
    const rate = Math.round((1_000 * (copiedBytes - last.copiedBytes)) / (atMs - last.atMs));
    last = { atMs, copiedBytes, state };
    if (output === "json") void writeJson({ ...progress, counts: Object.fromEntries(counts) });
    else note(`${state}: lag ${lag}, ${formatSize(copiedBytes)} copied, ${formatSize(rate)}/s`);
  };
}
