/**
 * Finds the proxy for a URL in HTTPS_PROXY, HTTP_PROXY and NO_PROXY. The package `proxy-from-env` does
 * not fit: its `amazonaws.com` would not cover a bucket's host name, and it knows no address ranges.
 */
import { BlockList, isIP } from "node:net";
import { unescape as percentDecoded } from "node:querystring";
import { OttlaError } from "../../../core/model/errors.ts";

export interface ProxyServer {
  /** Without credentials, so it may be logged. */
  readonly origin: string;
  readonly headers: Readonly<Record<string, string>>;
}

/** Undefined for a direct connection. Throws INVALID_CONFIG, which never repeats the variable's value. */
export function proxyFor(target: URL, environment: NodeJS.ProcessEnv): ProxyServer | undefined {
  const lowerCase = target.protocol === "https:" ? "https_proxy" : "http_proxy";
  const field = environment[lowerCase] ? lowerCase : lowerCase.toUpperCase();
  const value = environment[field]?.trim();
  const exempt = (environment.no_proxy || environment.NO_PROXY)?.toLowerCase().match(/[^\s,]+/g);
  if (!value || exempt?.some((entry) => covers(entry, target))) return undefined;
  const text = value.includes("://") ? value : `http://${value}`;
  if (!/^https?:\/\/[^/?#]+\/?$/i.test(text) || !URL.canParse(text)) {
    const message = `${field} is not the URL of an HTTP proxy; expected http[s]://[USER:PASSWORD@]HOST[:PORT], with a percent-encoded password`;
    throw new OttlaError("INVALID_CONFIG", message, { field });
  }
  const { origin, username, password } = new URL(text);
  if (username + password === "") return { origin, headers: {} };
  const login = Buffer.from(percentDecoded(`${username}:${password}`)).toString("base64");
  return { origin, headers: { "Proxy-Authorization": `Basic ${login}` } };
}

function covers(entry: string, target: URL): boolean {
  const [, name = entry, port] = /^(\[.*\]|[^:]*):(\d+)$/.exec(entry) ?? [];
  const targetPort = target.port || (target.protocol === "https:" ? "443" : "80");
  if (port !== undefined && port !== targetPort) return false;
  if (name === "*") return true;
  const host = withoutBrackets(target.hostname);
  if (isIP(host) !== 0) return isInRange(host, withoutBrackets(name));
  return `.${host}`.endsWith(`.${name.replace(/^\*?\./, "")}`);
}

/** `range` is one address, or in CIDR notation. */
function isInRange(address: string, range: string): boolean {
  const [family, allBits] =
    isIP(address) === 4 ? (["ipv4", 32] as const) : (["ipv6", 128] as const);
  const [, network = range, bits = allBits] = /^(.*)\/(\d+)$/.exec(range) ?? [];
  if (isIP(network) !== isIP(address) || Number(bits) > allBits) return false;
  const list = new BlockList();
  list.addSubnet(network, Number(bits), family);
  return list.check(address, family);
}

function withoutBrackets(host: string): string {
  return host.replace(/[[\]]/g, "");
}
