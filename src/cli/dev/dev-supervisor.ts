/** Starts and stops the brokers of `ottla dev`, and restarts any that die, unless it was decommissioned. */

import { constants } from "node:fs";
import { access, mkdir, readdir } from "node:fs/promises";
import { join } from "node:path";
import type { ClusterUpgrade } from "../../client/index.ts";
import { HTTP_APIS, httpAllowedHosts, httpApisOf } from "../../core/config/http-config.ts";
import { STORE_URL } from "../../core/config/remote/store-url.ts";
import { OttlaError, toOttlaError } from "../../core/model/errors.ts";
import type { BrokerId } from "../../core/model/ids.ts";
import { BrokerProcess } from "../../main/broker-process.ts";
import {
  isPortFree,
  LOOPBACK,
  type LocalBroker,
  localBrokerProperties,
  localBrokers,
  localStoreOf,
  votersCountOf,
} from "../../main/local-cluster.ts";
import { RestartingBroker } from "../../main/restarting-broker.ts";
import {
  type ClusterSecurity,
  localSecuritySettings,
  readClusterSecurity,
  securityDirectoryOf,
  wasSecure,
} from "../../main/security/local-security.ts";
import type { Resources } from "../../resources/core/model.ts";
import { note, UsageError } from "../output.ts";
import { wasDecommissioned } from "./decommissioned.ts";
import type { ConsoleServer } from "./tour/console-server.ts";
import type { SupervisedBroker } from "./tour/tour.ts";

export interface DevOptions {
  readonly brokersCount: number;
  readonly dataDirectory: string;
  readonly portOffset: number;
  readonly restart: boolean;
  readonly secure?: boolean;
  /** Settings for every broker, from `--set`. */
  readonly settings?: ReadonlyMap<string, string>;
  /** From `--apply`. */
  readonly resources?: Resources | undefined;
}

/** An event, as `--output json` prints it. */
export type DevEvent =
  | { readonly event: "broker-started"; readonly broker: BrokerId; readonly pid: number }
  | { readonly event: "broker-ready"; readonly broker: BrokerId; readonly pid: number }
  | {
      readonly event: "broker-exited";
      readonly broker: BrokerId;
      readonly pid: number;
      readonly code: number | null;
      readonly signal: string | null;
      /** The broker's error message, if it refused to start. */
      readonly reason: string | null;
      /** Null if the broker will not be restarted. */
      readonly restartInMs: number | null;
    }
  | { readonly event: "broker-decommissioned"; readonly broker: BrokerId }
  | {
      readonly event: "leader-changed";
      readonly topic: string;
      readonly partition: number;
      /** -1 if there is none. */
      readonly leader: BrokerId;
      readonly previousLeader: BrokerId;
      readonly leaderEpoch: number;
    }
  | {
      readonly event: "ready";
      readonly bootstrapServers: readonly string[];
      readonly kafkaBootstrapServers: readonly string[];
      readonly httpAddresses: readonly string[];
      /** Null if `http.apis` leaves the console out. */
      readonly consoleUrl: string | null;
      /** With `--secure`: holds the authority, the password and the client files. */
      readonly securityDirectory?: string;
    }
  | ({ readonly event: "upgraded" } & ClusterUpgrade)
  | { readonly event: "applied"; readonly changes: readonly string[] }
  | { readonly event: "stopped" };

const CONSOLE_PORT = 9290;
/** Long enough to watch the other brokers fail over. */
const RESTART_MS = 3_000;
const READY_TIMEOUT_MS = 60_000;
const LOG_TAIL_LINES = 10;
const UPGRADE_TIMEOUT_MS = 5_000;
const STOP_TIMEOUT_MS = 15_000;

/** Settings that differ between the brokers or that connect them. */
const MANAGED_KEYS: ReadonlySet<string> = new Set([
  "node.id",
  "broker.id",
  "log.dir",
  "log.dirs",
  "metadata.log.dir",
  "listeners",
  "advertised.listeners",
  "inter.broker.listener.name",
  "controller.quorum.voters",
]);

interface Member {
  readonly broker: LocalBroker;
  readonly child: RestartingBroker;
}

export class DevSupervisor {
  readonly #options: DevOptions;
  readonly #members: readonly Member[];
  readonly #report: (event: DevEvent) => void;
  readonly #decommissioned = new Set<BrokerId>();
  #console: ConsoleServer | undefined;
  #security: ClusterSecurity | undefined;
  /** With `--secure`: the security settings of each broker. */
  #securitySettings: readonly ReadonlyMap<string, string>[] = [];
  #started = false;
  #stopping = false;

