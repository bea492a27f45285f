/** Finds the replicas and voters that share a rack or a machine without need. */
import { type BrokerId, sortedIds } from "../model/ids.ts";
import { Topology } from "../placement/spread.ts";
import { derived } from "./derived.ts";
import type { MetadataImage } from "./image.ts";
import { placeOf } from "./machines.ts";
import { partitionHosts } from "./node-roles.ts";
import { drainingBrokers, isActive } from "./reassignment-job.ts";

/** The number of badly spread partitions, for each topic that has some. Moving ones do not count. */
export const badlySpreadTopics = derived(
  ["topics", "brokers", "reassignmentJob"],
  (image): ReadonlyMap<string, number> => {
    const draining = drainingBrokers(image.reassignmentJob);
    const topology = new Topology(
      partitionHosts(image)
        .filter(({ id }) => !draining.includes(id))
        .map(placeOf),
    );
    const found = new Map<string, number>();
    for (const { name, partitions } of image.topics.values()) {
      for (const { adding, removing, replicas } of partitions) {
        if (adding.length + removing.length > 0 || !topology.isBadlySpread(replicas)) continue;
        found.set(name, (found.get(name) ?? 0) + 1);
      }
    }
    return found;
  },
);

/** During a job or after a repair: whether a replica on this broker would spread a partition better. */
export function awaitsSpread(image: MetadataImage, id: BrokerId): boolean {
  const job = image.reassignmentJob;
  if (job?.kind !== "repair" && !isActive(job)) return false;
  const topology = new Topology(
    partitionHosts(image).map((broker) => ({ ...placeOf(broker), live: broker.id === id })),
  );
  return [...image.topics.values()].some(({ partitions }) =>
    partitions.some(({ adding, replicas }) =>
      topology.isBadlySpread(replicas.filter((one) => !adding.includes(one))),
    ),
  );
}

export function badlySpreadVoters(
  image: MetadataImage,
  voterIds: readonly BrokerId[],
): readonly BrokerId[] {
  const topology = new Topology([...image.brokers.values()].map(placeOf));
  const ids = sortedIds(voterIds);
  return ids.filter((id) => topology.betterThan(id, ids).length > 0);
}

/** Whether the quorum survives no failure, although the cluster has three machines. */
export function hasTooFewVoters(image: MetadataImage, voterIds: readonly BrokerId[]): boolean {
  const { machines } = new Topology([...image.brokers.values()].map(placeOf));
  return voterIds.length < 3 && machines.length >= 3;
}

/** The nodes that list only themselves as voters, and so need no other node to found a second cluster. */
export function loneFounders(
  { brokers, voters }: MetadataImage,
  voterIds: readonly BrokerId[] = voters?.ids ?? [],
): readonly BrokerId[] {
  return [...brokers.values()]
    .filter(({ id, profile }) => profile?.listedVoters.join() === `${id}`)
    .flatMap(({ id }) => (voterIds.some((other) => other !== id) ? id : []));
}
