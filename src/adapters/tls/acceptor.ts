/** Performs the TLS handshakes of one listener, within a deadline and a limit on their number. */
import type { Socket } from "node:net";
import { createServer, type Server, type TLSSocket } from "node:tls";
import { attachCertificate, type VerifiedCertificate } from "../../core/model/certificate.ts";
import { listenTcp, plainAddress, type TcpListener } from "../network/tcp-listener.ts";
import type { TlsContext } from "./context.ts";
import type { TlsCredentials, TlsPorts } from "./credentials.ts";

const FAILURES = ["plaintext", "timeout", "overload", "certificate", "protocol"] as const;
type Failure = (typeof FAILURES)[number];

/** The first byte of a TLS connection: the record type of a handshake. */
const HANDSHAKE_RECORD = 0x16;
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
  readonly deadline: { cancel(): void };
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
  /** The oldest handshake of each address is first. */
  readonly #pendingByHost = new Map<string, Set<Socket>>();
  readonly #servers = new WeakMap<TlsContext, Server>();
  readonly #loggedMs = new Map<Failure, number>();

  constructor(credentials: TlsCredentials, ports: TlsPorts, options: AcceptorOptions = {}) {
    this.#credentials = credentials;
    this.#ports = ports;
    this.#options = options;
    for (const reason of FAILURES) this.#count(reason, 0);
  }

  /** Rejects with PORT_IN_USE, or INVALID_CONFIG if the address is none of this machine's. */
  async listen(
    address: { readonly host: string; readonly port: number },
    onAccepted: (socket: Socket) => void,
    backlogCount?: number,
  ): Promise<TcpListener> {
    const { logger } = this.#ports;
    const accept = (socket: Socket): void => this.accept(socket, onAccepted);
    const listener = await listenTcp(address, accept, { logger, backlogCount });
    const close = (): void => {
      listener.close();
      this.closePending();
    };
    return { port: listener.port, close };
  }

  /** `onAccepted` gets the socket to serve. `certificateOf` gives what its client has proved. */
  accept(raw: Socket, onAccepted: (socket: Socket) => void): void {
    if (raw.destroyed) return;
    const { handshakeTimeoutMs, pendingHandshakesCount } = this.#credentials.settings;
    const host = plainAddress(raw.remoteAddress ?? "");
    const deadline = this.#ports.timers.after(handshakeTimeoutMs, () =>
      this.#refuse(raw, "timeout", `the handshake took more than ${handshakeTimeoutMs} ms`),
    );
    this.#pending.set(raw, { host, deadline, onAccepted });
    this.#pendingByHost.set(host, (this.#pendingByHost.get(host) ?? new Set<Socket>()).add(raw));
    raw.on("error", () => raw.destroy());
    // The reason of a failed handshake is reported just after this event.
    raw.once("close", () => setImmediate(() => this.#settle(raw)));
    raw.once("readable", () => this.#onFirstBytes(raw));
    if (this.#pending.size > pendingHandshakesCount) this.#makeRoom();
  }

  closePending(): void {
    for (const raw of this.#pending.keys()) raw.destroy();
  }

  /** Refusing the newest connection would let one address keep all others out. */
  #makeRoom(): void {
    let largest = new Set<Socket>();
    for (const sockets of this.#pendingByHost.values()) {
      if (sockets.size > largest.size) largest = sockets;
    }
    const [oldest] = largest;
    if (oldest) this.#refuse(oldest, "overload", "ssl.max.pending.handshakes is reached");
  }

  #onFirstBytes(raw: Socket): void {
    const bytes = raw.read() as Buffer | null;
    // A load balancer's check connects and closes, which is no failure.
    if (bytes === null || raw.destroyed) {
      raw.destroy();
      return;
    }
    raw.unshift(bytes);
    if (bytes[0] === HANDSHAKE_RECORD) {
      this.#serverOf(this.#credentials.context).emit("connection", raw);
    } else if (this.#options.acceptsPlaintext === true) {
      this.#settle(raw)?.onAccepted(raw);
    } else {
      if (this.#options.alpn === "http/1.1") raw.write(HTTP_REFUSAL);
      this.#refuse(raw, "plaintext", "the client does not use TLS");
    }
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
    const ofHost = this.#pendingByHost.get(handshake.host);
    ofHost?.delete(raw);
    if (ofHost?.size === 0) this.#pendingByHost.delete(handshake.host);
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
