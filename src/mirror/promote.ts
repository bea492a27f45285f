/** `ottla mirror promote`: makes mirrors writable once they have everything that their source has. */
import type { DescribedMirror, MirrorRequests } from "../core/metadata/mirrors.ts";
import { OttlaError, toOttlaError } from "../core/model/errors.ts";
import type { Offset } from "../core/model/ids.ts";
import type { Companion, MirrorContext } from "./context.ts";
import { Copier } from "./copier.ts";
import { type CopyOptions, isSelected } from "./core/options.ts";
import { explainStop } from "./core/plan.ts";
import { recordEnds, remainingAfter, type Switch, selectedMirrors } from "./failover.ts";
import { describeGrowth, differences, type Ends, growth, writtenAfterSwitch } from "./growth.ts";
import { sourceOffsets } from "./requests.ts";
import type { MirrorSource, SourceTopic } from "./source/source.ts";
import { faultsOf, type PlannedTopic, type Survey, survey } from "./survey.ts";

const POLL_MS = 250;
const GROWTH_CHECK_MS = 2_000;
const LISTED_COUNT = 20;

export interface PromotionCompanion
  extends Pick<Companion, "noun" | "check" | "obstacles" | "finish"> {
  /** It has work to do even if no topic is promoted. */
  readonly needsNoTopic?: boolean;
  /** The first call. Returns the offsets that other mirrors must reach before `finish`. */
  begin?(topics: readonly string[]): Promise<Ends>;
}

export interface PromoteOptions extends CopyOptions {
  readonly companions: readonly PromotionCompanion[];
  /** No topic is selected. */
  readonly isGroupsOnly?: boolean;
  /** The source must not grow for this long. */
  readonly quietMs: number;
  /** How long the drain may make no progress. */
  readonly timeoutMs: number;
  /** Turns the companions' obstacles into warnings. */
  readonly force: boolean;
  readonly onDraining: (lag: number) => void;
}

export interface Promotion extends Switch {
  readonly counts: ReadonlyMap<string, number>;
  readonly warnings: readonly string[];
  /** One sentence for each partition that has grown on the source since it was promoted. */
  readonly leftBehind: readonly string[];
}

interface PromotionPlan extends Survey {
  readonly options: PromoteOptions;
  readonly here: MirrorRequests["describe-mirrors"]["reply"];
  readonly selected: readonly DescribedMirror[];
  /** The topics that are still to be promoted. */
  readonly open: readonly PlannedTopic[];
  readonly faults: string[];
  readonly warnings: string[];
}

interface Writers {
  /** The source's ends when the watch began. */
  readonly ends: Ends;
  readonly transactions: readonly string[];
  readonly stillGrowing: (now?: readonly SourceTopic[]) => Promise<string[]>;
}

/** Changes nothing. */
export async function planPromotion(
  context: MirrorContext,
  given: PromoteOptions,
): Promise<PromotionPlan> {
  const here = await context.target.ask("describe-mirrors", {});
  const selected = (given.isGroupsOnly ? [] : selectedMirrors(given, here.mirrors)).filter(
    ({ name, state }) => state !== "demoted" || isSelected(given, name),
  );
  const options = given.isGroupsOnly
    ? { ...given, names: [], matches: () => false }
    : { ...given, names: [...given.names, ...selected.map(({ name }) => name)] };
  const found = await survey(context, options, here);
  const { topics, unselected } = found;
  const open = topics.filter(({ step }) => step.action === "continue" || step.action === "resume");
  const companions = given.companions.filter(({ needsNoTopic }) => open.length > 0 || needsNoTopic);
  return {
    ...found,
    options: { ...options, companions },
    here,
    selected,
    open,
    faults: [...faultsOf(topics), ...topics.flatMap(notMirrored)],
    warnings: unselected
      .filter(
        (name) => !here.mirrors.some((mirror) => mirror.name === name && mirror.source !== null),
      )
      .map((name) => `the source's ${name} was not mirrored, so this cluster lacks its contents`),
  };
}

