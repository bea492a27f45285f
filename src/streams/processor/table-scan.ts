/** Reads the rows of all partitions of a table in the order of their keys' bytes. */
import { invalidArgument } from "../../client/arguments.ts";
import { integer, optional } from "../../client/shapes.ts";
import { base64Url } from "../../core/base/bytes.ts";
import { Heap } from "../../core/base/heap.ts";
import { compareText } from "../../core/base/text.ts";
import type { Binary } from "../core/rows.ts";
import { exactly } from "../topology/arguments.ts";
import type { KeyRange, PageOptions, TableRow, TableScan } from "../topology/types.ts";
import { binaryOf, bytesOf } from "./formats.ts";
import type { Formats } from "./naming.ts";
import { MAX_ANSWER_ROWS, type RangeAnswer, type RangeQuestion } from "./store-query.ts";

export interface ScanSource {
  readonly formats: Formats;
  partitions(): Promise<number>;
  read(partition: number, question: RangeQuestion): Promise<RangeAnswer>;
}

type Bounds = Pick<RangeQuestion, "gte" | "lt">;
type StoredRow = RangeAnswer["rows"][number];

/** The unread rows of a partition's last answer. */
interface Part extends RangeAnswer {
  readonly partition: number;
  at: number;
}

const PAGE_ROWS = 100;
/**
 * What an iterator reads ahead from all partitions together. Each read leaves native memory in LevelDB's
 * binding until the next full garbage collection, so few large reads hold less than many small ones.
 */
const ITERATOR_ROWS = 10_000;
/** Keys are not spread evenly, and a few more rows cost less than another request. */
const SPARE_ROWS = 8;
const CURSOR = /^k[\w-]*$/;

const anyKey = optional((key) => key);
const RANGE_FIELDS = { prefix: anyKey, from: anyKey, to: anyKey };
const rangeOptions = exactly<KeyRange<unknown>>("options", RANGE_FIELDS);
const pageOptions = exactly<PageOptions<unknown>>("options", {
  ...RANGE_FIELDS,
  limit: optional(integer(1, MAX_ANSWER_ROWS)),
  cursor: optional((cursor, field) => {
    if (typeof cursor === "string" && CURSOR.test(cursor)) return cursor;
    throw invalidArgument(field, cursor, "the cursor of an earlier page, or none for the first");
  }),
});

export function tableScan(source: ScanSource): TableScan<unknown, unknown> {
  const { formats } = source;
  const decoded = async ([key, data]: StoredRow): Promise<TableRow<unknown, unknown>> => ({
    key: await formats.key.decode(key),
    value: await formats.value.decode(data),
  });
  return {
    async *rows(options = {}) {
      const bounds = await boundsOf(formats, rangeOptions(options));
      for await (const row of merged(source, bounds, ITERATOR_ROWS)) yield decoded(row);
    },
    async page(options = {}) {
      const { cursor, limit = PAGE_ROWS, ...range } = pageOptions(options);
      const { gte, lt } = await boundsOf(formats, range);
      const next = cursor === undefined ? "" : binaryOf(Buffer.from(cursor.slice(1), "base64url"));
      const rows: TableRow<unknown, unknown>[] = [];
      for await (const row of merged(source, { gte: later(next, gte), lt }, limit)) {
        if (rows.length === limit) return { rows, cursor: `k${base64Url(bytesOf(row[0]))}` };
        rows.push(await decoded(row));
      }
      return { rows, cursor: null };
    },
  };
}

async function boundsOf({ key }: Formats, range: KeyRange<unknown>): Promise<Bounds> {
  const encoded = async (field: keyof typeof range): Promise<Binary | undefined> => {
    const value = range[field];
    if (value === undefined) return undefined;
    if (key.keepsOrder) return await key.encode(value);
    const allowed =
      "none, because only the keys of codecs.string and codecs.bytes are stored in order; read all rows and filter them";
    throw invalidArgument(field, value, allowed);
  };
  const [prefix = "", from = "", to] = await Promise.all(
    (["prefix", "from", "to"] as const).map(encoded),
  );
  const ends = [afterPrefix(prefix), to === undefined ? undefined : `${to}\0`];
  const [lt] = ends.filter((end) => end !== undefined).sort(compareText);
  return { gte: later(from, prefix), lt };
}

function later(one: Binary, other: Binary): Binary {
  return compareText(one, other) > 0 ? one : other;
}

/** The first key after all keys with this prefix, if there is one. */
function afterPrefix(prefix: Binary): Binary | undefined {
  for (let at = prefix.length - 1; at >= 0; at--) {
    const byte = prefix.charCodeAt(at);
    if (byte < 0xff) return prefix.slice(0, at) + String.fromCharCode(byte + 1);
  }
  return undefined;
}

async function* merged(
  source: ScanSource,
  { gte, lt }: Bounds,
  aheadRows: number,
): AsyncGenerator<StoredRow> {
  if (lt !== undefined && gte >= lt) return;
  const length = await source.partitions();
  const limit = Math.min(Math.ceil(aheadRows / length) + SPARE_ROWS, MAX_ANSWER_ROWS);
  const parts = new Heap<Part>((one, other) => one.rows[one.at]![0] < other.rows[other.at]![0]);
  const load = async (partition: number, from: Binary): Promise<void> => {
    const answer = await source.read(partition, { gte: from, lt, limit });
    if (answer.rows.length > 0) parts.push({ ...answer, partition, at: 0 });
  };
  await Promise.all(Array.from({ length }, (_, partition) => load(partition, gte)));
  for (let part = parts.pop(); part !== undefined; part = parts.pop()) {
    const row = part.rows[part.at++]!;
    yield row;
    if (part.at < part.rows.length) parts.push(part);
    else if (part.hasMore) await load(part.partition, `${row[0]}\0`);
  }
}
