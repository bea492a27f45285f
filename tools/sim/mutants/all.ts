/** Every mutant. */

import { ACL_MUTANTS } from "./acl-mutants.ts";
import { BACKOFF_MUTANTS } from "./backoff-mutants.ts";
import { BACKUP_MUTANTS } from "./backup-mutants.ts";
import { CLIENT_MUTANTS } from "./client-mutants.ts";
import { CONSUMER_GROUP_MUTANTS } from "./consumer-group-mutants.ts";
import { DEDUPLICATION_MUTANTS } from "./deduplication-mutants.ts";
import { FENCING_MUTANTS } from "./fencing-mutants.ts";
import { GROUP_MUTANTS } from "./group-mutants.ts";
import { JOB_MUTANTS } from "./job-mutants.ts";
import { KAFKA_LISTENER_MUTANTS } from "./kafka-listener-mutants.ts";
import { KEPT_RECORD_MUTANTS } from "./kept-record-mutants.ts";
import { LIMIT_MUTANTS } from "./limit-mutants.ts";
import { LINK_MUTANTS } from "./link-mutants.ts";
import { LOGIN_MUTANTS } from "./login-mutants.ts";
import { MACHINE_MUTANTS } from "./machine-mutants.ts";
import { METADATA_MUTANTS } from "./metadata-mutants.ts";
import { MIRROR_COPIER_MUTANTS } from "./mirror-copier-mutants.ts";
import { MIRROR_CUT_MUTANTS } from "./mirror-cut-mutants.ts";
import { MIRRORED_LOG_MUTANTS } from "./mirrored-log-mutants.ts";
import type { Mutant, TestMutant } from "./mutant.ts";
import { OLDER_METADATA_MUTANTS } from "./older-metadata-mutants.ts";
import { OUTAGE_MUTANTS } from "./outage-mutants.ts";
import { OVERLOAD_MUTANTS } from "./overload-mutants.ts";
import { PROGRESS_MUTANTS } from "./progress-mutants.ts";
import { QUEUE_MUTANTS } from "./queue-mutants.ts";
import {
  QUEUE_OPERATION_MUTANTS,
  QUEUE_OPERATION_TEST_MUTANTS,
} from "./queue-operation-mutants.ts";
import { QUEUE_WORKER_MUTANTS } from "./queue-worker-mutants.ts";
import { RAFT_MUTANTS } from "./raft-mutants.ts";
import { REAL_STORE_MUTANTS } from "./real-store-mutants.ts";
import { REPLICA_MUTANTS } from "./replica-mutants.ts";
import { RESTART_MUTANTS } from "./restart-mutants.ts";
import { RESTORE_MUTANTS } from "./restore-mutants.ts";
import { SCHEDULE_MUTANTS } from "./schedule-mutants.ts";
import { SCHEMA_DEMAND_MUTANTS } from "./schema-demand-mutants.ts";
import { SET_ASIDE_MUTANTS } from "./set-aside-mutants.ts";
import { STORAGE_MUTANTS } from "./storage-mutants.ts";
import {
  STREAMS_CONTINUITY_MUTANTS,
  STREAMS_CONTINUITY_TEST_MUTANTS,
} from "./streams-continuity-mutants.ts";
import { STREAMS_MUTANTS } from "./streams-mutants.ts";
import { STREAMS_OPERATION_MUTANTS } from "./streams-operation-mutants.ts";
import { STREAMS_PROGRESS_MUTANTS } from "./streams-progress-mutants.ts";
import { STREAMS_TIME_MUTANTS } from "./streams-time-mutants.ts";
import { TIERED_READ_MUTANTS } from "./tiered-read-mutants.ts";
import { TRANSACTION_MUTANTS } from "./transaction-mutants.ts";
import { UPLOAD_MUTANTS } from "./upload-mutants.ts";
import { VOTER_MUTANTS } from "./voter-mutants.ts";

export const TEST_MUTANTS: readonly TestMutant[] = [
  ...KEPT_RECORD_MUTANTS,
  ...LOGIN_MUTANTS,
  ...QUEUE_OPERATION_TEST_MUTANTS,
  ...STREAMS_CONTINUITY_TEST_MUTANTS,
];

export const MUTANTS: readonly Mutant[] = [
  ...RAFT_MUTANTS,
  ...LINK_MUTANTS,
  ...MACHINE_MUTANTS,
  ...VOTER_MUTANTS,
  ...REPLICA_MUTANTS,
  ...OVERLOAD_MUTANTS,
  ...FENCING_MUTANTS,
  ...OUTAGE_MUTANTS,
  ...SET_ASIDE_MUTANTS,
  ...METADATA_MUTANTS,
  ...STORAGE_MUTANTS,
  ...REAL_STORE_MUTANTS,
  ...UPLOAD_MUTANTS,
  ...TIERED_READ_MUTANTS,
  ...OLDER_METADATA_MUTANTS,
  ...RESTORE_MUTANTS,
  ...MIRROR_COPIER_MUTANTS,
  ...MIRROR_CUT_MUTANTS,
  ...MIRRORED_LOG_MUTANTS,
  ...CLIENT_MUTANTS,
  ...GROUP_MUTANTS,
  ...CONSUMER_GROUP_MUTANTS,
  ...KAFKA_LISTENER_MUTANTS,
  ...TRANSACTION_MUTANTS,
  ...BACKUP_MUTANTS,
  ...QUEUE_OPERATION_MUTANTS,
  ...QUEUE_MUTANTS,
  ...QUEUE_WORKER_MUTANTS,
  ...ACL_MUTANTS,
  ...JOB_MUTANTS,
  ...DEDUPLICATION_MUTANTS,
  ...SCHEDULE_MUTANTS,
  ...LIMIT_MUTANTS,
  ...SCHEMA_DEMAND_MUTANTS,
  ...BACKOFF_MUTANTS,
  ...PROGRESS_MUTANTS,
  ...STREAMS_MUTANTS,
  ...STREAMS_OPERATION_MUTANTS,
  ...STREAMS_TIME_MUTANTS,
  ...STREAMS_PROGRESS_MUTANTS,
  ...STREAMS_CONTINUITY_MUTANTS,
  ...RESTART_MUTANTS,
];
