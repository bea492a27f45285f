/** Turns the start of a read into an offset for each partition. */
import type { OffsetQuery, TopicPartition } from "../../../../client/index.ts";
import type { TopicImage } from "../../../../core/metadata/image.ts";
import { OttlaError } from "../../../../core/model/errors.ts";
import type { HeldBack } from "../../../../core/record/search-notes.ts";
import type { FilterRequest } from "../filters/filters.ts";
import type { Gateway } from "../gateway.ts";
import { GATEWAY_LIMITS } from "../limits.ts";
import { noSuchPartition } from "../no-such-partition.ts";
import type { Cursor, Order } from "./cursor.ts";
import { type Gap, gapsError } from "./gaps.ts";
import { rangesBetween } from "./held-back.ts";
import type { SourceOptions } from "./source-options.ts";

/** A start at an offset or a time includes the records there, in either order. Offset 0 is the oldest record. */
export type ReadStart =
  | { readonly type: "beginning" | "end" }
  | { readonly type: "last"; readonly count: number }
  | { readonly type: "offset"; readonly offset: number }
  | { readonly type: "time"; readonly timestampMs: number }
  | { readonly type: "cursor"; readonly cursor: Cursor };

export interface ReadRequest extends SourceOptions, FilterRequest {
  readonly topic: string;
  /** Default: all. A cursor has its own. */
  readonly partitions?: readonly number[] | undefined;
  readonly start: ReadStart;
  /** Whether the client looks at `gaps`. Otherwise a gap fails the read. */
  readonly allowGaps?: boolean | undefined;
  /** Whether the client looks at `heldBack`, which takes a further request to find. */
  readonly wantsHeldBack?: boolean | undefined;
}

export interface PartitionStart {
  readonly partition: number;
  /** Backwards, a read with `sinceMs` ends at the first record that is not too early. */
  readonly logStart: number;
  /** The high watermark, or the last stable offset for a read of committed records. */
  readonly end: number;
  /** As in a cursor. */
  readonly position: number;
}

export interface ResolvedStart {
  /** The partitions that have a leader. */
  readonly available: readonly PartitionStart[];
  /** Covers all partitions of the read. */
  readonly cursor: Cursor;
  /** What lies between the start that was asked for and `cursor`. */
  readonly gaps: readonly Gap[];
  /** What lies behind the ends, without the names of its transactions. */
  readonly heldBack: readonly HeldBack[];
  readonly topic: TopicImage;
}

/**
 * `last` starts at the end. Rejects with UNKNOWN_TOPIC_ID for a cursor of another topic, and with
 * OFFSET_OUT_OF_RANGE if a forward read would miss records.
 */
export async function resolveStart(
  gateway: Gateway,
  request: ReadRequest,
  order: Order,
): Promise<ResolvedStart> {
  const { caller, sinceMs } = request;
  const skipsEarly =
    order === "oldest" && request.start.type === "beginning" && sinceMs !== undefined;
  const start: ReadStart = skipsEarly ? { type: "time", timestampMs: sinceMs } : request.start;
  const topic = await gateway.topic(caller, request.topic);
  const earlier = start.type === "cursor" ? start.cursor : undefined;
  if (earlier !== undefined) checkSameTopic(topic, earlier);
  const wholeTopic = earlier?.wholeTopic ?? request.partitions === undefined;
  const named = earlier?.positions.keys() ?? request.partitions ?? [];
  const numbers = checkedPartitions(topic, wholeTopic ? topic.partitions.keys() : named);
  // A cursor may have partitions that this broker does not know yet. They count as leaderless.
  const positions = new Map(earlier?.positions);
  for (const partition of numbers) {
    // A partition that was added since holds only records that are newer than the cursor.
    if (!positions.has(partition)) positions.set(partition, earlier === undefined ? null : 0);
  }
  const led = numbers
    .filter((partition) => (topic.partitions[partition]?.leader ?? -1) >= 0)
    .map((partition) => ({ topic: topic.name, partition }));
  const lacksStarts = earlier?.lacksStarts ?? !isAtEdge(start, order);
  const unplaced = led.find(({ partition }) => positions.get(partition) === null);
  if (earlier?.lacksStarts && unplaced !== undefined) {
    const message = `${topic.name}-${unplaced.partition} had no leader when the read began, so the cursor has no start for it; start a new read`;
    throw new OttlaError("INVALID_REQUEST", message, { field: "cursor" });
  }
  const inclusive = order === "newest" ? 1 : 0;
  const timestampMs = start.type === "time" ? start.timestampMs + inclusive : undefined;
  const timeOffsets = (ms: number | undefined) =>
    ms === undefined ? undefined : lookUp(gateway, request, led, [{ timestampMs: ms }]);
  const watermarks = reportsHeldBack(request)
    ? await lookUp(gateway, { ...request, isolation: "read_uncommitted" }, led, ["end"])
    : [];
  // The ends come first. A time without a record stands for the end, which must not pass a new record.
  const bounds = await lookUp(gateway, request, led, ["beginning", "end"]);
  const ends = bounds.slice(led.length);
  const [times, floors] = await Promise.all([
    timeOffsets(timestampMs),
    timeOffsets(order === "newest" ? sinceMs : undefined),
  ]);
  const available = led.map(({ partition }, index): PartitionStart => {
    const end = ends[index] ?? 0;
    const orEnd = (offset = -1) => (offset < 0 ? end : offset);
    const logStart = Math.max(bounds[index] ?? 0, floors === undefined ? 0 : orEnd(floors[index]));
    const within = (offset: number) => Math.max(logStart, Math.min(end, offset));
    const at = (position: number) => ({ partition, logStart, end, position });
    switch (start.type) {
      case "beginning":
        return at(logStart);
      case "offset":
        return at(within(start.offset + inclusive));
      case "time":
        return at(within(orEnd(times?.[index])));
      case "cursor": {
        const position = positions.get(partition) ?? undefined;
        if (order === "newest") return at(within(position ?? end));
        // An open transaction can hold `end` below the position, and moving back would repeat records.
        return at(Math.max(logStart, position ?? 0));
      }
      default:
        return at(end);
    }
  });
  const given = start.type === "offset" && start.offset > 0 ? start.offset : undefined;
  const gaps = available.flatMap(({ logStart, partition }): Gap[] => {
    const fromOffset = given ?? positions.get(partition) ?? logStart;
    const isGap = order === "oldest" && fromOffset < logStart;
    return isGap ? [{ partition, fromOffset, toOffset: logStart }] : [];
  });
  if (gaps.length > 0 && request.allowGaps !== true) throw gapsError(topic.name, gaps, start.type);
  await checkNotTruncated(gateway, request, available);
  for (const { partition, position } of available) positions.set(partition, position);
  const cursor = { topicId: historyOf(topic), order, wholeTopic, positions, lacksStarts };
  return { available, gaps, cursor, topic, heldBack: rangesBetween(led, ends, watermarks) };
}

