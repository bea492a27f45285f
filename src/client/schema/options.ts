/** The options of `SchemaRegistry`, and their checks. */
import { validateHeaderName, validateHeaderValue } from "node:http";
import type { AgentOptions } from "node:https";
import { OttlaError } from "../../core/model/errors.ts";
import { checkObject, checkOptional, checkString, invalidArgument } from "../arguments.ts";
import { type AuthOptions, clientTls, isLoopback, Login, type TlsOptions } from "../security.ts";
import type { HttpSettings } from "./http-client.ts";

type TlsFiles = Pick<TlsOptions, "caFile" | "certFile" | "keyFile">;

export interface SchemaRegistryOptions {
  /** Commas may separate several URLs. On Ottla, the brokers' HTTP ports. */
  readonly url: string | readonly string[];
  /** HTTP basic authentication, or a bearer token. Both need `https` or a loopback address. */
  readonly auth?: AuthOptions | undefined;
  /** Sent with every request. */
  readonly headers?: Readonly<Record<string, string>> | undefined;
  /** For `https` URLs: the other clients' `tls` option, and Node's TLS options. */
  readonly tls?: boolean | TlsOptions | (AgentOptions & TlsFiles) | undefined;
  /** How long a URL may take to connect, or be silent, before the next is tried. Default 10,000. */
  readonly requestTimeoutMs?: number | undefined;
  /** How long a call retries while the registry is unavailable. Default 30,000. */
  readonly retryTimeoutMs?: number | undefined;
  /** The most schemas in each cache. Default 1,000. */
  readonly cacheCapacity?: number | undefined;
  /** Called when a deserializer keeps a consumer waiting. Default: one process warning. */
  readonly onOutage?: ((error: OttlaError) => void) | undefined;
}

export interface RegistrySettings extends HttpSettings {
  readonly cacheCapacity: number;
}

const MAX_INTEGER = 2_147_483_647;

export function registrySettings(options: SchemaRegistryOptions): RegistrySettings {
  checkKeys("new SchemaRegistry()", options, [
    ...["url", "auth", "headers", "tls", "requestTimeoutMs", "retryTimeoutMs"],
    ...["cacheCapacity", "onOutage"],
  ]);
  checkOptional("onOutage", options.onOutage, "function");
  const urls = parseUrls(options.url);
  return {
    urls,
    login: loginOf(options.auth, urls),
    headers: headersOf(options),
    ...tlsOf(options.tls),
    requestTimeoutMs: checkedInteger("requestTimeoutMs", options.requestTimeoutMs ?? 10_000, 1),
    retryTimeoutMs: checkedInteger("retryTimeoutMs", options.retryTimeoutMs ?? 30_000, 0),
    cacheCapacity: checkedInteger("cacheCapacity", options.cacheCapacity ?? 1_000, 1),
  };
}

/** An ignored option could register a schema under the wrong subject, so unknown ones throw. */
export function checkKeys(call: string, options: object, known: readonly string[]): void {
  checkObject("options", options, `an object for ${call}`);
  for (const [field, value] of Object.entries(options)) {
    if (value === undefined || known.includes(field)) continue;
    const message = `${field} is not an option of ${call}; its options are ${known.join(", ")}`;
    throw new OttlaError("INVALID_ARGUMENT", message, { field });
  }
}

export function checkedInteger(field: string, value: unknown, least: number): number {
  const isValid = typeof value === "number" && Number.isInteger(value);
  if (isValid && value >= least && value <= MAX_INTEGER) return value;
  throw invalidArgument(field, value, `an integer from ${least} to ${MAX_INTEGER}`);
}

function parseUrls(given: unknown): readonly URL[] {
  const allowed = "an http or https URL, such as http://127.0.0.1:9292, or a list of them";
  const list: unknown = typeof given === "string" ? given.split(",") : given;
  if (!Array.isArray(list) || list.length === 0) throw invalidArgument("url", given, allowed);
  return list.map((text: unknown) => {
    if (typeof text !== "string") throw invalidArgument("url", text, allowed);
    if (/^\s*https?:\/\//i.test(text) && URL.canParse(text)) return new URL(text);
    // The part before an @ may be a password.
    throw invalidArgument("url", text.replace(/^.*@/s, "...@"), allowed);
  });
}

function tlsOf(given: SchemaRegistryOptions["tls"]): Pick<HttpSettings, "tls" | "tlsFiles"> {
  const tls = typeof given === "boolean" ? {} : (given ?? {});
  checkObject("tls", tls);
  const { caFile, certFile, keyFile, ...rest } = tls as TlsOptions;
  if ((caFile ?? certFile ?? keyFile) === undefined) {
    return { tls: rest as AgentOptions, tlsFiles: undefined };
  }
  const { ca, cert, key, ...others } = rest;
  return { tls: others, tlsFiles: clientTls({ ca, cert, key, caFile, certFile, keyFile }) };
}

function loginOf(auth: AuthOptions | undefined, urls: readonly URL[]): Login | undefined {
  if (auth === undefined) return undefined;
  const exposed = urls.find((url) => url.protocol === "http:" && !isLoopback(url.hostname));
  if (exposed === undefined)
    return hasToken(auth) ? new Login(auth, () => performance.now()) : undefined;
  const advice = hasToken(auth) ? "" : "; to send a password unencrypted, put it into the URL";
  const message = `url is ${exposed.origin}; a ${hasToken(auth) ? "token" : "password"} is sent only over https or to a loopback address${advice}`;
  throw new OttlaError("INVALID_ARGUMENT", message, { field: "url" });
}

function hasToken(auth: AuthOptions | undefined): auth is Extract<AuthOptions, { token: unknown }> {
  return (auth as { token?: unknown } | undefined)?.token !== undefined;
}

function headersOf({ auth, headers = {} }: SchemaRegistryOptions): Record<string, string> {
  checkObject("headers", headers);
  for (const [name, value] of Object.entries(headers)) {
    try {
      validateHeaderName(name);
      validateHeaderValue(name, value);
    } catch (thrown) {
      throw new OttlaError("INVALID_ARGUMENT", (thrown as Error).message, { field: "headers" });
    }
  }
  if (auth === undefined || hasToken(auth)) return { ...headers };
  checkString("auth.username", auth?.username);
  if (typeof auth.password !== "string") {
    const field = "auth.password";
    throw new OttlaError("INVALID_ARGUMENT", `${field} must be a string`, { field });
  }
  const credentials = Buffer.from(`${auth.username}:${auth.password}`).toString("base64");
  return { ...headers, authorization: `Basic ${credentials}` };
}
