/** Performs the TLS handshakes of one listener, in turn and within a deadline. */
import type { Socket } from "node:net";
import { createServer, type Server, type TLSSocket } from "node:tls";
import { attachCertificate, type VerifiedCertificate } from "../../core/model/certificate.ts";
import type { Timer } from "../../ports/clock.ts";
import { listenTcp, plainAddress, type TcpListener } from "../network/tcp-listener.ts";
import type { TlsContext } from "./context.ts";
import type { TlsCredentials, TlsPorts } from "./credentials.ts";
import { HandshakeQueue } from "./handshake-queue.ts";
import { SocketGroups } from "./socket-groups.ts";

const FAILURES = ["plaintext", "timeout", "overload", "certificate", "protocol"] as const;
type Failure = (typeof FAILURES)[number];

/** The first byte of a TLS connection: the record type of a handshake. */
const HANDSHAKE_RECORD = 0x16;
/** One full TLS record. A ClientHello with post-quantum keys has about 2 KiB. */
const HELLO_MAX_BYTES = 16 * 1024 + 5;
/** Each kind of failure is logged at most once in this time. The metric counts all of them. */
const LOG_INTERVAL_MS = 1_000;
const HTTP_REFUSAL =
  "HTTP/1.1 400 Bad Request\r\nconnection: close\r\ncontent-length: 29\r\n\r\nthis port serves only HTTPS.\n";

export interface AcceptorOptions {
  /** The application protocol (ALPN). The Kafka protocol has none. */
  readonly alpn?: "h2" | "http/1.1" | undefined;
  /** Whether connections without TLS are served too. Default: false. */
  readonly acceptsPlaintext?: boolean;
  /** Throws to refuse a certificate that is trusted. */
  readonly check?: (certificate: VerifiedCertificate) => void;
}

interface Handshake {
  readonly host: string;
  deadline: Timer;
  /** What the client has sent, while the connection is queued. */
  hello: Buffer | undefined;
  readonly onAccepted: (socket: Socket) => void;
}

/** Node's internals: the TCP socket below a TLS socket, and the context of a server. */
interface Wrapped extends TLSSocket {
  readonly _parent: Socket;
}
interface WithContext extends Server {
  readonly _sharedCreds?: { readonly context: { setAllowPartialTrustChain?(): void } };
}

export class TlsAcceptor {
  readonly #credentials: TlsCredentials;
  readonly #ports: TlsPorts;
  readonly #options: AcceptorOptions;
  readonly #pending = new Map<Socket, Handshake>();
  /** A pending connection waits either for the broker, in the queue, or for its client. */
  readonly #queue: HandshakeQueue<Socket>;
  readonly #awaited = new SocketGroups<Socket>();
  readonly #servers = new WeakMap<TlsContext, Server>();
  readonly #loggedMs = new Map<Failure, number>();
  /** An HTTP server has its own port. That never pauses, because health probes must get in. */
  #listener: TcpListener | undefined;

