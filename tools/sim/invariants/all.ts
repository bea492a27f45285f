/** Every invariant that a run of the cluster checks after each event that could have broken it. */
import { recordsToImage } from "../../../src/core/metadata/delta.ts";
import { decodeRecords } from "../../../src/core/metadata/record-codec.ts";
import type { Invariant, RunContext } from "../observers/run-context.ts";
import { partitionMetadata } from "./controller/c-partition-metadata.ts";
import { isrMembers } from "./controller/c3-isr-members.ts";
import { cleanElection } from "./controller/c7-clean-election.ts";
import { alterPartition } from "./controller/c8-alter-partition.ts";
import { registration } from "./controller/c10-registration.ts";
import { topicIdentity } from "./controller/c14-topic-identity.ts";
import { activeController } from "./controller/c16-active-controller.ts";
import { topicLimits } from "./controller/c17-topic-limits.ts";
import { oneOwner } from "./groups/g1-one-owner.ts";
import { generations } from "./groups/g2-generations.ts";
import { fencedMembers } from "./groups/g3-fenced-members.ts";
import { memberEpochs } from "./groups/g10-member-epochs.ts";
import { consumerGroupLog } from "./groups/g14-consumer-group-log.ts";
import { offsets } from "./groups/o1-offsets.ts";
import { offsetsStay } from "./groups/o4-offsets-stay.ts";
import { noGrowth } from "./liveness/l10-no-growth.ts";
import { noAcknowledgedLoss } from "./partitions/p1-no-acknowledged-loss.ts";
import { committedImmutable } from "./partitions/p2-committed-immutable.ts";
import { logMatching } from "./partitions/p3-log-matching.ts";
import { servedHighWatermark } from "./partitions/p5-served-high-watermark.ts";
import { offsetsInOrder } from "./partitions/p6-offsets-in-order.ts";
import { maximalIsr } from "./partitions/p10-maximal-isr.ts";
import { leaderEpochs } from "./partitions/p11-leader-epochs.ts";
import { truncation } from "./partitions/p12-truncation.ts";
import { fencing } from "./partitions/p13-fencing.ts";
import { staleLeader } from "./partitions/p14-stale-leader.ts";
import { ackTruth } from "./partitions/p16-ack-truth.ts";
import { refusedNotAppended } from "./partitions/p18-refused-not-appended.ts";
import { cleanedIsCommitted } from "./partitions/p19-cleaned-committed.ts";
import { compaction } from "./partitions/p20-compaction.ts";
import { compactedTransactions } from "./partitions/p20-transactions.ts";
import { storedBytes } from "./partitions/p21-bytes.ts";
import { timestamps } from "./partitions/p22-timestamps.ts";
import { oneFetcher } from "./partitions/p23-one-fetcher.ts";
import { writeFence } from "./partitions/p25-write-fence.ts";
import { noDuplicates } from "./producers/i2-no-duplicates.ts";
import { retries } from "./producers/i3-retries.ts";
import { producerState } from "./producers/i5-producer-state.ts";
import { producerIds } from "./producers/i7-producer-ids.ts";
import { quorumInvariants } from "./quorum.ts";
import { controllerHistory } from "./raft/r20-controller-history.ts";
import { uniqueIds } from "./raft/r21-unique-ids.ts";
import { recovery } from "./storage/s1-recovery.ts";
import { durableReports } from "./storage/s2-durable-reports.ts";
import { lostTail } from "./storage/s3-lost-tail.ts";
import { tieredStorage } from "./storage/u-tiered-storage.ts";
import { coordinatorLog } from "./transactions/t2-coordinator-log.ts";
import { markers } from "./transactions/t4-markers.ts";
import { stableOffset } from "./transactions/t8-stable-offset.ts";

export function allInvariants(context: RunContext): readonly Invariant[] {
  return [
    ...quorumInvariants(context, {
      load: ({ index, term, bytes }) => recordsToImage(decodeRecords(bytes), index, term),
    }),
    controllerHistory(context),
    uniqueIds(context),
    partitionMetadata(context),
    isrMembers(context),
    cleanElection(context),
    alterPartition(context),
    registration(context),
    topicIdentity(context),
    topicLimits(context),
    activeController(context),
    noAcknowledgedLoss(context),
    committedImmutable(context),
    logMatching(context),
    servedHighWatermark(context),
    offsetsInOrder(context),
    maximalIsr(context),
    leaderEpochs(context),
    truncation(context),
    fencing(context),
    staleLeader(context),
    ackTruth(context),
    refusedNotAppended(context),
    compaction(context),
    compactedTransactions(context),
    cleanedIsCommitted(context),
    storedBytes(context),
    timestamps(context),
    oneFetcher(context),
    writeFence(context),
    oneOwner(context),
    generations(context),
    fencedMembers(context),
    memberEpochs(context),
    consumerGroupLog(context),
    offsets(context),
    offsetsStay(context),
    noDuplicates(context),
    retries(context),
    producerState(context),
    producerIds(context),
    coordinatorLog(context),
    markers(context),
    stableOffset(context),
    recovery(context),
    durableReports(context),
    lostTail(context),
    tieredStorage(context),
    noGrowth(context),
  ];
}
