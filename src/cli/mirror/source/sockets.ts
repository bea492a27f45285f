/** TCP and TLS connections to the source, and the reasons why they fail. */
import { isIP, type Socket } from "node:net";
import { connect as connectTls } from "node:tls";
import { SocketStream } from "../../../adapters/network/node-byte-streams.ts";
import { dial } from "../../../adapters/system/dial.ts";
import { expectsTls, tlsProblem } from "../../../adapters/tls/client-tls.ts";
import { OttlaError } from "../../../core/model/errors.ts";
import type { SourceOptions } from "../../../mirror/source/brokers.ts";
import type { PeerAddress } from "../../../ports/peer-network.ts";
import type { CurrentTls } from "./tls.ts";

const KEEP_ALIVE_MS = 30_000;
const PROBE_MS = 5_000;

export function connectWith(tls: CurrentTls | undefined): SourceOptions["connect"] {
  return async (address, greet, signal) => {
    const { host } = address;
    // RFC 6066 forbids an IP address as the server name.
    const secure = tls && { host, ...(isIP(host) === 0 && { servername: host }), ...(await tls()) };
    const onSocket = (socket: Socket) => {
      socket.setKeepAlive(true, KEEP_ALIVE_MS);
      return greet(new SocketStream(secure ? connectTls({ ...secure, socket }) : socket));
    };
    try {
      return await dial(address, onSocket, { signal });
    } catch (thrown) {
      if (!(thrown instanceof OttlaError)) {
        throw new OttlaError("NETWORK_EXCEPTION", (thrown as Error).message, { cause: thrown });
      }
      if (thrown.code !== "NETWORK_EXCEPTION" || signal.aborted) throw thrown;
      throw await diagnose(address, tls !== undefined, thrown.message);
    }
  };
}

/** Finds out why a connection ended before its first response. */
async function diagnose(
  { host, port }: PeerAddress,
  usesTls: boolean,
  reason: string,
): Promise<OttlaError> {
  const problem = usesTls
    ? tlsProblem(reason)
    : (await probeTls(host, port)) && "the listener uses TLS, but the client does not";
  if (problem) {
    const message = `${problem}; check security.protocol and the ssl keys in --source-config`;
    return new OttlaError("SSL_AUTHENTICATION_FAILED", message);
  }
  // A broker that is stopping also closes connections, so this error stays retriable.
  const hint = usesTls ? " that uses TLS and accepts the client's certificate" : "";
  const message = `the connection ended without a Kafka response (${reason}); check that the port is a Kafka listener${hint}`;
  return new OttlaError("NETWORK_EXCEPTION", message);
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
