/** What the other side of a connection proved with its certificate. */

export interface VerifiedCertificate {
  /** As Java prints it (RFC 2253). */
  readonly subject: string;
  /** `User:` and the subject after `ssl.principal.mapping.rules`. */
  readonly principal: string;
  /** The URIs among the alternative names. */
  readonly uris: readonly string[];
}

/** A property and not a WeakMap, because HTTP/2 shows its socket only through a proxy. */
const CERTIFICATE = Symbol("certificate");

interface Holder {
  [CERTIFICATE]?: VerifiedCertificate;
}

/** Undefined for a socket without TLS, and if the client presented no certificate. */
export function certificateOf(socket: object | undefined): VerifiedCertificate | undefined {
  return (socket as Holder | undefined)?.[CERTIFICATE];
}

export function attachCertificate(socket: object, certificate: VerifiedCertificate): void {
  (socket as Holder)[CERTIFICATE] = certificate;
}
