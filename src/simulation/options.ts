/** The options of a simulation, and their parsers. */
import { newTopic } from "../client/admin/arguments.ts";
import type { NewTopic } from "../client/admin/types.ts";
import { invalidArgument, isObject } from "../client/arguments.ts";
import {
  arrayOf,
  boolean,
  type Fields,
  integer,
  object,
  oneOf,
  optional,
  recordOf,
  type Shape,
  setting,
} from "../client/shapes.ts";

export type FaultClass = "brokers" | "network" | "processes";

export interface SimulateOptions {
  /**
   * How many seeds to run, counting from 1, or a list of seeds. The variable `OTTLA_SEED` overrides
   * it. Default 20 with `faults`, otherwise 1.
   */
  readonly seeds?: number | readonly number[] | undefined;
  /** The random faults to inject until `heal`: "brokers", "network" and "processes". Default none. */
  readonly faults?: readonly FaultClass[] | undefined;
  /** Number of brokers, 1 to 9. Default 3. */
  readonly brokers?: number | undefined;
  /** Topics to create. */
  readonly topics?: readonly (string | NewTopic)[] | undefined;
  /** Settings for every broker, by their Kafka names. */
  readonly properties?: Readonly<Record<string, string | number | boolean>> | undefined;
  /** A run fails after this much virtual time, in ms. Skipped time does not count. Default 600,000. */
  readonly maxVirtualMs?: number | undefined;
  /** Whether to search for fewer faults that still fail a failed seed. Default true. */
  readonly shrink?: boolean | undefined;
  /**
   * Whether to run the first seed and a failed seed twice, and to fail if the runs differ. Without
   * the check, a seed may not replay. Default true.
   */
  readonly checkDeterminism?: boolean | undefined;
}

export interface HealOptions {
  /** Ends the random faults at once, although consumers still have a backlog. Default false. */
  readonly immediately?: boolean | undefined;
}

export interface ProcessOptions {
  /** Number of copies of the process, 1 to 100. Default 1. */
  readonly instances?: number | undefined;
  /** Whether random faults may crash or freeze the process. Default true. */
  readonly crashes?: boolean | undefined;
  /** Restarts the process after an uncaught error or a nonzero exit code, which otherwise fail the run. Default false. */
  readonly restartOnError?: boolean | undefined;
}

export interface InstanceOptions {
  /** The number of one instance, from 0. Default all instances. */
  readonly instance?: number | undefined;
}

export interface StopOptions extends InstanceOptions {
  /** Also calls the process's listeners for this signal, and then waits for `process.exit()`. Default none. */
  readonly signal?: "SIGTERM" | "SIGINT" | undefined;
}

export interface KillBrokerOptions {
  /** Also loses unsynced writes, and leaves peers to wait for a timeout. Default false. */
  readonly powerLoss?: boolean | undefined;
}

export interface CrashOptions extends InstanceOptions, KillBrokerOptions {
  /** Also empties the process's disk. Default false. */
  readonly wipe?: boolean | undefined;
  /** Time until the restart, in ms. Default 1,000. */
  readonly downMs?: number | undefined;
}

export interface UntilOptions {
  /** How long to wait, in virtual ms. Default 120,000. */
  readonly timeoutMs?: number | undefined;
}

/** Ten years. The world counts whole microseconds, which must stay exact. */
const DURATION_MS_MAX = 3_653 * 86_400_000;
const SEEDS_MAX = 1_000_000;

export const duration: Shape<number> = (value, field) => {
  if (typeof value === "number" && value >= 0 && value <= DURATION_MS_MAX) return value;
  throw invalidArgument(field, value, "a number of milliseconds, from 0 to ten years");
};

export const seed: Shape<number> = integer(0, 0xffff_ffff);

const seeds: Shape<number | readonly number[]> = (value, field) => {
  if (!Array.isArray(value)) return integer(1, SEEDS_MAX)(value, field);
  if (value.length === 0) throw invalidArgument(field, value, "at least one seed");
  return arrayOf(seed)(value, field);
};

export function checkFunction(field: string, value: unknown): void {
  if (typeof value !== "function") throw invalidArgument(field, value, "a function");
}

/** Refuses unknown keys: a test with a misspelled `faults` would pass without testing anything. */
function parser<Options>(fields: Fields<Options>): (options: unknown) => Options {
  const known = oneOf(...Object.keys(fields));
  return (options = {}) => {
    if (isObject(options)) for (const key of Object.keys(options)) known(key, "an option's name");
    return object(fields)(options, "options");
  };
}

const flag = optional(boolean);
const instance = optional(integer(0, Number.MAX_SAFE_INTEGER));

export const parseSimulateOptions = parser<SimulateOptions>({
  seeds: optional(seeds),
  faults: optional(arrayOf(oneOf("brokers", "network", "processes"))),
  brokers: optional(integer(1, 9)),
  topics: optional(
    arrayOf((value, field) => (typeof value === "string" ? value : newTopic(value, field))),
  ),
  properties: optional(recordOf(setting)),
  maxVirtualMs: optional(duration),
  shrink: flag,
  checkDeterminism: flag,
});
export const parseHealOptions = parser<HealOptions>({ immediately: flag });
export const parseProcessOptions = parser<ProcessOptions>({
  instances: optional(integer(1, 100)),
  crashes: flag,
  restartOnError: flag,
});
export const parseInstanceOptions = parser<InstanceOptions>({ instance });
export const parseStopOptions = parser<StopOptions>({
  instance,
  signal: optional(oneOf("SIGTERM", "SIGINT")),
});
export const parseKillOptions = parser<KillBrokerOptions>({ powerLoss: flag });
export const parseCrashOptions = parser<CrashOptions>({
  instance,
  powerLoss: flag,
  wipe: flag,
  downMs: optional(duration),
});
export const parseUntilOptions = parser<UntilOptions>({ timeoutMs: optional(duration) });
