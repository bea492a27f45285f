/** Where `ottla consume` starts and stops: `--from`, `--until` and `--partition`. */
import { InvalidArgumentError } from "commander";
import { durationMs } from "../../core/base/quantities.ts";
import { partitionNumber, type StartPosition, startPosition } from "../arguments.ts";
import { count, printable } from "../output.ts";

export type FromPosition = StartPosition | { readonly type: "last"; readonly count: number };
export type UntilPosition = Exclude<StartPosition, { readonly type: "beginning" }>;

const TIMES = "@milliseconds since 1970, or an ISO-8601 time such as 2026-01-31T12:00:00Z";
export const UNIT_NAMES: string = "ms, s, m, h, d, w";
const UNITS = `Relative times take ${UNIT_NAMES}.`;
const STARTS_SHOWN = 6;

export function fromPosition(text: string, nowMs: number): FromPosition {
  if (/^-\d{1,15}$/.test(text)) return { type: "last", count: Number(text.slice(1)) };
  const position = positionOf(text, nowMs);
  // A start in the future would silently mean "end".
  if (position !== undefined && !text.startsWith("+")) return position;
  throw new InvalidArgumentError(
    `It must be beginning, end, an offset, -N for the last N records, a relative time such as -1h, ${TIMES}. ${UNITS}`,
  );
}

export function untilPosition(text: string, nowMs: number): UntilPosition {
  const position = positionOf(text, nowMs);
  if (position !== undefined && position.type !== "beginning") return position;
  throw new InvalidArgumentError(
    `It must be end, an offset, now, a relative time such as -5m or +30s, ${TIMES}. ${UNITS}`,
  );
}

function positionOf(text: string, nowMs: number): StartPosition | undefined {
  if (text === "earliest") return { type: "beginning" };
  if (text === "latest") return { type: "end" };
  if (text === "now") return { type: "timestamp", timestampMs: nowMs };
  const ms = /^[+-]/.test(text) ? durationMs(text.slice(1)) : undefined;
  if (ms !== undefined) {
    const timestampMs = text.startsWith("+") ? nowMs + ms : Math.max(0, nowMs - ms);
    return { type: "timestamp", timestampMs };
  }
  try {
    const position = startPosition(text);
    if (position.type !== "timestamp") return position;
    return { ...position, timestampMs: Math.max(0, position.timestampMs) };
  } catch (thrown) {
    if (thrown instanceof InvalidArgumentError) return undefined;
    throw thrown;
  }
}

/** Both ends are included. */
export interface PartitionRange {
  readonly first: number;
  readonly last: number;
}

/** Parses `0,2,5-7`. The option may be repeated. */
export function partitionRanges(
  text: string,
  earlier: readonly PartitionRange[] = [],
): readonly PartitionRange[] {
  const ranges = text.split(",").map((item) => {
    const [, first, last = first] = /^\s*(\d+)(?:-(\d+))?\s*$/.exec(item) ?? [];
    if (first === undefined || last === undefined || Number(first) > Number(last)) {
      throw new InvalidArgumentError("It must be integers or ranges from 0 up, such as 0,2,5-7.");
    }
    return { first: partitionNumber(first), last: partitionNumber(last) };
  });
  return [...earlier, ...ranges];
}

interface Start {
  readonly topic: string;
  readonly partition: number;
  readonly offset: number | undefined;
}

interface Reading {
  readonly from: FromPosition;
  readonly group?: string;
  /** Whether the command waits for new records without end. */
  readonly follows: boolean;
}

/** Tells a person where reading starts, because an idle consumer otherwise prints nothing. */
export function describeStart(starts: readonly Start[], { follows, from, group }: Reading): string {
  const shown = starts
    .slice(0, STARTS_SHOWN)
    .map(({ offset, partition, topic }) => `${topic}-${partition} at ${offset ?? "?"}`);
  if (starts.length > STARTS_SHOWN) shown.push(`${starts.length - STARTS_SHOWN} more`);
  const where = group === undefined ? originOf(from) : `in group ${printable(group)}`;
  const offsets = shown.length === 0 ? "" : ` (${shown.join(", ")})`;
  const sentences = [`Reading ${count(starts.length, "partition")} ${where}${offsets}.`];
  if (group === undefined && from.type === "end") {
    sentences.push("For existing records, use --from beginning or --from -10.");
  }
  if (follows) sentences.push("Press Ctrl-C to stop.");
  return sentences.join(" ");
}

function originOf(from: FromPosition): string {
  switch (from.type) {
    case "offset":
      return `from offset ${from.offset}`;
    case "timestamp":
      return `from ${new Date(from.timestampMs).toISOString()}`;
    case "last":
      return `from ${count(from.count, "offset")} before the end`;
    default:
      return `from the ${from.type}`;
  }
}
