/** The request and response of `GET /api/v1/connectors`. The console imports their types. */
import { z } from "zod";
import { CONNECTOR_TYPES, COPY_STATES } from "../../../core/model/connectors.ts";
import { page, paging, search } from "./contract.ts";

const figure = z.number().min(0).nullable();
const copyState = z.enum(COPY_STATES);

export const ConnectorsQuery = z.strictObject({ ...paging, search });

const Connector = z.object({
  name: z.string(),
  type: z.enum(CONNECTOR_TYPES).nullable(),
  state: z.enum([...copyState.exclude(["stopped"]).options, "not-running", "unknown"]),
  ageMs: figure.describe(
    "Of the newest report. A figure is null if it is unknown or does not apply",
  ),
  error: z
    .string()
    .nullable()
    .describe("Why it is retrying, or its last error if it is not running"),
  warnings: z.array(z.string()).describe("What needs attention, or why the state is unknown"),
  recordsCount: figure.describe("Committed since the copies started"),
  refusedCount: figure.describe(
    "Dead letters, or refused rows of an outbox, since the copies started",
  ),
  errorsCount: figure.describe("Failed attempts since the copies started"),
  lagMs: figure.describe("A source: the age of the oldest change that it has yet to commit"),
  lagRecords: figure.describe("A sink: the offsets that it has yet to store"),
  slotBytes: figure.describe("A source: the WAL that its slot held at the time of the report"),
  snapshot: z
    .object({ table: z.string(), rows: z.number(), estimatedRows: figure })
    .nullable()
    .describe("The table that a source is reading"),
  copies: z
    .array(
      z.object({
        instanceId: z.string(),
        host: z.string(),
        state: copyState,
        error: z.string().nullable(),
      }),
    )
    .nullable()
    .describe("Those that are running"),
});

export const ConnectorPage = z.object({ connectors: z.array(Connector), ...page });
export type ConnectorPage = z.infer<typeof ConnectorPage>;
