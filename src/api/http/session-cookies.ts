/**
 * The console's sessions on one listener. A cookie holds a random id and its signature. The sessions
 * live in the broker's memory, so logging out ends one for good.
 */
import type { IncomingMessage } from "node:http";
import { base64Url, utf8 } from "../../core/base/bytes.ts";
import type { ItemError } from "../../core/metadata/commands.ts";
import { identityKey, identityOf } from "../../core/security/identity.ts";
import type { Ports } from "../../ports/ports.ts";
import type { ListenerLogin } from "../../server/access/login/listener-login.ts";
import { REVOKED, type Session } from "../../server/access/login/session.ts";
import type { Caller } from "../../server/operations/caller.ts";

export const COOKIE_LIFETIME_MS = 60 * 60 * 1_000;
const RENEWABLE_LIFETIME_MS = 12 * COOKIE_LIFETIME_MS;
/** Beyond these counts, the oldest session ends. */
const SESSIONS_COUNT = 10_000;
export const SESSIONS_PER_USER_COUNT = 100;
const LOGGED_OUT: ItemError = {
  code: "SASL_AUTHENTICATION_FAILED",
  message: "the session has ended; log in again",
};

export interface CookieOptions {
  readonly brokerId: number;
  /** Whether the listener serves TLS. */
  readonly secure: boolean;
}

/** A login whose token is replaced before it expires. Its methods never reject. */
export interface RenewableLogin {
  /** The login of the latest token. Undefined once a renewal was refused. */
  readonly current: Session | undefined;
  /** Replaces the token if that is due. */
  renew(caller: Caller): Promise<void>;
  revoke(): Promise<void>;
}

interface Entry {
  session: Session;
  readonly renewable: RenewableLogin | undefined;
}

/** By name, in the order of the header. Of two with one name, the first counts. */
export function cookiesOf({ headers }: IncomingMessage): ReadonlyMap<string, string> {
  const cookies = new Map<string, string>();
  for (const pair of headers.cookie?.split(";") ?? []) {
    const [name = "", ...value] = pair.trim().split("=");
    if (!cookies.has(name)) cookies.set(name, value.join("="));
  }
  return cookies;
}

export class SessionCookies {
  readonly #ports: Pick<Ports, "clock" | "random">;
  readonly #login: ListenerLogin;
  readonly #options: CookieOptions;
  readonly #key: Uint8Array;
  /** By id, the oldest first. */
  readonly #sessions = new Map<string, Entry>();

  constructor(
    ports: Pick<Ports, "clock" | "random">,
    login: ListenerLogin,
    options: CookieOptions,
  ) {
    this.#ports = ports;
    this.#login = login;
    this.#options = options;
    this.#key = ports.random.bytes(32);
  }

  /** The session of the request's cookie, unless it has ended. `caller` is still anonymous. */
  async find(request: IncomingMessage, caller: Caller): Promise<Session | undefined> {
    const id = this.#idOf(request) ?? "";
    const entry = this.#sessions.get(id);
    if (entry === undefined || this.#isOver(entry)) return undefined;
    const { renewable } = entry;
    await renewable?.renew(caller);
    if (renewable?.current !== undefined && entry.session.ended !== undefined) {
      entry.session = this.#sessionOf(id, renewable.current, entry.session.expiresAtMs, renewable);
    }
    return entry.session.ended === undefined ? entry.session : undefined;
  }

  /**
   * Opens a session that ends with `login`, unless `renewable` replaces that. `cookie` is a
   * `Set-Cookie` value. `secure` says that a proxy serves TLS, even if the listener does not.
   */
  open(
    request: IncomingMessage,
    login: Session,
    { renewable, secure }: { readonly renewable?: RenewableLogin; readonly secure?: boolean } = {},
  ): { session: Session; cookie: string } {
    const { clock, random } = this.#ports;
    // Revoking the old tokens could also revoke the new ones, if they share a grant.
    this.#sessions.delete(this.#idOf(request) ?? "");
    this.#makeRoom(login.principal);
    const id = base64Url(random.bytes(24));
    const expiresAtMs = renewable
      ? clock.wallMs() + RENEWABLE_LIFETIME_MS
      : Math.min(login.expiresAtMs, clock.wallMs() + COOKIE_LIFETIME_MS);
    const session = this.#sessionOf(id, login, expiresAtMs, renewable);
    this.#sessions.set(id, { session, renewable });
    const seconds = Math.ceil((expiresAtMs - clock.wallMs()) / 1_000);
    return { session, cookie: this.#cookie(request, `${id}.${this.#sign(id)}`, seconds, secure) };
  }

  /** Ends the request's session. Returns the `Set-Cookie` value that removes the cookie. */
  close(request: IncomingMessage): string {
    const id = this.#idOf(request) ?? "";
    void this.#sessions.get(id)?.renewable?.revoke();
    this.#sessions.delete(id);
    return this.#cookie(request, "", 0);
  }

  /** An open stream keeps its caller's groups, so the session ends when they change. */
  #sessionOf(id: string, first: Session, expiresAtMs: number, renewable?: RenewableLogin): Session {
    const { mechanism } = first;
    const endedEarly = (): ItemError | undefined => {
      const login = renewable === undefined ? first : renewable.current;
      if (login === undefined || !this.#sessions.has(id)) return LOGGED_OUT;
      return login.isOutdated() || identityKey(login) !== identityKey(first)
        ? REVOKED
        : login.ended;
    };
    return this.#login.sessions.open({ ...identityOf(first), mechanism, expiresAtMs, endedEarly });
  }

  #isOver({ renewable, session }: Entry): boolean {
    if (renewable?.current === undefined) return session.ended !== undefined;
    return this.#ports.clock.wallMs() >= session.expiresAtMs;
  }

  #makeRoom(principal: string): void {
    const own: string[] = [];
    for (const [id, entry] of this.#sessions) {
      if (this.#isOver(entry)) this.#sessions.delete(id);
      else if (entry.session.principal === principal) own.push(id);
    }
    const [oldest] = own.length >= SESSIONS_PER_USER_COUNT ? own : this.#sessions.keys();
    const isFull = own.length >= SESSIONS_PER_USER_COUNT || this.#sessions.size >= SESSIONS_COUNT;
    if (isFull && oldest !== undefined) this.#sessions.delete(oldest);
  }

  #idOf(request: IncomingMessage): string | undefined {
    const value = cookiesOf(request).get(this.#nameFor(request));
    if (value === undefined) return undefined;
    const [id = "", signature = ""] = value.split(".");
    return this.#login.hash.equal(utf8(signature), utf8(this.#sign(id))) ? id : undefined;
  }

  #sign(id: string): string {
    return base64Url(this.#login.hash.hmac(this.#key, utf8(id)));
  }

  /** Browsers share cookies among the ports of a host, so each listener needs its own name. */
  #nameFor({ socket }: IncomingMessage): string {
    const { brokerId, secure } = this.#options;
    return `${secure ? "__Host-" : ""}ottla-session-${brokerId}-${socket.localPort}`;
  }

  #cookie(request: IncomingMessage, value: string, seconds: number, secure = false): string {
    const flags = `Path=/; HttpOnly; SameSite=Strict${secure || this.#options.secure ? "; Secure" : ""}`;
    return `${this.#nameFor(request)}=${value}; Max-Age=${seconds}; ${flags}`;
  }
}
