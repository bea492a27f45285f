/** Every scenario, in the order in which they run. */

import { ACL_SCENARIOS } from "./clients/acls.ts";
import { BACKOFF_SCENARIOS } from "./clients/consumer-backoff.ts";
import { PROGRESS_SCENARIOS } from "./clients/consumer-progress.ts";
import { DEDUPLICATION_SCENARIOS } from "./clients/deduplication.ts";
import { DISTANT_CLIENT_SCENARIOS } from "./clients/distant-clients.ts";
import { HANDED_ON_SCENARIOS } from "./clients/handed-on.ts";
import { idempotence } from "./clients/idempotence.ts";
import {
  idleProducer,
  newProducerOfEmptyLog,
  oversizedFirstBatch,
  producerOfDeletedRecords,
  producerOfDeletedTopic,
  refusedFirstBatch,
} from "./clients/idle-producer.ts";
import { kafkaListener } from "./clients/kafka-listener.ts";
import { producerFlood } from "./clients/producer-flood.ts";
import {
  producerIdBlocks,
  producerOfAnotherCluster,
  transactionOfAnotherCluster,
} from "./clients/producer-id-blocks.ts";
import { retryAfterTruncation } from "./clients/retry-after-truncation.ts";
import { SCHEDULE_ROUTING_SCENARIOS } from "./clients/schedule-routing.ts";
import { SCHEDULE_SCENARIOS } from "./clients/schedules.ts";
import { SCHEMA_DEMAND_SCENARIOS } from "./clients/schema-demands.ts";
import { sdkProducer } from "./clients/sdk-producer.ts";
import { SEEK_SCENARIOS } from "./clients/seeks.ts";
import { REPAIR_SCENARIOS } from "./controller/auto-repair.ts";
import { crashLoop } from "./controller/crash-loop.ts";
import { fastFailover } from "./controller/fast-failover.ts";
import { fencedAtStop } from "./controller/fenced-at-stop.ts";
import { impersonation } from "./controller/impersonation.ts";
import { LIMIT_SCENARIOS } from "./controller/limits.ts";
import { OUTAGE_SCENARIOS } from "./controller/outage.ts";
import { OVERLOAD_SCENARIOS } from "./controller/overload.ts";
import { reassignmentGivenUp, reassignmentUnderDeaths } from "./controller/reassignment.ts";
import { JOB_SCENARIOS } from "./controller/reassignment-jobs.ts";
import { rebornBroker } from "./controller/reborn-broker.ts";
import { lateDeletion, recreatedTopic } from "./controller/recreated-topic.ts";
import { SET_ASIDE_SCENARIOS } from "./controller/set-aside.ts";
import { stalledController } from "./controller/stalled-controller.ts";
import { stalls } from "./controller/stalls.ts";
import { uncleanRestart } from "./controller/unclean-restart.ts";
import { partitionAddedToAGroup } from "./groups/added-partitions.ts";
import { CLOSED_CONNECTION_SCENARIOS } from "./groups/closed-connections.ts";
import { CONSUMER_GROUP_SCENARIOS } from "./groups/consumer-groups.ts";
import { commitThatNobodyHas, coordinatorDiesInARebalance } from "./groups/coordinator-dies.ts";
import { offsetsOfALiveGroup } from "./groups/offsets-of-a-live-group.ts";
import { QUEUE_OPERATION_SCENARIOS } from "./groups/queue-operations.ts";
import { QUEUE_WORKER_SCENARIOS } from "./groups/queue-workers.ts";
import { QUEUE_SCENARIOS } from "./groups/queues.ts";
import { rebalanceStorm } from "./groups/rebalance-storm.ts";
import { zombieMember } from "./groups/zombie-member.ts";
import { isrAtRest, votersAtRest } from "./quorum/at-rest.ts";
import { clockJump } from "./quorum/clock-jump.ts";
import { corruptedSnapshot } from "./quorum/corrupted-snapshot.ts";
import { DISTANCE } from "./quorum/distance.ts";
import { FAILED_LINKS } from "./quorum/failed-links.ts";
import { GOLDEN } from "./quorum/golden.ts";
import { hungController } from "./quorum/hung-controller.ts";
import { lostMachines } from "./quorum/lost-machines.ts";
import { lostMetadataTail } from "./quorum/lost-metadata-tail.ts";
import { oneWayVoter } from "./quorum/one-way-voter.ts";
import { partialPartition } from "./quorum/partial-partition.ts";
import { SLOW_CONTROLLERS } from "./quorum/slow-controller.ts";
import { unopenedTerm } from "./quorum/unopened-term.ts";
import { voteAndPowerLoss } from "./quorum/vote-and-power-loss.ts";
import { VOTER_CHANGES } from "./quorum/voter-changes.ts";
import { voterReplacement } from "./quorum/voter-replacement.ts";
import { wipedVoter } from "./quorum/wiped-voter.ts";
import { wrongClockScenarios } from "./quorum/wrong-clock.ts";
import { ACKS_ONE_SCENARIOS } from "./replication/acks-one.ts";
import { divergentAfterPowerLoss } from "./replication/divergent-after-power-loss.ts";
import { failedBesideLost } from "./replication/failed-beside-lost.ts";
import { fallenLeader } from "./replication/fallen-leader.ts";
import { fullUplink } from "./replication/full-uplink.ts";
import { highWatermarkBelowMinIsr } from "./replication/high-watermark-below-min-isr.ts";
import { highWatermarkTruncation } from "./replication/high-watermark-truncation.ts";
import { isolatedLeader } from "./replication/isolated-leader.ts";
import { isrChangeUnderWay } from "./replication/isr-change-under-way.ts";
import { isrChangeWithoutAnswer } from "./replication/isr-change-without-answer.ts";
import { isrProposalRefusals } from "./replication/isr-proposal-refusals.ts";
import { joinBeforeEpochStart } from "./replication/join-before-epoch-start.ts";
import { joinWhileBehind } from "./replication/join-while-behind.ts";
import { lastReplicaStanding } from "./replication/last-replica-standing.ts";
import { leaderWithoutFollowers } from "./replication/leader-without-followers.ts";
import { MIRROR_COPIER_SCENARIOS } from "./replication/mirror-copier.ts";
import { MIRROR_CUT_SCENARIOS } from "./replication/mirror-cuts.ts";
import { MIRRORED_LOG_SCENARIOS } from "./replication/mirrored-log.ts";
import { readBound } from "./replication/read-bound.ts";
import { staleIsrProposal } from "./replication/stale-isr-proposal.ts";
import { wipedEligibleReplica } from "./replication/wiped-eligible-replica.ts";
import { writeFlood } from "./replication/write-flood.ts";
import { zombieLeader } from "./replication/zombie-leader.ts";
import type { Scenario } from "./scenario.ts";
import { bitFlip } from "./storage/bit-flip.ts";
import { brokenDiskAtStart } from "./storage/broken-disk-at-start.ts";
import { cleanFlag } from "./storage/clean-flag.ts";
import { CLOSED_SEGMENT_SCENARIOS } from "./storage/closed-segments.ts";
import { cleaningBelowHighWatermark, crashAmidACleaning } from "./storage/crash-amid-a-cleaning.ts";
import { failedSync } from "./storage/failed-sync.ts";
import { fullDisk } from "./storage/full-disk.ts";
import { hungDisk } from "./storage/hung-disk.ts";
import { hungFollowerDisks } from "./storage/hung-follower-disks.ts";
import { hungIdleDisk } from "./storage/hung-idle-disk.ts";
import { JOURNAL_SCENARIOS } from "./storage/journal.ts";
import { lostTail } from "./storage/lost-tail.ts";
import { powerLossEverywhere } from "./storage/power-loss-everywhere.ts";
import { replacedFailedDisk } from "./storage/replaced-failed-disk.ts";
import { retentionBelowHighWatermark } from "./storage/retention-below-high-watermark.ts";
import { RUN_SCENARIOS } from "./storage/runs.ts";
import { scrubbedDamage } from "./storage/scrubbed-damage.ts";
import { slowDisks } from "./storage/slow-disks.ts";
import { TIERED_READ_SCENARIOS } from "./storage/tiered-reads.ts";
import { tornLog } from "./storage/torn-log.ts";
import { STREAMS_SCENARIOS } from "./streams/all.ts";
import { STREAMS_KEPT_SCENARIOS } from "./streams/kept.ts";
import { BACKUP_SCENARIOS } from "./tiering/backups.ts";
import { OLDER_METADATA_SCENARIOS } from "./tiering/older-metadata.ts";
import { REAL_STORE_SCENARIOS } from "./tiering/real-stores.ts";
import { RESTORE_SCENARIOS } from "./tiering/restore.ts";
import { REUSED_AND_DELETED_SCENARIOS } from "./tiering/reused-and-deleted.ts";
import { REUSED_OFFSETS_SCENARIOS } from "./tiering/reused-offsets.ts";
import { UPLOAD_SCENARIOS } from "./tiering/uploads.ts";
import { compactedTransactions } from "./transactions/compacted-transactions.ts";
import { TRANSACTION_SCENARIOS } from "./transactions/transactions.ts";

