/**
 * P2: once a leader has reported a high watermark above an offset, the record there never changes.
 * P4 and P9: the broker that reports a high watermark, and every member of the ISR and ELR at that
 * time, has the log up to it on disk.
 * P5: the high watermark never falls within a leader epoch.
 * P7: a fetch returns nothing at or above it.
 * Sources: KIP-101, KIP-207, KIP-966; Vanlightly's TLA+ model of Kafka replication.
 */

import type { Offset } from "../../../../src/core/model/ids.ts";
import { type BatchHeader, lastOffset } from "../../../../src/core/record/batch.ts";
import type { ObservedBatch } from "../../observers/logs/observed-batch.ts";
import type { ObservedLog } from "../../observers/logs/observed-logs.ts";
import { TrimmedBatches } from "../../observers/logs/trimmed-batches.ts";
import {
  describeBatch,
  type HighWatermarkExposed,
  type Invariant,
  isRewound,
  logEnd,
  logStart,
  partitionByKey,
  partitionsOf,
  type RunContext,
} from "../../observers/run-context.ts";
import { WatermarksByProcess } from "../../observers/watermarks-by-process.ts";

interface Shadow {
  /** Committed batches. Only a rewind removes any. */
  readonly batches: ObservedBatch[];
  readonly byBase: Map<Offset, ObservedBatch>;
  /** From where to where nothing was known as the end moved on. */
  readonly gaps: { readonly from: Offset; readonly to: Offset }[];
  end: Offset;
}

/** Whether it is what a log cleaner left of the batches whose place it takes. */
function isLeft(context: RunContext, node: string, key: string, header: BatchHeader): boolean {
  const left = context.logs.log(node, key)?.originals?.leftOf(header) ?? [];
  return left.some(({ crc }) => crc === header.crc);
}

