/** Reads consecutive objects from a leader's log and stores them. One is read while others are sent. */

import { OttlaError } from "../../../core/model/errors.ts";
import type { Offset } from "../../../core/model/ids.ts";
import { LIMITS } from "../../../core/model/limits.ts";
import { type Batch, isCompacted, lastOffset } from "../../../core/record/batch.ts";
import { restOfBatch } from "../../../core/record/dense-batches.ts";
import type { Marker } from "../../../core/record/markers.ts";
import { timesWithin } from "../../../core/replica/append-times.ts";
import type { LeaderEpochs } from "../../../core/replica/leader-epochs.ts";
import { ProducerBudget } from "../../../core/replica/producer-budget.ts";
import { type ProducerState, ProducerStates } from "../../../core/replica/producer-states.ts";
import type { AbortedTransaction } from "../../../core/replica/transaction-index.ts";
import { lostMarkers, openTransactionsOf } from "../../../core/tier/joining.ts";
import { LogObjectBuilder } from "../../../core/tier/log-object.ts";
import type { ObjectEntry } from "../../../core/tier/manifest.ts";
import type { Ports } from "../../../ports/ports.ts";
import type { Semaphore } from "../../concurrency/semaphore.ts";
import { TimeSlices } from "../../concurrency/time-slices.ts";
import type { LeaderReplica } from "../../replication/leader-replica.ts";
import type { PartitionLog } from "../../storage/log-api.ts";
import type { Serial } from "../../storage/serial.ts";
import type { Bucket } from "../bucket.ts";
import { assertLeads } from "./partition-commits.ts";
import type { UploadPace } from "./upload-pace.ts";

/** What the copies of all partitions share. */
export interface CopyResources {
  readonly ports: Ports;
  readonly bucket: () => Bucket;
  /** `remote.log.object.bytes` */
  readonly objectBytes: number;
  /** An object holds a permit from the moment that it grows large until it is stored. */
  readonly largeObjects: Semaphore;
  /** Large objects that were read together would leave the network idle, and then all need it. */
  readonly largeReads: Serial;
  readonly readPace: UploadPace;
  readonly sendPace: UploadPace;
}

export interface LogCopyOptions {
  readonly leader: LeaderReplica;
  readonly from: Offset;
  /** The producer state at `from`. Undefined if no object ends there. */
  readonly producers: readonly ProducerState[] | undefined;
  /** The committed markers of the transactions that are open at `from`. */
  readonly markers?: readonly Marker[] | undefined;
  /** Whether an object ends at `from`. Otherwise the first object begins with the batch that holds it. */
  readonly continues: boolean;
  /** Receives the epoch of each batch. */
  readonly epochs?: LeaderEpochs;
  /** Default: the log's own. */
  readonly read?: PartitionLog["read"];
  readonly nameOf: (baseOffset: Offset) => string;
  /** Called for a batch from which compaction has removed records. It may throw. */
  readonly onCompacted: () => void;
}

const SMALL_OBJECT_BYTES = 512 * 1024;
/** A read is decoded in one turn of the event loop, at a cost per batch. */
const READ_BATCHES_COUNT = 256;
const READ_BYTES_MIN = 32 * 1024;
const READ_BYTES_MAX = 256 * 1024;

interface OpenObject {
  readonly builder: LogObjectBuilder;
  /** By marker offset. */
  readonly aborted: Map<Offset, AbortedTransaction>;
  readonly upTo: Offset;
  /** Set once the object has been read to its end. */
  entry?: ObjectEntry;
}