  constructor(credentials: TlsCredentials, ports: TlsPorts, options: AcceptorOptions = {}) {
    this.#credentials = credentials;
    this.#ports = ports;
    this.#options = options;
    this.#queue = new HandshakeQueue(ports, {
      setAccepting: (accepts, count) => this.#listener?.setAccepting(accepts, count),
      begin: (raw) => this.#begin(raw),
      refuse: (raw) => this.#refuse(raw, "overload", "the queue of handshakes is full"),
    });
    for (const reason of FAILURES) this.#count(reason, 0);
    const labels = { listener: credentials.listenerName };
    ports.meter.onCollect((set) => set("ottla_tls_handshakes_queued", labels, this.#queue.size));
  }

  /** Rejects with PORT_IN_USE, or INVALID_CONFIG if the address is none of this machine's. */
  async listen(
    address: { readonly host: string; readonly port: number },
    onAccepted: (socket: Socket) => void,
    backlogCount?: number,
  ): Promise<Pick<TcpListener, "close" | "port">> {
    const { logger } = this.#ports;
    const accept = (socket: Socket): void => this.accept(socket, onAccepted);
    const listener = await listenTcp(address, accept, { logger, backlogCount, canPause: true });
    this.#listener = listener;
    const close = (): void => {
      listener.close();
      this.closePending();
    };
    return { port: listener.port, close };
  }

  /** `onAccepted` gets the socket to serve. `certificateOf` gives what its client has proved. */
  accept(raw: Socket, onAccepted: (socket: Socket) => void): void {
    if (raw.destroyed) return;
    const host = plainAddress(raw.remoteAddress ?? "");
    this.#pending.set(raw, { host, deadline: this.#deadlineOf(raw), hello: undefined, onAccepted });
    raw.on("error", () => raw.destroy());
    // The reason of a failed handshake is reported just after this event.
    raw.once("close", () => setImmediate(() => this.#settle(raw)));
    raw.once("readable", () => this.#onFirstBytes(raw));
    this.#queue.onAccepted(raw);
    this.#awaitClient(raw, `silent ${host}`);
  }

  closePending(): void {
    for (const raw of this.#pending.keys()) raw.destroy();
  }

  #deadlineOf(raw: Socket): Timer {
    const timeoutMs = this.#credentials.settings.handshakeTimeoutMs;
    return this.#ports.timers.after(timeoutMs, () =>
      this.#pending.get(raw)?.hello === undefined
        ? this.#refuse(raw, "timeout", `the handshake took more than ${timeoutMs} ms`)
        : this.#refuse(raw, "overload", `the handshake did not begin within ${timeoutMs} ms`),
    );
  }

  /**
   * Refusing the newest connection would let one address keep all others out. Silent connections have
   * their own groups, so that a flood of them does not displace the handshakes that have begun.
   */
  #awaitClient(raw: Socket, group: string): void {
    this.#awaited.add(raw, group);
    if (this.#awaited.size <= this.#credentials.settings.pendingHandshakesCount) return;
    const oldest = this.#awaited.oldestOfLargest();
    if (oldest) this.#refuse(oldest, "overload", "ssl.max.pending.handshakes is reached");
  }

  #onFirstBytes(raw: Socket): void {
    const bytes = raw.read() as Buffer | null;
    // A load balancer's check connects and closes, which is no failure.
    if (bytes === null || raw.destroyed) {
      raw.destroy();
      return;
    }
    if (bytes[0] === HANDSHAKE_RECORD) {
      this.#enqueue(raw, bytes);
    } else if (this.#options.acceptsPlaintext === true) {
      raw.unshift(bytes);
      this.#settle(raw)?.onAccepted(raw);
    } else {
      if (this.#options.alpn === "http/1.1") raw.write(HTTP_REFUSAL);
      this.#refuse(raw, "plaintext", "the client does not use TLS");
    }
  }

  /** A queued socket is still read, so that a client that gives up costs no handshake. */
  #enqueue(raw: Socket, first: Buffer): void {
    const handshake = this.#pending.get(raw) as Handshake;
    const keep = (bytes: Buffer | null): void => {
      if (bytes === null) return;
      handshake.hello = handshake.hello ? Buffer.concat([handshake.hello, bytes]) : bytes;
      if (handshake.hello.length <= HELLO_MAX_BYTES) return;
      this.#refuse(raw, "protocol", `the ClientHello has more than ${HELLO_MAX_BYTES} bytes`);
    };
    const onEnd = (): void => {
      if (handshake.hello === undefined) return;
      this.#refuse(raw, "overload", "the client left before its handshake began");
    };
    raw.on("readable", () => keep(raw.read() as Buffer | null));
    raw.once("end", onEnd).once("error", onEnd);
    this.#awaited.delete(raw);
    this.#queue.add(raw, handshake.host);
    keep(first);
  }

  async #begin(raw: Socket): Promise<void> {
    if (raw.destroyed) return;
    const handshake = this.#pending.get(raw) as Handshake;
    raw.removeAllListeners("readable").unshift(handshake.hello);
    handshake.hello = undefined;
    handshake.deadline.cancel();
    handshake.deadline = this.#deadlineOf(raw);
    this.#serverOf(this.#credentials.context).emit("connection", raw);
    this.#awaitClient(raw, `begun ${handshake.host}`);
    // Node passes the hello to OpenSSL in the next tick.
    await new Promise((resolve) => process.nextTick(resolve));
  }

  #serverOf(context: TlsContext): Server {
    const known = this.#servers.get(context);
    if (known !== undefined) return known;
    const { clientAuth, handshakeTimeoutMs } = this.#credentials.settings;
    const { alpn } = this.#options;
    const server: WithContext = createServer({
      ...context.options,
      ...(alpn !== undefined && { ALPNProtocols: [alpn] }),
      requestCert: clientAuth !== "none",
      rejectUnauthorized: clientAuth === "required",
      handshakeTimeout: 2 * handshakeTimeoutMs,
    });
    // A server does not pass the option of this name on to its context.
    server._sharedCreds?.context.setAllowPartialTrustChain?.();
    server.on("secureConnection", (socket) => this.#onSecure(socket as Wrapped, context));
    server.on("tlsClientError", (error: Error & { reason?: string }, socket) => {
      const detail = String(socket.authorizationError ?? error.reason ?? error.message);
      const isCertificate =
        Boolean(socket.authorizationError) || /certificate|unknown ca/.test(detail);
      this.#refuseSecure(socket as Wrapped, isCertificate ? "certificate" : "protocol", detail);
    });
    this.#servers.set(context, server);
    return server;
  }

  #onSecure(socket: Wrapped, context: TlsContext): void {
    socket.on("error", () => socket.destroy());
    this.#queue.onFinished(socket._parent);
    socket.disableRenegotiation();
    try {
      this.#verify(socket, context);
    } catch (thrown) {
      this.#refuseSecure(socket, "certificate", (thrown as Error).message);
    }
    const handshake = this.#settle(socket._parent);
    if (handshake === undefined) socket.destroy();
    else handshake.onAccepted(socket);
  }

  /** Throws. A certificate that is only requested must still be valid if there is one. */
  #verify(socket: TLSSocket, context: TlsContext): void {
    const { clientAuth } = this.#credentials.settings;
    if (clientAuth === "none") return;
    if (clientAuth === "requested" && socket.getPeerCertificate().raw === undefined) return;
    if (!socket.authorized) throw new Error(String(socket.authorizationError));
    const certificate = this.#credentials.identify(socket, context);
    this.#options.check?.(certificate);
    attachCertificate(socket, certificate);
  }

  /** Returns undefined if the handshake has already ended. */
  #settle(raw: Socket): Handshake | undefined {
    const handshake = this.#pending.get(raw);
    if (handshake === undefined) return undefined;
    this.#pending.delete(raw);
    handshake.deadline.cancel();
    this.#awaited.delete(raw);
    this.#queue.delete(raw);
    return handshake;
  }

  /**
   * The order matters: if the TCP socket is destroyed first, Node frees the TLS state at once, and
   * the process crashes when OpenSSL is still on the stack.
   */
  #refuseSecure(socket: Wrapped, reason: Failure, detail: string): void {
    socket.destroy();
    this.#refuse(socket._parent, reason, detail);
  }

  #refuse(raw: Socket, reason: Failure, detail: string): void {
    const handshake = this.#settle(raw);
    if (handshake === undefined) return;
    raw.destroy();
    this.#count(reason, 1);
    const nowMs = this.#ports.clock.monotonicMs();
    if (nowMs < (this.#loggedMs.get(reason) ?? Number.NEGATIVE_INFINITY) + LOG_INTERVAL_MS) return;
    this.#loggedMs.set(reason, nowMs);
    const fields = {
      listener: this.#credentials.listenerName,
      host: handshake.host,
      reason,
      detail,
    };
    this.#ports.logger.warn("a TLS handshake failed", fields);
  }

  #count(reason: Failure, amount: number): void {
    const labels = { listener: this.#credentials.listenerName, reason };
    this.#ports.meter.count("ottla_tls_handshake_failures_total", labels, amount);
  }
}
