/**
 * One person's login at the identity provider. Requests refresh it, so an unused one costs nothing.
 * The listener checks each new token as it checks any client's.
 */
import type { OidcClient, Tokens } from "../../../adapters/login/oidc-client.ts";
import { isRefusal, loginFailed } from "../../../adapters/login/oidc-errors.ts";
import { OttlaError } from "../../../core/model/errors.ts";
import type { Ports } from "../../../ports/ports.ts";
import type { Attempt, ListenerLogin } from "../../../server/access/login/listener-login.ts";
import type { Session } from "../../../server/access/login/session.ts";
import type { Caller } from "../../../server/operations/caller.ts";
import type { RenewableLogin } from "../session-cookies.ts";

export const MECHANISM = "OIDC";
const RETRY_MS = 5_000;

export interface ProviderParts {
  readonly client: OidcClient;
  readonly listener: ListenerLogin;
  readonly ports: Pick<Ports, "clock" | "logger">;
}

export class ProviderLogin implements RenewableLogin {
  current: Session | undefined;
  readonly #parts: ProviderParts;
  #tokens: Tokens;
  #refreshing: Promise<void> | undefined;

  constructor(parts: ProviderParts, tokens: Tokens, first: Session) {
    this.#parts = parts;
    this.#tokens = tokens;
    this.current = first;
  }

  async renew(caller: Caller): Promise<void> {
    const nowMs = this.#parts.ports.clock.wallMs();
    const { expiresAtMs, refreshAtMs, refreshToken } = this.#tokens;
    if (this.current === undefined || refreshToken === undefined || nowMs < refreshAtMs) return;
    const attempt = { caller, mechanism: MECHANISM, principal: this.current.principal };
    this.#refreshing ??= this.#refresh(attempt, refreshToken).finally(() => {
      this.#refreshing = undefined;
    });
    // A slow provider delays no request while the token lasts.
    if (nowMs >= expiresAtMs || this.current.ended !== undefined) await this.#refreshing;
  }

  async revoke(): Promise<void> {
    const { client, ports } = this.#parts;
    await this.#refreshing;
    const { refreshToken } = this.#tokens;
    if (refreshToken === undefined) return;
    await client.revoke(refreshToken).catch(({ message: reason }: Error) => {
      ports.logger.warn("cannot revoke a console session at the identity provider", { reason });
    });
  }

  async #refresh(attempt: Attempt, refreshToken: string): Promise<void> {
    const { client, ports } = this.#parts;
    try {
      const tokens = await client.refresh(refreshToken);
      // The old refresh token is spent, even if the check fails.
      this.#tokens = { ...this.#tokens, refreshToken: tokens.refreshToken };
      this.current = await sessionOf(this.#parts, attempt, tokens);
      this.#tokens = tokens;
    } catch (thrown) {
      const fields = { principal: attempt.principal, reason: (thrown as Error).message };
      if (isRefusal(thrown)) {
        this.current = undefined;
        ports.logger.info("a console session has ended, because its refresh was refused", fields);
      } else {
        this.#tokens = { ...this.#tokens, refreshAtMs: ports.clock.wallMs() + RETRY_MS };
        ports.logger.warn("cannot refresh a console session", fields);
      }
    }
  }
}

/** Rejects with SASL_AUTHENTICATION_FAILED, or with BROKER_NOT_AVAILABLE if a retry may succeed. */
export async function sessionOf(
  { client, listener }: ProviderParts,
  attempt: Attempt,
  tokens: Tokens,
): Promise<Session> {
  const result = await listener.token(attempt, tokens.token);
  if (result.outcome === "succeeded") return result.session;
  if (result.outcome === "failed") throw loginFailed(client.explainRefusal(result.message, tokens));
  const message = `${result.message}, or check sasl.oauthbearer.jwks.endpoint.url`;
  throw new OttlaError("BROKER_NOT_AVAILABLE", message);
}
