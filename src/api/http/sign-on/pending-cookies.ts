/**
 * Keeps a login in the browser while the person is at the identity provider. The broker stores nothing
 * for a visitor who has not logged in, and may restart meanwhile. Each tab's login has its own cookie.
 */
import type { PendingLogin } from "../../../adapters/login/oidc-client.ts";
import type { Exchange } from "../exchange.ts";
import { cookiesOf } from "../session-cookies.ts";

export const PENDING_MINUTES = 15;
/** These two keep abandoned logins within the 8 KiB that proxies allow for a header. */
const PENDING_COUNT = 4;
const PAGE_CHARACTERS = 1_500;

export interface Pending extends PendingLogin {
  /** The path and query to return to. */
  readonly page: string;
}

export class PendingCookies {
  readonly #prefix: string;
  readonly #flags: string;

  constructor(secure: boolean) {
    this.#prefix = `${secure ? "__Host-" : ""}ottla-sign-on-`;
    // A Strict cookie would not come back with the provider's redirect.
    this.#flags = `Path=/; HttpOnly; SameSite=Lax${secure ? "; Secure" : ""}`;
  }

  add(exchange: Exchange, { nonce, page, state, verifier }: Pending): void {
    // Browsers send the oldest cookie first.
    const names = [...cookiesOf(exchange.request).keys()];
    const own = names.filter((name) => name.startsWith(this.#prefix));
    for (const name of own.slice(0, 1 - PENDING_COUNT)) this.#set(exchange, name, "", 0);
    const fitting = [page, page.replace(/\?.*/, "")]
      .map((each) => Buffer.from(each).toString("base64url"))
      .find((each) => each.length <= PAGE_CHARACTERS);
    const value = [nonce, verifier, fitting].join(".");
    this.#set(exchange, this.#prefix + state, value, PENDING_MINUTES * 60);
  }

  /** Removes the cookie. Undefined if this browser started no login with that state. */
  take(exchange: Exchange, state: string): Pending | undefined {
    const name = this.#prefix + state;
    const [nonce, verifier, page = ""] = cookiesOf(exchange.request).get(name)?.split(".") ?? [];
    if (!nonce || !verifier) return undefined;
    this.#set(exchange, name, "", 0);
    return { state, nonce, verifier, page: Buffer.from(page, "base64url").toString() };
  }

  #set({ response }: Exchange, name: string, value: string, seconds: number): void {
    response.appendHeader("set-cookie", `${name}=${value}; Max-Age=${seconds}; ${this.#flags}`);
  }
}
