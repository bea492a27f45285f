/**
 * P3, log matching: two replicas that have a batch of the same leader epoch at the same offset have
 * equal bytes there and everywhere before. P15 with it: offsets of a log are contiguous. Sources:
 * KIP-101, KIP-279; Vanlightly's TLA+ model.
 *
 * Each batch's content and predecessor are remembered by (partition, epoch, offset) as it is
 * written anywhere; equality of all prefixes follows by induction.
 */

import type { Offset } from "../../../../src/core/model/ids.ts";
import { OFFSETS_TOPIC } from "../../../../src/core/model/internal-topics.ts";
import type { ObservedBatch } from "../../observers/logs/observed-batch.ts";
import { PositionMap } from "../../observers/position-map.ts";
import {
  describeBatch,
  type Invariant,
  isMirrored,
  logEnd,
  logStart,
  partitionsOf,
  type RunContext,
  topicOfKey,
} from "../../observers/run-context.ts";

/** What lay before a batch; undefined: it was deleted, and nobody knows. */
type Previous = ObservedBatch | "start" | undefined;

export function logMatching(context: RunContext): Invariant {
  const seen = new PositionMap<{ readonly batch: ObservedBatch; previous: Previous }>();
  return {
    onWritten(log, batch, index, restored) {
      if (restored) return;
      const neighbour = log.batches[index - 1];
      // Segments that are out of the log go from the disk one by one, in any order.
      const start = logStart(context, log.node, log.key);
      const before = (neighbour?.endOffset ?? 0) <= start ? undefined : neighbour;
      if (before !== undefined && before.endOffset !== batch.baseOffset) {
        context.fail(
          "P15 offsets are contiguous",
          `${log.node} wrote ${log.key}${describeBatch(batch)} after ${describeBatch(before)}`,
        );
      }
      if (before !== undefined && before.leaderEpoch > batch.leaderEpoch) {
        context.fail(
          "P11 leader epochs rise along a log",
          `${log.node} wrote ${log.key}${describeBatch(batch)} after ${describeBatch(before)}`,
        );
      }
      // Two leaders of a mirror may get different versions of an offset. Only one may be committed.
      if (isMirrored(context, log.key, batch)) return;
      const previous = before ?? (batch.baseOffset === 0 ? "start" : undefined);
      const known = seen.get(log.key, batch.leaderEpoch, batch.baseOffset);
      if (known === undefined) {
        seen.set(log.key, batch.leaderEpoch, batch.baseOffset, { batch, previous });
        return;
      }
      if (!isSame(known.batch, batch) || known.batch.bytes.length !== batch.bytes.length) {
        context.fail(
          "P3 log matching",
          `${log.node} has ${log.key}${textOf(batch)}, another replica had ${textOf(known.batch)}`,
        );
      }
      if (known.previous === undefined) known.previous = previous;
      else if (previous !== undefined && !isSame(known.previous, previous)) {
        context.fail(
          "P3 log matching",
          `before ${log.key}${textOf(batch)} ${log.node} has ${textOf(previous)}, another replica had ${textOf(known.previous)}`,
        );
      }
    },
    atEnd() {
      for (const [key, partition] of partitionsOf(context.newestImage())) {
        // Coordinators write when sessions end, also now: the last record may be on its way.
        if (topicOfKey(context.newestImage(), key) === OFFSETS_TOPIC) continue;
        const [first, ...others] = partition.replicas.map((id) => {
          const node = context.nodeOf(id);
          const batches = context.logs.log(node, key)?.batches ?? [];
          const stored = batches[0]?.baseOffset ?? logEnd(context, node, key);
          return { id, batches, start: Math.max(stored, logStart(context, node, key)) };
        });
        for (const other of others) {
          if (first === undefined) continue;
          // Each removes whole segments below its log's start, in any order, and segments differ.
          const from = Math.max(first.start, other.start);
          if (textFrom(first.batches, from) === textFrom(other.batches, from)) continue;
          context.fail(
            "L7 replicas are equal at rest",
            `${key}: broker ${first.id} has ${first.batches.length} batches up to ${lastOf(first.batches)}, broker ${other.id} ${other.batches.length} up to ${lastOf(other.batches)}`,
          );
        }
      }
    },
  };
}

function isSame(left: ObservedBatch | "start", right: ObservedBatch | "start"): boolean {
  if (left === "start" || right === "start") return left === right;
  return (
    left.baseOffset === right.baseOffset &&
    left.endOffset === right.endOffset &&
    left.leaderEpoch === right.leaderEpoch &&
    left.crc === right.crc
  );
}

function textOf(batch: ObservedBatch | "start"): string {
  return batch === "start" ? batch : `${describeBatch(batch)} of ${batch.bytes.length} bytes`;
}

function textFrom(batches: readonly ObservedBatch[], offset: Offset): string {
  return batches
    .filter(({ baseOffset }) => baseOffset >= offset)
    .map(describeBatch)
    .join();
}

function lastOf(batches: readonly ObservedBatch[]): string {
  const last = batches.at(-1);
  return last === undefined ? "nothing" : describeBatch(last);
}
