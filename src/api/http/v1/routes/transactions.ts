/** The routes that administer transactions. */
import type { TransactionDescription } from "../../../../client/index.ts";
import { abortResult } from "../../../services/inspect/abort-result.ts";
import { IdQuery } from "../contract.ts";
import { matches, pageOf } from "../paging.ts";
import { type Route, route } from "../route.ts";
import {
  AbortQuery,
  AbortResult,
  Transaction,
  TransactionPage,
  TransactionsQuery,
} from "../transactions-contract.ts";

/** Longer than a failover. A list that lacks a coordinator fails, and should do so soon. */
const PATIENCE_MS = 8_000;

export const TRANSACTION_ROUTES: readonly Route[] = [
  route({
    method: "GET",
    path: "/transactions",
    api: "admin",
    name: "listTransactions",
    summary: "List transactional ids",
    query: TransactionsQuery,
    response: TransactionPage,
    handle: ({ exchange, gateway, query }) =>
      gateway.withAdmin(exchange.caller, async (admin) => {
        const listed = await admin.listTransactions({
          states: query.state && [query.state],
          timeoutMs: PATIENCE_MS,
        });
        const found = listed.filter(({ transactionalId }) =>
          matches(transactionalId, query.search),
        );
        const [shown, page] = pageOf(found, query);
        // Only an open transaction has partitions.
        const open = shown.filter(({ startTimestampMs }) => startTimestampMs !== null);
        const ids = open.map(({ transactionalId }) => transactionalId);
        const described = ids.length === 0 ? [] : await admin.describeTransactions(ids);
        const byId = new Map(described.map((each) => [each.transactionalId, each]));
        const transactions = shown.map((each) =>
          transactionOf(byId.get(each.transactionalId) ?? { ...each, partitions: [] }),
        );
        return { transactions, ...page };
      }),
  }),
  route({
    method: "GET",
    path: "/transactions/{transactionalId}",
    api: "admin",
    name: "getTransaction",
    summary: "Describe a transactional id and its open transaction",
    query: IdQuery,
    response: Transaction,
    handle: async ({ exchange, gateway, params, query }) => {
      const [described] = await gateway.withAdmin(exchange.caller, (admin) =>
        admin.describeTransactions([query.id ?? params.transactionalId]),
      );
      return transactionOf(described as TransactionDescription);
    },
  }),
  route({
    method: "POST",
    path: "/transactions/{transactionalId}/abort",
    api: "admin",
    name: "abortTransaction",
    summary: "Abort the open transaction, if there is one",
    query: AbortQuery,
    response: AbortResult,
    handle: async ({ exchange, gateway, params, query }) => {
      const id = query.id ?? params.transactionalId;
      const { aborted } = await gateway.withAdmin(exchange.caller, (admin) =>
        admin.abortTransaction(id, { startTimestampMs: query.startedAtMs }),
      );
      return abortResult(id, aborted, query.startedAtMs !== undefined);
    },
  }),
];

function transactionOf({ startTimestampMs, ...transaction }: TransactionDescription) {
  return { hasHiddenTopics: false, ...transaction, startedAtMs: startTimestampMs };
}
