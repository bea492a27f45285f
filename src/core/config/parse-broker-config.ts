/**
 * Parses a broker's properties, in Kafka's syntax. Every error is INVALID_CONFIG and names the key, its
 * value and the allowed values. Only keys from the table of definitions are read.
 */

import { OttlaError } from "../model/errors.ts";
import type { BrokerId, ClusterId } from "../model/ids.ts";
import { HIGHEST_METADATA_VERSION } from "../model/metadata-version.ts";
import type { BrokerConfig, Listener, VoterAddress } from "./broker-config.ts";
import { BROKER_CONFIG_KEYS, knownConfig, splitList, validateConfigValue } from "./definitions.ts";
import { groupsConfig } from "./groups-config.ts";
import { checkHttpApis, isListenerApisKey } from "./http-config.ts";
import { isForeignKey, refuseZooKeeper } from "./keys/foreign.ts";
import {
  advertisedListeners,
  brokerListeners,
  listenerProtocols,
  listenersFor,
  parseAddress,
} from "./listeners.ts";
import { refuseProtection } from "./protection.ts";
import { parseBootstrapServers } from "./quorum-bootstrap.ts";
import { refuse } from "./refuse.ts";
import { remoteConfig, withTieringDefault } from "./remote/remote-config.ts";
import { advertisedBeside, hasOnlyRole, withControllerListener } from "./roles.ts";
import { hasJoinedSecret, hideSecret } from "./secrets.ts";
import { isListenerSecurityKey, securedListeners } from "./security/check-security.ts";
import { checkPeerAuthentication } from "./security/peer-authentication.ts";
import { checkSignOn } from "./security/sign-on-config.ts";
import { plainValue, unitProblem } from "./units.ts";
import { configBoolean, configNumber, resolveConfig } from "./values.ts";

const DEFAULT_VOTER_PORT = 9392;
const BROKER_ID_BOUND = 2 ** 31;
const SOLE_NODE_ID = 1;
const LABEL_CHARACTERS = 255;
const RACK_AWARE_SELECTOR = "org.apache.kafka.common.replica.RackAwareReplicaSelector";

/** An empty value of these keys means the same as no value. */
const EMPTY_IS_UNSET: ReadonlySet<string> = new Set([
  "advertised.listeners",
  "broker.machine",
  "controller.quorum.bootstrap.servers",
  "controller.quorum.voters",
  "remote.log.storage.url",
]);

