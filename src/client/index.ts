/** The Ottla SDK: the entry point of `import ... from "ottla"`. */
// The public types use Buffer, and TypeScript does not load @types/node automatically.
/// <reference types="node" preserve="true" />

export { COMPRESSIONS, type Compression } from "../core/model/compression.ts";
export { type ErrorCode, type ErrorDetails, OttlaError } from "../core/model/errors.ts";
export type { QueueProblem } from "../core/model/queue-problems.ts";
export type { RetentionHold } from "../core/model/retention-hold.ts";
export type { ScheduleStop, StoppedSchedules } from "../core/model/schedules.ts";
export type { Uncopied } from "../core/model/uncopied.ts";
export {
  Admin,
  type AdminCloseOptions,
  type AdminOptions,
  type AlteredConfigs,
  type BrokerDescription,
  type CallOptions,
  type ChangeOptions,
  type ClusterDescription,
  type ClusterProblem,
  type ClusterUpgrade,
  type ConfigAlteration,
  type ConfigChange,
  type ConfigEntry,
  type ConfigResource,
  type ConfirmOptions,
  type CreatedTopic,
  type CreateTopicsOptions,
  type DeletedRecords,
  type DeleteGroupsOptions,
  type DeleteTopicsOptions,
  type DescribeClusterOptions,
  type ElectedLeader,
  type LeaderElection,
  type ListedOffset,
  type ListOffsetsOptions,
  type NewPartitions,
  type NewTopic,
  type OffsetQuery,
  type PartitionDescription,
  type QuorumMember,
  type RecordDeletion,
  type ResourceConfig,
  type SearchGroupsOptions,
  type TopicDescription,
  type TopicSelectionOptions,
  type UpgradeClusterOptions,
} from "./admin/admin.ts";
export type {
  BackupStart,
  BackupStatus,
  BackupVerification,
  RestorePoint,
  RestorePoints,
  VerifyBackupOptions,
} from "./admin/backup-types.ts";
export type { LogDirDescription, ReplicaLogDir, ReplicaSize } from "./admin/broker-calls.ts";
export type {
  GroupDescription,
  GroupMemberDescription,
  GroupOffset,
  GroupOffsetChange,
  GroupState,
  GroupType,
  MemberReconciliation,
} from "./admin/group-admin.ts";
export type {
  FoundGroups,
  GroupListing,
  GroupListings,
  MissingGroups,
} from "./admin/group-listing.ts";
export type {
  GroupPosition,
  GroupPositions,
  GroupPositionsOptions,
} from "./admin/group-positions.ts";
export type {
  TopicLimit,
  TopicLimitAlteration,
  TopicLimitDescription,
} from "./admin/limit-admin.ts";
export type { MirrorDescription } from "./admin/mirror-admin.ts";
export type {
  BrokerLoad,
  ExecutablePlan,
  ExecuteReassignmentOptions,
  LeavingMachine,
  NewPartitionReassignment,
  PartitionAssignment,
  PartitionMove,
  PartitionReassignment,
  PlannedBroker,
  PlanOptions,
  ReassignmentJob,
  ReassignmentKind,
  ReassignmentPlan,
  ReassignmentState,
} from "./admin/reassignment-types.ts";
export type {
  CancelScheduleOptions,
  ListSchedulesOptions,
  NewSchedule,
  ScheduleListing,
  ScheduleName,
  SchedulePage,
} from "./admin/schedule-admin.ts";
export type {
  AccessChange,
  AccessFindings,
  AccessPlan,
  AclBinding,
  AclExplanation,
  AclFilter,
  AclOperation,
  AclQuestion,
  AclResourceType,
  CallerDescription,
  ClientQuota,
  NewAcl,
  QuotaAlteration,
  QuotaEntity,
  QuotaFilter,
  QuotaKey,
  UserDescription,
} from "./admin/security-admin.ts";
export type {
  ShareGroupDiagnosis,
  ShareGroupOffset,
  ShareGroupOffsetChange,
} from "./admin/share-offsets.ts";
export type {
  AbortTransactionOptions,
  ListTransactionsOptions,
  PartitionProducers,
  PartitionTransaction,
  ProducerDescription,
  TransactionDescription,
  TransactionListing,
  TransactionState,
} from "./admin/transaction-admin.ts";
export type {
  ChangeVotersOptions,
  NodeChoice,
  StopCheck,
  VotersChange,
} from "./admin/voter-admin.ts";
export { Consumer } from "./consumer/consumer.ts";
export {
  DeserializationError,
  type Message,
  type MessageHeader,
  type RawRecord,
} from "./consumer/core/messages.ts";
export type { StartOffset } from "./consumer/core/partition-state.ts";
export type { AssignorName, GroupOptions, GroupProtocol } from "./consumer/group/options.ts";
export type { RebalanceCallback, RebalanceCallbacks } from "./consumer/group/rebalance-steps.ts";
export { headerBytes, headerText, type WithHeaders } from "./consumer/headers.ts";
export type { MessageBatch } from "./consumer/message-reader.ts";
export type { AsyncConsumerOptions, ConsumerOptions, IsolationLevel } from "./consumer/options.ts";
export type { TransformOptions } from "./consumer/transform-options.ts";
export type {
  Assignment,
  BatchesOptions,
  BatchSizeOptions,
  CommittedOffset,
  ConsumerCloseOptions,
  DeadLetter,
  DeadLetterOptions,
  ErrorHandler,
  GroupMetadata,
  HandlerFailure,
  IterationOptions,
  KeyOrderOptions,
  MessageFailure,
  MessagesOptions,
  OffsetCommit,
  OffsetForTime,
  PartitionOffset,
  RetryOptions,
  RunOptions,
  Subscription,
  TimestampQuery,
  TopicPartition,
} from "./consumer/types.ts";
export type { ClientEnvironment } from "./environment.ts";
export type {
  ClientErrorEvent,
  ClientEvents,
  CommitEvent,
  ConnectionEvent,
  ConsumerEvents,
  GapEvent,
  ProducerEvents,
  RebalanceEvent,
  TransactionEvent,
} from "./observability/events.ts";
export type {
  ClientLogger,
  MetricsOptions,
  ObservabilityOptions,
} from "./observability/options.ts";
export type {
  BrokerStatus,
  ClientStatus,
  ConsumerStatus,
  PartitionStatus,
  PendingStatus,
  ProducerStatus,
  StatusOptions,
} from "./observability/status.ts";
export type { ClientOptions } from "./options.ts";
export type {
  Partitioner,
  PartitionerArguments,
  PartitionerFunction,
} from "./producer/core/partitioner.ts";
export type { AsyncProducerOptions, ProducerOptions } from "./producer/options.ts";
export {
  type CloseOptions,
  type HeadersInput,
  Producer,
  type ProducerRecord,
  type RecordInput,
  type SendOptions,
} from "./producer/producer.ts";
export type { Deduplication, ScheduleFields } from "./producer/records.ts";
export type { RecordMetadata } from "./producer/send-jobs.ts";
export type {
  Transaction,
  TransactionGroup,
  TransactionOffset,
} from "./producer/transaction/types.ts";
export { QueueAdmin } from "./queue/admin/queue-admin.ts";
export type {
  DeadJob,
  DeadLetterId,
  DeadLetterPage,
  DeadLettersOptions,
  DiscardOptions,
  DiscardResult,
  PauseResult,
  QueueDeadLetter,
  QueueDescription,
  QueueJobs,
  QueuePartitionDescription,
  RedriveOptions,
  RedriveResult,
} from "./queue/admin/types.ts";
export type { QueueStatus } from "./queue/health.ts";
export type { PostponeOptions, QueueBatch, QueueMessage, ReleaseOptions } from "./queue/message.ts";
export type {
  QueueBatchRunOptions,
  QueueConsumerOptions,
  QueueGroupOptions,
  QueueRunOptions,
} from "./queue/options.ts";
export {
  type QueueCloseOptions,
  QueueConsumer,
  type QueueEvents,
} from "./queue/queue-consumer.ts";
export type { RateLimit } from "./queue/rate-limiter.ts";
export type { AuthOptions, SecurityOptions, TlsOptions } from "./security.ts";
export {
  type AsyncDeserializer,
  type AsyncSerializer,
  type Bytes,
  type Deserializer,
  type DeserializerContext,
  deserializers,
  type RecordContext,
  type Serializer,
  type SerializerContext,
  type StandardSchema,
  serializers,
} from "./serializers.ts";
