/**
 * P21: a stored batch equals what the producer sent, except for the offset, epoch and broker
 * timestamp. Its checksum is correct, and every replica has the same bytes.
 * S5: a broker serves only what it stored.
 * P20 judges compacted batches. Sources: KIP-98 (the checksum's range); LevelDB does not verify what
 * it reads.
 */

import { isInternalTopic } from "../../../../src/core/model/internal-topics.ts";
import { DELIVERY_HEADERS } from "../../../../src/core/model/schedules.ts";
import { SCHEMAS_TOPIC } from "../../../../src/core/model/schemas-topic.ts";
import { crc32c } from "../../../../src/simulation/world/sim-codecs.ts";
import type { ObservedBatch } from "../../observers/logs/observed-batch.ts";
import { kindOf } from "../../observers/logs/observed-outcomes.ts";
import { recordsOfBatch } from "../../observers/logs/offsets-log.ts";
import { TrimmedBatches } from "../../observers/logs/trimmed-batches.ts";
import { PositionMap } from "../../observers/position-map.ts";
import {
  describeBatch,
  type Invariant,
  isMirrored,
  type RunContext,
  topicOfKey,
} from "../../observers/run-context.ts";

const CRC_FROM = 21;
const ATTRIBUTES_AT = 22;
const LOG_APPEND_TIME = 0x08;

export function storedBytes(context: RunContext): Invariant {
  /** By partition, epoch and base offset: as it was first stored. */
  const first = new PositionMap<Uint8Array>();
  /** By partition: checksums of what was sent. */
  const sent = new Map<string, Set<number>>();
  const trimmed = new TrimmedBatches();

  function checkFirst(key: string, batch: ObservedBatch, who: string): void {
    if (!isSound(batch)) {
      context.fail("P21 stored batches are sound", `${who} stores ${key}${describeBatch(batch)}`);
    }
    // Brokers write markers and the records of internal topics and of the registry themselves.
    const topic = topicOfKey(context.newestImage(), key);
    if (isInternalTopic(topic ?? "") || topic === SCHEMAS_TOPIC || kindOf(batch) === "marker")
      return;
    const stamped = ((batch.bytes[ATTRIBUTES_AT] ?? 0) & LOG_APPEND_TIME) !== 0;
    if (stamped || sent.get(key)?.has(batch.crc) === true || isFromBroker(batch)) return;
    context.fail(
      "P21 only what was sent is stored",
      `${who} stores ${key}${describeBatch(batch)}, which nobody sent`,
    );
  }

  function noteSent(key: string, crc: number): void {
    const crcs = sent.get(key);
    if (crcs === undefined) sent.set(key, new Set([crc]));
    else crcs.add(crc);
  }

  return {
    onProduceCall({ key, header }) {
      if (key !== undefined && header !== undefined) noteSent(key, header.crc);
    },
    onRestoreCall: noteSent,
    onWritten(log, batch, _index, restored) {
      const { baseOffset, leaderEpoch } = batch;
      // Two leaders of a mirror may get different versions of an offset.
      const isOther =
        isMirrored(context, log.key, batch) &&
        first.get(log.key, leaderEpoch, baseOffset) !== undefined;
      const key = isOther ? `${log.key} ${batch.crc}` : log.key;
      const known = first.get(key, leaderEpoch, baseOffset);
      if (restored) {
        // On its way as the process died, it reached the disk all the same.
        if (known === undefined && isSound(batch))
          first.set(key, leaderEpoch, baseOffset, batch.bytes);
        return;
      }
      if (known === undefined) {
        first.set(key, leaderEpoch, baseOffset, batch.bytes);
        checkFirst(log.key, batch, log.node);
      } else if (Buffer.compare(known, batch.bytes) !== 0) {
        context.fail(
          "P21 replicas store equal bytes",
          `${log.node} stores other bytes at ${log.key}${describeBatch(batch)}`,
        );
      }
    },
    onMetadata: ({ records }) => trimmed.onMetadata(records),
    onFetched({ where, key }, { batches }) {
      for (const { header, bytes } of batches) {
        const known =
          first.get(`${key} ${header.crc}`, header.leaderEpoch, header.baseOffset) ??
          first.get(key ?? "", header.leaderEpoch, header.baseOffset);
        if (known !== undefined && Buffer.compare(known, bytes) === 0) continue;
        // gRPC serves an empty batch in place of an aborted one.
        if (context.transactions.isEmptiedAbort(key ?? "", header)) continue;
        const left = context.logs.log(where.node, key ?? "")?.originals?.leftOf(header) ?? [];
        if (left.some((compacted) => Buffer.compare(compacted.bytes, bytes) === 0)) continue;
        if (known !== undefined && trimmed.isTrimOf(key ?? "", known, { header, bytes })) continue;
        context.fail(
          "S5 what is served was stored",
          `${where.node} serves ${key ?? "?"}:${header.baseOffset} of epoch ${header.leaderEpoch}, ${known === undefined ? "which nobody stored" : "other bytes were stored"}`,
        );
      }
    },
  };
}

/** Q3 and Q4 judge dead letters, and D1 to D4 scheduled records. */
function isFromBroker(batch: ObservedBatch): boolean {
  const records = isSound(batch) ? recordsOfBatch(batch.bytes) : [];
  return (
    records[0]?.headers.some(
      ({ key }) => key === "__dlq.errors.group" || key === DELIVERY_HEADERS.at,
    ) === true
  );
}

function isSound({ bytes, crc }: ObservedBatch): boolean {
  return crc32c(bytes.subarray(CRC_FROM)) >>> 0 === crc >>> 0;
}
