/** Editing a stored key or value as JSON, through its schema. */
import { ask, path } from "../../lib/api.ts";
import type { Edit, Edited, TopicRecord } from "../../lib/contract.ts";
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
