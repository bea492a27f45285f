/** Follows a topic through the gateway, independent of the client's protocol. */
import type { Assignment, RawRecord } from "../../../../client/index.ts";
import type { TopicImage } from "../../../../core/metadata/image.ts";
import { OttlaError } from "../../../../core/model/errors.ts";
import type { HeldBack, Unchecked } from "../../../../core/record/search-notes.ts";
import { matching } from "../filters/search.ts";
import type { Gateway } from "../gateway.ts";
import { bytesOf } from "../record-bytes.ts";
import { BatchSource } from "./batch-source.ts";
import type { Cursor } from "./cursor.ts";
import type { Gap } from "./gaps.ts";
import { HeldBackWatch } from "./held-back.ts";
import { readPage } from "./read.ts";
import {
  checkedPartitions,
  checkSameTopic,
  coveredPartitions,
  type ReadRequest,
  type ReadStart,
  resolveStart,
  watchedPartitions,
} from "./read-start.ts";

export interface TailChunk {
  readonly records: readonly RawRecord[];
  readonly scanned: number;
  readonly unchecked: Unchecked | null;
  /** What is held back at present. It replaces the list of the previous chunk. */
  readonly heldBack: readonly HeldBack[];
  /** The partitions that have no leader at present. Absent if there are none, or without `wantsHeldBack`. */
  readonly unavailablePartitions?: readonly number[] | undefined;
  /** Continues after these records. */
  readonly cursor: Cursor;
  /** They lie before the records. */
  readonly gaps: readonly Gap[];
}

/** How often an idle tail checks for new partitions and for the topic's deletion. */
const CHECK_MS = 500;
/** Batches that arrive within this time are delivered together. */
const COALESCE_MS = 10;
const HELD_BACK_CHECK_MS = 2_000;
const CHUNK_BYTES = 256 * 1024;

/**
 * Yields the first chunk as soon as the start is known, and then whenever the cursor, `heldBack` or
 * `unavailablePartitions` has changed. It fetches only as fast as chunks are taken.
 * Throws ABORTED when the signal aborts.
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
  if (request.untilMs !== undefined) {
    const message =
      "until is set, but a read that follows the topic has no end; leave one of them out";
    throw new OttlaError("INVALID_REQUEST", message, { field: "until" });
  }
  const startedMs = gateway.ports.clock.wallMs();
  let unavailablePartitions = leaderless(await gateway.topic(caller, request.topic), request);
  await gateway.filters.match(request, []);
  const source = new BatchSource(gateway, request);
  using held = watchHeldBack(gateway, request);
  let heldBack = held.current;
  try {
    let cursor = yield* firstChunk(gateway, request, { heldBack, unavailablePartitions });
    const assign = () =>
      source.assign(
        [...cursor.positions].map(([partition, offset]) => {
          return { topic: request.topic, partition, offset: offset ?? lateStart(start, startedMs) };
        }),
      );
    assign();
    for (;;) {
      const { positions, scanned } = await nextRecords(gateway, source, request.topic, cursor);
      const topic = await gateway.topic(caller, request.topic);
      checkSameTopic(topic, cursor);
      if (await source.takeOvertaken()) {
        const resumed = { ...request, start: { type: "cursor", cursor } } as const;
        cursor = yield* firstChunk(gateway, resumed, { heldBack, unavailablePartitions });
        assign();
        continue;
      }
      const offline = leaderless(topic, request);
      const hasNews = heldBack !== held.current || `${offline}` !== `${unavailablePartitions}`;
      if (positions !== undefined || hasNews) {
        unavailablePartitions = offline;
        cursor = { ...cursor, positions: positions ?? cursor.positions };
        heldBack = held.current;
        const found = matching(scanned, await gateway.filters.match(request, scanned));
        yield {
          ...found,
          scanned: scanned.length,
          cursor,
          gaps: [],
          heldBack,
          unavailablePartitions,
        };
        share.delivered();
      }
      if (cursor.wholeTopic && topic.partitions.length > cursor.positions.size) {
        const all = checkedPartitions(topic, topic.partitions.keys());
        const zeros = all.map((partition) => [partition, 0] as const);
        cursor = { ...cursor, positions: new Map([...zeros, ...cursor.positions]) };
        assign();
      }
    }
  } finally {
    await source.close();
  }
}

function leaderless(topic: TopicImage, request: ReadRequest): number[] | undefined {
  if (!request.wantsHeldBack) return undefined;
  const found = coveredPartitions(topic, request).filter(
    (at) => (topic.partitions[at]?.leader ?? -1) < 0,
  );
  return found.length > 0 ? found : undefined;
}

/** Checks in the background, so that a leader that does not answer delays no other partition. */
function watchHeldBack(gateway: Gateway, request: ReadRequest) {
  const { caller, signal } = request;
  const watch = new HeldBackWatch();
  let isChecking = false;
  const check = async (): Promise<void> => {
    const watched = watchedPartitions(await gateway.topic(caller, request.topic), request);
    const call = { signal, timeoutMs: HELD_BACK_CHECK_MS };
    const changed = await gateway.withAdmin(caller, (admin) => watch.check(admin, watched, call));
    held.current = changed ?? held.current;
  };
  const tick = (): void => {
    if (isChecking) return;
    isChecking = true;
    const done = (): void => {
      isChecking = false;
    };
    // The next check tries again, and the tail itself reports a lasting failure.
    check().then(done, done);
  };
  const timer = request.wantsHeldBack
    ? gateway.ports.timers.every(HELD_BACK_CHECK_MS, tick)
    : undefined;
  const held = { current: [] as readonly HeldBack[], [Symbol.dispose]: () => timer?.cancel() };
  return held;
}

