/** Parses a broker's listeners (names, protocols and addresses) from Kafka's syntax. */

import type { Listener, ListenerProtocol } from "./broker-config.ts";
import { splitList } from "./definitions.ts";
import { refuse } from "./refuse.ts";

/** The default port for each protocol. */
const DEFAULT_PORTS: Readonly<Record<ListenerProtocol, number>> = {
  PLAINTEXT: 9092,
  GRPC: 9192,
  INTERNAL: 9392,
  HTTP: 9292,
};
const UNBRACKETED_IPV6 = /^((?:[\da-f]{0,4}:){2,7}[\da-f.]*(?:%[\w.-]+)?):(\d+)$/i;
const MAP_KEY = "listener.security.protocol.map";

type MappedProtocol = Pick<Listener, "protocol" | "tls" | "login">;

const PROTOCOLS: ProtocolMap = new Map<string, MappedProtocol>([
  ["PLAINTEXT", { protocol: "PLAINTEXT" }],
  ["GRPC", { protocol: "GRPC" }],
  ["INTERNAL", { protocol: "INTERNAL" }],
  ["HTTP", { protocol: "HTTP" }],
  ["SSL", { protocol: "PLAINTEXT", tls: true }],
  ["SASL_PLAINTEXT", { protocol: "PLAINTEXT", login: true }],
  ["SASL_SSL", { protocol: "PLAINTEXT", tls: true, login: true }],
  ["GRPC_SSL", { protocol: "GRPC", tls: true }],
  ["HTTPS", { protocol: "HTTP", tls: true }],
]);

/** The name of the listener's protocol in `listener.security.protocol.map`. */
export function securityProtocolOf({ protocol, tls, login }: MappedProtocol): string {
  if (protocol === "PLAINTEXT") return `${login ? "SASL_" : ""}${tls ? "SSL" : "PLAINTEXT"}`;
  if (tls !== true || protocol === "INTERNAL") return protocol;
  return protocol === "GRPC" ? "GRPC_SSL" : "HTTPS";
}

/** The protocol of each listener name. */
export type ProtocolMap = ReadonlyMap<string, MappedProtocol>;

/**
 * `listener.security.protocol.map`: comma-separated `NAME:PROTOCOL` pairs. Unlike in Kafka, a listener
 * that is named after a protocol uses that protocol unless the map says otherwise.
 */
export function listenerProtocols(value: string, controllerNames: readonly string[]): ProtocolMap {
  const protocols = new Map(PROTOCOLS);
  const given = new Set<string>();
  for (const part of splitList(value)) {
    const match = /^(.+):([^:]+)$/.exec(part);
    if (match === null) refuse(MAP_KEY, part, "NAME:PROTOCOL");
    const name = (match[1] as string).trim().toUpperCase();
    const protocol = (match[2] as string).trim().toUpperCase();
    if (given.has(name))
      refuse(MAP_KEY, value, `each listener name once, but ${name} appears twice`);
    given.add(name);
    const known = PROTOCOLS.get(protocol);
    if (known === undefined)
      refuse(MAP_KEY, part, `a protocol of ${[...PROTOCOLS.keys()].join(", ")}`);
    protocols.set(name, known);
  }
  // Kafka's controller listener speaks the Kafka protocol. Ottla's speaks the internal protocol.
  for (const name of controllerNames.map((each) => each.toUpperCase())) {
    protocols.set(name, { ...protocols.get(name), protocol: "INTERNAL" });
  }
  return protocols;
}

/** Kafka's listener list: `NAME://host:port`, an IPv6 host in brackets, no host for all interfaces. */
function parseListeners(key: string, value: string, protocols: ProtocolMap): readonly Listener[] {
  const parts = splitList(value);
  if (parts.length === 0) refuse(key, value, "at least one NAME://host:port");
  const listeners = parts.map((part) => parseListener(key, part, protocols));
  const names = new Set<string>();
  const ports = new Set<string>();
  for (const { name, host, port } of listeners) {
    if (names.has(name)) refuse(key, value, `each listener name once, but ${name} appears twice`);
    names.add(name);
    const address = `${host}:${port}`;
    if (key === "listeners" && port !== 0 && ports.has(address)) {
      refuse(key, value, `each address once, but ${address} appears twice`);
    }
    ports.add(address);
  }
  return listeners;
}

function parseListener(key: string, part: string, protocols: ProtocolMap): Listener {
  const match = /^([^:]+):\/\/(.*)$/.exec(part);
  if (match === null) refuse(key, part, "NAME://host:port");
  const name = (match[1] as string).toUpperCase();
  const mapped = protocols.get(name);
  if (mapped === undefined) {
    const usable = [...protocols.keys()];
    refuse(
      key,
      part,
      `a listener name of ${usable.join(", ")}, or one that ${MAP_KEY} gives a protocol`,
    );
  }
  const address = parseAddress(key, match[2] as string, DEFAULT_PORTS[mapped.protocol]);
  return { name, ...mapped, ...address };
}

/**
 * `host:port` or `[IPv6]:port`; either part may be missing. As in Kafka, an IPv6 host needs no
 * brackets when a port follows, and a leading `NAME://` is skipped.
 */
