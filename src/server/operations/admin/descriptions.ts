/** Describes this broker's replicas for administrative tools. */
import { toOttlaError } from "../../../core/model/errors.ts";
import { NONE, type PartitionIndex } from "../../../core/model/ids.ts";
import type { ReplicaManager } from "../../replication/replica-manager.ts";
import type { Logs } from "../../storage/log-api.ts";
import { itemError, type Partitions } from "../partitions.ts";
import type { DescribedLogDirectory, DescribedProducers } from "./admin-api.ts";

export function describeProducersOf(
  partitions: Partitions,
  topic: string,
  partition: PartitionIndex,
): DescribedProducers {
  try {
    // As in Kafka, a follower answers too: tools compare the replicas of a partition.
    const { log } =
      partitions.readable(topic, partition, true) ?? partitions.require(topic, partition);
    const producers = log.producers.entries().map((state) => {
      const { producerId, epoch, batches, lastMarker, transactionStart } = state;
      const last = batches.at(-1);
      const latest = (lastMarker?.offset ?? NONE) > (last?.lastOffset ?? NONE) ? lastMarker : last;
      return {
        producerId,
        producerEpoch: epoch,
        lastSequence: last?.lastSequence ?? NONE,
        lastTimestamp: latest?.timestamp ?? NONE,
        coordinatorEpoch: lastMarker?.coordinatorEpoch ?? NONE,
        currentTxnStartOffset: transactionStart ?? NONE,
      };
    });
    return { error: undefined, producers };
  } catch (thrown) {
    return { error: itemError(toOttlaError(thrown)), producers: [] };
  }
}

/** Omits replicas that are offline or whose log is not open. */
export async function describeLogDirectories(
  logs: Pick<Logs, "offlineDirectories" | "pathOf" | "spaces">,
  replicas: Pick<ReplicaManager, "hosts">,
): Promise<readonly DescribedLogDirectory[]> {
  const spaces = await logs.spaces();
  const online = spaces.map((space): DescribedLogDirectory => {
    const { directory, totalBytes } = space;
    const held: DescribedLogDirectory["replicas"][number][] = [];
    for (const { name, log, follower } of replicas.hosts()) {
      if (log === undefined || logs.pathOf(name) !== directory) continue;
      const { topic, partition } = name;
      const offsetLag = Math.max(0, (follower?.highWatermark ?? 0) - log.logEndOffset);
      held.push({ topic, partition, sizeBytes: log.sizeBytes, offsetLag });
    }
    const usableBytes = space.freeBytes - space.reserveBytes;
    return { path: directory, replicas: held, totalBytes, usableBytes };
  });
  const offline = logs.offlineDirectories.map((path) => {
    return { path, replicas: [], totalBytes: NONE, usableBytes: NONE, offline: true };
  });
  return [...online, ...offline];
}
