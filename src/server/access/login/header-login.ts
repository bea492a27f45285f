/** Logins on gRPC and HTTP, where every request carries its proof in the `authorization` header. */
import { utf8 } from "../../../core/base/bytes.ts";
import { OttlaError } from "../../../core/model/errors.ts";
import { identityOf } from "../../../core/security/identity.ts";
import { parseAuthorization } from "../../../core/security/sasl/authorization-header.ts";
import type { Caller } from "../../operations/caller.ts";
import type { ListenerLogin, LoginResult } from "./listener-login.ts";
import type { Session } from "./session.ts";

export type Scheme = "Basic" | "Bearer";

export interface Credentials {
  /** The client, still anonymous. */
  readonly caller: Caller;
  /** Any object that stands for the connection. */
  readonly connection: object;
  readonly header: string | undefined;
  /** The principal of the connection's verified certificate. */
  readonly certified: string | undefined;
}

export class HeaderLogin {
  /** Empty if the listener demands no login. It then ignores the header. */
  readonly schemes: readonly Scheme[];
  readonly #login: ListenerLogin;
  /** A connection that repeats its last proof keeps its session, without another check or audit line. */
  readonly #last = new WeakMap<object, { readonly proof: Uint8Array; readonly session: Session }>();

  constructor(login: ListenerLogin) {
    this.#login = login;
    const mechanisms = login.settings?.mechanisms ?? [];
    this.schemes = [
      ...new Set(mechanisms.map((each) => (each === "OAUTHBEARER" ? "Bearer" : "Basic"))),
    ];
  }

  /**
   * Returns the caller with its identity and session. A header takes precedence over a certificate.
   * Rejects with SASL_AUTHENTICATION_FAILED, or with BROKER_NOT_AVAILABLE if a retry may succeed.
   */
  async callerOf(credentials: Credentials): Promise<Caller> {
    const { caller, certified, connection } = credentials;
    const header = this.schemes.length === 0 ? undefined : credentials.header || undefined;
    const proof = utf8(header ?? "");
    const last = this.#last.get(connection);
    let session: Session;
    const isValid = last && !last.session.ended && !last.session.isOutdated();
    if (isValid && this.#login.hash.equal(last.proof, proof)) {
      session = last.session;
    } else if (header !== undefined) session = sessionOf(await this.#check(caller, header));
    else if (certified !== undefined) session = this.#login.certificate(caller, certified);
    else if (this.schemes.length === 0) return caller;
    else {
      const message = `this listener demands a login; send ${this.#expected()}`;
      throw new OttlaError("SASL_AUTHENTICATION_FAILED", message);
    }
    this.#last.set(connection, { proof, session });
    return { ...caller, ...identityOf(session), session };
  }

  async #check(caller: Caller, header: string): Promise<LoginResult> {
    const given = parseAuthorization(header);
    const attempt = { caller, mechanism: given?.scheme ?? "unknown" };
    if (given === undefined || !this.schemes.includes(given.scheme)) {
      const message = `the authorization header is not valid; send ${this.#expected()}`;
      return this.#login.refuse(attempt, message);
    }
    if (given.scheme === "Bearer") return await this.#login.token(attempt, given.token);
    return await this.#login.password({ ...attempt, user: given.username }, given.password);
  }

  #expected(): string {
    const forms = {
      Basic: "a user name and password (authorization: Basic)",
      Bearer: "a token (authorization: Bearer)",
    };
    return this.schemes.map((scheme) => forms[scheme]).join(" or ");
  }
}

function sessionOf(result: LoginResult): Session {
  if (result.outcome === "succeeded") return result.session;
  const code = result.outcome === "failed" ? "SASL_AUTHENTICATION_FAILED" : "BROKER_NOT_AVAILABLE";
  throw new OttlaError(code, result.message);
}
