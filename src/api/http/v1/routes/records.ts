/** The routes that write, read and follow records. */

import { z } from "zod";
import type { RawRecord, ScheduleFields } from "../../../../client/index.ts";
import { isoTime } from "../../../../core/base/iso-time.ts";
import { OttlaError } from "../../../../core/model/errors.ts";
import { SCHEDULED_TOPIC } from "../../../../core/model/internal-topics.ts";
import { cannotDecode } from "../../../services/gateway/filters/framed-part.ts";
import { searchKey } from "../../../services/gateway/filters/search.ts";
import type { Gateway } from "../../../services/gateway/gateway.ts";
import { writeRecordOnce } from "../../../services/gateway/import.ts";
import { decodeImportCursor } from "../../../services/gateway/import-cursor.ts";
import { produceRecords } from "../../../services/gateway/produce.ts";
import { decodeCursor, encodeCursor } from "../../../services/gateway/read/cursor.ts";
import { readPage } from "../../../services/gateway/read/read.ts";
import type { ReadShare } from "../../../services/gateway/read/read-memory.ts";
import type { ReadRequest, ReadStart } from "../../../services/gateway/read/read-start.ts";
import { tailRecords } from "../../../services/gateway/read/tail.ts";
import { errorBody, errorOfAll, invalid } from "../../errors.ts";
import { type ServerEvent, sendEvents } from "../../event-stream.ts";
import { type Exchange, JSON_HEADERS } from "../../exchange.ts";
import { bodyText, JSON_TYPE } from "../../json-body.ts";
import { requireQuota } from "../../quota.ts";
import { NewRecord, ProduceQuery, ProduceResponse } from "../produce-contract.ts";
import { refuseLikelyMistakes } from "../records/careful-write.ts";
import { IDEMPOTENCY_KEY, withIdempotencyKey } from "../records/idempotency-key.ts";
import { RecordDecoder } from "../records/record-decoder.ts";
import { encodeEdit } from "../records/record-edit.ts";
import { encodeRecords } from "../records/record-encoder.ts";
import {
  collectRecords,
  type InputRecord,
  type JsonParts,
  NDJSON_TYPE,
  recordsOfJson,
  recordsOfLines,
} from "../records/record-input.ts";
import { recordsJson } from "../records/record-output.ts";
import { RecordPage, RecordsQuery, TailEvent } from "../records-contract.ts";
import { type Call, type Route, route, SENT } from "../route.ts";
import { Edit, Edited } from "../subjects-contract.ts";
import { openRegistry } from "./subjects.ts";

type Query = z.output<typeof RecordsQuery>;
type Print = (records: readonly RawRecord[], rest: string) => Promise<Iterable<string>>;

const ACKS = { all: "all", 1: 1, 0: 0 } as const;
const PARTS = ["key", "value"] as const;
const DEFAULT_LIMIT = 100;

