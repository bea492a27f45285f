/**
 * The console's sessions on one listener. A cookie holds a random id and its signature. The sessions
 * live in the broker's memory, so logging out ends one for good.
 */
import type { IncomingMessage } from "node:http";
import { base64Url, utf8 } from "../../core/base/bytes.ts";
import type { ItemError } from "../../core/metadata/commands.ts";
import { identityOf } from "../../core/security/identity.ts";
import type { Ports } from "../../ports/ports.ts";
import type { ListenerLogin } from "../../server/access/login/listener-login.ts";
import { REVOKED, type Session } from "../../server/access/login/session.ts";

export const COOKIE_LIFETIME_MS = 60 * 60 * 1_000;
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

export class SessionCookies {
  readonly #ports: Pick<Ports, "clock" | "random">;
  readonly #login: ListenerLogin;
  readonly #options: CookieOptions;
  readonly #key: Uint8Array;
  /** By id, the oldest first. */
  readonly #sessions = new Map<string, Session>();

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

  /** The session of the request's cookie, unless it has ended. */
  find(request: IncomingMessage): Session | undefined {
    const session = this.#sessions.get(this.#idOf(request) ?? "");
    return session?.ended === undefined ? session : undefined;
  }

  /** Opens a session that ends with `login` at the latest. `cookie` is a `Set-Cookie` value. */
  open(request: IncomingMessage, login: Session): { session: Session; cookie: string } {
    const { clock, random } = this.#ports;
    const { mechanism, principal } = login;
    this.close(request);
    this.#makeRoom(principal);
    const id = base64Url(random.bytes(24));
    const expiresAtMs = Math.min(login.expiresAtMs, clock.wallMs() + COOKIE_LIFETIME_MS);
    const endedEarly = (): ItemError | undefined => {
      if (!this.#sessions.has(id)) return LOGGED_OUT;
      return login.isOutdated() ? REVOKED : login.ended;
    };
    const session = this.#login.sessions.open({
      ...identityOf(login),
      mechanism,
      expiresAtMs,
      endedEarly,
    });
    this.#sessions.set(id, session);
    const seconds = Math.ceil((expiresAtMs - clock.wallMs()) / 1_000);
    return { session, cookie: this.#cookie(request, `${id}.${this.#sign(id)}`, seconds) };
  }

  /** Ends the request's session. Returns the `Set-Cookie` value that removes the cookie. */
  close(request: IncomingMessage): string {
    this.#sessions.delete(this.#idOf(request) ?? "");
    return this.#cookie(request, "", 0);
  }

  #makeRoom(principal: string): void {
    const own: string[] = [];
    for (const [id, session] of this.#sessions) {
      if (session.ended !== undefined) this.#sessions.delete(id);
      else if (session.principal === principal) own.push(id);
    }
    const [oldest] = own.length >= SESSIONS_PER_USER_COUNT ? own : this.#sessions.keys();
    const isFull = own.length >= SESSIONS_PER_USER_COUNT || this.#sessions.size >= SESSIONS_COUNT;
    if (isFull && oldest !== undefined) this.#sessions.delete(oldest);
  }

  #idOf(request: IncomingMessage): string | undefined {
    const prefix = `${this.#nameFor(request)}=`;
    const pairs = (request.headers.cookie ?? "").split(";").map((pair) => pair.trim());
    const value = pairs.find((pair) => pair.startsWith(prefix))?.slice(prefix.length);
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

  #cookie(request: IncomingMessage, value: string, seconds: number): string {
    const flags = `Path=/; HttpOnly; SameSite=Strict${this.#options.secure ? "; Secure" : ""}`;
    return `${this.#nameFor(request)}=${value}; Max-Age=${seconds}; ${flags}`;
  }
}
