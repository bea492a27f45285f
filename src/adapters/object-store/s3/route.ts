/** How requests reach a server: the connection pool, the proxy and the trusted certificates. */
import { X509Certificate } from "node:crypto";
import { readFile } from "node:fs/promises";
import type http from "node:http";
import { OttlaError } from "../../../core/model/errors.ts";
import { dialingAgent, POOLED } from "../../system/dialing-agent.ts";
import { savedPem } from "../../system/saved-text.ts";
import { proxyFor } from "./proxy.ts";

export interface Route {
  readonly agent: http.Agent;
  /** In PEM. Undefined for Node's own authorities. */
  readonly ca: string | undefined;
  /** The proxy's origin, for messages. */
  readonly proxy: string | undefined;
}

/** A restore reads 256 small objects at once. */
const POOL = { ...POOLED, maxSockets: 256, maxFreeSockets: 256 };
const AGENTS = { http: dialingAgent(false, POOL), https: dialingAgent(true, POOL) };
/** A proxy agent's timeout also limits the wait for a tunnel. */
const PROXY_TIMEOUT_MS = 15_000;

/** Rejects with INVALID_CONFIG. A route needs no closing, because its idle connections time out. */
export async function routeTo(
  target: URL,
  environment: NodeJS.ProcessEnv,
  caFile?: string,
): Promise<Route> {
  const isSecure = target.protocol === "https:";
  const ca = caFile === undefined ? undefined : await readAuthorities(caFile);
  const proxy = proxyFor(target, environment);
  if (proxy === undefined) return { agent: isSecure ? AGENTS.https : AGENTS.http, ca, proxy };
  const options = { ...POOL, timeout: PROXY_TIMEOUT_MS, headers: proxy.headers, ca };
  const agent = isSecure
    ? new (await import("https-proxy-agent")).HttpsProxyAgent(proxy.origin, options)
    : new (await import("http-proxy-agent")).HttpProxyAgent(proxy.origin, options);
  return { agent, ca, proxy: proxy.origin };
}

async function readAuthorities(path: string): Promise<string> {
  try {
    const pem = savedPem(await readFile(path), { name: path, code: "INVALID_CONFIG" });
    // TLS would ignore a file without a certificate.
    new X509Certificate(pem);
    return pem;
  } catch (cause) {
    const { code } = cause as NodeJS.ErrnoException;
    const message = `the object store's ca=${path} cannot be read (${code}); expected a file of PEM certificates`;
    throw new OttlaError("INVALID_CONFIG", message, { cause });
  }
}
