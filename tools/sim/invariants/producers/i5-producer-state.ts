/**
 * I5: the producer state in a checkpoint equals the state rebuilt from the batches below it. The
 * log's own simulation checks that a checkpoint plus the tail equals the whole log. Source: KIP-98.
 *
 * The cleaner preserves producer state at the end of the cleaned range (P20), not at every earlier
 * offset. A checkpoint of a compacted log may therefore lag as much as the remaining batches do. That
 * is safe because no replica truncates that far.
 */

import { readInt64 } from "../../../../src/core/base/bytes.ts";
import type { ProducerState } from "../../../../src/core/replica/producer-states.ts";
import { WALL_EPOCH_MS } from "../../../../src/simulation/world/sim-timers.ts";
import type { ObservedBatch } from "../../observers/logs/observed-batch.ts";
import { saysItsProducer } from "../../observers/logs/observed-compaction.ts";
import type { ObservedLog } from "../../observers/logs/observed-logs.ts";
import type { Invariant, RunContext } from "../../observers/run-context.ts";

const STATEMENT = "I5 producer state is the fold of the log";
/** A log with more forgets those that were idle longest. */
const PRODUCERS_SURELY_KEPT = 1_000;

const MAX_TIMESTAMP_AT = 35;
/** Clocks are off by hours at most: who wrote since then has not expired (KIP-854), others may have. */
const SURELY_KEPT_MS = 43_200_000;

/** Whether a batch that is remembered of a producer is one between the two, and remembered rightly. */
function isBetween(
  log: ObservedLog,
  {
    state,
    left,
    last,
  }: { state: ProducerState | undefined; left: ObservedBatch | undefined; last: ObservedBatch },
): boolean {
  const found = state?.batches.at(-1);
  if (found === undefined) return left === undefined;
  // The log has begun later since; nothing in it says more of this producer.
  if (found.baseOffset < log.startOffset) return left === undefined;
  const batch = log.at(found.baseOffset);
  return (
    batch?.producerId === state?.producerId &&
    batch?.producerEpoch === state?.epoch &&
    batch?.baseSequence === found.baseSequence &&
    found.baseOffset >= (left?.baseOffset ?? 0) &&
    found.baseOffset <= last.baseOffset
  );
}

export function producerState(context: RunContext): Invariant {
  return {
    onCheckpoint(node, key, { offset, producers }, restored) {
      const log = context.logs.log(node, key);
      if (restored || log === undefined) return;
      const last = new Map<number, ObservedBatch>();
      const left = new Map<number, ObservedBatch>();
      let end = log.batches[0]?.baseOffset;
      for (const batch of log.batches) {
        if (batch.endOffset > offset) break;
        // Logs are dense: a cleaned segment takes the place of others just now.
        if (batch.baseOffset !== end) return;
        end = batch.endOffset;
        if (batch.producerId < 0) continue;
        if (batch.baseSequence < 0) {
          // A marker that raises the epoch leaves a state without batches.
          for (const batches of [last, left]) {
            const isRaised = batch.producerEpoch !== batches.get(batch.producerId)?.producerEpoch;
            if (isRaised) batches.delete(batch.producerId);
          }
          continue;
        }
        last.set(batch.producerId, batch);
        if (saysItsProducer(batch)) left.set(batch.producerId, batch);
      }
      const remembered = new Map(producers.map((state) => [state.producerId, state]));
      const offsetMs = context.incarnationOf(node)?.node.wallOffsetMs ?? 0;
      const keptSinceMs = WALL_EPOCH_MS + context.world.nowMs + offsetMs - SURELY_KEPT_MS;
      for (const [producerId, batch] of last) {
        const state = remembered.get(producerId);
        const found = state?.batches.at(-1);
        const mayBeForgotten =
          last.size > PRODUCERS_SURELY_KEPT ||
          readInt64(batch.bytes, MAX_TIMESTAMP_AT) < keptSinceMs;
        if (state === undefined && mayBeForgotten) continue;
        if (
          state?.epoch === batch.producerEpoch &&
          found?.baseOffset === batch.baseOffset &&
          found.baseSequence === batch.baseSequence
        ) {
          continue;
        }
        const kept = left.get(producerId);
        if (kept !== batch && isBetween(log, { state, left: kept, last: batch })) continue;
        context.fail(
          STATEMENT,
          `${node} remembers ${JSON.stringify(found ?? "nothing")} of producer ${producerId} in ${key} below ${offset}, its last batch is at ${batch.baseOffset} with sequence ${batch.baseSequence}`,
        );
        return;
      }
    },
  };
}
