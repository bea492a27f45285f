/**
 * The requests and responses of `/api/v1`. Requests are validated with these schemas, the OpenAPI
 * document is generated from them, and the console imports their types.
 */
import { z } from "zod";

const int = z.int();
const int32 = z.int().min(0).max(2_147_483_647);
const timeMs = int.describe("Milliseconds since the Unix epoch");
const brokerIds = z.array(int);
const flag = z.stringbool("expected true or false");
export const whole = (min: number, max: number) => {
  const expected = `expected an integer of ${min} to ${max}`;
  const digits = z.string(expected).regex(/^\d{1,16}$/, expected);
  return digits.transform(Number).pipe(z.int(expected).min(min, expected).max(max, expected));
};

// ---------------------------------------------------------------- Errors and paging

export const ApiError = z.object({
  code: z.string().describe("A code of the error table"),
  message: z.string(),
  field: z.string().nullable().describe("The parameter or body field at fault"),
  retriable: z.boolean(),
  action: z.string().describe("What to do about it"),
});
export type ApiError = z.infer<typeof ApiError>;

/** The body of every response whose status is 400 or more. */
export const ErrorResponse = z.object({ error: ApiError });
export type ErrorResponse = z.infer<typeof ErrorResponse>;

const paging = {
  offset: whole(0, 2_147_483_647).default(0).describe("Items to skip"),
  limit: whole(1, 1_000).default(100),
};
const search = z.string().max(255).default("").describe("Part of the name, in any case");
const page = { total: int.describe("Matching items on all pages"), offset: int, limit: int };

export const PageQuery = z.strictObject(paging);

const id = z
  .string()
  .optional()
  .describe('Replaces the id in the path, which cannot be "", . or ..');
export const IdQuery = z.strictObject({ id });
export const DeleteGroupQuery = IdQuery.extend({
  deleteConfigs: flag.optional().describe("Also remove the group's settings"),
});
export const IdPageQuery = z.strictObject({ id, ...paging });

// ---------------------------------------------------------------- Cluster

/** `GET /api/v1` */
export const ApiInfo = z.object({
  version: z.string().describe("The release of the broker that answered"),
  brokerId: int,
  apis: z.array(z.string()).describe("The APIs that this listener serves"),
});
export type ApiInfo = z.infer<typeof ApiInfo>;

/** Totals since the broker started. A rate is the difference between two responses. */
export const Traffic = z.object({ recordsIn: int, bytesIn: int, bytesOut: int });
export type Traffic = z.infer<typeof Traffic>;

export const Broker = z.object({
  id: int,
  rack: z.string(),
  machine: z.string().describe("broker.machine, or else the advertised host"),
  state: z.enum(["alive", "shutting down", "fenced"]),
  brokerEpoch: int,
  endpoints: z.array(z.object({ name: z.string(), host: z.string(), port: int })),
  metadataVersions: z.object({ min: int, max: int }).nullable(),
  leaders: int.describe("Partitions that it leads"),
  replicas: int,
  inSyncReplicas: int,
  traffic: Traffic.nullable().describe("Null if the broker refused or did not answer"),
  refusal: ApiError.optional().describe("The error with which the broker answered the caller"),
});
export type Broker = z.infer<typeof Broker>;

export const QuorumMember = z.object({
  id: int,
  directoryId: z.string(),
  matchIndex: int,
  lag: int.describe("Metadata log entries behind the leader"),
  lastContactMs: int.describe("Time since the leader heard from it"),
});
export type QuorumMember = z.infer<typeof QuorumMember>;

export const Problem = z.object({
  kind: z.enum([
    "no-controller",
    "broker-fenced",
    "broker-shutting-down",
    "offline-partitions",
    "under-min-isr",
    "under-replicated",
    "disk-full",
    "diverged-replicas",
    "mirror-stopped",
    "mirror-stale",
    "mirror-incomplete",
    "broker-set-aside",
    "broker-saturated",
    "replicas-not-spread",
    "voters-not-spread",
    "repair-waiting",
    "voter-missing",
    "too-few-voters",
    "voter-list-unsafe",
    "settings-differ",
  ]),
  severity: z.enum(["error", "warning"]),
  sentence: z.string(),
  topics: z.array(z.string()).describe("Up to five of the affected topics"),
  brokerId: int.optional().describe("The broker that is set aside or saturated"),
  cause: z
    .string()
    .optional()
    .describe("Set aside: disk, replication, response or unreachable. Saturated: commits or cpu"),
});
export type Problem = z.infer<typeof Problem>;

