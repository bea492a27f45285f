/** Opens a TCP port. */
import { type AddressInfo, createServer, type Server, type Socket } from "node:net";
import { OttlaError } from "../../core/model/errors.ts";
import type { Logger } from "../../ports/logger.ts";
import type { PeerAddress } from "../../ports/peer-network.ts";
import { bindPausable, type PortHandle, setAccepting } from "./pausable-port.ts";

/** TCP keepalive detects a peer that has vanished, even on an idle connection. */
export const KEEP_ALIVE = { keepAlive: true, keepAliveInitialDelay: 60_000 } as const;
/** Node's default. */
const BACKLOG_COUNT = 511;

export interface TcpListener {
  /** The bound port, which the operating system chooses if port 0 was requested. */
  readonly port: number;
  /** Pauses or resumes a port that `canPause`. `backlogCount` can only lower the configured backlog. */
  setAccepting(accepts: boolean, backlogCount?: number): void;
  /** Frees the port at once, and leaves open connections alone. */
  close(): void;
}

/** Sockets arrive paused. Rejects with PORT_IN_USE, or INVALID_CONFIG for a foreign address. */
export async function listenTcp(
  { host, port }: PeerAddress,
  onSocket: (socket: Socket) => void,
  options: {
    readonly logger: Logger;
    readonly backlogCount: number | undefined;
    readonly canPause?: boolean;
  },
): Promise<TcpListener> {
  const server = createServer({ pauseOnConnect: true, noDelay: true, ...KEEP_ALIVE });
  server.on("connection", onSocket);
  const backlog = options.backlogCount ?? BACKLOG_COUNT;
  let handle: PortHandle | undefined;
  await listen({ host, port }, async (address) => {
    handle = options.canPause ? await bindPausable(address) : undefined;
    await bind(server, address, { backlog, handle });
  });
  server.on("error", (error) => options.logger.warn("a listener failed", { host, port, error }));
  return {
    port: (server.address() as AddressInfo).port,
    setAccepting: (accepts, count = backlog) => {
      if (handle && server.listening) setAccepting(handle, accepts, Math.min(count, backlog));
    },
    close: () => void server.close(),
  };
}

/** A dual-stack socket reports IPv4 addresses in IPv4-mapped IPv6 form. */
export function plainAddress(address: string): string {
  return address.startsWith("::ffff:") ? address.slice("::ffff:".length) : address;
}

async function listen(
  address: PeerAddress,
  open: (address: PeerAddress) => Promise<void>,
): Promise<void> {
  if (address.host !== "") return open(address);
  try {
    await open({ host: "::", port: address.port });
  } catch (thrown) {
    // Fall back to IPv4 on a machine without IPv6.
    if (thrown instanceof OttlaError && thrown.code === "PORT_IN_USE") throw thrown;
    await open({ host: "0.0.0.0", port: address.port });
  }
}

function bind(
  server: Server,
  { host, port }: PeerAddress,
  { backlog, handle }: { readonly backlog: number; readonly handle: PortHandle | undefined },
): Promise<void> {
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
    server.listen(handle ?? { port, host }, backlog, () => {
      server.off("error", onError);
      resolve();
    });
  });
}
