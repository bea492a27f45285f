/** Byte streams over TCP. */
import { channel } from "node:diagnostics_channel";
import {
  createServer,
  type OnReadOpts,
  type Server,
  Socket,
  type SocketConstructorOpts,
} from "node:net";
import { OttlaError } from "../model/errors.ts";
import type { ByteListener, ByteStream, ByteStreams } from "../ports/byte-streams.ts";
import type { Logger } from "../ports/logger.ts";
import type { PeerAddress } from "../ports/peer-network.ts";

/** TCP keepalive detects a peer that has vanished, even on an idle connection. */
const KEEP_ALIVE_MS = 60_000;
/** All sockets read into this buffer, unless the receiver has its own. Each read is copied out. */
const SHARED_BUFFER = new Uint8Array(64 * 1024);

export class NodeByteStreams implements ByteStreams {
  readonly #logger: Logger;
  readonly #backlogCount: number;

  /**
   * `backlogCount` is how many connections the kernel queues until the event loop accepts them. The
   * kernel may allow fewer (`net.core.somaxconn`).
   */
  constructor(logger: Logger, options: { readonly backlogCount: number }) {
    this.#logger = logger;
    this.#backlogCount = options.backlogCount;
  }

  async listen(
    { host, port }: PeerAddress,
    onStream: (stream: ByteStream) => void,
  ): Promise<ByteListener> {
    const server = createServer({
      pauseOnConnect: true,
      noDelay: true,
      keepAlive: true,
      keepAliveInitialDelay: KEEP_ALIVE_MS,
    });
    server.on("connection", (socket) => onStream(new SocketStream(socket)));
    await listen(server, { host, port }, this.#backlogCount);
    server.on("error", (error) => this.#logger.warn("a listener failed", { host, port, error }));
    const address = server.address();
    const chosen = address !== null && typeof address === "object" ? address.port : port;
    return { address: { host, port: chosen }, close: () => close(server) };
  }
}

export class SocketStream implements ByteStream {
  readonly remoteHost: string;
  readonly remotePort: number;
  onData: (chunk: Uint8Array) => void = () => undefined;
  nextBuffer: () => Uint8Array | undefined = () => undefined;
  onDrain: () => void = () => undefined;
  onEnd: (reason: string) => void = () => undefined;
  readonly #socket: Socket;
  /** False if the socket emits `data` events, in buffers that Node allocates. */
  readonly #hasReadBuffers: boolean;
  #corked = false;
  #reason = "closed";
  #paused = false;
  /** A paused socket reads until data arrives, so that it notices a disconnect. This is that data. */
  #early: Uint8Array | undefined;

  constructor(accepted: Socket) {
    this.remoteHost = plainAddress(accepted.remoteAddress ?? "");
    this.remotePort = accepted.remotePort ?? 0;
    const moved = withReadBuffers(accepted, {
      buffer: () => (this.#early === undefined && this.nextBuffer()) || SHARED_BUFFER,
      callback: (bytesCount, buffer) => this.#onRead(bytesCount, buffer),
    });
    const socket = moved ?? accepted;
    this.#socket = socket;
    this.#hasReadBuffers = moved !== undefined;
    if (moved === undefined) {
      // Receivers expect `slice` to copy, and that of a `Buffer` does not.
      socket.on("data", ({ buffer, byteOffset, length }: Uint8Array) =>
        this.onData(new Uint8Array(buffer, byteOffset, length)),
      );
      socket.resume();
    }
    socket.on("drain", () => this.onDrain());
    socket.on("error", (error) => {
      this.#reason = error.message;
    });
    socket.on("close", () => this.onEnd(this.#reason));
  }

  /** Returns whether to go on reading. */
  #onRead(bytesCount: number, buffer: Uint8Array): boolean {
    const isShared = buffer === SHARED_BUFFER;
    const chunk = isShared ? buffer.slice(0, bytesCount) : buffer.subarray(0, bytesCount);
    if (this.#paused) this.#early = chunk;
    else this.onData(chunk);
    return this.#early === undefined;
  }

  get queuedBytes(): number {
    return this.#socket.writableLength;
  }

  write(chunks: readonly Uint8Array[]): void {
    const socket = this.#socket;
    if (socket.destroyed || socket.writableEnded) return;
    if (!this.#corked) {
      this.#corked = true;
      socket.cork();
      // Uncork after this turn's callbacks and promises, so that their responses share one system
      // call.
      process.nextTick(this.#uncork);
    }
    for (const chunk of chunks) socket.write(chunk);
  }

  readonly #uncork = (): void => {
    this.#corked = false;
    this.#socket.uncork();
  };

  pause(): void {
    this.#paused = true;
    if (!this.#hasReadBuffers) this.#socket.pause();
  }

  resume(): void {
    this.#paused = false;
    if (!this.#hasReadBuffers) this.#socket.resume();
    else if (this.#early !== undefined) process.nextTick(this.#deliverEarly);
  }

  readonly #deliverEarly = (): void => {
    const chunk = this.#early;
    if (chunk === undefined || this.#paused || this.#socket.destroyed) return;
    this.#early = undefined;
    this.onData(chunk);
    this.#socket.resume();
  };

  end(): void {
    this.#socket.end();
    // Keep reading, so that data from the peer does not delay the end of its stream.
    this.resume();
  }

  destroy(): void {
    this.#socket.destroy();
  }
}

/**
 * Node reads into the caller's buffers only on a socket that was created with `onread`, and a
 * server has no such option. So the connection moves to a new socket. That relies on internals of
 * Node: if they are missing, this returns undefined and leaves `accepted` as it is.
 */
function withReadBuffers(accepted: Socket, onread: OnReadOpts): Socket | undefined {
  const owner = accepted as HandleOwner;
  const handle = owner._handle;
  if (typeof handle?.useUserBuffer !== "function") return undefined;
  const moved: HandleOwner = new Socket({ handle, onread } as SocketConstructorOpts);
  if (moved._handle !== handle) return undefined;
  owner._handle = null;
  accepted.destroy();
  // Connections are counted from this channel, where Node reports only the destroyed socket.
  channel("net.server.socket").publish({ socket: moved });
  return moved;
}

interface HandleOwner extends Socket {
  _handle?: { readonly useUserBuffer?: unknown } | null;
}

/** A dual-stack socket reports IPv4 addresses in IPv4-mapped IPv6 form. */
function plainAddress(address: string): string {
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

function close(server: Server): Promise<void> {
  return new Promise((resolve) => {
    // The port is free at once. The close callback would also wait for open connections, which the
    // listener manages.
    server.close();
    resolve();
  });
}
