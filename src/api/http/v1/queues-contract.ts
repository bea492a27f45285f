/** The requests and responses of the routes for queues. The console imports their types. */
import { z } from "zod";

const count = z.int().min(0);
const letter = { partition: count.max(0x7fff_ffff), offset: count };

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
  dead: count.describe("Dead letters that were not sent back"),
  lastErrors: z.array(
    z.object({
      ...letter,
      timestamp: z.int(),
      topic: z.string(),
      deliveryCount: z.int(),
      reason: z.string(),
    }),
  ),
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
  skipped: count.describe("Letters without a key and a value"),
});
export type Redriven = z.infer<typeof Redriven>;
