/** `ottla health`: a container health check that needs no `curl` in the image. */

import { once } from "node:events";
import { get, type IncomingMessage } from "node:http";
import { connect, type Socket } from "node:net";
import { addAbortSignal } from "node:stream";
import { text } from "node:stream/consumers";
import { type Command, Option } from "commander";
import type { BrokerConfig, Listener } from "../../core/config/broker-config.ts";
import { refuse } from "../../core/config/refuse.ts";
import { hasOnlyRole } from "../../core/config/roles.ts";
import { tlsSettingsOf } from "../../core/config/security/tls-config.ts";
import { OttlaError } from "../../core/model/errors.ts";
import { formatListeners, furtherBrokers } from "../../main/machine/core/layout.ts";
import { version } from "../../main/version.ts";
import { integer } from "../arguments.ts";
import { type OutputOptions, withOutput } from "../common.ts";
import { writeJson, writeLine } from "../output.ts";
import { type BrokerOptions, brokerConfig, withBrokerConfig } from "./broker-options.ts";

interface Options extends BrokerOptions, OutputOptions {
  readonly live: boolean;
  readonly caughtUp?: boolean;
  readonly timeoutMs: number;
}

const TIMEOUT_MS = 3_000;
const TIMEOUT_LONGEST_MS = 60_000;
const REASON_CHARACTERS = 500;

export function registerHealth(program: Command): void {
  withOutput(withBrokerConfig(program.command("health")))
    .description("check whether the local broker is ready")
    .option("--live", "check liveness only; succeeds without a quorum", false)
    .addOption(
      new Option(
        "--caught-up",
        "also check that the replicas have caught up since the start",
      ).conflicts("live"),
    )
    .option(
      "--timeout-ms <n>",
      "response timeout in milliseconds",
      integer(1, TIMEOUT_LONGEST_MS),
      TIMEOUT_MS,
    )
    .addHelpText(
      "after",
      `
Reads the broker's configuration from the same options and environment as ottla broker. Prints ok
(exit code 0) or the reason for the failure (exit code 4). The check uses the broker's HTTP
listener. Without one, as in a configuration written for Kafka's image, it uses the Kafka listener,
which responds once the broker has become ready. With TLS it does not verify the broker's
certificate, and presents that certificate if the listener demands one. A controller-only node with
neither listener counts as ready once its controller listener accepts connections.

If ottla broker runs several processes, all of them must pass. In a rolling restart, wait for
--caught-up before you stop the next machine. That check needs an HTTP or HTTPS listener.

Examples:
  $ ottla health --config broker.properties
  $ ottla health --config broker.properties --caught-up
  $ ottla health --live`,
    )
    .action(async (options: Options) => {
      const config = await configOf(options);
      const http = config.listeners.find(isHttp);
      const kafka = config.listeners.find(({ protocol }) => protocol === "PLAINTEXT");
      const internal = config.listeners.find(({ protocol }) => protocol === "INTERNAL");
      const print = (status: string): Promise<void> =>
        options.output === "json" ? writeJson({ status }) : writeLine(status);
      if (http !== undefined) {
        const path = `/health/${options.live ? "live" : options.caughtUp ? "caught-up" : "ready"}`;
        const url = `${http.tls ? "https" : "http"}://${addressOf(http)}${path}`;
        await print(await ask(url, await connectTo(config, http), options.timeoutMs));
      } else if (options.caughtUp) {
        const allowed = "a list with an HTTP or HTTPS listener, which --caught-up needs";
        refuse("listeners", formatListeners(config.listeners), allowed);
      } else if (kafka !== undefined) {
        for (const { listeners } of await brokersOfMachine(config)) {
          const own = listeners.find(({ name }) => name === kafka.name) as Listener;
          await askAsKafkaClient(own, await connectTo(config, own), options);
        }
        await print("ok");
      } else if (internal !== undefined && hasOnlyRole(config.properties, "controller")) {
        const connect = await connectTo(config, internal);
        await print(await askAsKafkaClient(internal, connect, { ...options, live: true }));
      } else {
        const message = "listeners has no HTTP or Kafka listener";
        throw new OttlaError("INVALID_CONFIG", message, { field: "listeners" });
      }
    });
}

function isHttp({ protocol }: Listener): boolean {
  return protocol === "HTTP";
}

