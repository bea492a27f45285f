/** Finds the frames of a record: the bytes that must name the schemas of its key and its value. */
import { hasBytesAt, utf8 } from "../base/bytes.ts";
import { Reader } from "../base/varint.ts";
import { type RecordPart, SCHEMA_ID_HEADERS } from "../model/schema-frames.ts";

export interface FrameRule {
  /** Why the topic refuses the frame between `start` and `end`, which is a header's value or the part itself. */
  refusal(bytes: Uint8Array, start: number, end: number, isHeader: boolean): string | undefined;
}

/** Has a rule for each part that must name a schema. */
export type SchemaRule = { readonly [Part in RecordPart]?: FrameRule | undefined };

type Field = string | Uint8Array | null;

export interface RecordFields extends Readonly<Record<RecordPart, Field>> {
  readonly headers?: readonly { readonly key: string; readonly value: Field }[] | undefined;
}

const KEY_HEADER = utf8(SCHEMA_ID_HEADERS.key);
const VALUE_HEADER = utf8(SCHEMA_ID_HEADERS.value);
/** More than any frame has. */
const FRAME_CHARACTERS = 256;

/** For a record that is not in a batch. A null part passes, and the last header of a name counts. */
export function fieldsRefusal(rule: SchemaRule, record: RecordFields): string | undefined {
  const refusalOf = (part: RecordPart): string | undefined => {
    const data = record[part];
    if (data === null || rule[part] === undefined) return undefined;
    const header = record.headers?.findLast(({ key }) => key === SCHEMA_ID_HEADERS[part])?.value;
    const frame = header ?? data;
    const bytes = typeof frame === "string" ? utf8(frame.slice(0, FRAME_CHARACTERS)) : frame;
    return rule[part].refusal(bytes, 0, bytes.length, header != null);
  };
  return refusalOf("key") ?? refusalOf("value");
}

/** The same for a well-formed record whose key's length is at `keyAt`. It decodes nothing. */
export function encodedRefusal(
  rule: SchemaRule,
  bytes: Uint8Array,
  keyAt: number,
): string | undefined {
  const reader = new Reader(bytes, keyAt);
  skipField(reader);
  const valueAt = reader.position;
  skipField(reader);
  const headersAt = reader.position;
  return (
    (rule.key && partRefusal(rule.key, reader, keyAt, headerAt(reader, headersAt, KEY_HEADER))) ??
    (rule.value &&
      partRefusal(rule.value, reader, valueAt, headerAt(reader, headersAt, VALUE_HEADER)))
  );
}

/** False if the field is null. */
export function skipField(reader: Reader): boolean {
  const size = reader.varint();
  if (size > 0) reader.skip(size);
  return size >= 0;
}

function partRefusal(
  rule: FrameRule,
  reader: Reader,
  dataAt: number,
  headerAt: number,
): string | undefined {
  reader.position = dataAt;
  let size = reader.varint();
  if (size < 0) return undefined;
  if (headerAt >= 0) {
    reader.position = headerAt;
    size = reader.varint();
  }
  return rule.refusal(reader.bytes, reader.position, reader.position + size, headerAt >= 0);
}

/** The position of the value of the last header with this name, or -1 if it is missing or null. */
function headerAt(reader: Reader, headersAt: number, name: Uint8Array): number {
  reader.position = headersAt;
  let found = -1;
  for (let left = reader.varint(); left > 0; left--) {
    const size = reader.varint();
    const isNamed = size === name.length && hasBytesAt(reader.bytes, reader.position, name);
    reader.skip(size);
    const valueAt = reader.position;
    const hasValue = skipField(reader);
    if (isNamed) found = hasValue ? valueAt : -1;
  }
  return found;
}
