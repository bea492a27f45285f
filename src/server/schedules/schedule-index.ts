/**
 * The index of one replica of `__scheduled`. It is derived from the committed log, so it can be
 * deleted at any time. Followers keep one too, so that a new leader can deliver at once.
 *
 * Its newest changes are in a draft in memory, which every read combines with the database.
 */

import { text, utf8 } from "../../core/base/bytes.ts";
import { OttlaError, toOttlaError } from "../../core/model/errors.ts";
import { NONE, type Offset } from "../../core/model/ids.ts";
import type { DuePlace } from "../../core/model/schedules.ts";
import {
  type Batch,
  isCompacted,
  isControl,
  isTransactional,
  lastOffset,
} from "../../core/record/batch.ts";
import { type Marker, readMarker } from "../../core/record/markers.ts";
import { decodeRecords } from "../../core/record/records.ts";
import {
  dueKey,
  type Entry,
  IndexDraft,
  LAST_PLACE,
  type LoggedChange,
  POSITION_KEY,
  type Position,
  placeOfKey,
  stagedKey,
  unpackChange,
} from "../../core/schedule/index-draft.ts";
import type { Visit } from "../../core/schedule/lane-draft.ts";
import {
  type Claim,
  claimKey,
  isKeptKey,
  type Packed,
  type Timing,
  unpack,
} from "../../core/schedule/records.ts";
import { type Holder, isExpiryLane } from "../../core/schedule/reservations.ts";
import { openBatch } from "../../ports/codecs.ts";
import type { WriteOperation } from "../../ports/key-value-store.ts";
import type { Ports } from "../../ports/ports.ts";
import { Condition } from "../concurrency/condition.ts";
import type { PartitionLog } from "../storage/log-api.ts";
import { IndexStore } from "./index-store.ts";
import { StoredIds } from "./stored-ids.ts";

export interface IndexOptions {
  readonly path: string;
  readonly log: PartitionLog;
  /** The index is unusable, and its owner must close it. */
  readonly onFailure: (error: OttlaError) => void;
}

const START: Position = { offset: 0, epoch: NONE, holds: 0 };
const PAGE_BYTES = 256 * 1024;
const WRITE_BUFFER_BYTES = 8 * 1024 * 1024;
/** A larger write would block the event loop for longer. */
const DRAFT_KEYS_COUNT = 16_384;
/** Of the log. The draft's records keep their batches in memory. */
const DRAFT_BYTES = 16 * 1024 * 1024;
/** A draft that is this full is written once it has few records, because most are about to be claimed. */
const EARLY_FULLNESS = 1 / 4;
const EARLY_RECORDS_SHARE = 1 / 16;
/** A restart rebuilds the index if the log cleaner has passed the database's position. */
const DRAFT_MS = 10_000;
/** An idle index frees its draft sooner. */
const DRAFT_IDLE_MS = 1_000;

export class ScheduleIndex {
  /** Called when records have entered the index, with the earliest new place of each lane. */
  onAdded: (added: ReadonlyMap<string, DuePlace>) => void = () => undefined;
  /** The same for each expiry lane, which `onAdded` and `counts` leave out. */
  onExpiring: (lane: string, place: DuePlace) => void = () => undefined;
  readonly #ports: Ports;
  readonly #options: IndexOptions;
  readonly #counts = new Map<string, number>();
  readonly #expiringCounts = new Map<string, number>();
  readonly #progress: Condition;
  readonly #opening: Promise<void>;
  readonly #resetsCount: number;
  readonly #ids = new StoredIds({
    store: { scan: (range, visit) => this.#opened.scan(range, visit) },
    count: () =>
      [...this.#counts.values(), ...this.#expiringCounts.values()].reduce((a, b) => a + b, 0),
  });
  #store: IndexStore | undefined;
  #position = START;
  #draft = this.#newDraft();
  #draftBytes = 0;
  /** When the draft got its first and its last records. Undefined while it is empty. */
  #draftTimes: { readonly firstMs: number; readonly lastMs: number } | undefined;
  #committedOffset: Offset = 0;
  /** It continues from a stored position. */
  #isResumed = false;
  #isOpen = false;
  #isReading = false;
  #isDamaged = false;
  #closed = false;

  constructor(ports: Ports, options: IndexOptions) {
    this.#ports = ports;
    this.#options = options;
    this.#progress = new Condition(ports.timers);
    this.#resetsCount = options.log.resetsCount;
    this.#opening = this.#open().catch((thrown: unknown) => this.#onStoreFailure(thrown));
  }

