/** The APIs that the broker serves, ordered by key. ApiVersions advertises those of the cluster's level. */

import type { Handlers } from "../handler.ts";
import { apiVersions } from "./api-versions.ts";
import { alterConfigs, incrementalAlterConfigs } from "./cluster/alter-configs.ts";
import { alterReplicaLogDirs } from "./cluster/alter-replica-log-dirs.ts";
import { describeCluster } from "./cluster/describe-cluster.ts";
import { describeConfigs } from "./cluster/describe-configs.ts";
import { describeLogDirs } from "./cluster/describe-log-dirs.ts";
import { describeQuorum } from "./cluster/describe-quorum.ts";
import { listConfigResources } from "./cluster/list-config-resources.ts";
import { addRaftVoter, removeRaftVoter } from "./cluster/raft-voters.ts";
import { unregisterBroker } from "./cluster/unregister-broker.ts";
import { updateFeatures } from "./cluster/update-features.ts";
import { findCoordinator } from "./find-coordinator.ts";
import { consumerGroupDescribe, consumerGroupHeartbeat } from "./groups/consumer-groups.ts";
import { deleteGroups } from "./groups/delete-groups.ts";
import { describeGroups } from "./groups/describe-groups.ts";
import { heartbeat, joinGroup, leaveGroup, syncGroup } from "./groups/group-membership.ts";
import { listGroups } from "./groups/list-groups.ts";
import { offsetCommit } from "./groups/offset-commit.ts";
import { offsetDelete } from "./groups/offset-delete.ts";
import { offsetFetch } from "./groups/offset-fetch.ts";
import { shareAcknowledge, shareFetch } from "./groups/share-fetch.ts";
import {
  alterShareGroupOffsets,
  deleteShareGroupOffsets,
  describeShareGroupOffsets,
} from "./groups/share-group-offsets.ts";
import { shareGroupDescribe, shareGroupHeartbeat } from "./groups/share-groups.ts";
import { metadata } from "./metadata.ts";
import { deleteRecords } from "./records/delete-records.ts";
import { fetch } from "./records/fetch.ts";
import { listOffsets } from "./records/list-offsets.ts";
import { offsetForLeaderEpoch } from "./records/offset-for-leader-epoch.ts";
import { produce } from "./records/produce.ts";
import { createAcls, deleteAcls, describeAcls } from "./security/acls.ts";
import { alterClientQuotas, describeClientQuotas } from "./security/client-quotas.ts";
import { saslAuthenticate, saslHandshake } from "./security/sasl.ts";
import {
  alterUserScramCredentials,
  describeUserScramCredentials,
} from "./security/scram-credentials.ts";
import { createPartitions } from "./topics/create-partitions.ts";
import { createTopics } from "./topics/create-topics.ts";
import { deleteTopics } from "./topics/delete-topics.ts";
import { describeTopicPartitions } from "./topics/describe-topic-partitions.ts";
import { electLeaders } from "./topics/elect-leaders.ts";
import {
  alterPartitionReassignments,
  listPartitionReassignments,
} from "./topics/partition-reassignments.ts";
import { addOffsetsToTxn, addPartitionsToTxn } from "./transactions/add-to-txn.ts";
import { describeProducers } from "./transactions/describe-producers.ts";
import { endTxn } from "./transactions/end-txn.ts";
import { initProducerId } from "./transactions/init-producer-id.ts";
import {
  describeTransactions,
  listTransactions,
  writeTxnMarkers,
} from "./transactions/transaction-admin.ts";
import { txnOffsetCommit } from "./transactions/txn-offset-commit.ts";

export const HANDLERS: Handlers = {
  Produce: produce,
  Fetch: fetch,
  ListOffsets: listOffsets,
  Metadata: metadata,
  OffsetCommit: offsetCommit,
  OffsetFetch: offsetFetch,
  FindCoordinator: findCoordinator,
  JoinGroup: joinGroup,
  Heartbeat: heartbeat,
  LeaveGroup: leaveGroup,
  SyncGroup: syncGroup,
  DescribeGroups: describeGroups,
  ListGroups: listGroups,
  SaslHandshake: saslHandshake,
  ApiVersions: apiVersions,
  CreateTopics: createTopics,
  DeleteTopics: deleteTopics,
  DeleteRecords: deleteRecords,
  InitProducerId: initProducerId,
  OffsetForLeaderEpoch: offsetForLeaderEpoch,
  AddPartitionsToTxn: addPartitionsToTxn,
  AddOffsetsToTxn: addOffsetsToTxn,
  EndTxn: endTxn,
  WriteTxnMarkers: writeTxnMarkers,
  TxnOffsetCommit: txnOffsetCommit,
  DescribeAcls: describeAcls,
  CreateAcls: createAcls,
  DeleteAcls: deleteAcls,
  DescribeConfigs: describeConfigs,
  AlterConfigs: alterConfigs,
  AlterReplicaLogDirs: alterReplicaLogDirs,
  DescribeLogDirs: describeLogDirs,
  SaslAuthenticate: saslAuthenticate,
  CreatePartitions: createPartitions,
  DeleteGroups: deleteGroups,
  ElectLeaders: electLeaders,
  IncrementalAlterConfigs: incrementalAlterConfigs,
  AlterPartitionReassignments: alterPartitionReassignments,
  ListPartitionReassignments: listPartitionReassignments,
  OffsetDelete: offsetDelete,
  DescribeClientQuotas: describeClientQuotas,
  AlterClientQuotas: alterClientQuotas,
  DescribeUserScramCredentials: describeUserScramCredentials,
  AlterUserScramCredentials: alterUserScramCredentials,
  DescribeQuorum: describeQuorum,
  UpdateFeatures: updateFeatures,
  DescribeCluster: describeCluster,
  DescribeProducers: describeProducers,
  UnregisterBroker: unregisterBroker,
  AddRaftVoter: addRaftVoter,
  RemoveRaftVoter: removeRaftVoter,
  DescribeTransactions: describeTransactions,
  ListTransactions: listTransactions,
  ConsumerGroupHeartbeat: consumerGroupHeartbeat,
  ConsumerGroupDescribe: consumerGroupDescribe,
  ListConfigResources: listConfigResources,
  DescribeTopicPartitions: describeTopicPartitions,
  ShareGroupHeartbeat: shareGroupHeartbeat,
  ShareGroupDescribe: shareGroupDescribe,
  ShareFetch: shareFetch,
  ShareAcknowledge: shareAcknowledge,
  DescribeShareGroupOffsets: describeShareGroupOffsets,
  AlterShareGroupOffsets: alterShareGroupOffsets,
  DeleteShareGroupOffsets: deleteShareGroupOffsets,
};