/** `metadataVersion` is the level whose rules apply; by default, that of a new cluster. */
export function parseBrokerConfig(
  given: ReadonlyMap<string, string>,
  metadataVersion: number = HIGHEST_METADATA_VERSION,
): BrokerConfig {
  const properties = withTieringDefault(withFittingSession(withSafeRack(normalized(given))));
  refuseProtection(properties);
  refuseZooKeeper(properties);
  for (const [key, value] of properties) {
    const problem = unitProblem("broker", key, value);
    if (problem !== undefined) throw new OttlaError("INVALID_CONFIG", problem, { field: key });
    if (!isForeignKey(key)) validateConfigValue("broker", key, value);
  }
  groupsConfig(properties);
  const sources = { properties };
  const number = (key: string): number => configNumber("broker", key, sources);
  const boolean = (key: string): boolean => configBoolean("broker", key, sources);
  const text = (key: string): string => resolveConfig("broker", key, sources).value ?? "";

  const nodeId = parseNodeId(properties);
  const controllerNames = splitList(text("controller.listener.names"));
  const protocols = listenerProtocols(text("listener.security.protocol.map"), controllerNames);
  const listenersText =
    properties.get("listeners") ??
    listenersFor(properties.get("advertised.listeners"), text("listeners"), protocols);
  const hasInternal = splitList(listenersText).some(
    (entry) => protocols.get(entry.toUpperCase().split("://")[0] ?? "")?.protocol === "INTERNAL",
  );
  const name = hasInternal ? undefined : controllerNames[0];
  const { text: allListeners, hostOf } = withControllerListener(properties, {
    listenersText,
    name,
  });
  const { listeners: declared, interBroker } = brokerListeners(allListeners, {
    protocols,
    interBrokerName: properties.get("inter.broker.listener.name"),
    controllerNames,
    standalone:
      !properties.has("controller.quorum.voters") &&
      !properties.has("controller.quorum.bootstrap.servers"),
  });
  const listeners = securedListeners({ listeners: declared, properties });
  checkPeerAuthentication({ listeners, properties }, metadataVersion);
  checkHttpApis({ listeners, properties });
  checkSignOn({ listeners, properties });
  const bootstrapServers = parseBootstrapServers(properties);
  const votersText =
    bootstrapServers.length > 0 ? undefined : properties.get("controller.quorum.voters");
  const voters = parseVoters(votersText, nodeId, interBroker);
  checkSpan(
    properties,
    number("broker.heartbeat.interval.ms"),
    number("broker.session.timeout.ms"),
  );
  // With bootstrap servers, the broker finds out at run time whether it votes.
  const isBrokerOnly = bootstrapServers.length > 0 && text("process.roles").trim() === "broker";
  checkRoles(properties, { nodeId, voters: isBrokerOnly ? [] : voters });
  const added = hostOf === undefined ? undefined : listeners.at(-1);
  const advertised = advertisedListeners(properties.get("advertised.listeners"), {
    listeners: listeners.filter((listener) => listener !== added),
    protocols,
    addressIsKnown: voters.length === 1 || voters.some(({ id }) => id === nodeId),
  });
  return {
    clusterId: parseClusterId(properties),
    nodeId,
    rack: properties.get("broker.rack") ?? null,
    machine: parseLabel(properties, "broker.machine"),
    logDirs: parseLogDirs(properties),
    listeners,
    advertisedListeners:
      added === undefined ? advertised : advertisedBeside(advertised, added, hostOf as string),
    interBrokerListenerName: interBroker.name,
    voters,
    bootstrapServers,
    metadataLogDir: text("metadata.log.dir") || undefined,
    heartbeatIntervalMs: number("broker.heartbeat.interval.ms"),
    sessionTimeoutMs: number("broker.session.timeout.ms"),
    sessionReconnectMs: number("broker.session.reconnect.ms"),
    clockOffsetMaxMs: number("broker.clock.offset.max.ms"),
    electionTimeoutMs: number("controller.quorum.election.timeout.ms"),
    formationDelayMs: number("controller.quorum.formation.delay.ms"),
    replicaLagTimeMaxMs: number("replica.lag.time.max.ms"),
    autoCreateTopicsEnable: boolean("auto.create.topics.enable"),
    deleteTopicEnable: boolean("delete.topic.enable"),
    autoLeaderRebalanceEnable: boolean("auto.leader.rebalance.enable"),
    leaderImbalanceCheckIntervalMs: number("leader.imbalance.check.interval.seconds") * 1000,
    controlledShutdownMaxMs: boolean("controlled.shutdown.enable")
      ? number("controlled.shutdown.max.ms")
      : 0,
    retentionCheckIntervalMs: number("log.retention.check.interval.ms"),
    rotationBytes: number("internal.leveldb.rotation.bytes"),
    journalMaxBytes: properties.has("log.journal.max.bytes")
      ? number("log.journal.max.bytes")
      : undefined,
    producerIdExpirationMs: number("producer.id.expiration.ms"),
    requestTimeoutMs: number("request.timeout.ms"),
    fetchMaxBytes: number("fetch.max.bytes"),
    rackAwareReads: text("replica.selector.class") === RACK_AWARE_SELECTOR,
    metadataMaxRecordBytesBetweenSnapshots: number(
      "metadata.log.max.record.bytes.between.snapshots",
    ),
    remote: remoteConfig(properties),
    properties,
  };
}

/** Clients are told a label, so a password that was joined to it is hidden. */
function parseLabel(properties: ReadonlyMap<string, string>, key: string): string | undefined {
  const label = properties.get(key);
  if (label === undefined) return undefined;
  if (label.length > LABEL_CHARACTERS) {
    const message = `${key} has ${label.length} characters; use a name of at most ${LABEL_CHARACTERS}`;
    throw new OttlaError("INVALID_CONFIG", message, { field: key });
  }
  return hasJoinedSecret(key, label) ? hideSecret(label) : label;
}

/** Kafka trims every value. */
function normalized(given: ReadonlyMap<string, string>): ReadonlyMap<string, string> {
  const entries = [...given].map(
    ([key, value]) => [key, plainValue("broker", key, value.trim())] as const,
  );
  return new Map(entries.filter(([key, value]) => value !== "" || !EMPTY_IS_UNSET.has(key)));
}

/** Every client is told the rack. Unlike a path, it still works without a password that was joined to it. */
function withSafeRack(properties: ReadonlyMap<string, string>): ReadonlyMap<string, string> {
  const key = "broker.rack";
  const rack = properties.get(key) ?? "";
  return hasJoinedSecret(key, rack) ? new Map(properties).set(key, hideSecret(rack)) : properties;
}

/**
 * A heartbeat interval that was chosen for Kafka, such as its default of 2 s, may not fit Ottla's shorter
 * default session. Kafka's default session then applies.
 */
function withFittingSession(properties: ReadonlyMap<string, string>): ReadonlyMap<string, string> {
  const key = "broker.session.timeout.ms";
  const { defaultValue, kafkaDefault } = knownConfig("broker", key);
  const neededMs = 2 * Number(properties.get("broker.heartbeat.interval.ms"));
  const fitsOnlyKafka = neededMs > Number(defaultValue) && neededMs <= Number(kafkaDefault);
  if (properties.has(key) || !fitsOnlyKafka) return properties;
  return new Map([...properties, [key, String(kafkaDefault)]]);
}

