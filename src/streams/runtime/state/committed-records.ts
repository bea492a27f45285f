/** Reads a range of one partition with the restore consumer. */
import { abortable } from "../../../client/abort.ts";
import type { RawRecord } from "../../../client/consumer/core/messages.ts";
import type { Clients } from "../clients.ts";

const TAKE_RECORDS = 1_000;

interface PartitionRange {
  readonly topic: { readonly name: string; readonly id: string };
  readonly partition: number;
  /** Default: the log start. */
  readonly start?: number | undefined;
  readonly end: number;
}

/** Nothing else may read the partition meanwhile. */
export async function* committedRecords(
  { feed }: Clients,
  { end, partition, start, topic }: PartitionRange,
  signal: AbortSignal,
): AsyncGenerator<readonly RawRecord[]> {
  if ((start ?? 0) >= end) return;
  const state = feed.add(topic.name, partition, start ?? "beginning", topic.id);
  try {
    while ((state.position ?? 0) < end) {
      if (state.failed) throw state.lastError;
      if (state.readyBytes === 0) await abortable(feed.change.next, signal);
      else yield (await feed.take(state, TAKE_RECORDS)).filter(({ offset }) => offset < end);
    }
  } finally {
    feed.remove(state);
  }
}

export async function hasRecords(
  clients: Clients,
  range: PartitionRange,
  signal: AbortSignal,
): Promise<boolean> {
  for await (const records of committedRecords(clients, range, signal))
    if (records.length > 0) return true;
  return false;
}
