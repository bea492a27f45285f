/** Tries a deployment's codecs on the newest rows of a changelog, before the instance joins its group. */
import { abortable } from "../../../client/abort.ts";
import type { TopicDescription } from "../../../client/admin/types.ts";
import type { RawRecord } from "../../../client/consumer/core/messages.ts";
import { toOttlaError } from "../../../core/model/errors.ts";
import { NONE } from "../../../core/model/ids.ts";
import type { Entry } from "../../../ports/key-value-store.ts";
import type { RowCheck } from "../../lineage.ts";
import { binaryOf } from "../../processor/formats.ts";
import type { Clients } from "../clients.ts";
import { together } from "../signals.ts";
import { committedRecords } from "./committed-records.ts";

/** A changelog's partitions share these limits. Each gets at least its first span. */
const SAMPLE = { offsets: 10_000, bytes: 8 * 1024 * 1024 } as const;
/** The first span shows how large the rows are. */
const FIRST_SPAN = 64;

export async function checkCodecs(
  clients: Clients,
  topic: TopicDescription,
  check: RowCheck,
  signal: AbortSignal,
): Promise<void> {
  // An offline partition must not keep the instance from running its other tasks.
  const online = topic.partitions.filter(({ leader }) => leader !== NONE);
  if (online.length === 0) return;
  const ends = await clients.admin.listOffsets(
    online.map(({ partition }) => ({ topic: topic.name, partition, offset: "end" as const })),
    { isolationLevel: "read_committed", signal },
  );
  await together(ends, signal, async ({ offset: end, partition }, stop) => {
    const rows = await newestRows(clients, topic, { partition, end }, stop).catch((thrown) => {
      // The task has a better error for a changelog that has lost records.
      if (toOttlaError(thrown).code === "OFFSET_OUT_OF_RANGE") return [];
      throw thrown;
    });
    await abortable(check(rows), stop);
  });
}

/** It reads backwards from the end, so it returns no row that was overwritten or deleted. */
async function newestRows(
  clients: Clients,
  topic: TopicDescription,
  { end, partition }: { readonly partition: number; readonly end: number },
  signal: AbortSignal,
): Promise<Entry[]> {
  const count = topic.partitions.length;
  const rows = new Map<string, Pick<RawRecord, "key" | "value">>();
  const read = async (start: number, to: number): Promise<number> => {
    const newer = new Set(rows.keys());
    const range = { topic, partition, start: Math.max(0, start), end: to };
    let bytes = 0;
    for await (const records of committedRecords(clients, range, signal)) {
      for (const { key, value } of records) {
        bytes += (key?.length ?? 0) + (value?.length ?? 0);
        if (key !== null && !newer.has(binaryOf(key))) rows.set(binaryOf(key), { key, value });
      }
    }
    return bytes;
  };
  const rowBytes = (await read(end - FIRST_SPAN, end)) / FIRST_SPAN;
  const offsets = Math.min(SAMPLE.offsets, SAMPLE.bytes / rowBytes) / count;
  await read(end - Math.floor(offsets), end - FIRST_SPAN);
  return [...rows.values()].flatMap(({ key, value }) =>
    key === null || value === null ? [] : [{ key, value }],
  );
}
