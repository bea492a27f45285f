/**
 * A node with `process.roles=controller` registers like a broker, so that its liveness and its
 * supported levels are known, but with no log directories. It holds no partitions.
 */
import type { BrokerId } from "../model/ids.ts";
import type { BrokerRegistration, MetadataImage } from "./image.ts";

export function isControllerOnly(node: Pick<BrokerRegistration, "directories">): boolean {
  return node.directories.length === 0;
}

/** The registered nodes that can hold replicas, fenced or not. */
export function partitionHosts(
  image: Pick<MetadataImage, "brokers">,
): readonly BrokerRegistration[] {
  return [...image.brokers.values()].filter((node) => !isControllerOnly(node));
}

/** Whether the node is registered and can hold replicas. */
export function holdsPartitions(image: MetadataImage, id: BrokerId): boolean {
  const node = image.brokers.get(id);
  return node !== undefined && !isControllerOnly(node);
}
