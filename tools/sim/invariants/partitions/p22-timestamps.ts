/**
 * P22, offsets by timestamp: the answer is the first offset from the log start whose record is not
 * older than the requested time. There is no answer only if no committed record qualifies. Sources:
 * KIP-33, KIP-79.
 *
 * The cleaner may remove the record before the response is sent. The answer then lies between the
 * correct one at request time and the correct one at response time. During a segment swap the disk
 * may be ahead of the process, so the log before the swap counts for the request time. If the
 * replica is removed before the response is sent, only the request time counts.
 */
import { readInt64 } from "../../../../src/core/base/bytes.ts";
import type { Offset } from "../../../../src/core/model/ids.ts";
import { readBatchHeader, recordsSection } from "../../../../src/core/record/batch.ts";
import { decodeRecords } from "../../../../src/core/record/records.ts";
import type { CompactedBatch } from "../../observers/logs/observed-batch.ts";
import { swapOf } from "../../observers/logs/observed-compaction.ts";
import type { ObservedLog } from "../../observers/logs/observed-logs.ts";
import type { Invariant, ListCall, RunContext } from "../../observers/run-context.ts";

const ATTRIBUTES_AT = 22;
const CODEC = 0x07;
const MAX_TIMESTAMP_AT = 35;

/** By the base offsets of batches as they were written: what stood for them before a swap. */
type Before = ReadonlyMap<Offset, CompactedBatch | undefined>;

const NOTHING: Before = new Map();

/** As they lie on the disk: of a compacted log, what the cleaner has left. */
function* storedBatches(
  { batches }: ObservedLog,
  before = NOTHING,
): IterableIterator<CompactedBatch> {
  let last: CompactedBatch | undefined;
  for (const batch of batches) {
    const { baseOffset } = batch;
    const left = before.has(baseOffset) ? before.get(baseOffset) : batch.compacted;
    const stored = left ?? batch;
    if (stored !== last) yield stored;
    last = stored;
  }
}

export function timestamps(context: RunContext): Invariant {
  /** Of the swap that is under way, or was the last one. */
  const swaps = new WeakMap<
    ObservedLog,
    { readonly id: string; readonly before: Map<Offset, CompactedBatch | undefined> }
  >();
  /** What the leader had saved as committed when it was asked, and what it would have found. */
  const asked = new WeakMap<
    ListCall,
    { readonly least: Offset; readonly first: Offset; readonly isCompacted: boolean }
  >();

  /** Undefined: none is under way. */
  function swapId({ node, key }: Pick<ObservedLog, "node" | "key">): string | undefined {
    const swap = swapOf({ disk: context.diskOf(node) }, key);
    return swap === undefined ? undefined : `${context.incarnationOf(node)?.boot} ${swap.replaced}`;
  }

  /** What the process may still read of the log though its disk has less. */
  function beforeSwap(log: ObservedLog): Before {
    const swap = swaps.get(log);
    return swap !== undefined && swap.id === swapId(log) ? swap.before : NOTHING;
  }

  function firstFrom(
    log: ObservedLog,
    { start, before = NOTHING }: { readonly start: Offset; readonly before?: Before },
    timestamp: number,
  ): Offset | undefined {
    for (const { bytes, endOffset } of storedBatches(log, before)) {
      if (endOffset <= start || readInt64(bytes, MAX_TIMESTAMP_AT) < timestamp) continue;
      // Compressed records are not opened here; nothing is said of such a log.
      if (((bytes[ATTRIBUTES_AT] ?? 0) & CODEC) !== 0) return undefined;
      const header = readBatchHeader(bytes);
      for (const record of decodeRecords(header, recordsSection({ header, bytes }))) {
        if (record.offset >= start && record.timestamp >= timestamp) return record.offset;
      }
    }
    return Number.POSITIVE_INFINITY;
  }

  return {
    onCompacted(log, { before }) {
      const id = swapId(log);
      if (id === undefined) return;
      const known = swaps.get(log);
      const swap = known?.id === id ? known : { id, before: new Map() };
      swaps.set(log, swap);
      for (const [baseOffset, left] of before) {
        if (!swap.before.has(baseOffset)) swap.before.set(baseOffset, left);
      }
    },
    onListCall(call) {
      const { key, where, item } = call;
      if (key === undefined || item.timestamp < 0) return;
      const least = context.states.savedHighWatermark(where.node, key);
      const log = context.logs.log(where.node, key);
      const start = context.states.head(where.node, key)?.logStartOffset ?? 0;
      const first = log && firstFrom(log, { start, before: beforeSwap(log) }, item.timestamp);
      const isCompacted = log?.originals !== undefined;
      asked.set(call, { least, first: first ?? Number.POSITIVE_INFINITY, isCompacted });
    },
    onListed(call, { error, offset }) {
      const { key, where, item } = call;
      const before = asked.get(call);
      if (key === undefined || before === undefined || error !== undefined) return;
      const { least, first, isCompacted } = before;
      const log = context.logs.log(where.node, key);
      const start = context.states.head(where.node, key)?.logStartOffset ?? 0;
      const wanted = log === undefined ? undefined : firstFrom(log, { start }, item.timestamp);
      // Deleted since it was found.
      if (wanted === undefined || (offset !== -1 && offset < start)) return;
      if (offset === -1 ? wanted >= least : offset === wanted) return;
      // The record may have been above the last stable offset.
      const isBounded = item.isolationLevel === "read_committed" && context.transactions.has(key);
      if (offset === -1 && isBounded) return;
      if (isCompacted && first <= offset && offset < wanted) return;
      if (log?.batches.length === 0 && offset === first) return;
      context.fail(
        "P22 the first offset of a timestamp",
        `${where.node} says ${offset} for ${item.timestamp} in ${key}, its log has ${wanted}`,
      );
    },
  };
}
