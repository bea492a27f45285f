/** Reads the topics of both clusters, and plans the next step for each selected one. */

import { compareText } from "../core/base/text.ts";
import type { DescribedMirror, FollowedTopic } from "../core/metadata/mirrors.ts";
import { OttlaError } from "../core/model/errors.ts";
import type { ClusterId, TopicId } from "../core/model/ids.ts";
import { slices } from "../server/backup/restore/core/plan.ts";
import { checkContinued, checkReadable } from "./checks.ts";
import type { MirrorContext } from "./context.ts";
import { type CopyOptions, isSelected, SHARED_TOPICS, staysLocal } from "./core/options.ts";
import { followRequest, nextStep, type Step, type TopicPair } from "./core/plan.ts";
import { firstStep } from "./shared-topics.ts";
import type { SourceSettings } from "./source/source.ts";

const FOLLOWED_AT_ONCE_COUNT = 20;

export interface PlannedTopic extends TopicPair {
  step: Step;
}

export interface Survey {
  readonly sourceClusterId: ClusterId;
  readonly topics: readonly PlannedTopic[];
  /** The source's schemas and schedules, if they are not selected. */
  readonly unselected: readonly string[];
}

/** It asks only for the settings that `known` lacks, and adds them to it. */
export async function survey(
  context: MirrorContext,
  options: CopyOptions,
  here: { readonly clusterId: ClusterId; readonly mirrors: readonly DescribedMirror[] },
  known: Map<TopicId, SourceSettings> = new Map(),
): Promise<Survey> {
  const { source } = context;
  const { clusterId: sourceClusterId, ...listed } = await source.describe();
  if (sourceClusterId === here.clusterId) {
    const message = `the source and the target have the same cluster id, ${here.clusterId}; --source must be the Kafka address of another cluster`;
    throw new OttlaError("MIRROR_REFUSED", message);
  }
  const mirrors = new Map(here.mirrors.map((mirror) => [mirror.name, mirror]));
  const sources = new Map(listed.topics.map((topic) => [topic.name, topic]));
  const own = here.mirrors.filter(
    (mirror) => mirror.state !== "promoted" && mirror.source?.clusterId === sourceClusterId,
  );
  const names = [
    ...new Set([
      ...sources.keys(),
      ...listed.errors.keys(),
      ...own.map(({ name }) => name),
      ...options.names,
    ]),
  ]
    .filter((name) => isSelected(options, name))
    .filter((name) => SHARED_TOPICS.has(name) || !sources.get(name)?.isInternal)
    .filter((name) => !staysLocal(options, name) || own.some((one) => one.name === name))
    .sort(compareText);
  // Only a request by name tells a missing topic from a missing right.
  const hidden = names.filter((name) => !sources.has(name));
  const named = hidden.length === 0 ? undefined : await source.describe(hidden);
  for (const topic of named?.topics ?? []) sources.set(topic.name, topic);
  const errors = new Map(named?.errors);
  const unknown = names.filter(
    (name) => sources.has(name) && !known.has(sources.get(name)!.topicId),
  );
  for (const [index, result] of (await source.describeSettings(unknown)).entries()) {
    if ("error" in result) errors.set(unknown[index]!, result.error);
    else known.set(sources.get(unknown[index]!)!.topicId, result.settings);
  }
  const topics = names.map((name): PlannedTopic => {
    const topic = sources.get(name);
    const settings = topic && known.get(topic.topicId);
    const pair = {
      name,
      sourceClusterId,
      source: topic,
      settings,
      error: errors.get(name),
      mirror: mirrors.get(name),
    };
    return { step: nextStep(pair, options), ...pair };
  });
  const unselected = [...SHARED_TOPICS.keys()].filter(
    (name) => sources.has(name) && !names.includes(name),
  );
  return { sourceClusterId, topics, unselected };
}

/** Refuses the new mirrors that the source or the target would not take. It changes neither cluster. */
export async function checkTopics(
  context: MirrorContext,
  options: CopyOptions,
  topics: readonly PlannedTopic[],
): Promise<void> {
  const withAction = (...actions: Step["action"][]) =>
    topics.filter(({ step }) => actions.includes(step.action));
  for (const topic of withAction("create"))
    if (SHARED_TOPICS.has(topic.name)) topic.step = await firstStep(context, topic);
  const requests = withAction("create", "attach").map(
    (topic) => followRequest(topic, options, false)!,
  );
  refuse(topics, await follow(context, requests, { validateOnly: true }));
  const sources = withAction("create", "attach", "reuse").map(({ source }) => source!);
  refuse(topics, await checkReadable(context.source, sources, options));
  refuse(topics, await checkContinued(context, withAction("attach")));
}

/** Returns the refusals by topic name. */
export async function follow(
  { target }: MirrorContext,
  requests: readonly FollowedTopic[],
  { validateOnly }: { readonly validateOnly: boolean },
): Promise<Map<string, string>> {
  const refusals = new Map<string, string>();
  for (const topics of slices(requests, FOLLOWED_AT_ONCE_COUNT)) {
    const { errors } = await target.ask("follow-topics", { topics, validateOnly });
    for (const [index, error] of errors.entries())
      if (error !== null) refusals.set(topics[index]!.name, error.message);
  }
  return refusals;
}

export function refuse(
  topics: readonly PlannedTopic[],
  refusals: ReadonlyMap<string, string>,
): void {
  for (const topic of topics) {
    const reason = refusals.get(topic.name);
    if (reason !== undefined) topic.step = { action: "refused", reason };
  }
}

/** One sentence for each topic that cannot be copied. */
export function faultsOf(topics: readonly PlannedTopic[]): string[] {
  return topics.flatMap(({ name, step }) =>
    "reason" in step ? [`topic ${name}: ${step.reason}`] : [],
  );
}
