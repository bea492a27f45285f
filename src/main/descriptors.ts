/** Limits connections so that they cannot use up the file descriptors that the logs need. */

import { subscribe, unsubscribe } from "node:diagnostics_channel";
import type { Socket } from "node:net";
import type { Listener } from "../core/config/broker-config.ts";

/** HTTP listeners may exceed the bound by this many, so that a full broker answers health checks. */
const HEALTH_CHECKS_COUNT = 16;
const SERVER_SOCKETS = "net.server.socket";

export interface ConnectionsBound {
  readonly listeners: readonly Pick<Listener, "name" | "port" | "protocol">[];
  readonly most: number;
  readonly onRefused: (listener: string) => void;
}

/**
 * Closes new connections beyond `most`, counted over all listeners, until `stop`. This is done here
 * because no listener knows the others' connections, and the gRPC server does not count its own.
 */
export function boundConnections({ listeners, most, onRefused }: ConnectionsBound): {
  stop(): void;
} {
  const byPort = new Map(listeners.map((listener) => [listener.port, listener]));
  let count = 0;
  const onSocket = (message: unknown): void => {
    const { socket } = message as { readonly socket: Socket };
    const listener = byPort.get(socket.localPort ?? -1);
    if (listener === undefined) return;
    if (count >= most + (listener.protocol === "HTTP" ? HEALTH_CHECKS_COUNT : 0)) {
      socket.destroy();
      onRefused(listener.name);
      return;
    }
    count++;
    socket.once("close", () => count--);
  };
  subscribe(SERVER_SOCKETS, onSocket);
  return { stop: () => unsubscribe(SERVER_SOCKETS, onSocket) };
}
