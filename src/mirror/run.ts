/** `ottla mirror run`: the checks before it starts, and its loops. */

import { toOttlaError } from "../core/model/errors.ts";
import type { Companion, MirrorContext } from "./context.ts";
import { Copier } from "./copier.ts";
import { companionFaults, Health, type Rounds } from "./core/health.ts";
import { ignoredOptions } from "./core/ignored-options.ts";
import { type CopyOptions, SHARED_TOPICS, staysLocal } from "./core/options.ts";
import { settingsNotes } from "./core/settings.ts";
import type { TopicCopy } from "./core/topic-copy.ts";
import { CUT_NOUN, endCuts } from "./cuts/companions.ts";
import { leftOnSource } from "./growth.ts";
import { mirrorLogs } from "./requests.ts";
import { checkTopics, faultsOf, type PlannedTopic, type Survey, survey } from "./survey.ts";

const UPDATE_MS = 5_000;
const COMPANION_MS = 1_000;
const LOGS_MS = 5_000;

export interface MirrorPlan extends Survey {
  /** By the companions' nouns. */
  readonly counts: ReadonlyMap<string, number>;
  readonly warnings: readonly string[];
  readonly faults: readonly string[];
}

export interface RunProgress {
  readonly topicsCount: number;
  /** Topics that have not caught up since this copier started. */
  readonly behindCount: number;
  readonly lag: number;
  readonly copiedBytes: number;
  readonly counts: ReadonlyMap<string, number>;
  /** The nouns of the companions that have not finished a copy since this copier started. */
  readonly waitingFor: readonly string[];
}

export interface RunOptions extends CopyOptions {
  readonly companions: readonly Companion[];
  readonly signal: AbortSignal;
  /** Warnings that the user has seen already. */
  readonly shown?: readonly string[];
  /** Called once for as long as the warning holds. */
  readonly onWarning: (text: string) => void;
  readonly onProgress: (progress: RunProgress) => void;
}

/** Changes nothing. */
export async function planMirror(
  context: MirrorContext,
  options: CopyOptions,
  companions: readonly Companion[],
): Promise<MirrorPlan> {
  const { target } = context;
  const here = await target.ask("describe-mirrors", {});
  // This proves the right to write, even if there is no new topic.
  await target.ask("follow-topics", { topics: [], validateOnly: true });
  const found = await survey(context, options, here);
  await checkTopics(context, options, found.topics);
  const names = found.topics
    .filter(({ source, step }) => source !== undefined && step.action !== "promoted")
    .map(({ name }) => name);
  const [warnings, faults] = [warningsOf(found, options), faultsOf(found.topics)];
  for (const key of options.startAt.keys()) {
    const [name, partition] = key.split(":");
    if (!found.topics.find((one) => one.name === name)?.source?.partitions[Number(partition)])
      faults.push(`--start-at names ${key}, which is not a partition of the selected topics`);
  }
  warnings.push(...(await ignoredStarts(context, options, found)));
  const counts = new Map<string, number>();
  for (const companion of companions) {
    try {
      const result = await companion.check(names);
      counts.set(companion.noun, result.count);
      warnings.push(...result.warnings);
    } catch (thrown) {
      faults.push(`${companion.noun}s: ${toOttlaError(thrown).message}`);
    }
  }
  return { counts, warnings, faults, ...found };
}

async function ignoredStarts(
  context: MirrorContext,
  { startAt }: CopyOptions,
  { topics }: Survey,
): Promise<string[]> {
  const names = new Set([...startAt.keys()].map((key) => key.split(":")[0]));
  const mirrors = topics.flatMap(({ mirror, name }) => (mirror && names.has(name) ? mirror : []));
  return [...(await mirrorLogs(context, mirrors, LOGS_MS))].flatMap(([name, logs]) =>
    logs.flatMap(({ endOffset, startOffset }, partition) => {
      const offset = startAt.get(`${name}:${partition}`) ?? startOffset;
      if (endOffset === 0 || offset === startOffset) return [];
      return `--start-at ${name}:${partition}:${offset} applies only to a new mirror, and this one starts at ${startOffset}; delete the topic here for a new copy`;
    }),
  );
}