export async function promote(context: MirrorContext, given: PromoteOptions): Promise<Promotion> {
  const { source } = context;
  const plan = await planPromotion(context, given);
  const { here, open, options, selected, sourceClusterId, topics } = plan;
  refuseFor(plan.faults);
  const hasWork = open.length > 0 || options.companions.length > 0;
  const result = hasWork ? await drainAndSwitch(context, options, open) : undefined;
  const warnings = [...(result?.warnings ?? []), ...plan.warnings];
  const promoted = selected.filter(({ state }) => state !== "demoted");
  const mirrors = await recordEnds(context, promoted, options.timeoutMs);
  for (const { name, source: origin } of mirrors)
    if (origin?.clusterId !== sourceClusterId)
      warnings.push(`topic ${name} came from another cluster than --source, and was not checked`);
  const ends = new Map(
    mirrors.flatMap(({ endOffsets, name }) => (endOffsets ? [[name, endOffsets]] : [])),
  );
  for (const [name, drained] of result?.ends ?? []) if (!ends.has(name)) ends.set(name, drained);
  const grown = writtenAfterSwitch(source, topics, ends).then((all) => all.map(describeGrowth));
  const leftBehind = await grown.catch((thrown) => {
    warnings.push(
      `the source was not checked again after the promotion: ${toOttlaError(thrown).message}`,
    );
    return [];
  });
  return {
    mirrors,
    switchedCount: open.length,
    remaining: remainingAfter(open, here.mirrors),
    counts: result?.counts ?? new Map(),
    warnings,
    leftBehind,
  };
}

function notMirrored({ name, step, mirror }: PlannedTopic): string[] {
  if (step.action !== "create" && step.action !== "attach") return [];
  const what = mirror === undefined ? "has no mirror here" : "is demoted here";
  return [
    `topic ${name}: it ${what}; mirror it with \`ottla mirror run\`, or leave it out with --exclude`,
  ];
}

export async function watchWriters(
  source: MirrorSource,
  topics: readonly PlannedTopic[],
): Promise<Writers> {
  const sources = topics.map((topic) => topic.source!);
  const ends = await sourceOffsets(source, sources, "end");
  const stable = await sourceOffsets(source, sources, "stable");
  return {
    ends,
    transactions: differences(stable, ends).map(
      ({ from, name, partition }) =>
        `topic ${name}: partition ${partition} has an open transaction at offset ${from} on the source; stop its producer, and wait until it ends`,
    ),
    stillGrowing: async (now = sources) =>
      (await growth(source, now, ends)).map(
        (one) => `${describeGrowth(one)}; stop its producers first`,
      ),
  };
}

