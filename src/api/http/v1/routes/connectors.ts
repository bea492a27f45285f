/** The route that shows what the copies of `ottla connect` report. */
import { connectorNames, readStatuses } from "../../../../connect/status/read.ts";
import { ConnectorPage, ConnectorsQuery } from "../connectors-contract.ts";
import { topicNames } from "../internal.ts";
import { matches, pageOf } from "../paging.ts";
import { type Route, route } from "../route.ts";
import { withOperator } from "./operator.ts";

export const CONNECTOR_ROUTES: readonly Route[] = [
  route({
    method: "GET",
    path: "/connectors",
    api: "admin",
    name: "listConnectors",
    summary: "List connectors by name, with their state, lag and errors",
    query: ConnectorsQuery,
    response: ConnectorPage,
    handle: async (call) => {
      const names = connectorNames(topicNames(call.exchange.broker.image()).all);
      const found = names.filter((name) => matches(name, call.query.search));
      const [shown, page] = pageOf(found, call.query);
      const connectors = await withOperator(call, (operator) => readStatuses(operator, shown));
      return { connectors, ...page };
    },
  }),
];
