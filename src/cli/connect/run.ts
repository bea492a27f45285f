/** Runs, checks or drops the connectors of a file. */
import { setTimeout as sleep } from "node:timers/promises";
import { aborted } from "node:util";
import type { Command } from "commander";
import { ConnectorExporter } from "../../adapters/metrics/connector-exporter.ts";
import type { Admin } from "../../client/index.ts";
import type { SchemaRegistry } from "../../client/schema/index.ts";
import {
  type Connector,
  type Context,
  describeFinding,
  type Finding,
  problem,
} from "../../connect/connector.ts";
import { readConnectors } from "../../connect/file.ts";
import { logProgress } from "../../connect/progress-log.ts";
import { StatusReporter } from "../../connect/reporter.ts";
import { causeOf, inAttempt, newProgress, runConnector } from "../../connect/runner.ts";
import { PostgresSource } from "../../connect/source/source.ts";
import { CONNECT_METRICS_PORT } from "../../core/model/connector-metrics.ts";
import { connectorId } from "../../core/model/connectors.ts";
import { OttlaError, toOttlaError } from "../../core/model/errors.ts";
import { EXIT, exitCodeOf } from "../../main/exit-codes.ts";
import { type ClusterOptions, type OutputOptions, withAdmin } from "../common.ts";
import { serveMetrics } from "../metrics-server.ts";
import { note, report, UsageError, writeJson, writeLine } from "../output.ts";
import { registryOf } from "../schema/connection.ts";

export interface RunOptions extends ClusterOptions, OutputOptions {
  readonly check: boolean;
  readonly only: readonly string[];
  readonly metricsHost: string;
  readonly metricsPort?: number;
}

/** With the last report, a shutdown fits into the 10 s that Docker allows. */
const SHUTDOWN_MS = 5_000;

/** Runs until SIGINT or SIGTERM. If one connector stops with an error, all do, so that it is noticed. */
export async function runFile(file: string, options: RunOptions, command: Command): Promise<void> {
  const connectors = readConnectors(file, options.only);
  const stop = new AbortController();
  process.once("SIGINT", () => stop.abort()).once("SIGTERM", () => stop.abort());
  await withAdmin(options, async (admin) => {
    const copies = connectors.map((connector) => ({
      connector,
      context: contextOf(connector, { admin, command, options, signal: stop.signal }),
    }));
    const exporter = new ConnectorExporter();
    const server = await serveMetrics(exporter, {
      ...options,
      preferredPort: CONNECT_METRICS_PORT,
      collect: () =>
        exporter.update(
          copies.map(({ connector: { name, type }, context: { progress } }) => ({
            name,
            type,
            progress,
          })),
        ),
      log: (text) => note(`${new Date().toISOString()} ${text}`),
    });
    const runs = copies.map(({ connector, context }) =>
      runWatched(connector, context, () => stop.abort()),
    );
    await Promise.allSettled(runs);
    server.close();
    await Promise.all(runs);
  });
}

/** A connector that does not end in time is left behind, which it recovers from as from a crash. */
async function runWatched(
  connector: Connector,
  context: Context,
  onEnd: () => void,
): Promise<void> {
  await using _reporter = new StatusReporter(connector, context);
  using _log = logProgress(context);
  const overdue = aborted(context.signal, context).then(async () => {
    await sleep(SHUTDOWN_MS);
    Object.assign(context.progress, { state: "stopped", error: null });
  });
  await Promise.race([runConnector(connector, context), overdue]).finally(onEnd);
}

export async function checkFile(
  file: string,
  options: RunOptions,
  command: Command,
): Promise<void> {
  const connectors = readConnectors(file, options.only);
  const results: { name: string; ready: boolean; findings: Finding[] }[] = [];
  await withAdmin(options, async (admin) => {
    for (const connector of connectors) {
      const context = contextOf(connector, { admin, command, options });
      const findings = await inAttempt(context, (attempt) => connector.check(attempt)).catch(
        (thrown: unknown) => {
          const { code, message } = toOttlaError(causeOf(thrown));
          if (exitCodeOf(code) === EXIT.UNREACHABLE) throw thrown;
          return [problem(message)];
        },
      );
      const ready = findings.every(({ kind }) => kind === "advice");
      results.push({ name: connector.name, ready, findings });
    }
  });
  if (results.some(({ ready }) => !ready)) process.exitCode = EXIT.REFUSED;
  if (options.output === "json") return await writeJson(results);
  for (const { findings, name, ready } of results) {
    for (const each of findings) await writeLine(`${name}: ${each.kind}: ${describeFinding(each)}`);
    if (ready) await writeLine(`${name}: ready`);
  }
}

export async function dropSource(
  file: string,
  options: RunOptions,
  command: Command,
): Promise<void> {
  const [source] = readConnectors(file, options.only);
  if (!(source instanceof PostgresSource))
    throw new UsageError(`${source?.name} is a sink; only a source has a slot to drop`);
  await withAdmin(options, async (admin) => {
    const context = contextOf(source, { admin, command, options });
    try {
      const result = await inAttempt(context, (attempt) => source.drop(attempt));
      await (options.output === "json" ? writeJson(result) : report(result));
    } catch (thrown) {
      const cause = causeOf(thrown);
      throw cause instanceof OttlaError
        ? cause
        : new OttlaError("CONNECTOR_STOPPED", (cause as Error).message);
    }
  });
}

interface Surroundings {
  readonly admin: Admin;
  readonly command: Command;
  readonly options: RunOptions;
  readonly signal?: AbortSignal;
}

function contextOf({ name }: Connector, surroundings: Surroundings): Context {
  const { admin, command, options, signal = new AbortController().signal } = surroundings;
  let registry: Promise<SchemaRegistry> | undefined;
  return {
    admin,
    client: {
      bootstrapServers: options.bootstrapServer,
      ...options.security,
      clientId: connectorId(name),
      requestTimeoutMs: options.timeoutMs,
    },
    registry: () => {
      registry ??= registryOf(command).catch((thrown: Error) => {
        throw new OttlaError("INVALID_ARGUMENT", thrown.message);
      });
      return registry;
    },
    signal,
    progress: newProgress(),
    log: (text) => note(`${new Date().toISOString()} ${name}: ${text}`),
  };
}
