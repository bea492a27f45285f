/** Finds the timestamp of the first record in each of several ranges, which may be of different topics. */
import { keyOf } from "../../../../client/admin/log-offsets.ts";
import type { TopicPartition } from "../../../../client/index.ts";
import type { Clock } from "../../../../ports/clock.ts";
import type { BatchSource } from "./batch-source.ts";

export interface Range extends TopicPartition {
  readonly from: number;
  /** Exclusive. */
  readonly to: number;
}

/** How often positions are checked while no record arrives. */
const CHECK_MS = 10;

/** By `keyOf`. It returns what it has once the leaders have delivered nothing for `patienceMs`. */
export async function firstTimestamps(
  source: BatchSource,
  ranges: readonly Range[],
  { clock, patienceMs }: { readonly clock: Clock; readonly patienceMs: number },
): Promise<ReadonlyMap<string, number>> {
  const { consumer, share } = source;
  const timestamps = new Map<string, number>();
  const open = new Map(ranges.map((range) => [keyOf(range), range]));
  const finish = ({ partition, topic }: TopicPartition): void => {
    open.delete(keyOf({ topic, partition }));
    consumer.pause([{ topic, partition }]);
  };
  source.assign(ranges.map(({ from: offset, partition, topic }) => ({ topic, partition, offset })));
  let progressMs = clock.monotonicMs();
  while (open.size > 0 && clock.monotonicMs() - progressMs < patienceMs) {
    const [first] = (await source.next(CHECK_MS))?.messages ?? [];
    if (first === undefined) {
      if (share.isBusy) progressMs = clock.monotonicMs();
      // A range can end in offsets without records: compacted ones, markers, aborted transactions.
      for (const { partition, to, topic } of open.values()) {
        if ((consumer.position({ topic, partition }) ?? 0) >= to) finish({ topic, partition });
      }
      continue;
    }
    share.set("records", 0);
    const range = open.get(keyOf(first));
    if (range === undefined) continue;
    progressMs = clock.monotonicMs();
    if (first.offset < range.to && first.timestamp >= 0)
      timestamps.set(keyOf(first), first.timestamp);
    finish(range);
  }
  return timestamps;
}
