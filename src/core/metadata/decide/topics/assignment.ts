/** Assigns replicas to new partitions, from an explicit assignment or by automatic placement. */
import { OttlaError } from "../../../model/errors.ts";
import { type BrokerId, NONE, type PartitionIndex, type TopicId } from "../../../model/ids.ts";
import { type PlacementRequest, placeReplicas } from "../../../placement/new-replicas.ts";
import type { BrokerRegistration, MetadataImage } from "../../image.ts";
import { placeOf } from "../../machines.ts";
import { holdsPartitions, partitionHosts } from "../../node-roles.ts";
import { electableIn } from "../../partition-change.ts";
import { drainingBrokers } from "../../reassignment-job.ts";
import type { PartitionRecord } from "../../records.ts";
import { isLostBroker } from "../../recoveries.ts";
import type { DecideContext } from "../decision.ts";

/** The brokers that may get new replicas. */
export function placeableBrokers(image: MetadataImage): readonly BrokerRegistration[] {
  const draining = drainingBrokers(image.reassignmentJob);
  return partitionHosts(image).filter(({ id }) => !draining.includes(id));
}

/** Throws INVALID_REPLICATION_FACTOR if too few brokers are registered, or if none is live. */
export function checkPlaceable(
  image: MetadataImage,
  replicationFactor: number,
): PlacementRequest["brokers"] {
  const brokers = placeableBrokers(image).map(placeOf);
  if (!brokers.some(({ live }) => live)) {
    throw new OttlaError(
      "INVALID_REPLICATION_FACTOR",
      `replication factor is ${replicationFactor}, but none of the ${brokers.length} registered brokers is live`,
      { field: "replicationFactor" },
    );
  }
  if (replicationFactor < 1 || replicationFactor > brokers.length) {
    throw new OttlaError(
      "INVALID_REPLICATION_FACTOR",
      `replication factor is ${replicationFactor}; it must be from 1 to ${brokers.length}, the number of registered brokers${brokers.length < image.brokers.size ? " that accept new replicas" : ""}`,
      { field: "replicationFactor" },
    );
  }
  return brokers;
}

/** Registered brokers that are down get replicas if the spread needs them, as in Kafka. */
export function placePartitions(
  image: MetadataImage,
  { isGone, ...options }: Omit<PlacementRequest, "brokers"> & Pick<DecideContext, "isGone">,
): readonly (readonly BrokerId[])[] {
  const { replicationFactor } = options;
  const brokers = checkPlaceable(image, replicationFactor);
  const gone = brokers.filter(({ id, live }) => !live && isGone?.(image, id));
  const avoided = gone.slice(0, brokers.length - replicationFactor);
  return placeReplicas({ ...options, brokers: brokers.filter((each) => !avoided.includes(each)) });
}

/** Throws INVALID_REPLICA_ASSIGNMENT. */
export function checkAssignment(
  image: MetadataImage,
  assignment: readonly (readonly BrokerId[])[],
  replicationFactor: number,
): void {
  const electable = electableIn(image);
  const refuse = (why: string): never => {
    throw new OttlaError("INVALID_REPLICA_ASSIGNMENT", why, { field: "assignment" });
  };
  assignment.forEach((replicas, index) => {
    const shown = `replicas ${JSON.stringify(replicas)} of new partition ${index}`;
    if (replicas.length !== replicationFactor || replicas.length === 0) {
      refuse(
        `${shown}: expected ${Math.max(1, replicationFactor)}, the same number in every partition`,
      );
    }
    if (new Set(replicas).size !== replicas.length)
      refuse(`${shown}: a broker is listed more than once`);
    const unknown = replicas.find((id) => !holdsPartitions(image, id));
    if (unknown !== undefined) refuse(`${shown}: broker ${unknown} is not registered`);
    const draining = replicas.find((id) => drainingBrokers(image.reassignmentJob).includes(id));
    if (draining !== undefined) refuse(`${shown}: broker ${draining} is being decommissioned`);
    if (replicas.every((id) => electable(id) === "no")) refuse(`${shown}: none of them is alive`);
  });
}

/**
 * Every live replica starts in the ISR, because the log is empty. If there are fewer than `minIsr`
 * (the topic's `min.insync.replicas`), nothing is committed until more have joined, so the other
 * replicas start in the ELR (KIP-966). Otherwise one lost disk could leave the partition leaderless
 * although no data was lost.
 */
export function newPartition(
  image: MetadataImage,
  { topicId, minIsr }: { readonly topicId: TopicId; readonly minIsr: number },
  partition: PartitionIndex,
  replicas: readonly BrokerId[],
): PartitionRecord {
  const electable = electableIn(image);
  const good = replicas.filter((id) => electable(id) === "yes");
  const isr = good.length > 0 ? good : replicas.filter((id) => electable(id) !== "no");
  // As for the partitions that a recovery found, lost brokers do not count until they are back.
  const adding = replicas.filter((id) => isLostBroker(image, id));
  const counted = replicas.filter((id) => !adding.includes(id));
  return {
    type: "partition",
    topicId,
    partition,
    replicas,
    directories: replicas.map(() => ""),
    isr,
    elr: isr.length < minIsr ? counted.filter((id) => !isr.includes(id)) : [],
    lastKnownLeader: NONE,
    adding,
    removing: [],
    leader: isr[0] ?? NONE,
    leaderEpoch: 0,
    partitionEpoch: 0,
  };
}

export function partitionsCountIn(image: MetadataImage): number {
  let count = 0;
  for (const topic of image.topics.values()) count += topic.partitions.length;
  return count;
}
