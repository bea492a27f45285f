/** The requests and responses of the routes for streams applications. The console imports their types. */
import { z } from "zod";
import { OUTCOMES } from "../../../core/model/outcome.ts";
import { KEPT_REASONS } from "../../../streams/core/kept-records.ts";
import { whole } from "./contract.ts";
import { GroupPage, GroupsQuery } from "./groups-contract.ts";
import { TopicRecord } from "./records-contract.ts";

const count = z.int().min(0);
const taskStates = ["running", "restoring", "waiting", "behind", "stopped", "unknown"] as const;
const reason = z.enum(KEPT_REASONS);
const shownReason = z.enum([...KEPT_REASONS, "other"]);

export const ApplicationsQuery = GroupsQuery.pick({ offset: true, limit: true, search: true });

export const ApplicationPage = GroupPage.omit({ groups: true }).extend({
  applications: z.array(
    z.object({
      applicationId: z.string(),
      instances: count.describe("0 if it is stopped"),
      hasKeptRecords: z.boolean().nullable().describe("Null if unknown"),
    }),
  ),
});
export type ApplicationPage = z.infer<typeof ApplicationPage>;

const Instance = z.object({
  instanceId: z.string(),
  clientId: z.string(),
  host: z.string(),
  url: z.string().nullable().describe("Its advertisedUrl"),
  tasks: z.array(z.string()).nullable().describe("Null during a rebalance"),
});

const Task = z.object({
  id: z.string(),
  partition: count,
  instanceId: z.string().nullable(),
  state: z.enum(taskStates).describe("behind: it has lag, and has not committed for 30 s"),
  inputs: z.array(
    z.object({
      topic: z.string(),
      lag: count
        .nullable()
        .describe("Offsets from the first unprocessed record on; null if unknown"),
      eventTimeMs: z.int().nullable().describe("As of the last commit"),
    }),
  ),
  waitingFor: z
    .object({ topic: z.string(), upstreamTask: z.int().nullable(), sinceMs: z.int() })
    .nullable(),
});

const KeptSummary = z.object({
  topic: z.string(),
  count: count.describe("Records that were neither sent back nor discarded"),
  byReason: z.partialRecord(shownReason, count),
  complete: z.boolean().describe("False if only the oldest records were counted"),
  oldest: z
    .object({ offset: count, keptAtMs: z.int(), expiresAtMs: z.int().nullable() })
    .nullable(),
  hasExpired: z.boolean().describe("Whether records have left the topic unhandled"),
  topicId: z.string().describe("For a redrive or a discard"),
  endOffset: count.describe("For `before` in a redrive or a discard"),
});

export const Application = z.object({
  applicationId: z.string(),
  state: z.enum([...taskStates, "rebalancing"]),
  instances: z.array(Instance).nullable().describe("Null if unknown"),
  tasks: z.array(Task).nullable().describe("Null if unknown"),
  hasHiddenInputs: z.boolean().describe("Whether tasks lacks inputs that you may not describe"),
  kept: KeptSummary.nullable().describe("Null if unknown"),
  problems: z.array(z.string()).describe("What could not be read, and what needs attention"),
});
export type Application = z.infer<typeof Application>;

export const KeptQuery = z.strictObject({
  limit: whole(1, 100).optional().describe("Default 20"),
  cursor: z.string().optional().describe("Continue after an earlier page"),
  reason: reason.optional(),
});

export const KeptPage = z.object({
  records: z.array(
    TopicRecord.pick({
      key: true,
      keyEncoding: true,
      value: true,
      valueEncoding: true,
      headers: true,
      sizeBytes: true,
    }).extend({
      offset: count.describe("In the kept topic"),
      keptAtMs: z.int(),
      reason: shownReason,
      message: z.string(),
      source: z
        .object({ topic: z.string(), partition: z.int(), offset: z.int() })
        .nullable()
        .describe("Null for the result of a timer or a window"),
      timestamp: z.int().nullable().describe("The record's own"),
      partlyProcessed: z.boolean(),
      truncated: z.boolean().describe("Cut at 16 KiB. The kept topic has the whole record"),
    }),
  ),
  cursor: z.string().nullable().describe("Null after the last page"),
});
export type KeptPage = z.infer<typeof KeptPage>;

export const KeptDiscard = z.strictObject({
  records: z
    .union([z.literal("all"), reason, z.array(count).min(1).max(1_000)], {
      error: `expected "all", one of ${KEPT_REASONS.join(", ")}, or 1 to 1000 offsets`,
    })
    .describe('"all", a reason, or offsets in the kept topic'),
  before: count.optional().describe("Leave out the records from this offset on"),
  topicId: z.string().optional().describe("After a reset, the answer is PREVIEW_OUTDATED"),
});

export const KeptRedrive = KeptDiscard.extend({
  partlyProcessed: z
    .boolean()
    .optional()
    .describe("Also send the records that other steps have processed"),
});
export type KeptRedrive = z.infer<typeof KeptRedrive>;

export const KeptChange = z.object({
  outcome: z.enum(OUTCOMES),
  count: count.describe("Records that were sent back or discarded"),
  problems: z.array(z.string()).describe("Why records stay, and other warnings"),
});
export type KeptChange = z.infer<typeof KeptChange>;