export class LogCopy {
  /** Those of the transactions that are open at the end of the last object. */
  markers: readonly Marker[] = [];
  readonly #shared: CopyResources;
  readonly #options: LogCopyOptions;
  /** Every footer holds these states, so they have a limit of their own. */
  readonly #producers = new ProducerStates(
    new ProducerBudget({ maxCount: LIMITS.producersPerPartitionCount, activeMs: 0 }),
  );
  readonly #slices: TimeSlices;
  #offset: Offset;
  #isAtBoundary: boolean;
  #readBytes = READ_BYTES_MIN;
  /** The next read waits until the pace has allowed the last one. Its bytes may be sent meanwhile. */
  #paid: Promise<void> = Promise.resolve();

  constructor(shared: CopyResources, options: LogCopyOptions) {
    const { leader, from, markers = [], producers } = options;
    this.#shared = shared;
    this.#options = options;
    this.#slices = new TimeSlices(shared.ports);
    this.#offset = from;
    this.#isAtBoundary = options.continues;
    this.#producers.restore(
      producers ?? [...leader.log.producers.idleSince(from), ...openTransactionsOf(markers, from)],
    );
  }

  /**
   * Stores objects below `upTo` for as long as `wantsNext` returns true. It settles only after all its
   * PUTs have. Rejects as the log's `read` and the store do.
   */
  async run(
    upTo: Offset,
    wantsNext: (offset: Offset, objectsCount: number) => boolean,
  ): Promise<ObjectEntry[]> {
    const stored: Promise<ObjectEntry>[] = [];
    let hasFailed = false;
    while (!hasFailed && this.#offset < upTo && wantsNext(this.#offset, stored.length)) {
      await new Promise<void>((onRead) => {
        const entry = this.#copyObject(upTo, onRead);
        stored.push(entry);
        entry.catch(() => {
          hasFailed = true;
          onRead();
        });
      });
    }
    await Promise.allSettled([...stored, this.#paid]);
    return await Promise.all(stored);
  }

  async #copyObject(upTo: Offset, onRead: () => void): Promise<ObjectEntry> {
    const { ports, objectBytes, largeObjects, largeReads } = this.#shared;
    const object = { builder: new LogObjectBuilder(ports.codecs.crc32c), aborted: new Map(), upTo };
    // Older objects are read first. With equal shares, none could be sent until all were read.
    const sinceMs = ports.clock.monotonicMs();
    while (this.#isBelow(object, Math.min(SMALL_OBJECT_BYTES, objectBytes)))
      await this.#read(object, sinceMs);
    if (this.#offset >= upTo) return await this.#put(object, onRead);
    return await largeObjects.run(async () => {
      const endTurn = await turnOf(largeReads);
      return await this.#put(object, () => {
        endTurn();
        onRead();
      }).finally(endTurn);
    });
  }

  #isBelow({ builder, upTo }: OpenObject, fullBytes: number): boolean {
    return this.#offset < upTo && builder.dataBytes < fullBytes;
  }

  async #read({ builder, aborted, upTo }: OpenObject, sinceMs?: number): Promise<void> {
    const { objectBytes } = this.#shared;
    const { leader } = this.#options;
    await this.#paid;
    assertLeads(leader);
    const from = this.#offset;
    const index = leader.log.aborted;
    const maxBytes = Math.min(this.#readBytes, objectBytes - builder.dataBytes);
    const limits = { maxBytes, upTo };
    const batches = await (this.#options.read?.(from, limits) ?? leader.log.read(from, limits));
    // A follower may truncate its log, so what was read after the leadership ended proves nothing.
    assertLeads(leader);
    if (batches.length === 0) {
      throw new OttlaError("OFFSET_OUT_OF_RANGE", `the log has no batch at offset ${from}`);
    }
    const bytesBefore = builder.dataBytes;
    for (const batch of batches) {
      this.#add(builder, batch);
      if (this.#slices.due) await this.#slices.pause();
    }
    for (const one of index.overlapping(from, this.#offset)) aborted.set(one.markerOffset, one);
    const bytes = builder.dataBytes - bytesBefore;
    const wantedBytes = Math.ceil(bytes / batches.length) * READ_BATCHES_COUNT;
    this.#readBytes = Math.max(READ_BYTES_MIN, Math.min(wantedBytes, READ_BYTES_MAX));
    this.#paid = this.#pay(bytes, sinceMs);
    this.#paid.catch(() => undefined);
  }

  async #pay(bytes: number, sinceMs: number | undefined): Promise<void> {
    const { readPace } = this.#shared;
    for (let left = bytes; left > 0;) left -= await readPace.take(left, sinceMs);
  }

  #add(builder: LogObjectBuilder, read: Batch): void {
    const { header } = read;
    if (isCompacted(header)) this.#options.onCompacted();
    // Compaction may have extended a batch across the end of the previous object, which has its records.
    const isExtended = this.#isAtBoundary && header.baseOffset < this.#offset;
    if (isExtended && !isCompacted(header)) {
      const message = `the objects end at offset ${this.#offset}, inside a batch of the log`;
      throw new OttlaError("REMOTE_OBJECT_DAMAGED", message);
    }
    const { crc32c } = this.#shared.ports.codecs;
    const batch = isExtended ? restOfBatch(header, this.#offset, crc32c) : read;
    builder.add(batch);
    this.#producers.apply(batch);
    this.#options.epochs?.assign(header.leaderEpoch, batch.header.baseOffset);
    this.#offset = lastOffset(header) + 1;
    this.#isAtBoundary = true;
  }

  /** Reads the rest of the object while the store takes it. */
  async *#piecesOf(
    object: OpenObject,
    name: string,
    onRead: () => void,
  ): AsyncGenerator<readonly Uint8Array[]> {
    const { builder, aborted } = object;
    while (this.#isBelow(object, this.#shared.objectBytes)) {
      yield builder.take();
      await this.#read(object);
    }
    const state = {
      aborted: [...aborted.values()].sort((a, b) => a.markerOffset - b.markerOffset),
      producers: this.#liveProducers(),
    };
    const { parts, entry } = builder.finish(name, state);
    this.markers = lostMarkers(state).map((marker) => this.#earlierMarker(marker) ?? marker);
    object.entry = entry;
    onRead();
    yield parts;
  }

  async #put(object: OpenObject, onRead: () => void): Promise<ObjectEntry> {
    const { ports, bucket, sendPace } = this.#shared;
    const { leader, nameOf } = this.#options;
    const name = nameOf(object.builder.baseOffset);
    const body = {
      pieces: this.#piecesOf(object, name, onRead),
      pace: async (wantedBytes: number) => {
        assertLeads(leader);
        return await sendPace.take(wantedBytes);
      },
    };
    const labels = { topic: leader.name.topic };
    ports.meter.count("kafka_server_brokertopicmetrics_remotecopyrequests_total", labels, 1);
    await bucket().store.put(bucket().keyOf(leader.name, name), body);
    const { baseOffset, endOffset } = object.entry!;
    const appendTimes = timesWithin(leader.log.appendTimes, baseOffset, endOffset);
    const entry = { ...object.entry!, ...(appendTimes && { appendTimes }) };
    const { sizeBytes, maxTimestamp } = entry;
    ports.meter.count("kafka_server_brokertopicmetrics_remotecopybytes_total", labels, sizeBytes);
    return maxTimestamp < 0 ? { uploadedMs: Math.floor(ports.clock.wallMs()), ...entry } : entry;
  }

  /** A restarted log does not know the outcome of a transaction that began below its start. */
  #earlierMarker({ producerId }: Marker): Marker | undefined {
    const { from, markers } = this.#options;
    const start = this.#producers.get(producerId)?.transactionStart ?? from;
    return start < from ? markers?.find((one) => one.producerId === producerId) : undefined;
  }

  /** Producers that the log has expired leave the footers too, or each footer would be larger. */
  #liveProducers(): ProducerState[] {
    const { producers } = this.#options.leader.log;
    const states = this.#producers.entries();
    const firstRecent = states.length - LIMITS.producersKeptCount;
    return states.filter(
      ({ producerId, transactionStart }, at) =>
        at >= firstRecent ||
        transactionStart !== undefined ||
        producers.get(producerId) !== undefined,
    );
  }
}

/** Waits for a turn, and returns the function that ends it. */
function turnOf(turns: Serial): Promise<() => void> {
  return new Promise((begin) => void turns.run(() => new Promise<void>(begin)));
}