  constructor(options: DevOptions, report: (event: DevEvent) => void) {
    this.#options = options;
    this.#report = report;
    this.#members = localBrokers(options.brokersCount, options.portOffset).map((broker) => ({
      broker,
      child: this.#childOf(broker),
    }));
  }

  get bootstrapServers(): readonly string[] {
    return this.#members.map(({ broker }) => `${LOOPBACK}:${broker.grpcPort}`);
  }

  get kafkaBootstrapServers(): readonly string[] {
    return this.#members.map(({ broker }) => `${LOOPBACK}:${broker.kafkaPort}`);
  }

  /** The options of a client; with `--secure` it logs in as the super user. */
  get connection() {
    const { bootstrapServers } = this;
    if (this.#security === undefined) return { bootstrapServers };
    return { bootstrapServers, tls: this.#security.tls, auth: this.#security.auth };
  }

  get brokers(): readonly SupervisedBroker[] {
    return this.#remaining().map(({ broker: { httpPort, id }, child: { isReady, process } }) => {
      return { id, httpPort, isReady, pid: process?.running ? process.pid : null };
    });
  }

  /** Sends SIGKILL and returns the pid. The broker stays down until `startStopped`. */
  kill(id: BrokerId): number {
    const child = this.#members.find(({ broker }) => broker.id === id)?.child;
    if (child?.process?.running !== true) {
      throw new OttlaError("BROKER_NOT_AVAILABLE", `broker ${id} is not running`);
    }
    child.hold();
    child.process.kill("SIGKILL");
    return child.process.pid;
  }

  /** Starts each broker that is not running, without waiting for a pending restart. */
  startStopped(): void {
    if (this.#stopping) return;
    for (const { child } of this.#remaining()) child.resume();
  }

  /** Settles when every broker is ready; rejects, with all of them stopped, if one cannot start. */
  async start(): Promise<void> {
    // The real id is known once the security directory is written, which follows the checks.
    if (this.#options.secure) this.#useSecuritySettings("unknown");
    await this.#checkSettings();
    await this.#refusePortsInUse();
    await prepareData(this.#options);
    await mkdir(localStoreOf(this.#options.dataDirectory).directory, { recursive: true });
    if (this.#options.secure) await this.#prepareSecurity();
    if (this.#stopping) return;
    try {
      const started = Promise.all(this.#members.map(({ child }) => child.start().ready));
      await withDeadline(started, this.#members);
    } catch (thrown) {
      await this.stop();
      throw thrown;
    }
    this.#started = true;
    const [consoleUrl] = await Promise.all([this.#serveConsole(), this.#upgrade()]);
    if (!this.#stopping) await this.#apply();
    if (this.#stopping) return await this.#console?.close();
    const { bootstrapServers, kafkaBootstrapServers } = this;
    const httpAddresses = this.#members.map((member) => this.#httpUrlOf(member));
    this.#report({
      event: "ready",
      bootstrapServers,
      kafkaBootstrapServers,
      httpAddresses,
      consoleUrl,
      ...(this.#security && { securityDirectory: this.#security.directory }),
    });
  }

  /** Asks every broker to stop; called again, it kills them. */
  async stop(): Promise<void> {
    if (this.#stopping) {
      for (const { child } of this.#members) child.process?.kill("SIGKILL");
    }
    this.#stopping = true;
    for (const { child } of this.#members) child.hold();
    // The tour's consumers leave their group while its coordinator still runs.
    if (this.#console !== undefined) await this.#console.close();
    await Promise.all(this.#members.map(({ child }) => child.stop(STOP_TIMEOUT_MS)));
  }

  /** Settles when no broker is running or waiting to restart. */
  async stopped(): Promise<void> {
    await Promise.all(this.#members.map(({ child }) => child.process?.exited));
  }

  #remaining(): readonly Member[] {
    return this.#members.filter(({ broker }) => !this.#decommissioned.has(broker.id));
  }

  /** The restart does not wait for the answer, because a quorum may need this broker. */
  async #keepDownIfDecommissioned(id: BrokerId, child: RestartingBroker, startedMs: number) {
    const connection = { ...this.connection, requestTimeoutMs: RESTART_MS };
    if (!(await wasDecommissioned(connection, id, startedMs))) return;
    if (this.#stopping || child.process?.running) return;
    child.hold();
    this.#decommissioned.add(id);
    this.#report({ event: "broker-decommissioned", broker: id });
  }

  async #apply(): Promise<void> {
    const { resources } = this.#options;
    if (resources === undefined) return;
    try {
      const { applyAtStart } = await import("../../resources/apply.ts");
      const plan = await applyAtStart(
        resources,
        this.connection,
        this.#httpUrlOf(this.#members[0]!),
      );
      for (const warning of plan.warnings) note(`warning: ${warning}`);
      this.#report({ event: "applied", changes: plan.steps.map(({ text }) => text) });
    } catch (thrown) {
      if (!this.#stopping) await this.stop();
      throw thrown;
    }
  }

  async #prepareSecurity(): Promise<void> {
    const { prepareLocalSecurity } = await import("../../main/security/prepare-local.ts");
    const directory = securityDirectoryOf(this.#options.dataDirectory);
    await prepareLocalSecurity({
      directory,
      brokers: this.#members.map(({ broker }) => broker),
      clusterId: this.#options.settings?.get("cluster.id"),
    });
    this.#security = readClusterSecurity(directory);
    this.#useSecuritySettings();
  }

  #useSecuritySettings(clusterId?: string): void {
    const directory = securityDirectoryOf(this.#options.dataDirectory);
    this.#securitySettings = this.#members.map(({ broker }) =>
      localSecuritySettings(directory, broker, clusterId),
    );
  }

  #httpUrlOf({ broker }: Member): string {
    return `${this.#options.secure ? "https" : "http"}://${LOOPBACK}:${broker.httpPort}`;
  }

  /**
   * Returns the console's URL. The tour needs every API, so without one a broker serves it. A broker
   * also serves a secure cluster's console, because the tour kills brokers without a login.
   */
  async #serveConsole(): Promise<string | null> {
    const [first] = this.#members as [Member];
    const { parseBrokerConfig } = await import("../../core/config/parse-broker-config.ts");
    const config = parseBrokerConfig(this.#propertiesOf(first));
    const apis = httpApisOf(config, { name: this.#options.secure ? "HTTPS" : "HTTP" });
    if (!apis.includes("console")) return null;
    if (this.#options.secure || !apis.includes("admin") || !apis.includes("records")) {
      return `${this.#httpUrlOf(first)}/console/`;
    }
    const { startConsoleServer } = await import("./tour/console-server.ts");
    const port = CONSOLE_PORT + this.#options.portOffset;
    const allowedHosts = httpAllowedHosts(config);
    this.#console = await startConsoleServer({ cluster: this, port, allowedHosts });
    return this.#console.url;
  }

  /** All brokers run this release, so data of an earlier one is raised to the highest level. */
  async #upgrade(): Promise<void> {
    try {
      const { Admin } = await import("../../client/index.ts");
      await using admin = new Admin({ ...this.connection, requestTimeoutMs: UPGRADE_TIMEOUT_MS });
      const upgrade = await admin.upgradeCluster();
      if (upgrade.metadataVersion > upgrade.previousMetadataVersion) {
        this.#report({ event: "upgraded", ...upgrade });
      }
    } catch (thrown) {
      // The cluster works at its old level.
      if (!this.#stopping) note(`metadata.version was not raised: ${toOttlaError(thrown).message}`);
    }
  }

  /** Reports a wrong `--set` once, before anything is written, instead of once per broker. */
  async #checkSettings(): Promise<void> {
    const keys = [...(this.#options.settings?.keys() ?? [])];
    if (keys.length === 0) return;
    const managed = keys.find((key) => MANAGED_KEYS.has(key));
    if (managed !== undefined) {
      throw new UsageError(
        `--set ${managed}: ottla dev sets this for each broker; use --brokers, --data or --port-offset`,
      );
    }
    const { keysWithoutEffect, parseBrokerConfig } = await import(
      "../../core/config/parse-broker-config.ts"
    );
    const { valueWarnings } = await import("../../core/config/warnings.ts");
    for (const member of this.#members.slice(0, 1)) {
      const { properties } = parseBrokerConfig(this.#propertiesOf(member));
      for (const key of keysWithoutEffect(properties)) note(`warning: --set ${key} has no effect`);
      for (const text of valueWarnings("broker", properties)) note(`warning: --set ${text}`);
    }
  }

  #propertiesOf(member: Pick<Member, "broker">): Map<string, string> {
    const properties = localBrokerProperties({
      broker: member.broker,
      brokers: this.#members.map(({ broker }) => broker),
      votersCount: votersCountOf(this.#members.length),
      logDirs: [join(this.#directoryOf(member.broker.id), "data")],
    });
    properties.set("auto.create.topics.enable", "true");
    properties.set("http.apis", HTTP_APIS.join());
    properties.set(STORE_URL, localStoreOf(this.#options.dataDirectory).url);
    const security = this.#securitySettings[member.broker.id - 1] ?? [];
    return new Map([...properties, ...security, ...(this.#options.settings ?? [])]);
  }

  #childOf(broker: LocalBroker): RestartingBroker {
    const { id } = broker;
    let startedMs = 0;
    const child: RestartingBroker = new RestartingBroker({
      restartMs: RESTART_MS,
      stableMs: 0,
      spawn: () => {
        startedMs = Date.now();
        const properties = this.#propertiesOf({ broker });
        const process = BrokerProcess.start({ id, directory: this.#directoryOf(id), properties });
        this.#report({ event: "broker-started", broker: id, pid: process.pid });
        return process;
      },
      mayRestart: () => this.#started && this.#options.restart,
      onReady: ({ pid }) => this.#report({ event: "broker-ready", broker: id, pid }),
      onExit: ({ pid, refusal }, exit, restartInMs) => {
        if (this.#stopping) return;
        const reason = refusal?.message ?? null;
        this.#report({ event: "broker-exited", broker: id, pid, ...exit, reason, restartInMs });
        if (restartInMs !== null) void this.#keepDownIfDecommissioned(id, child, startedMs);
      },
      onSpawnFailure: (thrown, retryInMs) => {
        const { message } = toOttlaError(thrown);
        note(`broker ${id} cannot be started: ${message}; retrying in ${retryInMs / 1_000} s`);
      },
    });
    return child;
  }

  #directoryOf(id: BrokerId): string {
    return join(this.#options.dataDirectory, `broker-${id}`);
  }

  /** Runs before anything is written. The usual cause of a busy port is a second `ottla dev`. */
  async #refusePortsInUse(): Promise<void> {
    for (const { broker } of this.#members) {
      for (const port of [
        broker.kafkaPort,
        broker.grpcPort,
        broker.httpPort,
        broker.internalPort,
      ]) {
        if (await isPortFree(port)) continue;
        throw new OttlaError(
          "PORT_IN_USE",
          `port ${port} of broker ${broker.id} on ${LOOPBACK} is in use; --port-offset is ${this.#options.portOffset}`,
          { field: "--port-offset" },
        );
      }
    }
  }
}

/** A cluster that lacks some of its brokers may never become ready, so fail before the timeout. */
async function prepareData({
  brokersCount,
  dataDirectory,
  secure = false,
}: DevOptions): Promise<void> {
  let names: readonly string[];
  try {
    await mkdir(dataDirectory, { recursive: true });
    await access(dataDirectory, constants.W_OK);
    names = await readdir(dataDirectory);
  } catch (thrown) {
    throw new UsageError(`--data cannot be used: ${(thrown as Error).message}`);
  }
  if (wasSecure(dataDirectory) === !secure) {
    const [made, mend] = secure ? ["without", "leave it out"] : ["with", "add it"];
    throw new UsageError(
      `the cluster in ${dataDirectory} was created ${made} --secure: ${mend}, or give another --data`,
    );
  }
  const ids = names.map((name) => Number(/^broker-(\d+)$/.exec(name)?.[1] ?? 0));
  const count = Math.max(0, ...ids);
  if (count <= brokersCount) return;
  throw new UsageError(
    `--brokers is ${brokersCount}; the cluster in ${dataDirectory} has ${count}: give --brokers ${count}, or another --data`,
  );
}

async function withDeadline(started: Promise<unknown>, members: readonly Member[]): Promise<void> {
  let timer: NodeJS.Timeout | undefined;
  const late = new Promise((resolve) => {
    timer = setTimeout(resolve, READY_TIMEOUT_MS);
  }).then(() => {
    const logs = members.flatMap(({ child: { isReady, process } }) =>
      isReady || !process ? [] : `${process.logFile} ends:\n${process.logTail(LOG_TAIL_LINES)}`,
    );
    const message = `the brokers were not ready after ${READY_TIMEOUT_MS} ms; ${logs.join("\n")}`;
    throw new OttlaError("BROKER_NOT_AVAILABLE", message);
  });
  try {
    await Promise.race([started, late]);
  } finally {
    clearTimeout(timer);
  }
}
