/** Fits cuts into the loops of `ottla mirror run`. */

import { isMirror } from "../../core/metadata/mirrors.ts";
import { OttlaError, toOttlaError } from "../../core/model/errors.ts";
import type { Companion, CompanionResult, MirrorContext } from "../context.ts";
import { isSelected, type Selection } from "../core/options.ts";
import { named } from "../groups/core/positions.ts";
import { sourceMarks } from "../source/ottla-source.ts";
import type { Survey } from "../survey.ts";
import type { CutCopier } from "./cut-copier.ts";

export const CUT_NOUN = "cut";
/** Leader changes and cleanings make single attempts fail. */
const QUIET_FAILURES_MS = 10_000;

/**
 * A copy of an Ottla cluster follows cuts. If a right or a level is missing, a new copy is refused. One that
 * has run without cuts goes on, because a standby that falls behind loses more.
 */
export async function followsCutsByDefault(
  { source, target }: MirrorContext,
  cuts: CutCopier,
  selection: Selection,
  warn: (texts: readonly string[]) => void,
): Promise<boolean> {
  if ((await sourceMarks(source)) === undefined) return false;
  const refusal = await cuts.check().then(() => undefined, toOttlaError);
  if (refusal === undefined || refusal.retriable) return true;
  const message = `without cuts, a failover can tear transactions: ${refusal.message}. Fix that, or add --no-consistent`;
  const { mirrors } = await target.ask("describe-mirrors", {});
  const own = mirrors.filter((one) => isMirror(one) && isSelected(selection, one.name));
  if (own.some(({ followsCuts }) => followsCuts)) return true;
  if (own.length === 0) throw new OttlaError("MIRROR_REFUSED", message);
  warn([message]);
  return false;
}

export function withCuts(
  { ports: { clock } }: MirrorContext,
  cuts: CutCopier,
  others: readonly Companion[],
): Companion[] {
  const startMs = clock.monotonicMs();
  const own: Companion = {
    noun: CUT_NOUN,
    get copiedAtMs() {
      return cuts.wholeAtMs ?? clock.monotonicMs();
    },
    check: () => cuts.check().then(() => ({ count: 0, warnings: [] })),
    async follow(topics) {
      await cuts.follow(topics);
      const { failure, wholeAtMs = -Infinity } = cuts;
      if (failure && clock.monotonicMs() - Math.max(startMs, wholeAtMs) > QUIET_FAILURES_MS)
        throw failure;
      return { count: wholeAtMs === -Infinity ? 0 : 1, warnings: [] };
    },
    finish: async () => ({ count: 0, warnings: [] }),
  };
  return [...others.map((one) => (one.noun === "group" ? behindCuts(cuts, one) : one)), own];
}

/**
 * A failover replaces the positions that its cut has, but cannot remove one that the cut lacks. So the
 * groups are copied only after a new cut, and only as they were before it.
 */
function behindCuts(cuts: CutCopier, groups: Companion): Companion {
  let followedMs: number | undefined = -Infinity;
  let result: CompanionResult = { count: 0, warnings: [] };
  return {
    noun: groups.noun,
    get copiedAtMs() {
      return groups.copiedAtMs ?? Infinity;
    },
    check: (...call) => groups.check(...call),
    finish: (...call) => groups.finish(...call),
    async follow(topics) {
      if (cuts.wholeAtMs !== undefined && cuts.wholeAtMs === followedMs) return result;
      followedMs = cuts.wholeAtMs;
      result = await groups.follow(() =>
        topics().map((one) => ({
          ...one,
          caughtUpAtMs: Math.min(one.caughtUpAtMs, cuts.wholeAtMs ?? Infinity),
        })),
      );
      return result;
    },
  };
}

/** For a copier without cuts. An old cut would hold back compaction and retention for ever. */
export async function endCuts(
  { target }: MirrorContext,
  { sourceClusterId, topics }: Survey,
): Promise<string[]> {
  const mirrors = topics.flatMap(({ mirror }) =>
    mirror?.followsCuts && isMirror(mirror) && mirror.source?.clusterId === sourceClusterId
      ? mirror
      : [],
  );
  if (mirrors.length === 0) return [];
  await target.ask("change-cuts", {
    action: "end",
    topicIds: mirrors.map(({ topicId }) => topicId),
  });
  return [
    `a failover of ${named(mirrors.map(({ name }) => name))} will not continue from a cut, because this copier follows none`,
  ];
}
