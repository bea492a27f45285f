/** The options of a test cluster, and their parsers. */
import { newTopic } from "../client/admin/arguments.ts";
import type { NewTopic } from "../client/admin/types.ts";
import { invalidArgument, isObject } from "../client/arguments.ts";
import {
  arrayOf,
  boolean,
  int32,
  optional,
  optionsObject,
  recordOf,
  type Shape,
  setting,
  string,
  timeout,
} from "../client/shapes.ts";

export interface StartClusterOptions {
  /** Number of brokers, 1 to 100. Broker ids start at 1. Default 3. */
  readonly brokers?: number | undefined;
  /**
   * How many of the first brokers are controller voters. Default 3, or 1 with fewer than three
   * brokers.
   */
  readonly voters?: number | undefined;
  /**
   * Number of additional nodes with `process.roles=controller`, 0 to 9. They are then the only
   * voters, and their ids follow the brokers'. Default 0.
   */
  readonly controllers?: number | undefined;
  /** Topics to create. Every broker knows them when `startCluster` resolves. */
  readonly topics?: readonly (string | NewTopic)[] | undefined;
  /** Resource files, or directories of them, to apply as `ottla apply` does. */
  readonly apply?: string | readonly string[] | undefined;
  /** Sets `auto.create.topics.enable`. Default false. */
  readonly autoCreateTopics?: boolean | undefined;
  /**
   * Requires TLS and a login on every listener, and enforces ACLs. See `cluster.security`. Default
   * false.
   */
  readonly secure?: boolean | undefined;
  /**
   * Gives the brokers a store for backups and tiered storage, in the cluster's directory.
   * `cluster.objectStoreUrl` names it. Default false.
   */
  readonly objectStore?: boolean | undefined;
  /** Settings for every broker, by their Kafka names. They override the generated settings. */
  readonly properties?: Readonly<Record<string, string | number | boolean>> | undefined;
  /** Settings for single brokers, by broker id. They override `properties`. */
  readonly brokerProperties?:
    | Readonly<Record<number, Readonly<Record<string, string | number | boolean>>>>
    | undefined;
  /**
   * Directory for data, configuration and logs, kept after the cluster stops. Default: a temporary
   * one.
   */
  readonly directory?: string | undefined;
  /**
   * How long the brokers may take to become ready, in ms. If a broker exits during startup,
   * `startCluster` rejects at once. Default 120,000.
   */
  readonly startTimeoutMs?: number | undefined;
  /** Arguments for each broker's `node` process, such as `--cpu-prof`. */
  readonly nodeArguments?: readonly string[] | undefined;
}

export interface StopOptions {
  /** Shuts down, and kills after `timeoutMs`. Default: true only if `directory` was set. */
  readonly graceful?: boolean | undefined;
  /** How long a graceful shutdown may take, in ms. Default 45,000. */
  readonly timeoutMs?: number | undefined;
}

/** The operating system takes no path or argument that contains a null character. */
const systemString: Shape<string> = (value, field) => {
  if (!string(value, field).includes("\0")) return value as string;
  throw invalidArgument(field, value, "a string without null characters");
};

const startOptions = optionsObject<StartClusterOptions>("startCluster()", "call", {
  brokers: optional(int32),
  voters: optional(int32),
  controllers: optional(int32),
  topics: optional(
    arrayOf((value, field) => (typeof value === "string" ? value : newTopic(value, field))),
  ),
  apply: optional((value, field) =>
    (typeof value === "string" ? systemString : arrayOf(systemString))(value, field),
  ),
  autoCreateTopics: optional(boolean),
  secure: optional(boolean),
  objectStore: optional(boolean),
  properties: optional(recordOf(setting)),
  brokerProperties: optional(recordOf(recordOf(setting))),
  directory: optional(systemString),
  startTimeoutMs: optional(timeout),
  nodeArguments: optional(arrayOf(systemString)),
});

const stopOptions = optionsObject<StopOptions>("stop() or stopBroker()", "call", {
  graceful: optional(boolean),
  timeoutMs: optional(timeout),
});

/** Throws INVALID_ARGUMENT. */
export function parseStartOptions(options: unknown): StartClusterOptions {
  return startOptions(options ?? {}, "options");
}

/** Throws INVALID_ARGUMENT. */
export function parseStopOptions(options: unknown): StopOptions {
  // A signal handler such as `cluster.stop.bind(cluster)` is called with the signal's name.
  return isObject(options) ? stopOptions(options, "options") : {};
}
