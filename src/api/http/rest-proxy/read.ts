/** Redpanda's stateless read: `GET /topics/{topic}/partitions/{partition}/records`. */
import type { RawRecord, TopicPartition } from "../../../client/index.ts";
import { OttlaError } from "../../../core/model/errors.ts";
import type { Gateway } from "../../services/gateway/gateway.ts";
import { readPage } from "../../services/gateway/read/read.ts";
import type { ReadRequest } from "../../services/gateway/read/read-start.ts";
import { tailRecords } from "../../services/gateway/read/tail.ts";
import { HttpError, invalid, shown } from "../errors.ts";
import type { Exchange } from "../exchange.ts";
import { REST_CODES, RestError } from "./errors.ts";
import { BINARY_FORMAT, embedded, type Format, JSON_FORMAT } from "./formats.ts";

const PAGE_COUNT = 10_000;
/** A longer `timeout` is shortened to this. */
const LONGEST_WAIT_MS = 30_000;

export function read(
  exchange: Exchange,
  gateway: Gateway,
  topic: string,
  partition: number,
): Promise<void> {
  return gateway.memory.use(exchange.client, (share) =>
    sendRecords(exchange, gateway, { topic, partition, share }),
  );
}

async function sendRecords(
  exchange: Exchange,
  gateway: Gateway,
  { partition, share, topic }: TopicPartition & Pick<ReadRequest, "share">,
): Promise<void> {
  const { caller, owner, query, signal } = exchange;
  const format = formatOf(exchange);
  const offset = integer("offset", query.get("offset") ?? undefined);
  const waitMs = Math.min(integer("timeout", query.get("timeout") ?? "0"), LONGEST_WAIT_MS);
  const givenBytes = query.get("max_bytes");
  const maxBytes =
    givenBytes === null ? Number.POSITIVE_INFINITY : integer("max_bytes", givenBytes);
  const request: ReadRequest = {
    caller,
    owner,
    share,
    signal,
    topic,
    partitions: [partition],
    start: { type: "offset", offset },
    isolation: "read_committed",
  };
  const page = await readPage(gateway, {
    ...request,
    order: "oldest",
    limit: PAGE_COUNT,
    maxBytes,
  });
  if (page.unavailablePartitions.length > 0) {
    throw new OttlaError("LEADER_NOT_AVAILABLE", `${topic}-${partition} has no leader; try again`);
  }
  const end = page.cursor.positions.get(partition) ?? 0;
  if (end < offset) {
    const message = `offset is ${offset}, but ${topic}-${partition} ends at ${end}`;
    throw new RestError(REST_CODES.offsetOutOfRange, message);
  }
  let { records } = page;
  if (records.length === 0 && waitMs > 0) {
    exchange.reserveStream();
    const start = { type: "cursor", cursor: page.cursor } as const;
    records = await nextRecords(gateway, { ...request, start }, waitMs);
  }
  await exchange.sendPieces({ "content-type": format }, recordsJson(records, format, maxBytes));
}

/** Returns none if none arrives in time. */
async function nextRecords(
  gateway: Gateway,
  request: ReadRequest,
  waitMs: number,
): Promise<readonly RawRecord[]> {
  const late = new AbortController();
  const timer = gateway.ports.timers.after(waitMs, () => late.abort());
  const signal = AbortSignal.any([request.signal, late.signal]);
  try {
    for await (const { records } of tailRecords(gateway, { ...request, signal })) {
      if (records.length > 0) return records;
    }
  } catch (thrown) {
    if (!late.signal.aborted) throw thrown;
  } finally {
    timer.cancel();
  }
  return [];
}

/** The first record is sent whatever its size. The list ends before a record of another format. */
function* recordsJson(
  records: readonly RawRecord[],
  format: Format,
  maxBytes: number,
): Generator<string> {
  let bytes = 0;
  yield "[";
  for (const [index, { key, offset, partition, topic, value }] of records.entries()) {
    bytes += (key?.length ?? 0) + (value?.length ?? 0);
    if (index > 0 && bytes > maxBytes) break;
    const [keyJson, valueJson] = [yield* embedded(key, format), yield* embedded(value, format)];
    if (keyJson === undefined || valueJson === undefined) {
      if (index > 0) break;
      const part = keyJson === undefined ? "key" : "value";
      const message = `the ${part} at offset ${offset} is not JSON; read it with Accept: ${BINARY_FORMAT}`;
      throw new RestError(REST_CODES.wrongFormat, message);
    }
    yield `${index > 0 ? "," : ""}{"topic":${JSON.stringify(topic)},"key":`;
    yield* keyJson;
    yield ',"value":';
    yield* valueJson;
    yield `,"partition":${partition},"offset":${offset}}`;
  }
  yield "]\n";
}

function formatOf(exchange: Exchange): Format {
  const { accept } = exchange.request.headers;
  if (exchange.accepts(JSON_FORMAT)) return JSON_FORMAT;
  if (accept === undefined || exchange.accepts(BINARY_FORMAT) || exchange.accepts("*/*")) {
    return BINARY_FORMAT;
  }
  const message = `Accept is ${shown(accept)}; expected ${JSON_FORMAT} or ${BINARY_FORMAT}`;
  throw new HttpError(406, "INVALID_REQUEST", message);
}

export function integer(name: string, text: string | undefined): number {
  if (text !== undefined && /^\d{1,15}$/.test(text)) return Number(text);
  throw invalid(name, text, "expected an integer of at least 0");
}
