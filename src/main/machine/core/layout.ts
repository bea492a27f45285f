/** The ids, ports and directories of a machine's brokers. The first keeps the configured ones. */
import { formatAddress } from "../../../core/base/text.ts";
import type { BrokerConfig, Listener } from "../../../core/config/broker-config.ts";
import { refuse } from "../../../core/config/refuse.ts";
import { hasOnlyRole } from "../../../core/config/roles.ts";
import type { BrokerId } from "../../../core/model/ids.ts";

export const PROCESSES_MAX = 64;
/** In each log directory. It holds one directory for each further broker. */
export const PROCESSES_FOLDER = "processes";

const ID_STEP = 1_000;
const LARGE_ID_FACTOR = 100;
const LARGE_ID_MAX = 20_000_000;
const PORT_MAX = 65_535;

/**
 * No two values of `nodeId` share a further id: those below 1,000 get ids below 100,000, and the
 * others get ids above it.
 */
export function brokerIdsOf(nodeId: BrokerId, count: number): readonly BrokerId[] {
  return Array.from({ length: count }, (_, index) =>
    nodeId < ID_STEP || index === 0 ? nodeId + index * ID_STEP : nodeId * LARGE_ID_FACTOR + index,
  );
}

/** The configurations of the brokers after the first. Throws INVALID_CONFIG. */
export function furtherBrokers(first: BrokerConfig, count: number): readonly BrokerConfig[] {
  const ids = brokerIdsOf(first.nodeId, count).slice(1);
  if (ids.length === 0) return [];
  checkRolesAndIds(first, ids);
  const step = portStep(first, count);
  // Only a voter can find its own host in the list of voters.
  const ownVoter = first.voters.find(({ id }) => id === first.nodeId);
  const ownHost = first.bootstrapServers?.length ? "" : (ownVoter?.host ?? "");
  const advertised = first.advertisedListeners.map((each) => ({
    ...each,
    host: each.host || ownHost,
  }));
  return ids.map((nodeId, index) => {
    const offset = (index + 1) * step;
    const inside = (directory: string): string => `${directory}/${PROCESSES_FOLDER}/${nodeId}`;
    return withMatchingProperties({
      ...first,
      nodeId,
      logDirs: first.logDirs.map(inside),
      metadataLogDir: first.metadataLogDir && inside(first.metadataLogDir),
      listeners: shifted("listeners", first.listeners, offset),
      advertisedListeners: shifted("advertised.listeners", advertised, offset),
    });
  });
}

function checkRolesAndIds(first: BrokerConfig, ids: readonly BrokerId[]): void {
  if (hasOnlyRole(first.properties, "controller")) {
    refuse("process.roles", "controller", "the role broker too, or no --processes");
  }
  if (first.nodeId > LARGE_ID_MAX) {
    refuse("node.id", String(first.nodeId), `at most ${LARGE_ID_MAX} with --processes`);
  }
  const voter = first.voters.find(({ id }) => ids.includes(id));
  if (voter === undefined) return;
  const key = "controller.quorum.voters";
  const reason =
    "--processes gives that id to a broker of this machine, and only the first may vote";
  refuse(key, first.properties.get(key), `a list without ${voter.id}: ${reason}`);
}

/** The smallest distance between two brokers' ports at which no listener runs into another one. */
function portStep({ advertisedListeners, listeners }: BrokerConfig, count: number): number {
  const gaps = [listeners, advertisedListeners].flatMap((list) => {
    const ports = list.map(({ port }) => port).filter((port) => port !== 0);
    return ports.flatMap((low) => ports.filter((high) => high > low).map((high) => high - low));
  });
  let step = 1;
  while (gaps.some((gap) => gap % step === 0 && gap / step < count)) step++;
  return step;
}

function shifted(key: string, listeners: readonly Listener[], offset: number): readonly Listener[] {
  if (listeners.some(({ port }) => port + offset > PORT_MAX)) {
    const reason = `--processes needs the ports above them, and the highest is ${PORT_MAX}`;
    refuse(key, formatListeners(listeners), `lower ports: ${reason}`);
  }
  return listeners.map((each) => (each.port === 0 ? each : { ...each, port: each.port + offset }));
}

/** DescribeConfigs shows the properties, so they must describe this broker. */
function withMatchingProperties(config: BrokerConfig): BrokerConfig {
  const properties = new Map(config.properties)
    .set("node.id", String(config.nodeId))
    .set("process.roles", "broker")
    .set("log.dirs", config.logDirs.join())
    .set("listeners", formatListeners(config.listeners))
    .set("advertised.listeners", formatListeners(config.advertisedListeners));
  for (const synonym of ["broker.id", "log.dir"]) properties.delete(synonym);
  if (config.metadataLogDir) properties.set("metadata.log.dir", config.metadataLogDir);
  return { ...config, properties };
}

export function formatListeners(listeners: readonly Listener[]): string {
  return listeners.map((listener) => `${listener.name}://${formatAddress(listener)}`).join();
}
