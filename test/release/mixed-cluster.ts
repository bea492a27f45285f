/** A local cluster in which each broker can be started from a different build. */
import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { closeSync, mkdirSync, openSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { mkdir, mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { pathToFileURL } from "node:url";
import { isBrokerVariable } from "../../src/main/environment.ts";
import {
  formatProperties,
  freePorts,
  LOOPBACK,
  type LocalBroker,
  localBrokerProperties,
} from "../../src/main/local-cluster.ts";
import { knownNodeFlags, NODE_FLAGS } from "../../src/main/node-flags.ts";
import { eventually } from "../../tools/support/eventually.ts";
import type { Build } from "./builds.ts";

/** A broker's usual flags. These brokers live for seconds, so V8 optimizes only their hottest code. */
const BROKER_FLAGS = knownNodeFlags([...NODE_FLAGS, "--interrupt-budget=400000"]);
const HEALTH_PAUSE_MS = 100;
const LOG_TAIL_CHARACTERS = 4_000;

export class MixedCluster implements AsyncDisposable {
  readonly directory: string;
  readonly #brokers: readonly LocalBroker[];
  readonly #voters: readonly LocalBroker[];
  readonly #processes = new Map<number, ChildProcess>();

  private constructor(directory: string, brokers: readonly LocalBroker[], votersCount: number) {
    this.#voters = brokers.slice(0, votersCount);
    this.directory = directory;
    this.#brokers = brokers;
  }

  /** Configures brokers 1 to `count`, all voters, then `observersCount` more, and starts none. */
  static async create(
    count: number,
    settings: Readonly<Record<string, string>>,
    { objectStore = false, observersCount = 0 } = {},
  ): Promise<MixedCluster> {
    const ports = [...(await freePorts((count + observersCount) * 4))];
    const brokers = Array.from({ length: count + observersCount }, (_, index) => ({
      id: index + 1,
      kafkaPort: ports.pop()!,
      grpcPort: ports.pop()!,
      httpPort: ports.pop()!,
      internalPort: ports.pop()!,
    }));
    const cluster = new MixedCluster(
      await mkdtemp(join(tmpdir(), "ottla-release-")),
      brokers,
      count,
    );
    const all = new Map(Object.entries(settings));
    if (objectStore) {
      await mkdir(cluster.store);
      all.set("remote.log.storage.url", pathToFileURL(cluster.store).href);
    }
    for (const broker of brokers) {
      // A relative path keeps this machine's paths out of the data.
      const logDirs = ["data"];
      const own = localBrokerProperties({ broker, brokers, votersCount: count, logDirs });
      // Older releases do not know it.
      own.delete("controller.quorum.formation.delay.ms");
      await mkdir(cluster.dataOf(broker.id), { recursive: true });
      writeFileSync(
        cluster.#pathOf(broker.id, "broker.properties"),
        formatProperties(new Map([...own, ...all])),
      );
    }
    return cluster;
  }

  get bootstrapServers(): string[] {
    return this.#voters.map(({ grpcPort }) => `${LOOPBACK}:${grpcPort}`);
  }

  get kafkaBootstrapServers(): string[] {
    return this.#voters.map(({ kafkaPort }) => `${LOOPBACK}:${kafkaPort}`);
  }

  /** The directory of the object store, if the cluster has one. */
  get store(): string {
    return join(this.directory, "store");
  }

  httpUrlOf(id: number): string {
    return `http://${LOOPBACK}:${this.#brokers[id - 1]!.httpPort}`;
  }

  dataOf(id: number): string {
    return this.#pathOf(id, "data");
  }

  logOf(id: number): string {
    return readFileSync(this.#pathOf(id, "broker.log"), "utf8");
  }

  /** Empties the data directory of a broker that is not running. */
  erase(id: number): void {
    rmSync(this.dataOf(id), { recursive: true });
    mkdirSync(this.dataOf(id));
  }

  /** For a broker's first start: kills it as soon as its log has `text`. */
  async startAndKill(id: number, build: Build, text: string): Promise<void> {
    const child = this.#spawn(id, build, {});
    while (!this.logOf(id).includes(text)) {
      if (hasExited(child)) throw this.#unexpectedExit(id, child);
      await sleep(1);
    }
    await this.kill(id);
  }

  #spawn(id: number, build: Build, overrides: Readonly<Record<string, string>>): ChildProcess {
    const log = openSync(this.#pathOf(id, "broker.log"), "a");
    const variables = Object.entries(process.env).filter(([name]) => !isBrokerVariable(name));
    const flags = Object.entries(overrides).flatMap(([key, value]) => ["--set", `${key}=${value}`]);
    const child = spawn(
      process.execPath,
      [
        ...BROKER_FLAGS,
        build.command,
        "broker",
        "--config",
        "broker.properties",
        "--exit-with-parent",
        ...flags,
      ],
      {
        cwd: this.#pathOf(id, "."),
        stdio: ["ignore", log, log, "ipc"],
        env: Object.fromEntries(variables),
      },
    );
    closeSync(log);
    this.#processes.set(id, child);
    return child;
  }

  /** Resolves when `/health/caught-up` succeeds, as a rolling restart requires. */
  async start(
    id: number,
    build: Build,
    overrides: Readonly<Record<string, string>> = {},
  ): Promise<void> {
    const child = this.#spawn(id, build, overrides);
    const url = `${this.httpUrlOf(id)}/health/caught-up`;
    await eventually(`broker ${id} has caught up`, async () => {
      if (hasExited(child)) throw this.#unexpectedExit(id, child);
      const response = await fetch(url).catch(() => undefined);
      await response?.body?.cancel();
      // Frequent requests would take CPU from the start that they wait for.
      if (!response?.ok) await sleep(HEALTH_PAUSE_MS);
      return response?.ok === true;
    });
  }

  /** A graceful shutdown. Rejects unless the broker exits with 0. */
  async stop(id: number): Promise<void> {
    const child = await this.#signal(id, "SIGTERM");
    if (child.exitCode !== 0) throw this.#unexpectedExit(id, child);
  }

  async kill(id: number): Promise<void> {
    await this.#signal(id, "SIGKILL");
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all([...this.#processes.keys()].map((id) => this.kill(id)));
    await rm(this.directory, { recursive: true, force: true });
  }

  async #signal(id: number, signal: NodeJS.Signals): Promise<ChildProcess> {
    const child = this.#processes.get(id)!;
    if (!hasExited(child)) {
      child.kill(signal);
      await once(child, "exit");
    }
    return child;
  }

  #unexpectedExit(id: number, child: ChildProcess): Error {
    const tail = this.logOf(id).slice(-LOG_TAIL_CHARACTERS);
    return new Error(`broker ${id} exited with ${child.exitCode ?? child.signalCode}:\n${tail}`);
  }

  #pathOf(id: number, name: string): string {
    return join(this.directory, `broker-${id}`, name);
  }
}

function hasExited(child: ChildProcess): boolean {
  return child.exitCode !== null || child.signalCode !== null;
}
