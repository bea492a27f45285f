/** What each HTTP listener serves besides metrics and health checks. */
import type { BrokerConfig, Listener } from "./broker-config.ts";
import { splitList } from "./definitions.ts";
import { refuse } from "./refuse.ts";

export const HTTP_APIS = ["records", "admin", "console", "registry"] as const;
export type HttpApi = (typeof HTTP_APIS)[number];

const APIS_KEY = "http.apis";
const LISTENER_KEY = /^listener\.name\.(.+)\.http\.apis$/;

type Config = Pick<BrokerConfig, "listeners" | "properties">;

/** Whether the key is `http.apis` of one listener. */
export function isListenerApisKey(key: string): boolean {
  return LISTENER_KEY.test(key);
}

/** The listener's own value replaces the broker's. Throws INVALID_CONFIG. */
export function httpApisOf(
  { properties }: Pick<Config, "properties">,
  listener: Pick<Listener, "name">,
): readonly HttpApi[] {
  const own = [...properties.keys()].find((key) => listenerOf(key) === listener.name);
  const key = own ?? APIS_KEY;
  const value = properties.get(key) ?? "";
  const names = splitList(value);
  const apis = HTTP_APIS.filter((api) => names.includes(api));
  if (apis.length < new Set(names).size) refuse(key, value, `a list of ${HTTP_APIS.join(", ")}`);
  if (apis.includes("console") && !apis.includes("admin")) {
    refuse(key, value, "a list that also has admin, because the console uses that API");
  }
  return apis;
}

/** Throws INVALID_CONFIG. A misspelt listener name would leave the broker's value in force. */
export function checkHttpApis(config: Config): void {
  const listeners = config.listeners.filter(({ protocol }) => protocol === "HTTP");
  const names = listeners.map(({ name }) => name);
  for (const [key, value] of config.properties) {
    const name = listenerOf(key);
    if (name === undefined || names.includes(name)) continue;
    refuse(key, value, `a key with the name of an HTTP listener (${names.join(", ") || "none"})`);
  }
  const value = config.properties.get(APIS_KEY) ?? "";
  if (listeners.length === 0 && value !== "") {
    refuse(APIS_KEY, value, "no value, or an HTTP listener such as HTTP://:9292 in listeners");
  }
  for (const listener of listeners) httpApisOf(config, listener);
}

/** `http.allowed.hosts` and the host of `console.public.url`, in lower case. */
export function httpAllowedHosts({ properties }: Pick<Config, "properties">): readonly string[] {
  const listed = splitList(properties.get("http.allowed.hosts")?.toLowerCase() ?? "");
  const url = properties.get("console.public.url") ?? "";
  return URL.canParse(url) ? [...listed, new URL(url).hostname] : listed;
}

function listenerOf(key: string): string | undefined {
  return LISTENER_KEY.exec(key)?.[1]?.toUpperCase();
}
