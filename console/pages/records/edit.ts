/** Editing a stored key or value. */
import { partitionOfKey } from "../../../src/core/base/murmur2.ts";
import { ask, get, path } from "../../lib/api.ts";
import type { Edit, Edited, Topic, TopicRecord } from "../../lib/contract.ts";
import { base64Of, bytesOf, headerValue, type Payload, recordKey, recordValue } from "./payload.ts";

export type Part = "key" | "value";

/** Byte 0 and the schema's id. JSON cannot start with that byte. */
const ID_BYTES = 5;

export const partOf = (record: TopicRecord, part: Part): Payload =>
  (part === "key" ? recordKey : recordValue)(record);

/** Undefined if the bytes were not decoded. JSON Schema's text is as stored, since decoding respells it. */
export function editableJson(stored: Payload): string | undefined {
  if (stored.decoded === undefined || stored.schema?.type !== "JSON") return stored.decoded;
  const bytes = bytesOf(stored);
  return new TextDecoder().decode(bytes[0] === 0 ? bytes.subarray(ID_BYTES) : bytes);
}

export function encodeEdit(record: TopicRecord, part: Part, json: string): Promise<Edited> {
  const stored = partOf(record, part);
  const header = record.headers.findLast(({ key }) => key === `__${part}_schema_id`);
  const edit: Edit = {
    version: stored.schema?.version ?? 0,
    original: base64Of(stored),
    header: header?.value == null ? undefined : base64Of(headerValue(header)),
    json,
  };
  return ask(path`/subjects/${stored.schema?.subject ?? ""}/edit`, edit);
}

/** Why a copy with another key may miss that key's partition. Undefined if nothing suggests so. */
export async function placementDoubt(
  topic: string,
  original: TopicRecord,
): Promise<string | undefined> {
  if (original.key === null) return undefined;
  const { partitions } = await get<Topic>(path`/topics/${topic}`);
  if (partitionOfKey(bytesOf(recordKey(original)), partitions) === original.partition) {
    return undefined;
  }
  return "The original is not in the partition that murmur2 gives its key, so the copy may miss the other records of its new key. Search for that key, and fill in its partition.";
}
