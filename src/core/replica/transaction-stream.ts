/** The messages on a stream of the `transactions` channel, from the broker that opened it. */
import type { TransactionQuestions } from "./transaction-messages.ts";

export interface TransactionsUp extends TransactionQuestions {
  /** The sender's process. */
  readonly incarnationId: string;
  /**
   * Rises with each stream that the sender opens. The receiver ignores streams below the highest that
   * it has seen, because a delayed copy of a marker could end the producer's next transaction.
   */
  readonly streamNumber: number;
}
