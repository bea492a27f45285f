/** Every scenario, in the order in which they run. */

import { ACL_SCENARIOS } from "./acls.ts";
import { bitFlip } from "./bit-flip.ts";
import { brokenDiskAtStart } from "./broken-disk-at-start.ts";
import { cleanFlag } from "./clean-flag.ts";
import { clockJump } from "./clock-jump.ts";
import { compactedTransactions } from "./compacted-transactions.ts";
import { CONSUMER_GROUP_SCENARIOS } from "./consumer-groups.ts";
import { commitThatNobodyHas, coordinatorDiesInARebalance } from "./coordinator-dies.ts";
import { corruptedSnapshot } from "./corrupted-snapshot.ts";
import { cleaningBelowHighWatermark, crashAmidACleaning } from "./crash-amid-a-cleaning.ts";
import { crashLoop } from "./crash-loop.ts";
import { divergentAfterPowerLoss } from "./divergent-after-power-loss.ts";
import { failedBesideLost } from "./failed-beside-lost.ts";
import { failedSync } from "./failed-sync.ts";
import { fallenLeader } from "./fallen-leader.ts";
import { fastFailover } from "./fast-failover.ts";
import { fullDisk } from "./full-disk.ts";
import { GOLDEN } from "./golden.ts";
import { highWatermarkBelowMinIsr } from "./high-watermark-below-min-isr.ts";
import { highWatermarkTruncation } from "./high-watermark-truncation.ts";
import { hungController } from "./hung-controller.ts";
import { hungDisk } from "./hung-disk.ts";
import { hungFollowerDisks } from "./hung-follower-disks.ts";
import { hungIdleDisk } from "./hung-idle-disk.ts";
import { idempotence } from "./idempotence.ts";
import { idleProducer, producerOfDeletedRecords, producerOfDeletedTopic } from "./idle-producer.ts";
import { impersonation } from "./impersonation.ts";
import { isolatedLeader } from "./isolated-leader.ts";
import { isrChangeUnderWay } from "./isr-change-under-way.ts";
import { isrChangeWithoutAnswer } from "./isr-change-without-answer.ts";
import { isrProposalRefusals } from "./isr-proposal-refusals.ts";
import { joinBeforeEpochStart } from "./join-before-epoch-start.ts";
import { joinWhileBehind } from "./join-while-behind.ts";
import { JOURNAL_SCENARIOS } from "./journal.ts";
import { kafkaListener } from "./kafka-listener.ts";
import { lastReplicaStanding } from "./last-replica-standing.ts";
import { leaderWithoutFollowers } from "./leader-without-followers.ts";
import { lostMetadataTail } from "./lost-metadata-tail.ts";
import { lostTail } from "./lost-tail.ts";
import { offsetsOfALiveGroup } from "./offsets-of-a-live-group.ts";
import { oneWayVoter } from "./one-way-voter.ts";
import { OUTAGE_SCENARIOS } from "./outage.ts";
import { OVERLOAD_SCENARIOS } from "./overload.ts";
import { partialPartition } from "./partial-partition.ts";
import { powerLossEverywhere } from "./power-loss-everywhere.ts";
import { producerIdBlocks } from "./producer-id-blocks.ts";
import { QUEUE_SCENARIOS } from "./queues.ts";
import { readBound } from "./read-bound.ts";
import { reassignmentGivenUp, reassignmentUnderDeaths } from "./reassignment.ts";
import { JOB_SCENARIOS } from "./reassignment-jobs.ts";
import { rebalanceStorm } from "./rebalance-storm.ts";
import { rebornBroker } from "./reborn-broker.ts";
import { recreatedTopic } from "./recreated-topic.ts";
import { replacedFailedDisk } from "./replaced-failed-disk.ts";
import { retentionBelowHighWatermark } from "./retention-below-high-watermark.ts";
import { retryAfterTruncation } from "./retry-after-truncation.ts";
import type { Scenario } from "./scenario.ts";
import { scrubbedDamage } from "./scrubbed-damage.ts";
import { sdkProducer } from "./sdk-producer.ts";
import { slowDisks } from "./slow-disks.ts";
import { staleIsrProposal } from "./stale-isr-proposal.ts";
import { stalledController } from "./stalled-controller.ts";
import { stalls } from "./stalls.ts";
import { tornLog } from "./torn-log.ts";
import { TRANSACTION_SCENARIOS } from "./transactions.ts";
import { uncleanRestart } from "./unclean-restart.ts";
import { unopenedTerm } from "./unopened-term.ts";
import { voteAndPowerLoss } from "./vote-and-power-loss.ts";
import { voterReplacement } from "./voter-replacement.ts";
import { wipedEligibleReplica } from "./wiped-eligible-replica.ts";
import { wipedVoter } from "./wiped-voter.ts";
import { zombieLeader } from "./zombie-leader.ts";
import { zombieMember } from "./zombie-member.ts";

export const SCENARIOS: readonly Scenario[] = [
  highWatermarkTruncation,
  divergentAfterPowerLoss,
  fastFailover,
  zombieLeader,
  fallenLeader,
  isolatedLeader,
  leaderWithoutFollowers,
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
  cleanFlag,
  isrProposalRefusals,
  readBound,
  unopenedTerm,
  voterReplacement,
  wipedVoter,
  oneWayVoter,
  partialPartition,
  voteAndPowerLoss,
  lostMetadataTail,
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
  producerOfDeletedRecords,
  producerIdBlocks,
  recreatedTopic,
  retentionBelowHighWatermark,
  crashLoop,
  stalls,
  stalledController,
  clockJump,
  rebornBroker,
  impersonation,
  zombieMember,
  rebalanceStorm,
  offsetsOfALiveGroup,
  coordinatorDiesInARebalance,
  commitThatNobodyHas,
  ...CONSUMER_GROUP_SCENARIOS,
  crashAmidACleaning,
  cleaningBelowHighWatermark,
  compactedTransactions,
  ...GOLDEN,
  reassignmentUnderDeaths,
  reassignmentGivenUp,
  ...TRANSACTION_SCENARIOS,
  ...JOURNAL_SCENARIOS,
  ...OUTAGE_SCENARIOS,
  ...OVERLOAD_SCENARIOS,
  ...QUEUE_SCENARIOS,
  ...ACL_SCENARIOS,
  ...JOB_SCENARIOS,
];
