/** The names that follow from a queue's group id, and the marks of the letters that were dealt with. */
import { LIMITS } from "./limits.ts";

const PREFIX = "__dead-letters.";
const REDRIVE_SUFFIX = ".redrive";
/** `_` is escaped, because topic names must differ in more than `.` and `_`. `--` begins an escape. */
const ESCAPED = /[^a-zA-Z0-9.-]|-(?![a-zA-Z0-9.]|$)/g;
const ESCAPE = /--([0-9a-f]{1,4})-/g;
const KEPT_CHARACTERS = 200;

/** Beside a named topic, the letters of the default topic are numbered from this partition. */
export const DEFAULT_TOPIC_PARTITION = LIMITS.partitionsPerTopicCount;

/** The most letters of a partition that are marked above the offset of `GROUP.redrive`. */
export const MARKED_COUNT = 100_000;

/** The topic for the dead letters of a queue that names none. A very long id ends in a hash. */
export function defaultLetterTopic(groupId: string): string {
  const escaped = groupId.replace(ESCAPED, (unit) => `--${unit.charCodeAt(0).toString(16)}-`);
  if (PREFIX.length + escaped.length <= LIMITS.topicNameCharacters) return PREFIX + escaped;
  return `${PREFIX}${escaped.slice(0, KEPT_CHARACTERS)}--${hashOf(groupId)}`;
}

export function isDefaultLetterTopic(name: string): boolean {
  return name.startsWith(PREFIX);
}

/** The inverse of `defaultLetterTopic`. Undefined for any other name, and for one with a hash. */
export function queueOfLetterTopic(name: string): string | undefined {
  const groupId = name
    .slice(PREFIX.length)
    .replace(ESCAPE, (_, hex: string) => String.fromCharCode(Number.parseInt(hex, 16)));
  const isHashed = /--[0-9a-f]{32}$/.test(name);
  return !isHashed && groupId !== "" && defaultLetterTopic(groupId) === name ? groupId : undefined;
}

/** The queue whose letters the consumer group marks, if its id has that form. */
export function queueOfRedriveGroup(groupId: string): string | undefined {
  return groupId.endsWith(REDRIVE_SUFFIX) ? groupId.slice(0, -REDRIVE_SUFFIX.length) : undefined;
}

/** The offsets from `from` to below `to` that the metadata of an offset of `GROUP.redrive` lists. */
export function markedOffsets(metadata: string, from: number, to: number): Set<number> {
  const marked = new Set<number>();
  for (const [, first, last = first] of metadata.matchAll(/(\d+)(?:-(\d+))?/g)) {
    const end = Math.min(to, Number(last) + 1);
    let offset = Math.max(from, Number(first));
    while (offset < end && marked.size < MARKED_COUNT) marked.add(offset++);
  }
  return marked;
}

/** FNV-1a with 128 bits. The topic also stores the whole id, so a collision reveals no letter. */
function hashOf(text: string): string {
  let hash = 0x6c62272e07bb014262b821756295c58dn;
  for (let at = 0; at < text.length; at++) {
    hash = BigInt.asUintN(128, (hash ^ BigInt(text.charCodeAt(at))) * ((1n << 88n) + 0x13bn));
  }
  return hash.toString(16).padStart(32, "0");
}
