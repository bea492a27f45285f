/** The routes that administer transactions. */
import type { TransactionDescription } from "../../../../client/index.ts";
import { IdQuery } from "../contract.ts";
import { matches, pageOf } from "../paging.ts";
import { type Route, route } from "../route.ts";
import { Transaction, TransactionPage, TransactionsQuery } from "../transactions-contract.ts";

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
        const listed = await admin.listTransactions({ states: query.state && [query.state] });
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
    query: IdQuery,
    handle: async ({ exchange, gateway, params, query }) => {
      await gateway.withAdmin(exchange.caller, (admin) =>
        admin.abortTransaction(query.id ?? params.transactionalId),
      );
    },
  }),
];

function transactionOf({ startTimestampMs, ...transaction }: TransactionDescription) {
  return { ...transaction, startedAtMs: startTimestampMs };
}
