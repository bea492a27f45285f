/** Which topics a mirror command works on, and how the copier treats them. */

import { OttlaError } from "../../core/model/errors.ts";
import type { Offset } from "../../core/model/ids.ts";
import {
  MONITOR_TOPIC,
  REPARTITION_TOPICS,
  SCHEDULED_TOPIC,
} from "../../core/model/internal-topics.ts";
import { SCHEMAS_TOPIC } from "../../core/model/schemas-topic.ts";

/** No pattern selects or excludes these. Each has its own option. */
export const SHARED_TOPICS: ReadonlyMap<string, string> = new Map([
  [SCHEMAS_TOPIC, "--schemas"],
  [SCHEDULED_TOPIC, "--schedules"],
]);

export interface Selection {
  readonly matches: (topic: string) => boolean;
  /** Topics that were given by name. The source hides a topic from a list without saying why. */
  readonly names: readonly string[];
  /** Topics that were left out by name. */
  readonly excluded?: readonly string[];
}

export interface CopyOptions extends Selection {
  readonly skipsDeleted: (topic: string) => boolean;
  /** By `topic:partition`. It applies to a partition that has nothing yet. */
  readonly startAt: ReadonlyMap<string, Offset>;
  /** Bytes per second. */
  readonly rateLimit: number;
  readonly replicationFactor: number;
  readonly overrides: Readonly<Record<string, string>>;
  /** The mirror has the groups' positions of this time. Records that were deleted later stay for them. */
  readonly positionsAtMs: () => number;
}

export const DEFAULT_COPY_OPTIONS: Omit<CopyOptions, "matches"> = {
  names: [],
  skipsDeleted: (topic) => REPARTITION_TOPICS.test(topic),
  startAt: new Map(),
  rateLimit: Infinity,
  replicationFactor: -1,
  overrides: {},
  positionsAtMs: () => Infinity,
};

export function isSelected({ matches, names }: Selection, topic: string): boolean {
  return SHARED_TOPICS.has(topic) ? names.includes(topic) : matches(topic);
}

/** The monitor's topic belongs to its cluster. Only its name makes it a mirror, or demotes it. */
export function staysLocal({ names }: Selection, topic: string): boolean {
  return topic === MONITOR_TOPIC && !names.includes(topic);
}

/** Whether a topic of the source should get a mirror. */
export function needsMirror(
  selection: Selection,
  { isInternal, name }: { readonly name: string; readonly isInternal: boolean },
): boolean {
  return (
    isSelected(selection, name) &&
    !staysLocal(selection, name) &&
    (!isInternal || SHARED_TOPICS.has(name))
  );
}

/** Refuses an empty selection, and a name with a typing error. */
export function requireNamed(
  names: readonly string[],
  selected: readonly { readonly name: string }[],
  noun: "mirror" | "topic",
): void {
  const found = new Set(selected.map(({ name }) => name));
  const missing = names.filter((name) => !found.has(name) && !SHARED_TOPICS.has(name));
  if (found.size > 0 && missing.length === 0) return;
  const which = missing.length > 0 ? `named ${missing.join(", ")}` : "that --topics matches";
  throw new OttlaError("MIRROR_REFUSED", `this cluster has no ${noun} ${which}`);
}

/**
 * Schemas and schedules serve all topics, so they are switched together with the last of them.
 * `isPending` says whether a topic has yet to be switched.
 */
export function selectedForSwitch<Topic extends { readonly name: string }>(
  selection: Selection,
  topics: readonly Topic[],
  noun: "mirror" | "topic",
  isPending: (topic: Topic) => boolean,
): Topic[] {
  const selected = topics.filter(({ name }) => isSelected(selection, name));
  requireNamed(selection.names, selected, noun);
  const left = topics.filter(({ name }) => !isSelected(selection, name));
  if (left.some((topic) => !SHARED_TOPICS.has(topic.name) && isPending(topic))) return selected;
  const shared = left.filter(
    ({ name }) => SHARED_TOPICS.has(name) && !selection.excluded?.includes(name),
  );
  return [...selected, ...shared];
}
