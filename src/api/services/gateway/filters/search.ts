/**
 * Decides which records a search selects, for the gateway and for `ottla consume`. A search reads every
 * partition and runs to the end of each: a producer may put any key into any partition, with any timestamp.
 */
import { isDeepStrictEqual } from "node:util";
import { LosslessNumber, parse, splitNumber } from "lossless-json";
import type { RawRecord } from "../../../../client/index.ts";
import { OttlaError } from "../../../../core/model/errors.ts";
import { addUnchecked, type Unchecked } from "../../../../core/record/search-notes.ts";
import { type FilterText, partsReadBy } from "./filter-reads.ts";

export interface Search {
  /** Bytes match the stored key. Text matches the stored key, or the decoded one. */
  readonly key?: Uint8Array | string | undefined;
  /** The lowest timestamp that matches. */
  readonly sinceMs?: number | undefined;
  /** The lowest timestamp that is too late. */
  readonly untilMs?: number | undefined;
  /** A CEL expression. */
  readonly filter?: string | undefined;
}

/** Whether a record matches, or why that cannot be told. */
export type Verdict = boolean | string;

export type Part = "key" | "value";

/** JSON text, or why there is none. Undefined for a part that names no schema. */
export type Decoded =
  | {
      readonly json?: string | undefined;
      readonly error?: string | undefined;
      /** With `json`: the schema, and in Protobuf the message. */
      readonly type?: string | undefined;
    }
  | undefined;

export interface SearchDecoder {
  /** Rejects if another attempt may succeed, as when the registry does not answer. */
  forSearch(records: readonly RawRecord[], part: Part): Promise<readonly Decoded[]>;
  /** Encodes JSON as the type of a decoded key, and decodes it again. */
  respellKey(record: RawRecord, json: string): Promise<Decoded>;
}

/** A record as a filter sees it. */
export interface FilterInput {
  readonly partition: number;
  readonly offset: number;
  readonly timestamp: number;
  readonly key: FilterText;
  readonly value: FilterText;
  readonly headers: readonly (readonly [string, FilterText])[];
}

export interface SearchTools {
  readonly decoder: SearchDecoder | undefined;
  /** Runs the filter on `inputAt(0)`, `inputAt(1)` and so on, one for each record. */
  readonly evaluate: (
    records: readonly RawRecord[],
    inputAt: (index: number) => FilterInput,
  ) => Promise<readonly Verdict[]>;
}

const NO_HEADERS: FilterInput["headers"] = [];

export function isSearch({ filter, key, sinceMs, untilMs }: Search): boolean {
  return (key ?? filter ?? sinceMs ?? untilMs) !== undefined;
}

/** Throws INVALID_REQUEST if no timestamp can match. `field` names the end time. */
export function checkTimes({ sinceMs, untilMs }: Search, field: string): void {
  if (sinceMs === undefined || untilMs === undefined || sinceMs < untilMs) return;
  const shown = (ms: number): string => new Date(ms).toJSON() ?? String(ms);
  const message = `${field} is ${shown(untilMs)}; expected a time after the start, ${shown(sinceMs)}`;
  throw new OttlaError("INVALID_REQUEST", message, { field });
}

/** Throws INVALID_REQUEST for text that is not base64. */
export function searchKey(text: string, encoding: "text" | "base64", field: string): Search["key"] {
  if (encoding === "text") return text;
  try {
    // A `+` in a URL arrives as a space unless the client escaped it.
    return Buffer.from(atob(text.replaceAll(" ", "+")), "latin1");
  } catch {
    const message = `${field} is ${JSON.stringify(text)}; expected base64, such as /wA=`;
    throw new OttlaError("INVALID_REQUEST", message, { field });
  }
}

/** Each test sees only the records that the cheaper ones have left. */
export async function searchRecords(
  { filter, key, sinceMs = -Infinity, untilMs = Infinity }: Search,
  records: readonly RawRecord[],
  tools: SearchTools,
): Promise<readonly Verdict[]> {
  const verdicts = records.map(
    ({ timestamp }): Verdict => timestamp >= sinceMs && timestamp < untilMs,
  );
  const narrow = async (test: (left: readonly RawRecord[]) => Promise<readonly Verdict[]>) => {
    const results = await test(records.filter((_, index) => verdicts[index] === true));
    for (let index = 0, at = 0; index < verdicts.length; index++) {
      if (verdicts[index] === true) verdicts[index] = results[at++] as Verdict;
    }
  };
  if (key !== undefined) await narrow((left) => byKey(key, left, tools));
  if (filter !== undefined) await narrow((left) => byFilter(filter, left, tools));
  return verdicts;
}

