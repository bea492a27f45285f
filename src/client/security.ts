/** The `tls` and `auth` options. No message quotes their values, which may be secrets. */
import { ClientTls, type TlsOptions, tlsProblem } from "../adapters/tls/client-tls.ts";
import { OttlaError, toOttlaError } from "../core/model/errors.ts";
import { isObject } from "./arguments.ts";

export { ClientTls, type TlsOptions, tlsProblem };

export type TokenSource = () => string | Promise<string>;

export type AuthOptions =
  | { readonly username: string; readonly password: string }
  | { readonly token: string | TokenSource };

export interface SecurityOptions {
  /** Encrypts connections. `true` trusts Node's public authorities. Default: plaintext. */
  readonly tls?: boolean | TlsOptions | undefined;
  /**
   * A password or an OAuth token. A token function is called again when a broker refuses its last
   * result, and shortly before the token of a producer without idempotence expires. If it throws an `OttlaError`
   * with the code SASL_AUTHENTICATION_FAILED, the client fails as with a wrong password; a running
   * client retries after any other error.
   * Credentials are sent only over TLS or to a loopback address.
   */
  readonly auth?: AuthOptions | undefined;
}

export interface ClientSecurity {
  readonly tls: ClientTls | undefined;
  readonly login: Login | undefined;
}

const PEM_KEYS = ["ca", "cert", "key"];
const TLS_KEYS = [...PEM_KEYS, "caFile", "certFile", "keyFile", "servername"];
const TOKEN = /^[\x21-\x7e]+$/;
/** A token function that has not returned after this long is called again. */
const TOKEN_TIMEOUT_MS = 10_000;

/** Reads the files. Throws INVALID_ARGUMENT. */
export function clientSecurity(
  { auth, tls }: SecurityOptions,
  nowMs: () => number,
): ClientSecurity {
  return {
    tls: clientTls(tls),
    login: auth === undefined || auth === null ? undefined : new Login(auth, nowMs),
  };
}

export function clientTls(tls: SecurityOptions["tls"]): ClientTls | undefined {
  if (tls === undefined || tls === null || tls === false) return undefined;
  if (tls === true) return new ClientTls({});
  if (!isObject(tls)) throw invalid("tls", "must be true, false or an object");
  const given = Object.entries(tls).filter(([, value]) => value !== undefined);
  for (const [key, value] of given) {
    const field = `tls.${key}`;
    if (!TLS_KEYS.includes(key)) {
      throw invalid(field, `is not an option; the options are ${TLS_KEYS.join(", ")}`);
    }
    if (!PEM_KEYS.includes(key)) {
      if (typeof value !== "string" || value === "") throw invalid(field, "must be a string");
    } else if (![value].flat().every((pem) => typeof pem === "string" || ArrayBuffer.isView(pem))) {
      throw invalid(field, "must be PEM, as a string or bytes");
    } else if (given.some(([other]) => other === `${key}File`)) {
      throw invalid(field, `and ${field}File are both set; give one of them`);
    }
  }
  return new ClientTls(tls);
}

/** A client's `authorization` header. All of its connections share one token. */
export class Login {
  /** Changes when the token is discarded. Pass it to `refuse`. */
  generation = 0;
  readonly #source: TokenSource | undefined;
  readonly #nowMs: () => number;
  #header: Promise<string> | undefined;
  #pendingSinceMs: number | undefined;
  /** All get the first result of any call of the token function, so that a stuck one blocks nobody. */
  readonly #waiting: ((call: Promise<string>) => void)[] = [];

  /** Throws INVALID_ARGUMENT. */
  constructor(auth: AuthOptions, nowMs: () => number) {
    this.#nowMs = nowMs;
    const { password, token, username } = (isObject(auth) ? auth : {}) as Record<string, unknown>;
    if ((token === undefined) === ((username ?? password) === undefined)) {
      throw invalid("auth", "must be either { username, password } or { token }");
    }
    if (typeof token === "function") this.#source = token as TokenSource;
    else
      this.#header = Promise.resolve(
        token === undefined ? basic(username, password) : bearer(token),
      );
  }

  get isRenewable(): boolean {
    return this.#source !== undefined;
  }

  /** Rejects if the token function fails. The next call then calls it again. */
  header(): Promise<string> {
    const since = this.#pendingSinceMs;
    const isStuck = since !== undefined && this.#nowMs() - since > TOKEN_TIMEOUT_MS;
    if (this.#header !== undefined && !isStuck) return this.#header;
    const header = new Promise<string>((resolve, reject) => {
      this.#waiting.push((call) => void call.then(resolve, reject));
    });
    const call = Promise.resolve().then(this.#source).then(bearer);
    const pass = (): void => {
      for (const settle of this.#waiting.splice(0)) settle(call);
    };
    call.then(() => {
      // A later call may have failed meanwhile.
      this.#header ??= call;
      pass();
    }, pass);
    const settled = (kept: Promise<string> | undefined): void => {
      if (this.#header !== header) return;
      this.#header = kept;
      this.#pendingSinceMs = undefined;
    };
    header.then(
      () => settled(header),
      () => settled(undefined),
    );
    this.#header = header;
    this.#pendingSinceMs = this.#nowMs();
    return header;
  }

  /** Discards the token, unless a call that was refused at the same time already has. */
  refuse(generation: number): void {
    if (!this.isRenewable || generation !== this.generation) return;
    this.generation++;
    this.#header = undefined;
    this.#pendingSinceMs = undefined;
  }
}

/** Whether a token function's error says that calling it again cannot help. */
export function endsLogin(thrown: unknown): thrown is OttlaError {
  return toOttlaError(thrown).code === "SASL_AUTHENTICATION_FAILED";
}

export function isLoopback(host: string): boolean {
  return /^(?:localhost|\[?::1\]?|(?:::ffff:)?127(?:\.\d{1,3}){3})$/i.test(host);
}

function basic(username: unknown, password: unknown): string {
  if (typeof username !== "string" || username === "" || username.includes(":")) {
    throw invalid("auth.username", "must be a string that is not empty and has no colon");
  }
  if (typeof password !== "string") throw invalid("auth.password", "must be a string");
  return `Basic ${Buffer.from(`${username}:${password}`).toString("base64")}`;
}

function bearer(token: unknown): string {
  // A token from a file usually ends with a line break.
  if (typeof token === "string" && TOKEN.test(token.trim())) return `Bearer ${token.trim()}`;
  throw invalid("auth.token", "must be a string of printable ASCII without spaces");
}

function invalid(field: string, problem: string): OttlaError {
  return new OttlaError("INVALID_ARGUMENT", `${field} ${problem}`, { field });
}
