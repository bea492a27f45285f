/** What the transaction coordinator and the partition leaders need from each other. */
import type { BrokerId } from "../../../core/model/ids.ts";
import type {
  MarkerResult,
  Verification,
  VerifyPartition,
  WriteMarker,
} from "../../../core/replica/transaction-messages.ts";
import type { FoundTransactionCoordinator } from "./transaction-api.ts";

/** Carries markers to partition leaders. */
export interface MarkerTransport {
  /**
   * Writes the marker directly if `leader` is this broker. The markers of one turn for another broker
   * share a message. Never rejects, and settles with an error when the stream to the leader ends.
   */
  writeMarker(leader: BrokerId, marker: WriteMarker): Promise<MarkerResult>;
}

/** The coordinator as partition leaders see it. */
export interface PartitionVerifier {
  /** Where to send a verification, by this broker's metadata. It does not wait for a missing topic. */
  coordinatorOf(transactionalId: string): FoundTransactionCoordinator;
  /**
   * Runs on the coordinator's broker, and never rejects. It settles when the record that adds the
   * partition is committed, and may first wait for the markers of the previous transaction.
   */
  verifyPartition(request: VerifyPartition): Promise<Verification>;
}
