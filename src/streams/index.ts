/** Stream processing: the entry point of `import ... from "ottla/streams"`. */
// The public types use Buffer, and TypeScript does not load @types/node automatically.
/// <reference types="node" preserve="true" />

export type { KeptReason } from "./core/kept-records.ts";
export { type AcceptedGaps, acceptGaps, type MissedInput } from "./runtime/admin/accept-gaps.ts";
export type { ApplicationOptions } from "./runtime/admin/application.ts";
export {
  type DescribeApplicationOptions,
  type DiscardKeptRecordsOptions,
  describeApplication,
  discardKeptRecords,
  type KeptRecordsOptions,
  keptRecords,
  listApplications,
  type RedriveKeptRecordsOptions,
  redriveKeptRecords,
} from "./runtime/admin/operations.ts";
export type {
  ApplicationDescription,
  ApplicationList,
  ApplicationListing,
  InstanceDescription,
  KeptChange,
  KeptRecord,
  KeptRecordPage,
  KeptSummary,
  TaskDescription,
} from "./runtime/admin/operations-types.ts";
export {
  type ChangelogRecovery,
  type RecoverApplicationOptions,
  recoverApplication,
} from "./runtime/admin/recover.ts";
export { type RecoveredOffset, recoverOffsets } from "./runtime/admin/recover-offsets.ts";
export {
  type ApplicationReset,
  type ResetApplicationOptions,
  resetApplication,
} from "./runtime/admin/reset.ts";
export { globalTable, type LocalTable, type LocalTableStatus } from "./runtime/global-table.ts";
export type { GlobalTableOptions, QueryFetch, StreamsOptions } from "./runtime/options.ts";
export type { QueryHandler } from "./runtime/queries.ts";
export type { StreamsStatus, TaskStatus, WarmUpStatus } from "./runtime/status.ts";
export { Streams } from "./runtime/streams.ts";
export * from "./topology/index.ts";
