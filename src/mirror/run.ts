/** `ottla mirror run`: the checks before it starts, and its loops. */

import { groupBy } from "../core/base/group-by.ts";
import { toOttlaError } from "../core/model/errors.ts";
import type { Companion, MirrorContext } from "./context.ts";
import { Copier } from "./copier.ts";
import { type CopyOptions, SHARED_TOPICS } from "./core/options.ts";
import { settingsNotes } from "./core/settings.ts";
import type { TopicCopy } from "./core/topic-copy.ts";
import { checkTopics, faultsOf, type PlannedTopic, type Survey, survey } from "./survey.ts";

const UPDATE_MS = 5_000;
const COMPANION_MS = 1_000;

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
  let reportedAtMs = clock.monotonicMs();
  const report = async (): Promise<void> => {
    reportedAtMs = clock.monotonicMs();
    await copier.report();
  };
  let earlierState = "";
  await Promise.all([
    repeat("topics", UPDATE_MS, async () => {
      const found = await copier.update();
      await report();
      return [...warningsOf(found, options), ...faultsOf(found.topics)];
    }),
    repeat("progress", COMPANION_MS, async () => {
      const { copiedBytes, topics } = copier;
      const behindCount = topics.filter(({ caughtUpAtMs }) => caughtUpAtMs === -Infinity).length;
      const lag = topics.reduce((sum, topic) => sum + topic.lag, 0);
      // The other loop reports nothing while it waits for the source.
      const state = `${topics.length} ${behindCount} ${lag > 0 && behindCount > 0} ${topics.filter(({ stop }) => stop).length}`;
      const nowMs = clock.monotonicMs();
      if (state !== earlierState || nowMs - reportedAtMs > UPDATE_MS + COMPANION_MS) await report();
      earlierState = state;
      onProgress({ topicsCount: topics.length, behindCount, lag, copiedBytes, counts });
      return topics.flatMap((topic) => warningsOfCopy(topic, nowMs));
    }),
    ...companions.map((companion) =>
      repeat(`${companion.noun}s`, COMPANION_MS, async (shown) => {
        if (copier.topics.length === 0) return [...shown];
        const result = await companion.follow(() => copier.surveyedTopics);
        counts.set(companion.noun, result.count);
        return result.warnings;
      }),
    ),
  ]);
  copier.close();
}

function warningsOfCopy(topic: TopicCopy, nowMs: number): string[] {
  const problem = topic.problem(nowMs);
  return [...(problem ? [`topic ${topic.name}: ${problem}; retrying`] : []), ...topic.skipWarnings];
}

function warningsOf({ topics, unselected }: Survey, { overrides }: CopyOptions): string[] {
  const notes = topics.flatMap((topic) =>
    notesOf(topic, overrides).map((text) => ({ name: topic.name, text })),
  );
  const warnings = [...groupBy(notes, ({ text }) => text)].map(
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
  overrides: CopyOptions["overrides"],
): readonly string[] {
  if (step.action === "promoted") return ["promoted, so nothing more is copied"];
  if (SHARED_TOPICS.has(name)) return [];
  if (step.action === "absent") return ["not on the source yet"];
  const own = (mirror?.overridden ?? []).filter((key) => !(key in overrides));
  const ignored = Object.keys(overrides).filter(
    (key) =>
      mirror?.settings[key] !== undefined &&
      mirror.settings[key] !== overrides[key] &&
      !mirror.overridden.includes(key),
  );
  return [
    ...(settings === undefined ? [] : settingsNotes(name, settings)),
    ...own.map((key) => `${key} was set on the mirror, and does not follow the source`),
    ...ignored.map(
      (key) => `--config ${key} applies only to new mirrors; change it with \`ottla config set\``,
    ),
  ];
}
