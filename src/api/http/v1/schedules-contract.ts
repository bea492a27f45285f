/** The requests and responses of the routes for scheduled records. The console imports their types. */
import { z } from "zod";
import { SCHEDULE_LIMITS, STOP_REASONS } from "../../../core/model/schedules.ts";
import { whole } from "./contract.ts";

const int = z.int();
const stop = { reason: z.enum(STOP_REASONS), message: z.string() };

export const SchedulesQuery = z.strictObject({
  topic: z.string().min(1).optional().describe("Default: every topic that the caller may describe"),
  limit: whole(1, SCHEDULE_LIMITS.listedCount).default(100),
  cursor: z.string().optional().describe("The cursor of the previous page"),
});

export const Schedule = z.object({
  topic: z.string(),
  scheduleId: z.string().describe("Starts with @ if the broker generated it"),
  partition: int,
  deliverAt: int.describe("When it is due next, in milliseconds since the Unix epoch"),
  cron: z.string().nullable(),
  timeZone: z.string().nullable(),
  sizeBytes: int,
  owner: z.string().nullable().describe("The principal whose rights and quota apply"),
  stopped: z
    .object(stop)
    .nullable()
    .describe("What prevents its delivery, or would if it were due now"),
  revision: z.string().nullable().describe("For cancelling. Null below metadata.version 14"),
});
export type Schedule = z.infer<typeof Schedule>;

export const SchedulePage = z.object({
  schedules: z.array(Schedule).describe("The earliest first"),
  total: int.describe("Pending records on all pages"),
  stopped: z
    .array(z.object({ topic: z.string(), count: int, ...stop }))
    .describe("The deliveries that are blocked, on all pages"),
  cursor: z.string().nullable().describe("Null on the last page"),
});
export type SchedulePage = z.infer<typeof SchedulePage>;

export const CancelQuery = z.strictObject({
  scheduleId: z.string().min(1),
  revision: z
    .string()
    .min(1)
    .optional()
    .describe("From the list. A record that has been replaced since is PREVIEW_OUTDATED"),
});

export const CancelResult = z.object({
  cancelled: z.boolean().describe("False if no record with this id was pending"),
});
export type CancelResult = z.infer<typeof CancelResult>;
