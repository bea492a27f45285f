/** Reads the kept records that were neither sent back, discarded nor read again. */
import type { RawRecord } from "../../../client/consumer/core/messages.ts";
import { headerText } from "../../../client/consumer/headers.ts";
import { OttlaError } from "../../../core/model/errors.ts";
import {
  KEPT_REASONS,
  KEY_PARTITION_HEADER,
  type KeptReason,
  keptTopicOf,
  type Origin,
  originsOf,
  PARTLY_PROCESSED_HEADER,
  TABLE_ROW_HEADER,
} from "../../core/kept-records.ts";
import { unlessDenied, unlessNoGroup } from "../clients.ts";
import { KeptMarks, type Markable, type StoredMarks } from "../core/kept-marks.ts";
import { LEDGER_SUFFIX } from "../core/ledger-entries.ts";
import type { KeptRecord, KeptRecordPage, KeptSummary } from "./operations-types.ts";
import {
  findTopic,
  type Operator,
  patient,
  rangeOf,
  readLedger,
  type TopicRange,
} from "./operator.ts";
import { readReplays } from "./replays.ts";

const HEADER = "ottla.dlq.";
/** What one page or one count reads at most. */
const SCAN = { count: 100_000, bytes: 32 * 1024 * 1024 };

export const EXPIRED =
  "Kept records have expired or were deleted before they were sent back or discarded.";

export interface KeptLog extends TopicRange {
  readonly stored: StoredMarks;
  readonly marks: KeptMarks<Entry>;
  readonly hasExpired: boolean;
}

export interface Entry extends Markable {
  readonly record: KeptRecord;
  readonly bytes: number;
  /** Where a redrive writes it. */
  readonly partition: number;
  readonly isTableRow: boolean;
  readonly origins: readonly Origin[];
}

export interface PageRequest<Shown> {
  readonly limit: number;
  readonly cursor?: string | undefined;
  readonly reason?: KeptReason | undefined;
  /** Called as each record is read, so that a page keeps only what it shows. */
  readonly show: (record: KeptRecord) => Shown;
}

export function marksGroupOf(applicationId: string): string {
  return `${applicationId}.redrive`;
}

/** Undefined until the application has kept a record. */
export async function openKept(
  operator: Operator,
  applicationId: string,
  { requireStable = false, ledger = () => readLedger(operator, applicationId) } = {},
): Promise<KeptLog | undefined> {
  const topic = await findTopic(operator, keptTopicOf(applicationId));
  if (topic === undefined) return undefined;
  // Records are marked before they are deleted, so in this order a deletion never looks like an expiry.
  const range = await rangeOf(operator, topic);
  const partitions = [{ topic: topic.name, partition: 0 }];
  const [found] = await operator.admin
    .listGroupOffsets(marksGroupOf(applicationId), {
      ...patient(operator),
      partitions,
      requireStable,
    })
    .catch(unlessNoGroup);
  const stored = { offset: Math.max(0, found?.offset ?? 0), metadata: found?.metadata ?? "" };
  const from = Math.max(range.from, stored.offset);
  const isReplayed =
    from < range.to ? await readReplays(operator, applicationId, await ledger()) : undefined;
  const marks = new KeptMarks<Entry>(
    { ...stored, offset: from },
    ({ origins, record }) => isReplayed?.(record.source?.topic ?? "", origins) ?? false,
  );
  return { ...range, from, stored, marks, hasExpired: range.from > stored.offset };
}

/** Includes the marked records. */
export async function* entriesOf(
  operator: Operator,
  range: TopicRange,
): AsyncGenerator<readonly Entry[]> {
  for await (const records of operator.read(range)) yield records.map(entryOf);
}

/** Without the rights to list them, those that a replay has read count too. It is null if the caller is known to lack the rights to tell. */
export async function hasKeptRecords(
  operator: Operator,
  applicationId: string,
): Promise<boolean | null> {
  const topic = keptTopicOf(applicationId);
  if (!operator.allows("describe", "topic", topic)) return null;
  if (!operator.allows("describe", "group", marksGroupOf(applicationId)))
    return (await findTopic(operator, topic)) === undefined ? false : null;
  const mayRead = [topic, applicationId + LEDGER_SUFFIX].every((name) =>
    operator.allows("read", "topic", name),
  );
  const listed = mayRead
    ? await isAnyListed(operator, applicationId).catch(unlessDenied)
    : undefined;
  if (listed !== undefined) return listed;
  const log = await openKept(operator, applicationId, { ledger: async () => new Map() });
  if (log === undefined) return false;
  const query = { topic, partition: 0, offset: { fromOffset: log.from } };
  const [first] = await operator.admin.listOffsets([query], patient(operator));
  return first !== undefined && first.offset < log.to;
}