/** `GET /api/v1/cluster` */
export const Cluster = z.object({
  clusterId: z.string(),
  answeredBy: int,
  timeMs,
  controllerId: int.nullable(),
  metadataVersion: int,
  brokers: z.array(Broker),
  controllers: z
    .array(Broker.pick({ id: true, rack: true, machine: true, state: true }))
    .describe("The controller-only nodes. Empty without Describe on the cluster"),
  quorum: z
    .object({
      leaderId: int,
      term: int,
      commitIndex: int,
      voters: z.array(QuorumMember),
      observers: z.array(QuorumMember),
    })
    .nullable()
    .describe("Null while there is no active controller"),
  counts: z.object({
    topics: int.describe("Without internal topics"),
    partitions: int,
    underReplicatedPartitions: int,
    underMinIsrPartitions: int,
    offlinePartitions: int,
  }),
  problems: z.array(Problem),
  bootstrap: z
    .object({ kafka: z.array(z.string()), grpc: z.array(z.string()), http: z.array(z.string()) })
    .describe("The host:port of each broker, by protocol"),
});
export type Cluster = z.infer<typeof Cluster>;

/** `GET /api/v1/brokers/{id}/log-dirs` */
export const LogDirs = z.object({
  logDirs: z.array(
    z.object({
      path: z.string(),
      replicas: int,
      sizeBytes: int,
      totalBytes: int.nullable(),
      usableBytes: int.nullable(),
    }),
  ),
});
export type LogDirs = z.infer<typeof LogDirs>;

/** The file system of a data directory. */
export const Disk = z.object({
  brokerId: int,
  path: z.string(),
  totalBytes: int.nullable(),
  usableBytes: int.nullable(),
  offline: z.boolean(),
});
export type Disk = z.infer<typeof Disk>;

/** `GET /api/v1/cluster/disks` */
export const Disks = z.object({
  disks: z.array(Disk).describe("Omits brokers that are fenced, refuse or do not answer"),
});
export type Disks = z.infer<typeof Disks>;

// ---------------------------------------------------------------- Settings

export const Setting = z.object({
  key: z.string(),
  value: z.string(),
  source: z.string().describe("DYNAMIC_TOPIC_CONFIG, STATIC_BROKER_CONFIG, DEFAULT_CONFIG, ..."),
  overridden: z.boolean().describe("Set on this topic or broker"),
  defaultValue: z.string().nullable().describe("The built-in default, if there is one"),
  readOnly: z.boolean(),
  type: z.string(),
  documentation: z.string(),
  hasEffect: z.boolean(),
});
export type Setting = z.infer<typeof Setting>;

/** `GET` and `PATCH /api/v1/topics/{topic}/configs`, `GET /api/v1/brokers/{id}/configs` */
export const Settings = z.object({ configs: z.array(Setting) });
export type Settings = z.infer<typeof Settings>;

const settingValue = z.union([z.string(), z.number(), z.boolean()]);

/** `PATCH /api/v1/topics/{topic}/configs` */
export const SettingsChange = z.strictObject({
  configs: z.record(z.string(), settingValue.nullable()).describe("Null restores the default"),
  validateOnly: z.boolean().optional(),
  confirm: z.boolean().optional().describe("Accepts the loss that CONFIRMATION_REQUIRED names"),
});
export type SettingsChange = z.infer<typeof SettingsChange>;

// ---------------------------------------------------------------- Topics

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
export const EndHoldQuery = z.strictObject({ groupId: z.string().min(1) });

