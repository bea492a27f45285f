/** The steps of a failover that bring mirrors back to their cuts. Each may be repeated. */
import { count } from "../../core/base/text.ts";
import type { TopicCut } from "../../core/metadata/mirror-cuts.ts";
import type { DescribedMirror } from "../../core/metadata/mirrors.ts";
import { OttlaError, toOttlaError } from "../../core/model/errors.ts";
import type { TopicId } from "../../core/model/ids.ts";
import { type GroupOffset, named } from "../groups/core/positions.ts";
import { isRetriable, type SendGroups, TargetGroups } from "../groups/target-groups.ts";
import { mirrorLogs, type TargetContext } from "../requests.ts";
import { decodePositions } from "./core/positions.ts";
import { capPositions, type OwnGroup } from "./later-positions.ts";
import { type RemovedRecords, saveRemoved } from "./removed-records.ts";

const RETRY_MS = 250;
/** If a cut is this much older than the copied records, the operator must choose between them. */
const OLD_CUT_MS = 120_000;

export interface CutChoice {
  readonly to?: "cut" | "latest" | undefined;
  readonly removed: RemovedRecords;
  readonly sendGroups: SendGroups;
  readonly ownGroups: () => Promise<readonly OwnGroup[]>;
}

export function continuesFromCut(
  mirrors: readonly DescribedMirror[],
  to: CutChoice["to"],
): boolean {
  if (to === "latest" || mirrors.length === 0) return false;
  const hasCut = mirrors.some(({ cutMs }) => cutMs !== undefined);
  if (to === "cut" && !hasCut)
    throw refusal("no selected mirror has a cut; fail over with --to latest");
  for (const { caughtUpMs, cutMs = Infinity, name } of to === undefined ? mirrors : []) {
    const behindMs = (caughtUpMs ?? 0) - cutMs;
    if (behindMs <= OLD_CUT_MS) continue;
    throw refusal(
      `the cut of topic ${name} is ${Math.round(behindMs / 60_000)} minutes older than its records. Add --to cut to save and remove those records, or --to latest to keep them, with transactions that may be torn`,
    );
  }
  return hasCut;
}

/**
 * Freezes the mirrors that have a cut, saves what lies past it, stores its positions, and makes all of
 * `topicIds` writable. Returns warnings. After a failure the mirrors go on.
 */
export async function failOverToCut(
  context: TargetContext,
  { ownGroups, removed, sendGroups }: CutChoice,
  topicIds: readonly TopicId[],
  timeoutMs: number,
): Promise<string[]> {
  const { target } = context;
  const warnings: string[] = [];
  try {
    const frozen = await target.ask("change-cuts", { action: "freeze", topicIds });
    const cuts = new Map(frozen.cuts.map((cut) => [cut.topicId, cut]));
    const { mirrors: all } = await target.ask("describe-mirrors", {});
    const mirrors = all.filter(({ cutMs, topicId }) => cutMs !== undefined && cuts.has(topicId));
    const found = await mirrorLogs(context, mirrors, timeoutMs);
    const inCuts: DescribedMirror[] = [];
    for (const mirror of mirrors) {
      const { name, topicId } = mirror;
      const [cut, logs] = [cuts.get(topicId)!, found.get(name)];
      if (logs === undefined)
        throw refusal(`a partition of ${name} has no leader, or too few in-sync replicas`);
      for (const [partition, { endOffset, startOffset }] of logs.entries()) {
        const end = cut.endOffsets[partition] ?? 0;
        if (end < startOffset || end > endOffset)
          throw refusal(
            `${name}-${partition} has the offsets ${startOffset} to ${endOffset}, and its cut is at ${end}`,
          );
      }
      const savedCount = await saveRemoved(context, removed, { name, ...cut }, logs);
      if (cut.endOffsets.length > 0) inCuts.push(mirror);
      else if (savedCount > 0)
        warnings.push(
          `topic ${name} is empty, because its mirror is newer than the cut; saved its ${count(savedCount, "record")}`,
        );
    }
    await removed.sync();
    warnings.push(...(await storePositions(context, sendGroups, frozen.cuts, timeoutMs)));
    const ends = new Map(mirrors.map(({ name, topicId }) => [name, cuts.get(topicId)!.endOffsets]));
    const stored = new Map(
      decodePositions(frozen.cuts, 0).flatMap(({ groupId, positions }) =>
        positions.map((one) => [`${one.topicId} ${one.partition} ${groupId}`, one.offset] as const),
      ),
    );
    const ids = new Map(mirrors.map(({ name, topicId }) => [name, topicId]));
    const inCut = (groupId: string, { partition, topic }: GroupOffset) =>
      stored.get(`${ids.get(topic)!} ${partition} ${groupId}`);
    warnings.push(...(await capPositions(ownGroups, ends, inCut)));
    const newestMs = inCuts.reduce((last, { cutMs = 0 }) => Math.max(last, cutMs), 0);
    const older = inCuts
      .filter(({ cutMs, stop }) => cutMs !== newestMs && stop?.cause !== "topic-deleted")
      .map(({ name }) => name);
    if (older.length > 0)
      warnings.push(
        `the cut of ${named(older)} is older than that of the other topics, so transactions between them may be torn`,
      );
  } catch (thrown) {
    await target.ask("change-cuts", { action: "unfreeze", topicIds }).catch(() => undefined);
    const { code, message } = toOttlaError(thrown);
    throw new OttlaError(
      code,
      `no topic was made writable: ${message}. Fix that and repeat the command, leave the topic out with --exclude, or fail over without the cut with --to latest`,
    );
  }
  await target.ask("switch-mirrors", { action: "failover-to-cut", topicIds });
  return warnings;
}

async function storePositions(
  { ports, target }: TargetContext,
  send: SendGroups,
  cuts: readonly TopicCut[],
  timeoutMs: number,
): Promise<string[]> {
  const deadlineMs = ports.clock.monotonicMs() + timeoutMs;
  const groups = new TargetGroups(ports, send);
  for (; ; await ports.timers.sleep(RETRY_MS)) {
    const { nowMs } = await target.ask("describe-mirrors", {});
    const results = [...(await groups.store(decodePositions(cuts, Math.floor(nowMs))))];
    const [group, result] = results.find(([, one]) => isRetriable(one) || one.isOutdated) ?? [];
    if (group === undefined) {
      return results.flatMap(([{ groupId }, { error, warnings }]) =>
        (error ? [`lacks its positions of the cut: ${error.message}`] : warnings).map(
          (text) => `group ${groupId} ${text}`,
        ),
      );
    }
    if (ports.clock.monotonicMs() >= deadlineMs)
      throw refusal(
        `group ${group.groupId} cannot be stored: ${result?.error?.message ?? "it has positions of a later time"}`,
      );
  }
}

function refusal(message: string): OttlaError {
  return new OttlaError("MIRROR_REFUSED", message);
}
