/** The requests and responses of the routes for queues. The console imports their types. */
import { z } from "zod";
import { OUTCOMES } from "../../../core/model/outcome.ts";
import { IdQuery, whole } from "./contract.ts";
import { GroupPage, GroupSummary, GroupsQuery } from "./groups-contract.ts";
import { TopicRecord } from "./records-contract.ts";

const count = z.int().min(0);
const letter = { partition: count.max(0x7fff_ffff), offset: count };
const failure = {
  ...letter,
  timestamp: z.int(),
  topic: z.string(),
  deliveryCount: z.int(),
  reason: z.string(),
};
const dead = {
  dead: count
    .nullable()
    .describe("The queue's letters that were neither sent back nor discarded; null if unknown"),
  deadComplete: z.boolean().describe("False if only the oldest letters were counted"),
};
const workers = count.nullable().describe("Null if unknown");
const change = {
  outcome: z.enum(OUTCOMES).exclude(["refused"]).describe("A refusal is an error response"),
  problems: z.array(z.string()).describe("Why letters were left out"),
};
const lost = count.nullable().describe("Unfinished jobs that have left the log; null if unknown");

export const QueueProblem = z.object({
  reason: z.string().describe("A stable name, such as no-workers"),
  stuck: z.boolean().describe("Whether jobs cannot run because of it"),
  topic: z.string().describe("Empty if it is about the whole queue"),
  message: z.string(),
  remedy: z.string(),
});
export type QueueProblem = z.infer<typeof QueueProblem>;

export const QueuesQuery = GroupsQuery.pick({ offset: true, limit: true, search: true });

export const QueuePage = GroupPage.omit({ groups: true }).extend({
  queues: z.array(
    GroupSummary.pick({ groupId: true, topics: true, lag: true }).extend({
      workers,
      ...dead,
      problems: z.array(QueueProblem).nullable().describe("Null if unknown"),
    }),
  ),
});
export type QueuePage = z.infer<typeof QueuePage>;

export const DeadLettersQuery = IdQuery.extend({
  limit: whole(1, 100).optional().describe("Default 20"),
  cursor: z.string().optional().describe("Continue after an earlier page"),
});

export const DeadLetterPage = z.object({
  letters: z.array(
    TopicRecord.pick({
      key: true,
      keyEncoding: true,
      value: true,
      valueEncoding: true,
      headers: true,
      sizeBytes: true,
    }).extend({
      ...failure,
      truncated: z.boolean().describe("Cut at 16 KiB. The dead-letter topic has the whole record"),
    }),
  ),
  cursor: z.string().nullable().describe("Null after the last page"),
});
export type DeadLetterPage = z.infer<typeof DeadLetterPage>;

export const Queue = z.object({
  groupId: z.string(),
  paused: z.boolean(),
  workers,
  jobs: z
    .object({ waiting: count.nullable(), active: count.nullable(), delayed: count.nullable() })
    .describe("The sums of all partitions; null if an outage or a missing right hides a part"),
  partitions: z.array(
    z.object({
      topic: z.string(),
      partition: count,
      waiting: count.nullable().describe("Jobs that wait for a worker; null without a leader"),
      active: count.nullable().describe("Jobs that a worker holds; null without a leader"),
      delayed: count.describe("Jobs that wait for a retry"),
    }),
  ),
  deadLetterTopic: z.string().nullable(),
  ...dead,
  deadBefore: z.string().nullable().describe("For `before` in a redrive or a discard"),
  lastErrors: z.array(z.object(failure)),
  lost,
  problems: z.array(QueueProblem).describe("What stops the queue, followed by warnings"),
});
export type Queue = z.infer<typeof Queue>;

export const RedriveRequest = z.strictObject({
  letters: z
    .union([z.literal("all"), z.array(z.strictObject(letter)).min(1).max(1_000)], {
      error: 'expected "all", or 1 to 1000 letters with partition and offset',
    })
    .describe('"all", or positions in the dead-letter topic'),
  before: z
    .string()
    .optional()
    .describe('The `deadBefore` of the queue. "all" then leaves out later letters'),
});
export type RedriveRequest = z.infer<typeof RedriveRequest>;

export const Redriven = z.object({
  ...change,
  sent: count,
  skipped: count.describe("Letters whose job is neither in them nor in its topic"),
});
export type Redriven = z.infer<typeof Redriven>;

export const Discarded = z.object({ ...change, discarded: count });
export type Discarded = z.infer<typeof Discarded>;

export const Paused = z.object({
  outcome: z
    .enum(OUTCOMES)
    .extract(["done", "nothing"])
    .describe("nothing: it was in that state before"),
});
export type Paused = z.infer<typeof Paused>;
