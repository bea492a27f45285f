/** The requests and responses of `/api/v1` for groups. */

import { z } from "zod";
import { GROUP_STATES } from "../../../core/group/calls.ts";
import { OUTCOMES } from "../../../core/model/outcome.ts";
import {
  flag,
  IdQuery,
  int,
  int32,
  page,
  paging,
  search,
  timeMs,
  topicPartition,
} from "./contract.ts";

export const GroupState = z.enum(GROUP_STATES);
export type GroupState = z.infer<typeof GroupState>;

export const GroupType = z.enum(["classic", "consumer", "share"]);
export type GroupType = z.infer<typeof GroupType>;

export const GroupProgress = z
  .enum(["caught-up", "advancing", "stalled", "unknown"])
  .describe("Only caught-up and advancing mean that work is being finished");
export type GroupProgress = z.infer<typeof GroupProgress>;

const totalLag = {
  lag: int
    .nullable()
    .describe("In records, over all partitions; null if a part is unknown or hidden"),
  knownLag: int.describe("The sum of the known parts"),
  hasHiddenTopics: z.boolean().describe("Whether topics are left out for lack of Describe on them"),
  progress: GroupProgress,
};

export const GroupsQuery = z.strictObject({
  ...paging,
  search,
  state: GroupState.optional(),
  type: GroupType.optional(),
  topic: z
    .string()
    .optional()
    .describe(
      "Only groups that subscribe to this topic or have an offset in it, with their lag in it",
    ),
});

export const GroupSummary = z.object({
  groupId: z.string(),
  type: GroupType,
  state: GroupState,
  protocolType: z.string(),
  members: int,
  topics: z.array(z.string()),
  ...totalLag,
});
export type GroupSummary = z.infer<typeof GroupSummary>;

/** `GET /api/v1/groups` */
export const GroupPage = z.object({
  groups: z.array(GroupSummary),
  complete: z
    .boolean()
    .describe(
      "False if a coordinator did not answer, or with topic, if a group could not be described",
    ),
  ...page,
});
export type GroupPage = z.infer<typeof GroupPage>;

export const GroupMember = z.object({
  memberId: z.string(),
  groupInstanceId: z.string().nullable(),
  clientId: z.string(),
  host: z.string(),
  topics: z.array(z.string()),
  assignment: z.array(z.object(topicPartition)),
  waitsFor: z.enum(["join", "sync"]).nullable(),
  protocol: GroupType.optional().describe("Absent in a classic group, as are the fields below"),
  memberEpoch: int.optional(),
  pattern: z.string().nullable().optional().describe("The RE2 pattern of the subscription"),
  targetAssignment: z.array(z.object(topicPartition)).optional(),
  revoking: z
    .array(z.object(topicPartition))
    .optional()
    .describe("Partitions that the member must give up and still owns"),
});
export type GroupMember = z.infer<typeof GroupMember>;

export const GroupPartition = z.object({
  ...topicPartition,
  currentOffset: int.nullable().describe("The start offset in a share group"),
  committedAtMs: timeMs.nullable(),
  logStartOffset: int.nullable(),
  logEndOffset: int.nullable(),
  lag: int.nullable(),
  lagMs: int.nullable().describe("Age of the oldest unconsumed record; 0 without lag"),
  memberId: z.string().nullable(),
});
export type GroupPartition = z.infer<typeof GroupPartition>;

/** `GET /api/v1/groups/{group}`. `offset` and `limit` page through `partitions`. */
export const Group = z.object({
  groupId: z.string(),
  type: GroupType,
  state: GroupState,
  sinceMs: timeMs.nullable(),
  protocolType: z.string(),
  protocol: z.string().describe("The assignor"),
  generationId: int.describe("The group epoch in a consumer or share group"),
  assignmentEpoch: int
    .optional()
    .describe("The group epoch of the target assignment; absent in a classic group"),
  leader: z.string().describe("The member id of the group leader"),
  coordinator: int,
  members: z.array(GroupMember),
  topics: z.array(z.string()).describe("Of the partitions on all pages"),
  ...totalLag,
  lagMs: int.nullable().describe("The largest on this page; null if one is unknown"),
  streamsApplication: z.boolean().describe("Whether /streams/{group} describes it too"),
  findings: z
    .array(z.object({ kind: z.string(), sentence: z.string() }))
    .describe("Whether the group makes progress, and if not, why"),
  deletionLoss: z.string().describe("What a deletion of the group would lose"),
  revision: z.string().describe("For the deletion. It changes with the group's offsets"),
  partitions: z.array(GroupPartition),
  ...page,
});
export type Group = z.infer<typeof Group>;

/** `POST /api/v1/groups/{group}/reset-offsets` */
export const OffsetReset = z.strictObject({
  to: z
    .discriminatedUnion("type", [
      z.strictObject({ type: z.enum(["earliest", "latest", "current"]) }),
      z.strictObject({ type: z.literal("offset"), offset: int.min(0) }),
      z.strictObject({
        type: z.literal("timestamp"),
        timestampMs: timeMs.min(0, "expected a time from 1970 on"),
      }),
      z.strictObject({ type: z.literal("shift"), by: int }),
    ])
    .optional()
    .describe("Required without previewed"),
  topics: z
    .array(z.strictObject({ topic: z.string(), partitions: z.array(int32).min(1).optional() }))
    .min(1)
    .optional()
    .describe("Default: every partition of the group's topics"),
  previewed: z
    .string()
    .optional()
    .describe(
      "The preview of an earlier response, in place of to and topics. Applies exactly its offsets; 409 if the group's offsets or the topics have changed",
    ),
  execute: z.boolean().optional().describe("Without it, the response is a preview"),
});
export type OffsetReset = z.infer<typeof OffsetReset>;

export const ResetPlan = z.object({
  groupId: z.string(),
  executed: z.boolean(),
  outcome: z.enum(OUTCOMES),
  message: z.string(),
  preview: z.string().describe("Send it as previewed to apply this plan"),
  hasHiddenTopics: z.boolean().describe("Whether topics are left out for lack of Describe on them"),
  offsets: z.array(
    z.object({
      ...topicPartition,
      currentOffset: int.nullable(),
      newOffset: int,
      newLag: int,
      skipped: int.describe(
        "Offsets that will not be read; from the log's start without a committed offset",
      ),
      repeated: int.describe("Offsets that will be read again"),
      note: z.string().describe("Why the offset differs from the requested one"),
    }),
  ),
});
export type ResetPlan = z.infer<typeof ResetPlan>;

export const DeleteGroupQuery = IdQuery.extend({
  deleteConfigs: flag.optional().describe("Also remove the group's settings. A pause always ends"),
  revision: z
    .string()
    .optional()
    .describe("From the group's description. Another one is PREVIEW_OUTDATED"),
});
