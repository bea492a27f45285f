/** Opens a TCP port. */
import { type AddressInfo, createServer, type Server, type Socket } from "node:net";
import { OttlaError } from "../../core/model/errors.ts";
import type { Logger } from "../../ports/logger.ts";
import type { PeerAddress } from "../../ports/peer-network.ts";

/** TCP keepalive detects a peer that has vanished, even on an idle connection. */
const KEEP_ALIVE_MS = 60_000;
/** Node's default. */
const BACKLOG_COUNT = 511;

export interface TcpListener {
  /** The bound port, which the operating system chooses if port 0 was requested. */
  readonly port: number;
  /** Frees the port at once, and leaves open connections alone. */
  close(): void;
}

/** Sockets arrive paused. Rejects with PORT_IN_USE, or INVALID_CONFIG for a foreign address. */
export async function listenTcp(
  { host, port }: PeerAddress,
  onSocket: (socket: Socket) => void,
  options: { readonly logger: Logger; readonly backlogCount: number | undefined },
): Promise<TcpListener> {
  const server = createServer({
    pauseOnConnect: true,
    noDelay: true,
    keepAlive: true,
    keepAliveInitialDelay: KEEP_ALIVE_MS,
  });
  server.on("connection", onSocket);
  await listen(server, { host, port }, options.backlogCount ?? BACKLOG_COUNT);
  server.on("error", (error) => options.logger.warn("a listener failed", { host, port, error }));
  return { port: (server.address() as AddressInfo).port, close: () => void server.close() };
}

/** A dual-stack socket reports IPv4 addresses in IPv4-mapped IPv6 form. */
export function plainAddress(address: string): string {
  return address.startsWith("::ffff:") ? address.slice("::ffff:".length) : address;
}

async function listen(server: Server, address: PeerAddress, backlog: number): Promise<void> {
  if (address.host !== "") return bind(server, address, backlog);
  try {
    await bind(server, { host: "::", port: address.port }, backlog);
  } catch (thrown) {
    // Fall back to IPv4 on a machine without IPv6.
    if (thrown instanceof OttlaError && thrown.code === "PORT_IN_USE") throw thrown;
    await bind(server, { host: "0.0.0.0", port: address.port }, backlog);
  }
}

function bind(server: Server, { host, port }: PeerAddress, backlog: number): Promise<void> {
  return new Promise((resolve, reject) => {
    const onError = (error: NodeJS.ErrnoException): void => {
      const inUse = error.code === "EADDRINUSE";
      const where = host.includes(":") ? `[${host}]:${port}` : `${host}:${port}`;
      reject(
        new OttlaError(
          inUse ? "PORT_IN_USE" : "INVALID_CONFIG",
          inUse
            ? `listeners: ${where} is in use by another process`
            : `listeners: cannot listen on ${where}: ${error.message}`,
          { cause: error, field: "listeners" },
        ),
      );
    };
    server.once("error", onError);
    server.listen({ port, host, backlog }, () => {
      server.off("error", onError);
      resolve();
    });
  });
}
