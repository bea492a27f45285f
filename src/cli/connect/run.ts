/** Runs, checks or drops the connectors of a file. */
import type { Command } from "commander";
import type { Admin } from "../../client/index.ts";
import type { SchemaRegistry } from "../../client/schema/index.ts";
import { type Connector, type Context, describeFinding, problem } from "../../connect/connector.ts";
import { readConnectors } from "../../connect/file.ts";
import { causeOf, inAttempt, newProgress, runConnector } from "../../connect/runner.ts";
import { PostgresSource } from "../../connect/source/source.ts";
import { connectorId } from "../../core/model/connectors.ts";
import { OttlaError, toOttlaError } from "../../core/model/errors.ts";
import { EXIT, exitCodeOf } from "../../main/exit-codes.ts";
import { type ClusterOptions, withAdmin } from "../common.ts";
import { note, report, UsageError, writeLine } from "../output.ts";
import { registryOf } from "../schema/connection.ts";

export interface RunOptions extends ClusterOptions {
  readonly check: boolean;
  readonly only: readonly string[];
}

/** Runs until SIGINT or SIGTERM. If one connector stops with an error, all do, so that it is noticed. */
export async function runFile(file: string, options: RunOptions, command: Command): Promise<void> {
  const connectors = readConnectors(file, options.only);
  const stop = new AbortController();
  process.once("SIGINT", () => stop.abort()).once("SIGTERM", () => stop.abort());
  await withAdmin(options, async (admin) => {
    const runs = connectors.map(async (connector) => {
      const context = contextOf(connector, { admin, command, options, signal: stop.signal });
      await runConnector(connector, context).finally(() => stop.abort());
    });
    await Promise.allSettled(runs);
    await Promise.all(runs);
  });
}

export async function checkFile(
  file: string,
  options: RunOptions,
  command: Command,
): Promise<void> {
  const connectors = readConnectors(file, options.only);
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
      for (const each of findings)
        await writeLine(`${connector.name}: ${each.kind}: ${describeFinding(each)}`);
      if (findings.some(({ kind }) => kind === "problem")) process.exitCode = EXIT.REFUSED;
      else await writeLine(`${connector.name}: ready`);
    }
  });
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
      await report(await inAttempt(context, (attempt) => source.drop(attempt)));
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
