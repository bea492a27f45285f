/**
 * A broker's properties from its environment, by the mapping of Kafka's container images:
 * `OTTLA_LOG_DIRS`, `KAFKA_LOG_DIRS` and Bitnami's `KAFKA_CFG_LOG_DIRS` are all `log.dirs`. After the
 * prefix `_` means `.`, `__` means `_` and `___` means `-`, in lower case. Applications and other
 * images use these prefixes too, so a variable that is no broker setting is reported and ignored.
 */
import {
  BROKER_CONFIG_KEYS,
  isOpenKey,
  nearestOf,
  validateConfigValue,
} from "../core/config/definitions.ts";
import { protectionOf } from "../core/config/protection.ts";
import { mayHoldSecret, quoteValue } from "../core/config/secrets.ts";
import { OttlaError, toOttlaError } from "../core/model/errors.ts";
import { JAAS_FILE_PROPERTY, JAVA_OPTIONS } from "./jaas-file.ts";

type Environment = Readonly<Record<string, string | undefined>>;

const PREFIXED = /^(?:OTTLA|KAFKA_CFG|KAFKA)_([\w.-]+)$/;
/** Kafka's image has this one without a prefix. */
const CLUSTER_ID = "CLUSTER_ID";

/** Bitnami's variables that stand for a broker key of another name. */
const ALIASES: ReadonlyMap<string, string> = new Map([
  ["KAFKA_KRAFT_CLUSTER_ID", "cluster.id"],
  ["KAFKA_TLS_CLIENT_AUTH", "ssl.client.auth"],
]);

/** Variables of Kafka's image that name a file in its directory of secrets. */
const SECRET_FILES: ReadonlyMap<string, string> = new Map([
  ["KAFKA_SSL_KEYSTORE_FILENAME", "ssl.keystore.location"],
  ["KAFKA_SSL_KEYSTORE_CREDENTIALS", "ssl.keystore.password.file"],
  ["KAFKA_SSL_KEY_CREDENTIALS", "ssl.key.password.file"],
  ["KAFKA_SSL_TRUSTSTORE_FILENAME", "ssl.truststore.location"],
  ["KAFKA_SSL_TRUSTSTORE_CREDENTIALS", "ssl.truststore.password.file"],
]);
const SECRETS_DIRECTORY = "/etc/kafka/secrets";

/** Set by the Dockerfile. */
export const IN_IMAGE = "OTTLA_IN_IMAGE";
/** Ottla's own variables that are not broker settings. */
const OF_COMMANDS: ReadonlySet<string> = new Set([
  "OTTLA_BOOTSTRAP_SERVERS",
  "OTTLA_PROCESSES",
  "OTTLA_PROFILE",
  "OTTLA_REGISTRY_URL",
  "OTTLA_TLS",
  "OTTLA_TLS_SERVERNAME",
  "OTTLA_CA_FILE",
  "OTTLA_CERT_FILE",
  "OTTLA_KEY_FILE",
  "OTTLA_USERNAME",
  "OTTLA_PASSWORD",
  "OTTLA_PASSWORD_FILE",
  "OTTLA_TOKEN",
  "OTTLA_TOKEN_FILE",
  IN_IMAGE,
]);
/** JVM options, and variables in which Kafka's image describes itself. */
const OF_JAVA =
  /^KAFKA_(?:VERSION|HOME|OPTS|HEAP_OPTS|GC_LOG_OPTS|CLUSTER_OPTS|DEBUG|JMX_(?:OPTS|PORT|HOSTNAME)|JVM_PERFORMANCE_OPTS|TOOLS_OPTS|(?:TOOLS_)?LOG4J_[A-Z0-9_]+)$/;
/**
 * Kubernetes and Docker's links put the addresses of other services into every container: a service
 * named `kafka`, `ottla` or `kafka-ui` looks like configuration.
 */
const OF_SERVICES =
  /^(?:OTTLA|KAFKA)_(?:PORT|NAME|(?:[A-Z0-9_]+_)?(?:SERVICE_HOST|SERVICE_PORT(?:_[A-Z0-9_]+)?|PORT_\d+_(?:TCP|UDP|SCTP)(?:_(?:ADDR|PORT|PROTO))?))$/;
