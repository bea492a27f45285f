/** `/api/v1`: its route table, and the router. */

import { z } from "zod";
import { HttpError, invalid, shown } from "../errors.ts";
import type { Exchange } from "../exchange.ts";
import { bodyText, JSON_TYPE, parseBody, validated } from "../json-body.ts";
import { ApiInfo } from "./cluster-contract.ts";
import { BASE_PATH, openApiDocument } from "./openapi.ts";
import { type Route, route, SENT } from "./route.ts";
import { ACCESS_ROUTES } from "./routes/access.ts";
import { BACKUP_ROUTES } from "./routes/backups.ts";
import { CLUSTER_ROUTES } from "./routes/cluster.ts";
import { CONNECTOR_ROUTES } from "./routes/connectors.ts";
import { GROUP_ROUTES } from "./routes/groups.ts";
import { IMPORT_ROUTES } from "./routes/imports.ts";
import { MIRROR_ROUTES } from "./routes/mirrors.ts";
import { OPERATION_ROUTES } from "./routes/operations.ts";
import { QUEUE_ROUTES } from "./routes/queues.ts";
import { RECORD_ROUTES } from "./routes/records.ts";
import { REPLICA_ROUTES } from "./routes/replicas.ts";
import { SCHEDULE_ROUTES } from "./routes/schedules.ts";
import { SESSION_ROUTES } from "./routes/session.ts";
import { STREAMS_ROUTES } from "./routes/streams.ts";
import { SUBJECT_ROUTES } from "./routes/subjects.ts";
import { TOPIC_ROUTES } from "./routes/topics.ts";
import { TRANSACTION_ROUTES } from "./routes/transactions.ts";

/** By listener. Building the OpenAPI document takes tens of milliseconds. */
const DOCUMENTS = new WeakMap<object, ReturnType<typeof openApiDocument>>();

export const ROUTES: readonly Route[] = [
  route({
    method: "GET",
    path: "",
    name: "getInfo",
    summary: "Identify the broker and the APIs that this listener serves",
    response: ApiInfo,
    handle: async ({ exchange: { broker, context } }) => {
      return { version: context.version, brokerId: broker.brokerId, apis: context.names };
    },
  }),
  route({
    method: "GET",
    path: "/openapi.json",
    name: "getOpenApi",
    summary: "Describe the routes that this listener serves",
    response: z.looseObject({}),
    handle: async ({ exchange }) => {
      const { context } = exchange;
      const served = ROUTES.filter((each) => isEnabled(each, exchange));
      const document = DOCUMENTS.get(context) ?? openApiDocument(served, context.version);
      DOCUMENTS.set(context, document);
      return document;
    },
  }),
  ...SESSION_ROUTES,
  ...CLUSTER_ROUTES,
  ...OPERATION_ROUTES,
  ...TOPIC_ROUTES,
  ...RECORD_ROUTES,
  ...IMPORT_ROUTES,
  ...REPLICA_ROUTES,
  ...SUBJECT_ROUTES,
  ...GROUP_ROUTES,
  ...QUEUE_ROUTES,
  ...STREAMS_ROUTES,
  ...CONNECTOR_ROUTES,
  ...TRANSACTION_ROUTES,
  ...SCHEDULE_ROUTES,
  ...BACKUP_ROUTES,
  ...MIRROR_ROUTES,
  ...ACCESS_ROUTES,
];

const NO_QUERY = z.strictObject({});

const MATCHERS = ROUTES.map((each) => {
  const pattern = each.path.replaceAll(".", "\\.").replace(/\{(\w+)\}/g, "(?<$1>[^/]+)");
  return { route: each, pattern: new RegExp(`^${BASE_PATH}${pattern}/?$`) };
});

export async function serve(exchange: Exchange): Promise<void> {
  const { found, params } = find(exchange);
  exchange.route = `${found.method} ${BASE_PATH}${found.path}`;
  if (!isEnabled(found, exchange)) {
    const message = `this listener does not serve the ${found.api} API; add ${found.api} to http.apis`;
    throw new HttpError(403, "INVALID_REQUEST", message, "path");
  }
  const query = validated(found.query ?? NO_QUERY, queryOf(exchange));
  const body =
    found.body &&
    validated(found.body, await parseBody(exchange, await bodyText(exchange, [JSON_TYPE])));
  const gateway = await exchange.context.gateway();
  const result = await found.handle({ exchange, gateway, params, query, body });
  if (result === SENT) return;
  if (found.response === undefined) exchange.response.writeHead(204).end();
  else await exchange.sendJson(found.status ?? 200, JSON.stringify(result));
}

function isEnabled({ api }: Route, { context }: Exchange): boolean {
  return api === undefined || context.names.includes(api);
}

function find({ method, path, response }: Exchange) {
  const matching = MATCHERS.filter(({ pattern }) => pattern.test(path));
  const wanted = method === "HEAD" ? "GET" : method;
  const match = matching.find((each) => each.route.method === wanted);
  if (match !== undefined) {
    const escaped = Object.entries(match.pattern.exec(path)?.groups ?? {});
    const params = Object.fromEntries(escaped.map(([name, text]) => [name, decoded(name, text)]));
    return { found: match.route, params };
  }
  if (matching.length === 0) {
    const message = `the path ${shown(path)} does not exist; ${BASE_PATH}/openapi.json lists the routes`;
    throw new HttpError(404, "INVALID_REQUEST", message, "path");
  }
  const allowed = matching.map((each) => each.route.method).join(", ");
  response.setHeader("allow", allowed);
  throw new HttpError(405, "INVALID_REQUEST", `the method is ${method}; expected ${allowed}`);
}

function decoded(name: string, text: string): string {
  try {
    return decodeURIComponent(text);
  } catch {
    throw invalid(name, text, "expected percent-encoded UTF-8");
  }
}

function queryOf({ query }: Exchange): Readonly<Record<string, string>> {
  const seen = new Set<string>();
  for (const [name, value] of query) {
    if (seen.has(name))
      throw invalid(name.slice(0, 100), value, "expected the parameter only once");
    seen.add(name);
  }
  return Object.fromEntries(query);
}