/** `GET /api/v1/topics/{topic}` */
export const Topic = z.object({
  name: z.string(),
  id: z.string(),
  internal: z.boolean(),
  partitions: int,
  replicationFactor: int,
  underReplicatedPartitions: int,
  offlinePartitions: int,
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

// ---------------------------------------------------------------- Schemas

export const SchemaType = z.enum(["AVRO", "JSON", "PROTOBUF"]);
export type SchemaType = z.infer<typeof SchemaType>;

export const SubjectsQuery = z.strictObject({
  ...paging,
  search,
  deleted: flag.default(false).describe("Include subjects whose versions are all soft-deleted"),
});

export const SubjectVersion = z.object({
  version: int,
  id: int,
  guid: z.string(),
  type: SchemaType,
  deleted: z.boolean(),
});
export type SubjectVersion = z.infer<typeof SubjectVersion>;

export const SubjectSummary = z.object({
  name: z.string(),
  latest: SubjectVersion.describe("A deleted one only if all are deleted"),
  versionsCount: int.describe("Without deleted versions"),
  compatibility: z.string().describe("The level that applies"),
  overridden: z.boolean().describe("The level is set on this subject"),
});
export type SubjectSummary = z.infer<typeof SubjectSummary>;

/** `GET /api/v1/subjects` */
export const SubjectPage = z.object({
  subjects: z.array(SubjectSummary),
  compatibility: z.string().describe("The level of subjects that have none of their own"),
  ...page,
});
export type SubjectPage = z.infer<typeof SubjectPage>;

/** `GET /api/v1/subjects/{subject}` */
export const Subject = SubjectSummary.extend({ versions: z.array(SubjectVersion) });
export type Subject = z.infer<typeof Subject>;

/** The schema that a key or value names. What the registry does not know is null. */
export const RecordSchema = z.object({
  id: int.nullable(),
  guid: z.string().nullable(),
  subject: z.string().nullable(),
  version: int.nullable(),
  type: SchemaType.nullable(),
  error: z.string().nullable().describe("Why the bytes could not be decoded"),
});
export type RecordSchema = z.infer<typeof RecordSchema>;

// ---------------------------------------------------------------- Records

export const Encoding = z.enum(["text", "json", "base64"]);
export type Encoding = z.infer<typeof Encoding>;

const headerEncoding = z.enum(["text", "base64"]);
const headerValue = z.union([z.string(), z.null(), z.strictObject({ base64: z.string() })]);
const ignored = "Ignored, so that a record that was read can be sent again";
const payload = z.unknown().describe("A string, any JSON value, or null for none");

/** `POST /api/v1/topics/{topic}/records` takes one of these, a list of them, or NDJSON. */
export const NewRecord = z.strictObject({
  key: payload.optional(),
  value: payload.refine(
    (value) => value !== undefined,
    "expected a value, or null for a tombstone",
  ),
  keyEncoding: Encoding.optional().describe("Default: text for a string, otherwise json"),
  valueEncoding: Encoding.optional().describe("Default: text for a string, otherwise json"),
  headers: z
    .union(
      [
        z.record(z.string(), headerValue),
        z.array(
          z.strictObject({
            key: z.string(),
            value: headerValue,
            encoding: headerEncoding.optional(),
          }),
        ),
      ],
      'expected an object of strings, or a list of {"key","value"} with strings',
    )
    .optional(),
  partition: int32.optional().describe("Default: chosen by the key's murmur2 hash"),
  timestamp: timeMs.min(-1).optional(),
  deduplication: z
    .strictObject({ id: z.string(), ttlMs: int })
    .optional()
    .describe("Store only the first record with this id within ttlMs"),
  topic: z.string().optional().describe(ignored),
  offset: int.optional().describe(ignored),
  sizeBytes: int.optional().describe(ignored),
  keySchema: z.unknown().optional().describe(ignored),
  valueSchema: z.unknown().optional().describe(ignored),
  decodedKey: z.unknown().optional().describe(ignored),
  decodedValue: z.unknown().optional().describe(ignored),
});
export type NewRecord = z.infer<typeof NewRecord>;

const subject = z.string().min(1).optional().describe("Encode JSON with this subject's schema");
const version = whole(1, 2_147_483_647).optional().describe("Default: the subject's latest");
const messageName = z.string().optional().describe("Default: the first Protobuf message");

export const ProduceQuery = z.strictObject({
  acks: z.enum(["all", "1", "0"]).default("all"),
  keySubject: subject,
  keyVersion: version,
  keyMessage: messageName,
  valueSubject: subject,
  valueVersion: version,
  valueMessage: messageName,
  delayMs: whole(0, Number.MAX_SAFE_INTEGER)
    .optional()
    .describe("Deliver the records after this time"),
  deliverAt: z
    .string()
    .optional()
    .describe("Deliver them at this ISO 8601 time, or these milliseconds since the Unix epoch"),
  cron: z
    .string()
    .optional()
    .describe("Deliver the record at each matching time. Needs scheduleId"),
  timeZone: z.string().optional().describe("Of cron. Default: UTC"),
  scheduleId: z
    .string()
    .optional()
    .describe("For one record: replaces the topic's pending record with this id"),
  deduplicationTtlMs: whole(1, Number.MAX_SAFE_INTEGER)
    .optional()
    .describe("How long the header Idempotency-Key counts. Default: 24 hours"),
});

/**
 * The status is 200 if every record was written and 207 if only some were. If none was, the
 * response is an `ErrorResponse`.
 */
export const ProduceResponse = z.object({
  topic: z.string(),
  failed: int,
  results: z
    .array(
      z.union([
        z.object({
          partition: int,
          offset: int.describe("-1 with acks=0"),
          timestamp: timeMs,
          topic: z.string().optional().describe("__scheduled, if the place is in that topic"),
          duplicate: z
            .boolean()
            .optional()
            .describe("With deduplication: whether an earlier record had the id"),
        }),
        ErrorResponse,
      ]),
    )
    .describe("In the order of the request"),
});
export type ProduceResponse = z.infer<typeof ProduceResponse>;

export const RecordsQuery = z.strictObject({
  from: z
    .enum(["beginning", "end"])
    .optional()
    .describe("Default: beginning, but end for a live tail and with order=newest"),
  last: whole(1, 10_000).optional().describe("Start at the last N records of the topic"),
  offset: whole(0, Number.MAX_SAFE_INTEGER).optional().describe("Start at this offset"),
  time: z.string().optional().describe("Start at this time: ISO-8601, or ms since the Unix epoch"),
  cursor: z.string().optional().describe("Continue after an earlier response"),
  allowGaps: flag
    .default(false)
    .describe("If unread records were deleted, continue and list them in gaps instead of failing"),
  partition: z
    .string()
    .regex(/^\d{1,10}(,\d{1,10})*$/, "expected partition numbers such as 0 or 0,3")
    .optional(),
  order: z.enum(["oldest", "newest"]).optional().describe("newest reads backwards from the start"),
  limit: whole(1, 10_000).optional().describe("Default 100, or the value of last"),
  filter: z
    .string()
    .max(2_000)
    .optional()
    .describe("A CEL expression over key, value, text, headers, partition, offset and timestamp"),
  encoding: z
    .enum(["auto", "text", "base64"])
    .default("auto")
    .describe("auto embeds JSON objects and arrays; auto and text use base64 if not UTF-8"),
  isolation: z.enum(["read_committed", "read_uncommitted"]).default("read_committed"),
  decode: flag.default(true).describe("Decode keys and values that name a schema"),
});

const decoded = z.unknown().optional().describe("JSON; with encoding=text or base64, its text");

/** Can be sent again as it is. */
export const TopicRecord = z.object({
  partition: int,
  offset: int,
  timestamp: timeMs,
  key: payload,
  keyEncoding: Encoding,
  value: payload,
  valueEncoding: Encoding,
  headers: z.array(
    z.object({ key: z.string(), value: z.string().nullable(), encoding: headerEncoding }),
  ),
  sizeBytes: int.describe("Of the key and the value"),
  keySchema: RecordSchema.optional(),
  decodedKey: decoded,
  valueSchema: RecordSchema.optional(),
  decodedValue: decoded,
});
export type TopicRecord = z.infer<typeof TopicRecord>;

export const Gap = z.object({
  partition: int,
  fromOffset: int.describe("The first offset that is gone"),
  toOffset: int.describe("The offset after the last one that is gone"),
});
export type Gap = z.infer<typeof Gap>;
const gaps = z.array(Gap).describe("Deleted before they were read. Empty without allowGaps");

/** `GET /api/v1/topics/{topic}/records` */
export const RecordPage = z.object({
  records: z.array(TopicRecord),
  cursor: z.string().describe("Continues in the same order and partitions; repeat the filter"),
  done: z.boolean().describe("No partition has a further record in this direction at present"),
  scanned: int.describe("Records examined; a filter stops at its scan budget"),
  unavailablePartitions: z.array(int).describe("Not read yet, because they have no leader"),
  gaps,
});
export type RecordPage = z.infer<typeof RecordPage>;

/**
 * The data of a live tail's `records` event, whose id is the cursor. The first event comes at once
 * and may be empty. A `failure` event holds an `ErrorResponse` and ends the stream.
 */
export const TailEvent = z.object({ records: z.array(TopicRecord), scanned: int, gaps });
export type TailEvent = z.infer<typeof TailEvent>;

// ---------------------------------------------------------------- Groups

export const GroupState = z.enum([
  "Empty",
  "PreparingRebalance",
  "CompletingRebalance",
  "Assigning",
  "Reconciling",
  "Stable",
  "Dead",
]);
export type GroupState = z.infer<typeof GroupState>;

export const GroupType = z.enum(["classic", "consumer", "share"]);
export type GroupType = z.infer<typeof GroupType>;

export const GroupsQuery = z.strictObject({
  ...paging,
  search,
  state: GroupState.optional(),
  type: GroupType.optional(),
  topic: z.string().optional().describe("Only groups that read this topic, with their lag in it"),
});

export const GroupSummary = z.object({
  groupId: z.string(),
  type: GroupType,
  state: GroupState,
  protocolType: z.string(),
  members: int,
  topics: z.array(z.string()),
  lag: int.nullable().describe("In records; null if unknown"),
});
export type GroupSummary = z.infer<typeof GroupSummary>;

/** `GET /api/v1/groups` */
export const GroupPage = z.object({
  groups: z.array(GroupSummary),
  complete: z.boolean().describe("False if a coordinator did not answer"),
  ...page,
});
export type GroupPage = z.infer<typeof GroupPage>;

const topicPartition = { topic: z.string(), partition: int };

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
  lag: int.nullable().describe("Over all partitions"),
  lagMs: int.nullable().describe("The largest on this page"),
  streamsApplication: z.boolean().describe("Whether /streams/{group} describes it too"),
  findings: z
    .array(z.object({ kind: z.string(), sentence: z.string() }))
    .describe("Whether the group makes progress, and if not, why"),
  partitions: z.array(GroupPartition),
  ...page,
});
export type Group = z.infer<typeof Group>;

