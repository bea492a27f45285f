/**
 * Checks whether two replicas agree: batch by batch, and record by record in compacted ranges. Each
 * broker compacts on its own schedule, so either replica may hold records that the other has
 * dropped. A missing record must be superseded by a later record with its key, or be a tombstone.
 * Records that both hold must be equal.
 *
 * An aborted record may be missing too, and must be missing once its batch is no longer transactional.
 * A marker may be missing if neither replica has transactional batches that it ends.
 */
import { assert } from "../../../core/base/assert.ts";
import { equalBytes } from "../../../core/base/bytes.ts";
import { toOttlaError } from "../../../core/model/errors.ts";
import type { Offset, PartitionIndex, TopicId } from "../../../core/model/ids.ts";
import {
  type Batch,
  type BatchHeader,
  hasDeleteHorizon,
  isCompacted,
  isControl,
  isTransactional,
  lastOffset,
} from "../../../core/record/batch.ts";
import { OFFSET_MAP_ENTRY_BYTES, OffsetMap } from "../../../core/record/offset-map.ts";
import { RecordCursor } from "../../../core/record/record-cursor.ts";
import { decodeRecords, type StoredRecord } from "../../../core/record/records.ts";
import { openBatch } from "../../../ports/codecs.ts";
import type { Entry, EntryIterator, KeyValueStore } from "../../../ports/key-value-store.ts";
import { parseStoredBatches } from "../segments/entries.ts";
import { batchKey, isBatchKey } from "../segments/keys.ts";
import {
  CHUNK_BYTES,
  CHUNK_ENTRIES_COUNT,
  type ReplicaOnDisk,
  type VerifyPorts,
} from "./replica-on-disk.ts";
import { TransactionOutcomes } from "./transaction-outcomes.ts";

export interface ReplicaComparison {
  readonly topic: string;
  readonly topicId: TopicId;
  readonly partition: PartitionIndex;
  /** The number of batches compared in `[from, upTo)`, the range that both replicas hold. */
  readonly batchesCount: number;
  readonly from: Offset;
  readonly upTo: Offset;
  /** The first offset at which the replicas differ. Undefined if they are equal. */
  readonly difference: { readonly offset: Offset; readonly message: string } | undefined;
}

/**
 * The memory limit of the offset map. Records whose keys do not fit are indistinguishable from lost
 * ones.
 */
const MAP_BYTES_MAX = 2 ** 30;
const LOAD_FACTOR = 0.8;
/** An offline comparison does not face chosen keys, so a fixed hash key is enough. */
const HASH_KEY = new Uint8Array(16);

export async function compareTwo(
  ports: VerifyPorts,
  left: ReplicaOnDisk,
  right: ReplicaOnDisk,
): Promise<ReplicaComparison> {
  return new Comparison(ports, left, right).run();
}

type Difference = NonNullable<ReplicaComparison["difference"]>;

class Comparison {
  readonly #ports: VerifyPorts;
  readonly #left: ReplicaOnDisk;
  readonly #right: ReplicaOnDisk;
  readonly #from: Offset;
  /** The last offset of each key in both replicas. It is built only when needed. */
  #lastOffsets: OffsetMap | undefined;
  /** This and `#neededMarkers` are filled together with `#lastOffsets`. */
  readonly #outcomes = new TransactionOutcomes();
  readonly #neededMarkers = new Set<Offset>();
  #batchesCount = 0;
  #upTo: Offset;

  constructor(ports: VerifyPorts, left: ReplicaOnDisk, right: ReplicaOnDisk) {
    this.#ports = ports;
    this.#left = left;
    this.#right = right;
    this.#from = Math.max(left.logStartOffset, right.logStartOffset);
    this.#upTo = this.#from;
  }

  async run(): Promise<ReplicaComparison> {
    let comparison = await this.#walk();
    if (comparison === "needs last offsets") {
      // This waits for the walk to close its segments, because a database can be open only once.
      this.#lastOffsets = await this.#mapLastOffsets();
      comparison = await this.#walk();
    }
    assert(comparison !== "needs last offsets", "the last offsets are mapped");
    return comparison;
  }

