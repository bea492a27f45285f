/** A record of a status topic. It is JSON, and a later release may add fields within its version. */
import { z } from "zod";
import { CONNECTOR_TYPES, COPY_STATES } from "../../core/model/connectors.ts";
import type { Report } from "./core/status.ts";

const VERSION = 1;
const TEXT_CHARACTERS = 2_000;
const WARNINGS_COUNT = 5;

const text = z.string().max(TEXT_CHARACTERS);
const figure = z.number().min(0).max(Number.MAX_SAFE_INTEGER);

const REPORT = z.object({
  version: z.literal(VERSION),
  type: z.enum(CONNECTOR_TYPES),
  instanceId: text,
  host: text,
  state: z.enum(COPY_STATES),
  error: text.nullable(),
  warnings: z.array(text).max(WARNINGS_COUNT),
  recordsCount: figure,
  refusedCount: figure,
  errorsCount: figure,
  lagMs: figure.nullable(),
  lagRecords: figure.nullable(),
  slotBytes: figure.nullable(),
  snapshot: z.object({ table: text, rows: figure, estimatedRows: figure.nullable() }).nullable(),
});

/** Cuts long texts, which the connector's log has whole. */
export function encodeReport(report: Report): string {
  const warnings = report.warnings.slice(0, WARNINGS_COUNT);
  return JSON.stringify({ version: VERSION, ...report, warnings }, (_, value: unknown) =>
    typeof value === "string" && value.length > TEXT_CHARACTERS
      ? `${value.slice(0, TEXT_CHARACTERS - 1)}…`
      : value,
  );
}

/** Undefined for anything else, because every user who may write the topic can put a record there. */
export function decodeReport(value: Uint8Array | null): Report | undefined {
  try {
    return REPORT.parse(JSON.parse(new TextDecoder().decode(value ?? undefined)));
  } catch {
    return undefined;
  }
}
