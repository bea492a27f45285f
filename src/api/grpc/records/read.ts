/** The method Read. */

import { isUtf8 } from "node:buffer";
import { encodeMessage } from "../../../adapters/grpc/messages.ts";
import { bufferOf } from "../../../adapters/system/buffer-of.ts";
import { CODECS, type In, type Out } from "../../../gen/ottla.codecs.js";
import { cannotDecode } from "../../services/gateway/filters/framed-part.ts";
import type { Gateway } from "../../services/gateway/gateway.ts";
import { type Cursor, decodeCursor, encodeCursor } from "../../services/gateway/read/cursor.ts";
import { type Page, readPage } from "../../services/gateway/read/read.ts";
import type { ReadRequest, ReadStart } from "../../services/gateway/read/read-start.ts";
import { type TailChunk, tailRecords } from "../../services/gateway/read/tail.ts";
import { readerOf } from "../../services/gateway/reader.ts";
import { invalid } from "../calls/status.ts";
import { type CallHandlers, oneRequest, type RecordsCall } from "./call.ts";
import { RECORDS_LIMITS } from "./limits.ts";
import { decoded, responseLists, within } from "./messages.ts";

type Chunk = TailChunk & Partial<Pick<Page, "remaining">>;

const PAGE_COUNT = 10_000;

export function serveRead(call: RecordsCall): CallHandlers {
  const { caller, gateway, signal, stream } = call;
  const reader = readerOf(gateway, caller, signal, (reason) => stream.fail(reason));
  return oneRequest(call, async (bytes) => {
    const given = decoded(CODECS.ReadRequest, bytes);
    const request: ReadRequest = {
      ...reader,
      caller,
      signal,
      topic: given.topic,
      partitions: given.partitions.length > 0 ? given.partitions : undefined,
      start: startOf(given),
      allowGaps: given.allowGaps,
      wantsHeldBack: true,
      key: given.key && keyOf(given.key),
      decoder: cannotDecode("Read decodes none; search over HTTP instead"),
      sinceMs: timeOf("since", given.since),
      untilMs: timeOf("until", given.until),
      filter: given.filter.trim() || undefined,
      isolation: given.readUncommitted ? "read_uncommitted" : "read_committed",
    };
    for await (const chunk of (given.follow ? tailRecords : pagesToEnd)(gateway, request)) {
      for (const response of responsesOf(given.topic, chunk)) {
        const encoded = encodeMessage(CODECS.ReadResponse, response);
        stream.write(encoded);
        await reader.client.waitFor(stream.drained());
        reader.client.advance(encoded.length);
      }
    }
  });
}

async function* pagesToEnd(gateway: Gateway, request: ReadRequest): AsyncGenerator<Chunk> {
  for (let { start } = request; ;) {
    const page = await readPage(gateway, { ...request, start, order: "oldest", limit: PAGE_COUNT });
    yield page;
    if (page.done) return;
    start = { type: "cursor", cursor: page.cursor };
  }
}

/** The cursor of each response stops before the records of the following ones. */
function responsesOf(topic: string, chunk: Chunk): readonly Out.ReadResponse[] {
  const { cursor, gaps, records, remaining, scanned, unchecked } = chunk;
  const positions = new Map(cursor.positions);
  const lastFirst = responseLists(records)
    .toReversed()
    .map((list) => {
      const text = encodeCursor({ ...cursor, positions });
      for (const { offset, partition } of list.toReversed()) positions.set(partition, offset);
      return { records: list, cursor: text };
    });
  const named = gaps.map((gap) => ({ topic, ...gap }));
  const heldBack = chunk.heldBack.map((each) => ({
    ...each,
    producerId: each.producerId ?? undefined,
    transactionalId: each.transactionalId ?? undefined,
  }));
  const once = { gaps: named, scanned, unchecked: unchecked ?? undefined };
  return lastFirst.reverse().map((each, index) => {
    return { ...(index === 0 ? once : { gaps: [], scanned: 0 }), remaining, heldBack, ...each };
  });
}

/** A search for text says so where a key has a schema. An encoded key starts with a byte of 0 or 1. */
function keyOf(bytes: Uint8Array): Uint8Array | string {
  return (bytes[0] ?? 0) > 1 && isUtf8(bytes) ? bufferOf(bytes).toString() : bytes;
}

function timeOf(field: string, ms: number | null | undefined): number | undefined {
  return typeof ms === "number" ? within(field, ms, 0, Number.MAX_SAFE_INTEGER) : undefined;
}

function startOf({ cursor, follow, fromEnd, last, offset, timestamp }: In.ReadRequest): ReadStart {
  const { MAX_SAFE_INTEGER } = Number;
  if (cursor) return { type: "cursor", cursor: forwardCursor(cursor) };
  if (typeof offset === "number") {
    return { type: "offset", offset: within("offset", offset, 0, MAX_SAFE_INTEGER) };
  }
  if (typeof timestamp === "number") {
    return { type: "time", timestampMs: within("timestamp", timestamp, 0, MAX_SAFE_INTEGER) };
  }
  if (typeof last === "number") {
    return { type: "last", count: within("last", last, 1, RECORDS_LIMITS.lastCount) };
  }
  if (fromEnd && !follow) throw invalid("follow", false, "a read with from_end needs it");
  return { type: fromEnd ? "end" : "beginning" };
}

function forwardCursor(text: string): Cursor {
  const cursor = decodeCursor(text);
  if (cursor.order === "oldest") return cursor;
  throw invalid("cursor", text, "expected the cursor of a read with the oldest records first");
}
