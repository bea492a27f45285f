/** Logs in each HTTP request: by its `Authorization` header, else its cookie, else its certificate. */
import type { IncomingMessage, ServerResponse } from "node:http";
import { readClientSecret } from "../../adapters/login/client-secret.ts";
import type { BrokerConfig, Listener } from "../../core/config/broker-config.ts";
import {
  SIGN_ON_KEYS,
  type SignOnSettings,
  signOnSettingsOf,
} from "../../core/config/security/sign-on-config.ts";
import { tlsSettingsOf } from "../../core/config/security/tls-config.ts";
import { certificateOf } from "../../core/model/certificate.ts";
import { toOttlaError } from "../../core/model/errors.ts";
import { identityOf } from "../../core/security/identity.ts";
import type { Ports } from "../../ports/ports.ts";
import type { BrokerAccess } from "../../server/access/caller-api.ts";
import { type Authenticator, loginOf } from "../../server/access/login/authenticator.ts";
import { HeaderLogin, type Scheme } from "../../server/access/login/header-login.ts";
import type { ListenerLogin } from "../../server/access/login/listener-login.ts";
import { anonymousCaller, type Caller } from "../../server/operations/caller.ts";
import { statusOf } from "./errors.ts";
import { SessionCookies } from "./session-cookies.ts";

const METHODS: Readonly<Record<Scheme, string>> = { Basic: "password", Bearer: "token" };

export interface HttpLoginParts {
  readonly authenticator: Authenticator | undefined;
  readonly broker: BrokerAccess;
  readonly ports: Ports;
  readonly config: Pick<BrokerConfig, "nodeId" | "properties">;
  readonly listener: Pick<Listener, "login" | "name" | "tls">;
}

export interface SignOnParts {
  readonly settings: SignOnSettings;
  readonly listener: ListenerLogin;
  readonly sessions: SessionCookies;
}

/** Undefined for a listener whose clients are all anonymous. */
export function httpLoginOf(parts: HttpLoginParts): HttpLogin | undefined {
  const login = loginOf(parts.authenticator, parts.listener);
  return login && new HttpLogin(parts, login);
}

export class HttpLogin {
  readonly cookies: SessionCookies;
  /** Undefined if the listener has no single sign-on. */
  readonly signOn: SignOnParts | undefined;
  readonly #listenerName: string;
  readonly #broker: BrokerAccess;
  readonly #headers: HeaderLogin;
  readonly #asksForCertificates: boolean;

  constructor({ broker, config, listener, ports }: HttpLoginParts, login: ListenerLogin) {
    const options = { brokerId: config.nodeId, secure: listener.tls === true };
    this.#broker = broker;
    this.cookies = new SessionCookies(ports, login, options);
    this.#listenerName = login.name;
    this.#headers = new HeaderLogin(login);
    this.#asksForCertificates = (tlsSettingsOf(config, listener)?.clientAuth ?? "none") !== "none";
    const settings = signOnSettingsOf(config, listener);
    if (settings === undefined) return;
    // A missing file stops the start. Each login reads it again, so the secret can be replaced.
    readClientSecret(settings.clientSecretFile, SIGN_ON_KEYS.clientSecretFile);
    this.signOn = { settings, listener: login, sessions: this.cookies };
  }

  /** False for a listener with TLS alone. */
  get isRequired(): boolean {
    return this.#headers.schemes.length > 0;
  }

  /** Rejects with SASL_AUTHENTICATION_FAILED, or with BROKER_NOT_AVAILABLE if a retry may succeed. */
  async callerOf(request: IncomingMessage): Promise<Caller> {
    const { headers, socket } = request;
    const address = socket.remoteAddress ?? "";
    const caller = anonymousCaller(this.#listenerName, address, "ottla-http", "http");
    const header = headers.authorization;
    const session = header ? undefined : await this.cookies.find(request, caller);
    if (session !== undefined) return { ...caller, ...identityOf(session), session };
    const certified = certificateOf(socket)?.principal;
    return await this.#headers.callerOf({ caller, connection: socket, header, certified });
  }

  /**
   * Metrics name topics and groups, so a listener that identifies its clients, by a login or by a
   * certificate, demands Describe on the cluster. Returns the refusal, if there is one.
   */
  async checkScrape(
    request: IncomingMessage,
    response: ServerResponse,
  ): Promise<{ readonly status: number; readonly message: string } | undefined> {
    if (!this.isRequired && !this.#asksForCertificates) return undefined;
    try {
      this.#broker.as(await this.callerOf(request)).require("Metrics", "describe", "cluster");
      return undefined;
    } catch (thrown) {
      const error = toOttlaError(thrown);
      if (error.code === "UNKNOWN_SERVER_ERROR") throw thrown;
      const status = statusOf(error);
      if (status === 401) this.challenge(request, response);
      return { status, message: error.message };
    }
  }

  /**
   * Sets the `WWW-Authenticate` of a 401. A browser would answer `Basic` with a dialog of its own, so
   * it gets a scheme that only the console reads.
   */
  challenge(request: IncomingMessage, response: ServerResponse): void {
    const { schemes } = this.#headers;
    const methods = schemes.map((scheme) => METHODS[scheme]);
    if (this.signOn !== undefined) methods.push("sign-on");
    response.setHeader(
      "www-authenticate",
      request.headers["sec-fetch-site"] === undefined
        ? schemes.map((scheme) => `${scheme} realm="ottla"`)
        : `Session methods="${methods.join(" ")}"`,
    );
  }
}