  /** Every record below this offset is in the index. -1 until it is open. */
  get offset(): Offset {
    return this.#isOpen ? this.#position.offset : NONE;
  }

  /** The index no longer matches the log. Opening it again rebuilds it. */
  get isOutdated(): boolean {
    if (this.#isDamaged) return true;
    return this.#options.log.resetsCount !== this.#resetsCount || !this.#isInLog(this.#position);
  }

  /** Whether an open transaction changes any id. */
  get hasHolds(): boolean {
    return this.#position.holds > 0;
  }

  /** The number of pending records of each lane that has some. */
  get counts(): ReadonlyMap<string, number> {
    return this.#counts;
  }

  /** The number of reservations in each expiry lane that has some. */
  get expiringCounts(): ReadonlyMap<string, number> {
    return this.#expiringCounts;
  }

  /** Reads the log up to `highWatermark`, and writes the draft if it is due, in the background. */
  follow(highWatermark: Offset): void {
    this.#committedOffset = Math.max(this.#committedOffset, highWatermark);
    if (!this.#isOpen || this.#isReading || this.#closed) return;
    this.#isReading = true;
    this.#read().catch((thrown: unknown) => this.#fail(thrown));
  }

  /** Resolves false at the timeout, or if the index is closed. */
  reach(offset: Offset, timeoutMs: number): Promise<boolean> {
    return this.#progress.wait(() => {
      if (this.#closed) return false;
      return (this.#isOpen && this.offset >= offset) || undefined;
    }, timeoutMs);
  }

  async claim(lane: string): Promise<Packed<Claim> | undefined> {
    const key = claimKey(lane);
    const { copies } = this.#draft;
    const value = copies.has(key) ? copies.get(key) : await this.#opened.get(key);
    return value && unpack<Claim>(value);
  }

  /** The id's entry, or a lane's binding. */
  async head<Head>(key: string): Promise<Head | undefined> {
    return (await this.heads<Head>([key])).get(key);
  }

  /** The entries that the ids have, by key. */
  entries(keys: readonly string[]): Promise<Map<string, Entry>> {
    return this.heads<Entry>(keys);
  }

  /** The holders of deduplication ids, by key. The index must be open. */
  holders(keys: readonly string[]): Promise<Map<string, Holder>> {
    return this.heads<Holder>(keys.filter((key) => this.#draft.has(key) || this.#ids.mayHave(key)));
  }

  /** Like `head`, in one read for all keys. */
  async heads<Head>(keys: readonly string[]): Promise<Map<string, Head>> {
    const heads = new Map<string, Head>();
    const stored: string[] = [];
    for (const key of keys) {
      if (!this.#draft.has(key)) stored.push(key);
      else {
        const head = this.#draft.head(key);
        if (head !== undefined) heads.set(key, head as Head);
      }
    }
    if (stored.length === 0) return heads;
    for (const [at, value] of (await this.#opened.getMany(stored)).entries()) {
      if (value !== undefined) heads.set(stored[at] as string, unpack<Head>(value).head);
    }
    return heads;
  }

  /** The timing of the id's pending record. */
  async timing(key: string): Promise<Timing | undefined> {
    // A transaction's marker may replace the record between the two reads.
    for (let missed: Offset = NONE; ;) {
      const { offset = NONE, pending } = (await this.head<Entry>(key)) ?? {};
      if (pending === undefined || offset === missed) return undefined;
      const drafted = this.#draft.timing(key);
      if (drafted !== undefined) return drafted;
      const value = await this.#opened.get(dueKey(pending.lane, { dueMs: pending.dueMs, offset }));
      if (value !== undefined) return unpack<Timing>(unpackChange(value)[1] as Uint8Array).head;
      missed = offset;
    }
  }

  /** Visits a lane's records in the order of delivery, until `visit` returns false. */
  async scan(lane: string, from: DuePlace, visit: Visit): Promise<void> {
    const scan = this.#draft.scan(lane, from, visit);
    if (scan.needsStored) {
      const range = { gte: dueKey(lane, from), lt: dueKey(lane, LAST_PLACE) };
      await this.#opened.scan(range, (entry) => {
        const place = placeOfKey(entry.key);
        return scan.onStored(place, () => {
          const [key, value] = unpackChange(entry.value);
          const { body, head } = unpack<Timing>(value as Uint8Array);
          return { key, timing: head, content: body, dueMs: place.dueMs, offset: place.offset };
        });
      });
    }
    scan.end();
  }

  /** The lanes that have a claim in the log. */
  async claimedLanes(): Promise<string[]> {
    const drafted = new Map(this.#draft.copies);
    const keys = new Set(drafted.keys());
    await this.#opened.scan({ gte: utf8("c"), lt: utf8("d") }, ({ key }) => {
      keys.add(text(key));
      return true;
    });
    return [...keys]
      .filter((key) => key.startsWith("c") && (!drafted.has(key) || drafted.get(key)))
      .map((key) => key.slice(1));
  }

  /** Never rejects. A damaged index is deleted. */
  async close(): Promise<void> {
    this.#closed = true;
    this.#ids.close();
    this.#progress.onChange();
    await this.#opening;
    await this.#store?.close().catch(() => undefined);
    if (this.#isDamaged) await this.#ports.files.remove(this.#options.path).catch(() => undefined);
  }

  get #opened(): IndexStore {
    if (this.#store === undefined) throw new OttlaError("CLOSED", "the index is not open");
    return this.#store;
  }

  async #open(): Promise<void> {
    const { files, logger } = this.#ports;
    const { path } = this.#options;
    await files.makeDirectory(path);
    const hasLostWrites = await this.#openStore();
    const stored = await this.#opened.get(POSITION_KEY);
    const position = stored && unpack<Position>(stored).head;
    if (position !== undefined && !hasLostWrites && this.#continues(position)) {
      this.#position = position;
      this.#draft = this.#newDraft();
      this.#isResumed = true;
      await this.#opened.scan({ gte: utf8("n"), lt: utf8("o") }, ({ key, value }) => {
        const lane = text(key).slice(1);
        this.#countsOf(lane).set(lane, unpack<[number]>(value).head[0]);
        return true;
      });
    } else if (position !== undefined || hasLostWrites) {
      logger.info("rebuilding the index of scheduled records from the log", { path });
      await this.#opened.close();
      this.#store = undefined;
      await files.remove(path);
      await files.makeDirectory(path);
      await this.#openStore();
    }
    this.#isOpen = true;
    this.#progress.onChange();
    this.follow(this.#committedOffset);
  }

  async #openStore(): Promise<boolean> {
    const { codecs, stores } = this.#ports;
    const store = await stores.open(this.#options.path, { writeBufferBytes: WRITE_BUFFER_BYTES });
    this.#store = new IndexStore(store, codecs.crc32c, (thrown) => this.#onStoreFailure(thrown));
    return store.hasLostWrites === true;
  }

  /** The log may have been replaced, or have lost tombstones to compaction, while the index was closed. */
  #continues(position: Position): boolean {
    const { compaction, resetsCount } = this.#options.log;
    if (resetsCount > 0 || position.offset < compaction.cleanedOffset) return false;
    return this.#isInLog(position);
  }

  #isInLog({ epoch, offset }: Position): boolean {
    const { epochs, logEndOffset } = this.#options.log;
    if (offset > logEndOffset) return false;
    return offset === 0 || epochs.epochAt(offset - 1) === epoch;
  }

