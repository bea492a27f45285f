/** Whose jobs each default dead-letter topic holds. That decides who may read it. */
import { splitList } from "../config/definitions.ts";
import { LETTERS_GROUP, LETTERS_SOURCES, UNKNOWN_SOURCES } from "../config/letter-keys.ts";
import {
  defaultLetterTopic,
  isDefaultLetterTopic,
  queueOfLetterTopic,
} from "../model/dead-letters.ts";
import { DEAD_LETTERS_METADATA_VERSION } from "../model/metadata-version.ts";
import { derived } from "./derived.ts";
import type { MetadataImage } from "./image.ts";
import { configResource } from "./image-configs.ts";

export interface LetterOrigin {
  /** Undefined only if the topic stores no id, and its name has a hash. */
  readonly groupId: string | undefined;
  /** Undefined if the topic may have letters of topics that it does not list. */
  readonly sources: readonly string[] | undefined;
}

/** By topic name. */
export type LetterOrigins = ReadonlyMap<string, LetterOrigin>;

type Known = Pick<MetadataImage, "configs" | "topicIds">;

/** Undefined for an ordinary or a missing topic. A copy under another name keeps its origin. */
export function letterOriginOf(
  { configs, topicIds }: Known,
  name: string,
): LetterOrigin | undefined {
  const own = configs.get(configResource("topic", name));
  const listed = own?.get(LETTERS_SOURCES);
  if (listed === undefined && !(isDefaultLetterTopic(name) && topicIds.has(name))) return undefined;
  return {
    groupId: own?.get(LETTERS_GROUP) ?? queueOfLetterTopic(name),
    sources: listed === undefined || listed === UNKNOWN_SOURCES ? undefined : splitList(listed),
  };
}

export function letterOriginsOf(image: Known): LetterOrigins {
  const origins = new Map<string, LetterOrigin>();
  for (const name of image.topicIds.keys()) {
    const origin = letterOriginOf(image, name);
    if (origin !== undefined) origins.set(name, origin);
  }
  return origins;
}

/** The queues whose default dead-letter topic exists, even if their group does not. */
export const queuesWithLetters = derived(["topicIds", "configs"], (image): readonly string[] =>
  [...image.topicIds.keys()].filter(isDefaultLetterTopic).flatMap((name) => {
    const groupId = letterOriginOf(image, name)?.groupId;
    return groupId !== undefined && defaultLetterTopic(groupId) === name ? [groupId] : [];
  }),
);

/** Whether the topic exists, and a letter of `source` would be readable only with the right to read `source`. */
export function takesLettersOf(image: MetadataImage, name: string, source: string): boolean {
  const origin = letterOriginOf(image, name);
  if (origin === undefined) return false;
  if (origin.sources !== undefined) return origin.sources.includes(source);
  const isAdopted = image.configs.get(configResource("topic", name))?.has(LETTERS_SOURCES) === true;
  return isAdopted || image.metadataVersion < DEAD_LETTERS_METADATA_VERSION;
}

/** Brokers of release 0.6.0 would apply ordinary ACLs to a default topic, and so reveal its jobs. */
export function lettersAwaitUpgrade(image: MetadataImage, enforcesAcls: boolean): boolean {
  return enforcesAcls && image.metadataVersion < DEAD_LETTERS_METADATA_VERSION;
}