export function committedImmutable(context: RunContext): Invariant {
  const shadows = new Map<string, Shadow>();
  const trimmed = new TrimmedBatches();
  const exposedBy = new WatermarksByProcess();

  function shadowOf(key: string): Shadow {
    let shadow = shadows.get(key);
    if (shadow === undefined) {
      shadow = { batches: [], byBase: new Map(), gaps: [], end: 0 };
      shadows.set(key, shadow);
    }
    return shadow;
  }

  /** Extends the shadow by what the leader has up to its high watermark. */
  function extend(shadow: Shadow, log: ObservedLog | undefined, highWatermark: Offset): void {
    if (log === undefined) return;
    for (let index = log.indexOf(shadow.end); index < log.batches.length; index++) {
      const batch = log.batches[index] as ObservedBatch;
      if (batch.endOffset > highWatermark || isRewound(context, log.key, batch)) break;
      // What lay between was deleted before anybody was shown that it was committed.
      if (logStart(context, log.node, log.key) > shadow.end) {
        shadow.gaps.push({ from: shadow.end, to: batch.baseOffset });
        shadow.end = batch.baseOffset;
      }
      if (batch.baseOffset !== shadow.end) {
        context.fail(
          "P2 committed is immutable",
          `${log.node} has ${describeBatch(batch)} where ${log.key} is committed up to ${shadow.end}`,
        );
        return;
      }
      shadow.batches.push(batch);
      shadow.byBase.set(batch.baseOffset, batch);
      shadow.end = batch.endOffset;
    }
  }

  /** Its log begins above also where nothing of it is left to look at. */
  function checkPrefix(shadow: Shadow, node: string, key: string, upTo: Offset): void {
    const log = context.logs.log(node, key);
    const start = logStart(context, node, key);
    for (const committed of shadow.batches) {
      if (committed.endOffset > upTo) break;
      if (committed.baseOffset < start) continue;
      const found = log?.at(committed.baseOffset);
      if (found?.crc === committed.crc && found.leaderEpoch === committed.leaderEpoch) continue;
      context.fail(
        "P2 committed is immutable",
        `${node} has ${found === undefined ? "nothing" : describeBatch(found)} at ${key}:${committed.baseOffset}, committed is ${describeBatch(committed)}`,
      );
      return;
    }
  }

  function checkHolders(shown: HighWatermarkExposed): void {
    const partition = partitionByKey(context.newestImage(), shown.key);
    if (partition === undefined || partition.leaderEpoch !== shown.leaderEpoch) return;
    for (const id of [...partition.isr, ...partition.elr]) {
      const node = context.nodeOf(id);
      if (context.wasWiped(node)) continue;
      const end = logEnd(context, node, shown.key);
      if (end >= shown.highWatermark) continue;
      context.fail(
        "P9 the ISR holds what is committed",
        `${shown.node} shows high watermark ${shown.highWatermark} of ${shown.key}, broker ${id} of ISR ${partition.isr.join(",")} and ELR ${partition.elr.join(",")} has ${end}`,
      );
    }
  }

  return {
    onHighWatermark(shown) {
      const { node, boot, key, leaderEpoch, highWatermark } = shown;
      const log = context.logs.log(node, key);
      const end = logEnd(context, node, key);
      if (end < highWatermark) {
        context.fail(
          "P4 high watermark within the log",
          `${node} shows ${highWatermark} of ${key}, on its disk are ${end}`,
        );
        return;
      }
      const last = exposedBy.get(shown);
      if (last !== undefined && highWatermark < last) {
        const shower = `${node} life ${boot} ${key} epoch ${leaderEpoch}`;
        context.fail("P5 high watermark never falls", `${shower}: ${last} to ${highWatermark}`);
      }
      const shadow = shadowOf(key);
      if (last === undefined) checkPrefix(shadow, node, key, highWatermark);
      if (last === undefined || highWatermark > last) {
        exposedBy.set(shown);
        extend(shadow, log, highWatermark);
        checkHolders(shown);
      }
    },
    onPartition({ key, after }) {
      const shadow = shadows.get(key);
      if (shadow === undefined) return;
      while (shadow.batches.length > 0 && isRewound(context, key, shadow.batches.at(-1)!)) {
        shadow.end = shadow.batches.pop()!.baseOffset;
        shadow.byBase.delete(shadow.end);
      }
      for (const id of [...after.isr, ...after.elr]) {
        const node = context.nodeOf(id);
        const end = logEnd(context, node, key);
        if (context.wasWiped(node) || end >= shadow.end) continue;
        context.fail(
          "P9 the ISR holds what is committed",
          `broker ${id} is in ISR ${after.isr.join(",")} or ELR ${after.elr.join(",")} of ${key} with ${end} of ${shadow.end} committed`,
        );
      }
    },
    onMetadata: ({ records }) => trimmed.onMetadata(records),
    onServed({ node, key, fetched }) {
      const shadow = shadowOf(key);
      // Who serves shows as well: a reader that outlived a leader is not told of as showing one.
      extend(shadow, context.logs.log(node, key), fetched.highWatermark);
      for (const { header, bytes } of fetched.batches) {
        if (lastOffset(header) >= fetched.highWatermark) {
          context.fail(
            "P7 read bound",
            `${node} served ${key}:${lastOffset(header)} at high watermark ${fetched.highWatermark}`,
          );
        }
        const committed = shadow.byBase.get(header.baseOffset);
        if (committed?.crc === header.crc && committed.leaderEpoch === header.leaderEpoch) continue;
        if (context.transactions.isEmptiedAbort(key, header) || isRewound(context, key, header))
          continue;
        // Deleted by the leader before it was shown, and not yet by this replica.
        const { baseOffset } = header;
        if (shadow.gaps.some(({ from, to }) => from <= baseOffset && baseOffset < to)) continue;
        // What a cleaner left of committed batches is for P20 to judge.
        const isOfEpoch = committed?.leaderEpoch === header.leaderEpoch;
        if (isOfEpoch && isLeft(context, node, key, header)) continue;
        if (isOfEpoch && trimmed.isTrimOf(key, committed.bytes, { header, bytes })) continue;
        context.fail(
          "P2 committed is immutable",
          `${node} served ${key}:${header.baseOffset} epoch ${header.leaderEpoch}, committed is ${committed === undefined ? "nothing" : describeBatch(committed)}`,
        );
      }
    },
    atEnd() {
      for (const [key, partition] of partitionsOf(context.newestImage())) {
        const shadow = shadowOf(key);
        for (const id of partition.replicas) {
          checkPrefix(shadow, context.nodeOf(id), key, shadow.end);
        }
      }
    },
  };
}
