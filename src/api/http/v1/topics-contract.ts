/** The requests and responses of `/api/v1` for topics and settings. */
import { z } from "zod";
import { OUTCOMES } from "../../../core/model/outcome.ts";
import { LOSS_KINDS } from "../../services/inspect/loss-kinds.ts";
import { brokerIds, flag, int, int32, page, paging, search, whole } from "./contract.ts";

export const Setting = z.object({
  key: z.string(),
  value: z.string(),
  valueWithUnit: z.string().describe("The same value, such as 7d or 1GiB if it has a unit"),
  source: z.string().describe("DYNAMIC_TOPIC_CONFIG, STATIC_BROKER_CONFIG, DEFAULT_CONFIG, ..."),
  overridden: z.boolean().describe("Set on this topic or broker"),
  defaultValue: z.string().nullable().describe("The built-in default, if there is one"),
  readOnly: z.boolean(),
  type: z.string(),
  documentation: z.string(),
  hasEffect: z.boolean(),
});
export type Setting = z.infer<typeof Setting>;

/** `GET /api/v1/topics/{topic}/configs`, `GET /api/v1/brokers/{id}/configs` */
export const Settings = z.object({ configs: z.array(Setting) });
export type Settings = z.infer<typeof Settings>;

/** `PATCH /api/v1/topics/{topic}/configs` */
export const ChangedSettings = Settings.extend({
  outcome: z.enum(OUTCOMES).describe("nothing if every setting was already stored like this"),
  changedKeys: z.array(z.string()),
});
export type ChangedSettings = z.infer<typeof ChangedSettings>;

const settingValue = z
  .union([z.string(), z.number(), z.boolean()])
  .describe("A duration or a size may have a unit, such as 7d or 1GiB");

const shownId = z
  .string()
  .min(1)
  .max(64)
  .describe("Refuses a topic with another id as PREVIEW_OUTDATED");
const shownRevision = z
  .string()
  .max(64)
  .describe("Of a preview. If the losses have changed, the answer is PREVIEW_OUTDATED");

/** `PATCH /api/v1/topics/{topic}/configs` */
export const SettingsChange = z.strictObject({
  id: shownId.optional(),
  configs: z.record(z.string(), settingValue.nullable()).describe("Null restores the default"),
  validateOnly: z.boolean().optional(),
  confirm: z.boolean().optional().describe("Accepts the loss that CONFIRMATION_REQUIRED names"),
});
export type SettingsChange = z.infer<typeof SettingsChange>;

export const TopicsQuery = z.strictObject({
  ...paging,
  search,
  internal: flag.default(false).describe("Include internal topics"),
});

export const Mirror = z.object({
  topic: z.string(),
  state: z.enum(["mirroring", "stopped", "promoted", "demoted"]),
  stale: z
    .boolean()
    .describe("Mirroring, but an age exceeds a minute or the first copy is failing"),
  sourceClusterId: z.string().nullable().describe("Null for a demoted topic"),
  lag: int.describe("Offsets that the source has and the mirror lacks, at the last report"),
  caughtUpAgeMs: int.nullable().describe("Null during the first copy"),
  cutAgeMs: int.optional().describe("Of the cut from which a failover would continue"),
  reportAgeMs: int.describe("Since a copier's last report, or since the mirror was created"),
  problem: z.string().nullable().describe("Why copying is failing"),
  stopReason: z.string().nullable(),
});
export type Mirror = z.infer<typeof Mirror>;

const Uncopied = z.object({
  kind: z.string().describe("Such as topic, group, ACL or schema"),
  name: z.string().describe("Empty if it concerns several of this kind"),
  sourceClusterId: z.string(),
  reason: z.string(),
  ageMs: int.describe("For how long it has not been copied"),
});

/** `GET /api/v1/mirrors/uncopied` */
export const UncopiedPage = z.object({ uncopied: z.array(Uncopied), ...page });

/** `GET /api/v1/mirrors` */
export const MirrorPage = z.object({ mirrors: z.array(Mirror), ...page });

export const RetentionHold = z.object({
  groupId: z.string().nullable().describe("Null for queues whose coordinator does not answer"),
  holdMs: int.describe("How much longer than retention.ms unfinished records stay"),
  isUnlimited: z.boolean().describe("Nobody has set a retention, so they stay until finished"),
  records: int
    .nullable()
    .describe("From the oldest unfinished job on; null if a leader did not answer"),
});
export type RetentionHold = z.infer<typeof RetentionHold>;

/** `DELETE /api/v1/topics/{topic}/holds` */
export const EndHoldQuery = z.strictObject({
  groupId: z.string().min(1),
  id: shownId.optional(),
  revision: shownRevision.optional(),
});

/** `DELETE /api/v1/topics/{topic}` */
export const DeleteTopicQuery = EndHoldQuery.omit({ groupId: true });

/** `GET /api/v1/topics/{topic}/losses` */
export const LossesQuery = z.strictObject({
  of: z.enum(["topic", "records", "hold"]).default("topic").describe("What would be removed"),
  groupId: z.string().min(1).optional().describe("The queue, with of=hold"),
  id: shownId.optional(),
});

