/**
 * P20, compaction:
 * - The last committed value of each key survives, with its offset and bytes.
 * - Only committed records are cleaned.
 * - A tombstone is removed only with its predecessors, and after its delete horizon.
 * - Every offset stays covered by a batch.
 * - Markers and the records of aborted or open transactions are no values, and supersede nothing.
 *   `p20-transactions.ts` checks what becomes of them.
 * Replicas that were cleaned at different times therefore agree on the last values. Sources: Kafka's
 * documentation of log compaction, KIP-534 (delete horizons); `src/core/record/dense-batches.ts`.
 *
 * The cleaner sets the horizon itself, so the check also measures a removed tombstone's age. It must
 * be at least `delete.retention.ms`, allowing for clock jumps.
 *
 * The cleaner's output is checked when it reaches the disk, and whole logs are checked at rest. They
 * must have the last value of every key ever written, and each producer's last batches, even if
 * empty. A restart then rebuilds the same state as from the uncompacted log.
 *
 * Exception, as in Kafka: a replica that is out of the ISR for longer than `delete.retention.ms` can
 * miss a tombstone and keep an older value. An ISR member must see every tombstone, because only
 * committed records are cleaned.
 */

import { withCoordinatorDefaults } from "../../../../src/core/config/state-topics.ts";
import { configNumber } from "../../../../src/core/config/values.ts";
import { minIsrOf, topicSources } from "../../../../src/core/metadata/image-configs.ts";
import type { Offset } from "../../../../src/core/model/ids.ts";
import {
  BATCH_HEADER_BYTES,
  compressionOf,
  deleteHorizonOf,
  isControl,
  readBatchHeader,
  splitBatches,
} from "../../../../src/core/record/batch.ts";
import { decodeRecords } from "../../../../src/core/record/records.ts";
import type { Entry } from "../../../../src/ports/key-value-store.ts";
import { isDamagedRun, storedBytes } from "../../../../src/server/storage/segments/entries.ts";
import {
  isBatchKey,
  segmentBase,
  segmentName,
} from "../../../../src/server/storage/segments/keys.ts";
import { CLEANED_SUFFIX } from "../../../../src/server/storage/segments/swap.ts";
import { crc32c, decompressed } from "../../../../src/simulation/world/sim-codecs.ts";
import { WALL_EPOCH_MS } from "../../../../src/simulation/world/sim-timers.ts";
import type { CompactedBatch, ObservedBatch } from "../../observers/logs/observed-batch.ts";
import { saysItsProducer, swapOf } from "../../observers/logs/observed-compaction.ts";
import { isInJournalOnly } from "../../observers/logs/observed-journal.ts";
import type { CompactedWrite, ObservedLog } from "../../observers/logs/observed-logs.ts";
import { kindOf, ObservedOutcomes } from "../../observers/logs/observed-outcomes.ts";
import { isRunValue } from "../../observers/logs/stored-runs.ts";
import {
  type Invariant,
  isMirrored,
  logEnd,
  logStart,
  partitionByKey,
  partitionsOf,
  type RunContext,
  topicOfKey,
} from "../../observers/run-context.ts";

const STATEMENT = "P20 compaction";
const CRC_FROM = 21;
/** Batches of a producer that a retry may be of (KIP-98). */
const REMEMBERED_COUNT = 5;
const OPENED_BYTES_MAX = 64 * 1024 * 1024;

interface Opened {
  readonly offset: Offset;
  /** Undefined if it has none, or is a marker. */
  readonly key: string | undefined;
  readonly isTombstone: boolean;
  /** All that must not change, in one string. */
  readonly content: string;
}

/** Where a key was written, in the order in which it was seen. */
interface Place {
  readonly offset: Offset;
  readonly batch: ObservedBatch;
}

/** What cleaners leave is looked at again when it is cleaned again. */
const openedBefore = new WeakMap<Uint8Array, readonly Opened[]>();