  async #walk(): Promise<ReplicaComparison | "needs last offsets"> {
    this.#batchesCount = 0;
    this.#upTo = this.#from;
    const a = new BatchCursor(this.#ports, this.#left, this.#from);
    const b = new BatchCursor(this.#ports, this.#right, this.#from);
    let difference: Difference | undefined;
    try {
      while (difference === undefined) {
        const one = await nextStretch(a, b);
        if (one === undefined) break;
        difference = await this.#compare(one.left, one.right);
        if (difference === undefined) {
          this.#batchesCount += Math.max(one.left.length, one.right.length);
          this.#upTo = lastOffset((one.left.at(-1) as Batch).header) + 1;
        }
      }
    } catch (error) {
      if (error instanceof LastOffsetsNeeded) return "needs last offsets";
      // An unreadable batch counts as a difference.
      difference = { offset: this.#upTo, message: toOttlaError(error).message };
    } finally {
      await a.close();
      await b.close();
    }
    const { topic, topicId, partition } = this.#left.name;
    const batchesCount = this.#batchesCount;
    const [from, upTo] = [this.#from, this.#upTo];
    return { topic, topicId, partition, batchesCount, from, upTo, difference };
  }

  async #compare(left: readonly Batch[], right: readonly Batch[]): Promise<Difference | undefined> {
    const [one, other] = [left[0] as Batch, right[0] as Batch];
    const offset = Math.min(one.header.baseOffset, other.header.baseOffset);
    if (left.length === 1 && right.length === 1) {
      const message = describeDifference(one, other);
      if (message === undefined) return undefined;
      if (![one, other].some(isCleaned) && !isOneMadePlain(one, other)) return { offset, message };
    } else if (![...left, ...right].some(isCleaned)) {
      return { offset, message: describeDifference(one, other) ?? "one has more batches" };
    }
    return this.#compareRecords(await this.#records(left), await this.#records(right));
  }

  #compareRecords(
    left: readonly PlacedRecord[],
    right: readonly PlacedRecord[],
  ): Difference | undefined {
    let b = 0;
    for (let a = 0; a < left.length || b < right.length;) {
      const one = left[a];
      const other = right[b];
      if (one !== undefined && one.offset === other?.offset) {
        const message = describeRecordDifference(one, other) ?? this.#revived(one, other);
        if (message !== undefined) return { offset: one.offset, message };
        a++;
        b++;
        continue;
      }
      const isLeft = one !== undefined && (other === undefined || one.offset < other.offset);
      const alone = (isLeft ? one : other) as PlacedRecord;
      if (isLeft) a++;
      else b++;
      if (alone.offset < this.#from) continue;
      if (!this.#mayBeGone(alone)) {
        const message = isControl(alone.batch)
          ? `only one has the marker at offset ${alone.offset}, whose transaction is not compacted`
          : `only one has the record at offset ${alone.offset}, the last of its key`;
        return { offset: alone.offset, message };
      }
    }
    return undefined;
  }

  #revived(one: PlacedRecord, other: PlacedRecord): string | undefined {
    if (isTransactional(one.batch) === isTransactional(other.batch)) return undefined;
    if (this.#lastOffsets === undefined) throw new LastOffsetsNeeded();
    const outcome = this.#outcomes.of(one.batch) ?? this.#outcomes.of(other.batch);
    if (outcome?.committed !== false) return undefined;
    return `the record at offset ${one.offset} is aborted in one and committed in the other`;
  }

  /** Compaction removes tombstones and markers eventually, and keyless and aborted records at once. */
  #mayBeGone({ batch, key, value, offset }: PlacedRecord): boolean {
    if (key === null || value === null) return true;
    if (this.#lastOffsets === undefined) throw new LastOffsetsNeeded();
    if (isControl(batch)) return !this.#neededMarkers.has(offset);
    if (this.#outcomes.of(batch)?.committed === false) return true;
    return this.#lastOffsets.get(key, 0, key.length) > offset;
  }

  async #mapLastOffsets(): Promise<OffsetMap> {
    const replicas = [this.#left, this.#right];
    let recordsCount = 0;
    for (const replica of replicas) {
      for await (const batch of this.#batches(replica)) {
        recordsCount += batch.header.recordsCount;
        this.#outcomes.add(batch);
      }
    }
    this.#outcomes.finish();
    const bytes = Math.min(
      (recordsCount / LOAD_FACTOR + 3) * OFFSET_MAP_ENTRY_BYTES,
      MAP_BYTES_MAX,
    );
    const options = { bytes, loadFactor: LOAD_FACTOR, entriesCountMax: recordsCount };
    const map = new OffsetMap({ ...options, hashKey: HASH_KEY });
    for (const replica of replicas) {
      for await (const batch of this.#batches(replica)) {
        const outcome = this.#outcomes.of(batch.header);
        if (outcome !== undefined) this.#neededMarkers.add(outcome.markerOffset);
        // Markers, and the records of aborted and open transactions, supersede nothing.
        if (isTransactional(batch.header) && outcome?.committed !== true) continue;
        if (batch.header.recordsCount === 0) continue;
        const cursor = new RecordCursor(batch.header, await openBatch(batch, this.#ports.codecs));
        while (cursor.next()) {
          if (!cursor.hasKey) continue;
          const { bytes: section, keyStart, keyEnd, offset } = cursor;
          if (offset <= map.get(section, keyStart, keyEnd)) continue;
          map.put(section, keyStart, keyEnd, offset);
        }
      }
    }
    return map;
  }

  async *#batches(replica: ReplicaOnDisk): AsyncGenerator<Batch, void, undefined> {
    const cursor = new BatchCursor(this.#ports, replica, replica.logStartOffset);
    try {
      for (let batch = await cursor.next(); batch !== undefined; batch = await cursor.next()) {
        yield batch;
      }
    } finally {
      await cursor.close();
    }
  }

  async #records(batches: readonly Batch[]): Promise<PlacedRecord[]> {
    const out: PlacedRecord[] = [];
    for (const batch of batches) {
      const { header } = batch;
      if (header.recordsCount === 0) continue;
      const section = await openBatch(batch, this.#ports.codecs);
      for (const record of decodeRecords(header, section)) {
        out.push({ ...record, batch: header });
      }
    }
    return out;
  }
}

/**
 * Only one replica holds a record. A scan of all keys must decide whether compaction explains that.
 */
class LastOffsetsNeeded extends Error {
  override readonly name = "LastOffsetsNeeded";
}

interface PlacedRecord extends StoredRecord {
  readonly batch: BatchHeader;
}

/** The cleaner changes a batch by removing records or setting a delete horizon. */
function isCleaned({ header }: Batch): boolean {
  return isCompacted(header) || hasDeleteHorizon(header);
}

/** The cleaner also clears the transactional attribute of committed batches. */
function isOneMadePlain({ header: one }: Batch, { header: other }: Batch): boolean {
  return isTransactional(one) !== isTransactional(other) && one.producerId === other.producerId;
}

/**
 * Returns the next batches of both replicas, up to a common batch boundary. Undefined at either
 * log's end.
 */
async function nextStretch(
  a: BatchCursor,
  b: BatchCursor,
): Promise<{ readonly left: readonly Batch[]; readonly right: readonly Batch[] } | undefined> {
  const left: Batch[] = [];
  const right: Batch[] = [];
  let leftEnd = -1;
  let rightEnd = -1;
  do {
    const isLeft = leftEnd <= rightEnd;
    const batch = await (isLeft ? a : b).next();
    if (batch === undefined) {
      // Without compaction, batches end at the same offsets unless the logs have diverged.
      const begun = left.length > 0 && right.length > 0;
      return begun && ![...left, ...right].some(isCleaned) ? { left, right } : undefined;
    }
    (isLeft ? left : right).push(batch);
    if (isLeft) leftEnd = lastOffset(batch.header);
    else rightEnd = lastOffset(batch.header);
  } while (leftEnd !== rightEnd);
  return { left, right };
}

function describeRecordDifference(one: PlacedRecord, other: PlacedRecord): string | undefined {
  const what = `records at offset ${one.offset}`;
  if (one.batch.leaderEpoch !== other.batch.leaderEpoch) {
    return `${what}: leader epoch ${one.batch.leaderEpoch} against ${other.batch.leaderEpoch}`;
  }
  if (isControl(one.batch) !== isControl(other.batch)) return `${what}: only one is a marker`;
  if (one.timestamp !== other.timestamp) {
    return `${what}: timestamp ${one.timestamp} against ${other.timestamp}`;
  }
  if (!sameField(one.key, other.key)) return `${what} differ in their keys`;
  if (!sameField(one.value, other.value)) return `${what} differ in their values`;
  const same =
    one.headers.length === other.headers.length &&
    one.headers.every((header, index) => {
      const twin = other.headers[index];
      return twin !== undefined && header.key === twin.key && sameField(header.value, twin.value);
    });
  return same ? undefined : `${what} differ in their headers`;
}

function sameField(one: Uint8Array | null, other: Uint8Array | null): boolean {
  return one === null || other === null ? one === other : equalBytes(one, other);
}

function describeDifference(one: Batch, other: Batch): string | undefined {
  const a = one.header;
  const b = other.header;
  const range = (batch: Batch): string =>
    `offsets ${batch.header.baseOffset} to ${lastOffset(batch.header)}`;
  if (a.baseOffset !== b.baseOffset || lastOffset(a) !== lastOffset(b)) {
    return `a batch of ${range(one)} against one of ${range(other)}`;
  }
  if (a.leaderEpoch !== b.leaderEpoch) {
    return `leader epoch ${a.leaderEpoch} against ${b.leaderEpoch}`;
  }
  const at = one.bytes.findIndex((byte, index) => byte !== other.bytes[index]);
  if (at < 0 && one.bytes.length === other.bytes.length) return undefined;
  return `batches of ${range(one)} differ at byte ${at < 0 ? other.bytes.length : at}`;
}

/** Walks a replica's batches in order, across its segments and then the journal. */
class BatchCursor {
  readonly #ports: VerifyPorts;
  readonly #replica: ReplicaOnDisk;
  readonly #from: Offset;
  #segment = 0;
  #store: KeyValueStore | undefined;
  #iterator: EntryIterator | undefined;
  #entries: readonly Entry[] = [];
  #at = 0;
  #journaledAt = 0;
  /** The rest of the current entry, last batch first. */
  #batches: Batch[] = [];
  /** One past the last batch that was returned. */
  #end: Offset = 0;

  constructor(ports: VerifyPorts, replica: ReplicaOnDisk, from: Offset) {
    this.#ports = ports;
    this.#replica = replica;
    this.#from = from;
  }

  async next(): Promise<Batch | undefined> {
    for (;;) {
      const batch = this.#batches.pop();
      if (batch !== undefined) {
        this.#end = lastOffset(batch.header) + 1;
        return lastOffset(batch.header) < this.#replica.cutOffset ? batch : undefined;
      }
      const entry = this.#entries[this.#at++];
      if (entry !== undefined) {
        if (!isBatchKey(entry.key)) continue;
        this.#batches = parseStoredBatches(entry, this.#from, this.#ports.codecs.crc32c).reverse();
        continue;
      }
      this.#at = 0;
      this.#entries = (await this.#iterator?.next(CHUNK_ENTRIES_COUNT, CHUNK_BYTES)) ?? [];
      if (this.#entries.length > 0) continue;
      await this.close();
      if (!(await this.#openNext())) return this.#nextJournaled();
    }
  }

  #nextJournaled(): Batch | undefined {
    const from = Math.max(this.#from, this.#end);
    for (;;) {
      const batch = this.#replica.journaled[this.#journaledAt++];
      if (batch === undefined || lastOffset(batch.header) >= from) return batch;
    }
  }

  async close(): Promise<void> {
    await this.#iterator?.close();
    await this.#store?.close();
    this.#iterator = undefined;
    this.#store = undefined;
  }

  async #openNext(): Promise<boolean> {
    const { segments } = this.#replica;
    // Skip the segments that end below the first wanted offset.
    while ((segments[this.#segment + 1]?.base ?? Number.POSITIVE_INFINITY) <= this.#from)
      this.#segment++;
    const segment = segments[this.#segment++];
    if (segment === undefined) return false;
    this.#store = await this.#ports.stores.open(segment.path, { createIfMissing: false });
    this.#iterator = this.#store.iterate({ gte: batchKey(this.#from) });
    return true;
  }
}
