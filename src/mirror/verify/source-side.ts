/** Reads a topic of the source as a `read_committed` consumer does, but keeps the aborted records. */
import { readInt16, readInt32 } from "../../core/base/bytes.ts";
import { OttlaError, toOttlaError } from "../../core/model/errors.ts";
import { NONE, type Offset, type PartitionIndex } from "../../core/model/ids.ts";
import {
  BATCH_OVERHEAD_BYTES,
  type Batch,
  isControl,
  isTransactional,
  lastOffset,
  recordsSection,
  splitBatches,
} from "../../core/record/batch.ts";
import { decodeRecords } from "../../core/record/records.ts";
import type { MirrorContext } from "../context.ts";
import type { FetchedRecords, SourceTopic } from "../source/source.ts";
import { PAGE_BYTES, type Page, type Side } from "./side.ts";

const PATIENCE_MS = 30_000;
const RETRY_MS = 200;
/** Kafka returns nothing if compaction has removed every batch from the offset on. */
const EMPTY_FETCHES_COUNT = 5;
const FETCH_LIMITS = { maxBytes: PAGE_BYTES, maxWaitMs: 500, readCommitted: true } as const;

export function sourceSide(
  { ports, source }: Pick<MirrorContext, "ports" | "source">,
  described: SourceTopic,
  isCompacted: boolean,
): Side {
  const { name: topic, topicId } = described;
  let { partitions } = described;
  const fetch = async (
    partition: PartitionIndex,
    offset: Offset,
  ): Promise<FetchedRecords | "throttled"> => {
    const { leader = NONE, leaderEpoch = NONE } = partitions[partition] ?? {};
    const position = {
      topic,
      topicId,
      partition,
      leaderEpoch,
      offset,
      lastFetchedEpoch: NONE,
      maxBytes: PAGE_BYTES,
    };
    const response =
      leader === NONE ? undefined : await source.fetch(leader, [position], FETCH_LIMITS);
    const fetched = response?.partitions[0];
    const found = fetched && "records" in fetched ? fetched : undefined;
    if (response?.isThrottled && !found?.records.length) return "throttled";
    if (found !== undefined) return found;
    if (fetched && "error" in fetched)
      throw new OttlaError(fetched.error.code, fetched.error.message);
    throw new OttlaError(
      "LEADER_NOT_AVAILABLE",
      `${topic}-${partition} has no leader in the source`,
    );
  };
  return {
    name: "source",
    async bounds(indexes) {
      const items = indexes.map((partition) => ({ topic, partition }));
      const list = async (which: "start" | "stable" | "end"): Promise<Offset[]> =>
        (await source.listOffsets(items, which)).map((each) => {
          if ("error" in each) throw new OttlaError(each.error.code, each.error.message);
          return each.offset;
        });
      // In the other order, growth between the calls would look like an open transaction.
      const [starts, ends, stables] = [
        await list("start"),
        await list("end"),
        await list("stable"),
      ];
      return starts.map((start, at) => ({
        start,
        stable: Math.min(stables[at] as Offset, ends[at] as Offset),
        end: ends[at] as Offset,
      }));
    },
    async read(partition, offset) {
      let sinceMs = ports.clock.monotonicMs();
      for (let emptyCount = 0; ; await ports.timers.sleep(RETRY_MS)) {
        try {
          const fetched = await fetch(partition, offset);
          if (fetched === "throttled") {
            sinceMs = ports.clock.monotonicMs();
            continue;
          }
          const page = pageOf(fetched);
          if (page.next > offset) return page;
          const next = fetched.lastStableOffset;
          if (isCompacted && next > offset && ++emptyCount >= EMPTY_FETCHES_COUNT)
            return { batches: [], next };
          throw new OttlaError(
            "REQUEST_TIMED_OUT",
            `the source returns no records at offset ${offset} of ${topic}-${partition}`,
          );
        } catch (thrown) {
          const { code, retriable } = toOttlaError(thrown);
          if (
            !retriable ||
            code === "OFFSET_OUT_OF_RANGE" ||
            ports.clock.monotonicMs() > sinceMs + PATIENCE_MS
          )
            throw thrown;
          partitions = (await source.describe([topic])).topics[0]?.partitions ?? partitions;
        }
      }
    },
  };
}

/** A producer's batches are aborted from a listed offset to its next abort marker (KIP-98). */
function pageOf({ aborted = [], records }: FetchedRecords): Page {
  const listed = aborted.toSorted((left, right) => right.firstOffset - left.firstOffset);
  const aborting = new Set<number | undefined>();
  let next: Offset = 0;
  const batches = wholeBatches(records).map((batch) => {
    const { header } = batch;
    next = lastOffset(header) + 1;
    while ((listed.at(-1)?.firstOffset ?? next) < next) aborting.add(listed.pop()?.producerId);
    if (aborting.has(header.producerId) && isAbortMarker(batch)) aborting.delete(header.producerId);
    return { ...batch, isAborted: isTransactional(header) && aborting.has(header.producerId) };
  });
  return { batches, next };
}

function isAbortMarker(batch: Batch): boolean {
  const key = isControl(batch.header) && decodeRecords(batch.header, recordsSection(batch))[0]?.key;
  return key ? readInt16(key, 2) === 0 : false;
}

function wholeBatches(records: Uint8Array): Batch[] {
  let end = 0;
  while (end + BATCH_OVERHEAD_BYTES <= records.length) {
    const next = end + BATCH_OVERHEAD_BYTES + Math.max(0, readInt32(records, end + 8));
    if (next > records.length) break;
    end = next;
  }
  return splitBatches(records.subarray(0, end));
}
