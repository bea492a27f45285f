import type { BrokerId } from "../../../model/ids.ts";
import { Topology } from "../../../placement/spread.ts";
import { clusterLoadOf } from "../../cluster-load.ts";
import type { MetadataImage } from "../../image.ts";
import { placeOf } from "../../machines.ts";
import { partitionHosts } from "../../node-roles.ts";
import type { RepairFacts } from "./facts.ts";

/**
 * The fenced brokers that hold replicas, if they are on more than one machine, and otherwise none.
 * Such an outage usually has a common cause that passes, and copies would overload the remaining
 * brokers. In a cluster on one machine, each broker counts as a machine.
 */
export function wideOutage(image: MetadataImage): readonly BrokerId[] {
  const hosts = partitionHosts(image);
  const load = clusterLoadOf(image);
  const down = hosts
    .filter(({ id, fenced }) => fenced && load.replicasOn(id) > 0)
    .map(({ id }) => id);
  const topology = new Topology(hosts.map(placeOf));
  const failuresCount = topology.machines.length > 1 ? topology.machinesCountOf(down) : down.length;
  return failuresCount > 1 ? down : [];
}

/** Whether repairs move replicas off this broker, so that it should get no new ones. */
export function isGone(
  image: MetadataImage,
  id: BrokerId,
  { afterMs, unchangedMs }: Pick<RepairFacts, "afterMs" | "unchangedMs">,
): boolean {
  return afterMs >= 0 && image.brokers.get(id)?.fenced === true && unchangedMs(id) >= afterMs;
}