/** `POST /api/v1/groups/{group}/reset-offsets` */
export const OffsetReset = z.strictObject({
  to: z.discriminatedUnion("type", [
    z.strictObject({ type: z.enum(["earliest", "latest", "current"]) }),
    z.strictObject({ type: z.literal("offset"), offset: int.min(0) }),
    z.strictObject({ type: z.literal("timestamp"), timestampMs: timeMs.min(0) }),
    z.strictObject({ type: z.literal("shift"), by: int }),
  ]),
  topics: z
    .array(z.strictObject({ topic: z.string(), partitions: z.array(int32).min(1).optional() }))
    .min(1)
    .optional()
    .describe("Default: every partition with a committed offset"),
  execute: z.boolean().optional().describe("Without it, the response is a preview"),
});
export type OffsetReset = z.infer<typeof OffsetReset>;

export const ResetPlan = z.object({
  groupId: z.string(),
  executed: z.boolean(),
  offsets: z.array(
    z.object({
      ...topicPartition,
      currentOffset: int.nullable(),
      newOffset: int,
      newLag: int,
      note: z.string().describe("Why the offset differs from the requested one"),
    }),
  ),
});
export type ResetPlan = z.infer<typeof ResetPlan>;

// ---------------------------------------------------------------- Transactions

export const TransactionsQuery = z.strictObject({
  ...paging,
  search,
  state: z
    .enum([
      "Empty",
      "Ongoing",
      "PrepareCommit",
      "PrepareAbort",
      "CompleteCommit",
      "CompleteAbort",
      "PrepareEpochFence",
      "Dead",
    ])
    .optional(),
});

/**
 * `GET /api/v1/transactions/{id}`. `POST /api/v1/transactions/{id}/abort` aborts the open
 * transaction, as its timeout would, and answers 204.
 */
export const Transaction = z.object({
  transactionalId: z.string(),
  state: z.string(),
  producerId: int,
  producerEpoch: int,
  coordinator: int,
  timeoutMs: int,
  startedAtMs: timeMs.nullable().describe("Null if no transaction is open"),
  partitions: z.array(z.object(topicPartition)),
});
export type Transaction = z.infer<typeof Transaction>;

/** `GET /api/v1/transactions` */
export const TransactionPage = z.object({ transactions: z.array(Transaction), ...page });
export type TransactionPage = z.infer<typeof TransactionPage>;
