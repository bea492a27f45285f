/** Builds what a scenario plays on: the hosts, the brokers, and TLS or a proxy if it asks for one. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import type { Build } from "../../../test/release/builds.ts";
import { run } from "../../chaos/command.ts";
import type { Access } from "../clients/workload.ts";
import { Cluster, type Listener, PORTS, type Settings } from "../hosts/cluster.ts";
import { Network } from "../hosts/network.ts";
import {
  PROXY_NAME,
  type ProxyMode,
  type ProxyProgram,
  proxyEndpoint,
  startProxy,
} from "../proxies/proxy.ts";

export interface Setup {
  readonly ipv6?: boolean;
  /** Brokers and clients are given addresses instead of names. */
  readonly literals?: boolean;
  /** For clients, and between the brokers. */
  readonly tls?: boolean;
  /** Clients reach the brokers only through it. Not together with `tls`. */
  readonly proxy?: { readonly program: ProxyProgram; readonly mode: ProxyMode };
  /** Between all hosts, from before the brokers start. Default 2. */
  readonly roundTripMs?: number;
  readonly settings?: Settings;
}

export interface Site {
  readonly network: Network;
  readonly cluster: Cluster;
  readonly access: Access;
  readonly reloadProxy: () => void;
}

/** Few internal partitions make the start cheaper. Every timeout keeps its default. */
const SETTINGS: Settings = {
  "http.apis": "records",
  "http.allowed.hosts": PROXY_NAME,
  "offsets.topic.num.partitions": 3,
  "transaction.state.log.num.partitions": 3,
  "group.initial.rebalance.delay.ms": 0,
};
/** Health checks stay on the plain HTTP listener, so HTTPS needs a port of its own. */
const HTTPS_PORT = 9443;

export async function setUp(setup: Setup, build: Build, directory: string): Promise<Site> {
  const { ipv6 = false, literals = false, proxy, roundTripMs = 2, tls } = setup;
  const network = await Network.start({ directory, ipv6 });
  const security = join(directory, "security");
  const cluster: Cluster = await Cluster.create({
    network,
    build,
    directory,
    literals,
    settings: (id) => ({
      ...SETTINGS,
      ...(tls && tlsSettings(cluster, id, security)),
      ...(proxy && proxySettings(cluster, id)),
      ...setup.settings,
    }),
  });
  let access = accessBy((listener) => cluster.endpoints(listener));
  // kafkajs cannot parse an IPv6 literal as a bootstrap address. It can use one that a broker advertises.
  const names = cluster.hosts.map(({ name }) => name);
  access = { ...access, kafka: names.map((name) => `${name}:${PORTS.kafka}`) };
  let reloadProxy = (): void => {
    throw new Error("The scenario has no proxy.");
  };
  if (tls) {
    const hosts = cluster.hosts.map(({ address, name }) => (literals ? address : name)).join();
    const init = ["security", "init", "--hosts", hosts, "--directory", security];
    if (literals) init.push("--extra-hosts", names.join());
    await run([process.execPath, build.command, ...init]);
    const ca = readFileSync(join(security, "ca.crt"), "utf8");
    access = { ...access, ca, http: cluster.ids.map((id) => httpsEndpoint(cluster, id)) };
  }
  if (proxy) {
    const host = await network.addHost(PROXY_NAME);
    reloadProxy = startProxy({ ...proxy, host, cluster, directory });
    access = accessBy((listener) => [proxyEndpoint(listener)]);
  }
  await network.between(network.hosts, network.hosts, { roundTripMs });
  await cluster.start();
  return { network, cluster, access, reloadProxy };
}

function accessBy(endpoints: (listener: Listener) => readonly string[]): Access {
  return { grpc: endpoints("grpc"), kafka: endpoints("kafka"), http: endpoints("http") };
}

function httpsEndpoint(cluster: Cluster, id: number): string {
  return cluster.endpoint(id, "http").replace(/\d+$/, `${HTTPS_PORT}`);
}

/** Takes the certificates from what `ottla security init` wrote, and leaves out logins and ACLs. */
function tlsSettings(cluster: Cluster, id: number, security: string): Settings {
  const written = readFileSync(join(security, `broker-${id}`, "broker.properties"), "utf8");
  const taken = written.matchAll(/^(cluster\.id|inter\.broker\.tls|ssl\.[^=]+)=(.*)$/gm);
  const listeners = (at: (listener: Listener) => string, https: string): string =>
    `SSL://${at("kafka")},GRPC_SSL://${at("grpc")},HTTPS://${https},HTTP://${at("http")},INTERNAL://${at("internal")}`;
  return {
    ...Object.fromEntries([...taken].map(([, key, value]) => [key, value])),
    listeners: listeners((listener) => `:${PORTS[listener]}`, `:${HTTPS_PORT}`),
    "advertised.listeners": listeners(
      (listener) => cluster.endpoint(id, listener),
      httpsEndpoint(cluster, id),
    ),
  };
}

function proxySettings(cluster: Cluster, id: number): Settings {
  return {
    "advertised.listeners": [
      `PLAINTEXT://${proxyEndpoint("kafka", id)}`,
      `GRPC://${proxyEndpoint("grpc", id)}`,
      `HTTP://${proxyEndpoint("http", id)}`,
      `INTERNAL://${cluster.endpoint(id, "internal")}`,
    ].join(),
  };
}
