/** Maps each request to the function that decides it. */

import type { ControllerRequestName, ControllerRequests } from "../../core/metadata/commands.ts";
import { decideFinishBackup, decideStartBackup } from "../../core/metadata/decide/backups.ts";
import { decideReplicasFailed } from "../../core/metadata/decide/brokers/replica-reports.ts";
import { decideUnregisterBroker } from "../../core/metadata/decide/brokers/unregister-broker.ts";
import type { DecideContext, Decision } from "../../core/metadata/decide/decision.ts";
import { decideChangeCuts } from "../../core/metadata/decide/mirror-cuts.ts";
import { decideOperatorConfigs } from "../../core/metadata/decide/mirror-settings.ts";
import {
  decideDescribeMirrors,
  decideFollowTopics,
  decideReportMirrors,
  decideSwitchMirrors,
} from "../../core/metadata/decide/mirrors.ts";
import { decideAlterPartition } from "../../core/metadata/decide/partitions/alter-partition.ts";
import { decideElectLeaders } from "../../core/metadata/decide/partitions/elect-leaders.ts";
import { decideReassignPartitions } from "../../core/metadata/decide/partitions/reassign-partitions.ts";
import {
  decideCancelReassignment,
  decideDescribeReassignment,
  decideStartReassignment,
  decideThrottleReassignment,
} from "../../core/metadata/decide/partitions/reassignment-job.ts";
import { decideAllocateProducerIds } from "../../core/metadata/decide/producer-ids.ts";
import {
  decideAddRemoteToken,
  decideCommitRemoteLogs,
  decideRejoinRemoteLog,
} from "../../core/metadata/decide/remote-logs.ts";
import {
  decideCancelRestore,
  decideDescribeRestores,
  decideFinishRestore,
  decideStartRestore,
} from "../../core/metadata/decide/restore.ts";
import { decideCreateAcls, decideDeleteAcls } from "../../core/metadata/decide/security/acls.ts";
import { decideAlterClientQuotas } from "../../core/metadata/decide/security/client-quotas.ts";
import { decideAlterUserScramCredentials } from "../../core/metadata/decide/security/scram-credentials.ts";
import {
  decideAlterTopicLimits,
  decideDescribeTopicLimits,
} from "../../core/metadata/decide/security/topic-limits.ts";
import { decideCreatePartitions } from "../../core/metadata/decide/topics/create-partitions.ts";
import { decideCreateTopics } from "../../core/metadata/decide/topics/create-topics.ts";
import { decideDeleteTopics } from "../../core/metadata/decide/topics/delete-topics.ts";
import { decideUpgradeCluster } from "../../core/metadata/decide/upgrade-cluster.ts";
import { decideChangeVoters } from "../../core/metadata/decide/voters/change-voters.ts";
import { decideCheckStop } from "../../core/metadata/decide/voters/check-stop.ts";
import type { MetadataImage } from "../../core/metadata/image.ts";

/** Requests whose answer is a decision's reply and nothing else. */
export type DecidedRequestName = Exclude<
  ControllerRequestName,
  "register-broker" | "assign-directories" | "describe-quorum" | "report-storage"
>;

export const DECISIONS: {
  readonly [Name in DecidedRequestName]: (
    image: MetadataImage,
    request: ControllerRequests[Name]["request"],
    context: DecideContext,
    /** The reply of the previous part, for a request that is decided in parts. */
    previous?: ControllerRequests[Name]["reply"],
  ) => Decision<ControllerRequests[Name]["reply"]>;
} = {
  "unregister-broker": decideUnregisterBroker,
  "upgrade-cluster": decideUpgradeCluster,
  "change-voters": decideChangeVoters,
  "check-stop": decideCheckStop,
  "alter-partition": decideAlterPartition,
  "commit-remote-logs": decideCommitRemoteLogs,
  "rejoin-remote-log": decideRejoinRemoteLog,
  "add-remote-token": decideAddRemoteToken,
  "start-backup": decideStartBackup,
  "finish-backup": decideFinishBackup,
  "create-topics": decideCreateTopics,
  "delete-topics": decideDeleteTopics,
  "create-partitions": decideCreatePartitions,
  "alter-configs": decideOperatorConfigs,
  "reassign-partitions": decideReassignPartitions,
  "start-reassignment": decideStartReassignment,
  "describe-reassignment": decideDescribeReassignment,
  "throttle-reassignment": decideThrottleReassignment,
  "cancel-reassignment": decideCancelReassignment,
  "describe-restores": decideDescribeRestores,
  "start-restore": decideStartRestore,
  "finish-restore": decideFinishRestore,
  "cancel-restore": decideCancelRestore,
  "describe-mirrors": decideDescribeMirrors,
  "follow-topics": decideFollowTopics,
  "report-mirrors": decideReportMirrors,
  "change-cuts": decideChangeCuts,
  "switch-mirrors": decideSwitchMirrors,
  "elect-leaders": decideElectLeaders,
  "allocate-producer-ids": decideAllocateProducerIds,
  "replicas-failed": decideReplicasFailed,
  "create-acls": decideCreateAcls,
  "delete-acls": decideDeleteAcls,
  "alter-user-scram-credentials": decideAlterUserScramCredentials,
  "alter-client-quotas": decideAlterClientQuotas,
  "alter-topic-limits": decideAlterTopicLimits,
  "describe-topic-limits": decideDescribeTopicLimits,
};
