/** `ottla dev`: runs a local cluster with one command. */
import { resolve } from "node:path";
import type { Command } from "commander";
import { pipedLine } from "../../core/base/shell-words.ts";
import { FIRST_GRPC_PORT, LOCAL_BROKERS_MAX, PORT_OFFSET_MAX } from "../../main/local-cluster.ts";
import { parseAssignment } from "../../main/properties.ts";
import { securityFiles } from "../../main/security/layout.ts";
import { onStopSignals } from "../../main/stop-signals.ts";
import type { Resources } from "../../resources/core/model.ts";
import { collect, integer } from "../arguments.ts";
import { affectedTopicsText } from "../cluster/cluster-upgrade.ts";
import { paint } from "../colour.ts";
import { type OutputOptions, withOutput } from "../common.ts";
import { printable, writeJson, writeLine } from "../output.ts";
import { readProfiles } from "../profile/profile-file.ts";
import { ownCommand, shellWord, userShell } from "../suggestions.ts";
import { type DevEvent, DevSupervisor } from "./dev-supervisor.ts";
import { watchLeaders } from "./leader-watch.ts";

interface Options extends OutputOptions {
  readonly brokers: number;
  readonly data: string;
  readonly portOffset: number;
  readonly restart: boolean;
  readonly secure: boolean;
  readonly apply: readonly string[];
  readonly set: readonly string[];
}

interface Run extends Options {
  /** Whether a command without an address would connect to another cluster. */
  readonly needsAddress: boolean;
}

export function registerDev(program: Command): void {
  withOutput(
    program
      .command("dev")
      .description("run a local cluster until Ctrl-C; data is kept between runs")
      .option("--brokers <count>", "number of brokers", integer(1, LOCAL_BROKERS_MAX), 3)
      .option(
        "--data <directory>",
        "directory for data, backups, configuration and logs",
        ".ottla/dev",
      )
      .option(
        "--port-offset <n>",
        "added to every port (Kafka 9092, gRPC 9192, HTTP 9292, internal 9392, each +1 per broker; console 9290)",
        integer(0, PORT_OFFSET_MAX),
        0,
      )
      .option("--secure", "require TLS and a login on every listener, and enforce ACLs", false)
      .option("--set <key=value>", "a setting for every broker; repeatable", collect, [])
      .option("--apply <files...>", "resource files to apply before the cluster is ready", [])
      .option("--no-restart", "do not restart a broker that dies")
      .addHelpText(
        "after",
        `
Missing topics are auto-created on the first write. To see a failover, kill -9 one of the pids
(on Windows: taskkill /F /PID).

Examples:
  $ ottla dev
  $ ottla dev --secure
  $ ottla dev --apply shop.yaml
  $ ottla dev --brokers 5 --data /tmp/five --port-offset 100
  $ ottla dev --set num.partitions=3 --set auto.create.topics.enable=false
  $ ottla dev --output json`,
      ),
  ).action(runDev);
}

async function runDev(options: Options): Promise<void> {
  const began = performance.now();
  const print = printer({ ...options, needsAddress: await needsAddress(options) }, began);
  const supervisor = new DevSupervisor(
    {
      brokersCount: options.brokers,
      dataDirectory: resolve(options.data),
      portOffset: options.portOffset,
      restart: options.restart,
      secure: options.secure,
      resources: await resourcesOf(options),
      settings: new Map(options.set.map((text) => parseAssignment(text, "--set"))),
    },
    print,
  );
  const stop = stopSignal(() => void supervisor.stop().catch(() => undefined));
  const started = supervisor.start();
  await Promise.race([started, stop.requested]);
  if (!stop.signal.aborted) {
    await watchLeaders(supervisor.connection, print, stop.signal);
  }
  await started.catch((thrown: unknown) => {
    // Startup errors are expected when the user stops the cluster while it starts.
    if (!stop.signal.aborted) throw thrown;
  });
  await supervisor.stopped();
  print({ event: "stopped" });
}

async function resourcesOf({ apply }: Options): Promise<Resources | undefined> {
  if (apply.length === 0) return undefined;
  const { readResources } = await import("../../resources/files/resources.ts");
  return await readResources(apply);
}

async function needsAddress({ portOffset }: Options): Promise<boolean> {
  const { OTTLA_BOOTSTRAP_SERVERS: servers, OTTLA_PROFILE: profile } = process.env;
  if (portOffset !== 0 || servers !== undefined || profile) return true;
  return await readProfiles().then(
    ({ current }) => current !== undefined,
    () => true,
  );
}

