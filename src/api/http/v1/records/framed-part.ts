/** Tells which keys and values name a schema. */
import type { RawRecord } from "../../../../client/index.ts";
import { type Framed, SCHEMA_ID_HEADERS, unframe } from "../../../../schema/framing.ts";
import type { Part } from "../../../services/gateway/filters/search.ts";

/** Ids start at 1, so a small big-endian number is never taken for a frame. */
export function framedPart(record: RawRecord, part: Part): Framed | undefined {
  const data = record[part];
  if (data === null) return undefined;
  const header = record.headers.findLast(({ key }) => key === SCHEMA_ID_HEADERS[part]);
  const framed = unframe(data, header?.value);
  return framed !== undefined && "id" in framed && framed.id < 1 ? undefined : framed;
}
