/** `POST /topics/{topic}` and `POST /topics/{topic}/partitions/{partition}`. */

import { z } from "zod";
import { elementIn } from "../../../core/base/json-scan.ts";
import { OttlaError } from "../../../core/model/errors.ts";
import { runInTurns } from "../../../server/concurrency/in-turns.ts";
import type { Gateway } from "../../services/gateway/gateway.ts";
import { type PlainRecord, produceRecords } from "../../services/gateway/produce.ts";
import { errorBody } from "../errors.ts";
import type { Exchange } from "../exchange.ts";
import { bodyText, checkJson, validated } from "../json-body.ts";
import { requireQuota } from "../quota.ts";
import { compact } from "../v1/json-compact.ts";
import { refuseIdempotencyKey } from "../v1/records/idempotency-key.ts";
import { parseEnvelope } from "../v1/records/record-envelope.ts";
import { bytesOf, collectRecords, type RecordSteps, tooMany } from "../v1/records/record-input.ts";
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

/** `partition` overrides those of the records. As in Confluent's proxy, a failed record has status 200. */
export async function produce(
  exchange: Exchange,
  gateway: Gateway,
  topic: string,
  partition?: number,
): Promise<unknown> {
  await requireQuota(exchange, "producer_byte_rate");
  const text = await bodyText(exchange, [JSON_FORMAT, BINARY_FORMAT]);
  // The response must have offsets in the topic, which a deduplicated record gets only later.
  refuseIdempotencyKey(exchange, "the REST Proxy API, unlike /api/v1/topics/{topic}/records");
  await runInTurns(exchange, checkJson(text));
  const steps = recordsOf(exchange, text, partition);
  const records = await collectRecords(exchange, steps).catch((thrown: unknown) => {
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

function* recordsOf(
  { context: { limits }, mediaType }: Exchange,
  text: string,
  partition: number | undefined,
): RecordSteps<PlainRecord> {
  const body = yield* parseEnvelope(text, "body", { bulk: "records" });
  validated(Body, body.json);
  const list = body.member("records");
  const shape = yield* checkJson(list, "records", limits.recordsCount);
  if (shape.ownCount > limits.recordsCount) throw tooMany(limits.recordsCount, "records");
  for (let index = 0; index < shape.ownCount; index++) {
    const place = `records[${index}]`;
    const source = elementIn(list, shape.bounds, index);
    const { json, member } = yield* parseEnvelope(source, place, {
      bounds: shape.innerBounds[index],
    });
    const given = validated(NewRecord, json, place);
    function* bytes(name: "key" | "value"): Generator<undefined, PlainRecord["key"]> {
      if (given[name] === undefined || given[name] === null) return null;
      // White space in a key must not change its partition.
      if (mediaType === JSON_FORMAT) return yield* compact(Buffer.from(member(name)));
      return bytesOf(`${place}.${name}`, given[name], "base64");
    }
    const [key, value] = [yield* bytes("key"), yield* bytes("value")];
    yield { key, value, partition: partition ?? given.partition ?? undefined };
  }
}