/** Calls `onSignal` on every Ctrl-C, closed terminal or SIGTERM. */
function stopSignal(onSignal: () => void): {
  readonly signal: AbortSignal;
  readonly requested: Promise<void>;
} {
  const controller = new AbortController();
  const requested = new Promise<void>((settle) => {
    const onStop = (): void => {
      controller.abort();
      onSignal();
      settle();
    };
    onStopSignals({ onStop, onAgain: onSignal });
  });
  return { signal: controller.signal, requested };
}

function printer(options: Run, began: number): (event: DevEvent) => void {
  const json = options.output === "json";
  // Lines are written in order. A stalled terminal blocks only the printing.
  return (event) => {
    const line = json ? writeJson(event) : writeLine(describeEvent(event, options, began));
    line.catch(() => undefined);
  };
}

function describeEvent(event: DevEvent, options: Run, began: number): string {
  switch (event.event) {
    case "broker-started":
      return `broker ${event.broker} started, pid ${event.pid}`;
    case "broker-ready":
      return `broker ${event.broker} is ready`;
    case "broker-exited": {
      const how = event.signal === null ? `with exit code ${event.code}` : `on ${event.signal}`;
      const why = event.reason === null ? "" : `: ${event.reason}`;
      const next =
        event.restartInMs === null ? "" : `; restarting in ${event.restartInMs / 1000} s`;
      return paint("bad", `broker ${event.broker} (pid ${event.pid}) exited ${how}${why}${next}`);
    }
    case "broker-decommissioned":
      return `broker ${event.broker} was decommissioned, so it stays down until the next ottla dev`;
    case "leader-changed": {
      const now = event.leader < 0 ? "has no leader" : `is led by broker ${event.leader}`;
      const before = event.previousLeader < 0 ? "none" : `broker ${event.previousLeader}`;
      return `${event.topic}-${event.partition} ${now} (before: ${before}; leader epoch ${event.leaderEpoch})`;
    }
    case "upgraded":
      return `metadata.version was raised from ${event.previousMetadataVersion} to ${event.metadataVersion}${affectedTopicsText(event)}`;
    case "applied":
      return event.changes.map(printable).join("\n") || "the resource files need no changes";
    case "ready":
      return readyText(event, options, performance.now() - began);
    case "stopped":
      return "all brokers have stopped";
  }
}

function readyText(
  ready: Extract<DevEvent, { readonly event: "ready" }>,
  options: Run,
  tookMs: number,
): string {
  const { bootstrapServers: servers, kafkaBootstrapServers: kafka } = ready;
  const command = ownCommand();
  const files =
    ready.securityDirectory === undefined ? undefined : securityFiles(ready.securityDirectory);
  const address = options.needsAddress
    ? ` -b 127.0.0.1:${FIRST_GRPC_PORT + options.portOffset}`
    : "";
  const server = files === undefined ? address : ` --profile ${shellWord(files.profile)}`;
  const login =
    files === undefined
      ? ""
      : `Every listener requires TLS and a login. The password of the user admin is in ${files.password}.
Java clients take ${files.java}. Browsers and curl must trust ${files.ca}.
`;
  const settings = new Map(options.set.map((text) => parseAssignment(text, "--set")));
  const isAutoCreated = settings.get("auto.create.topics.enable")?.toLowerCase() !== "false";
  const hints = [
    ...(isAutoCreated ? [] : [`${command} topic create greetings${server}`]),
    `${pipedLine("hello, world", userShell())} ${command} produce greetings${server}`,
    `${command} consume greetings --from beginning${server}`,
    ...(files === undefined ? [] : [`kcat -F ${shellWord(files.librdkafka)} -L`]),
  ];
  const brokers = servers.length === 1 ? "broker listens" : "brokers listen";
  return `
${paint("good", "Ready")} after ${(tookMs / 1000).toFixed(1)} s: ${servers.length} ${brokers} on ${servers.join(", ")}; data in ${options.data}.
Kafka clients connect to ${kafka.join(", ")}.
HTTP (/metrics, /health/ready) is on ${ready.httpAddresses.join(", ")}.
${ready.consoleUrl === null ? "" : `The console is at ${ready.consoleUrl}\n`}${login}In another terminal:

${hints.map((hint) => `  ${paint("command", hint)}`).join("\n")}

Ctrl-C stops the cluster.
`;
}
