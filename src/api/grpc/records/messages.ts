/** Decodes the requests of the service Records within its limits, and sizes its responses. */
import $protobuf from "protobufjs/minimal.js";
import type { MessageDecoder } from "../../../adapters/grpc/messages.ts";
import type { RawRecord } from "../../../client/index.ts";
import { OttlaError } from "../../../core/model/errors.ts";
import { CODECS } from "../../../gen/ottla.codecs.js";
import type { PlainRecord, ProduceRequest } from "../../services/gateway/produce.ts";
import { bytesOf } from "../../services/gateway/record-bytes.ts";
import { type DecodeLimits, decodeWithin, malformed } from "../calls/decoder.ts";
import { invalid } from "../calls/status.ts";
import { GRPC_LIMITS } from "../limits.ts";
import { RECORDS_LIMITS } from "./limits.ts";

const LENGTH_DELIMITED = 2;
/** `SendRequest.records` and `NewRecord.headers`. */
const RECORDS_TAG = (2 << 3) | LENGTH_DELIMITED;
const HEADERS_TAG = (3 << 3) | LENGTH_DELIMITED;
/** Roughly the memory of a decoded record or header, besides its bytes. */
const ELEMENT_BYTES = 200;
/** A cursor may fill the request. */
const REQUEST_LIMITS: DecodeLimits = { ...GRPC_LIMITS, stringBytes: RECORDS_LIMITS.requestBytes };
/** A record has eight fields with those of its deduplication, and a header three. */
const SEND_FIELDS_COUNT =
  8 * RECORDS_LIMITS.sendRecordsCount + 3 * RECORDS_LIMITS.sendHeadersCount + 2;
const SEND_LIMITS: DecodeLimits = {
  ...GRPC_LIMITS,
  fieldsCount: SEND_FIELDS_COUNT,
  elementsCount: SEND_FIELDS_COUNT,
  stringBytes: RECORDS_LIMITS.sendBytes,
};

export function decoded<Message>(
  type: MessageDecoder<Message>,
  bytes: Buffer,
  mostBytes: number = RECORDS_LIMITS.requestBytes,
  limits: DecodeLimits = REQUEST_LIMITS,
): Message {
  checkLimit(bytes.length, mostBytes, "bytes");
  return decodeWithin(type, bytes, limits).request;
}

/** The memory that a send request will take. It is checked undecoded, where a record may have 2 bytes. */
export function sendWeight(bytes: Buffer): number {
  const { sendBytes, sendHeadersCount, sendRecordsCount } = RECORDS_LIMITS;
  checkLimit(bytes.length, sendBytes, "bytes");
  let records = 0;
  let headers = 0;
  wellFormed(() => {
    const reader = new $protobuf.Reader(bytes);
    while (reader.pos < reader.len) {
      const tag = reader.uint32();
      if (tag !== RECORDS_TAG) {
        reader.skipType(tag & 7);
        continue;
      }
      records++;
      for (const end = reader.uint32() + reader.pos; reader.pos < end;) {
        const inner = reader.uint32();
        if (inner === HEADERS_TAG) headers++;
        reader.skipType(inner & 7);
      }
    }
  });
  checkLimit(records, sendRecordsCount, "records");
  checkLimit(headers, sendHeadersCount, "headers");
  return bytes.length + (1 + records + headers) * ELEMENT_BYTES;
}

export function sendRequestOf(bytes: Buffer): Pick<ProduceRequest, "acks" | "records" | "topic"> {
  const request = decoded(CODECS.SendRequest, bytes, RECORDS_LIMITS.sendBytes, SEND_LIMITS);
  const acks = request.acks ?? -1;
  if (acks !== -1 && acks !== 0 && acks !== 1) throw invalid("acks", acks, "expected 0, 1 or -1");
  const records = request.records.map(
    ({ deduplication, headers, key, partition, timestamp, value }, index): PlainRecord => ({
      key: key ?? null,
      value: value ?? null,
      headers: headers.map((header) => ({ key: header.key, value: header.value ?? null })),
      partition,
      deduplication,
      timestamp:
        timestamp === undefined
          ? undefined
          : within(`records[${index}].timestamp`, timestamp, 0, Number.MAX_SAFE_INTEGER),
    }),
  );
  return { topic: request.topic, records, acks: acks === -1 ? "all" : acks };
}

export function within(field: string, value: number, least: number, most: number): number {
  if (value >= least && value <= most) return value;
  throw invalid(field, value, `expected ${least} to ${most}`);
}

/** Splits records into the lists of consecutive responses. There is always at least one. */
export function responseLists(records: readonly RawRecord[]): readonly (readonly RawRecord[])[] {
  let list: RawRecord[] = [];
  const lists = [list];
  let bytes = 0;
  for (const record of records) {
    const size = bytesOf(record) + record.topic.length;
    if (list.length > 0 && bytes + size > RECORDS_LIMITS.responseBytes) {
      list = [];
      lists.push(list);
      bytes = 0;
    }
    list.push(record);
    bytes += size;
  }
  return lists;
}

function checkLimit(count: number, most: number, unit: string): void {
  if (count <= most) return;
  const message = `the request has ${count} ${unit}, and the limit is ${most}; split it`;
  throw new OttlaError("LIMIT_EXCEEDED", message);
}

function wellFormed<Result>(read: () => Result): Result {
  try {
    return read();
  } catch {
    throw malformed();
  }
}