/** Only the value distinguishes `KAFKA_UI_PORT` from a mistake such as `KAFKA_ADVERTISED_PORT`. */
const PORT_OF_SERVICE = /^(?:OTTLA|KAFKA)_[A-Z0-9_]+_PORT=(?:tcp|udp|sctp):\/\//;

/** The settings found in the environment, and the variables that were ignored. */
export interface BrokerEnvironment {
  readonly properties: ReadonlyMap<string, string>;
  /** Variables that look like broker settings but have no effect. The broker logs them. */
  readonly ignored: readonly string[];
  /** For ignored variables that look misspelt: the nearest key. */
  readonly suggestions: ReadonlyMap<string, string>;
}

/** Throws INVALID_CONFIG naming the variable. */
export function brokerEnvironment(environment: Environment): BrokerEnvironment {
  const properties = new Map<string, string>();
  const givenBy = new Map<string, string>();
  const ignored: string[] = [];
  const suggestions = new Map<string, string>();
  const take = (variable: string, key: string, given: string): void => {
    const value = given.trim();
    // These are checked after the merge with the file and the flags, all in one message.
    if (!mayStopStart(key)) check(variable, key, value);
    const other = givenBy.get(key);
    if (other !== undefined && properties.get(key) !== value) {
      const values =
        mayHoldSecret(key) || mayStopStart(key)
          ? `${other} and ${variable} differ`
          : `${other} is ${quoteValue(properties.get(key) ?? "")} and ${variable} is ${quoteValue(value)}`;
      throw new OttlaError("INVALID_CONFIG", `${values}; both mean ${key}: give one of them`, {
        field: variable,
      });
    }
    givenBy.set(key, variable);
    properties.set(key, value);
  };
  for (const [variable, value] of Object.entries(environment)) {
    const match = PREFIXED.exec(variable);
    if (match === null || value === undefined || OF_COMMANDS.has(variable)) continue;
    if (OF_SERVICES.test(variable) || PORT_OF_SERVICE.test(`${variable}=${value}`)) continue;
    // The broker reads that file itself.
    if (variable === JAVA_OPTIONS && value.includes(JAAS_FILE_PROPERTY)) continue;
    const fileKey = SECRET_FILES.get(variable);
    if (fileKey !== undefined) {
      if (value.trim() !== "") take(variable, fileKey, `${SECRETS_DIRECTORY}/${value.trim()}`);
      continue;
    }
    const key = ALIASES.get(variable) ?? keyOf(match[1] as string);
    if (BROKER_CONFIG_KEYS.has(key) || isOpenKey("broker", key) || mayStopStart(key)) {
      take(variable, key, value);
      continue;
    }
    const nearest = OF_JAVA.test(variable) ? undefined : nearestOf(key, BROKER_CONFIG_KEYS.keys());
    if (nearest !== undefined) {
      // No other software uses Ottla's prefix, so this is a typo.
      if (variable.startsWith("OTTLA_")) check(variable, key, value);
      suggestions.set(variable, nearest);
    }
    ignored.push(variable);
  }
  const clusterId = environment[CLUSTER_ID];
  // Without a prefix, the variable may be meant for another program.
  if (clusterId !== undefined && properties.size > 0) take(CLUSTER_ID, "cluster.id", clusterId);
  return { properties, ignored, suggestions };
}

/** Whether a variable may configure a broker. A supervisor does not pass these to its children. */
export function isBrokerVariable(variable: string): boolean {
  return variable === CLUSTER_ID || PREFIXED.test(variable);
}

/** Keys that ask for ZooKeeper or for protection. They are never ignored, even if no table has them. */
function mayStopStart(key: string): boolean {
  return key === "zookeeper.connect" || protectionOf(key) !== undefined;
}

function keyOf(name: string): string {
  return name.toLowerCase().replace(/___|__|_/g, (underscores) => {
    return underscores.length === 3 ? "-" : underscores.length === 2 ? "_" : ".";
  });
}

function check(variable: string, key: string, value: string): void {
  try {
    validateConfigValue("broker", key, value);
  } catch (thrown) {
    const { code, message } = toOttlaError(thrown);
    throw new OttlaError(code, `${variable} in the environment: ${message}`, {
      cause: thrown,
      field: variable,
    });
  }
}