function open(bytes: Uint8Array): readonly Opened[] {
  const known = openedBefore.get(bytes);
  if (known !== undefined) return known;
  const opened = openAnew(bytes);
  openedBefore.set(bytes, opened);
  return opened;
}

function openAnew(bytes: Uint8Array): readonly Opened[] {
  const header = readBatchHeader(bytes);
  const section = decompressed(
    compressionOf(header) ?? "none",
    bytes.subarray(BATCH_HEADER_BYTES),
    OPENED_BYTES_MAX,
  );
  return decodeRecords(header, section).map(({ offset, key, value, headers, timestamp }) => ({
    offset,
    key: key === null || isControl(header) ? undefined : Buffer.from(key).toString("latin1"),
    isTombstone: key !== null && value === null,
    content: JSON.stringify([
      timestamp,
      key === null ? null : Buffer.from(key).toString("latin1"),
      value === null ? null : Buffer.from(value).toString("latin1"),
      headers.map((each) => [each.key, each.value && Buffer.from(each.value).toString("latin1")]),
    ]),
  }));
}

/** What was ever written to one partition, by key. */
class Written {
  readonly #places = new Map<string, Place[]>();
  readonly #opened = new Map<ObservedBatch, readonly Opened[]>();
  #taken = 0;

  /** Opens what is new: nothing is opened of a log that nobody cleans. */
  take(batches: readonly ObservedBatch[]): void {
    for (; this.#taken < batches.length; this.#taken++) {
      const batch = batches[this.#taken] as ObservedBatch;
      const records = open(batch.bytes);
      this.#opened.set(batch, records);
      for (const { key, offset } of records) {
        if (key === undefined) continue;
        const places = this.#places.get(key) ?? [];
        this.#places.set(key, places);
        places.push({ offset, batch });
      }
    }
  }

  records(batch: ObservedBatch): readonly Opened[] {
    return this.#opened.get(batch) ?? [];
  }

  placesOf(key: string): readonly Place[] {
    return this.#places.get(key) ?? [];
  }
}

/** A flipped bit may lie outside the checksum's range, in the length or the magic byte. */
function isDamaged(bytes: Uint8Array): boolean {
  try {
    return crc32c(bytes.subarray(CRC_FROM)) >>> 0 !== readBatchHeader(bytes).crc;
  } catch {
    return true;
  }
}

function placeOf(key: string, { baseOffset, leaderEpoch }: ObservedBatch): string {
  return `${key} ${baseOffset} ${leaderEpoch}`;
}

export function compaction(context: RunContext): Invariant {
  const written = new Map<string, Written>();
  const outcomes = new ObservedOutcomes();
  /** Tombstones, by machine and partition, that were gone when the replica came by. */
  const missed = new Set<string>();
  /** Records that a cleaner was right to take for a later one. A copy may arrive when no disk has that. */
  const superseded = new WeakSet<Opened>();
  /** By partition, offset and leader epoch: when a batch was first on a disk. */
  const sinceMs = new Map<string, number>();
  /** How far apart the machines' clocks have been, from the slowest to the fastest. */
  const clocks = { leastMs: 0, mostMs: 0 };
  /** By machine: how far its clock was ahead at most, as far as seen. A cleaning began earlier. */
  const aheadMs = new Map<string, number>();

  function sampleClock(node: string): void {
    const wallMs = context.incarnationOf(node)?.node.clock.wallMs;
    if (wallMs === undefined) return;
    // Jumps and drift.
    const offsetMs = wallMs - WALL_EPOCH_MS - context.world.nowMs;
    if (offsetMs > (aheadMs.get(node) ?? 0)) aheadMs.set(node, offsetMs);
    clocks.leastMs = Math.min(clocks.leastMs, offsetMs);
    clocks.mostMs = Math.max(clocks.mostMs, offsetMs);
  }

  function writtenOf(log: ObservedLog): Written {
    const known = written.get(log.key) ?? new Written();
    written.set(log.key, known);
    known.take(log.originals?.batches ?? []);
    return known;
  }

  function isCommitted(key: string, end: Offset): boolean {
    const image = context.newestImage();
    const topic = topicOfKey(image, key);
    const partition = partitionByKey(image, key);
    if (topic === undefined || partition === undefined) return true;
    const wanted = minIsrOf(image, topic, partition) - (context.anyWiped ? 1 : 0);
    let holders = 0;
    // One that deleted everything held it too: its log ends where it starts.
    for (const { node } of context.logs.replicas(key)) {
      if (logEnd(context, node, key) >= end) holders++;
    }
    return holders >= wanted;
  }

  /** A later record of the key is committed, in the same history as this log's. */
  function isSuperseded(log: ObservedLog, own: boolean, record: Opened): boolean {
    const places = writtenOf(log).placesOf(record.key ?? "");
    const logs = own ? [log] : [...context.logs.replicas(log.key)];
    // From the newest back: all but the last few are committed.
    for (let at = places.length - 1; at >= 0; at--) {
      const { offset, batch } = places[at] as Place;
      if (offset <= record.offset || !outcomes.counts(log, batch)) continue;
      const { leaderEpoch } = batch;
      const isThere = logs.some(
        (each) => each.batches[each.indexOf(offset)]?.leaderEpoch === leaderEpoch,
      );
      // What a copy lacks was judged when the leader's cleaner took it; of those who held the later
      // record then, some may have lost it since.
      if (isThere && (!own || isCommitted(log.key, offset + 1))) return true;
      // Or all have deleted it, while the copy was on its way.
      if (!own && logs.some(({ key, node }) => offset < logStart(context, node, key))) return true;
    }
    return false;
  }

  function mayGo(log: ObservedLog, write: CompactedWrite, batch: ObservedBatch, record: Opened) {
    if (record.key === undefined || !outcomes.counts(log, batch)) return true;
    // The aborted index ends at the log start, so the cleaner keeps no transaction below it.
    const isDeleted = (each: ObservedLog): boolean =>
      batch.endOffset <= logStart(context, each.node, each.key);
    if (kindOf(batch) === "transactional" && context.logs.replicas(log.key).some(isDeleted))
      return true;
    // It went before, and that was judged then.
    const own = write.before.has(batch.baseOffset);
    const before = write.before.get(batch.baseOffset);
    if (before !== undefined && !open(before.bytes).some((each) => each.offset === record.offset)) {
      return true;
    }
    if (!own && superseded.has(record)) return true;
    if (isSuperseded(log, own, record)) {
      if (own) superseded.add(record);
      return true;
    }
    if (!record.isTombstone) return false;
    // A copy of what the leader's cleaner has left.
    if (!own) {
      missed.add(`${log.node} ${log.key} ${record.offset}`);
      return !isInSync(log);
    }
    const horizonMs =
      before === undefined ? undefined : deleteHorizonOf(readBatchHeader(before.bytes));
    // A cleaner goes by the cluster time, which advances as far as two clocks agree.
    const [, agreedMs = 0] = [...aheadMs.values()].sort((a, b) => b - a);
    const wallMs =
      WALL_EPOCH_MS + context.world.nowMs + Math.max(aheadMs.get(log.node) ?? 0, agreedMs);
    // A mirror's batch may arrive with the horizon that the source gave it.
    const copiedMs = deleteHorizonOf(readBatchHeader(batch.bytes));
    if (copiedMs !== undefined && isMirrored(context, log.key, batch)) return copiedMs <= wallMs;
    return horizonMs !== undefined && horizonMs <= wallMs && isOldEnough(log.key, batch);
  }

  function isInSync({ key, node }: ObservedLog): boolean {
    const partition = partitionByKey(context.newestImage(), key);
    return !context.wasWiped(node) && partition?.isr.includes(context.brokerIdOf(node)) === true;
  }

  function isOldEnough(key: string, batch: ObservedBatch): boolean {
    const image = context.newestImage();
    const topic = topicOfKey(image, key);
    if (topic === undefined) return true;
    const retentionMs = configNumber(
      "topic",
      "delete.retention.ms",
      withCoordinatorDefaults(topic, topicSources(image, topic, new Map())),
    );
    const ageMs = context.world.nowMs - (sinceMs.get(placeOf(key, batch)) ?? 0);
    return ageMs + clocks.mostMs - clocks.leastMs >= retentionMs;
  }

  function checkWrite(log: ObservedLog, write: CompactedWrite): void {
    const { batch, covered } = write;
    const who = `${log.node} left ${log.key}[${batch.baseOffset},${batch.endOffset})`;
    if (!isCommitted(log.key, batch.endOffset)) {
      context.fail(STATEMENT, `${who} of what too few replicas hold`);
    }
    const history = writtenOf(log);
    const left = new Map(open(batch.bytes).map((record) => [record.offset, record]));
    for (const original of covered) {
      for (const record of history.records(original)) {
        const kept = left.get(record.offset);
        left.delete(record.offset);
        if (kept !== undefined && kept.content !== record.content) {
          context.fail(STATEMENT, `${who}: offset ${record.offset} is not what was written there`);
        }
        if (kept !== undefined || mayGo(log, write, original, record)) continue;
        context.fail(
          STATEMENT,
          `${who} without offset ${record.offset} of key ${record.key}, ${record.isTombstone ? "a tombstone before its horizon" : "the last of its key"}`,
        );
        return;
      }
    }
    for (const offset of left.keys()) {
      context.fail(STATEMENT, `${who} with a record at ${offset}, where none was written`);
      return;
    }
  }

  /** As a start would find it; undefined if something of it is damaged. */
  function stored(log: ObservedLog): readonly CompactedBatch[] | undefined {
    const inSegments = storedInSegments(log);
    if (inSegments === undefined) return undefined;
    const journaled = log.batches.filter(isInJournalOnly).map((batch) => batch.compacted ?? batch);
    return [...inSegments, ...new Set(journaled)];
  }

  function storedInSegments(log: ObservedLog): readonly CompactedBatch[] | undefined {
    const [first] = log.batches;
    if (first !== undefined && isInJournalOnly(first)) return [];
    const path = first?.store;
    const node = context.incarnationOf(log.node)?.node;
    if (path === undefined || node === undefined) return undefined;
    const replica = path.slice(0, path.lastIndexOf("/"));
    const names = new Map<Offset, string>();
    for (const name of node.disk.list(replica)) {
      const base = segmentBase(name);
      if (base !== undefined) names.set(base, name);
    }
    const swap = swapOf(node, log.key);
    const cleaned = swap === undefined ? "" : segmentName(swap.base) + CLEANED_SUFFIX;
    if (swap !== undefined && node.disk.node(`${replica}/${cleaned}`) !== undefined) {
      for (const base of swap.replaced) names.delete(base);
      names.set(swap.base, cleaned);
    }
    const batches: CompactedBatch[] = [];
    for (const base of [...names.keys()].sort((left, right) => left - right)) {
      const store = node.disk.node(`${replica}/${names.get(base)}`);
      if (store?.type !== "store") return undefined;
      const entries = [...store.state.entries()].filter(({ key }) => isBatchKey(key));
      const isBad = (entry: Entry): boolean =>
        isRunValue(entry.value) ? isDamagedRun(entry, crc32c) : isDamaged(entry.value);
      if (entries.some(isBad)) return undefined;
      for (const batch of entries.flatMap(({ value }) => splitBatches(storedBytes(value)))) {
        const { lastOffsetDelta, ...header } = batch.header;
        batches.push({
          ...header,
          endOffset: header.baseOffset + lastOffsetDelta + 1,
          bytes: batch.bytes,
        });
      }
    }
    return batches;
  }

  function lastOfKeys(records: Iterable<Opened>, start: Offset): Map<string, Opened> {
    const last = new Map<string, Opened>();
    for (const record of records) {
      if (record.key !== undefined && record.offset >= start) last.set(record.key, record);
    }
    return last;
  }

  function checkLog(log: ObservedLog): void {
    const batches = stored(log);
    if (batches === undefined) return;
    for (const [index, batch] of batches.entries()) {
      const before = batches[index - 1];
      if (before === undefined || before.endOffset === batch.baseOffset) continue;
      context.fail(
        STATEMENT,
        `${log.node} has ${batch.baseOffset} after ${before.endOffset} in ${log.key}: its log is not dense`,
      );
      return;
    }
    checkProducers(log);
    const history = writtenOf(log);
    const start = logStart(context, log.node, log.key);
    const hidden = new Set(
      log.batches
        .filter((batch) => !outcomes.counts(log, batch))
        .map(({ baseOffset }) => baseOffset),
    );
    const isValue = ({ baseOffset }: { baseOffset: Offset }): boolean => !hidden.has(baseOffset);
    const wanted = lastOfKeys(
      log.batches
        .filter(isValue)
        .flatMap((batch) => history.records(log.originals?.same(batch) ?? batch)),
      start,
    );
    const found = lastOfKeys(
      batches.filter(isValue).flatMap(({ bytes }) => open(bytes)),
      start,
    );
    for (const [key, { offset, isTombstone, content }] of wanted) {
      const record = found.get(key);
      if (record?.offset === offset && record.content === content) continue;
      if (isTombstone && (record === undefined || missed.has(`${log.node} ${log.key} ${offset}`))) {
        continue;
      }
      context.fail(
        STATEMENT,
        `${log.node} has ${record === undefined ? "nothing" : `offset ${record.offset}`} as the last of key ${key} in ${log.key}, written last was ${offset}`,
      );
      return;
    }
  }

  function checkProducers(log: ObservedLog): void {
    const start = logStart(context, log.node, log.key);
    const seen = new Map<number, { readonly epoch: number; count: number }>();
    const withMarker = new Set<number>();
    for (const batch of [...log.batches].reverse()) {
      const { baseOffset, producerId, producerEpoch } = batch;
      if (batch.endOffset <= start) break;
      const known = seen.get(producerId) ?? { epoch: producerEpoch, count: 0 };
      const { count } = known;
      // A copied producer never writes here, so nothing depends on its state.
      if (producerId < 0 || isMirrored(context, log.key, batch)) continue;
      seen.set(producerId, known);
      if (kindOf(batch) === "marker") {
        const isLast = !withMarker.has(producerId);
        withMarker.add(producerId);
        if (!isLast || (saysItsProducer(batch) && batch.compacted?.recordsCount !== 0)) continue;
        context.fail(
          STATEMENT,
          `${log.node} has removed the last marker of producer ${producerId}, at ${log.key}:${baseOffset}`,
        );
        return;
      }
      // Sequences restart in each epoch, and a group's transactional offsets have none.
      if (batch.baseSequence < 0 || known.epoch !== producerEpoch || count === REMEMBERED_COUNT)
        continue;
      known.count++;
      if (saysItsProducer(batch)) continue;
      context.fail(
        STATEMENT,
        `${log.node} has nothing of the batch at ${log.key}:${baseOffset}, the last but ${count} of producer ${producerId}`,
      );
      return;
    }
  }

  function checkLogs(): void {
    for (const [key, { replicas }] of partitionsOf(context.newestImage())) {
      for (const id of replicas) {
        const log = context.logs.log(context.nodeOf(id), key);
        if (log?.originals !== undefined) checkLog(log);
      }
    }
  }

  return {
    onProcessStart({ node }) {
      sampleClock(node.name);
    },
    onWritten(log, batch) {
      if (log.originals === undefined) return;
      sampleClock(log.node);
      const place = placeOf(log.key, batch);
      if (!sinceMs.has(place)) sinceMs.set(place, context.world.nowMs);
    },
    onCompacted(log, write) {
      sampleClock(log.node);
      checkWrite(log, write);
    },
    onRest: checkLogs,
    atEnd: checkLogs,
  };
}
