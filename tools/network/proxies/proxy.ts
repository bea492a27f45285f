/** What nginx and HAProxy have in common: the ports that they offer, and their process. */
import { closeSync, openSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { Cluster, Listener } from "../hosts/cluster.ts";
import { PORTS } from "../hosts/cluster.ts";
import type { Host } from "../hosts/host.ts";
import type { Program } from "../hosts/isolation.ts";

/** With "http", the proxy ends HTTP/1.1 and gRPC itself. Kafka's protocol always passes as TCP. */
export type ProxyMode = "tcp" | "http";

/** A port of the proxy. */
export interface Route {
  readonly port: number;
  readonly protocol: "tcp" | "grpc" | "http";
  /** As `host:port`. Several are balanced. */
  readonly targets: readonly string[];
}

export interface ProxyProgram {
  readonly program: Program;
  configuration(routes: readonly Route[], directory: string): string;
  command(file: string): readonly string[];
  readonly reloadSignal: NodeJS.Signals;
}

export const PROXY_NAME = "proxy";

/** The port that leads to one broker. Without an id, the port that is balanced over all. */
export function proxyEndpoint(listener: Listener, id = 0): string {
  return `${PROXY_NAME}:${portOf(listener, id)}`;
}

function portOf(listener: Listener, id: number): number {
  return PORTS[listener] + id;
}

export interface ProxyOptions {
  readonly program: ProxyProgram;
  readonly mode: ProxyMode;
  readonly host: Host;
  readonly cluster: Cluster;
  readonly directory: string;
}

/** Returns a function that makes the proxy reload its configuration. */
export function startProxy({ cluster, directory, host, mode, program }: ProxyOptions): () => void {
  const routes = (["kafka", "grpc", "http"] as const).flatMap((listener): Route[] => {
    const protocol = mode === "tcp" || listener === "kafka" ? "tcp" : listener;
    const all = cluster.endpoints(listener);
    const choices = [all, ...all.map((target) => [target])];
    return choices.map((targets, id) => ({ port: portOf(listener, id), protocol, targets }));
  });
  const file = join(directory, "proxy.conf");
  writeFileSync(file, program.configuration(routes, directory));
  const log = openSync(join(directory, "proxy.log"), "a");
  const child = host.spawn(program.command(file), { stdio: ["ignore", log, log] });
  closeSync(log);
  return () => {
    if (!child.kill(program.reloadSignal)) throw new Error("The proxy has exited. See proxy.log.");
  };
}
