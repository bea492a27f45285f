/**
 * Any web page can make its visitor's browser call a port on loopback or in the local network.
 * These checks refuse such requests, and leave other clients alone.
 */
import type { IncomingHttpHeaders } from "node:http";
import { isIP } from "node:net";
import { HttpError, shown } from "./errors.ts";

export const SECURITY_HEADERS = {
  "content-security-policy":
    "default-src 'self'; img-src 'self' data:; base-uri 'none'; form-action 'self'; frame-ancestors 'none'",
  "cross-origin-opener-policy": "same-origin",
  "cross-origin-resource-policy": "same-origin",
  "referrer-policy": "same-origin",
  "x-content-type-options": "nosniff",
} as const;

/** The name in a `Host` header, in lower case and without port, brackets or final dot. */
export function hostName(header: string | undefined): string {
  const [, bracketed, plain] = /^(?:\[([^\]]+)\]|([^:]*?)\.?)(?::\d*)?$/.exec(header ?? "") ?? [];
  return (bracketed ?? plain ?? "").toLowerCase();
}

/** With DNS rebinding a foreign page reaches this port under its own name, which `Host` shows. */
export function checkHost({ host }: IncomingHttpHeaders, allowed: readonly string[]): void {
  const name = hostName(host);
  if (isIP(name) !== 0 || name === "localhost" || (name !== "" && allowed.includes(name))) return;
  const message = `the Host header is ${shown(host)}; expected an IP address, localhost, an advertised host or a name in http.allowed.hosts`;
  throw new HttpError(403, "INVALID_REQUEST", message, "Host");
}

/** Another port of the same host is the same site but another origin, so it is refused too. */
export function checkOrigin(method: string, headers: IncomingHttpHeaders): void {
  const { host, origin, "sec-fetch-site": site } = headers;
  const reads = method === "GET" || method === "HEAD";
  // A link on another site may lead here. That site cannot see the response.
  if (reads && (site === "none" || headers["sec-fetch-dest"] === "document")) return;
  if (site === undefined ? isOwn(origin, host) : site === "same-origin") return;
  const message = `the request comes from a page of another origin (${shown(origin ?? site)}); only the console's own pages may call this API from a browser`;
  throw new HttpError(403, "INVALID_REQUEST", message, "Origin");
}

/** Browsers send `Sec-Fetch-Site` only to loopback and over TLS, and `Origin` with every write. */
function isOwn(origin: string | undefined, host: string | undefined): boolean {
  if (origin === undefined) return true;
  return URL.canParse(origin) && new URL(origin).host === host?.toLowerCase();
}