/** Where a partition starts that had no leader when the read began. */
function lateStart(start: ReadStart, startedMs: number): Assignment["offset"] {
  if (start.type === "time") return { timestampMs: start.timestampMs };
  if (start.type === "end" || start.type === "last") return { timestampMs: startedMs };
  return start.type === "offset" && start.offset > 0 ? start.offset : "beginning";
}

/** Returns the cursor behind the chunk. */
async function* firstChunk(
  gateway: Gateway,
  tail: ReadRequest,
  obstacles: Pick<TailChunk, "heldBack" | "unavailablePartitions">,
): AsyncGenerator<TailChunk, Cursor> {
  const request = { ...tail, wantsHeldBack: false };
  const { share, start } = request;
  const chunk =
    start.type === "last"
      ? await readPage(gateway, { ...request, order: "oldest", limit: start.count })
      : {
          records: [],
          scanned: 0,
          unchecked: null,
          ...(await resolveStart(gateway, request, "oldest")),
        };
  yield { ...chunk, ...obstacles };
  share.delivered();
  return chunk.cursor;
}

/** `positions` lie behind the records, and are undefined if none has moved. */
async function nextRecords({ ports }: Gateway, source: BatchSource, topic: string, from: Cursor) {
  const scanned: RawRecord[] = [];
  const positions = new Map(from.positions);
  let bytes = 0;
  let batch = await source.next(CHECK_MS);
  const deadlineMs = ports.clock.monotonicMs() + COALESCE_MS;
  while (batch !== undefined) {
    for (const record of batch.messages) {
      scanned.push(record);
      positions.set(record.partition, record.offset + 1);
      bytes += bytesOf(record);
    }
    const leftMs = deadlineMs - ports.clock.monotonicMs();
    if (bytes >= CHUNK_BYTES || leftMs <= 0) return { scanned, positions };
    batch = await source.next(leftMs);
  }
  // The cursor passes markers and aborted records, or their deletion would count as a gap.
  let hasMoved = scanned.length > 0;
  for (const [partition, known] of positions) {
    const position = source.consumer.position({ topic, partition });
    if (position === undefined || position <= (known ?? -1)) continue;
    positions.set(partition, position);
    hasMoved = true;
  }
  return { scanned, positions: hasMoved ? positions : undefined };
}
