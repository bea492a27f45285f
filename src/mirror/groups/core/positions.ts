/** Decides when a reading of the source's groups may be stored, and what it becomes on the mirror. */
import { count } from "../../../core/base/text.ts";
import type { MirroredPosition } from "../../../core/group/mirrored.ts";
import { NONE, type Offset, type TopicId } from "../../../core/model/ids.ts";

export interface SourcePosition extends Omit<MirroredPosition, "topicId" | "isCapped"> {
  readonly topic: string;
  /** A share partition's unfinished jobs, or -1 if unknown. Only if the source sends no ranges. */
  readonly lag?: number | undefined;
}

export type GroupOffset = Pick<SourcePosition, "topic" | "partition" | "offset">;

interface Mirror {
  readonly name: string;
  readonly topicId: TopicId;
  readonly endOffsets: readonly Offset[];
  readonly caughtUpAtMs: number;
  readonly purgedAtMs?: number;
}

/** Positions wait this long for a topic whose `caughtUpAtMs` does not move. */
export const PATIENCE_MS = 60_000;
/** A transaction's offsets can be visible before its markers have reached its other partitions. */
const MARKERS_MS = 1_000;
export const NAMED_COUNT = 5;

/** Any topic may hold a group's outputs, so a reading waits for all topics that make progress. */
export class TopicGate {
  #seen = new Map<TopicId, { readonly caughtUpAtMs: number; readonly sinceMs: number }>();

  /** Undefined while the reading must wait. Otherwise, the topics that it gives up on. */
  pass(topics: readonly Mirror[], readMs: number, nowMs: number): string[] | undefined {
    this.#seen = new Map(
      topics.map(({ caughtUpAtMs, topicId }) => {
        const seen = this.#seen.get(topicId);
        return [
          topicId,
          seen?.caughtUpAtMs === caughtUpAtMs ? seen : { caughtUpAtMs, sinceMs: nowMs },
        ];
      }),
    );
    // The reading may be past the input of purged records whose results were written after it.
    const neededMs = topics.reduce((last, one) => Math.max(last, one.purgedAtMs ?? last), readMs);
    const behind = topics.filter(({ caughtUpAtMs }) => caughtUpAtMs < neededMs + MARKERS_MS);
    const isStuck = ({ topicId }: Mirror): boolean =>
      nowMs - (this.#seen.get(topicId)?.sinceMs ?? nowMs) >= PATIENCE_MS;
    return behind.every(isStuck) ? behind.map(({ name }) => name) : undefined;
  }
}

/** Kafka Streams and Ottla streams name their internal topics after the group. */
export function holdsStateOf(groupId: string, topic: string): boolean {
  return topic.startsWith(`${groupId}-`) && /-(changelog|repartition)$/.test(topic);
}

/** The topics of "app-v2" also begin with "app-", so the longest id among `groups` counts. */
export function stateTopicsOf(
  groupId: string,
  topics: readonly string[],
  groups: readonly { readonly groupId: string }[],
): string[] {
  return topics.filter(
    (topic) =>
      holdsStateOf(groupId, topic) &&
      !groups.some(({ groupId: id }) => id.length > groupId.length && holdsStateOf(id, topic)),
  );
}

/** Undefined while the mirror lacks the partition. */
export function onMirror(
  position: SourcePosition,
  mirror: Pick<Mirror, "endOffsets" | "topicId"> | undefined,
): MirroredPosition | undefined {
  const { leaderEpoch, metadata, offset, partition } = position;
  const end = mirror?.endOffsets[partition] ?? NONE;
  if (mirror === undefined || end === NONE) return undefined;
  const { topicId } = mirror;
  if (offset > end) {
    // The epoch and the metadata describe the source's offset, not this one.
    return {
      topicId,
      partition,
      offset: end,
      leaderEpoch: NONE,
      metadata: "",
      ranges: [],
      isCapped: true,
    };
  }
  // After a failover, new jobs get the offsets above the end.
  const ranges = position.ranges
    .filter(({ firstOffset }) => firstOffset < end)
    .map((range) => ({ ...range, lastOffset: Math.min(range.lastOffset, end - 1) }));
  return { topicId, partition, offset, leaderEpoch, metadata, ranges, isCapped: false };
}

/** Kafka does not say which jobs above the start offset are finished. Its lag tells how many. */
export function repeatsWarning(
  groupId: string,
  positions: readonly SourcePosition[],
  mirrors?: ReadonlyMap<string, Mirror>,
): string[] {
  let repeated = 0;
  for (const { lag, offset, partition, topic } of positions) {
    if (lag === undefined || offset === NONE) continue;
    const end = mirrors?.get(topic)?.endOffsets[partition] ?? Infinity;
    repeated += Math.max(0, end - offset - Math.max(0, lag));
  }
  if (repeated === 0) return [];
  const jobs =
    repeated === Infinity ? "any finished jobs" : `up to ${count(repeated, "finished job")}`;
  const unless = repeated === Infinity ? ", unless its lag is 0 at the promotion" : "";
  return [
    `share group ${groupId} keeps only its start offsets, so ${jobs} above them will run again${unless}`,
  ];
}

/** `conflicts` has one example for each topic. `extra` has the partitions without a position on the source. */
export function compareOffsets(
  source: readonly SourcePosition[],
  stored: readonly GroupOffset[],
  mirrors: ReadonlyMap<string, Mirror>,
): { conflicts: Map<string, string>; extra: string[] } {
  const positions = new Map(source.map((one) => [`${one.topic}-${one.partition}`, one]));
  const conflicts = new Map<string, string>();
  const extra: string[] = [];
  for (const { offset, partition, topic } of stored) {
    if (offset < 0 || !mirrors.has(topic)) continue;
    const name = `${topic}-${partition}`;
    const position = positions.get(name);
    const wanted = position && onMirror(position, mirrors.get(topic))?.offset;
    if (wanted === undefined) extra.push(name);
    else if (offset > wanted)
      conflicts.set(topic, `would skip offsets ${wanted} to ${offset - 1} of ${name}`);
    else if (offset < wanted)
      conflicts.set(topic, `would repeat offsets ${offset} to ${wanted - 1} of ${name}`);
  }
  return { conflicts, extra };
}

export function named(names: readonly string[]): string {
  const more = names.length > NAMED_COUNT ? ` and ${names.length - NAMED_COUNT} more` : "";
  return names.toSorted().slice(0, NAMED_COUNT).join(", ") + more;
}
