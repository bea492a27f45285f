/**
 * Runs one broker as a process: wires the parts together, handles signals and returns an exit code.
 * This is the only file that knows all the parts.
 */

import { join } from "node:path";
import { probeFastPaths } from "../adapters/grpc/fast-paths-probe.ts";
import { auditFile } from "../adapters/logging/audit-file.ts";
import { registerProcessMetrics } from "../adapters/metrics/process-metrics.ts";
import { NodeByteStreams } from "../adapters/network/node-byte-streams.ts";
import { optionalSendfile } from "../adapters/network/sendfile.ts";
import { refuseSharedPorts } from "../adapters/network/shared-ports.ts";
import { createNodePorts, FATAL_EXIT_CODE, type NodePorts } from "../adapters/node-ports.ts";
import { openFilesBudget } from "../adapters/system/open-files.ts";
import { PACKAGE_ROOT } from "../adapters/system/package-root.ts";
import type { TlsAcceptor } from "../adapters/tls/acceptor.ts";
import { startGrpcServer } from "../api/grpc/server.ts";
import type { ApiContext } from "../api/http/exchange.ts";
import { HTTP_LIMITS } from "../api/http/limits.ts";
import { type MachineReports, startHttpServer } from "../api/http/server.ts";
import { KafkaServer } from "../api/kafka/server.ts";
import type { BrokerConfig, Listener } from "../core/config/broker-config.ts";
import { httpApisOf } from "../core/config/http-config.ts";
import { auditSettingsOf } from "../core/config/security/access-config.ts";
import { bypassOf, checkPeerAuthentication } from "../core/config/security/peer-authentication.ts";
import { configBoolean, configNumber } from "../core/config/values.ts";
import { needsMigration } from "../core/metadata/migration.ts";
import { toOttlaError } from "../core/model/errors.ts";
import {
  HIGHEST_METADATA_VERSION,
  LOWEST_METADATA_VERSION,
} from "../core/model/metadata-version.ts";
import type { Logger } from "../ports/logger.ts";
import { type Authenticator, loginOf } from "../server/access/login/authenticator.ts";
import { Broker } from "../server/broker/broker.ts";
import type { BrokerPorts } from "../server/lifecycle/open-metadata.ts";
import { withClusterClock } from "../server/quorum/cluster-clock.ts";
import { storedFormatVersion } from "../server/storage/directory/meta.ts";
import type { BrokerMessage } from "./broker-process.ts";
import { openCheckedStore } from "./check-store.ts";
import { boundConnections } from "./descriptors.ts";
import { brokerExitCodeOf, formatInOneLine } from "./exit-codes.ts";
import { GatewayHost } from "./gateway-host.ts";
import { JAVA_OPTIONS } from "./jaas-file.ts";
import { loadTls } from "./listener-tls.ts";
import { openAuthenticator } from "./logins.ts";
import { caughtUpWithMachine } from "./machine/core/membership.ts";
import type { SupervisorLink } from "./machine/supervisor-link.ts";
import { resolveOwnBootstrapServer } from "./own-bootstrap-server.ts";
import { checkMachine } from "./preflight.ts";
import { makeDataPrivate } from "./private-data.ts";
import { logConfigWarnings, type RunOptions, stopRequests } from "./run-options.ts";
import { version } from "./version.ts";

export interface RunBrokerOptions extends RunOptions {
  /** Set for a broker of `ottla broker --processes`. */
  readonly supervisor?: SupervisorLink;
}

/** The broker logs a warning at startup if it can accept fewer connections than this. */
const CONNECTIONS_EXPECTED_COUNT = 1_000;
/** How often a starting broker is polled for readiness. */
const READY_POLL_MS = 20;
/** Time allowed for closing logs and listeners, on top of `controlled.shutdown.max.ms`. */
const STOP_SLACK_MS = 10_000;
/** Shutdown timeout for a broker whose parent process was killed. */
const ORPHAN_STOP_MS = 5_000;
const BYPASS_WARNING_INTERVAL_MS = 600_000;
const EXIT_DEFECT = 1;

/**
 * Runs until a stop signal and returns the exit code. If startup fails, it stops everything and rejects
 * with the cause. A second signal ends the process immediately.
 */