export const RECORD_ROUTES: readonly Route[] = [
  route({
    method: "POST",
    path: "/topics/{topic}/records",
    api: "records",
    name: "produce",
    summary: "Write records. The status is 207 if only some were written",
    query: ProduceQuery,
    headers: {
      [IDEMPOTENCY_KEY]:
        "A repeated request with this key stores no record twice. Another request with the same key gets 422",
    },
    accepts: { [JSON_TYPE]: z.union([NewRecord, z.array(NewRecord)]), [NDJSON_TYPE]: NewRecord },
    response: ProduceResponse,
    handle: async ({ exchange, gateway, params: { topic }, query }) => {
      await requireQuota(exchange, "producer_byte_rate");
      const jsonParts = PARTS.filter((part) => query[`${part}Subject`] !== undefined);
      let records = await recordsIn(exchange, jsonParts);
      records = withIdempotencyKey(exchange, { topic, query, records });
      for (const part of PARTS) records = await encodeRecords(exchange, query, part, records);
      const schedule = scheduleOf(query, records.length);
      const request = { caller: exchange.caller, topic, records, schedule, acks: ACKS[query.acks] };
      if (query.careful) await refuseLikelyMistakes(exchange, gateway, request);
      const sent =
        query.cursor === undefined
          ? await produceRecords(gateway, request)
          : [await writeRecordOnce(gateway, request, decodeImportCursor(query.cursor))];
      const errors = sent.filter((each) => each instanceof OttlaError);
      if (errors.length > 0 && errors.length === sent.length) throw errorOfAll(errors);
      const results = sent.map((each) => {
        if (each instanceof OttlaError) return errorBody(each);
        const { duplicate, offset, partition, timestamp } = each;
        const place = { partition, offset, timestamp };
        return duplicate === undefined ? place : { topic: each.topic, ...place, duplicate };
      });
      const areDeduplicated =
        records.length > 0 && records.every((each) => each.deduplication !== undefined);
      const response: ProduceResponse = {
        topic: schedule || areDeduplicated ? SCHEDULED_TOPIC : topic,
        failed: errors.length,
        results,
      };
      await exchange.sendJson(errors.length === 0 ? 200 : 207, JSON.stringify(response));
      return SENT;
    },
  }),
  route({
    method: "POST",
    path: "/subjects/{subject}/edit",
    api: "registry",
    name: "encodeEdit",
    summary: "Encode the edited JSON of a stored key or value. Nothing is written",
    body: Edit,
    response: Edited,
    handle: ({ body, exchange, params: { subject } }) => encodeEdit(exchange, subject, body),
  }),
  route({
    method: "GET",
    path: "/topics/{topic}/records",
    api: "records",
    name: "read",
    summary: "Read a page of records, or follow the topic with Accept: text/event-stream",
    query: RecordsQuery,
    response: RecordPage,
    events: TailEvent,
    handle: async (call) => {
      await requireQuota(call.exchange, "consumer_byte_rate");
      await call.gateway.memory.use(call.exchange.client, (share) => sendRecords(call, share));
      return SENT;
    },
  }),
];

/** The SDK checks the values. */
function scheduleOf(
  query: z.output<typeof ProduceQuery>,
  recordsCount: number,
): ScheduleFields | undefined {
  const { cron, delayMs, deliverAt: at, scheduleId, timeZone } = query;
  if ((delayMs ?? at ?? cron ?? timeZone ?? scheduleId) === undefined) return undefined;
  if (scheduleId !== undefined && recordsCount > 1) {
    throw invalid(
      "scheduleId",
      scheduleId,
      `an id names one record, and the body has ${recordsCount}`,
    );
  }
  const deliverAt = at === undefined ? undefined : /^\d+$/.test(at) ? Number(at) : isoTime(at);
  if (Number.isNaN(deliverAt))
    throw invalid(
      "deliverAt",
      at,
      "expected an ISO 8601 time, or milliseconds since the Unix epoch",
    );
  return { delayMs, deliverAt, cron, timeZone, scheduleId };
}

async function sendRecords(
  { exchange, gateway, params: { topic }, query }: Call<"topic", Query>,
  share: ReadShare,
): Promise<void> {
  const { caller, owner, signal } = exchange;
  const { allowGaps, encoding, isolation, key, since, until } = query;
  const partitions = query.partition?.split(",").map(Number);
  const filter = query.filter?.trim() || undefined;
  const { names, ports } = exchange.context;
  const decoder =
    query.decode && names.includes("registry")
      ? new RecordDecoder({ topic, ports, owner, share, open: () => openRegistry(exchange) })
      : undefined;
  const print: Print = async (records, rest) =>
    objectJson(recordsJson(records, encoding, await decoder?.decode(records)), rest);
  const request = {
    caller,
    owner,
    share,
    signal,
    topic,
    partitions,
    filter,
    key: key === undefined ? undefined : searchKey(key, query.keyEncoding, "key"),
    sinceMs: since === undefined ? undefined : timeOf("since", since),
    untilMs: until === undefined ? undefined : timeOf("until", until),
    isolation,
    decoder: decoder ?? (query.decode ? cannotDecode("http.apis lacks registry") : undefined),
    wantsHeldBack: true,
    allowGaps,
  };
  if (exchange.accepts("text/event-stream")) {
    const start = tailStart(query, exchange.request.headers["last-event-id"]);
    return await sendEvents(exchange, tailEvents(gateway, { ...request, start }, print));
  }
  const { last, limit = last ?? DEFAULT_LIMIT, order = "oldest" } = query;
  const start = startOf(query) ?? { type: order === "oldest" ? "beginning" : "end" };
  const { cursor, records, ...page } = await readPage(gateway, { ...request, start, order, limit });
  const rest = `${JSON.stringify({ cursor: encodeCursor(cursor), ...page })}\n`;
  await exchange.sendPieces(JSON_HEADERS, await print(records, rest));
}

