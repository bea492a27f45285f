/** The requests and responses of `/api/v1` for writing records. */
import { z } from "zod";
import { ErrorResponse, flag, int, int32, timeMs, whole } from "./contract.ts";
import { Encoding, headerEncoding, payload } from "./records-contract.ts";

const headerValue = z.union([z.string(), z.null(), z.strictObject({ base64: z.string() })]);
const ignored = "Ignored, so that a record that was read can be sent again";

/** `POST /api/v1/topics/{topic}/records` takes one of these, a list of them, or NDJSON. */
export const NewRecord = z.strictObject({
  key: payload.optional(),
  value: payload.refine(
    (value) => value !== undefined,
    "expected a value, or null for a tombstone",
  ),
  keyEncoding: Encoding.optional().describe("Default: text for a string, otherwise json"),
  valueEncoding: Encoding.optional().describe("Default: text for a string, otherwise json"),
  headers: z
    .union(
      [
        z.record(z.string(), headerValue),
        z.array(
          z.strictObject({
            key: z.string(),
            value: headerValue,
            encoding: headerEncoding.optional(),
          }),
        ),
      ],
      'expected an object of strings, or a list of {"key","value"} with strings',
    )
    .optional(),
  partition: int32.optional().describe("Default: chosen by the key's murmur2 hash"),
  timestamp: timeMs.min(-1).optional(),
  deduplication: z
    .strictObject({ id: z.string(), ttlMs: int })
    .optional()
    .describe("Store only the first record with this id within ttlMs"),
  topic: z.string().optional().describe(ignored),
  offset: int.optional().describe(ignored),
  sizeBytes: int.optional().describe(ignored),
  keySchema: z.unknown().optional().describe(ignored),
  valueSchema: z.unknown().optional().describe(ignored),
  decodedKey: z.unknown().optional().describe(ignored),
  decodedValue: z.unknown().optional().describe(ignored),
});
export type NewRecord = z.infer<typeof NewRecord>;

const subject = z.string().min(1).optional().describe("Encode JSON with this subject's schema");
const version = whole(1, 2_147_483_647).optional().describe("Default: the subject's latest");
const messageName = z
  .string()
  .optional()
  .describe("A Protobuf message's name, or its indexes such as 1.0. Default: the first");

export const ProduceQuery = z.strictObject({
  acks: z.enum(["all", "1", "0"]).default("all"),
  careful: flag
    .default(false)
    .describe("Refuse a missing topic, a past deliverAt, or a record without its topic's schema"),
  cursor: z
    .string()
    .optional()
    .describe("Of an import's check. A repeat of this request, with one record, writes nothing"),
  keySubject: subject,
  keyVersion: version,
  keyMessage: messageName,
  valueSubject: subject,
  valueVersion: version,
  valueMessage: messageName,
  delayMs: whole(0, Number.MAX_SAFE_INTEGER)
    .optional()
    .describe("Deliver the records after this time"),
  deliverAt: z
    .string()
    .optional()
    .describe("Deliver them at this ISO 8601 time, or these milliseconds since the Unix epoch"),
  cron: z
    .string()
    .optional()
    .describe("Deliver the record at each matching time. Needs scheduleId"),
  timeZone: z.string().optional().describe("Of cron. Default: UTC"),
  scheduleId: z
    .string()
    .optional()
    .describe("For one record: replaces the topic's pending record with this id"),
  deduplicationTtlMs: whole(1, Number.MAX_SAFE_INTEGER)
    .optional()
    .describe("How long the header Idempotency-Key counts. Default: 24 hours"),
});

/**
 * The status is 200 if every record was written and 207 if only some were. If none was, the
 * response is an `ErrorResponse`.
 */
export const ProduceResponse = z.object({
  topic: z.string(),
  failed: int,
  results: z
    .array(
      z.union([
        z.object({
          partition: int,
          offset: int.describe("-1 with acks=0"),
          timestamp: timeMs,
          topic: z.string().optional().describe("__scheduled, if the place is in that topic"),
          duplicate: z
            .boolean()
            .optional()
            .describe("Whether nothing was stored, because an earlier record had the id"),
        }),
        ErrorResponse,
      ]),
    )
    .describe("In the order of the request"),
});
export type ProduceResponse = z.infer<typeof ProduceResponse>;

export const ImportCheckQuery = z.strictObject({
  keepPartitions: flag
    .optional()
    .describe(
      "true writes each record to the partition that it names, and false to its key's. Default: refuse a record for which they differ",
    ),
  firstLine: whole(1, 2_147_483_647)
    .default(1)
    .describe("The number of the body's first line in its file, for errors"),
});
export type ImportCheckQuery = z.output<typeof ImportCheckQuery>;

export const ImportQuery = ImportCheckQuery.extend({
  cursor: z.string().describe("Of the previous response. Use it for one body only"),
});

export const ImportPart = z.object({
  records: int.describe("In the body"),
  cursor: z.string().describe("For the next request that writes"),
});
export type ImportPart = z.infer<typeof ImportPart>;

export const CheckedImportPart = ImportPart.extend({
  doubts: z.array(z.string()).describe("Why consumers may misread these records. Ask the user"),
});
export type CheckedImportPart = z.infer<typeof CheckedImportPart>;
