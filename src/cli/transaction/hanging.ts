/**
 * Finds hanging transactions (KIP-664): those that are open in a partition, and that no coordinator
 * will ever end.
 */
import type {
  Admin,
  PartitionProducers,
  PartitionTransaction,
  TopicPartition,
  TransactionDescription,
} from "../../client/index.ts";

export interface OpenTransaction extends PartitionTransaction {
  readonly startOffset: number;
  /** The timestamp of its last record, in ms since 1970. */
  readonly lastTimestampMs: number;
}

export function openTransactions(
  partitions: readonly PartitionProducers[],
): readonly OpenTransaction[] {
  return partitions.flatMap(({ partition, producers, topic }) =>
    producers.flatMap((producer) => {
      const { coordinatorEpoch, lastTimestampMs, producerEpoch, producerId } = producer;
      const { transactionStartOffset: startOffset } = producer;
      if (startOffset === null) return [];
      return [
        {
          topic,
          partition,
          producerId,
          producerEpoch,
          coordinatorEpoch,
          startOffset,
          lastTimestampMs,
        },
      ];
    }),
  );
}

/** Returns the transactional id whose coordinator still owes this partition a marker. */
export function ownerOf(
  open: OpenTransaction,
  described: readonly TransactionDescription[],
): string | undefined {
  return described.find(
    ({ partitions, producerId }) =>
      producerId === open.producerId &&
      partitions.some(
        ({ partition, topic }) => topic === open.topic && partition === open.partition,
      ),
  )?.transactionalId;
}

/** Describes every transaction that a coordinator has not completed. */
export async function describeUnfinished(admin: Admin): Promise<readonly TransactionDescription[]> {
  const listed = await admin.listTransactions({
    states: ["Ongoing", "PrepareCommit", "PrepareAbort"],
  });
  return await admin.describeTransactions(listed.map(({ transactionalId }) => transactionalId));
}

export async function findHanging(
  admin: Admin,
  partitions: readonly TopicPartition[],
): Promise<readonly OpenTransaction[]> {
  const before = openTransactions(await admin.describeProducers(partitions));
  if (before.length === 0) return [];
  const described = await describeUnfinished(admin);
  const orphans = before.filter((open) => ownerOf(open, described) === undefined);
  // A transaction that completed between the two questions is gone when the partition is asked again.
  const suspects = new Map(orphans.map((each) => [`${each.topic}:${each.partition}`, each]));
  const after = openTransactions(await admin.describeProducers([...suspects.values()]));
  const keys = new Set(orphans.map(keyOf));
  return after.filter((each) => keys.has(keyOf(each)));
}

function keyOf({ partition, producerId, startOffset, topic }: OpenTransaction): string {
  return `${topic}:${partition}:${producerId}:${startOffset}`;
}