export async function runBroker(config: BrokerConfig, options: RunBrokerOptions): Promise<number> {
  const { nodeId: brokerId, rotationBytes, sessionTimeoutMs } = config;
  const ports = createNodePorts({ brokerId, rotationBytes, sessionTimeoutMs, onFatal: endOf });
  const { logger } = ports;
  const failure = await probeFastPaths();
  if (failure !== undefined) {
    const fields = { node: process.version, reason: failure };
    logger.warn(
      "the network fast paths do not work on this Node; the broker uses more CPU",
      fields,
    );
  }
  dieOfDefects(logger);
  const stop = stopRequests(logger, options);
  if (options.exitWithParent) exitWhenOrphaned();
  logConfigWarnings(logger, options);
  try {
    await checkMachine(config);
    // Before any directory is locked or opened, so that all of them stay untouched.
    const paths = [...config.logDirs, config.metadataLogDir ?? []].flat();
    const level = await storedFormatVersion(ports.files, paths);
    const startLevel = Math.max(level ?? HIGHEST_METADATA_VERSION, LOWEST_METADATA_VERSION);
    checkPeerAuthentication(config, startLevel);
    warnOfBypass(logger, config);
    await refuseSharedPorts(config.listeners);
    // The listeners need the cluster time too, because the gateway gives records their timestamps.
    const timed = withClusterClock(ports, config.nodeId);
    const acceptors = await loadTls(config, timed);
    if (level !== undefined && needsMigration(level)) {
      await (await import("./check-full-stop.ts")).checkFullStop(ports, config, level);
    }
    await makeDataPrivate(paths, logger);
    const running = await RunningBroker.start(
      timed,
      await resolveOwnBootstrapServer(config),
      acceptors,
      options,
    );
    const ready = running.announceReady();
    const reason = await stop.requested;
    logger.info("the broker is shutting down", { reason });
    ready.cancel();
    const clean = await running.stop(
      reason === "parent" ? ORPHAN_STOP_MS : config.controlledShutdownMaxMs + STOP_SLACK_MS,
    );
    logger.info("the broker has stopped", { clean });
    return 0;
  } catch (thrown) {
    const { action, code, message } = toOttlaError(thrown);
    // An expected error needs no stack trace, but a bug does.
    const why =
      code === "UNKNOWN_SERVER_ERROR" ? { error: thrown } : { code, reason: message, action };
    logger.error("the broker cannot start", why);
    tellParent({ type: "failed", code, message });
    throw thrown;
  }
}

/** A broker and its listeners. */
class RunningBroker {
  readonly #broker: Broker;
  readonly #listeners: readonly OpenListener[];

  private constructor(broker: Broker, opened: readonly OpenListener[]) {
    this.#broker = broker;
    this.#listeners = opened;
  }

  static async start(
    ports: NodePorts & BrokerPorts,
    config: BrokerConfig,
    acceptors: ReadonlyMap<string, TlsAcceptor>,
    { supervisor }: RunBrokerOptions,
  ): Promise<RunningBroker> {
    registerProcessMetrics(ports.meter, { version: version(), listeners: config.listeners });
    const objects =
      config.remote && (await openCheckedStore(ports, config.remote.location.url, config));
    const gateway = new GatewayHost(ports, config);
    const file = auditSettingsOf(config)?.file;
    const auditLogger = file === undefined ? undefined : auditFile(file, ports.logger);
    const { network } = gateway;
    const broker = await Broker.start({ ...ports, auditLogger, network, objects }, config);
    gateway.attach(broker);
    const opened: OpenListener[] = [];
    try {
      const sources = { properties: config.properties };
      const backlogCount = configNumber("broker", "socket.listen.backlog.size", sources);
      const sendfile = configBoolean("broker", "socket.sendfile.enable", sources)
        ? optionalSendfile(ports.logger)
        : undefined;
      const streams = new NodeByteStreams(ports.logger, { backlogCount, acceptors, sendfile });
      leaveFilesToLogs(ports, config);
      const authenticator = await openAuthenticator(
        config,
        { ports, broker, audit: broker.audit },
        process.env[JAVA_OPTIONS],
      );
      opened.push({ close: async () => authenticator?.close() });
      const parts = { authenticator, broker, ports, config };
      const kafka = new KafkaServer({ ...parts, streams });
      const reports = supervisor?.attach(broker, ports);
      for (const listener of config.listeners) {
        const tls = acceptors.get(listener.name);
        const server = await openListener({
          ...parts,
          tls,
          listener,
          kafka,
          gateway,
          machine: reports,
        });
        if (server !== undefined) opened.push(server);
      }
      return new RunningBroker(broker, [...opened, gateway]);
    } catch (thrown) {
      await Promise.all(opened.map((server) => server.close()));
      await broker.shutdown({ controlled: false });
      throw thrown;
    }
  }

