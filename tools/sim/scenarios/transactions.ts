/** The scenarios of transactions. */
import type { Scenario } from "./scenario.ts";
import {
  forgottenClassicProducer,
  markerDiesWithItsLeader,
  markerOfAnEarlierLeaderEpoch,
  markerOfOldCoordinator,
  markerOvertakesPermission,
  openTransactionOutlivesExpiry,
  permissionOfOldCoordinator,
  produceAfterAbort,
  sequencesAcrossTransactions,
  unreachableCoordinator,
} from "./transaction-appends.ts";
import {
  abortOfNothing,
  decisionDiesWithItsCoordinator,
  endTxnOfAClosedConnection,
  epochsRunOut,
  lateEndTxn,
  nextTransactionWaits,
  oldCoordinatorSeesARepeat,
  successorWritesTheMarkers,
  timeoutAfterFailover,
  transactionOfADeletedTopic,
  zombieProducer,
} from "./transaction-coordinator.ts";
import {
  laterOffsetRecordWins,
  offsetsAfterAbort,
  offsetsOfAnOldCoordinator,
  pendingOffsets,
} from "./transaction-offsets.ts";
import { abortedIndexSurvivesRestarts, offsetsOfAnOpenTransaction } from "./transaction-reads.ts";

export const TRANSACTION_SCENARIOS: readonly Scenario[] = [
  sequencesAcrossTransactions,
  openTransactionOutlivesExpiry,
  produceAfterAbort,
  markerOvertakesPermission,
  permissionOfOldCoordinator,
  unreachableCoordinator,
  markerDiesWithItsLeader,
  markerOfOldCoordinator,
  forgottenClassicProducer,
  markerOfAnEarlierLeaderEpoch,
  decisionDiesWithItsCoordinator,
  successorWritesTheMarkers,
  timeoutAfterFailover,
  nextTransactionWaits,
  lateEndTxn,
  endTxnOfAClosedConnection,
  abortOfNothing,
  zombieProducer,
  epochsRunOut,
  transactionOfADeletedTopic,
  oldCoordinatorSeesARepeat,
  pendingOffsets,
  laterOffsetRecordWins,
  offsetsAfterAbort,
  offsetsOfAnOldCoordinator,
  abortedIndexSurvivesRestarts,
  offsetsOfAnOpenTransaction,
];