  async #read(): Promise<void> {
    const { codecs, turns } = this.#ports;
    const { log } = this.#options;
    if (this.#isDraftDue) await this.#write();
    while (!this.#closed && this.#position.offset < this.#committedOffset) {
      const from = Math.max(this.#position.offset, log.logStartOffset);
      const batches = await log.read(from, { maxBytes: PAGE_BYTES, upTo: this.#committedOffset });
      // The log may have been copied anew before a crash, without the tombstones of indexed records.
      this.#isDamaged ||= this.#isResumed && batches.some(({ header }) => isCompacted(header));
      if (batches.length === 0 || this.isOutdated) break;
      let changes: LoggedChange[] = [];
      let last: Batch | undefined;
      for (const batch of batches) {
        const { header } = batch;
        const marker = readMarker(batch);
        if (marker !== undefined) {
          if (last !== undefined) await this.#add(changes, undefined, last);
          changes = [];
          await this.#endTransaction(marker);
        } else if (!isControl(header) && header.recordsCount > 0) {
          const producerId = isTransactional(header) ? header.producerId : NONE;
          for (const { key, offset, value } of decodeRecords(
            header,
            await openBatch(batch, codecs),
          )) {
            if (key === null || offset < from) continue;
            changes.push({ change: [text(key), value], offset, producerId });
          }
        }
        last = batch;
        this.#draftBytes += batch.bytes.length;
        // One tombstone of an expiry lane can end many reservations, so a page of them is too much.
        const [key = "", value] = changes.at(-1)?.change ?? [];
        if (value !== null || !isKeptKey(key)) continue;
        await this.#add(changes, undefined, last);
        changes = [];
      }
      await this.#add(changes, undefined, last);
      if (turns.isSpent) await turns.next("large");
    }
    this.#isReading = false;
  }

  /** A large transaction takes several writes. After a crash, its marker is read again for the rest. */
  async #endTransaction({ committed, producerId }: Marker): Promise<void> {
    for (let from = 0, isFull = true; isFull;) {
      // Staged records are read only from the database.
      await this.#write();
      const staged: LoggedChange[] = [];
      let bytes = 0;
      const range = {
        gte: stagedKey(producerId, from),
        lt: stagedKey(producerId, Number.MAX_SAFE_INTEGER),
      };
      await this.#opened.scan(range, ({ key, value }) => {
        const { offset } = placeOfKey(key);
        staged.push({ change: unpackChange(value), offset, producerId });
        from = offset + 1;
        bytes += value.length;
        return bytes < PAGE_BYTES;
      });
      isFull = bytes >= PAGE_BYTES;
      if (staged.length > 0) await this.#add(staged, committed, undefined);
    }
  }