export function parseAddress(
  key: string,
  address: string,
  defaultPort: number,
): { readonly host: string; readonly port: number } {
  const allowed = "host:port, with an IPv6 host in brackets and a port of 0 to 65535";
  const bare = address.replace(/^[\w.%-]*:\/\//, "");
  const bracketed = bare.replace(UNBRACKETED_IPV6, "[$1]:$2");
  const match = /^(?:\[([\w:.%-]+)\]|([^[\]:/\s]*))(?::(\d{1,5}))?$/.exec(bracketed);
  if (match === null) refuse(key, address, allowed);
  const port = match[3] === undefined ? defaultPort : Number(match[3]);
  if (port > 65_535) refuse(key, address, allowed);
  const host = match[1] ?? match[2] ?? "";
  return { host: host === "0.0.0.0" || host === "::" ? "" : host, port };
}

/**
 * The addresses that clients and other brokers connect to. A listener that is not advertised uses its
 * own address. If it listens on every interface, it uses the broker's host from the voter list. If the
 * address cannot be derived, startup fails, so that clients do not discover the problem.
 */
export function advertisedListeners(
  value: string | undefined,
  given: {
    readonly listeners: readonly Listener[];
    readonly protocols: ProtocolMap;
    /** Whether the voter list gives this broker's host. */
    readonly addressIsKnown: boolean;
  },
): readonly Listener[] {
  const key = "advertised.listeners";
  const { listeners, protocols, addressIsKnown } = given;
  const advertised = value === undefined ? [] : parseListeners(key, value, protocols);
  const written = splitList(value?.toUpperCase() ?? "");
  for (const { name, host, port } of advertised) {
    if (!listeners.some((listener) => listener.name === name)) {
      refuse(key, name, namesOf(listeners));
    }
    // Kafka accepts an empty host, which stands for the broker's own, but no wildcard address.
    const ownHost = addressIsKnown && written.some((part) => part.startsWith(`${name}://:`));
    if ((host === "" && !ownHost) || port === 0) {
      refuse(key, value, `a host and a port of ${name} that others can connect to`);
    }
  }
  const placed: Listener[] = [];
  for (const listener of listeners) {
    const { name, host } = listener;
    const protocol = securityProtocolOf(listener);
    const found = advertised.find((each) => each.name === name) ?? listener;
    placed.push({ ...listener, host: found.host, port: found.port });
    if (found !== listener || host !== "" || listener.protocol === "HTTP") continue;
    const alone = listeners.every(
      (each) => each === listener || securityProtocolOf(each) !== protocol,
    );
    if (addressIsKnown && (alone || name === protocol)) continue;
    const reason = addressIsKnown
      ? `another listener also uses ${protocol}, so its clients are in another network`
      : "it listens on every interface, and controller.quorum.voters does not give this broker's host";
    refuse(key, value, `a list with ${name}://<the host that its clients know>:<port>: ${reason}`);
  }
  return placed;
}

/**
 * The value of `listeners` if it is not set. Kafka's images then listen on each advertised port, and
 * compose files rely on that. The default stays if it has every advertised name, because an advertised
 * port may be mapped to a default one.
 */
export function listenersFor(
  advertisedText: string | undefined,
  byDefault: string,
  protocols: ProtocolMap,
): string {
  if (advertisedText === undefined) return byDefault;
  const advertised = parseListeners("advertised.listeners", advertisedText, protocols);
  const names = parseListeners("listeners", byDefault, protocols).map(({ name }) => name);
  if (advertised.every(({ name }) => names.includes(name))) return byDefault;
  return advertised.map(({ name, port }) => `${name}://:${port}`).join();
}

/**
 * `listeners`, and the one that carries inter-broker traffic. In a configuration written for
 * Kafka that is the controller listener, because Kafka's inter-broker listener also serves clients.
 * A standalone broker without such a listener gets one on a free loopback port.
 */
export function brokerListeners(
  value: string,
  given: {
    readonly protocols: ProtocolMap;
    readonly interBrokerName: string | undefined;
    readonly controllerNames: readonly string[];
    /** Whether the configuration names no quorum. */
    readonly standalone: boolean;
  },
): { readonly listeners: readonly Listener[]; readonly interBroker: Listener } {
  const listeners = parseListeners("listeners", value, given.protocols);
  const controllerNames = given.controllerNames.map((name) => name.toUpperCase());
  if (!listeners.some(({ name }) => controllerNames.includes(name))) {
    checkInterBrokerName(listeners, given.interBrokerName);
  }
  const internal = listeners.filter(({ protocol }) => protocol === "INTERNAL");
  if (internal.length > 1) {
    const names = internal.map(({ name }) => name).join(", ");
    refuse("listeners", names, "one listener of protocol INTERNAL");
  }
  const [found] = internal;
  if (found !== undefined) return { listeners, interBroker: found };
  if (!given.standalone) {
    const [name] = controllerNames;
    const example = name === undefined ? "INTERNAL://:9392" : `${name}://:9093`;
    refuse(
      "listeners",
      value,
      `a list that also has a listener such as ${example}: every broker of a cluster replicates over it, even if it is not a controller`,
    );
  }
  let name = "INTERNAL";
  while (listeners.some((listener) => listener.name === name)) name = `OTTLA_${name}`;
  const interBroker: Listener = { name, protocol: "INTERNAL", host: "127.0.0.1", port: 0 };
  return { listeners: [...listeners, interBroker], interBroker };
}

function checkInterBrokerName(listeners: readonly Listener[], name: string | undefined): void {
  if (name === undefined) return;
  const key = "inter.broker.listener.name";
  const found = listeners.find((listener) => listener.name === name.toUpperCase());
  if (found === undefined) refuse(key, name, namesOf(listeners));
  if (found.protocol !== "INTERNAL" && found.protocol !== "PLAINTEXT") {
    refuse(key, name, `a listener of protocol INTERNAL, but ${found.name} is ${found.protocol}`);
  }
}

function namesOf(listeners: readonly Listener[]): string {
  return `the name of a listener: ${listeners.map(({ name }) => name).join(", ")}`;
}
