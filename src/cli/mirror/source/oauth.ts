/** OAUTHBEARER (RFC 7628), with a token from a file or from the client credentials grant. */
import http from "node:http";
import https from "node:https";
import { json } from "node:stream/consumers";
import { fileURLToPath } from "node:url";
import { routeTo } from "../../../adapters/object-store/s3/route.ts";
import { dialingAgent } from "../../../adapters/system/dialing-agent.ts";
import { text, utf8 } from "../../../core/base/bytes.ts";
import { splitList } from "../../../core/config/definitions.ts";
import { OttlaError } from "../../../core/model/errors.ts";
import type { SaslLogin } from "../../../mirror/source/session.ts";
import { ClientProperties, invalid, readText } from "./client-properties.ts";
import { tlsOf } from "./tls.ts";

const OWN = "sasl.oauthbearer";
const ENDPOINT = `${OWN}.token.endpoint.url`;
const PACKAGE = "org.apache.kafka.common.security.oauthbearer";
const HANDLERS = ["", "secured."].map(
  (part) => `${PACKAGE}.${part}OAuthBearerLoginCallbackHandler`,
);
const RETRIEVERS = ["Default", "ClientCredentials", "File"].map(
  (kind) => `${PACKAGE}.${kind}JwtRetriever`,
);
const EXTENSION = /^(?!auth=)[A-Za-z]+=[ -~]+$/;
/** Connections that open together share a token, because providers limit their requests. */
const REUSE_MAX_MS = 60_000;

type Jaas = ReadonlyMap<string, string>;

interface Token {
  readonly value: string;
  readonly reuseMs: number;
}

export async function oauthLogin(
  client: ClientProperties,
  jaas: Jaas,
  timeoutMs: number,
): Promise<SaslLogin["run"]> {
  client.choice(["sasl.login.callback.handler.class"], HANDLERS);
  client.choice([`${OWN}.jwt.retriever.class`], RETRIEVERS);
  client.choice([`${OWN}.method`], ["oidc", "default"]);
  client.choice([`${OWN}.grant.type`], ["client_credentials"]);
  const extensions = [
    ...splitList(client.get(`${OWN}.extensions`) ?? ""),
    ...[...jaas].flatMap(([key, value]) => /^extension_(.*)/s.exec(`${key}=${value}`)?.[1] ?? []),
  ];
  if (!extensions.every((each) => EXTENSION.test(each))) {
    throw invalid(
      "a SASL extension",
      "needs a name of letters other than auth, and an ASCII value",
    );
  }
  const address = client.get(ENDPOINT) ?? "";
  if (!/^(?:https?|file):/i.test(address) || !URL.canParse(address)) {
    throw invalid(ENDPOINT, "must be an https:, http: or file: URL for OAUTHBEARER");
  }
  const url = new URL(address);
  const obtain =
    url.protocol === "file:"
      ? async () => ({
          value: readText(ENDPOINT, fileURLToPath(url)).trim(),
          reuseMs: 0,
        })
      : await clientCredentials(client, jaas, url, timeoutMs);
  let token: Promise<Token>;
  let reuseUntilMs = -Infinity;
  return async (exchange) => {
    try {
      if (performance.now() >= reuseUntilMs) {
        reuseUntilMs = Infinity;
        token = obtain();
        reuseUntilMs = performance.now() + (await token).reuseMs;
      }
      const fields = ["n,,", `auth=Bearer ${(await token).value}`, ...extensions, "\x01"];
      const reply = await exchange(utf8(fields.join("\x01")));
      if (reply.length === 0) return;
      // The broker gives its reason after the client has acknowledged the failure.
      await exchange(utf8("\x01"));
      throw new OttlaError("SASL_AUTHENTICATION_FAILED", `the token was refused: ${text(reply)}`);
    } catch (thrown) {
      reuseUntilMs = -Infinity;
      throw thrown;
    }
  };
}

async function clientCredentials(
  client: ClientProperties,
  jaas: Jaas,
  url: URL,
  timeoutMs: number,
): Promise<() => Promise<Token>> {
  const isEncoded = client.choice([`${OWN}.header.urlencode`], ["true", "false"]) === "true";
  const credential = (name: string, option: string): string => {
    const key = `${OWN}.client.credentials.client.${name}`;
    const value = client.get(key, `${OWN}.client.${name}`) ?? jaas.get(option);
    if (!value) throw invalid(key, `is not set, and sasl.jaas.config has no ${option}`);
    return isEncoded ? encodeURIComponent(value) : value;
  };
  const auth = `${credential("id", "clientId")}:${credential("secret", "clientSecret")}`;
  const scope = client.get(`${OWN}.scope`) ?? jaas.get("scope");
  const form = new URLSearchParams({ grant_type: "client_credentials", ...(scope && { scope }) });
  const headers = {
    accept: "application/json",
    "content-type": "application/x-www-form-urlencoded",
  };
  // The provider has TLS settings of its own: JAAS options in Java, and `https.*` in librdkafka.
  const tls = await tlsOf(
    new ClientProperties(
      new Map([
        ["ssl.ca.location", client.get("https.ca.location") ?? ""],
        ["ssl.ca.pem", client.get("https.ca.pem") ?? ""],
        ...jaas,
      ]),
    ),
  );
  const { agent, proxy } = await routeTo(url, process.env);
  const where = `the token endpoint at ${url.origin}`;
  return async () => {
    const signal = AbortSignal.timeout(timeoutMs);
    // A pooled connection may have been verified with other TLS settings.
    const options = {
      method: "POST",
      agent: proxy ? agent : dialingAgent(url.protocol === "https:", {}, timeoutMs),
      auth,
      headers,
      signal,
      ...(await tls()),
    };
    const response = await new Promise<http.IncomingMessage>((resolve, reject) => {
      const { request } = url.protocol === "https:" ? https : http;
      request(url, options, resolve).on("error", reject).end(form.toString());
      // A request reports its abort only once it has a socket, which a proxy can delay for minutes.
      signal.addEventListener("abort", () => reject(signal.reason));
    }).catch(({ code }: NodeJS.ErrnoException) => {
      throw new OttlaError(
        "NETWORK_EXCEPTION",
        `${where} cannot be reached (${signal.aborted ? "timeout" : code})`,
      );
    });
    const body: Record<string, unknown> = Object(await json(response).catch(() => undefined));
    const { access_token: value, error, expires_in: seconds } = body;
    const { complete, statusCode = 0 } = response;
    if (statusCode < 300 && typeof value === "string") {
      return { value, reuseMs: Math.min(REUSE_MAX_MS, (1_000 * Number(seconds)) / 2 || 0) };
    }
    // Only a standard error code is quoted, because a description may repeat the secret.
    const reason = /^(?:invalid|unauthorized|unsupported|access)_[a-z_]+$/.test(String(error))
      ? `, ${error}`
      : "";
    const isTemporary = statusCode >= 500 || statusCode === 429 || !complete;
    const message = `${where} returned no access token (HTTP ${statusCode}${reason})`;
    throw new OttlaError(isTemporary ? "NETWORK_EXCEPTION" : "SASL_AUTHENTICATION_FAILED", message);
  };
}
