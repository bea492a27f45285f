/** The gRPC connections to other brokers. One is opened on first use, and closed when it is idle. */
import type { Client } from "@grpc/grpc-js";
import { formatAddress } from "../../core/base/text.ts";
import { certificateOf, type VerifiedCertificate } from "../../core/model/certificate.ts";
import { LIMITS } from "../../core/model/limits.ts";
import type { PeerAddress } from "../../ports/peer-network.ts";

/** A broker may return at another address, and the old one is then never used again. */
const IDLE_MS = 60_000;
/** HTTP/2 has ids for 2^30 streams. grpc-js keeps the connection after that, and fails every call. */
const STREAMS_PER_LIFETIME = 2 ** 29;

type Connect = (to: PeerAddress, onConnected: (socket: object) => void) => Client;

export interface Connection {
  readonly client: Client;
  /** Of the client's latest socket. */
  certificate?: VerifiedCertificate | undefined;
  /** Call it when the stream has ended. */
  release(): void;
}

interface Pooled extends Connection {
  readonly idle: NodeJS.Timeout;
  openCount: number;
  usedCount: number;
}

export class PeerConnections {
  readonly #connect: Connect;
  readonly #streamsPerLifetime: number;
  readonly #connections = new Map<string, Pooled>();

  constructor(connect: Connect, streamsPerLifetime = STREAMS_PER_LIFETIME) {
    this.#connect = connect;
    this.#streamsPerLifetime = streamsPerLifetime;
  }

  /** Returns a connection with room for one more stream. Different pools share no connection. */
  acquire(to: PeerAddress, pool: string): Connection {
    for (let index = 0; ; index++) {
      const key = `${formatAddress(to)}/${pool}/${index}`;
      const connection = this.#connections.get(key) ?? this.#open(to, key);
      if (connection.openCount >= LIMITS.streamsPerConnectionCount) continue;
      if (connection.usedCount >= this.#streamsPerLifetime) continue;
      connection.openCount++;
      connection.usedCount++;
      return connection;
    }
  }

  close(): void {
    for (const { client, idle } of this.#connections.values()) {
      clearTimeout(idle);
      client.close();
    }
  }

  #open(to: PeerAddress, key: string): Pooled {
    const client = this.#connect(to, (socket) => {
      connection.certificate = certificateOf(socket);
    });
    const idle = setTimeout(() => {
      if (connection.openCount > 0) return;
      this.#connections.delete(key);
      client.close();
    }, IDLE_MS).unref();
    const release = (): void => {
      if (--connection.openCount === 0) idle.refresh();
    };
    const connection: Pooled = { client, idle, release, openCount: 0, usedCount: 0 };
    this.#connections.set(key, connection);
    return connection;
  }
}
