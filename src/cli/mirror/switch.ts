/** Runs `ottla mirror failover` and `demote`. */

import { setTimeout } from "node:timers/promises";
import { type DescribedMirror, isMirror } from "../../core/metadata/mirrors.ts";
import { OttlaError } from "../../core/model/errors.ts";
import { SHARED_TOPICS } from "../../mirror/core/options.ts";
import { demote, failover, selectedMirrors, uncopiedOfSources } from "../../mirror/failover.ts";
import { missingPositions, ownPositions } from "../../mirror/groups/group-checks.ts";
import { checkRetention, ownReader, unchecked } from "../../mirror/groups/retention-check.ts";
import { count, formatTable, writeJson, writeLine } from "../output.ts";
import { warn, withTarget } from "./connect.ts";
import { groupSender, ownGroups, storedGroups } from "./groups.ts";
import { type MirrorOptions, selectionOf } from "./options.ts";
import { SavedRecords } from "./removed-records.ts";
import { storeStartPositions } from "./start-positions.ts";
import { keptDefaults, mirrorJson } from "./status.ts";
import { targetLogs } from "./target-facts.ts";
import { formatUncopied } from "./uncopied.ts";

/** A partition without a leader must not delay the failover for long. */
const RETENTION_CHECK_MS = 5_000;

export async function runFailover(options: MirrorOptions): Promise<void> {
  const selected = await confirmRetention(options);
  if (options.dryRun) {
    await withTarget(options, async ({ target }, cluster) => {
      const here = await target.ask("describe-mirrors", {});
      warn(uncopiedOfSources(here, selected).map(formatUncopied));
      warn(await ownPositions(storedGroups(cluster), selected));
    });
    if (options.output === "json")
      await writeJson({ topics: selected.map(mirrorJson), dryRun: true });
    else
      await writeLine(
        `dry run: checked the retention of ${count(selected.length, "mirror")}, and nothing was changed`,
      );
    return;
  }
  const { mirrors, ...result } = await withTarget(options, async (context, cluster) => {
    const removed = new SavedRecords(cluster, options.saveTo);
    const choice = {
      removed,
      to: options.to,
      sendGroups: groupSender(cluster),
      ownGroups: () => ownGroups(cluster),
    };
    const done = await failover(context, selectionOf(options), options.timeoutMs, choice).finally(
      () => removed.tell(),
    );
    return { ...done, savedTo: removed.directory };
  });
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
    ...result.warnings,
    ...result.uncopied.map(formatUncopied),
    ...keptDefaults(mirrors),
    ...unrecorded(mirrors),
    ...stillReadOnly(remaining),
  ]);
  // This comes last, so that a slow coordinator does not delay the result.
  if (mirrors.length === 0) return;
  const switched = mirrors.filter(({ name }) => result.switched.includes(name));
  // A failover to a cut has compared the positions with it.
  const uncut = selected.filter(({ name }) =>
    switched.some((one) => one.name === name && one.cutMs === undefined),
  );
  await withTarget(options, async (_, cluster) => {
    warn(await ownPositions(storedGroups(cluster), uncut));
    warn(await storeStartPositions(cluster, switched));
    warn(await missingPositions(storedGroups(cluster), mirrors));
  });
}

/** Retention applies again from the switch, so this must come before it. Returns the mirrors. */
async function confirmRetention(options: MirrorOptions): Promise<readonly DescribedMirror[]> {
  return await withTarget(options, async (context, cluster) => {
    const mirrors = await context.target
      .ask("describe-mirrors", {})
      .then((here) => selectedMirrors(selectionOf(options), here.mirrors).filter(isMirror));
    if (mirrors.length === 0) return mirrors;
    const logs = targetLogs(cluster);
    const readers = async () =>
      await Promise.all(
        (await ownGroups(cluster)).map(async (one) => ownReader(logs, one, await one.positions())),
      );
    const names = new Set(mirrors.map(({ name }) => name));
    const check = checkRetention(context, logs, names, readers);
    const { expiring, gone } = await Promise.race([
      check.catch(({ message }) => unchecked(message)),
      setTimeout(RETENTION_CHECK_MS, unchecked("the cluster did not answer in time"), {
        ref: false,
      }),
    ]);
    if (expiring.length > 0 && !options.confirm && !options.dryRun)
      throw new OttlaError(
        "CONFIRMATION_REQUIRED",
        ["nothing was switched:", ...expiring].join("\n  "),
      );
    warn([...gone, ...expiring]);
    return mirrors;
  });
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

export function summary(done: string, switchedCount: number): string {
  return switchedCount === 0
    ? "nothing was changed: no selected topic is still a mirror"
    : `${done}; start the applications with this cluster's address`;
}

export function stillReadOnly(names: readonly string[]): string[] {
  return names.length > 0 ? [`these topics stay read-only: ${names.join(", ")}`] : [];
}

function mayBeMissing({ caughtUpMs, cutMs, hasFailedOver, lag }: DescribedMirror): string {
  if (!hasFailedOver) return "writes after its earlier promotion";
  if (cutMs !== undefined) return `writes after the cut of ${new Date(cutMs).toISOString()}`;
  const known = lag > 0 ? ` (last lag ${lag})` : "";
  return caughtUpMs === null
    ? `the rest of the first copy${known}`
    : `writes after ${new Date(caughtUpMs).toISOString()}${known}`;
}

export function unrecorded(mirrors: readonly DescribedMirror[]): string[] {
  return mirrors
    .filter(({ endOffsets }) => endOffsets === null)
    .map(
      ({ name }) =>
        `a partition of ${name} has no working leader; run the command again when it has one`,
    );
}