  /** Tells a parent process once the broker is unfenced. */
  announceReady(): { cancel(): void } {
    if (process.send === undefined) return { cancel: () => undefined };
    const timer = setInterval(() => {
      if (!this.#broker.health().ready) return;
      clearInterval(timer);
      tellParent({ type: "ready" });
    }, READY_POLL_MS);
    return { cancel: () => clearInterval(timer) };
  }

  /** Transfers leaderships while the listeners still serve. Returns true if done within `timeoutMs`. */
  async stop(timeoutMs: number): Promise<boolean> {
    let timer: NodeJS.Timeout | undefined;
    const late = new Promise<false>((resolve) => {
      timer = setTimeout(() => resolve(false), timeoutMs);
    });
    try {
      return await Promise.race([this.#stop(), late]);
    } finally {
      clearTimeout(timer);
    }
  }

  async #stop(): Promise<true> {
    await this.#broker.shutdown();
    // Metrics and health checks are served until the last client has disconnected.
    for (const server of this.#listeners) await server.close();
    return true;
  }
}

/** The warning repeats, so that it is not lost among the messages of a rolling upgrade. */
function warnOfBypass(logger: Logger, config: BrokerConfig): void {
  const bypass = bypassOf(config);
  if (bypass === undefined) return;
  const warn = (): void =>
    logger.warn(`INSECURE: ${bypass.message}`, {
      consequence: "ottla cluster upgrade fails until then",
    });
  warn();
  setInterval(warn, BYPASS_WARNING_INTERVAL_MS).unref();
}

function leaveFilesToLogs({ logger, meter }: NodePorts, { listeners }: BrokerConfig): void {
  const most = openFilesBudget().connectionsCount;
  if (most < CONNECTIONS_EXPECTED_COUNT) {
    const message =
      "the open files limit restricts the number of client connections: raise ulimit -n";
    logger.warn(message, { connectionsCount: most });
  }
  const bounded = listeners.filter(({ protocol }) => protocol !== "INTERNAL");
  const reason = "open files limit";
  const count = (listener: string, refused: number): void =>
    meter.count("ottla_connections_refused_total", { listener, reason }, refused);
  // Start the series at 0, because Prometheus does not count a first sample as an increase.
  for (const { name } of bounded) count(name, 0);
  boundConnections({
    listeners: bounded,
    most,
    onRefused: (listener) => {
      count(listener, 1);
      logger.info("a client was disconnected", { listener, reason });
    },
  });
}

interface OpenListener {
  close(): Promise<void>;
}

interface ListenerParts {
  readonly broker: Broker;
  readonly ports: NodePorts;
  readonly config: BrokerConfig;
  readonly listener: Listener;
  readonly tls: TlsAcceptor | undefined;
  readonly authenticator: Authenticator | undefined;
  readonly kafka: KafkaServer;
  readonly gateway: GatewayHost;
  readonly machine: MachineReports | undefined;
}

/** Returns undefined for the inter-broker listener, which the broker opens itself. */
async function openListener(options: ListenerParts): Promise<OpenListener | undefined> {
  switch (options.listener.protocol) {
    case "PLAINTEXT":
      return options.kafka.listen(options.listener);
    case "GRPC":
      return startGrpcServer(options);
    case "HTTP": {
      const login =
        loginOf(options.authenticator, options.listener) &&
        (await import("../api/http/login.ts")).httpLoginOf(options);
      const broker = {
        health: () => options.broker.health(),
        caughtUp: () => caughtUpWithMachine(options.broker),
      };
      return startHttpServer({ ...options, broker, apis: apiContextOf(options), login });
    }
    case "INTERNAL":
      return undefined;
  }
}

/** Returns undefined for a listener that serves only metrics and health checks. */
function apiContextOf(parts: ListenerParts): ApiContext | undefined {
  const { broker, config, gateway, listener, ports } = parts;
  const names = httpApisOf(config, listener);
  if (names.length === 0) return undefined;
  ports.logger.info("the HTTP APIs are enabled", { listener: listener.name, apis: names });
  return {
    names,
    listenerName: listener.name,
    broker,
    ports,
    config,
    limits: HTTP_LIMITS,
    version: version(),
    consoleDirectory: join(PACKAGE_ROOT, "dist", "console"),
    gateway: () => gateway.load(),
    registry: () => gateway.loadRegistry(),
  };
}

/** Covers a parent that dies while the broker is still starting, or already in a long shutdown. */
function exitWhenOrphaned(): void {
  const exitLater = (): void => void setTimeout(() => process.exit(0), 2 * ORPHAN_STOP_MS).unref();
  if (process.connected === true) process.once("disconnect", exitLater);
  else exitLater();
}

/** An unexpected error ends the process, because its in-memory state can no longer be trusted. */
function dieOfDefects(logger: Logger): void {
  const die = (kind: string, error: unknown): never => {
    logger.error("the broker is exiting because of a bug", { kind, error });
    process.exit(EXIT_DEFECT);
  };
  process.on("uncaughtException", (error) => die("uncaughtException", error));
  process.on("unhandledRejection", (reason) => die("unhandledRejection", reason));
}

/** Handles a fatal error after startup: the cluster rejected the broker, or a vital resource failed. */
function endOf(reason: string, cause: unknown): never {
  if (cause === undefined) process.exit(FATAL_EXIT_CODE);
  const { code, message } = toOttlaError(cause);
  tellParent({ type: "failed", code, message: `${reason}: ${message}` });
  process.stderr.write(`${formatInOneLine(cause)}\n`);
  process.exit(code === "UNKNOWN_SERVER_ERROR" ? FATAL_EXIT_CODE : brokerExitCodeOf(code));
}

function tellParent(message: BrokerMessage): void {
  if (process.connected === true) process.send?.(message, undefined, undefined, () => undefined);
}