  /** With `committed`, the changes are staged ones. The position moves past `last`. */
  async #add(
    changes: readonly LoggedChange[],
    committed: boolean | undefined,
    last: Batch | undefined,
  ): Promise<void> {
    const draft = this.#draft;
    draft.load(await this.entries(draft.missingEntries(changes)));
    for (const change of changes) {
      if (committed === undefined) draft.add(change);
      else draft.endStaged(change, committed);
    }
    const lanes = draft.settle(await this.heads<Holder>(draft.missingHolders()));
    this.#position = {
      offset: last === undefined ? this.#position.offset : lastOffset(last.header) + 1,
      epoch: last?.header.leaderEpoch ?? this.#position.epoch,
      holds: draft.holds,
    };
    const lastMs = this.#ports.clock.monotonicMs();
    this.#draftTimes = { firstMs: this.#draftTimes?.firstMs ?? lastMs, lastMs };
    if (this.#closed) return;
    const places = new Map<string, DuePlace>();
    for (const [lane, { added, count }] of lanes) {
      const counts = this.#countsOf(lane);
      if (count > 0) counts.set(lane, count);
      else counts.delete(lane);
      if (added === undefined) continue;
      if (counts === this.#counts) places.set(lane, added);
      else this.onExpiring(lane, added);
    }
    this.onAdded(places);
    this.#progress.onChange();
    if (this.#isDraftDue) await this.#write();
  }

  get #isDraftDue(): boolean {
    const { recordKeysCount, size } = this.#draft;
    const fullness = Math.max(size / DRAFT_KEYS_COUNT, this.#draftBytes / DRAFT_BYTES);
    if (fullness >= (recordKeysCount <= size * EARLY_RECORDS_SHARE ? EARLY_FULLNESS : 1))
      return true;
    if (this.#draftTimes === undefined) return false;
    const { firstMs, lastMs } = this.#draftTimes;
    return this.#ports.clock.monotonicMs() >= Math.min(firstMs + DRAFT_MS, lastMs + DRAFT_IDLE_MS);
  }

  /** Readers use the draft until the database has it. Nothing is added meanwhile. */
  async #write(): Promise<void> {
    if (this.#draftTimes === undefined) return;
    const { turns } = this.#ports;
    const store = this.#opened;
    const operations: WriteOperation[] = [];
    for (const write of this.#draft.writes(this.#position)) {
      operations.push(store.operationOf(write));
      if (turns.isSpent) await turns.next("large");
    }
    await store.write(operations);
    this.#ids.onWritten(operations);
    this.#draft = this.#newDraft();
    this.#draftBytes = 0;
    this.#draftTimes = undefined;
  }

  #newDraft(): IndexDraft {
    const counts = { get: (lane: string) => this.#countsOf(lane).get(lane) };
    return new IndexDraft(counts, this.#position.holds);
  }

  #countsOf(lane: string): Map<string, number> {
    return isExpiryLane(lane) ? this.#expiringCounts : this.#counts;
  }

  #onStoreFailure(thrown: unknown): void {
    const { code } = toOttlaError(thrown);
    if (code !== "DISK_FULL" && code !== "DIRECTORY_LOCKED" && code !== "CLOSED")
      this.#isDamaged = true;
    this.#fail(thrown);
  }

  #fail(thrown: unknown): void {
    if (!this.#closed) this.#options.onFailure(toOttlaError(thrown));
  }
}
