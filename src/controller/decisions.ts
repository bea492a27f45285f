/** Maps each request to the function that decides it. */

import type { ControllerRequestName, ControllerRequests } from "../metadata/commands.ts";
import { decideCreateAcls, decideDeleteAcls } from "../metadata/decide/acls.ts";
import { decideAlterConfigs } from "../metadata/decide/alter-configs.ts";
import { decideAlterPartition } from "../metadata/decide/alter-partition.ts";
import { decideAlterClientQuotas } from "../metadata/decide/client-quotas.ts";
import { decideCreatePartitions } from "../metadata/decide/create-partitions.ts";
import { decideCreateTopics } from "../metadata/decide/create-topics.ts";
import type { DecideContext, Decision } from "../metadata/decide/decision.ts";
import { decideDeleteTopics } from "../metadata/decide/delete-topics.ts";
import { decideElectLeaders } from "../metadata/decide/elect-leaders.ts";
import { decideAllocateProducerIds } from "../metadata/decide/producer-ids.ts";
import { decideReassignPartitions } from "../metadata/decide/reassign-partitions.ts";
import {
  decideCancelReassignment,
  decideDescribeReassignment,
  decideStartReassignment,
  decideThrottleReassignment,
} from "../metadata/decide/reassignment-job.ts";
import { decideReplicasFailed } from "../metadata/decide/replica-reports.ts";
import { decideAlterUserScramCredentials } from "../metadata/decide/scram-credentials.ts";
import { decideUnregisterBroker } from "../metadata/decide/unregister-broker.ts";
import { decideUpgradeCluster } from "../metadata/decide/upgrade-cluster.ts";
import type { MetadataImage } from "../metadata/image.ts";

/** Requests whose answer is a decision's reply and nothing else. */
export type DecidedRequestName = Exclude<
  ControllerRequestName,
  "register-broker" | "assign-directories" | "describe-quorum"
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
  "alter-partition": decideAlterPartition,
  "create-topics": decideCreateTopics,
  "delete-topics": decideDeleteTopics,
  "create-partitions": decideCreatePartitions,
  "alter-configs": decideAlterConfigs,
  "reassign-partitions": decideReassignPartitions,
  "start-reassignment": decideStartReassignment,
  "describe-reassignment": decideDescribeReassignment,
  "throttle-reassignment": decideThrottleReassignment,
  "cancel-reassignment": decideCancelReassignment,
  "elect-leaders": decideElectLeaders,
  "allocate-producer-ids": decideAllocateProducerIds,
  "replicas-failed": decideReplicasFailed,
  "create-acls": decideCreateAcls,
  "delete-acls": decideDeleteAcls,
  "alter-user-scram-credentials": decideAlterUserScramCredentials,
  "alter-client-quotas": decideAlterClientQuotas,
};
