/** The requests and responses of `/api/v1` for transactions. */

import { z } from "zod";
import { OUTCOMES } from "../../../core/model/outcome.ts";
import { TRANSACTION_STATES } from "../../../core/transaction/calls.ts";
import { IdQuery, int, page, paging, search, timeMs, topicPartition, whole } from "./contract.ts";

export const TransactionsQuery = z.strictObject({
  ...paging,
  search,
  state: z.enum(TRANSACTION_STATES).optional(),
});

/** `GET /api/v1/transactions/{id}` */
export const Transaction = z.object({
  transactionalId: z.string(),
  state: z.string(),
  producerId: int,
  producerEpoch: int,
  coordinator: int,
  timeoutMs: int,
  startedAtMs: timeMs.nullable().describe("Null if no transaction is open"),
  partitions: z.array(z.object(topicPartition)),
  hasHiddenTopics: z
    .boolean()
    .describe("Whether partitions are left out for lack of Describe on their topics"),
});
export type Transaction = z.infer<typeof Transaction>;

/** `GET /api/v1/transactions` */
export const TransactionPage = z.object({ transactions: z.array(Transaction), ...page });
export type TransactionPage = z.infer<typeof TransactionPage>;

/** `POST /api/v1/transactions/{id}/abort` aborts the open transaction, as its timeout would. */
export const AbortQuery = IdQuery.extend({
  startedAtMs: whole(0, Number.MAX_SAFE_INTEGER)
    .optional()
    .describe(
      "Abort only the transaction that began then; 409 if it has committed or is no longer known",
    ),
});

export const AbortResult = z.object({ outcome: z.enum(OUTCOMES), message: z.string() });
export type AbortResult = z.infer<typeof AbortResult>;
