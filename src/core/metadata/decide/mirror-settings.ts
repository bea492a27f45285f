/**
 * The settings of mirrors. A mirror has its source's values, even those that the source inherits. When
 * it becomes writable, it inherits each of those again if this cluster's default is the same.
 */
import { resolveConfig } from "../../config/values.ts";
import type { TopicId } from "../../model/ids.ts";
import { type MetadataImage, type TopicImage, topicByName } from "../image.ts";
import { type ConfigOperation, configResource } from "../image-configs.ts";
import type { ItemError } from "../item-error.ts";
import { type FollowedTopic, isMirror, overriddenKeys, type StoredMark } from "../mirrors.ts";
import { pickSettings, type SettingOrigins, settingsFrom } from "../origins.ts";
import type { MetadataRecord } from "../records.ts";
import { type AlterConfigs, decideAlterConfigs } from "./alter-configs.ts";
import type { DecideContext, Decision } from "./decision.ts";

type Settings = StoredMark["settings"];

export function ownSettings(image: MetadataImage, name: string): Settings {
  return Object.fromEntries(image.configs.get(configResource("topic", name)) ?? []);
}

/**
 * What a demoted topic counts as copied, so that its new source's values replace them. A setting that
 * is local to either cluster stays as it is here.
 */
export function attachedSettings(
  image: MetadataImage,
  { id, name }: TopicImage,
  { origins = {}, settings }: FollowedTopic,
): Settings {
  const local = settingsFrom(image, id, "local");
  return {
    ...pickSettings(ownSettings(image, name), (key) => key in settings),
    ...pickSettings(settings, (key) => key in local || origins[key] === "local"),
  };
}

/** A key whose value here differs from the copied one is an operator's, and stays. */
export function copySettings(
  image: MetadataImage,
  wanted: FollowedTopic,
  copied: Settings,
  context: DecideContext,
): Decision<ItemError | null> {
  const { name, settings } = wanted;
  const topicId = image.topicIds.get(name)!;
  const own = image.configs.get(configResource("topic", name));
  const local = settingsFrom(image, topicId, "local");
  // An old primary also differs where its source had a local value, but only until that is replaced.
  const isReversed = image.topics.get(topicId)?.mirror?.wasDemoted;
  const operations = changedKeys(copied, settings)
    .filter(
      (key) =>
        (isReversed && wanted.origins?.[key] !== "local") ||
        own?.get(key) === (Object.hasOwn(copied, key) ? copied[key] : undefined),
    )
    .filter((key) => !Object.hasOwn(local, key))
    .map((key): ConfigOperation => {
      const value = settings[key] ?? null;
      return { key, operation: value === null ? "delete" : "set", value };
    });
  const resources = [{ resource: "topic" as const, name, operations }];
  const { records, reply } = decideAlterConfigs(
    image,
    { resources, validateOnly: false },
    { ...context, isCopy: true },
  );
  const error = reply.resources[0]?.error ?? null;
  const origins = error === null ? followedOrigins(image, topicId, wanted, local) : [];
  return { records: [...records, ...origins], reply: error };
}

type Resource = AlterConfigs["resources"][number];

/** The source's values of the keys that a request deletes from a mirror. */
function followedAgain(
  image: MetadataImage,
  { name, operations, replace, resource }: Resource,
): Settings {
  const mark = resource === "topic" ? topicByName(image, name)?.mirror : undefined;
  return pickSettings(isMirror(mark) ? mark!.settings : {}, (key) => {
    const named = operations.find((one) => one.key === key);
    return named === undefined ? replace === true : named.operation === "delete";
  });
}

