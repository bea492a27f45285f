/**
 * Mutual TLS between brokers. Clients often have certificates of the same authority, so a valid
 * chain is not enough: each side must also be a broker of this cluster.
 */
import { isIP, type Socket } from "node:net";
import { checkServerIdentity, connect, type TLSSocket } from "node:tls";
import { CallCredentials, ChannelCredentials, type experimental } from "@grpc/grpc-js";
import type { InterBrokerSettings } from "../../core/config/security/inter-broker-config.ts";
import { attachCertificate, type VerifiedCertificate } from "../../core/model/certificate.ts";
import { OttlaError } from "../../core/model/errors.ts";
import type { BrokerId, ClusterId } from "../../core/model/ids.ts";
import type { PeerAddress } from "../../ports/peer-network.ts";
import { TlsAcceptor } from "./acceptor.ts";
import type { TlsCredentials, TlsPorts } from "./credentials.ts";

const BROKER_URI = /^urn:ottla:([\w-]+):broker:(\d{1,10})$/;
/** A broker reconnects several times a second. */
const LOG_INTERVAL_MS = 5_000;

export interface PeerTlsOptions {
  readonly settings: InterBrokerSettings;
  readonly credentials: TlsCredentials;
  readonly nodeId: BrokerId;
  /** If null, the cluster is the one in this broker's own certificate. */
  readonly clusterId: ClusterId | null;
  readonly ports: TlsPorts;
}

export class PeerTls {
  readonly acceptor: TlsAcceptor;
  /** Whether this broker connects with TLS. It never falls back to plaintext. */
  readonly sends: boolean;
  readonly #options: PeerTlsOptions;
  #loggedMs = Number.NEGATIVE_INFINITY;

  /** Throws INVALID_CONFIG if other brokers would refuse this broker's certificate. */
  constructor(options: PeerTlsOptions) {
    const { settings, credentials, ports, nodeId } = options;
    this.#options = options;
    this.sends = settings.mode !== "accept";
    this.acceptor = new TlsAcceptor(credentials, ports, {
      alpn: "h2",
      acceptsPlaintext: settings.mode !== "required",
      check: (certificate) => this.#checkIsBroker(certificate),
    });
    credentials.demand((own) => {
      try {
        this.#checkIsBroker(own, own);
        const ids = this.#idsOf(own, own);
        if (ids.length > 0 && !ids.includes(nodeId)) {
          const advice = 'for more processes, first run "ottla security renew --processes N"';
          throw new Error(
            `it belongs to broker ${ids.join(", ")}, but node.id is ${nodeId}; ${advice}`,
          );
        }
      } catch (cause) {
        const field = settings.tls.keyStore.sources[0]?.key ?? "ssl.keystore.location";
        const message = `${field}: other brokers would refuse this certificate: ${(cause as Error).message}`;
        throw new OttlaError("INVALID_CONFIG", message, { cause, field });
      }
    });
  }

  /** The ids that a peer may use. Empty if its certificate is not tied to an id. */
  brokerIdsOf(certificate: VerifiedCertificate | undefined): readonly BrokerId[] {
    return certificate ? this.#idsOf(certificate, this.#options.credentials.context) : [];
  }

  #idsOf({ uris }: Names, own: Names): readonly BrokerId[] {
    const cluster = this.#clusterOf(own);
    return uris.flatMap((uri) => {
      const match = BROKER_URI.exec(uri);
      return match !== null && match[1] === cluster ? Number(match[2]) : [];
    });
  }

  #clusterOf(own: Names): string | undefined {
    return (
      this.#options.clusterId ?? own.uris.map((uri) => BROKER_URI.exec(uri)?.[1]).find(Boolean)
    );
  }

  #checkIsBroker(
    certificate: VerifiedCertificate,
    own: Names = this.#options.credentials.context,
  ): void {
    const { principal, subject } = certificate;
    const { principals } = this.#options.settings;
    if (this.#idsOf(certificate, own).length > 0 || principals.has(principal)) return;
    const uri = `urn:ottla:${this.#clusterOf(own) ?? "<cluster.id>"}:broker:<node.id>`;
    throw new Error(
      `"${subject}" is no broker: it has no URI ${uri}, and ${principal} is not in inter.broker.principals (by default super.users)`,
    );
  }

  /** Starts TLS on a connected socket. Resolves only for a broker of this cluster. */
  handshake({ host, port }: PeerAddress, socket: Socket): Promise<TLSSocket> {
    const { credentials, settings } = this.#options;
    const { context } = credentials;
    const secure: TLSSocket = connect({
      host,
      port,
      socket,
      ...(isIP(host) === 0 && { servername: host }),
      secureContext: context.secureContext,
      ALPNProtocols: ["h2"],
      rejectUnauthorized: true,
      checkServerIdentity: (_name, presented) => {
        try {
          const certificate = credentials.identify(secure, context);
          this.#checkIsBroker(certificate);
          attachCertificate(secure, certificate);
          // A broker's URI says more than its host name.
          const needsName =
            settings.tls.verifiesHostName && this.brokerIdsOf(certificate).length === 0;
          return needsName ? checkServerIdentity(host, presented) : undefined;
        } catch (thrown) {
          return thrown as Error;
        }
      },
    });
    secure.on("error", (error: NodeJS.ErrnoException) => {
      if (!secure.authorized && error.syscall === undefined)
        this.#logFailure({ host, port }, error);
    });
    return new Promise((resolve, reject) => {
      secure.once("secureConnect", () => resolve(secure)).once("error", reject);
      secure.once("close", () => reject(new Error("the connection closed")));
    });
  }

  /** For a grpc-js client. Each of its connections uses the files that are loaded at that time. */
  channelCredentials(to: PeerAddress, onConnected: (socket: Socket) => void): ChannelCredentials {
    return new ConnectorCredentials(async (raw) => {
      const socket = await this.handshake(to, raw);
      onConnected(socket);
      return { socket, secure: true };
    });
  }

  #logFailure(to: PeerAddress, { message }: Error): void {
    const { clock, logger } = this.#options.ports;
    if (clock.monotonicMs() < this.#loggedMs + LOG_INTERVAL_MS) return;
    this.#loggedMs = clock.monotonicMs();
    logger.warn("a TLS handshake with another broker failed", { ...to, detail: message });
  }
}

type Names = Pick<VerifiedCertificate, "uris">;
type Connect = experimental.SecureConnector["connect"];

class ConnectorCredentials extends ChannelCredentials {
  readonly #connect: Connect;

  constructor(connectSecurely: Connect) {
    super();
    this.#connect = connectSecurely;
  }

  override _isSecure(): boolean {
    return true;
  }

  override _equals(other: ChannelCredentials): boolean {
    return other === this;
  }

  override _createSecureConnector(): experimental.SecureConnector {
    return {
      connect: this.#connect,
      waitForReady: () => Promise.resolve(),
      getCallCredentials: () => CallCredentials.createEmpty(),
      destroy: () => undefined,
    };
  }
}
