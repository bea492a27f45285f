/** Shows streams applications and their kept records as tables. */
import type {
  ApplicationDescription,
  ApplicationListing,
  KeptRecordPage,
  KeptSummary,
  TaskDescription,
} from "../../streams/index.ts";
import { totalLag } from "../../streams/runtime/admin/total-lag.ts";
import { keyAndValueCells } from "../group/dead-letters.ts";
import { type Cell, formatTable, note, printable, writeLine } from "../output.ts";

const UNKNOWN = "unknown";
/** An instance's id is random, so its start tells it from the others. */
const ID_CHARACTERS = 8;

export async function printList(applications: readonly ApplicationListing[]): Promise<void> {
  const rows = applications.map(({ applicationId, hasKeptRecords, instances }) => [
    applicationId,
    instances,
    hasKeptRecords === null ? UNKNOWN : hasKeptRecords ? "yes" : "no",
  ]);
  await writeLine(formatTable(["APPLICATION", "INSTANCES", "KEPT-RECORDS"], rows));
}

export async function printApplication(described: ApplicationDescription): Promise<void> {
  const { applicationId, instances, kept, problems, state, tasks } = described;
  const lag = totalLag(described) ?? UNKNOWN;
  const keptCount = kept === null ? UNKNOWN : `${kept.complete ? "" : "at least "}${kept.count}`;
  const parts = [
    formatTable(
      ["APPLICATION", "STATE", "INSTANCES", "LAG", "KEPT"],
      [[applicationId, state, instances?.length ?? UNKNOWN, lag, keptCount]],
    ),
  ];
  if (problems.length > 0)
    parts.push(problems.map((each) => `Warning: ${printable(each)}`).join("\n"));
  if (instances?.length) {
    const rows = instances.map((each) => [
      each.instanceId.slice(0, ID_CHARACTERS),
      each.clientId,
      each.host,
      each.url ?? "-",
      each.tasks?.length ?? UNKNOWN,
    ]);
    parts.push(formatTable(["INSTANCE", "CLIENT-ID", "HOST", "URL", "TASKS"], rows));
  }
  if (tasks?.length) {
    const head = ["TASK", "INSTANCE", "STATE", "INPUT", "LAG", "EVENT-TIME", "WAITS-FOR"];
    parts.push(formatTable(head, tasks.flatMap(taskRows)));
  }
  if (kept?.oldest) parts.push(keptLines(kept, kept.oldest));
  await writeLine(parts.join("\n\n"));
}

function taskRows({ id, inputs, instanceId, state, waitingFor }: TaskDescription): Cell[][] {
  return inputs.map(({ eventTimeMs, lag, topic }, at) => [
    ...(at === 0 ? [id, instanceId?.slice(0, ID_CHARACTERS) ?? "-", state] : ["", "", ""]),
    topic,
    lag ?? UNKNOWN,
    timeOf(eventTimeMs),
    waitingFor?.topic === topic
      ? `${waitingFor.upstreamTask === null ? "this input" : `upstream task ${waitingFor.upstreamTask}`}, since ${timeOf(waitingFor.sinceMs)}`
      : "",
  ]);
}

function keptLines(
  { byReason, complete }: KeptSummary,
  oldest: NonNullable<KeptSummary["oldest"]>,
): string {
  const expiry =
    oldest.expiresAtMs === null ? "" : `, and expires after ${timeOf(oldest.expiresAtMs)}`;
  return [
    formatTable(["REASON", complete ? "KEPT" : "KEPT (AT LEAST)"], Object.entries(byReason)),
    `The oldest was kept at ${timeOf(oldest.keptAtMs)}${expiry}.`,
  ].join("\n");
}

export async function printKept({ cursor, records }: KeptRecordPage): Promise<void> {
  const rows = records.map((each) => {
    const { message, offset, partlyProcessed, reason, source, timestamp } = each;
    return [
      offset,
      partlyProcessed ? `${reason} (partly processed)` : reason,
      source === null
        ? "a timer or window"
        : `${source.topic}-${source.partition}@${source.offset}`,
      timeOf(timestamp),
      ...keyAndValueCells(each),
      message,
    ];
  });
  await writeLine(
    formatTable(["RECORD", "REASON", "ORIGIN", "TIMESTAMP", "KEY", "VALUE", "DETAIL"], rows),
  );
  if (cursor !== null) note(`For newer records, add --cursor ${cursor}`);
}

/** A wrong time can lie beyond the range of dates. */
function timeOf(timeMs: number | null): string {
  if (timeMs === null) return "-";
  return new Date(timeMs).toJSON()?.replace(/\.\d+Z$/, "Z") ?? String(timeMs);
}
