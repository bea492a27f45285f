/** Passes an HTTP request on to a broker that is up. */
import {
  request as httpRequest,
  type IncomingHttpHeaders,
  type IncomingMessage,
  type ServerResponse,
} from "node:http";
import { connect, type Socket } from "node:net";
import { OttlaError } from "../../../core/model/errors.ts";
import { LOOPBACK } from "../../../main/local-cluster.ts";
import { PULSE_MS, type Pulse } from "./pulse.ts";

/**
 * Tries the ports in order and returns the first response. A write moves on to the next broker only
 * if the connection was refused, because a broker that took it may have applied it. A broker that
 * does not respond is skipped, or abandoned, as long as another one responds.
 */
export async function forward(
  request: IncomingMessage,
  response: ServerResponse,
  ports: readonly number[],
  pulse: Pulse,
): Promise<IncomingMessage> {
  const isRead = request.method === "GET" || request.method === "HEAD";
  for (const [index, port] of ports.entries()) {
    const isReplaceable = async (others: readonly number[]): Promise<boolean> =>
      !(await pulse.responds(port)) &&
      (await Promise.all(others.map((other) => pulse.responds(other)))).includes(true);
    if (await isReplaceable(ports.slice(index + 1))) continue;
    const socket = await connected(port);
    if (socket === undefined) continue;
    const watch = setInterval(async () => {
      if (await isReplaceable(ports)) socket.destroy();
    }, PULSE_MS).unref();
    socket.once("close", () => clearInterval(watch));
    if (response.destroyed) socket.destroy();
    else response.once("close", () => socket.destroy());
    const answer = await exchange(request, socket, isRead);
    if (answer !== undefined) return answer;
    if (response.destroyed) break;
    if (isRead) continue;
    const message = "the broker stopped answering; the change may have been applied";
    throw new OttlaError("BROKER_NOT_AVAILABLE", message);
  }
  throw new OttlaError("BROKER_NOT_AVAILABLE", "no broker answers; see the output of ottla dev");
}

/** The headers without those that describe one connection. */
export function endToEnd(headers: IncomingHttpHeaders): IncomingHttpHeaders {
  const { connection: _connection, "keep-alive": _keepAlive, expect: _expect, ...rest } = headers;
  return rest;
}

function connected(port: number): Promise<Socket | undefined> {
  return new Promise((resolve) => {
    const socket = connect({ host: LOOPBACK, port, noDelay: true }, () => resolve(socket));
    socket.on("error", () => resolve(undefined));
  });
}

function exchange(
  request: IncomingMessage,
  socket: Socket,
  isRead: boolean,
): Promise<IncomingMessage | undefined> {
  const { method, url: path } = request;
  // Otherwise a broker that refuses a body closes at once, and the reset discards its response.
  const headers = { ...endToEnd(request.headers), connection: "keep-alive" };
  return new Promise((resolve) => {
    const options = { method, path, headers, createConnection: () => socket };
    const outgoing = httpRequest(options, resolve);
    outgoing.on("error", () => resolve(undefined)).on("close", () => resolve(undefined));
    // The rest of a refused body is discarded, so that the client can finish sending it.
    socket.once("close", () => request.unpipe(outgoing).resume());
    if (isRead) outgoing.end();
    else request.pipe(outgoing);
  });
}
