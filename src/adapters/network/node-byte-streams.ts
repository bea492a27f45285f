/** Byte streams over TCP, with or without TLS. */

import type { Socket } from "node:net";
import { isBytes, lengthOf, type Piece } from "../../core/base/file-range.ts";
import { SmallBuffers } from "../../core/base/small-buffers.ts";
import { certificateOf, type VerifiedCertificate } from "../../core/model/certificate.ts";
import type { ByteListener, ByteStream, ByteStreams } from "../../ports/byte-streams.ts";
import type { Logger } from "../../ports/logger.ts";
import type { PeerAddress } from "../../ports/peer-network.ts";
import { useReadBuffers } from "../grpc/read-buffers.ts";
import type { TlsAcceptor } from "../tls/acceptor.ts";
import type { SendRange } from "./sendfile.ts";
import { STEP_BYTES, StepwiseWriter } from "./stepwise-writer.ts";
import { listenTcp, plainAddress } from "./tcp-listener.ts";

/** All sockets read into this buffer, unless the receiver has its own. Each read is copied out. */
const SHARED_BUFFER = new Uint8Array(64 * 1024);
const COPIES = new SmallBuffers();

/** Internals of Node. The parent of a TLS handle is the TCP handle. */
interface StreamHandle {
  readonly _parent?: StreamHandle;
  readonly bytesWritten?: number;
  readonly writeQueueSize?: number;
}

export class NodeByteStreams implements ByteStreams {
  readonly #logger: Logger;
  readonly #sendfile: SendRange | undefined;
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
      readonly sendfile?: SendRange | undefined;
    },
  ) {
    this.#logger = logger;
    this.#backlogCount = options.backlogCount;
    this.#acceptors = options.acceptors;
    this.#sendfile = options.sendfile;
  }

  async listen(
    { host, port, name = "" }: PeerAddress & { readonly name?: string },
    onStream: (stream: ByteStream) => void,
  ): Promise<ByteListener> {
    const onSocket = (socket: Socket): void => onStream(new SocketStream(socket, this.#sendfile));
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
  readonly sendsFiles: boolean;
  readonly certificate: VerifiedCertificate | undefined;
  onData: (chunk: Uint8Array) => void = () => undefined;
  nextBuffer: () => Uint8Array | undefined = () => undefined;
  onDrain: () => void = () => undefined;
  onEnd: (reason: string) => void = () => undefined;
  readonly #socket: Socket;
  /** False if the socket emits `data` events, in buffers that Node allocates. */
  readonly #hasReadBuffers: boolean;
  readonly #isEncrypted: boolean;
  readonly #steps: StepwiseWriter;
  #isEnding = false;
  #corked = false;
  #reason = "closed";
  #paused = false;
  /** A TLS socket can close while `#early` holds its last records. `onEnd` waits for them. */
  #owesEnd = false;
  /** A paused socket reads until data arrives, so that it notices a disconnect. This is that data. */
  readonly #early: Uint8Array[] = [];

  constructor(socket: Socket, sendfile?: SendRange) {
    this.remoteHost = plainAddress(socket.remoteAddress ?? "");
    this.remotePort = socket.remotePort ?? 0;
    this.certificate = certificateOf(socket);
    this.#socket = socket;
    this.#isEncrypted = "encrypted" in socket;
    this.sendsFiles = sendfile !== undefined && !this.#isEncrypted;
    const onIdle = (): void => (this.#isEnding ? this.end() : this.onDrain());
    this.#steps = new StepwiseWriter(socket, this.sendsFiles ? sendfile : undefined, onIdle);
    this.#hasReadBuffers = useReadBuffers(socket, {
      buffer: () => (this.#early.length === 0 && this.nextBuffer()) || SHARED_BUFFER,
      callback: (bytesCount, buffer) => this.#onRead(bytesCount, buffer),
    });
    if (!this.#hasReadBuffers) {
      // Receivers expect `slice` to copy, and that of a `Buffer` does not.
      socket.on("data", ({ buffer, byteOffset, length }: Uint8Array) =>
        this.onData(new Uint8Array(buffer, byteOffset, length)),
      );
    }
    socket.resume();
    socket.on("drain", () => this.onDrain());
    socket.on("error", (error) => {
      this.#reason = error.message;
      this.#early.length = 0;
    });
    socket.on("close", () => {
      this.#owesEnd = true;
      this.#deliverEarly();
    });
  }

  /** Returns whether to go on reading. */
  #onRead(bytesCount: number, buffer: Uint8Array): boolean {
    const isShared = buffer === SHARED_BUFFER;
    const chunk = isShared ? COPIES.copy(buffer, bytesCount) : buffer.subarray(0, bytesCount);
    if (this.#paused || this.#early.length > 0) this.#early.push(chunk);
    else this.onData(chunk);
    return this.#early.length === 0;
  }

  get queuedBytes(): number {
    return this.#socket.writableLength + this.#steps.queuedBytes;
  }

  /** Node reports only whole writes. Its own socket timeout reads the handle in the same way. */
  get sentBytes(): number {
    const { _handle: handle } = this.#socket as { readonly _handle?: StreamHandle | null };
    const { bytesWritten = 0, writeQueueSize = 0 } = handle?._parent ?? handle ?? {};
    return bytesWritten - writeQueueSize;
  }

  write(chunks: readonly Piece[], onSent?: () => void): void {
    const socket = this.#socket;
    if (socket.destroyed || socket.writableEnded || this.#isEnding) return;
    // An empty write would make a TLS socket read, possibly into a buffer that it has just passed on.
    const filled = chunks.filter((chunk) => chunk.length > 0);
    const isLong = this.#isEncrypted && lengthOf(filled) > STEP_BYTES;
    if (isLong || this.#steps.isBusy || !filled.every(isBytes)) {
      this.#steps.write(filled, onSent);
      return;
    }
    if (!this.#corked) {
      this.#corked = true;
      socket.cork();
      // Uncork after this turn's callbacks and promises, so that their responses share one system
      // call.
      process.nextTick(this.#uncork);
    }
    const last = filled.pop();
    for (const chunk of filled) socket.write(chunk);
    if (last !== undefined) socket.write(last, onSent && ((error) => error ?? onSent()));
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
    else if (this.#early.length > 0) process.nextTick(this.#deliverEarly);
  }

  readonly #deliverEarly = (): void => {
    while (this.#early.length > 0) {
      if (this.#paused) return;
      this.onData(this.#early.shift() as Uint8Array);
    }
    if (!this.#socket.destroyed) this.#socket.resume();
    else if (this.#owesEnd) {
      this.#owesEnd = false;
      this.onEnd(this.#reason);
    }
  };

  end(): void {
    this.#isEnding = true;
    if (!this.#steps.isBusy) this.#socket.end();
    // Keep reading, so that data from the peer does not delay the end of its stream.
    this.resume();
  }

  destroy(): void {
    this.#early.length = 0;
    this.#socket.destroy();
    if (this.#owesEnd) process.nextTick(this.#deliverEarly);
  }
}
