/** Follows a topic through the gateway, independent of the client's protocol. */
import type { RawRecord } from "../../../../client/index.ts";
import type { TopicImage } from "../../../../core/metadata/image.ts";
import { OttlaError } from "../../../../core/model/errors.ts";
import type { Gateway } from "../gateway.ts";
import { bytesOf } from "../record-bytes.ts";
import { BatchSource } from "./batch-source.ts";
import type { Cursor } from "./cursor.ts";
import { readPage } from "./read.ts";
import { checkedPartitions, type ReadRequest, resolveStart } from "./read-start.ts";

export interface TailChunk {
  readonly records: readonly RawRecord[];
  readonly scanned: number;
  /** Continues after these records. */
  readonly cursor: Cursor;
}

/** How often an idle tail checks for new partitions and for the topic's deletion. */
const CHECK_MS = 500;
/** Batches that arrive within this time are delivered together. */
const COALESCE_MS = 10;
const CHUNK_BYTES = 256 * 1024;

/**
 * Yields the first chunk as soon as the start is known, and then whenever records were scanned. It
 * fetches only as fast as chunks are taken. Throws ABORTED when the signal aborts.
 */
export async function* tailRecords(
  gateway: Gateway,
  request: ReadRequest,
): AsyncGenerator<TailChunk, never> {
  const { caller, share, start } = request;
  if (start.type === "cursor" && start.cursor.order === "newest") {
    const message =
      "the cursor is of a read with the newest records first, which a tail cannot continue";
    throw new OttlaError("INVALID_REQUEST", message, { field: "cursor" });
  }
  const startedMs = gateway.ports.clock.wallMs();
  let topic = await gateway.topic(caller, request.topic);
  await gateway.filters.match(request, []);
  const source = new BatchSource(gateway, request);
  try {
    const from = yield* firstChunk(gateway, source, topic, request);
    const positions = new Map(from.positions);
    // A partition that has no leader yet starts at the nearest position that needs no lookup.
    const timestampMs = start.type === "time" ? start.timestampMs : startedMs;
    const fallback =
      start.type === "offset" ? start.offset : start.type === "beginning" ? 0 : { timestampMs };
    const assign = () =>
      source.assign(
        [...positions].map(([partition, offset]) => {
          return { topic: topic.name, partition, offset: offset ?? fallback };
        }),
      );
    assign();
    for (;;) {
      const scanned = await nextRecords(gateway, source);
      topic = await gateway.topic(caller, topic.name);
      if (topic.id !== from.topicId) {
        throw new OttlaError(
          "UNKNOWN_TOPIC_ID",
          `topic ${topic.name} was deleted and created again`,
        );
      }
      if (scanned.length > 0) {
        for (const { offset, partition } of scanned) positions.set(partition, offset + 1);
        const matches = await gateway.filters.match(request, scanned);
        const records =
          matches === undefined ? scanned : scanned.filter((_, index) => matches[index]);
        const cursor = { ...from, positions: new Map(positions) };
        yield { records, scanned: scanned.length, cursor };
        share.delivered();
      }
      if (from.wholeTopic && topic.partitions.length > positions.size) {
        for (const partition of checkedPartitions(topic, topic.partitions.keys())) {
          if (!positions.has(partition)) positions.set(partition, 0);
        }
        assign();
      }
    }
  } finally {
    await source.close();
  }
}

/** Returns the cursor behind the chunk. */
async function* firstChunk(
  gateway: Gateway,
  source: BatchSource,
  topic: TopicImage,
  request: ReadRequest,
): AsyncGenerator<TailChunk, Cursor> {
  const { share, start } = request;
  if (start.type === "last") {
    const page = await readPage(gateway, { ...request, order: "oldest", limit: start.count });
    yield page;
    share.delivered();
    return page.cursor;
  }
  const { cursor } = await resolveStart(source.consumer, topic, request, "oldest");
  yield { records: [], scanned: 0, cursor };
  return cursor;
}

async function nextRecords({ ports }: Gateway, source: BatchSource): Promise<readonly RawRecord[]> {
  const records: RawRecord[] = [];
  let bytes = 0;
  let batch = await source.next(CHECK_MS);
  const deadlineMs = ports.clock.monotonicMs() + COALESCE_MS;
  while (batch !== undefined) {
    for (const record of batch.messages) {
      records.push(record);
      bytes += bytesOf(record);
    }
    const leftMs = deadlineMs - ports.clock.monotonicMs();
    batch = bytes < CHUNK_BYTES && leftMs > 0 ? await source.next(leftMs) : undefined;
  }
  return records;
}
