/** The messages of one SASL login, for any mechanism. */
import type { SaslMechanism } from "../../../core/config/security/login-config.ts";
import { parseOAuthBearer } from "../../../core/security/sasl/oauth-bearer.ts";
import { parsePlain } from "../../../core/security/sasl/plain.ts";
import { parseClientFirst } from "../../../core/security/sasl/scram.ts";
import type { Attempt, ListenerLogin, LoginResult, ScramChallenge } from "./listener-login.ts";

/** Answers the client's first message. Only SCRAM has a second one, which goes to `finish`. */
export async function beginSasl(
  login: ListenerLogin,
  attempt: Attempt & { readonly mechanism: SaslMechanism },
  bytes: Uint8Array,
): Promise<LoginResult | ScramChallenge> {
  const { mechanism } = attempt;
  if (mechanism === "PLAIN") {
    const message = parsePlain(bytes);
    if (message === undefined) return login.malformed(attempt);
    const { authorizationId, password, username: user } = message;
    return await login.password({ ...attempt, authorizationId, user }, password);
  }
  if (mechanism === "OAUTHBEARER") {
    const message = parseOAuthBearer(bytes);
    if (message === undefined) return login.malformed(attempt);
    const { authorizationId, token } = message;
    return await login.token({ ...attempt, authorizationId }, token);
  }
  const first = parseClientFirst(bytes);
  if (first === undefined) return login.malformed(attempt);
  return await login.scram({ ...attempt, mechanism }, first);
}
