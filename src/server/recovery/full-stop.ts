/** Keeps a node whose data needs the migration from starting while its old cluster still runs. */
import type { BrokerConfig } from "../../core/config/broker-config.ts";
import { endpointOf, type MetadataImage } from "../../core/metadata/image.ts";
import { needsMigration } from "../../core/metadata/migration.ts";
import { toOttlaError } from "../../core/model/errors.ts";
import type { PeerAddress } from "../../ports/peer-network.ts";
import type { Ports } from "../../ports/ports.ts";
import { olderNodesError } from "../quorum/older-nodes.ts";
import { hellosAt } from "./running-voters.ts";
import { readStoredMetadata } from "./stored-metadata.ts";

/**
 * `markedLevel` is the version in `meta.json`. Rejects with FULL_STOP_REQUIRED if a node of an older
 * release answers. Writes nothing if `ports.stores` leaves the databases untouched.
 */
export async function requireFullStop(
  ports: Ports,
  config: BrokerConfig,
  markedLevel: number,
): Promise<void> {
  const image = await storedImage(ports, config);
  const level = Math.max(markedLevel, image?.metadataVersion ?? 0);
  if (!needsMigration(level)) return;
  const hellos = await hellosAt(ports, otherNodes(config, image));
  const members = hellos.filter(({ clusterId }) => !image || clusterId === image.clusterId);
  const refusal = olderNodesError(level, members);
  if (refusal !== undefined) throw refusal;
}

/** A node that lost its metadata log can still start, and fetch it from the voters. */
async function storedImage(ports: Ports, config: BrokerConfig): Promise<MetadataImage | undefined> {
  try {
    return (await readStoredMetadata(ports, config)).image;
  } catch (thrown) {
    if (toOttlaError(thrown).code === "DIRECTORY_LOCKED") throw thrown;
    return undefined;
  }
}

/** The configuration names only the voters, and a sole voter would migrate under running brokers. */
function otherNodes(config: BrokerConfig, image: MetadataImage | undefined): PeerAddress[] {
  const { bootstrapServers = [], interBrokerListenerName, nodeId, voters } = config;
  const registered = [...(image?.brokers.values() ?? [])]
    .filter(({ id }) => id !== nodeId)
    .flatMap((node) => endpointOf(node, interBrokerListenerName) ?? []);
  return [...bootstrapServers, ...voters.filter(({ id }) => id !== nodeId), ...registered];
}
