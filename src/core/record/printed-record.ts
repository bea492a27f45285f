/**
 * Records as JSON, in the forms in which they are printed: by `ottla consume`, the HTTP API and
 * `kcat -J`. Every reader of a dump brings them to one form here.
 */
import { isoTime } from "../base/iso-time.ts";
import { memberOf, partsOf } from "../base/json-spans.ts";

type JsonObject = Readonly<Record<string, unknown>>;

/** The text of a list of records, alone or in a page of the HTTP API. `json` must be valid. */
export function recordList(json: string): string | undefined {
  if (/^\s*\[/.test(json)) return json;
  if (!/^\s*\{\s*"records"\s*:\s*\[/.test(json)) return undefined;
  const list = memberOf(partsOf(json), "records");
  return list?.startsWith("[") ? list : undefined;
}

/** Renames kcat's fields, and turns an ISO-8601 time into milliseconds. Other fields stay as given. */
export function withOwnFields(record: JsonObject): JsonObject {
  const isKcat = typeof record["payload"] === "string" || record["payload"] === null;
  const own = isKcat && !("value" in record) ? fromKcat(record) : record;
  const time = typeof own["timestamp"] === "string" ? isoTime(own["timestamp"]) : Number.NaN;
  return Number.isNaN(time) ? own : { ...own, timestamp: time };
}

function fromKcat(record: JsonObject): JsonObject {
  const { broker: _broker, headers, payload, ts, tstype: _tstype, ...rest } = record;
  return {
    ...rest,
    value: payload,
    ...(ts === undefined ? {} : { timestamp: ts }),
    ...(headers === undefined ? {} : { headers: paired(headers) }),
  };
}

/** kcat lists the names and values of headers in turn. */
function paired(headers: unknown): unknown {
  if (!Array.isArray(headers) || typeof headers[0] !== "string") return headers;
  return headers.flatMap((key: unknown, at) => (at % 2 ? [] : [{ key, value: headers[at + 1] }]));
}