/** An operator's request. On a mirror, a key that is set becomes local, and a deleted one follows the source. */
export const decideOperatorConfigs: typeof decideAlterConfigs = (image, request, context) => {
  const followed = request.resources.map((one) => followedAgain(image, one));
  const resources = request.resources.map((one, at) => ({
    ...one,
    operations: [
      ...one.operations.filter(
        ({ key, operation }) => operation !== "delete" || !Object.hasOwn(followed[at]!, key),
      ),
      ...Object.entries(followed[at]!).map(([key, value]) => ({
        key,
        operation: "set" as const,
        value,
      })),
    ],
  }));
  const decision = decideAlterConfigs(image, { ...request, resources }, context);
  const origins = request.resources.flatMap(({ name, operations, replace, resource }, at) => {
    const topic = resource === "topic" ? topicByName(image, name) : undefined;
    if (
      !topic ||
      !isMirror(topic.mirror) ||
      request.validateOnly ||
      decision.reply.resources[at]?.error
    )
      return [];
    // A tool that replaces all settings repeats those that it does not mean.
    const same = pickSettings(
      ownSettings(image, name),
      (key, value) =>
        !replace &&
        operations.some((one) => one.key === key && one.operation === "set" && one.value === value),
    );
    const changed = decision.records.flatMap((one) =>
      one.type === "config" && one.resource === "topic" && one.name === name && one.value !== null
        ? [[one.key, one.value] as const]
        : [],
    );
    const kept = {
      ...same,
      ...pickSettings(
        Object.fromEntries(changed),
        (key, value) => value !== topic.mirror?.settings[key],
      ),
    };
    return originRecords(image, topic.id, {
      inherited: pickSettings(topic.settingOrigins?.inherited ?? {}, (key) => !(key in kept)),
      local: pickSettings(
        { ...settingsFrom(image, topic.id, "local"), ...kept },
        (key) => !(key in followed[at]!),
      ),
    });
  });
  return { ...decision, records: [...decision.records, ...origins] };
};

export function followedOrigins(
  image: MetadataImage,
  topicId: TopicId,
  { origins = {}, settings }: FollowedTopic,
  local: Settings,
): MetadataRecord[] {
  const inherited = pickSettings(
    settings,
    (key) => origins[key] === "inherited" && !(key in local),
  );
  return originRecords(image, topicId, { inherited, local });
}

/** For a topic that becomes writable. No effective value changes. */
export function inheritAgain(
  image: MetadataImage,
  topicId: TopicId,
  defaults: Settings,
): MetadataRecord[] {
  const { name } = image.topics.get(topicId)!;
  const all = settingsFrom(image, topicId, "inherited");
  const inherited = pickSettings(
    all,
    (key, value) => value !== defaults[key] || hasOtherDefault(image, key, value),
  );
  const overridden = overriddenKeys(image, topicId);
  const local = {
    ...settingsFrom(image, topicId, "local"),
    ...pickSettings(ownSettings(image, name), (key) => overridden.includes(key)),
  };
  return [
    ...originRecords(image, topicId, { inherited, local }),
    ...changedKeys(all, inherited).map(
      (key): MetadataRecord => ({ type: "config", resource: "topic", name, key, value: null }),
    ),
  ];
}

/** Whether a dynamic setting gives some broker another default. */
function hasOtherDefault({ brokers, configs }: MetadataImage, key: string, value: string): boolean {
  const shared = { allBrokers: configs.get(configResource("broker", "")), properties: new Map() };
  return [...brokers.keys()].some((id) => {
    const broker = configs.get(configResource("broker", `${id}`));
    const found = resolveConfig("topic", key, { broker, ...shared });
    return found.source !== "DEFAULT_CONFIG" && found.value !== value;
  });
}

function originRecords(
  image: MetadataImage,
  topicId: TopicId,
  origins: SettingOrigins,
): MetadataRecord[] {
  const { inherited = {}, local = {} } = image.topics.get(topicId)?.settingOrigins ?? {};
  const changed = [
    ...changedKeys(inherited, origins.inherited),
    ...changedKeys(local, origins.local),
  ];
  if (changed.length === 0) return [];
  return [{ type: "setting-origins", topicId, ...origins }];
}

export function changedKeys(before: Settings, after: Settings): string[] {
  return Object.keys({ ...before, ...after }).filter((key) => before[key] !== after[key]);
}
