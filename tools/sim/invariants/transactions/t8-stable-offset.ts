/**
 * T8: the last stable offset is the first offset of the oldest transaction whose marker is not
 * committed, or the high watermark. A read_committed consumer gets nothing from there on.
 * T9: it can tell exactly which of the batches that it gets are aborted.
 * T10: once the producers have stopped, every transaction ends. Source: KIP-98.
 */

import type { Offset } from "../../../../src/core/model/ids.ts";
import { isControl, isTransactional, lastOffset } from "../../../../src/core/record/batch.ts";
import type { StreamedPartition } from "../../../../src/server/operations/fetch/fetch-api.ts";
import type { ListedAbort } from "../../../../src/server/operations/fetch/read-committed.ts";
import { hiddenBatches } from "../../clients/kafka/aborted-batches.ts";
import type { ObservedLog } from "../../observers/logs/observed-logs.ts";
import { endOf, isTransactionalBatch } from "../../observers/logs/observed-transactions.ts";
import { type Invariant, partitionsOf, type RunContext } from "../../observers/run-context.ts";

const STABLE = "T8 the last stable offset is the oldest open transaction";

/** Describes a transaction that is open in a leader's log; undefined if there is none. */
export function hangingIn(context: RunContext): string | undefined {
  const { logs, transactions } = context;
  if (transactions.isEmpty) return undefined;
  for (const [key, { leader }] of partitionsOf(context.newestImage())) {
    const log = logs.log(context.nodeOf(leader), key);
    if (log === undefined) continue;
    for (const [producerId, { firstOffset }] of transactions.below(log, log.endOffset).open) {
      return `producer ${producerId} has an open transaction at ${key}:${firstOffset}`;
    }
  }
  return undefined;
}

export function stableOffset(context: RunContext): Invariant {
  const { transactions } = context;
  /** By partition. A replica may know that a marker is committed while its high watermark lags. */
  const committed = new Map<string, Offset>();
  const learn = (key: string, offset: Offset): Offset => {
    committed.set(key, Math.max(offset, committed.get(key) ?? 0));
    return committed.get(key) as Offset;
  };

  function checkNotTooHigh(log: ObservedLog, stable: Offset, start: Offset, known: Offset): void {
    const { open } = transactions.below(log, known);
    for (const [producerId, { firstOffset }] of open) {
      const from = log.indexOf(Math.max(firstOffset, start));
      const passed = log.batches.slice(from, log.indexOf(stable));
      // A follower may get a batch that the leader's cleaner has made plain, before it gets the
      // marker. P20 checks what the cleaner makes plain.
      const batch = passed.find(
        (each) => each.producerId === producerId && isTransactionalBatch(each.compacted ?? each),
      );
      if (batch === undefined || stable <= start) continue;
      context.fail(
        STABLE,
        `${log.node} says ${stable} for ${log.key}, but the transaction of producer ${producerId} at ${batch.baseOffset} has no marker below ${known}`,
      );
    }
  }

  function checkNotTooLow(log: ObservedLog, fetched: StreamedPartition): void {
    const { highWatermark, lastStableOffset } = fetched;
    if (lastStableOffset === highWatermark || highWatermark > log.endOffset) return;
    const [oldest] = transactions.below(log, highWatermark).open.values();
    if (oldest !== undefined && lastStableOffset >= oldest.firstOffset) return;
    context.fail(
      STABLE,
      `${log.node} says ${lastStableOffset} for ${log.key} at high watermark ${highWatermark}, the log has ${oldest?.firstOffset ?? "no open transaction"}`,
    );
  }

  function checkBatches(
    log: ObservedLog,
    fetched: StreamedPartition & { readonly abortedTransactions?: readonly ListedAbort[] },
    known: Offset,
  ): void {
    const fold = transactions.below(log, known);
    const isHidden = hiddenBatches(fetched.abortedTransactions ?? []);
    for (const batch of fetched.batches) {
      const { header } = batch;
      const place = `${log.node} serves ${log.key}:${header.baseOffset}`;
      const hidden = isHidden(batch);
      if (header.recordsCount === 0) continue;
      if (lastOffset(header) >= fetched.lastStableOffset) {
        context.fail(STABLE, `${place} at last stable offset ${fetched.lastStableOffset}`);
      }
      if (isControl(header) || !isTransactional(header)) continue;
      const ended = endOf(fold, header.producerId, header.baseOffset);
      // Without an end, the log was removed while the response was being made.
      if (ended === undefined || ended.marker.committed !== hidden) continue;
      context.fail(
        "T9 a consumer can tell which batches are aborted",
        `${place} as ${hidden ? "aborted" : "committed"}, its marker at ${ended.markerOffset} says otherwise`,
      );
    }
  }

  return {
    onHighWatermark: ({ key, highWatermark }) => void learn(key, highWatermark),
    onSavedHighWatermark: (_node, key, offset) => void learn(key, offset),
    onFetched({ where, key, start }, fetched) {
      if (key === undefined || fetched.error !== undefined || !transactions.has(key)) return;
      const log = context.logs.log(where.node, key);
      if (log === undefined || fetched.highWatermark < 0) return;
      // Retention removes directories in any order, so the disk may end below the high watermark.
      const end = Math.max(log.endOffset, fetched.highWatermark);
      const known = Math.min(learn(key, fetched.highWatermark), end);
      checkNotTooHigh(log, fetched.lastStableOffset, fetched.logStartOffset, known);
      checkNotTooLow(log, fetched);
      if (start.isolationLevel === "read_committed") checkBatches(log, fetched, known);
    },
    atEnd() {
      const hanging = hangingIn(context);
      if (hanging !== undefined) context.fail("T10 every transaction ends", hanging);
    },
  };
}
