/** Derives the status of a connector from the last reports of its copies. */
import {
  COPY_STATES,
  type ConnectorProgress,
  type ConnectorType,
} from "../../../core/model/connectors.ts";

export const REPORT_INTERVAL_MS = 3_000;
/** A copy that has not reported for this long counts as not running. It outlasts a failover. */
export const SILENT_MS = 20_000;

export interface Report extends Readonly<ConnectorProgress> {
  readonly type: ConnectorType;
  readonly instanceId: string;
  readonly host: string;
}

export interface Entry {
  /** When the broker stored it. */
  readonly atMs: number;
  /** Undefined if the record is not a report that this release can read. */
  readonly report: Report | undefined;
}

type Figure =
  "recordsCount" | "refusedCount" | "errorsCount" | "lagMs" | "lagRecords" | "slotBytes";

export interface ConnectorStatus
  extends Pick<Report, "error" | "warnings" | "snapshot">,
    Readonly<Record<Figure, number | null>> {
  readonly name: string;
  readonly type: ConnectorType | null;
  readonly state: Exclude<Report["state"], "stopped"> | "not-running" | "unknown";
  /** Of the newest report. */
  readonly ageMs: number | null;
  /** Those that are running. */
  readonly copies: readonly Pick<Report, "instanceId" | "host" | "state" | "error">[] | null;
}

export function unknownStatus(name: string, why: string): ConnectorStatus {
  return {
    name,
    type: null,
    state: "unknown",
    ageMs: null,
    error: null,
    warnings: [why],
    recordsCount: null,
    refusedCount: null,
    errorsCount: null,
    lagMs: null,
    lagRecords: null,
    slotBytes: null,
    snapshot: null,
    copies: null,
  };
}

/** `entries` are in the order of the log. */
export function deriveStatus(
  name: string,
  entries: readonly Entry[],
  nowMs: number,
): ConnectorStatus {
  const running = new Map<string, Report>();
  for (const { atMs, report } of entries) {
    if (report === undefined) continue;
    if (report.state === "stopped" || nowMs - atMs > SILENT_MS) running.delete(report.instanceId);
    else running.set(report.instanceId, report);
  }
  const newest = entries.findLast(({ report }) => running.size === 0 || report !== undefined);
  if (newest === undefined) return unknownStatus(name, "it has not reported yet");
  if (newest.report === undefined)
    return unknownStatus(name, "its last report is from a later release, or from another program");
  const ageMs = Math.max(0, nowMs - newest.atMs);
  if (running.size > 0) return combined(name, [...running.values()], ageMs);
  const last = combined(name, [newest.report], ageMs);
  const silence = "its reports ended without a stop: it was killed, or cannot write to the brokers";
  return {
    ...last,
    state: "not-running",
    warnings: newest.report.state === "stopped" ? last.warnings : [silence, ...last.warnings],
    // The lag has grown since, and an interrupted snapshot starts again.
    lagMs: null,
    lagRecords: null,
    snapshot: null,
    copies: [],
  };
}

function combined(name: string, reports: readonly Report[], ageMs: number): ConnectorStatus {
  const rank = ({ state }: Report): number => COPY_STATES.indexOf(state);
  const copies = reports.toSorted((left, right) => rank(left) - rank(right));
  const first = copies[0]!;
  const known = (figure: Figure): number[] => copies.flatMap((copy) => copy[figure] ?? []);
  // Each copy has a part of these, and a standby has no work to lag behind.
  const sum = (figure: Figure): number | null =>
    known(figure).length > 0 &&
    copies.every((copy) => copy[figure] !== null || copy.state === "standby")
      ? known(figure).reduce((left, right) => left + right)
      : null;
  // Only the copy that works knows these.
  const highest = (figure: Figure): number | null =>
    known(figure).length > 0 ? Math.max(...known(figure)) : null;
  return {
    name,
    type: first.type,
    state: first.state === "stopped" ? "not-running" : first.state,
    ageMs,
    error: first.error,
    warnings: [...new Set(copies.flatMap(({ warnings }) => warnings))],
    recordsCount: sum("recordsCount"),
    refusedCount: sum("refusedCount"),
    errorsCount: sum("errorsCount"),
    lagMs: highest("lagMs"),
    lagRecords: sum("lagRecords"),
    slotBytes: highest("slotBytes"),
    snapshot: copies.find(({ snapshot }) => snapshot !== null)?.snapshot ?? null,
    copies: copies.map(({ error, host, instanceId, state }) => ({
      instanceId,
      host,
      state,
      error,
    })),
  };
}

/** For the log, the command and the console. */
export function describeSnapshot({
  estimatedRows,
  rows,
  table,
}: NonNullable<Report["snapshot"]>): string {
  const whole = (amount: number): string => Math.round(amount).toLocaleString("en");
  const estimate = estimatedRows === null ? "" : ` of about ${whole(estimatedRows)}`;
  return `the snapshot of ${table} is at row ${whole(rows)}${estimate}`;
}