const ends = z.array(
  z.strictObject({
    partition: int32,
    before: int.min(0).nullable().describe("The high watermark; null if the leader did not answer"),
  }),
);

export const Losses = z.object({
  id: z.string(),
  revision: z.string().describe("For a request that applies only to these losses"),
  partitions: ends,
  losses: z.array(
    z.object({
      kind: z.enum(LOSS_KINDS),
      isKnown: z.boolean().describe("False if it could not be read, or a missing right hides it"),
      sentence: z.string(),
    }),
  ),
});
export type Losses = z.infer<typeof Losses>;

/** `POST /api/v1/topics/{topic}/empty` takes these fields of the preview. */
export const Emptying = z.strictObject({ id: shownId, partitions: ends.min(1) });
export type Emptying = z.infer<typeof Emptying>;

/** `GET /api/v1/topics/{topic}` */
export const Topic = z.object({
  name: z.string(),
  id: z.string(),
  internal: z.boolean(),
  partitions: int,
  replicationFactor: int,
  underReplicatedPartitions: int,
  offlinePartitions: int,
  unansweredPartitions: int.describe(
    "They have a leader, but it or an in-sync replica did not answer",
  ),
  cleanupPolicy: z.string(),
  minInSyncReplicas: int,
  records: int.nullable().describe("Sum of the offset ranges; null if a leader did not answer"),
  sizeBytes: int.nullable().describe("Of the leaders' replicas; null if a leader did not answer"),
  remoteSizeBytes: int.describe("In the object store, for backups or tiered storage"),
  readOnly: z.boolean().describe("A mirror or a demoted topic, which refuses writes"),
  mirror: Mirror.nullable().describe("Also null for a caller who may not describe the cluster"),
  retentionHolds: z
    .array(RetentionHold)
    .optional()
    .describe("Absent in a list, without holds, and without DescribeConfigs on the topic"),
});
export type Topic = z.infer<typeof Topic>;

/** `GET /api/v1/topics` */
export const TopicPage = z.object({ topics: z.array(Topic), ...page });
export type TopicPage = z.infer<typeof TopicPage>;

/** `POST /api/v1/topics` */
export const NewTopic = z.strictObject({
  name: z.string(),
  partitions: int32.min(1).optional(),
  replicationFactor: int32.min(1).max(32_767).optional(),
  configs: z.record(z.string(), settingValue).optional(),
  validateOnly: z.boolean().optional(),
});
export type NewTopic = z.infer<typeof NewTopic>;

export const CreatedTopic = z.object({
  name: z.string(),
  id: z.string(),
  partitions: int,
  replicationFactor: int,
});
export type CreatedTopic = z.infer<typeof CreatedTopic>;

export const Partition = z.object({
  partition: int,
  leader: int.nullable(),
  leaderEpoch: int,
  replicas: brokerIds,
  isr: brokerIds,
  elr: brokerIds,
  offlineReplicas: brokerIds,
  unansweredReplicas: brokerIds.describe("In the ISR by the metadata, but they did not answer"),
  logStartOffset: int.nullable().describe("Null if the leader did not answer"),
  highWatermark: int.nullable(),
  sizeBytes: int.nullable().describe("Of the leader's replica"),
  remoteSizeBytes: int.describe("In the object store, for backups or tiered storage"),
  replicaSizes: z.array(z.object({ brokerId: int, sizeBytes: int, offsetLag: int })),
});
export type Partition = z.infer<typeof Partition>;

/** `GET /api/v1/topics/{topic}/partitions` */
export const PartitionPage = z.object({ partitions: z.array(Partition), ...page });
export type PartitionPage = z.infer<typeof PartitionPage>;

/** `POST /api/v1/topics/{topic}/partitions`, which answers 204. */
export const NewPartitions = z.strictObject({
  id: shownId.optional(),
  partitions: int32.min(1).describe("The new total"),
  validateOnly: z.boolean().optional(),
  confirm: z.boolean().optional().describe("Accepts the loss that CONFIRMATION_REQUIRED names"),
});
export type NewPartitions = z.infer<typeof NewPartitions>;

/** `DELETE /api/v1/topics/{topic}/records` */
export const DeleteRecordsQuery = z.strictObject({
  before: z
    .union([z.literal("end"), whole(0, Number.MAX_SAFE_INTEGER)], "expected an offset or end")
    .describe("Records below this offset are deleted; end deletes all"),
  partition: whole(0, 2_147_483_647).optional().describe("Default: all, which needs before=end"),
});

export const DeletedRecords = z.object({
  partitions: z.array(z.object({ partition: int, logStartOffset: int })),
});
export type DeletedRecords = z.infer<typeof DeletedRecords>;

export const Emptied = DeletedRecords.extend({
  outcome: z.enum(OUTCOMES),
  message: z.string(),
  failed: z.array(z.object({ partition: int, message: z.string() })),
});
export type Emptied = z.infer<typeof Emptied>;
