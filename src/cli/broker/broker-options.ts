/** Reads a broker's configuration from the command line and the environment. */
import { readFile } from "node:fs/promises";
import type { Command } from "commander";
import type { BrokerConfig } from "../../core/config/broker-config.ts";
import type { ConfigWarning } from "../../core/config/warnings.ts";
import { OttlaError } from "../../core/model/errors.ts";
import { brokerEnvironment } from "../../main/environment.ts";
import { decodeProperties, parseAssignment, parseProperties } from "../../main/properties.ts";
import { collect } from "../arguments.ts";

export interface BrokerOptions {
  readonly config?: string;
  readonly set: readonly string[];
}

/** A configuration, with the given settings that have no effect. */
export interface GivenConfig {
  readonly config: BrokerConfig;
  /** Unused keys, and environment variables that are not broker settings. */
  readonly withoutEffect: readonly string[];
  readonly warnings: readonly ConfigWarning[];
  /** Whether `log.dirs` comes from the environment or from `--set`. */
  readonly overridesLogDirs: boolean;
}

export function withBrokerConfig(command: Command): Command {
  return command
    .option("--config <file>", "broker properties file, with Kafka's setting names")
    .option(
      "--set <key=value>",
      "set a property; overrides the file and the environment",
      collect,
      [],
    );
}

/** Rejects with INVALID_CONFIG, CONFIG_UNREADABLE or INVALID_ARGUMENT. */
export async function brokerConfig(options: BrokerOptions): Promise<GivenConfig> {
  const { config: file } = options;
  const warnings: ConfigWarning[] = [];
  const inFile =
    file === undefined
      ? []
      : parseProperties(decodeProperties(await read(file), file), file, (repeated) => {
          const message = "a key is set twice in the configuration file; the last value is used";
          warnings.push({ message, fields: { file, ...repeated } });
        });
  const environment = brokerEnvironment(process.env);
  const overrides = new Map([
    ...environment.properties,
    ...options.set.map((text) => parseAssignment(text, "--set")),
  ]);
  const { keysWithoutEffect, parseBrokerConfig } = await import(
    "../../core/config/parse-broker-config.ts"
  );
  const { configWarnings } = await import("../../core/config/warnings.ts");
  // The level of the cluster is not known yet. A starting broker reads it, and applies its rules.
  const config = parseBrokerConfig(new Map([...inFile, ...overrides]), 0);
  if (environment.suggestions.size > 0) {
    const fields = { didYouMean: Object.fromEntries(environment.suggestions) };
    warnings.push({ message: "ignored variables resemble broker settings", fields });
  }
  return {
    config,
    withoutEffect: [...keysWithoutEffect(config.properties), ...environment.ignored],
    warnings: [...warnings, ...configWarnings(config)],
    overridesLogDirs: overrides.has("log.dirs"),
  };
}

async function read(file: string): Promise<Buffer> {
  try {
    return await readFile(file);
  } catch (cause) {
    const reason = cause instanceof Error ? cause.message : String(cause);
    throw new OttlaError("CONFIG_UNREADABLE", `--config ${file} cannot be read: ${reason}`, {
      cause,
      field: "--config",
    });
  }
}
