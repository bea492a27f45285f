/**
 * The console's address under `ottla dev`. The supervisor serves it, so it outlives any broker. It
 * answers the tour's routes itself and forwards every other request to a broker that is up.
 */
import { once } from "node:events";
import { createServer, type IncomingMessage, type Server, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { json } from "node:stream/consumers";
import { pipeline } from "node:stream/promises";
import { HTTP_TIMEOUTS } from "../../../adapters/network/http-timeouts.ts";
import { refuseSharedPorts } from "../../../adapters/network/shared-ports.ts";
import { checkHost, checkOrigin, SECURITY_HEADERS } from "../../../api/http/browser-checks.ts";
import { errorBody, HttpError, shown, statusOf } from "../../../api/http/errors.ts";
import { HTTP_LIMITS } from "../../../api/http/limits.ts";
import { toOttlaError } from "../../../core/model/errors.ts";
import { LOOPBACK } from "../../../main/local-cluster.ts";
import { note } from "../../output.ts";
import { endToEnd, forward } from "./forward.ts";
import { Pulse } from "./pulse.ts";
import { type Supervised, Tour } from "./tour.ts";

export interface ConsoleServerOptions {
  readonly cluster: Supervised;
  /** If it is in use, the server takes a free port. */
  readonly port: number;
  readonly allowedHosts: readonly string[];
}

export interface ConsoleServer {
  readonly url: string;
  close(): Promise<void>;
}

const TOUR_PATH = /^\/api\/v1\/tour(?:\/|$)/;
/** As on a broker's listener, a request may carry two cursors. */
const HEADER_BYTES = 32 * 1024;

/** Each route answers with the tour's state. */
const ROUTES = new Map<string, (tour: Tour) => Promise<void> | void>([
  ["GET /api/v1/tour", () => undefined],
  ["POST /api/v1/tour/consumers", (tour) => tour.addConsumer()],
  ["DELETE /api/v1/tour/consumers", (tour) => tour.removeConsumer()],
  ["POST /api/v1/tour/kill-leader", (tour) => tour.killLeader()],
  ["POST /api/v1/tour/restart", (tour) => tour.restart()],
]);

export async function startConsoleServer(options: ConsoleServerOptions): Promise<ConsoleServer> {
  const tour = new Tour(options.cluster);
  const pulse = new Pulse();
  const server = createServer(
    { ...HTTP_TIMEOUTS, maxHeaderSize: HEADER_BYTES },
    (request, response) => {
      serve(options, tour, pulse, request, response).catch((thrown: unknown) =>
        refuse(response, thrown),
      );
    },
  );
  server.maxConnections = HTTP_LIMITS.connectionsCount;
  await listen(server, options.port).catch(() => listen(server, 0));
  server.on("error", (error) => note(`the console's listener failed: ${error.message}`));
  return {
    url: `http://${LOOPBACK}:${(server.address() as AddressInfo).port}/console/`,
    close: async () => {
      server.close();
      server.closeAllConnections();
      await tour.close();
    },
  };
}

async function listen(server: Server, port: number): Promise<void> {
  await refuseSharedPorts([{ host: LOOPBACK, port }]);
  await once(server.listen({ port, host: LOOPBACK }), "listening");
}

async function serve(
  { allowedHosts, cluster }: ConsoleServerOptions,
  tour: Tour,
  pulse: Pulse,
  request: IncomingMessage,
  response: ServerResponse,
): Promise<void> {
  const { headers, method = "GET", url = "" } = request;
  checkHost(headers, allowedHosts);
  checkOrigin(method, headers);
  const [path = ""] = url.split("?");
  if (TOUR_PATH.test(path)) {
    const act = ROUTES.get(`${method} ${path}`);
    if (act === undefined) {
      const message = `the tour has no route ${shown(`${method} ${path}`)}; expected ${[...ROUTES.keys()].join(", ")}`;
      throw new HttpError(404, "INVALID_REQUEST", message, "path");
    }
    await act(tour);
    return sendJson(response, 200, tour.state());
  }
  const ports = cluster.brokers.filter(({ isReady }) => isReady).map(({ httpPort }) => httpPort);
  const answer = await forward(request, response, ports, pulse);
  if (method === "GET" && path === "/api/v1" && answer.statusCode === 200) {
    // The console offers the tour if this list names it.
    const info = (await json(answer)) as { readonly apis: readonly string[] };
    return sendJson(response, 200, { ...info, apis: [...info.apis, "tour"] });
  }
  response.writeHead(answer.statusCode ?? 502, endToEnd(answer.headers));
  await pipeline(answer, response);
}

function refuse(response: ServerResponse, thrown: unknown): void {
  if (response.headersSent || response.destroyed) {
    response.destroy();
    return;
  }
  const error = toOttlaError(thrown);
  if (error.code === "UNKNOWN_SERVER_ERROR") note(`a console request failed: ${error.message}`);
  sendJson(response, statusOf(error), errorBody(error));
}

function sendJson(response: ServerResponse, status: number, body: unknown): void {
  response.writeHead(status, {
    ...SECURITY_HEADERS,
    "content-type": "application/json; charset=utf-8",
    "cache-control": "no-store",
  });
  response.end(`${JSON.stringify(body)}\n`);
}
