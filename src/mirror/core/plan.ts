/** Compares a topic of the source with its mirror, and decides what the copier does with it. */
import type { ItemError } from "../../core/metadata/commands.ts";
import type { DescribedMirror, FollowedTopic, MirrorStop } from "../../core/metadata/mirrors.ts";
import { LEADER_EPOCH_STEP } from "../../core/metadata/restores.ts";
import type { ClusterId, TopicId } from "../../core/model/ids.ts";
import type { SourceSettings, SourceTopic } from "../source/source.ts";
import { type CopyOptions, SHARED_TOPICS } from "./options.ts";
import { copiedSettings, DELETE_RETENTION, deleteRetentionOf, originsOf } from "./settings.ts";

export interface TopicPair {
  readonly name: string;
  readonly sourceClusterId: ClusterId;
  readonly source: SourceTopic | undefined;
  readonly settings: SourceSettings | undefined;
  /** Why `source` or `settings` is missing. */
  readonly error: ItemError | undefined;
  readonly mirror: DescribedMirror | undefined;
}

export type Step =
  | { readonly action: "create" | "attach" | "resume" | "continue" | "promoted" | "absent" }
  | { readonly action: "reuse"; readonly topicId: TopicId }
  | { readonly action: "refused" | "stopped"; readonly reason: string }
  | ({ readonly action: "stop" } & MirrorStop);

export function nextStep(pair: TopicPair, options: CopyOptions): Step {
  const { error, mirror, name, source, sourceClusterId } = pair;
  if (mirror?.state === "promoted") return { action: "promoted" };
  const origin = mirror?.source;
  if (origin && origin.clusterId !== sourceClusterId) {
    const reason = `it mirrors cluster ${origin.clusterId}, but the source is cluster ${sourceClusterId}`;
    return { action: "refused", reason };
  }
  if (mirror?.state === "stopped") {
    const { cause } = mirror.stop!;
    const isBack = cause === "topic-deleted" || cause === "topic-recreated";
    const canGoOn = isBack || (cause === "records-deleted" && options.skipsDeleted(name));
    return canGoOn && error === undefined && source?.topicId === origin?.topicId
      ? { action: "resume" }
      : { action: "stopped", reason: explainStop(mirror.stop!) };
  }
  if (error?.code === "UNKNOWN_TOPIC_OR_PARTITION") {
    const reason = "the topic was deleted on the source";
    return origin ? { action: "stop", cause: "topic-deleted", reason } : { action: "absent" };
  }
  if (error !== undefined) return { action: "refused", reason: error.message };
  if (!origin) return { action: mirror === undefined ? "create" : "attach" };
  if (source!.topicId === origin.topicId) return { action: "continue" };
  const reason = `the topic was re-created on the source: its id is ${source!.topicId}, not ${origin.topicId}`;
  return { action: "stop", cause: "topic-recreated", reason };
}

export function explainStop(stop: MirrorStop): string {
  return `${stop.reason}. ${stopAdvice(stop)}`;
}

export function stopAdvice({ cause }: MirrorStop): string {
  const skip =
    cause === "records-deleted"
      ? " `ottla mirror run --skip-deleted` goes on from the source's start, and drops the older records unless the mirror has its own retention and is not compacted."
      : "";
  return `The mirror keeps its records. Delete it for a new copy, or make it writable with \`ottla mirror failover\`.${skip}`;
}

/** The request that brings the mirror in line with its source. Undefined if it is. */
export function followRequest(
  { mirror, name, settings: described, source, sourceClusterId }: TopicPair,
  options: CopyOptions,
  isCaughtUp: boolean,
): FollowedTopic | undefined {
  const { partitions, topicId } = source!;
  const settings = { ...copiedSettings(described!).settings };
  // The mark keeps the shorter value for a copier that starts before the mirror has caught up.
  const earlierMs = deleteRetentionOf(mirror?.settings ?? {});
  if (!isCaughtUp && earlierMs < Number(settings[DELETE_RETENTION]))
    settings[DELETE_RETENTION] = `${earlierMs}`;
  const sourceEpoch = highestEpoch(source!);
  const origins = originsOf(described!, settings);
  const hasOrigin = (key: string): boolean =>
    mirror?.inherited === undefined ||
    mirror.overridden.includes(key) ||
    mirror.inherited.includes(key) === (origins[key] === "inherited");
  const isInLine =
    mirror?.state === "mirroring" &&
    mirror.partitionsCount >= partitions.length &&
    mirror.leaderEpoch - sourceEpoch >= LEADER_EPOCH_STEP / 2 &&
    Object.keys({ ...settings, ...mirror.settings }).every(
      (key) => settings[key] === mirror.settings[key] && hasOrigin(key),
    );
  if (isInLine) return undefined;
  return {
    name,
    topicId: mirror?.topicId ?? null,
    state: mirror?.state ?? null,
    source: { clusterId: sourceClusterId, topicId },
    partitionsCount: partitions.length,
    sourceEpoch,
    settings,
    origins,
    replicationFactor: options.replicationFactor,
    overrides: SHARED_TOPICS.has(name) ? {} : options.overrides,
  };
}

export function highestEpoch({ partitions }: SourceTopic): number {
  return partitions.reduce((most, { leaderEpoch }) => Math.max(most, leaderEpoch), 0);
}