/** The systemd unit gives `log.dirs` only to the broker, and a check over HTTP does not need it. */
async function configOf(options: Options): Promise<BrokerConfig> {
  try {
    return (await brokerConfig(options)).config;
  } catch (thrown) {
    const isAboutLogDirs = thrown instanceof OttlaError && thrown.field === "log.dirs";
    if (!isAboutLogDirs || options.config === undefined) throw thrown;
    const { config } = await brokerConfig({ ...options, set: ["log.dir=unused", ...options.set] });
    if (!config.listeners.some(isHttp)) throw thrown;
    return config;
  }
}

async function brokersOfMachine(config: BrokerConfig): Promise<readonly BrokerConfig[]> {
  const { placeData } = await import("../../main/data-location.ts");
  const { readStoredBrokers } = await import("../../main/machine/stored-brokers.ts");
  const placed = await placeData(config, { overridesLogDirs: false });
  const { brokerIds, processes } = await readStoredBrokers(placed.config.logDirs);
  const further = furtherBrokers(config, processes);
  return [config, ...further.filter(({ nodeId }) => brokerIds.includes(nodeId))];
}

/** The check sends no secret, and a certificate seldom names the local address, so any is accepted. */
async function connectTo(config: BrokerConfig, listener: Listener): Promise<() => Socket> {
  const address = { host: hostOf(listener), port: listener.port };
  const settings = tlsSettingsOf(config, listener);
  if (settings === undefined) return () => connect(address);
  const tls = await import("node:tls");
  const options = { ...address, rejectUnauthorized: false };
  if (settings.clientAuth !== "required") return () => tls.connect(options);
  const { buildContext, readTlsFiles } = await import("../../adapters/tls/context.ts");
  const { secureContext } = buildContext(settings, await readTlsFiles(settings), Date.now());
  return () => tls.connect({ ...options, secureContext });
}

function hostOf({ host }: Listener): string {
  return host === "" ? "127.0.0.1" : host;
}

function addressOf(listener: Listener): string {
  const host = hostOf(listener);
  return `${host.includes(":") ? `[${host}]` : host}:${listener.port}`;
}

/** Returns the broker's status. Rejects with BROKER_NOT_AVAILABLE if it is not "ok". */
async function ask(
  url: string,
  createConnection: () => Socket,
  timeoutMs: number,
): Promise<string> {
  let code: number | undefined;
  let said: string;
  try {
    // `fetch` is not used because it refuses ports that browsers block, such as 6000 and 10080.
    const request = get(`${url.replace(/^https/, "http")}?scope=machine`, {
      createConnection,
      signal: AbortSignal.timeout(timeoutMs),
    });
    const [response] = (await once(request, "response")) as [IncomingMessage];
    request.on("error", () => undefined);
    code = response.statusCode;
    said = (await text(response)).trim().slice(0, REASON_CHARACTERS);
  } catch (cause) {
    throw noAnswer(url, cause);
  }
  if (code !== 200) throw new OttlaError("BROKER_NOT_AVAILABLE", `the broker reports: ${said}`);
  return said;
}

/** A broker accepts connections as soon as it starts, but responds only once it is ready. */
async function askAsKafkaClient(
  listener: Listener,
  createConnection: () => Socket,
  { live, timeoutMs }: Pick<Options, "live" | "timeoutMs">,
): Promise<string> {
  const { encodeRequest } = await import("../../core/kafka-wire/messages.ts");
  const socket = createConnection();
  try {
    addAbortSignal(AbortSignal.timeout(timeoutMs), socket);
    await once(socket, "connect");
    if (live) return "ok";
    const chunks = encodeRequest({
      api: "ApiVersions",
      version: 3,
      correlationId: 0,
      clientId: null,
      body: { clientSoftwareName: "ottla-health", clientSoftwareVersion: version() },
    });
    for (const chunk of chunks) socket.write(chunk);
    for await (const _answer of socket) return "ok";
    throw new Error("the broker closed the connection");
  } catch (cause) {
    throw noAnswer(addressOf(listener), cause);
  } finally {
    socket.destroy();
  }
}

function noAnswer(where: string, cause: unknown): OttlaError {
  const reason = cause instanceof Error ? (cause.cause ?? cause) : cause;
  const told = reason instanceof Error ? reason.message : String(reason);
  return new OttlaError("BROKER_NOT_AVAILABLE", `no response from ${where}: ${told}`, { cause });
}
