/** Where topics and their settings came from. Clusters store this from `metadata.version` 12. */
import type { ClusterId, LeaderEpoch, TopicId } from "../model/ids.ts";
import { LEADER_EPOCH_STEP } from "./restores.ts";

type Settings = Readonly<Record<string, string>>;

/** How the topic began in this cluster. It never changes. */
export type TopicOrigin =
  | { readonly kind: "created" }
  | { readonly kind: "restored"; readonly clusterId: ClusterId; readonly point: string }
  | { readonly kind: "mirrored"; readonly clusterId: ClusterId; readonly topicId: TopicId };

/**
 * - `inherited`: another cluster's default, set on the topic so that it behaves as it did there.
 * - `local`: given to a mirror in this cluster, instead of its source's value.
 */
export type SettingOrigin = "inherited" | "local";

/** An origin holds for as long as the topic has the listed value. */
export type SettingOrigins = Readonly<Record<SettingOrigin, Settings>>;

export interface SettingOriginsRecord extends SettingOrigins {
  readonly type: "setting-origins";
  readonly topicId: TopicId;
}

interface Topic {
  readonly partitions: readonly { readonly leaderEpoch: LeaderEpoch }[];
  readonly origin?: TopicOrigin;
  readonly mirror?: object;
}

export interface ImageWithOrigins {
  readonly topics: ReadonlyMap<
    TopicId,
    { readonly name: string; readonly settingOrigins?: SettingOrigins }
  >;
  readonly configs: ReadonlyMap<string, ReadonlyMap<string, string>>;
}

/** Whether the topic may have records that were written in another cluster. */
export function hasCopiedRecords(topic: Topic): boolean {
  if (topic.origin === undefined) return guessIsCopied(topic);
  return topic.origin.kind !== "created" || topic.mirror !== undefined;
}

/** For a topic without a stored origin. Restores, mirrors and recoveries all raise the leader epochs. */
function guessIsCopied({ partitions }: Topic): boolean {
  return (partitions[0]?.leaderEpoch ?? 0) >= LEADER_EPOCH_STEP;
}

/** The topic's current settings that have this origin. */
export function settingsFrom(
  image: ImageWithOrigins,
  topicId: TopicId,
  origin: SettingOrigin,
): Settings {
  const topic = image.topics.get(topicId);
  if (topic?.settingOrigins === undefined) return {};
  const own = image.configs.get(`topic:${topic.name}`);
  return pickSettings(topic.settingOrigins[origin], (key, value) => own?.get(key) === value);
}

export function pickSettings(
  settings: Settings,
  isKept: (key: string, value: string) => boolean,
): Settings {
  return Object.fromEntries(Object.entries(settings).filter(([key, value]) => isKept(key, value)));
}
