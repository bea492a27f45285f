/** Every request to the active controller. `commands.ts` derives the types from this table. */

import type { FeatureLevel } from "../model/metadata-version.ts";
import { ALTER_CONFIGS } from "./decide/alter-configs.ts";
import {
  decideFinishBackup,
  decideStartBackup,
  FINISH_BACKUP,
  START_BACKUP,
} from "./decide/backups.ts";
import { REGISTER_BROKER } from "./decide/brokers/register-broker.ts";
import {
  ASSIGN_DIRECTORIES,
  decideReplicasFailed,
  REPLICAS_FAILED,
} from "./decide/brokers/replica-reports.ts";
import { decideUnregisterBroker, UNREGISTER_BROKER } from "./decide/brokers/unregister-broker.ts";
import type { DecideContext, Decision } from "./decide/decision.ts";
import { decideChangeCuts } from "./decide/mirror-cuts.ts";
import { decideOperatorConfigs } from "./decide/mirror-settings.ts";
import {
  CHANGE_CUTS,
  DESCRIBE_MIRRORS,
  FOLLOW_TOPICS,
  REPORT_MIRRORS,
  SWITCH_MIRRORS,
} from "./decide/mirror-shapes.ts";
import {
  decideDescribeMirrors,
  decideFollowTopics,
  decideReportMirrors,
  decideSwitchMirrors,
} from "./decide/mirrors.ts";
import { ALTER_PARTITION, decideAlterPartition } from "./decide/partitions/alter-partition.ts";
import { decideElectLeaders, ELECT_LEADERS } from "./decide/partitions/elect-leaders.ts";
import {
  decideReassignPartitions,
  REASSIGN_PARTITIONS,
} from "./decide/partitions/reassign-partitions.ts";
import {
  decideCancelReassignment,
  decideDescribeReassignment,
  decideStartReassignment,
  decideThrottleReassignment,
} from "./decide/partitions/reassignment-job.ts";
import { ALLOCATE_PRODUCER_IDS, decideAllocateProducerIds } from "./decide/producer-ids.ts";
import {
  ADD_REMOTE_TOKEN,
  COMMIT_REMOTE_LOGS,
  decideAddRemoteToken,
  decideCommitRemoteLogs,
  decideRejoinRemoteLog,
  REJOIN_REMOTE_LOG,
} from "./decide/remote-logs.ts";
import {
  decideCancelRestore,
  decideDescribeRestores,
  decideFinishRestore,
  decideStartRestore,
} from "./decide/restore.ts";
import { CANCEL_RESTORE, FINISH_RESTORE, START_RESTORE } from "./decide/restore-shapes.ts";
import {
  CREATE_ACLS,
  DELETE_ACLS,
  decideCreateAcls,
  decideDeleteAcls,
} from "./decide/security/acls.ts";
import { ALTER_CLIENT_QUOTAS, decideAlterClientQuotas } from "./decide/security/client-quotas.ts";
import {
  ALTER_USER_SCRAM_CREDENTIALS,
  decideAlterUserScramCredentials,
} from "./decide/security/scram-credentials.ts";
import {
  ALTER_TOPIC_LIMITS,
  decideAlterTopicLimits,
  decideDescribeTopicLimits,
} from "./decide/security/topic-limits.ts";
import { CREATE_PARTITIONS, decideCreatePartitions } from "./decide/topics/create-partitions.ts";
import { DELETE_TOPICS, decideDeleteTopics } from "./decide/topics/delete-topics.ts";
import { decideTopicsRequest, TOPICS_REQUEST } from "./decide/topics/letter-topics.ts";
import { decideUpgradeCluster, UPGRADE_CLUSTER } from "./decide/upgrade-cluster.ts";
import { CHANGE_VOTERS, decideChangeVoters } from "./decide/voters/change-voters.ts";
import { decideCheckStop } from "./decide/voters/check-stop.ts";
import type { MetadataImage } from "./image.ts";
import {
  START_REASSIGNMENT,
  STORAGE_REPORT,
  THROTTLE_REASSIGNMENT,
} from "./reassignment-commands.ts";
import * as is from "./shapes.ts";
import { NODE_CHOICE } from "./voters.ts";

export interface RequestEntry<Request, Reply> {
  /** A listener can send only a `client` request, which does not compile without its ACL rule. */
  readonly from: "broker" | "client";
  readonly shape: is.Shape<Request>;
  /** Below this `metadata.version`, the whole request fails with UNSUPPORTED_VERSION. */
  readonly since?: FeatureLevel;
  readonly decide: (
    image: MetadataImage,
    request: Request,
    context: DecideContext,
    /** The reply of the previous part, for a request that is decided in parts. */
    previous?: Reply,
  ) => Decision<Reply>;
}

/** The fields of an entry. `src/server/controller/decisions.ts` checks that their types agree. */
type AnyEntry = Omit<RequestEntry<unknown, unknown>, "decide"> & {
  readonly decide: (...args: never[]) => Decision<unknown>;
};

