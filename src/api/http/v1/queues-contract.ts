/** The requests and responses of the routes for queues. The console imports their types. */
import { z } from "zod";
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
      workers: count,
      dead: count.nullable().describe("Null if unknown"),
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
  workers: count,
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
  dead: count.describe("Dead letters that were neither sent back nor discarded"),
  lastErrors: z.array(z.object(failure)),
  lost,
  problems: z.array(QueueProblem).describe("What stops the queue, followed by warnings"),
});
export type Queue = z.infer<typeof Queue>;

export const RedriveRequest = z.strictObject({
  letters: z
    .union([z.literal("all"), z.array(z.strictObject(letter)).min(1).max(20)])
    .describe('"all", or positions in the dead-letter topic'),
});
export type RedriveRequest = z.infer<typeof RedriveRequest>;

export const Redriven = z.object({
  sent: count,
  skipped: count.describe("Letters whose job is neither in them nor in its topic"),
});
export type Redriven = z.infer<typeof Redriven>;

export const Discarded = z.object({ discarded: count });
export type Discarded = z.infer<typeof Discarded>;
