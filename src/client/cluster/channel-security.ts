/**
 * TLS and the login of one gRPC channel. grpc-js's own credentials neither read files again nor
 * allow a login without TLS, and they report a refused handshake like a broker that is down.
 */
import {
  CallCredentials,
  ChannelCredentials,
  type experimental,
  Metadata,
  type ServiceError,
} from "@grpc/grpc-js";
import { expectsTls, type Socket } from "../../adapters/tls/client-tls.ts";
import { formatAddress } from "../../core/base/text.ts";
import { OttlaError } from "../../core/model/errors.ts";
import { type ClientSecurity, endsLogin, isLoopback, tlsProblem } from "../security.ts";
import type { BrokerAddress } from "./core/metadata-cache.ts";
import { statusError } from "./wire.ts";

/** State that all channels of a client share. */
export interface SharedSecurity extends ClientSecurity {
  /** Whether any broker has answered a call, which shows that the settings are right. */
  hasWorked: boolean;
}

const NEEDS_TLS = "credentials are sent only over TLS or to a loopback address; set tls";
/** Of a token function's error, grpc-js passes on only the message. */
const LOGIN_ENDED = /the token function ended the login: (.*)/s;
const TOKEN_FAILED = /the token function failed: .*/s;
/** A server that does not trust a client's certificate closes the connection without a TLS alert. */
const DROPPED_HANDSHAKES_COUNT = 3;

export class ChannelSecurity extends ChannelCredentials {
  readonly #address: BrokerAddress;
  readonly #shared: SharedSecurity;
  #socket: Socket | undefined;
  #handshakesCount = 0;
  #probe: "none" | "sent" | "found TLS" = "none";

  constructor(address: BrokerAddress, shared: SharedSecurity) {
    super();
    this.#address = address;
    this.#shared = shared;
  }

  /** During a reconnect storm, a TLS listener does not even complete every TCP connect. */
  get mayBeQueued(): boolean {
    return this.#shared.tls !== undefined || this.#socket?.destroyed === false;
  }

  override _isSecure(): boolean {
    return this.#shared.tls !== undefined;
  }

  override _equals(other: ChannelCredentials): boolean {
    return other === this;
  }

  override _createSecureConnector(): experimental.SecureConnector {
    const credentials = this.#callCredentials();
    return {
      connect: (socket) => this.#connect(socket),
      waitForReady: () => Promise.resolve(),
      getCallCredentials: () => credentials,
      destroy: () => undefined,
    };
  }

  /** Like `statusError`, but a failure that the security settings cause is not retriable. */
  errorOf(status: ServiceError, what: string): OttlaError {
    const error = statusError(status, what);
    if (error.code !== "NETWORK_EXCEPTION") return error;
    const address = formatAddress(this.#address);
    const ending = LOGIN_ENDED.exec(error.message)?.[1];
    if (ending !== undefined) return new OttlaError("SASL_AUTHENTICATION_FAILED", ending);
    const tokenFailure = TOKEN_FAILED.exec(error.message)?.[0];
    if (tokenFailure !== undefined) {
      // A running client waits for an identity provider that is down, as it does for a broker.
      const code = this.#shared.hasWorked ? "NETWORK_EXCEPTION" : "SASL_AUTHENTICATION_FAILED";
      return new OttlaError(code, tokenFailure);
    }
    const problem = this.#problemOf(error.message);
    if (problem === undefined) return error;
    return new OttlaError("SSL_AUTHENTICATION_FAILED", `${address}: ${problem}`, { cause: status });
  }

  #problemOf(message: string): string | undefined {
    const { hasWorked, tls } = this.#shared;
    if (message.includes(NEEDS_TLS)) return NEEDS_TLS;
    const problem = tls === undefined ? undefined : tlsProblem(message);
    if (problem !== undefined || hasWorked) return problem;
    if (this.#probe === "found TLS") return "the listener uses TLS, but the client does not";
    if (tls?.hasCertificate !== true || this.#handshakesCount < DROPPED_HANDSHAKES_COUNT) {
      return undefined;
    }
    return "the server closes each connection after the TLS handshake; it probably does not trust the client's certificate";
  }

  async #connect(socket: Socket): Promise<experimental.SecureConnectResult> {
    const { login, tls } = this.#shared;
    this.#socket = socket;
    if (tls !== undefined) {
      const secure = await tls.handshake(socket, this.#address.host);
      this.#handshakesCount++;
      return { socket: secure, secure: true };
    }
    if (login !== undefined && !isLoopback(socket.remoteAddress ?? this.#address.host)) {
      throw new Error(NEEDS_TLS);
    }
    socket.once("close", () => this.#onPlaintextClosed(socket.bytesRead));
    return { socket, secure: false };
  }

  /** A TLS listener answers plaintext with an alert or nothing, never with an HTTP/2 frame. */
  #onPlaintextClosed(bytesRead: number): void {
    const frameHeaderBytes = 9;
    if (this.#shared.hasWorked || this.#probe !== "none" || bytesRead >= frameHeaderBytes) return;
    this.#probe = "sent";
    void expectsTls(this.#address.host, this.#address.port).then((isTls) => {
      if (isTls) this.#probe = "found TLS";
    });
  }

  #callCredentials(): CallCredentials {
    const { login } = this.#shared;
    if (login === undefined) return CallCredentials.createEmpty();
    return CallCredentials.createFromMetadataGenerator((_call, done) => {
      login.header().then(
        (header) => {
          const metadata = new Metadata();
          metadata.set("authorization", header);
          done(null, metadata);
        },
        (thrown: unknown) => {
          const why = thrown instanceof Error ? thrown.message : String(thrown);
          const outcome = endsLogin(thrown) ? "ended the login" : "failed";
          done(new Error(`the token function ${outcome}: ${why}`));
        },
      );
    });
  }
}
