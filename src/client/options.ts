/** Options common to all clients, and option validation. Constructors read each option once. */

import { OttlaError } from "../core/model/errors.ts";
import { LIMITS } from "../core/model/limits.ts";
import { checkObject, describeValue, invalidArgument } from "./arguments.ts";
import type { KnownKeys } from "./check-options.ts";
import type { ClientEnvironment } from "./environment.ts";
import type { ObservabilityOptions } from "./observability/options.ts";
import type { SecurityOptions } from "./security.ts";

export interface ClientOptions extends ObservabilityOptions, SecurityOptions {
  /** gRPC addresses of brokers, as `host:port` in an array or separated by commas. One is enough. */
  readonly bootstrapServers: string | readonly string[];
  /** Names the application to brokers. It prefixes a group's member id. Default "ottla". */
  readonly clientId?: string | undefined;
  /**
   * Timeout of one request, in ms. For a producer's batches and a queue's jobs it counts only the time in
   * which the broker is silent, so a slow link does not cause it. Default 30,000.
   */
  readonly requestTimeoutMs?: number | undefined;
  /**
   * Timeout of the first connection only, in ms. It causes NO_BROKER_REACHABLE. Default 5,000, or the
   * request's timeout if the broker may be too busy to answer: TCP connects, or with `tls` is not refused.
   */
  readonly connectTimeoutMs?: number | undefined;
  /** Replaces the clock, timers, network and codecs. Intended for simulations. */
  readonly environment?: Partial<ClientEnvironment> | undefined;
}

/** Spread this into the known keys of each client's options. */
export const CLIENT_OPTION_KEYS: KnownKeys<ClientOptions> = {
  bootstrapServers: true,
  clientId: true,
  requestTimeoutMs: true,
  connectTimeoutMs: true,
  tls: true,
  auth: true,
  environment: true,
  logger: true,
  metrics: true,
  openTelemetry: true,
};

interface Range {
  readonly min: number;
  readonly max?: number | undefined;
}

/** The option's value or its default. Throws INVALID_ARGUMENT with field, value and range. */
export function integerOption(
  name: string,
  value: number | undefined,
  fallback: number,
  { min, max = Number.MAX_SAFE_INTEGER }: Range,
): number {
  if (value === undefined) return fallback;
  if (Number.isSafeInteger(value) && value >= min && value <= max) return value;
  const allowed = max === Number.MAX_SAFE_INTEGER ? `at least ${min}` : `${min} to ${max}`;
  throw new OttlaError(
    "INVALID_ARGUMENT",
    `${name} is ${describeValue(value)}; expected an integer of ${allowed}`,
    { field: name },
  );
}

export function choiceOption<Choice extends string | number>(
  name: string,
  value: Choice | undefined,
  fallback: Choice,
  choices: readonly Choice[],
): Choice {
  if (value === undefined) return fallback;
  if (choices.includes(value)) return value;
  const allowed = choices.map((each) => JSON.stringify(each)).join(", ");
  throw new OttlaError(
    "INVALID_ARGUMENT",
    `${name} is ${describeValue(value)}; expected one of ${allowed}`,
    { field: name },
  );
}

// biome-ignore lint/suspicious/noControlCharactersInRegex: these are what an id must not have
const CONTROL = /[\u0000-\u001f\u007f]/;

export function clientIdOption(value: string | undefined): string {
  const clientId = value ?? "ottla";
  const most = LIMITS.groupIdCharacters;
  if (typeof clientId === "string" && clientId.length <= most && !CONTROL.test(clientId)) {
    return clientId;
  }
  throw invalidArgument("clientId", value, `at most ${most} characters, no control characters`);
}

/** Throws INVALID_ARGUMENT for values of a type that the code reading them does not expect. */
export function checkClientOptions({ bootstrapServers, environment }: ClientOptions): void {
  if (environment !== undefined) checkObject("environment", environment);
  const servers: unknown[] = Array.isArray(bootstrapServers)
    ? bootstrapServers
    : [bootstrapServers];
  for (const server of servers) {
    if (typeof server === "string") continue;
    const message = `bootstrapServers has ${describeValue(server)}; expected host:port of a gRPC listener`;
    throw new OttlaError("INVALID_ARGUMENT", message, { field: "bootstrapServers" });
  }
}

export interface SharedOptions {
  readonly requestTimeoutMs: number;
  readonly connectTimeoutMs: number;
}

export function sharedOptions(options: ClientOptions): SharedOptions {
  const { connectTimeoutMs, requestTimeoutMs } = options;
  return {
    requestTimeoutMs: integerOption("requestTimeoutMs", requestTimeoutMs, 30_000, { min: 1 }),
    connectTimeoutMs: integerOption("connectTimeoutMs", connectTimeoutMs, 5_000, { min: 1 }),
  };
}