async function drainAndSwitch(
  context: MirrorContext,
  options: PromoteOptions,
  topics: readonly PlannedTopic[],
): Promise<Pick<Promotion, "counts" | "warnings"> & { readonly ends: Ends }> {
  const { source, target } = context;
  const names = topics.map(({ name }) => name);
  const obstacles = async (): Promise<string[]> =>
    (await Promise.all(options.companions.map((one) => one.obstacles?.(names) ?? []))).flat();
  const { ends, stillGrowing, transactions } = await watchWriters(source, topics);
  const inputs = new Map<string, readonly Offset[]>();
  for (const companion of options.companions)
    for (const [name, offsets] of (await companion.begin?.(names)) ?? []) inputs.set(name, offsets);
  refuseFor([
    ...(await stillGrowing()),
    ...transactions,
    ...(options.force ? [] : await obstacles()),
  ]);
  const wanted = new Set(names);
  const copier = new Copier(context, {
    ...options,
    names: [...names, ...inputs.keys()],
    matches: (name) => wanted.has(name) || inputs.has(name),
  });
  const skipped = (): string[] => copier.topics.flatMap(({ skipWarnings }) => skipWarnings);
  try {
    refuseFor(faultsOf((await copier.update()).topics));
    await drain(context, options, copier, { ends, inputs, stillGrowing });
    refuseFor(faultsOf((await copier.update()).topics));
    const counts = new Map<string, number>();
    const warnings = skipped();
    const found: string[] = [];
    for (const companion of options.companions) {
      const result = await companion.finish(copier.topics.filter(({ name }) => wanted.has(name)));
      counts.set(companion.noun, result.count);
      warnings.push(...result.warnings);
      found.push(...(result.obstacles ?? []));
    }
    found.push(...(await obstacles()));
    if (options.force) warnings.push(...found);
    else refuseFor(found);
    await copier.report();
    await source.confirmBrokers().catch((thrown) => refuseFor([toOttlaError(thrown).message]));
    // The source may have got topics or partitions during the drain.
    const { topics: latest } = await survey(
      context,
      options,
      await target.ask("describe-mirrors", {}),
    );
    const added = latest.filter(
      ({ name, step }) => !wanted.has(name) && ["create", "continue"].includes(step.action),
    );
    refuseFor([
      ...faultsOf(latest),
      ...added.map(
        ({ name }) =>
          `topic ${name}: it is new on the source; repeat the command once it has a mirror`,
      ),
    ]);
    refuseFor(
      await stillGrowing(
        latest.filter(({ name }) => wanted.has(name)).flatMap((topic) => topic.source ?? []),
      ),
    );
    const topicIds = topics.map(({ mirror }) => mirror!.topicId);
    if (topicIds.length > 0) await target.ask("switch-mirrors", { action: "promote", topicIds });
    return { counts, warnings, ends };
  } catch (thrown) {
    if (skipped().length === 0) throw thrown;
    // The next attempt starts after these offsets, and cannot report them.
    const { code, message } = toOttlaError(thrown);
    throw new OttlaError(code, [message, ...skipped()].join("\n  "));
  } finally {
    copier.close();
  }
}

async function drain(
  { ports: { clock, timers } }: MirrorContext,
  { onDraining, quietMs, timeoutMs }: PromoteOptions,
  copier: Copier,
  { ends, inputs, stillGrowing }: Omit<Writers, "transactions"> & { readonly inputs: Ends },
): Promise<void> {
  const startMs = clock.monotonicMs();
  let checkedMs = startMs;
  let progress = { lag: -1, atMs: startMs };
  for (;;) {
    await timers.sleep(POLL_MS);
    const { topics } = copier;
    const stops = topics.flatMap(({ name, stop }) =>
      stop ? [`topic ${name}: ${explainStop(stop)}`] : [],
    );
    if (stops.length > 0) await copier.report();
    refuseFor(stops);
    // Only a fetch at the mirror's end shows that the source has not diverged from it.
    const behind = topics.filter(({ caughtUpAtMs, endOffsets, name }) =>
      inputs.has(name)
        ? inputs.get(name)!.some((goal, at) => (endOffsets[at] ?? -1) < goal)
        : caughtUpAtMs === -Infinity ||
          endOffsets.some((end, at) => end !== (ends.get(name)![at] ?? 0)),
    );
    const nowMs = clock.monotonicMs();
    if (behind.length === 0 && nowMs - startMs >= quietMs) return;
    const lag = behind.reduce((sum, topic) => sum + topic.lag, 0);
    if (lag !== progress.lag) progress = { lag, atMs: nowMs };
    if (nowMs - checkedMs >= GROWTH_CHECK_MS) {
      checkedMs = nowMs;
      refuseFor(await stillGrowing());
      if (lag > 0) onDraining(lag);
    }
    if (nowMs - progress.atMs > timeoutMs) {
      const stalled = `the copy made no progress for ${timeoutMs} ms`;
      refuseFor(behind.map((topic) => `topic ${topic.name}: ${topic.problem(nowMs) ?? stalled}`));
    }
  }
}

function refuseFor(reasons: readonly string[]): void {
  if (reasons.length === 0) return;
  const more = reasons.length > LISTED_COUNT ? [`and ${reasons.length - LISTED_COUNT} more`] : [];
  const lines = ["nothing was promoted:", ...reasons.slice(0, LISTED_COUNT), ...more];
  throw new OttlaError("MIRROR_REFUSED", lines.join("\n  "));
}
