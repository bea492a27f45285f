/** The live tail. It keeps the newest records and renders at a fixed pace, whatever their rate. */
import { useEffect, useRef, useState } from "preact/hooks";
import { addUnchecked } from "../../../src/core/record/search-notes.ts";
import { path, RequestError, request } from "../../lib/api.ts";
import type { ErrorResponse, TailEvent, TopicRecord } from "../../lib/contract.ts";
import { readEvents } from "../../lib/event-stream.ts";
import { visible } from "../../lib/resource.ts";
import { queryString } from "../../lib/router.ts";
import type { Omitted } from "./omissions.tsx";
import { isSearch, type Selection, scopeOf } from "./selection.ts";

const KEPT_COUNT = 1000;
const KEPT_BYTES = 32 * 1024 * 1024;
const INITIAL_COUNT = 20;
const RENDER_EVERY_MS = 200;
const RATE_WINDOW_MS = 2000;
const RETRY_MS = 1000;
/** The broker sends a comment every 15 s. */
const SILENCE_MS = 40_000;

export interface Tail extends Omitted {
  /** Newest first. */
  readonly records: readonly TopicRecord[];
  readonly received: number;
  readonly scanned: number;
  readonly perSecond: number;
  readonly connected: boolean;
  /** They have no leader, and the tail waits for them. */
  readonly unavailablePartitions: readonly number[];
  /** The broker's reason for a failure that is being retried. */
  readonly setback: RequestError | undefined;
  /** A failure that ended the tail. Other failures are retried from the last record received. */
  readonly error: Error | undefined;
}

/** Its records are oldest first. */
type Stream = { -readonly [Name in Exclude<keyof Tail, "perSecond">]: Tail[Name] } & {
  cursor?: string | undefined;
};

const NOTHING: Tail = {
  records: [],
  gaps: [],
  heldBack: [],
  unchecked: null,
  received: 0,
  scanned: 0,
  perSecond: 0,
  connected: false,
  unavailablePartitions: [],
  setback: undefined,
  error: undefined,
};

/** While `paused`, records are still counted, but the list stays as it is. */
export function useTail(topic: string, selection: Selection, paused: boolean): Tail {
  const stream = useRef<Stream>({ ...NOTHING }).current;
  const [tail, setTail] = useState(NOTHING);

  // A hidden tab gives up its connection, because a browser opens only six to a host.
  useEffect(() => {
    const controller = new AbortController();
    if (visible.value) void follow(topic, selection, stream, controller.signal);
    return () => controller.abort();
  }, [visible.value]);

  useEffect(() => {
    const counts: number[] = [];
    const timer = setInterval(() => {
      const { received } = stream;
      if (received > 0 && counts.push(received) > RATE_WINDOW_MS / RENDER_EVERY_MS + 1)
        counts.shift();
      const perSecond =
        ((received - (counts[0] ?? 0)) * 1000) / (Math.max(counts.length - 1, 1) * RENDER_EVERY_MS);
      setTail((old) => {
        const frozen = paused && old.records.length > 0;
        const same = frozen || old.records[0] === stream.records.at(-1);
        const records = same ? old.records : stream.records.toReversed();
        return { ...stream, records, perSecond };
      });
    }, RENDER_EVERY_MS);
    return () => clearInterval(timer);
  }, [paused]);

  return tail;
}

async function follow(
  topic: string,
  selection: Selection,
  stream: Stream,
  signal: AbortSignal,
): Promise<void> {
  while (!signal.aborted && stream.error === undefined) {
    try {
      await readUntilClosed(topic, selection, stream, signal);
    } catch (error) {
      if (error instanceof RequestError && !error.retriable) stream.error = error;
      else if (error instanceof RequestError && error.status !== 0) stream.setback = error;
    }
    if (signal.aborted) return;
    stream.connected = false;
    await new Promise((resolve) => setTimeout(resolve, RETRY_MS));
  }
}

async function readUntilClosed(
  topic: string,
  selection: Selection,
  stream: Stream,
  signal: AbortSignal,
): Promise<void> {
  const connection = new AbortController();
  let timer: ReturnType<typeof setTimeout> | undefined;
  const expectBytes = (): void => {
    clearTimeout(timer);
    timer = setTimeout(() => connection.abort(), SILENCE_MS);
  };
  // In a search, looking back for the last matches could scan the whole topic.
  const start = isSearch(selection) ? {} : { last: INITIAL_COUNT };
  const resume = stream.cursor === undefined ? {} : { "last-event-id": stream.cursor };
  try {
    expectBytes();
    const response = await request(
      path`/topics/${topic}/records` +
        queryString({ ...scopeOf(selection), ...start, allowGaps: "true" }),
      {
        headers: { accept: "text/event-stream", ...resume },
        signal: AbortSignal.any([signal, connection.signal]),
      },
    );
    for await (const { event, id, data } of readEvents(response, expectBytes)) {
      if (event === "failure") {
        const { error } = JSON.parse(data) as ErrorResponse;
        throw new RequestError(error.message, response.status, error.retriable, error.field);
      }
      if (event !== "records" || signal.aborted) continue;
      const {
        gaps,
        heldBack = [],
        records,
        scanned,
        unavailablePartitions = [],
        unchecked = null,
      } = JSON.parse(data) as TailEvent;
      stream.heldBack = heldBack;
      stream.unavailablePartitions = unavailablePartitions;
      stream.unchecked = addUnchecked(stream.unchecked, unchecked);
      stream.scanned += scanned;
      // A connection starts with an empty event, also if it then fails at the same record again.
      if (scanned > 0 || stream.setback?.field !== "decode") stream.setback = undefined;
      stream.gaps = stream.gaps.concat(gaps).slice(-KEPT_COUNT);
      stream.records = newest(stream.records.concat(records));
      stream.received += records.length;
      stream.cursor = id ?? stream.cursor;
      stream.connected = true;
    }
  } finally {
    clearTimeout(timer);
    connection.abort();
  }
}

function newest(records: readonly TopicRecord[]): TopicRecord[] {
  let start = records.length;
  for (let bytes = 0; start > 0 && records.length - start < KEPT_COUNT && bytes < KEPT_BYTES;) {
    const { sizeBytes = 0, decodedKey = "", decodedValue = "" } = records[--start] ?? {};
    bytes += sizeBytes + String(decodedKey).length + String(decodedValue).length;
  }
  return records.slice(start);
}
