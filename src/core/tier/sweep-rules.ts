/** Decides which objects of a partition's folder may be garbage, without a clock. */

import type { MetadataImage } from "../metadata/image.ts";
import { remoteRevisionOf } from "../metadata/remote-logs.ts";
import { isTieredTopic } from "../metadata/remote-settings.ts";
import type { TopicPartition } from "../model/ids.ts";
import { compareOrigins, DAMAGE_MARK, type Origin, originOf } from "./keys.ts";

/**
 * Whether the object can no longer become part of a remote log, if the image's does not have it. Its
 * leader epoch has ended, its revision is used, or its topic is deleted. The topic's folder must have
 * existed before the image was current.
 */
export function isSettled(image: MetadataImage, at: TopicPartition, name: string): boolean {
  const origin = originOf(name);
  if (origin === undefined) return false;
  const topic = image.topics.get(at.topicId);
  if (topic === undefined) return true;
  const state = topic.partitions[at.partition];
  if (state === undefined || origin.leaderEpoch > state.leaderEpoch) return false;
  if (origin.revision <= remoteRevisionOf(image, at)) return true;
  // If the metadata has gone back in time, a tiered partition's leader has yet to find the object.
  return origin.leaderEpoch < state.leaderEpoch && !isTieredTopic(image, topic.name);
}

/**
 * The manifests that must be read to learn which of the `candidates` any of `manifests` names. An
 * object joins the manifest of its own commit and never returns once it has left. So if any manifest
 * has it, the first one from that commit on does.
 */
export function manifestsToRead(
  manifests: Iterable<string>,
  candidates: Iterable<string>,
): string[] {
  const sorted = byOrigin(manifests);
  const needed = new Set<string>();
  let at = 0;
  for (const { name, origin } of byOrigin(candidates)) {
    if (name.endsWith(".manifest")) continue;
    while (at < sorted.length && compareOrigins(sorted[at]!.origin, origin) < 0) at++;
    if (at < sorted.length) needed.add(sorted[at]!.name);
  }
  return [...needed];
}

/** The damage marks among a folder's names whose objects are gone. */
export function strayMarks(names: ReadonlySet<string>): string[] {
  return [...names].filter((name) => {
    const object = name.slice(0, -DAMAGE_MARK.length);
    return name.endsWith(DAMAGE_MARK) && originOf(object) !== undefined && !names.has(object);
  });
}

function byOrigin(names: Iterable<string>): { name: string; origin: Origin }[] {
  return [...names]
    .flatMap((name) => {
      const origin = originOf(name);
      return origin === undefined ? [] : [{ name, origin }];
    })
    .sort((a, b) => compareOrigins(a.origin, b.origin));
}
