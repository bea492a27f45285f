/**
 * I3: a retried batch gets its original offsets, and is never refused as out of order while the
 * leader's log has it. It may be acknowledged without an offset if it is older than its producer's
 * last five batches (KIP-98), or if it has been deleted, because a rebuilt replica never saw it.
 * I6: a leader knows every producer that has an unexpired batch in its log.
 * I9: a transactional batch is never acknowledged without an offset, and never refused with
 * UNKNOWN_PRODUCER_ID, after which Java's producer reuses its sequences. An old retry is refused.
 * Sources: KIP-98, KIP-360, KIP-854.
 */
import { readInt64 } from "../../../../src/core/base/bytes.ts";
import type { ErrorCode } from "../../../../src/core/model/errors.ts";
import { NONE, type Offset } from "../../../../src/core/model/ids.ts";
import { type BatchHeader, isTransactional } from "../../../../src/core/record/batch.ts";
import { WALL_EPOCH_MS } from "../../../../src/simulation/world/sim-timers.ts";
import type { ObservedBatch } from "../../observers/logs/observed-batch.ts";
import { saysItsProducer } from "../../observers/logs/observed-compaction.ts";
import { type Invariant, logStart, type RunContext } from "../../observers/run-context.ts";

const REMEMBERED = 5;
const MAX_TIMESTAMP_AT = 35;
/** Half of `producer.id.expiration.ms`: clocks are off by hours at most. */
const SURELY_KNOWN_MS = 43_200_000;
const REFUSALS: ReadonlySet<ErrorCode> = new Set<ErrorCode>([
  "OUT_OF_ORDER_SEQUENCE_NUMBER",
  "UNKNOWN_PRODUCER_ID",
]);

function producerOf(key: string, { producerEpoch, producerId }: BatchHeader): string {
  return `${key} ${producerId}/${producerEpoch}`;
}

export function retries(context: RunContext): Invariant {
  const placed = new Map<string, Offset>();
  /** Sequences with which a producer's batches began, by partition and producer epoch. */
  const begun = new Map<string, Set<number>>();

  /** Of what was deleted a cleaner keeps no producer: who copies that has never seen the batch. */
  function batchesOf(node: string, key: string): readonly ObservedBatch[] {
    const start = logStart(context, node, key);
    const batches = context.logs.log(node, key)?.batches ?? [];
    return batches.filter((batch) => batch.endOffset > start || saysItsProducer(batch));
  }

  /** How many batches of the producer follow this one in the log; undefined: it is not there. */
  function batchesSince(node: string, key: string, header: BatchHeader): number | undefined {
    const batches = batchesOf(node, key);
    let since = 0;
    for (let at = batches.length - 1; at >= 0; at--) {
      const batch = batches[at];
      if (batch?.producerId !== header.producerId) continue;
      if (batch.crc === header.crc) return since;
      since++;
    }
    return undefined;
  }

  function lastOf(node: string, key: string, producerId: number): number | undefined {
    const batches = batchesOf(node, key);
    const last = batches.findLast((batch) => batch.producerId === producerId);
    return last === undefined ? undefined : readInt64(last.bytes, MAX_TIMESTAMP_AT);
  }

  return {
    onProduceCall({ key, header }) {
      if (key === undefined || header === undefined || header.producerId < 0) return;
      const id = producerOf(key, header);
      const sequences = begun.get(id) ?? new Set();
      begun.set(id, sequences.add(header.baseSequence));
    },
    onProduced({ where, key, header, one }, { error, baseOffset }) {
      if (key === undefined || header === undefined || header.producerId < 0) return;
      const { node } = where;
      const { producerId, producerEpoch, baseSequence } = header;
      const what = `${node} answers sequence ${baseSequence} of producer ${producerId}/${producerEpoch} in ${key}`;
      const isGuess =
        error === undefined ? baseOffset === NONE : error.code === "UNKNOWN_PRODUCER_ID";
      if (isTransactional(header) && isGuess) {
        context.fail(
          "I9 a transactional batch is appended, found or refused",
          `${what} with ${error?.code ?? "no offset"}`,
        );
      }
      if (error === undefined) {
        if (one.acks === 0) return;
        const id = `${producerOf(key, header)} ${baseSequence} ${header.crc}`;
        const known = placed.get(id);
        if (baseOffset === NONE) {
          const isBelowStart = (known ?? 0) < logStart(context, node, key);
          if (isBelowStart && batchesSince(node, key, header) === undefined) return;
          const later = [...(begun.get(producerOf(key, header)) ?? [])].filter(
            (sequence) => sequence > baseSequence,
          );
          if (later.length >= REMEMBERED) return;
        }
        if (known === undefined) placed.set(id, baseOffset);
        else if (known !== baseOffset) {
          context.fail(
            "I3 a retry is answered with the same offsets",
            `${what} with ${baseOffset}, before it was ${known}`,
          );
        }
        return;
      }
      if (!REFUSALS.has(error.code as ErrorCode)) return;
      const since = batchesSince(node, key, header);
      if (since !== undefined && !(isTransactional(header) && since >= REMEMBERED)) {
        context.fail(
          "I3 a retry is known",
          `${what} with ${error.code}, its log has the batch and ${since} later ones`,
        );
      }
      if (error.code !== "UNKNOWN_PRODUCER_ID") return;
      const lastMs = lastOf(node, key, producerId);
      const wallMs =
        WALL_EPOCH_MS + context.world.nowMs + (context.incarnationOf(node)?.node.wallOffsetMs ?? 0);
      if (lastMs === undefined || Math.abs(wallMs - lastMs) > SURELY_KNOWN_MS) return;
      context.fail("I6 producers are remembered", `${what} with ${error.code}, its log knows it`);
    },
  };
}
