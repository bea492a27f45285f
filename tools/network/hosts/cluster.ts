/** Real brokers of one build, each on a host of its own. Broker N runs on the host `brokerN`. */
import type { ChildProcess } from "node:child_process";
import { once } from "node:events";
import { closeSync, openSync, readFileSync } from "node:fs";
import { isIPv6 } from "node:net";
import { join } from "node:path";
import { isBrokerVariable } from "../../../src/main/environment.ts";
import { knownNodeFlags, NODE_FLAGS } from "../../../src/main/node-flags.ts";
import type { Build } from "../../../test/release/builds.ts";
import { until } from "../../chaos/waiting.ts";
import type { Host } from "./host.ts";
import type { Network } from "./network.ts";

/** Every broker has the same ports. */
export const PORTS = { kafka: 9092, grpc: 9192, http: 9292, internal: 9392 } as const;
export type Listener = keyof typeof PORTS;
export type Settings = Readonly<Record<string, string | number>>;

export interface ClusterOptions {
  readonly network: Network;
  readonly build: Build;
  /** An existing directory, for the brokers' data and logs. */
  readonly directory: string;
  /** Default 3. The first three are the voters. */
  readonly count?: number;
  /** Brokers and clients are given addresses instead of names. */
  readonly literals?: boolean;
  /** Settings that add to or replace those of the listeners and the quorum. */
  readonly settings?: (id: number) => Settings;
}

const VOTERS_MAX = 3;
const READY_MS = 120_000;
const REQUEST_MS = 5_000;
const LOG_TAIL_CHARACTERS = 2_000;

export class Cluster {
  readonly ids: readonly number[];
  readonly hosts: readonly Host[];
  readonly #options: ClusterOptions;
  readonly #processes = new Map<number, ChildProcess>();
  readonly #nodeFlags = knownNodeFlags(NODE_FLAGS);

  private constructor(options: ClusterOptions, hosts: readonly Host[]) {
    this.#options = options;
    this.hosts = hosts;
    this.ids = hosts.map((_, index) => index + 1);
  }

  /** Adds the hosts and starts no broker, so that the links can be set first. */
  static async create(options: ClusterOptions): Promise<Cluster> {
    const hosts: Host[] = [];
    for (let id = 1; id <= (options.count ?? VOTERS_MAX); id++)
      hosts.push(await options.network.addHost(`broker${id}`));
    return new Cluster(options, hosts);
  }

  host(id: number): Host {
    return this.hosts[id - 1] as Host;
  }

  /** As `host:port`. */
  endpoint(id: number, listener: Listener): string {
    const { address, name } = this.host(id);
    const literal = isIPv6(address) ? `[${address}]` : address;
    return `${this.#options.literals ? literal : name}:${PORTS[listener]}`;
  }

  endpoints(listener: Listener): string[] {
    return this.ids.map((id) => this.endpoint(id, listener));
  }

  pid(id: number): number {
    return this.#process(id).pid as number;
  }

  /** Starts the brokers, by default all, and waits until they are ready. */
  async start(ids: readonly number[] = this.ids): Promise<void> {
    for (const id of ids) this.launch(id);
    for (const id of ids) {
      const isReady = async (): Promise<boolean> => (await this.get(id, "/health/ready")).ok;
      await until(() => !this.isRunning(id) || isReady(), { timeoutMs: READY_MS, periodMs: 250 });
      if (!(await until(isReady, { timeoutMs: this.isRunning(id) ? REQUEST_MS : 0 })))
        throw new Error(`Broker ${id} is not ready:\n${this.log(id).slice(-LOG_TAIL_CHARACTERS)}`);
    }
  }

  /** Starts a broker's process, and does not wait. */
  launch(id: number): void {
    const sets = Object.entries(this.#settings(id)).map(([key, value]) => `--set=${key}=${value}`);
    const variables = Object.entries(process.env).filter(([name]) => !isBrokerVariable(name));
    const log = openSync(this.#logFile(id), "a");
    const child = this.host(id).spawn(
      [process.execPath, ...this.#nodeFlags, this.#options.build.command, "broker", ...sets],
      { stdio: ["ignore", log, log], env: Object.fromEntries(variables) },
    );
    closeSync(log);
    this.#processes.set(id, child);
  }

  isRunning(id: number): boolean {
    const { exitCode, signalCode } = this.#process(id);
    return exitCode === null && signalCode === null;
  }

  signal(id: number, signal: NodeJS.Signals): void {
    this.#process(id).kill(signal);
  }

  /** Resolves when the process has exited. */
  async stop(id: number, signal: "SIGKILL" | "SIGTERM" = "SIGKILL"): Promise<void> {
    if (!this.isRunning(id)) return;
    this.signal(id, signal);
    await once(this.#process(id), "exit");
  }

  /** A request from the client's host to a broker's HTTP listener, on a new connection. */
  async get(id: number, path: string): Promise<{ readonly ok: boolean; readonly text: string }> {
    const response = await fetch(`http://${this.endpoint(id, "http")}${path}`, {
      headers: { connection: "close" },
      signal: AbortSignal.timeout(REQUEST_MS),
    });
    return { ok: response.ok, text: await response.text() };
  }

  log(id: number): string {
    return readFileSync(this.#logFile(id), "utf8");
  }

  #process(id: number): ChildProcess {
    const child = this.#processes.get(id);
    if (child === undefined) throw new Error(`Broker ${id} was never started.`);
    return child;
  }

  #logFile(id: number): string {
    return join(this.#options.directory, `broker${id}.log`);
  }

  #settings(id: number): Settings {
    const listeners = (at: (listener: Listener) => string): string =>
      `PLAINTEXT://${at("kafka")},GRPC://${at("grpc")},HTTP://${at("http")},INTERNAL://${at("internal")}`;
    const voters = this.ids.slice(0, VOTERS_MAX);
    return {
      "node.id": id,
      "log.dirs": join(this.#options.directory, `broker${id}`),
      "broker.machine": this.host(id).name,
      listeners: listeners((listener) => `:${PORTS[listener]}`),
      "advertised.listeners": listeners((listener) => this.endpoint(id, listener)),
      "controller.quorum.voters": voters.map((n) => `${n}@${this.endpoint(n, "internal")}`).join(),
      ...this.#options.settings?.(id),
    };
  }
}
