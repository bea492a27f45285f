/** TLS for clients: reads their PEM files, performs the handshake and classifies its failures. */
import { X509Certificate } from "node:crypto";
import { readFileSync } from "node:fs";
import { isIP, type Socket } from "node:net";
import { connect, createSecureContext, type SecureContext } from "node:tls";
import { OttlaError } from "../../core/model/errors.ts";

export type { Socket };

type Pem = string | Uint8Array;

export interface TlsOptions {
  /** The authorities to trust, as PEM. Default: Node's public authorities. */
  readonly ca?: Pem | readonly Pem[] | undefined;
  /** The client's certificate chain for mutual TLS, as PEM. */
  readonly cert?: Pem | undefined;
  /** The private key of `cert`, as PEM. */
  readonly key?: Pem | undefined;
  /** A file with `ca`. Files are read again for each new connection. */
  readonly caFile?: string | undefined;
  readonly certFile?: string | undefined;
  readonly keyFile?: string | undefined;
  /** The name that the broker's certificate must have. Default: the broker's host. */
  readonly servername?: string | undefined;
}

export interface TlsMaterial {
  readonly ca: string | undefined;
  readonly cert: string | undefined;
  readonly key: string | undefined;
}

const PROBE_TIMEOUT_MS = 1_000;

/** A client's certificates. An unreadable or half-rotated set of files keeps the last good one. */
export class ClientTls {
  readonly #options: TlsOptions;
  #material: TlsMaterial;
  #context: SecureContext;

  /** Throws INVALID_ARGUMENT. */
  constructor(options: TlsOptions) {
    this.#options = { ...options };
    this.#material = readMaterial(options);
    this.#context = contextOf(this.#material);
  }

  get hasCertificate(): boolean {
    return this.#material.cert !== undefined;
  }

  /** Reads the files again. */
  current(): TlsMaterial {
    try {
      const fresh = readMaterial(this.#options);
      const { ca, cert, key } = this.#material;
      if (fresh.ca !== ca || fresh.cert !== cert || fresh.key !== key) {
        this.#context = contextOf(fresh);
        this.#material = fresh;
      }
    } catch {
      // The next connection reads the files again.
    }
    return this.#material;
  }

  /** Starts HTTP/2 over TLS on a connected socket, and verifies the certificate for `host`. */
  handshake(socket: Socket, host: string): Promise<Socket> {
    this.current();
    const name = this.#options.servername ?? host;
    return new Promise((resolve, reject) => {
      const secure = connect({
        socket,
        secureContext: this.#context,
        host: name,
        // RFC 6066 forbids an IP address as the server name.
        ...(isIP(name) === 0 ? { servername: name } : {}),
        ALPNProtocols: ["h2"],
        rejectUnauthorized: true,
      });
      secure.once("secureConnect", () => resolve(secure)).on("error", reject);
    });
  }
}

/** Whether a port answers a TLS handshake. The probe sends no credentials and no request. */
export function expectsTls(host: string, port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = connect({ host, port, rejectUnauthorized: false, timeout: PROBE_TIMEOUT_MS });
    const end = (answer: boolean): void => {
      resolve(answer);
      socket.destroy();
    };
    socket.unref().once("secureConnect", () => end(true));
    socket.once("timeout", () => end(false));
    socket.on("error", (error: Error) => end(ALERT.test(error.message)));
  });
}

const ALERT = /(?:tlsv\d+|sslv3|ssl\/tls) alert ([a-z ]+)/i;
const NOT_TLS = /wrong version number|packet length too long/;
const UNVERIFIED =
  /self[- ]signed certificate[a-z ]*|unable to (?:verify|get) [a-z ]*certificate|certificate (?:has expired|is not yet valid|signature failure|revoked)|(?:unsupported|unsuitable) certificate purpose|invalid CA certificate|Hostname\/IP does not match certificate's altnames.*/;

/**
 * Explains an error message of Node's TLS if a retry cannot help, and returns undefined otherwise.
 * It takes the text because grpc-js reports nothing else about a failed connection.
 */
export function tlsProblem(message: string): string | undefined {
  if (NOT_TLS.test(message)) return "the listener does not use TLS, but the client does";
  const unverified = UNVERIFIED.exec(message)?.[0];
  if (unverified !== undefined) return `the server's certificate is not trusted: ${unverified}`;
  const alert = ALERT.exec(message)?.[1]?.trim();
  if (alert === undefined || alert === "internal error") return undefined;
  return alert === "certificate required"
    ? "the listener requires a client certificate"
    : `the server refused the TLS handshake: ${alert}`;
}

function readMaterial(options: TlsOptions): TlsMaterial {
  const read = (name: keyof TlsMaterial): string | undefined => {
    const path = options[`${name}File`];
    if (path === undefined) {
      const given = options[name];
      if (given === undefined) return undefined;
      return [given]
        .flat()
        .map((each) => Buffer.from(each).toString())
        .join("\n");
    }
    const field = `tls.${name}File`;
    // A key that is given in place of its path must not be quoted.
    if (path.includes("-----")) throw invalid(field, `is PEM text; give that as tls.${name}`);
    try {
      return readFileSync(path, "utf8");
    } catch (thrown) {
      throw invalid(field, `cannot be read: ${(thrown as Error).message}`);
    }
  };
  return { ca: read("ca"), cert: read("cert"), key: read("key") };
}

function contextOf({ ca, cert, key }: TlsMaterial): SecureContext {
  if ((cert === undefined) !== (key === undefined)) {
    throw invalid("tls", "needs both a client certificate and its key, or neither");
  }
  // Node ignores an authority that it cannot parse, and trusts the public ones if `ca` is empty.
  if (ca !== undefined) checkCertificate("tls.ca", ca);
  if (cert !== undefined) checkCertificate("tls.cert", cert);
  if (key?.includes("PRIVATE KEY-----") === false) throw invalid("tls.key", "has no PEM key");
  try {
    return createSecureContext({ ca, cert, key });
  } catch (thrown) {
    throw invalid(
      "tls.key",
      `is not the certificate's unencrypted key: ${(thrown as Error).message}`,
    );
  }
}

function checkCertificate(field: string, pem: string): void {
  try {
    new X509Certificate(pem);
  } catch {
    throw invalid(
      field,
      `has no PEM certificate; give PEM text, or a PEM file in UTF-8 as ${field}File`,
    );
  }
}

function invalid(field: string, problem: string): OttlaError {
  return new OttlaError("INVALID_ARGUMENT", `${field} ${problem}`, { field });
}