export const SCENARIOS: readonly Scenario[] = [
  highWatermarkTruncation,
  divergentAfterPowerLoss,
  fastFailover,
  zombieLeader,
  fallenLeader,
  isolatedLeader,
  leaderWithoutFollowers,
  ...ACKS_ONE_SCENARIOS,
  writeFlood,
  fullUplink,
  isrChangeUnderWay,
  isrChangeWithoutAnswer,
  staleIsrProposal,
  joinWhileBehind,
  joinBeforeEpochStart,
  lastReplicaStanding,
  wipedEligibleReplica,
  replacedFailedDisk,
  failedBesideLost,
  brokenDiskAtStart,
  highWatermarkBelowMinIsr,
  uncleanRestart,
  fencedAtStop,
  cleanFlag,
  isrProposalRefusals,
  readBound,
  unopenedTerm,
  voterReplacement,
  ...VOTER_CHANGES,
  wipedVoter,
  oneWayVoter,
  partialPartition,
  votersAtRest,
  isrAtRest,
  ...FAILED_LINKS,
  ...DISTANCE,
  voteAndPowerLoss,
  lostMetadataTail,
  lostMachines,
  corruptedSnapshot,
  bitFlip,
  scrubbedDamage,
  powerLossEverywhere,
  lostTail,
  fullDisk,
  failedSync,
  hungDisk,
  hungFollowerDisks,
  hungIdleDisk,
  slowDisks,
  hungController,
  tornLog,
  idempotence,
  retryAfterTruncation,
  sdkProducer,
  kafkaListener,
  idleProducer,
  producerOfDeletedTopic,
  newProducerOfEmptyLog,
  oversizedFirstBatch,
  refusedFirstBatch,
  producerFlood,
  producerOfDeletedRecords,
  producerIdBlocks,
  producerOfAnotherCluster,
  transactionOfAnotherCluster,
  recreatedTopic,
  lateDeletion,
  retentionBelowHighWatermark,
  crashLoop,
  stalls,
  stalledController,
  clockJump,
  ...wrongClockScenarios,
  rebornBroker,
  impersonation,
  zombieMember,
  rebalanceStorm,
  offsetsOfALiveGroup,
  partitionAddedToAGroup,
  coordinatorDiesInARebalance,
  commitThatNobodyHas,
  ...CONSUMER_GROUP_SCENARIOS,
  ...CLOSED_CONNECTION_SCENARIOS,
  ...DISTANT_CLIENT_SCENARIOS,
  crashAmidACleaning,
  cleaningBelowHighWatermark,
  compactedTransactions,
  ...GOLDEN,
  reassignmentUnderDeaths,
  reassignmentGivenUp,
  ...TRANSACTION_SCENARIOS,
  ...JOURNAL_SCENARIOS,
  ...CLOSED_SEGMENT_SCENARIOS,
  ...RUN_SCENARIOS,
  ...REAL_STORE_SCENARIOS,
  ...UPLOAD_SCENARIOS,
  ...OLDER_METADATA_SCENARIOS,
  ...REUSED_OFFSETS_SCENARIOS,
  ...REUSED_AND_DELETED_SCENARIOS,
  ...TIERED_READ_SCENARIOS,
  ...RESTORE_SCENARIOS,
  ...MIRROR_COPIER_SCENARIOS,
  ...MIRROR_CUT_SCENARIOS,
  ...MIRRORED_LOG_SCENARIOS,
  ...OUTAGE_SCENARIOS,
  ...OVERLOAD_SCENARIOS,
  ...SET_ASIDE_SCENARIOS,
  ...SLOW_CONTROLLERS,
  ...BACKUP_SCENARIOS,
  ...QUEUE_OPERATION_SCENARIOS,
  ...QUEUE_SCENARIOS,
  ...QUEUE_WORKER_SCENARIOS,
  ...ACL_SCENARIOS,
  ...JOB_SCENARIOS,
  ...REPAIR_SCENARIOS,
  ...DEDUPLICATION_SCENARIOS,
  ...SCHEDULE_SCENARIOS,
  ...SCHEDULE_ROUTING_SCENARIOS,
  ...LIMIT_SCENARIOS,
  ...SCHEMA_DEMAND_SCENARIOS,
  ...BACKOFF_SCENARIOS,
  ...PROGRESS_SCENARIOS,
  ...HANDED_ON_SCENARIOS,
  ...SEEK_SCENARIOS,
  ...STREAMS_SCENARIOS,
  ...STREAMS_KEPT_SCENARIOS,
];
