/** The requests and responses of `/api/v1` for transactions. */
import { z } from "zod";
import { int, page, paging, search, timeMs, topicPartition } from "./contract.ts";

export const TransactionsQuery = z.strictObject({
  ...paging,
  search,
  state: z
    .enum([
      "Empty",
      "Ongoing",
      "PrepareCommit",
      "PrepareAbort",
      "CompleteCommit",
      "CompleteAbort",
      "PrepareEpochFence",
      "Dead",
    ])
    .optional(),
});

/**
 * `GET /api/v1/transactions/{id}`. `POST /api/v1/transactions/{id}/abort` aborts the open
 * transaction, as its timeout would, and answers 204.
 */
export const Transaction = z.object({
  transactionalId: z.string(),
  state: z.string(),
  producerId: int,
  producerEpoch: int,
  coordinator: int,
  timeoutMs: int,
  startedAtMs: timeMs.nullable().describe("Null if no transaction is open"),
  partitions: z.array(z.object(topicPartition)),
});
export type Transaction = z.infer<typeof Transaction>;

/** `GET /api/v1/transactions` */
export const TransactionPage = z.object({ transactions: z.array(Transaction), ...page });
export type TransactionPage = z.infer<typeof TransactionPage>;
