/** TLS from a worker thread to a broker that the event loop has verified. */
import { isIP } from "node:net";
import { connect, type SecureContextOptions, type TLSSocket } from "node:tls";
import type { PeerAddress } from "../../ports/peer-network.ts";

export interface PinnedPeer {
  /** This broker's key and trust store. */
  readonly options: SecureContextOptions;
  /** The SHA-256 fingerprint of the only certificate that the peer may present. */
  readonly fingerprint: string;
}

export function connectPinned({ host, port }: PeerAddress, peer: PinnedPeer): TLSSocket {
  return connect({
    ...peer.options,
    host,
    port,
    ...(isIP(host) === 0 && { servername: host }),
    ALPNProtocols: ["h2"],
    rejectUnauthorized: true,
    checkServerIdentity: (_name, { fingerprint256 }) =>
      fingerprint256 === peer.fingerprint
        ? undefined
        : new Error("the broker's certificate has changed"),
  }).setNoDelay(true);
}