/** Retries every failure, and ends only through the signal. */
export async function runMirror(context: MirrorContext, options: RunOptions): Promise<void> {
  const { companions, onProgress, onWarning, signal } = options;
  const { clock, timers } = context.ports;
  const positionsAtMs = (): number =>
    Math.min(...companions.map((one) => one.copiedAtMs ?? Infinity));
  const copier = new Copier(context, { ...options, positionsAtMs });
  signal.addEventListener("abort", () => copier.close());
  const repeat = async (
    subject: string,
    pauseMs: number,
    round: (shown: ReadonlySet<string>) => Promise<readonly string[]>,
  ) => {
    let shown = new Set(options.shown);
    while (!signal.aborted) {
      const warnings = await round(shown).catch((thrown) => [
        ...shown,
        `${subject}: ${toOttlaError(thrown).message}; retrying`,
      ]);
      for (const text of warnings) if (!shown.has(text) && !signal.aborted) onWarning(text);
      shown = new Set(warnings);
      await timers.sleep(pauseMs, signal).catch(() => undefined);
    }
  };
  const counts = new Map<string, number>();
  const health = new Health(options);
  const watched = (
    kind: string,
    round: (rounds: Rounds, shown: ReadonlySet<string>) => Promise<readonly string[]>,
  ) => {
    const rounds = health.watch(kind, clock.monotonicMs());
    return (shown: ReadonlySet<string>) =>
      round(rounds, shown).catch((thrown) => {
        rounds.onFailed(toOttlaError(thrown).message, clock.monotonicMs());
        throw thrown;
      });
  };
  let reportedAtMs = clock.monotonicMs();
  const report = async (): Promise<void> => {
    reportedAtMs = clock.monotonicMs();
    await copier.report();
    const { view } = copier;
    const uncopied = view && health.change(view, clock.monotonicMs());
    if (uncopied) await context.target.ask("report-mirrors", { reports: [], uncopied });
  };
  let earlierState = "";
  let left: readonly { name: string; reason: string }[] = [];
  await Promise.all([
    repeat(
      "topics",
      UPDATE_MS,
      watched("topic", async (rounds) => {
        const found = await copier.update();
        const refused = found.topics.flatMap(({ name, step }) =>
          step.action === "refused" ? { name, reason: step.reason } : [],
        );
        // A promoted topic may be offline on a source that is being taken down.
        left = await leftOnSource(context.source, found.topics).catch(() => left);
        rounds.onDone([...refused, ...left], clock.monotonicMs());
        await report();
        const hasCuts = companions.some(({ noun }) => noun === CUT_NOUN);
        const ended = hasCuts ? [] : await endCuts(context, found);
        return [
          ...warningsOf(found, options),
          ...faultsOf(found.topics),
          ...left.map(({ name, reason }) => `topic ${name}: ${reason}`),
          ...ended,
        ];
      }),
    ),
    repeat("progress", COMPANION_MS, async () => {
      const { copiedBytes, topics } = copier;
      const behindCount = topics.filter(({ caughtUpAtMs }) => caughtUpAtMs === -Infinity).length;
      const lag = topics.reduce((sum, topic) => sum + topic.lag, 0);
      // The other loop reports nothing while it waits for the source.
      const state = `${topics.length} ${behindCount} ${lag > 0 && behindCount > 0} ${topics.filter(({ stop }) => stop).length}`;
      const nowMs = clock.monotonicMs();
      if (state !== earlierState || nowMs - reportedAtMs > UPDATE_MS + COMPANION_MS) await report();
      earlierState = state;
      const waitingFor = companions
        .filter((one) => !hasCopied(one, counts.get(one.noun)))
        .map(({ noun }) => noun);
      onProgress({ topicsCount: topics.length, behindCount, lag, copiedBytes, counts, waitingFor });
      return topics.flatMap((topic) => warningsOfCopy(topic, nowMs));
    }),
    ...companions.map((companion) =>
      repeat(
        `${companion.noun}s`,
        COMPANION_MS,
        watched(companion.noun, async (rounds, shown) => {
          if (copier.topics.length === 0) {
            if (copier.view !== undefined) rounds.onDone([], clock.monotonicMs());
            return [...shown];
          }
          const result = await companion.follow(() => copier.surveyedTopics);
          counts.set(companion.noun, result.count);
          const faults = companionFaults(result.uncopied, result.uncopiedByName);
          rounds.onDone(faults, clock.monotonicMs(), companion.copiedAtMs);
          return result.warnings;
        }),
      ),
    ),
  ]);
  copier.close();
}

function hasCopied({ copiedAtMs, noun }: Companion, count: number | undefined): boolean {
  // Before the first cut, `copiedAtMs` follows the clock, so that it holds back no log start.
  return noun === CUT_NOUN ? count === 1 : count !== undefined && copiedAtMs !== -Infinity;
}

function warningsOfCopy(topic: TopicCopy, nowMs: number): string[] {
  const problem = topic.problem(nowMs);
  return [...(problem ? [`topic ${topic.name}: ${problem}; retrying`] : []), ...topic.skipWarnings];
}

function warningsOf({ topics, unselected }: Survey, options: CopyOptions): string[] {
  const notes = topics.flatMap((topic) =>
    notesOf(topic, options).map((text) => ({ name: topic.name, text })),
  );
  const warnings = [...Map.groupBy(notes, ({ text }) => text)].map(
    ([text, some]) =>
      `topic${some.length > 1 ? "s" : ""} ${some.map(({ name }) => name).join(", ")}: ${text}`,
  );
  if (topics.length === 0)
    warnings.push("--topics matches no topic that this login may describe on the source");
  for (const name of unselected)
    warnings.push(`the source's ${name} is not mirrored without ${SHARED_TOPICS.get(name)}`);
  return warnings;
}

function notesOf(
  { mirror, name, settings, step }: PlannedTopic,
  options: CopyOptions,
): readonly string[] {
  if (step.action === "promoted")
    return [
      "promoted, so nothing more is copied. If you delete it here, it is mirrored anew, unless you leave it out with --exclude",
    ];
  if (SHARED_TOPICS.has(name))
    return step.action === "absent" ? [] : ignoredOptions(name, mirror, options);
  if (staysLocal(options, name))
    return [
      `this mirror keeps \`ottla monitor\` from working here; run \`ottla topic delete ${name}\``,
    ];
  if (step.action === "absent") return ["not on the source yet"];
  const own = (mirror?.overridden ?? []).filter((key) => !(key in options.overrides));
  return [
    ...(settings === undefined ? [] : settingsNotes(name, settings)),
    ...own.map((key) => `${key} was set on the mirror, and does not follow the source`),
    ...ignoredOptions(name, mirror, options),
  ];
}
