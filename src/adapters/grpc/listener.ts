/** Binds and closes a gRPC server. Used for both the client listener and the internal listener. */
import { lookup } from "node:dns/promises";
import type { Http2Server, Http2Session } from "node:http2";
import type { Socket } from "node:net";
import { type Server, ServerCredentials } from "@grpc/grpc-js";
import { formatAddress } from "../../core/base/text.ts";
import { certificateOf, type VerifiedCertificate } from "../../core/model/certificate.ts";
import { OttlaError } from "../../core/model/errors.ts";
import { type KeepaliveTiming, keepAlive } from "../http2/keepalive.ts";
import { ReceiveWindow, WINDOW_BYTES, type WindowBudget } from "../http2/receive-window.ts";
import type { HostPort } from "../system/dial.ts";
import { findStream } from "./cut-off.ts";

export type { HostPort };

/** Opens a port and hands over each connection after its TLS handshake. */
export interface Acceptor {
  listen(
    address: HostPort,
    onAccepted: (socket: Socket) => void,
  ): Promise<{ readonly port: number; close(): void }>;
}

export interface ListenOptions {
  readonly tls?: Acceptor | undefined;
  /** Default: a silent connection stays open. */
  readonly keepalive?: KeepaliveTiming;
  /** Needed if the server may stop reading a stream. */
  readonly windows?: WindowBudget;
}

/** The ports that grpc-js does not own. */
const acceptorPorts = new WeakMap<Server, { close(): void }>();

/** A session that has ended gracefully leaves its socket open until the peer closes it. */
const openSockets = new WeakMap<Server, Set<Socket>>();

/** How long streams may take to end before their connections are destroyed. */
const CLOSE_GRACE_MS = 1_000;

/**
 * Binds `server`; returns the port, which is the one chosen if 0 was asked for. "" listens on every
 * interface. Rejects with PORT_IN_USE, or INVALID_CONFIG if the address is none of this machine's.
 */
export async function listenOn(
  server: Server,
  { host, port }: HostPort,
  options: ListenOptions = {},
): Promise<number> {
  const { tls } = options;
  if (tls !== undefined) {
    // The TLS of grpc-js cannot reload its files without refusing connections.
    const injector = server.createConnectionInjector(ServerCredentials.createInsecure());
    watchConnections(server, options);
    const listener = await tls.listen({ host, port }, (socket) =>
      injector.injectConnection(socket),
    );
    acceptorPorts.set(server, listener);
    return listener.port;
  }
  if (host !== "") return bind(server, { host: await resolved(host), port }, options);
  try {
    return await bind(server, { host: "::", port }, options);
  } catch (thrown) {
    // A machine without IPv6.
    if (thrown instanceof OttlaError && thrown.code === "PORT_IN_USE") throw thrown;
    return bind(server, { host: "0.0.0.0", port }, options);
  }
}

/** Resolves to one address. Given a name with several, grpc-js succeeds if any of them is free. */
async function resolved(host: string): Promise<string> {
  try {
    return (await lookup(host)).address;
  } catch (thrown) {
    throw new OttlaError("INVALID_CONFIG", `listeners: the host "${host}" cannot be resolved`, {
      cause: thrown,
      field: "listeners",
    });
  }
}

function bind(server: Server, address: HostPort, options: ListenOptions): Promise<number> {
  const target = formatAddress(address);
  return new Promise((resolve, reject) => {
    server.bindAsync(target, ServerCredentials.createInsecure(), (error, port) => {
      if (error === null) {
        watchConnections(server, options);
        resolve(port);
        return;
      }
      const inUse = error.message.includes("EADDRINUSE");
      reject(
        new OttlaError(
          inUse ? "PORT_IN_USE" : "INVALID_CONFIG",
          inUse
            ? `listeners: ${target} is in use by another process`
            : `listeners: cannot listen on ${target}: ${error.message}`,
          { cause: error, field: "listeners" },
        ),
      );
    });
  });
}

/** The internals of grpc-js that list a server's connections. */
interface Below {
  readonly http2Servers: ReadonlyMap<Http2Server, { readonly sessions: Set<Http2Session> }>;
}

/** grpc-js's server ignores its option for the window, and its pings time out behind bulk data. */
function watchConnections(server: Server, { keepalive, windows }: ListenOptions): void {
  const sockets = new Set<Socket>();
  openSockets.set(server, sockets);
  for (const http2Server of (server as unknown as Below).http2Servers.keys()) {
    http2Server.updateSettings({ initialWindowSize: WINDOW_BYTES.least });
    // Node's own listener runs next, and emits the socket's session.
    http2Server.prependListener("connection", (socket: Socket) => {
      sockets.add(socket);
      socket.once("close", () => sockets.delete(socket));
      http2Server.once("session", (session) => {
        if (keepalive !== undefined) keepAlive(session, socket, keepalive);
        const window = new ReceiveWindow(session, windows);
        session.on("stream", (stream) => window.watch(stream));
      });
    });
  }
}

/** Settles when the port is free and no connection is left; what still runs is cut off. */
export function closeServer(server: Server): Promise<void> {
  acceptorPorts.get(server)?.close();
  const { http2Servers } = server as unknown as Below;
  // `tryShutdown` waits for the callback of each session's `close`, which a destroyed one never calls.
  for (const { sessions } of http2Servers.values()) {
    for (const session of sessions) if (session.destroyed) sessions.delete(session);
  }
  // Without channelz, `forceShutdown` finds no connections.
  const cut = (): void => {
    for (const socket of openSockets.get(server) ?? []) socket.destroy();
  };
  return new Promise((resolve) => {
    // A health watcher or a frozen peer would block the shutdown.
    const grace = setTimeout(cut, CLOSE_GRACE_MS);
    server.tryShutdown(() => {
      clearTimeout(grace);
      // A session ends without waiting for a frozen peer to close its half of the connection.
      cut();
      resolve();
    });
  });
}

/**
 * What the client proved in its TLS handshake. `call` is the call of a handler or of an interceptor.
 * Ask when the call begins: a closed connection has no certificate.
 */
export function certificateOfCall(call: object): VerifiedCertificate | undefined {
  return certificateOf(findStream(call)?.session?.socket);
}
