import { rmSync } from "node:fs";
import { mkdir } from "node:fs/promises";
import { join } from "node:path";
import { remove } from "../adapters/disk/busy-files.ts";
import { makeTemporaryDirectory } from "../adapters/disk/temporary-directory.ts";
import { describeValue, invalidArgument } from "../client/arguments.ts";
import { HTTP_APIS } from "../core/config/http-config.ts";
import { STORE_URL } from "../core/config/remote/store-url.ts";
import { hasOnlyRole } from "../core/config/roles.ts";
import { OttlaError, toOttlaError } from "../core/model/errors.ts";
import type { BrokerId } from "../core/model/ids.ts";
import { BrokerProcess } from "../main/broker-process.ts";
import {
  freePorts,
  LOOPBACK,
  type LocalBroker,
  localBrokerProperties,
  localStoreOf,
  votersCountOf,
} from "../main/local-cluster.ts";
import { pathOfLogDir } from "../main/log-dirs.ts";
import { type ClusterSecurity, localSecuritySettings } from "../main/security/local-security.ts";
import {
  parseStartOptions,
  parseStopOptions,
  type StartClusterOptions,
  type StopOptions,
} from "./options.ts";
import { applyFiles, readFiles } from "./resources.ts";
import { prepareSecurity } from "./security.ts";
import { type ClusterClientOptions, createTopics } from "./topics.ts";

const START_TIMEOUT_MS = 120_000;
const STOP_TIMEOUT_MS = 45_000;
/** Another process may take a free port before the broker binds it. The start is then retried. */
const START_TRIES = 4;
const LOG_TAIL_LINES = 40;
const PORTS_PER_BROKER = 4;
const CONTROLLERS_MAX = 9;

interface Member {
  readonly broker: LocalBroker;
  readonly directory: string;
  readonly properties: ReadonlyMap<string, string>;
  process: BrokerProcess | undefined;
}

/**
 * Real brokers that run as child processes on free ports of 127.0.0.1. They end with `stop()`, at
 * the end of an `await using` block, or when this process dies.
 */
export class Cluster implements AsyncDisposable {
  readonly directory: string;
  readonly #security: ClusterSecurity | undefined;
  readonly #temporary: boolean;
  readonly #members: ReadonlyMap<BrokerId, Member>;
  readonly #nodeArguments: readonly string[];
  readonly #startTimeoutMs: number;