/** The requests whose answer is a decision's reply and nothing else. */
export const REQUESTS = {
  "alter-partition": { from: "broker", shape: ALTER_PARTITION, decide: decideAlterPartition },
  "replicas-failed": { from: "broker", shape: REPLICAS_FAILED, decide: decideReplicasFailed },
  "allocate-producer-ids": {
    from: "broker",
    shape: ALLOCATE_PRODUCER_IDS,
    decide: decideAllocateProducerIds,
  },
  "upgrade-cluster": { from: "broker", shape: UPGRADE_CLUSTER, decide: decideUpgradeCluster },
  "commit-remote-logs": {
    from: "broker",
    shape: COMMIT_REMOTE_LOGS,
    decide: decideCommitRemoteLogs,
  },
  "rejoin-remote-log": {
    from: "broker",
    shape: REJOIN_REMOTE_LOG,
    decide: decideRejoinRemoteLog,
  },
  "add-remote-token": { from: "broker", shape: ADD_REMOTE_TOKEN, decide: decideAddRemoteToken },
  "start-backup": {
    from: "broker",
    shape: START_BACKUP,
    decide: decideStartBackup,
  },
  "finish-backup": { from: "broker", shape: FINISH_BACKUP, decide: decideFinishBackup },

  "create-topics": { from: "client", shape: TOPICS_REQUEST, decide: decideTopicsRequest },
  "delete-topics": { from: "client", shape: DELETE_TOPICS, decide: decideDeleteTopics },
  "create-partitions": { from: "client", shape: CREATE_PARTITIONS, decide: decideCreatePartitions },
  "alter-configs": { from: "client", shape: ALTER_CONFIGS, decide: decideOperatorConfigs },

  "unregister-broker": { from: "client", shape: UNREGISTER_BROKER, decide: decideUnregisterBroker },
  "change-voters": {
    from: "client",
    shape: CHANGE_VOTERS,
    decide: decideChangeVoters,
  },
  "check-stop": { from: "client", shape: NODE_CHOICE, decide: decideCheckStop },

  "elect-leaders": { from: "client", shape: ELECT_LEADERS, decide: decideElectLeaders },
  "reassign-partitions": {
    from: "client",
    shape: REASSIGN_PARTITIONS,
    decide: decideReassignPartitions,
  },
  "start-reassignment": {
    from: "client",
    shape: START_REASSIGNMENT,
    decide: decideStartReassignment,
  },
  "describe-reassignment": { from: "client", shape: is.empty, decide: decideDescribeReassignment },
  "throttle-reassignment": {
    from: "client",
    shape: THROTTLE_REASSIGNMENT,
    decide: decideThrottleReassignment,
  },
  "cancel-reassignment": { from: "client", shape: is.empty, decide: decideCancelReassignment },

  "create-acls": {
    from: "client",
    shape: CREATE_ACLS,
    decide: decideCreateAcls,
  },
  "delete-acls": { from: "client", shape: DELETE_ACLS, decide: decideDeleteAcls },
  "alter-user-scram-credentials": {
    from: "client",
    shape: ALTER_USER_SCRAM_CREDENTIALS,
    decide: decideAlterUserScramCredentials,
  },
  "alter-client-quotas": {
    from: "client",
    shape: ALTER_CLIENT_QUOTAS,
    decide: decideAlterClientQuotas,
  },
  "alter-topic-limits": {
    from: "client",
    shape: ALTER_TOPIC_LIMITS,
    decide: decideAlterTopicLimits,
  },
  "describe-topic-limits": { from: "client", shape: is.empty, decide: decideDescribeTopicLimits },

  "describe-restores": {
    from: "client",
    shape: is.empty,
    decide: decideDescribeRestores,
  },
  "start-restore": {
    from: "client",
    shape: START_RESTORE,
    decide: decideStartRestore,
  },
  "finish-restore": {
    from: "client",
    shape: FINISH_RESTORE,
    decide: decideFinishRestore,
  },
  "cancel-restore": { from: "client", shape: CANCEL_RESTORE, decide: decideCancelRestore },

  "describe-mirrors": {
    from: "client",
    shape: DESCRIBE_MIRRORS,
    decide: decideDescribeMirrors,
  },
  "follow-topics": {
    from: "client",
    shape: FOLLOW_TOPICS,
    decide: decideFollowTopics,
  },
  "report-mirrors": {
    from: "client",
    shape: REPORT_MIRRORS,
    decide: decideReportMirrors,
  },
  "change-cuts": {
    from: "client",
    shape: CHANGE_CUTS,
    decide: decideChangeCuts,
  },
  "switch-mirrors": {
    from: "client",
    shape: SWITCH_MIRRORS,
    decide: decideSwitchMirrors,
  },
} satisfies Record<string, AnyEntry>;

/** The brokers' requests that need more than the image. `RequestHandler` has a case for each. */
export const STATEFUL_REQUESTS = {
  "register-broker": REGISTER_BROKER,
  "assign-directories": ASSIGN_DIRECTORIES,
  "report-storage": STORAGE_REPORT,
  "describe-quorum": is.empty,
};