/** Accepts Kafka's random cluster ids, and any other id that is safe in a file and in a URL. */
function parseClusterId(properties: ReadonlyMap<string, string>): ClusterId | null {
  const key = "cluster.id";
  const value = properties.get(key);
  if (value === undefined) return null;
  if (!/^[A-Za-z0-9_-]{1,64}$/.test(value)) {
    refuse(key, value, "1 to 64 letters, digits, _ and -");
  }
  return value;
}

/** A listed voter needs the controller role. Another node may have it, to become a voter later. */
function checkRoles(
  properties: ReadonlyMap<string, string>,
  own: { readonly nodeId: BrokerId; readonly voters: readonly VoterAddress[] },
): void {
  const key = "process.roles";
  const value = properties.get(key);
  if (value === undefined) return;
  const roles = splitList(value);
  const votes = own.voters.some(({ id }) => id === own.nodeId);
  if (votes ? roles.includes("controller") : roles.length > 0) return;
  const allowed = `broker,controller or controller: controller.quorum.voters names node ${own.nodeId}`;
  refuse(key, value, votes ? allowed : "broker, controller, or both");
}

/** A standalone broker needs no id. In a cluster, each broker must be given its own. */
function parseNodeId(properties: ReadonlyMap<string, string>): BrokerId {
  const value = properties.get("node.id") ?? properties.get("broker.id");
  const allowed = `an integer of 0 to ${BROKER_ID_BOUND - 1}`;
  if (value === undefined) {
    if (!properties.has("controller.quorum.voters")) return SOLE_NODE_ID;
    refuse("node.id", undefined, allowed);
  }
  const other = properties.get("broker.id");
  if (other !== undefined && Number(other) !== Number(value)) {
    refuse("broker.id", other, `the value of node.id, ${value}`);
  }
  const id = Number(value);
  if (!Number.isInteger(id) || id < 0 || id >= BROKER_ID_BOUND) refuse("node.id", value, allowed);
  return id;
}

function parseLogDirs(properties: ReadonlyMap<string, string>): readonly string[] {
  const value =
    properties.get("log.dirs") ??
    properties.get("log.dir") ??
    (hasOnlyRole(properties, "controller") ? properties.get("metadata.log.dir") : undefined);
  const allowed = "one or more directories, separated by commas, each once";
  const directories = splitList(value ?? "");
  if (directories.length === 0 || new Set(directories).size !== directories.length) {
    refuse("log.dirs", value, allowed);
  }
  return directories;
}

/** A broker without `controller.quorum.voters` is the only voter of its own cluster. */
function parseVoters(
  value: string | undefined,
  nodeId: BrokerId,
  interBroker: Listener,
): readonly VoterAddress[] {
  const key = "controller.quorum.voters";
  const ownHost = interBroker.host === "" ? "127.0.0.1" : interBroker.host;
  if (value === undefined) return [{ id: nodeId, host: ownHost, port: interBroker.port }];
  const voters = splitList(value).map((part, _index, parts) => {
    const match = /^(\d{1,10})@(.+)$/.exec(part);
    if (match === null || Number(match[1]) >= BROKER_ID_BOUND) refuse(key, part, "id@host:port");
    const id = Number(match[1]);
    const address = parseAddress(key, match[2] as string, DEFAULT_VOTER_PORT);
    // As in Kafka, the only voter reaches itself without a host: `1@:9093` or `1@0.0.0.0:9093`.
    const host =
      address.host === "" && parts.length === 1 && id === nodeId ? ownHost : address.host;
    if (host === "" || address.port === 0) {
      refuse(key, part, "id@host:port with a host and a port that others can connect to");
    }
    return { id, host, port: address.port };
  });
  if (voters.length === 0) refuse(key, value, "at least one id@host:port");
  const ids = new Set(voters.map(({ id }) => id));
  if (ids.size !== voters.length) refuse(key, value, "each id once");
  return voters;
}

/** A session must span several heartbeats, or one late heartbeat would fence a healthy broker. */
function checkSpan(
  properties: ReadonlyMap<string, string>,
  heartbeatMs: number,
  sessionMs: number,
): void {
  if (sessionMs >= 2 * heartbeatMs) return;
  const key = properties.has("broker.session.timeout.ms")
    ? "broker.session.timeout.ms"
    : "broker.heartbeat.interval.ms";
  refuse(
    key,
    properties.get(key),
    `a session timeout of at least two heartbeat intervals; they are ${sessionMs} and ${heartbeatMs} ms`,
  );
}

/** Keys that are set but have no effect. The broker logs them at startup. */
export function keysWithoutEffect(properties: ReadonlyMap<string, string>): readonly string[] {
  return [...properties.keys()].filter(
    (key) =>
      BROKER_CONFIG_KEYS.get(key)?.effect !== true &&
      !isListenerApisKey(key) &&
      !isListenerSecurityKey(key),
  );
}
