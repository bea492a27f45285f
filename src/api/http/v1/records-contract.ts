/** The requests and responses of `/api/v1` for reading records. */
import { z } from "zod";
import { flag, int, timeMs, whole } from "./contract.ts";
import { RecordSchema } from "./subjects-contract.ts";

export const Encoding = z.enum(["text", "json", "base64"]);
export type Encoding = z.infer<typeof Encoding>;

export const headerEncoding = z.enum(["text", "base64"]);
export const payload = z.unknown().describe("A string, any JSON value, or null for none");

export const RecordsQuery = z.strictObject({
  from: z
    .enum(["beginning", "end"])
    .optional()
    .describe("Default: beginning, but end for a live tail and with order=newest"),
  last: whole(1, 10_000).optional().describe("Start at the last N records of the topic"),
  offset: whole(0, Number.MAX_SAFE_INTEGER).optional().describe("Start at this offset"),
  time: z.string().optional().describe("Start at this time: ISO-8601, or ms since the Unix epoch"),
  cursor: z.string().optional().describe("Continue after an earlier response"),
  allowGaps: flag
    .default(false)
    .describe("If unread records were deleted, continue and list them in gaps instead of failing"),
  partition: z
    .string()
    .regex(/^\d{1,10}(,\d{1,10})*$/, "expected partition numbers such as 0 or 0,3")
    .optional(),
  order: z.enum(["oldest", "newest"]).optional().describe("newest reads backwards from the start"),
  limit: whole(1, 10_000).optional().describe("Default 100, or the value of last"),
  key: z.string().optional().describe("Only records with this key, as stored or as decoded"),
  keyEncoding: headerEncoding.default("text").describe("base64 gives the stored bytes of key"),
  since: z.string().optional().describe("Only records with this timestamp or a later one"),
  until: z.string().optional().describe("Only records with a timestamp before this one"),
  filter: z
    .string()
    .max(2_000)
    .optional()
    .describe("A CEL expression over key, value, text, headers, partition, offset and timestamp"),
  encoding: z
    .enum(["auto", "text", "base64"])
    .default("auto")
    .describe("auto embeds JSON objects and arrays; auto and text use base64 if not UTF-8"),
  isolation: z.enum(["read_committed", "read_uncommitted"]).default("read_committed"),
  decode: flag.default(true).describe("Decode keys and values that name a schema"),
});

const decoded = z.unknown().optional().describe("JSON; with encoding=text or base64, its text");

/** Can be sent again as it is. */
export const TopicRecord = z.object({
  partition: int,
  offset: int,
  timestamp: timeMs,
  key: payload,
  keyEncoding: Encoding,
  value: payload,
  valueEncoding: Encoding,
  headers: z.array(
    z.object({ key: z.string(), value: z.string().nullable(), encoding: headerEncoding }),
  ),
  sizeBytes: int.describe("Of the key and the value"),
  keySchema: RecordSchema.optional(),
  decodedKey: decoded,
  valueSchema: RecordSchema.optional(),
  decodedValue: decoded,
});
export type TopicRecord = z.infer<typeof TopicRecord>;

export const Gap = z.object({
  partition: int,
  fromOffset: int.describe("The first offset that is gone"),
  toOffset: int.describe("The offset after the last one that is gone"),
});
export type Gap = z.infer<typeof Gap>;
const gaps = z.array(Gap).describe("Deleted before they were read. Empty without allowGaps");

const heldBack = z
  .array(
    z.object({
      topic: z.string(),
      partition: int,
      fromOffset: int.describe("The first offset of the open transaction"),
      toOffset: int.describe("The high watermark"),
      producerId: int.nullable(),
      transactionalId: z.string().nullable().describe("Null if unknown, or hidden from the caller"),
    }),
  )
  .describe("Not read, because they lie in or behind an open transaction");

const unchecked = z
  .object({ count: int, partition: int, offset: int, reason: z.string() })
  .nullable()
  .describe("Left out, because the filter failed or they could not be decoded. Names the first");

/** `GET /api/v1/topics/{topic}/records` */
export const RecordPage = z.object({
  records: z.array(TopicRecord),
  cursor: z.string().describe("Continues in the same order and partitions; repeat the search"),
  done: z.boolean().describe("No partition has a further record in this direction at present"),
  scanned: int.describe("Records examined; a search stops at its scan budget"),
  remaining: int.describe("Offsets left to examine, in the partitions that have a leader"),
  unchecked,
  heldBack,
  unavailablePartitions: z.array(int).describe("Not read yet, because they have no leader"),
  gaps,
});
export type RecordPage = z.infer<typeof RecordPage>;

/**
 * The data of a live tail's `records` event, whose id is the cursor. The first event comes at once
 * and may be empty. A `failure` event holds an `ErrorResponse` and ends the stream.
 */
export const TailEvent = z.object({
  records: z.array(TopicRecord),
  scanned: int,
  unchecked,
  heldBack,
  unavailablePartitions: z
    .array(int)
    .optional()
    .describe("Present while the tail waits for partitions that have no leader"),
  gaps,
});
export type TailEvent = z.infer<typeof TailEvent>;