/** `rest` is the JSON of an object with the other members. */
function* objectJson(records: Iterable<string>, rest: string): Generator<string> {
  yield '{"records":';
  yield* records;
  yield `,${rest.slice(1)}`;
}

async function recordsIn(
  exchange: Exchange,
  jsonParts: JsonParts,
): Promise<readonly InputRecord[]> {
  const text = await bodyText(exchange, [JSON_TYPE, NDJSON_TYPE, "application/jsonl"]);
  const parse = exchange.mediaType === JSON_TYPE ? recordsOfJson : recordsOfLines;
  const { recordsCount } = exchange.context.limits;
  return await collectRecords(exchange, parse(text, recordsCount, jsonParts));
}

async function* tailEvents(
  gateway: Gateway,
  request: ReadRequest,
  print: Print,
): AsyncGenerator<ServerEvent> {
  for await (const chunk of tailRecords(gateway, request)) {
    const { cursor, gaps, heldBack, records, scanned, unavailablePartitions, unchecked } = chunk;
    const notes = { scanned, unchecked, heldBack, unavailablePartitions, gaps };
    const data = await print(records, JSON.stringify(notes));
    yield { event: "records", id: encodeCursor(cursor), data };
  }
}

/** A browser reconnects with the same URL, so the id of its last event replaces the URL's start. */
function tailStart(query: Query, lastEventId: string | string[] | undefined): ReadStart {
  if (query.order === "newest")
    throw invalid("order", query.order, "a live tail reads oldest first");
  if (query.limit !== undefined) throw invalid("limit", query.limit, "a live tail has no limit");
  if (lastEventId) return { type: "cursor", cursor: decodeCursor(String(lastEventId)) };
  return startOf(query) ?? { type: query.since === undefined ? "end" : "beginning" };
}

/** A cursor replaces the other starts, so that a client can append it to its first URL. */
function startOf(query: Query): ReadStart | undefined {
  const { cursor, from, last, offset, time } = query;
  if (cursor !== undefined) return { type: "cursor", cursor: decodeCursor(cursor) };
  const names = (["from", "last", "offset", "time"] as const).filter(
    (name) => query[name] !== undefined,
  );
  const [, second] = names;
  if (second !== undefined) {
    const message = `${names.join(" and ")} each name a start; give only one`;
    throw new OttlaError("INVALID_REQUEST", message, { field: second });
  }
  if (from !== undefined) return { type: from };
  if (last !== undefined) return { type: "last", count: last };
  if (offset !== undefined) return { type: "offset", offset };
  return time === undefined ? undefined : { type: "time", timestampMs: timeOf("time", time) };
}

function timeOf(field: string, text: string): number {
  if (/^\d{1,15}$/.test(text)) return Number(text);
  // The `+` of a zone arrives as a space unless the client escaped it.
  const iso = text.replace(/ (?=\d\d:?\d\d$)/, "+");
  const timestampMs = /^\d{4}-\d\d-\d\d(?:T.+)?$/.test(iso) ? isoTime(iso) : Number.NaN;
  if (timestampMs >= 0) return timestampMs;
  throw invalid(
    field,
    text,
    "expected ISO-8601 such as 2026-01-31T12:00:00Z, or ms since the Unix epoch, in 1970 or later",
  );
}