/** Adds a record to the tally, if its verdict is a reason. */
export function tally(
  earlier: Unchecked | null,
  { offset, partition }: RawRecord,
  verdict: Verdict,
): Unchecked | null {
  if (typeof verdict !== "string") return earlier;
  return addUnchecked(earlier, { count: 1, partition, offset, reason: verdict });
}

/** The records that match, and the tally of those that could not be checked. */
export function matching<Record extends RawRecord>(
  all: readonly Record[],
  verdicts: readonly Verdict[] | undefined,
): { readonly records: readonly Record[]; readonly unchecked: Unchecked | null } {
  if (verdicts === undefined) return { records: all, unchecked: null };
  let unchecked: Unchecked | null = null;
  const records = all.filter((record, index) => {
    unchecked = tally(unchecked, record, verdicts[index] as Verdict);
    return verdicts[index] === true;
  });
  return { records, unchecked };
}

async function byKey(
  wanted: Uint8Array | string,
  records: readonly RawRecord[],
  { decoder }: SearchTools,
): Promise<readonly Verdict[]> {
  const bytes = Buffer.from(wanted);
  const isStored = ({ key }: RawRecord): boolean =>
    key?.length === bytes.length && key.equals(bytes);
  if (typeof wanted !== "string") return records.map(isStored);
  const decoded = await decoder?.forSearch(records, "key");
  // A schema takes several spellings of a value, so the key is read back from each type that occurs.
  const sought = new Map<
    unknown,
    { readonly value: unknown; readonly error: string | undefined }
  >();
  for (const [index, each] of decoded?.entries() ?? []) {
    if (each?.json === undefined || sought.has(each.type)) continue;
    const spelt = await decoder?.respellKey(records[index] as RawRecord, wanted);
    sought.set(each.type, { value: comparable(spelt?.json ?? wanted), error: spelt?.error });
  }
  const structure = /^\s*[[{]/.test(wanted) ? comparable(wanted) : undefined;
  const isRespelt = ({ key }: RawRecord): boolean =>
    typeof structure === "object" && isDeepStrictEqual(comparable(String(key)), structure);
  return records.map((record, index) => {
    if (isStored(record)) return true;
    const { error, json, type } = decoded?.[index] ?? {};
    if (json === undefined)
      return error === undefined ? isRespelt(record) : undecodable("key", error);
    const { error: misfit, value } = sought.get(type) ?? {};
    if (keyText(json) === wanted || isDeepStrictEqual(comparable(json), value)) return true;
    // A string is sought without its quotes, which is no JSON.
    if (misfit === undefined || json.startsWith('"')) return false;
    return `the key that is sought does not fit its schema: ${misfit}`;
  });
}

async function byFilter(
  filter: string,
  records: readonly RawRecord[],
  { decoder, evaluate }: SearchTools,
): Promise<readonly Verdict[]> {
  const reads = partsReadBy(filter);
  const keys = reads.key ? await decoder?.forSearch(records, "key") : undefined;
  const values = reads.value ? await decoder?.forSearch(records, "value") : undefined;
  const verdicts = await evaluate(records, (index) => {
    const { headers, key, offset, partition, timestamp, value } = records[index] as RawRecord;
    const keyJson = keys?.[index]?.json;
    return {
      partition,
      offset,
      timestamp,
      key: keyJson === undefined ? key : keyText(keyJson),
      value: values?.[index]?.json ?? value,
      headers: reads.headers ? headers.map((header) => [header.key, header.value]) : NO_HEADERS,
    };
  });
  if (!keys?.length && !values?.length) return verdicts;
  // The filter saw the stored bytes of a part that could not be decoded, so its "no" proves nothing.
  return verdicts.map((verdict, index) => {
    if (verdict === true) return true;
    const [ofKey, ofValue] = [keys?.[index]?.error, values?.[index]?.error];
    if (ofValue !== undefined) return undecodable("value", ofValue);
    return ofKey === undefined ? verdict : undecodable("key", ofKey);
  });
}

const undecodable = (part: Part, why: string): string => `the ${part} cannot be decoded: ${why}`;

/** A key is compared as text, so a string loses its quotes. */
function keyText(json: string): string {
  return json.startsWith('"') ? (JSON.parse(json) as string) : json;
}

/** A value in which neither the order of fields nor the form of a number counts. */
function comparable(json: string): unknown {
  try {
    return parse(json, null, (text) => {
      const { digits, exponent, sign } = splitNumber(text);
      return new LosslessNumber(digits === "0" ? "0" : `${sign}0.${digits}e${exponent + 1}`);
    });
  } catch {
    return Symbol("equal to nothing");
  }
}