  private constructor(
    directory: string,
    members: ReadonlyMap<BrokerId, Member>,
    options: StartClusterOptions,
    security: ClusterSecurity | undefined,
  ) {
    this.#security = security;
    this.directory = directory;
    this.#temporary = options.directory === undefined;
    this.#members = members;
    this.#nodeArguments = options.nodeArguments ?? [];
    this.#startTimeoutMs = options.startTimeoutMs ?? START_TIMEOUT_MS;
    process.once("exit", this.#onProcessExit);
  }

  /** An exit handler can only run synchronous code. */
  readonly #onProcessExit = (): void => {
    for (const { process: broker } of this.#members.values()) broker?.kill("SIGKILL");
    if (!this.#temporary) return;
    try {
      rmSync(this.directory, { recursive: true, force: true, maxRetries: 10, retryDelay: 20 });
    } catch {
      // Windows keeps the files of a broker that is still exiting. The next cluster removes them.
    }
  };

  /** Resolves once every broker is unfenced. A write to three replicas can then be acknowledged. */
  static async start(given: StartClusterOptions = {}): Promise<Cluster> {
    const options = parseStartOptions(given);
    const resources = await readFiles([options.apply ?? []].flat());
    for (let tries = 1; ; tries++) {
      const cluster = await Cluster.#make(options);
      try {
        await Promise.all([...cluster.#members.keys()].map((id) => cluster.startBroker(id)));
        await createTopics(cluster.clientOptions, options.topics ?? [], cluster.#startTimeoutMs);
        // Second, because it refuses a topic with other partitions, which `createTopics` would keep.
        if (resources) await applyFiles(resources, cluster, cluster.#startTimeoutMs);
        return cluster;
      } catch (thrown) {
        await cluster.stop({ graceful: false });
        if (toOttlaError(thrown).code !== "PORT_IN_USE" || tries === START_TRIES) throw thrown;
      }
    }
  }

  static async #make(options: StartClusterOptions): Promise<Cluster> {
    const count = options.brokers ?? 3;
    if (count < 1 || count > 100) {
      throw new OttlaError("INVALID_ARGUMENT", `brokers is ${count}; it must be 1 to 100`, {
        field: "brokers",
      });
    }
    const { controllers = 0 } = options;
    if (controllers < 0 || controllers > CONTROLLERS_MAX) {
      throw invalidArgument("controllers", controllers, `0 to ${CONTROLLERS_MAX}`);
    }
    if (controllers > 0 && options.voters !== undefined) {
      throw invalidArgument("voters", options.voters, "unset, because the controllers vote");
    }
    const votersCount = controllers || (options.voters ?? votersCountOf(count));
    if (votersCount < 1) throw invalidArgument("voters", votersCount, "at least 1");
    const directory = options.directory ?? (await makeTemporaryDirectory());
    await mkdir(directory, { recursive: true }).catch((thrown: unknown) => {
      const message = `cannot create directory ${directory}: ${(thrown as Error).message}`;
      throw new OttlaError("INVALID_ARGUMENT", message, { field: "directory", cause: thrown });
    });
    const ports = await freePorts((count + controllers) * PORTS_PER_BROKER);
    const brokers: readonly LocalBroker[] = Array.from(
      { length: count + controllers },
      (_, index) => ({
        id: index + 1,
        grpcPort: ports[index * PORTS_PER_BROKER] as number,
        httpPort: ports[index * PORTS_PER_BROKER + 1] as number,
        internalPort: ports[index * PORTS_PER_BROKER + 2] as number,
        kafkaPort: ports[index * PORTS_PER_BROKER + 3] as number,
      }),
    );
    const security = await prepareSecurity(directory, brokers, options);
    const store = options.objectStore === true ? localStoreOf(directory) : undefined;
    if (store !== undefined) await mkdir(store.directory, { recursive: true });
    const members = new Map<BrokerId, Member>();
    for (const broker of brokers) {
      const brokerDirectory = join(directory, `broker-${broker.id}`);
      const properties = localBrokerProperties({
        broker,
        brokers: controllers > 0 ? brokers.slice(count) : brokers,
        votersCount,
        logDirs: [join(brokerDirectory, "data")],
      });
      if (broker.id > count) properties.set("process.roles", "controller");
      properties.set("http.apis", HTTP_APIS.join());
      if (options.autoCreateTopics === true) properties.set("auto.create.topics.enable", "true");
      if (store !== undefined) properties.set(STORE_URL, store.url);
      const secured = security ? localSecuritySettings(security.directory, broker) : [];
      for (const [key, value] of secured) properties.set(key, value);
      const own = { ...options.properties, ...options.brokerProperties?.[broker.id] };
      for (const [key, value] of Object.entries(own)) properties.set(key, String(value));
      members.set(broker.id, {
        broker,
        directory: brokerDirectory,
        properties,
        process: undefined,
      });
    }
    return new Cluster(directory, members, options, security);
  }

  /** The super user's credentials. Throws unless the cluster was started with `secure: true`. */
  get security(): ClusterSecurity {
    if (this.#security !== undefined) return this.#security;
    throw new OttlaError("INVALID_REQUEST", "the cluster was started without secure: true");
  }

  /** The brokers' `remote.log.storage.url`. Throws if they have none. */
  get objectStoreUrl(): string {
    const url = this.#member(1).properties.get(STORE_URL);
    if (url !== undefined) return url;
    throw new OttlaError("INVALID_REQUEST", "the cluster was started without objectStore: true");
  }

  /** Options for any client of the SDK. In a secure cluster they log it in as the super user. */
  get clientOptions(): ClusterClientOptions {
    const { bootstrapServers } = this;
    if (this.#security === undefined) return { bootstrapServers };
    return { bootstrapServers, tls: this.#security.tls, auth: this.#security.auth };
  }

  /** The gRPC `host:port` of every broker, running or not. */
  get bootstrapServers(): readonly string[] {
    return this.brokerIds.map((id) => `${LOOPBACK}:${this.portsOf(id).grpcPort}`);
  }

  /** The Kafka protocol `host:port` of every broker, running or not. */
  get kafkaBootstrapServers(): readonly string[] {
    return this.brokerIds.map((id) => `${LOOPBACK}:${this.portsOf(id).kafkaPort}`);
  }

  /** The origin of the first running broker's HTTP API, such as `http://127.0.0.1:10002`. */
  get httpUrl(): string {
    return this.httpUrlOf(this.brokerIds.find((id) => this.isRunning(id)) ?? 1);
  }

  /** The web console of the first running broker. */
  get consoleUrl(): string {
    return `${this.httpUrl}/console/`;
  }

  httpUrlOf(id: BrokerId): string {
    return `${this.#security ? "https" : "http"}://${LOOPBACK}:${this.#member(id).broker.httpPort}`;
  }

  get brokerIds(): readonly BrokerId[] {
    return [...this.#members.keys()].filter((id) => !this.controllerIds.includes(id));
  }

  /** The controller-only nodes. The methods that take a broker id also take these. */
  get controllerIds(): readonly BrokerId[] {
    return [...this.#members.values()]
      .filter(({ properties }) => hasOnlyRole(properties, "controller"))
      .map(({ broker }) => broker.id);
  }

  isRunning(id: BrokerId): boolean {
    return this.#member(id).process?.running === true;
  }

  /** The running broker's process id. */
  pidOf(id: BrokerId): number | undefined {
    const { process } = this.#member(id);
    return process?.running === true ? process.pid : undefined;
  }

  portsOf(id: BrokerId): Omit<LocalBroker, "id"> {
    const { kafkaPort, grpcPort, httpPort, internalPort } = this.#member(id).broker;
    return { kafkaPort, grpcPort, httpPort, internalPort };
  }

  /** The broker's `log.dirs`, in order. */
  logDirsOf(id: BrokerId): readonly string[] {
    return (this.#member(id).properties.get("log.dirs") as string).split(",").map(pathOfLogDir);
  }

  /** Returns the last `linesCount` lines that the broker logged, across restarts. */
  logOf(id: BrokerId, linesCount = Number.MAX_SAFE_INTEGER): string {
    if (typeof linesCount !== "number") throw invalidArgument("linesCount", linesCount, "a number");
    return this.#member(id).process?.logTail(linesCount) ?? "";
  }

  /** Starts a stopped broker. Resolves once it is unfenced. */
  async startBroker(id: BrokerId): Promise<void> {
    const member = this.#member(id);
    if (member.process?.running === true) {
      throw new OttlaError("INVALID_REQUEST", `broker ${id} is already running`);
    }
    member.process = BrokerProcess.start({
      id,
      directory: member.directory,
      properties: member.properties,
      nodeArguments: this.#nodeArguments,
    });
    await this.#untilReady(member.process);
  }

  /** Sends SIGKILL. Resolves once the process has exited. */
  async killBroker(id: BrokerId): Promise<void> {
    const broker = this.#running(id);
    broker.kill("SIGKILL");
    await broker.exited;
  }

  /**
   * Requests a graceful shutdown. Resolves with the exit code once the process has exited.
   */
  async stopBroker(id: BrokerId, options: StopOptions = {}): Promise<number | null> {
    const { timeoutMs = STOP_TIMEOUT_MS } = parseStopOptions(options);
    const exit = await this.#running(id).stop(timeoutMs);
    return exit.code;
  }

  /** The broker keeps its connections open but stops responding. */
  freezeBroker(id: BrokerId): void {
    this.#running(id).freeze();
  }

  /** Lets a frozen broker continue. */
  thawBroker(id: BrokerId): void {
    this.#running(id).thaw();
  }

  /** Deletes all data of a stopped broker, as if its disk had been replaced. */
  async wipeBroker(id: BrokerId): Promise<void> {
    if (this.isRunning(id)) throw new OttlaError("INVALID_REQUEST", `stop broker ${id} first`);
    for (const directory of this.logDirsOf(id)) {
      await remove(directory);
    }
  }

  /** Stops every broker, and removes the directory if it is temporary. Idempotent. */
  async stop(options: StopOptions = {}): Promise<void> {
    const { graceful = !this.#temporary, timeoutMs = STOP_TIMEOUT_MS } = parseStopOptions(options);
    const processes = [...this.#members.values()].flatMap(({ process }) =>
      process?.running === true ? [process] : [],
    );
    await Promise.all(
      processes.map(async (broker) => {
        broker.thaw();
        if (graceful) await broker.stop(timeoutMs);
        else {
          broker.kill("SIGKILL");
          await broker.exited;
        }
      }),
    );
    if (this.#temporary) await remove(this.directory);
    process.off("exit", this.#onProcessExit);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.stop();
  }

  #member(id: BrokerId): Member {
    const member = this.#members.get(id);
    if (member === undefined) {
      throw new OttlaError(
        "INVALID_ARGUMENT",
        `broker is ${describeValue(id)}; this cluster has ${[...this.#members.keys()].join(", ")}`,
        { field: "broker" },
      );
    }
    return member;
  }

  #running(id: BrokerId): BrokerProcess {
    const { process } = this.#member(id);
    if (process?.running !== true) {
      throw new OttlaError("INVALID_REQUEST", `broker ${id} is not running`);
    }
    return process;
  }

  async #untilReady(broker: BrokerProcess): Promise<void> {
    let timer: NodeJS.Timeout | undefined;
    const late = new Promise<never>((_, reject) => {
      timer = setTimeout(() => {
        const tail = broker.logTail(LOG_TAIL_LINES);
        const message = `broker ${broker.id} is not ready after ${this.#startTimeoutMs} ms; the end of its log:\n${tail}`;
        reject(new OttlaError("BROKER_NOT_AVAILABLE", message));
      }, this.#startTimeoutMs);
    });
    try {
      await Promise.race([broker.ready, late]);
    } finally {
      clearTimeout(timer);
    }
  }
}
