/** TCP and TLS connections to the source, and the reasons why they fail. */
import { connect as connectTcp, isIP } from "node:net";
import { connect as connectTls } from "node:tls";
import { SocketStream } from "../../../adapters/network/node-byte-streams.ts";
import { expectsTls, tlsProblem } from "../../../adapters/tls/client-tls.ts";
import { OttlaError } from "../../../core/model/errors.ts";
import type { SourceOptions } from "../../../mirror/source/brokers.ts";
import type { CurrentTls } from "./tls.ts";

const NOT_CONNECTED = /^(?:connect|getaddrinfo) /;
const KEEP_ALIVE_MS = 30_000;
const PROBE_MS = 5_000;

export function socketsOf(
  tls: CurrentTls | undefined,
): Pick<SourceOptions, "connect" | "diagnose"> {
  return {
    async connect({ host, port }) {
      // RFC 6066 forbids an IP address as the server name.
      const socket = tls
        ? connectTls({
            host,
            port,
            ...(isIP(host) === 0 && { servername: host }),
            ...(await tls()),
          })
        : connectTcp({ host, port });
      socket.setNoDelay().setKeepAlive(true, KEEP_ALIVE_MS);
      socket.on("error", (error: Error) => {
        // For a host with several addresses, Node's error has no message.
        if (error instanceof AggregateError) error.message ||= error.errors[0].message;
      });
      return new SocketStream(socket);
    },
    async diagnose({ host, port }, reason) {
      if (NOT_CONNECTED.test(reason)) return undefined;
      const problem = tls
        ? tlsProblem(reason)
        : (await probeTls(host, port)) && "the listener uses TLS, but the client does not";
      if (problem) {
        const message = `${problem}; check security.protocol and the ssl keys in --source-config`;
        return new OttlaError("SSL_AUTHENTICATION_FAILED", message);
      }
      // A broker that is stopping also closes connections, so this error stays retriable.
      const hint = tls ? " that uses TLS and accepts the client's certificate" : "";
      const message = `the connection ended without a Kafka response (${reason}); check that the port is a Kafka listener${hint}`;
      return new OttlaError("NETWORK_EXCEPTION", message);
    },
  };
}

/** The timer also keeps the process alive, which the probe's socket does not. */
function probeTls(host: string, port: number): Promise<boolean> {
  return new Promise((resolve, reject) => {
    const timer = setTimeout(() => resolve(false), PROBE_MS);
    void expectsTls(host, port)
      .then(resolve, reject)
      .finally(() => clearTimeout(timer));
  });
}
