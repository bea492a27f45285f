/** Bounds a listener's connections so that idle ones cannot keep a health check out. */
import type { IncomingMessage, Server, ServerResponse } from "node:http";
import type { Socket } from "node:net";
import { PIPELINED_COUNT } from "./limits.ts";

/** At the limit, a new connection replaces the one that has been without a request longest. */
export function boundConnections(server: Server, most: number): void {
  /** Requests in progress. The least recently used connection is first. */
  const open = new Map<Socket, number>();
  const change = (socket: Socket, by: number): void => {
    const count = open.get(socket);
    if (count === undefined) return;
    open.delete(socket);
    open.set(socket, count + by);
  };
  server.on("connection", (socket: Socket) => {
    open.set(socket, 0);
    socket.once("close", () => open.delete(socket));
    if (open.size <= most) return;
    const [idle = socket] = [...open].find(([, count]) => count === 0) ?? [];
    open.delete(idle);
    idle.destroy();
  });
  server.prependListener("request", ({ socket }: IncomingMessage, response: ServerResponse) => {
    change(socket, 1);
    // Node parses every request in the bytes that it is given.
    if ((open.get(socket) ?? 0) > PIPELINED_COUNT) socket.destroy();
    response.once("close", () => change(socket, -1));
  });
}