/** Returns the first kind of offset for all partitions, and then the next kind. Each leader gets one request. */
function lookUp(
  gateway: Gateway,
  request: SourceOptions,
  partitions: readonly TopicPartition[],
  kinds: readonly OffsetQuery["offset"][],
): Promise<readonly number[]> {
  const queries = kinds.flatMap((offset) =>
    partitions.map(({ partition, topic }) => ({ topic, partition, offset })),
  );
  return gateway.withLeaders(request.caller, (leaders) => leaders.offsets(queries, request));
}

function reportsHeldBack({ isolation, wantsHeldBack }: ReadRequest): boolean {
  return wantsHeldBack === true && isolation === "read_committed";
}

/** The partitions of a read that have a leader, or none if it is not to report what is held back. */
export function watchedPartitions(
  topic: TopicImage,
  request: ReadRequest,
): readonly TopicPartition[] {
  if (!reportsHeldBack(request)) return [];
  return coveredPartitions(topic, request)
    .filter((partition) => (topic.partitions[partition]?.leader ?? -1) >= 0)
    .map((partition) => ({ topic: topic.name, partition }));
}

export function coveredPartitions(
  topic: TopicImage,
  { partitions, start }: ReadRequest,
): readonly number[] {
  const cursor = start.type === "cursor" ? start.cursor : undefined;
  const named =
    cursor === undefined ? partitions : cursor.wholeTopic ? undefined : cursor.positions.keys();
  if (cursor !== undefined) checkSameTopic(topic, cursor);
  return checkedPartitions(topic, named ?? topic.partitions.keys());
}

/** Whether the read covers the whole log, so that a partition can join it later. */
function isAtEdge(start: ReadStart, order: Order): boolean {
  if (order === "newest") return start.type === "end" || start.type === "last";
  return start.type === "beginning" || (start.type === "offset" && start.offset === 0);
}

/** Offsets name the same records for as long as this stays the same. */
function historyOf({ id, partitions, rewind }: TopicImage): string {
  const epochs = partitions.reduce((sum, { lossEpoch = 0 }) => sum + lossEpoch, rewind?.epoch ?? 0);
  return epochs === 0 ? id : `${id}-${epochs}`;
}

export function checkSameTopic(topic: TopicImage, { topicId }: Cursor): void {
  if (topicId === historyOf(topic)) return;
  if (topicId.startsWith(topic.id)) {
    const message = `a rewind, a recovery or an unclean election may have removed records of topic ${topic.name} since the read began, and their offsets are used again; start a new read`;
    throw new OttlaError("OFFSET_OUT_OF_RANGE", message, { field: "cursor" });
  }
  const message = `the cursor is of another topic, or topic ${topic.name} was deleted and created again; start a new read`;
  throw new OttlaError("UNKNOWN_TOPIC_ID", message, { field: "cursor" });
}

/** A position beyond the high watermark would pass the records that are written up to it. */
async function checkNotTruncated(
  gateway: Gateway,
  request: ReadRequest,
  starts: readonly PartitionStart[],
): Promise<void> {
  const { topic } = request;
  const ahead = starts.filter(({ end, position }) => position > end);
  if (ahead.length === 0) return;
  const named = ahead.map(({ partition }) => ({ topic, partition }));
  const ends = await lookUp(gateway, { ...request, isolation: "read_uncommitted" }, named, ["end"]);
  for (const [index, { partition, position }] of ahead.entries()) {
    const end = ends[index] ?? position;
    if (position <= end) continue;
    const message = `the cursor is at offset ${position} of ${topic}-${partition}, which ends at ${end}; try another broker, or start a new read`;
    throw new OttlaError("OFFSET_OUT_OF_RANGE", message, { field: "cursor" });
  }
}

/** Sorted, each once. Throws for a partition that does not exist, and for too many. */
export function checkedPartitions(topic: TopicImage, wanted: Iterable<number>): readonly number[] {
  const numbers = [...new Set(wanted)].sort((left, right) => left - right);
  const last = numbers.at(-1) ?? 0;
  const { length: count } = topic.partitions;
  if (last >= count) throw noSuchPartition(topic.name, last, count);
  if (numbers.length <= GATEWAY_LIMITS.partitionsCount) return numbers;
  const message = `the read covers ${numbers.length} partitions, and the limit is ${GATEWAY_LIMITS.partitionsCount}; choose partitions`;
  throw new OttlaError("INVALID_REQUEST", message, { field: "partition" });
}
