/** `POST /topics/{topic}` and `POST /topics/{topic}/partitions/{partition}`. */
import { z } from "zod";
import type { Gateway } from "../../../gateway/gateway.ts";
import { type PlainRecord, produceRecords } from "../../../gateway/produce.ts";
import { OttlaError } from "../../../model/errors.ts";
import { errorBody, HttpError } from "../errors.ts";
import type { Exchange } from "../exchange.ts";
import { bodyText, parseJson, validated } from "../json-body.ts";
import { requireQuota } from "../quota.ts";
import { compact, memberOf, partsOf } from "../v1/json-spans.ts";
import { bytesOf } from "../v1/record-input.ts";
import { kafkaErrorCode, REST_CODES, RestError } from "./errors.ts";
import { BINARY_FORMAT, JSON_FORMAT } from "./formats.ts";

const NO_SCHEMA = z.null("the json and binary formats have no schemas").optional();
const Body = z.strictObject({
  records: z.custom<readonly unknown[]>(
    (list) => Array.isArray(list) && list.length > 0,
    "expected a list of at least one record",
  ),
  key_schema: NO_SCHEMA,
  key_schema_id: NO_SCHEMA,
  value_schema: NO_SCHEMA,
  value_schema_id: NO_SCHEMA,
});
const NewRecord = z.strictObject({
  key: z.unknown().optional(),
  value: z.unknown().optional(),
  partition: z.int().min(0).nullish(),
});

/** The event loop also sends heartbeats, so it is released after this many records. */
const SLICE_COUNT = 2_000;

/** `partition` overrides those of the records. As in Confluent's proxy, a failed record has status 200. */
export async function produce(
  exchange: Exchange,
  gateway: Gateway,
  topic: string,
  partition?: number,
): Promise<unknown> {
  requireQuota(exchange, "producer_byte_rate");
  const text = await bodyText(exchange, [JSON_FORMAT, BINARY_FORMAT]);
  const body = parseJson(text);
  const records = await recordsOf(exchange, text, body, partition).catch((thrown: unknown) => {
    const isInvalid = thrown instanceof OttlaError && thrown.code === "INVALID_REQUEST";
    throw isInvalid ? new RestError(REST_CODES.invalidBody, thrown.message) : thrown;
  });
  const { caller } = exchange;
  const sent = await produceRecords(gateway, { caller, topic, records, acks: "all" });
  const offsets = sent.map((each) => {
    if (!(each instanceof OttlaError)) {
      return { partition: each.partition, offset: each.offset, error_code: null, error: null };
    }
    const error = errorBody(each).error.message;
    return { partition: null, offset: null, error_code: kafkaErrorCode(each), error };
  });
  return { offsets, key_schema_id: null, value_schema_id: null };
}

async function recordsOf(
  { context: { limits, ports }, mediaType }: Exchange,
  text: string,
  body: unknown,
  partition: number | undefined,
): Promise<readonly PlainRecord[]> {
  const { records: list } = validated(Body, body);
  if (list.length > limits.recordsCount) {
    const message = `the body has ${list.length} records, and the limit is ${limits.recordsCount}; split the request`;
    throw new HttpError(413, "LIMIT_EXCEEDED", message);
  }
  const isJson = mediaType === JSON_FORMAT;
  const sources = isJson ? partsOf(memberOf(partsOf(text), "records") ?? "") : [];
  const records: PlainRecord[] = [];
  for (const [index, input] of list.entries()) {
    const given = validated(NewRecord, input, `records[${index}]`);
    const members = partsOf(sources[index] ?? "");
    const bytes = (name: "key" | "value"): PlainRecord["key"] => {
      if (given[name] === undefined || given[name] === null) return null;
      // White space in a key must not change its partition.
      if (isJson) return compact(memberOf(members, name) ?? "");
      return bytesOf(`records[${index}].${name}`, given[name], "base64");
    };
    const place = partition ?? given.partition ?? undefined;
    records.push({ key: bytes("key"), value: bytes("value"), partition: place });
    if (records.length % SLICE_COUNT === 0) await ports.timers.yield();
  }
  return records;
}
