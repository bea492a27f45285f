/** The requests and responses of the routes that change the cluster. The console imports their types. */
import { z } from "zod";
import { REASSIGNMENT_LIMITS } from "../../../core/model/reassignment-limits.ts";

const int = z.int();
const id = int.min(0).max(0x7fff_ffff);
const rate = int.min(1);
const execute = z.boolean().default(false).describe("Without it, nothing changes");
const Kind = z.enum(["reassign", "rebalance", "decommission", "repair"]);

export const ThrottleChange = z.strictObject({
  throttleBytesPerSecond: rate.nullable().describe("Null removes the throttle"),
});

const Move = z.object({
  topic: z.string(),
  partition: int,
  from: z.array(int),
  to: z.array(int),
  bytes: int,
});

const Load = z.object({ replicas: int, leaders: int, bytes: int });

const Leaving = z
  .object({ machine: z.string(), brokerIds: z.array(int) })
  .describe("The machine that is decommissioned, with its nodes");

const Voters = z.object({ from: z.array(int), to: z.array(int) });

export const Plan = z.object({
  kind: Kind,
  brokerId: int.nullable().describe("The broker to decommission"),
  leaving: Leaving.optional(),
  voters: Voters.optional().describe("Set if a decommission changes the voters"),
  allowFewerRacks: z.boolean(),
  moves: z.array(Move),
  bytes: int.describe("The bytes to copy"),
  brokers: z.array(z.object({ id: int, rack: z.string().nullable(), before: Load, after: Load })),
  topicsHidden: z
    .literal(true)
    .optional()
    .describe("Set if the plan leaves out topics that the caller may not describe"),
  refusals: z.array(z.string()).describe("Why the plan cannot be executed. Empty if it can"),
  warnings: z.array(z.string()),
});
export type Plan = z.infer<typeof Plan>;

export const RebalanceRequest = z.strictObject({
  execute,
  plan: Plan.optional().describe(
    "The plan of a preview. Exactly this is executed, or refused with PREVIEW_OUTDATED",
  ),
  throttleBytesPerSecond: rate
    .optional()
    .describe("The most that each broker sends, and receives. Default: no limit"),
  maxMovesPerBroker: int.min(1).max(REASSIGNMENT_LIMITS.movingCount).optional(),
});
export type RebalanceRequest = z.infer<typeof RebalanceRequest>;

export const DecommissionRequest = RebalanceRequest.extend({
  allowFewerRacks: z.boolean().default(false),
});

export const ReassignRequest = DecommissionRequest.omit({ plan: true }).extend({
  partitions: z
    .array(z.strictObject({ topic: z.string(), partition: id, replicas: z.array(id) }))
    .max(REASSIGNMENT_LIMITS.movesCount),
});

export const Job = z.object({
  id: z.string(),
  kind: Kind,
  brokerId: int.nullable(),
  leaving: Leaving.optional(),
  state: z.enum(["running", "cancelling", "drained", "completed", "cancelled", "failed"]),
  message: z.string().describe("What the job waits for, or why it failed"),
  throttleBytesPerSecond: int.nullable(),
  maxMovesPerBroker: int,
  startedMs: z.number(),
  elapsedMs: z.number(),
  movesTotal: int,
  movesDone: int,
  movesSkipped: int,
  moving: z.array(Move),
  bytesTotal: int,
  bytesMoved: int,
  bytesLeft: int,
  timeLeftMs: int.nullable().describe("Null until the job has a rate"),
});
export type Job = z.infer<typeof Job>;

export const PlanResult = z.object({
  plan: Plan,
  job: Job.nullable().describe("Null without execute, or if there is nothing to do"),
});
export type PlanResult = z.infer<typeof PlanResult>;

export const JobStatus = z.object({ job: Job.nullable().describe("The current or last job") });
export type JobStatus = z.infer<typeof JobStatus>;

export const JobQuery = z.strictObject({
  id: z.string().optional().describe("Refuse with PREVIEW_OUTDATED unless this is the job's id"),
});
export type JobQuery = z.infer<typeof JobQuery>;

export const JobChange = z.object({
  job: Job,
  changed: z.boolean().describe("False if the job was cancelled, or had that throttle, already"),
});
export type JobChange = z.infer<typeof JobChange>;

export const VotersRequest = z.strictObject({
  execute,
  voterIds: z.array(id).min(1).describe("The node.id of every voter"),
  expectedIds: z.array(id).min(1).optional().describe("Refuse unless these are the current voters"),
  confirm: z.boolean().optional().describe("Accepts the risk that CONFIRMATION_REQUIRED names"),
});

export const VotersResult = Voters.extend({ warnings: z.array(z.string()), executed: z.boolean() });
export type VotersResult = z.infer<typeof VotersResult>;

export const StopCheck = z.object({
  canStop: z.boolean(),
  brokerIds: z.array(int).describe("The machine's nodes"),
  reasons: z.array(z.string()).describe("Why they must not stop now"),
  topics: z.array(z.string()).describe("The topics that would lose a writable partition"),
});

export const UpgradeRequest = z.strictObject({
  execute,
  metadataVersion: int.min(1).max(32_767).optional().describe("Default: the highest supported"),
});

export const UpgradeResult = z.object({
  previousMetadataVersion: int,
  metadataVersion: int,
  dormantTieringTopics: z
    .array(z.string())
    .optional()
    .describe("Topics whose remote.storage.enable=true has no effect until it is set again"),
  topicsWithoutSpareReplica: z
    .array(z.string())
    .optional()
    .describe("Topics that from this upgrade on refuse acks=1 while one of their brokers is down"),
  executed: z.boolean(),
});
export type UpgradeResult = z.infer<typeof UpgradeResult>;
