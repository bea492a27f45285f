/** Tells which keys and values name a schema. */
import type { RawRecord } from "../../../../client/index.ts";
import {
  type Framed,
  readMessageIndexes,
  SCHEMA_ID_HEADERS,
  unframe,
} from "../../../../schema/framing.ts";
import type { Part, SearchDecoder } from "./search.ts";

/** Ids start at 1, so a small big-endian number is never taken for a frame. */
export function framedPart(record: RawRecord, part: Part): Framed | undefined {
  const data = record[part];
  if (data === null) return undefined;
  const header = record.headers.findLast(({ key }) => key === SCHEMA_ID_HEADERS[part]);
  const framed = unframe(data, header?.value);
  return framed !== undefined && "id" in framed && framed.id < 1 ? undefined : framed;
}

/** For a search that cannot decode. It must not take an encoded record for one that does not match. */
export function cannotDecode(why: string): SearchDecoder {
  const error = `it names a schema, and ${why}`;
  return {
    forSearch: async (records, part) =>
      records.map((record) => framedPart(record, part) && { error }),
    respellKey: async () => undefined,
  };
}

/** Names the type of a payload that its schema has decoded. */
export function typeOf(framed: Framed, schemaType: string | null): string {
  const message = schemaType === "PROTOBUF" ? readMessageIndexes(framed.payload).indexes : [];
  return ["id" in framed ? framed.id : framed.guid, ...message].join();
}