async function isAnyListed(operator: Operator, applicationId: string): Promise<boolean> {
  const log = await openKept(operator, applicationId);
  return log !== undefined && (await scan(operator, log, () => false)) !== undefined;
}

export async function summaryOf(
  operator: Operator,
  applicationId: string,
  log: KeptLog | undefined,
  retentionMs: () => Promise<number | null>,
): Promise<KeptSummary> {
  const byReason: Partial<Record<KeptRecord["reason"], number>> = {};
  let count = 0;
  let first: { readonly offset: number; readonly keptAtMs: number } | undefined;
  const next =
    log &&
    (await scan(operator, log, ({ keptAtMs, offset, reason }) => {
      first ??= { offset, keptAtMs };
      byReason[reason] = (byReason[reason] ?? 0) + 1;
      count++;
      return true;
    }));
  const keepsMs = first === undefined ? null : await retentionMs();
  return {
    topic: keptTopicOf(applicationId),
    topicId: log?.topic.id ?? "",
    count,
    byReason,
    complete: next === undefined,
    oldest:
      first === undefined
        ? null
        : { ...first, expiresAtMs: keepsMs === null ? null : first.keptAtMs + keepsMs },
    hasExpired: log?.hasExpired ?? false,
    endOffset: log?.to ?? 0,
  };
}

export async function pageOf<Shown>(
  operator: Operator,
  log: KeptLog | undefined,
  { cursor, limit, reason, show }: PageRequest<Shown>,
): Promise<KeptRecordPage<Shown>> {
  if (cursor !== undefined && !/^\d{1,15}$/.test(cursor)) {
    const message = `cursor is ${JSON.stringify(cursor.slice(0, 100))}; expected the cursor of an earlier page`;
    throw new OttlaError("INVALID_ARGUMENT", message, { field: "cursor" });
  }
  if (log === undefined) return { records: [], cursor: null };
  const records: Shown[] = [];
  const from = Math.max(log.from, Number(cursor ?? 0));
  const next = await scan(operator, { ...log, from }, (record) => {
    if (record.reason !== (reason ?? record.reason)) return true;
    if (records.length === limit) return false;
    records.push(show(record));
    return true;
  });
  return { records, cursor: next === undefined ? null : String(next) };
}

/** Offers the unmarked records until `take` declines one. Returns where it stopped, unless at the end. */
async function scan(
  operator: Operator,
  log: KeptLog,
  take: (record: KeptRecord) => boolean,
): Promise<number | undefined> {
  const read = { count: 0, bytes: 0 };
  for await (const entries of entriesOf(operator, log)) {
    for (const entry of entries) {
      if (read.count >= SCAN.count || read.bytes >= SCAN.bytes) return entry.offset;
      if (!log.marks.has(entry) && !take(entry.record)) return entry.offset;
      read.count++;
      read.bytes += entry.bytes;
    }
  }
  return undefined;
}

function entryOf(raw: RawRecord): Entry {
  const { headers, key, offset, value } = raw;
  const text = (name: string): string => headerText(raw, HEADER + name) ?? "";
  const number = (name: string): number =>
    /^\d{1,16}$/.test(text(name)) ? Number(text(name)) : -1;
  const topic = text("topic");
  const name = text("error.name");
  const record: KeptRecord = {
    offset,
    keptAtMs: raw.timestamp,
    reason: KEPT_REASONS.find((each) => each === name) ?? "other",
    message: text("error.message"),
    source:
      topic === "" ? null : { topic, partition: number("partition"), offset: number("offset") },
    timestamp: number("timestamp") < 0 ? null : number("timestamp"),
    partlyProcessed: headers.some((header) => header.key === PARTLY_PROCESSED_HEADER),
    key,
    value,
    headers: headers.filter((header) => !header.key.startsWith(HEADER)),
  };
  const isTableRow = headerText(raw, TABLE_ROW_HEADER) !== undefined;
  const suffix = record.source === null ? "/result" : record.partlyProcessed ? "/partly" : "";
  const kind = record.reason + (isTableRow ? "/row" : suffix);
  const bytes = [key, value, ...headers.map((header) => header.value)].reduce(
    (sum, each) => sum + (each?.length ?? 0),
    0,
  );
  const partition = Number(headerText(raw, KEY_PARTITION_HEADER) ?? number("partition"));
  return {
    offset,
    kind,
    record,
    bytes,
    partition,
    isTableRow,
    origins: originsOf(raw),
  };
}
