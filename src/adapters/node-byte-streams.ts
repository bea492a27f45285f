/** Byte streams over TCP, with or without TLS. */
import { channel } from "node:diagnostics_channel";
import { type OnReadOpts, Socket, type SocketConstructorOpts } from "node:net";
import { certificateOf, type VerifiedCertificate } from "../model/certificate.ts";
import type { ByteListener, ByteStream, ByteStreams } from "../ports/byte-streams.ts";
import type { Logger } from "../ports/logger.ts";
import type { PeerAddress } from "../ports/peer-network.ts";
import { listenTcp, plainAddress } from "./tcp-listener.ts";
import type { TlsAcceptor } from "./tls/acceptor.ts";

/** All sockets read into this buffer, unless the receiver has its own. Each read is copied out. */
const SHARED_BUFFER = new Uint8Array(64 * 1024);

export class NodeByteStreams implements ByteStreams {
  readonly #logger: Logger;
  readonly #backlogCount: number;
  readonly #acceptors: ReadonlyMap<string, TlsAcceptor> | undefined;

  /**
   * `backlogCount` is how many connections the kernel queues until the event loop accepts them. The
   * kernel may allow fewer (`net.core.somaxconn`). `acceptors` has the listeners with TLS, by name.
   */
  constructor(
    logger: Logger,
    options: {
      readonly backlogCount: number;
      readonly acceptors?: ReadonlyMap<string, TlsAcceptor>;
    },
  ) {
    this.#logger = logger;
    this.#backlogCount = options.backlogCount;
    this.#acceptors = options.acceptors;
  }

  async listen(
    { host, port, name = "" }: PeerAddress & { readonly name?: string },
    onStream: (stream: ByteStream) => void,
  ): Promise<ByteListener> {
    const onSocket = (socket: Socket): void => onStream(new SocketStream(socket));
    const backlogCount = this.#backlogCount;
    const listener = await (this.#acceptors
      ?.get(name)
      ?.listen({ host, port }, onSocket, backlogCount) ??
      listenTcp({ host, port }, onSocket, { logger: this.#logger, backlogCount }));
    return { address: { host, port: listener.port }, close: async () => listener.close() };
  }
}

export class SocketStream implements ByteStream {
  readonly remoteHost: string;
  readonly remotePort: number;
  readonly certificate: VerifiedCertificate | undefined;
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
    this.certificate = certificateOf(accepted);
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
  // The handle of a TLS socket belongs to that socket.
  if ("encrypted" in accepted) return undefined;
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
