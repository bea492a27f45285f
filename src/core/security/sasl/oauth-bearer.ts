/** The client's message of SASL OAUTHBEARER (RFC 7628). */
import { splitGs2 } from "./text.ts";

const SEPARATOR = "\x01";
const PAIR = /^[A-Za-z]+=[ -~\t\r\n]*$/;
const AUTH = /^auth=bearer +([\w.~+/-]+=*)$/i;

export interface OAuthBearerMessage {
  /** Empty if the client names none. */
  readonly authorizationId: string;
  readonly token: string;
}

/** Returns undefined for a malformed message. Extensions (KIP-342) are accepted and ignored. */
export function parseOAuthBearer(bytes: Uint8Array): OAuthBearerMessage | undefined {
  const message = splitGs2(bytes);
  if (message === undefined) return undefined;
  const { authorizationId, rest } = message;
  if (!rest.startsWith(SEPARATOR) || !rest.endsWith(SEPARATOR + SEPARATOR)) return undefined;
  const pairs = rest.slice(1, -2).split(SEPARATOR);
  if (!pairs.every((pair) => PAIR.test(pair))) return undefined;
  const [auth = "", second] = pairs.filter((pair) => pair.startsWith("auth="));
  const [, token] = AUTH.exec(auth) ?? [];
  return token === undefined || second !== undefined ? undefined : { authorizationId, token };
}
