/** Turns the start of a read into an offset for each partition. */
import type { Consumer, RawRecord } from "../../../../client/index.ts";
import type { TopicImage } from "../../../../core/metadata/image.ts";
import { OttlaError } from "../../../../core/model/errors.ts";
import { GATEWAY_LIMITS } from "../limits.ts";
import { noSuchPartition } from "../no-such-partition.ts";
import type { Cursor, Order } from "./cursor.ts";
import type { SourceOptions } from "./source-options.ts";

/** A start at an offset or a time includes the records there, in either order. */
export type ReadStart =
  | { readonly type: "beginning" | "end" }
  | { readonly type: "last"; readonly count: number }
  | { readonly type: "offset"; readonly offset: number }
  | { readonly type: "time"; readonly timestampMs: number }
  | { readonly type: "cursor"; readonly cursor: Cursor };

export interface FilterDecoder {
  forFilter(filter: string, records: readonly RawRecord[]): Promise<readonly RawRecord[]>;
}

export interface ReadRequest extends SourceOptions {
  readonly topic: string;
  /** Default: all. A cursor has its own. */
  readonly partitions?: readonly number[] | undefined;
  readonly start: ReadStart;
  /** A CEL expression. */
  readonly filter?: string | undefined;
  /** Gives the filter the decoded keys and values. The read returns the stored ones. */
  readonly decoder?: FilterDecoder | undefined;
}

export interface PartitionStart {
  readonly partition: number;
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
}

/** `last` starts at the end. Rejects with UNKNOWN_TOPIC_ID for a cursor of another topic. */
export async function resolveStart(
  consumer: Consumer,
  topic: TopicImage,
  request: Pick<ReadRequest, "partitions" | "start">,
  order: Order,
): Promise<ResolvedStart> {
  const { start } = request;
  const earlier = start.type === "cursor" ? start.cursor : undefined;
  if (earlier !== undefined && earlier.topicId !== topic.id) {
    const message = `the cursor is of another topic, or topic ${topic.name} was deleted and created again; start a new read`;
    throw new OttlaError("UNKNOWN_TOPIC_ID", message, { field: "cursor" });
  }
  const wholeTopic = earlier?.wholeTopic ?? request.partitions === undefined;
  const named = earlier?.positions.keys() ?? request.partitions ?? [];
  const numbers = checkedPartitions(topic, wholeTopic ? topic.partitions.keys() : named);
  const led = numbers
    .filter((partition) => (topic.partitions[partition]?.leader ?? -1) >= 0)
    .map((partition) => ({ topic: topic.name, partition }));
  const inclusive = order === "newest" ? 1 : 0;
  const timestampMs = start.type === "time" ? start.timestampMs + inclusive : undefined;
  const [starts, ends, times] = await Promise.all([
    consumer.beginningOffsets(led),
    consumer.endOffsets(led),
    timestampMs === undefined
      ? []
      : consumer.offsetsForTimes(led.map((each) => ({ ...each, timestampMs }))),
  ]);
  const available = led.map(({ partition }, index): PartitionStart => {
    const logStart = starts[index]?.offset ?? 0;
    const end = ends[index]?.offset ?? 0;
    const within = (offset: number) => Math.max(logStart, Math.min(end, offset));
    const at = (position: number) => ({ partition, logStart, end, position });
    switch (start.type) {
      case "beginning":
        return at(logStart);
      case "offset":
        return at(within(start.offset + inclusive));
      case "time":
        return at(within(times[index]?.offset ?? end));
      case "cursor": {
        const position = start.cursor.positions.get(partition);
        // A partition that was added since holds only records that are newer than the cursor.
        if (position === undefined) return at(logStart);
        if (order === "newest") return at(within(position ?? end));
        // A new leader's high watermark may lag, and moving back to it would repeat records.
        return at(Math.max(logStart, position ?? 0));
      }
      default:
        return at(end);
    }
  });
  const positions = new Map(numbers.map((each) => [each, earlier?.positions.get(each) ?? null]));
  for (const { partition, position } of available) positions.set(partition, position);
  return { available, cursor: { topicId: topic.id, order, wholeTopic, positions } };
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
