/**
 * `<log.dir>/journal`: the write-ahead journal that the replicas of one directory share. Each round
 * makes the small batches of all replicas durable with one synced write. A frame is built in its
 * file's image in memory, where its batches stay until their logs have written them to segments and
 * released them. The file and its image are then reused, so readers get copies.
 *
 * The journal holds only batches. Each entry has a journal id, and counts only while the replica's
 * stored state (`ReplicaHead`) has the same id. A log discards its entries by changing that id, so
 * truncation and deletion need no order with the journal's writes.
 */

import { EMPTY_BYTES } from "../../../core/base/bytes.ts";
import type { Offset } from "../../../core/model/ids.ts";
import { type Batch, splitBatches } from "../../../core/record/batch.ts";
import { runsOf } from "../../../core/record/runs.ts";
import type { JournalFile } from "../../../ports/files.ts";
import type { Ports } from "../../../ports/ports.ts";
import type { DurableMarks } from "../directory/durable-marks.ts";
import { REUSED_JOURNAL_FORMAT } from "../directory/formats.ts";
import type { ReplicaStates } from "../directory/replica-states.ts";
import { observeWrite } from "../log/write/write-times.ts";
import type { ReadLimits } from "../log-api.ts";
import type { PendingOperations } from "../pending-operations.ts";
import type { BatchToStore } from "../segments/entries.ts";
import {
  encodeFrame,
  entryBytes,
  FRAME_HEADER_BYTES,
  frameBytes,
  type JournalEntry,
} from "./frames.ts";
import { ENTRY_BYTES, HeldBatches } from "./held-batches.ts";
import { type FoundFile, JournalReader } from "./replay.ts";
import { SpareFiles } from "./spare-files.ts";

/** The journal's limit is divided into this many files. */
const FILES_COUNT = 16;
/** Above this share of its limit, the oldest files are emptied. The rest is for writes meanwhile. */
const NEARLY_FULL_SHARE = 3 / 4;
const FILE_BYTES_MAX = 4 * 1024 * 1024;
/** A file is emptied at this age, so that it does not keep deleted records for long. */
const FILE_AGE_MS = 30 * 60_000;
/** The first image of a file. A journal that is hardly used needs no more. */
const SMALL_IMAGE_BYTES = 64 * 1024;
/** A file's last frame ends beyond its size. */
const IMAGE_FACTOR = 1.25;
/** A round wakes all of its logs in one turn of the event loop, and heartbeats wait for that. */
const ROUND_ENTRIES_COUNT = 1_024;
/** The copies that readers share are forgotten after this many new bytes. */
const COPIES_BYTES = 16 * 1024 * 1024;
const ID_BYTES = 6;
/** The broker neither reads nor removes such a copy. */
const KEPT_SUFFIX = ".kept";

export interface JournalOptions {
  /** The journal's own directory. It is created on the first write. */
  readonly path: string;
  /** The limit for the files, and also for the batches in memory. With 0, nothing is written. */
  readonly maxBytes: number;
  readonly pending: PendingOperations;
}

interface StoredReplicas {
  readonly states: ReplicaStates;
  readonly marks: DurableMarks;
}

interface FileUse {
  readonly path: string;
  readonly sinceMs: number;
  /** Earlier than `sinceMs` while the file has stale frames. */
  oldestMs: number;
  /** Those with batches in this file that are not released. */
  readonly replicas: Set<string>;
  /** Begins with the file's frames. */
  image: Uint8Array;
  /** This process has filled the file, under a generation. */
  isReusable: boolean;
  bytes: number;
}

interface OpenFile {
  readonly use: FileUse;
  readonly file: JournalFile;
  readonly generation: number;
}

interface Round {
  readonly entries: (JournalEntry & BatchToStore)[];
  readonly written: Promise<void>;
}

export class Journal {
  /** Called when a file has filled up and the journal is nearly full. */
  onNearlyFull: () => void = () => undefined;
  readonly #ports: Ports;
  readonly #options: JournalOptions;
  readonly #fileBytes: number;
  readonly #replicas = new Map<string, HeldBatches<FileUse>>();
  /** What each replica's last reader got. Consumers at the end of a log all read the same batches. */
  readonly #copies = new Map<HeldBatches<FileUse>, Uint8Array>();
  #copiedBytes = 0;
  /** See `JournalReader.mayHaveLostTail`. A replica stays here until its log has been verified. */
  readonly #mayHaveLostTail: Set<string>;
  /** Oldest first. */
  readonly #files = new Set<FileUse>();
  readonly #spares: SpareFiles;
  #current: OpenFile | undefined;
  #keepsFiles = true;
  /** The round that still takes batches. */
  #gathering: Round | undefined;
  /** Resolves when the latest round has ended, even if it failed. */
  #lastRound: Promise<void> = Promise.resolve();
  #unendedRoundsCount = 0;
  #maxBytes: number;
  #sizeBytes = 0;
  #memoryBytes = 0;

  private constructor(ports: Ports, options: JournalOptions, mayHaveLostTail: Set<string>) {
    this.#ports = ports;
    this.#mayHaveLostTail = mayHaveLostTail;
    this.#options = options;
    this.#maxBytes = options.maxBytes;
    this.#fileBytes = Math.min(FILE_BYTES_MAX, Math.ceil(options.maxBytes / FILES_COUNT));
    this.#spares = new SpareFiles(ports, options.path, this.#fileBytes);
  }

  /**
   * Reads the batches that still count into memory, and raises the marks of the replicas that damage
   * may have cost their last batches. Rejects with the storage error.
   */
  static async open(
    ports: Ports,
    options: JournalOptions,
    known: StoredReplicas,
  ): Promise<Journal> {
    const reader = new JournalReader(ports, known);
    const journal = new Journal(ports, options, reader.mayHaveLostTail);
    const suspect: FoundFile[] = [];
    for await (const file of reader.read(options.path)) {
      const { path, number, intact, entries } = file;
      journal.#spares.nextNumber = number + 1;
      const use = journal.#addFile(path, intact.length);
      if (entries[0] !== undefined) use.image = new Uint8Array(entries[0].batch.bytes.buffer);
      for (const { replica, journalId, batch } of entries) {
        const entry = { replica, journalId, batch, timeIndex: undefined };
        journal.#hold(entry, use, batch.bytes.byteOffset);
      }
      const isFull = intact.length >= journal.#fileBytes;
      if (file.damagedBytes > 0 || file.unaccounted !== undefined) suspect.push(file);
      else if (entries.length === 0) journal.#removeIfUnused(use);
      else if (!isFull || !entries.every((entry) => reader.isMarkedDurable(entry))) {
        // After a crash or a failed sync, a frame may be readable although it is not on disk.
        await ports.files.replace(path, intact);
      }
    }
    if (suspect.length === 0) return journal;
    // The marks come first, because the rewritten files no longer show the damage.
    await journal.#markLosses(reader, known);
    for (const file of suspect) await journal.#rewrite(file);
    for (const use of [...journal.#files]) journal.#removeIfUnused(use);
    return journal;
  }

  /**
   * The offset that the replica's log is known to have reached. `foundEnd` is where its segments and
   * the batches that continue them end.
   */
  provenEnd(replica: string, foundEnd: Offset): Offset {
    return this.#mayHaveLostTail.has(replica) ? foundEnd + 1 : this.#endOf(replica);
  }

  /** The size of the frames in the journal's files. */
  get sizeBytes(): number {
    return this.#sizeBytes;
  }

  /** The memory of the batches that are not in their segments yet. */
  get memoryBytes(): number {
    return this.#memoryBytes;
  }

  /** Whether the journal takes batches. While it does not, logs write to their segments. */
  get hasSpace(): boolean {
    return this.#load() < this.#maxBytes;
  }

  /** 0 until the oldest files must be emptied, and 1 when the journal is full. */
  get pressure(): number {
    const share = this.hasSpace ? this.#load() / this.#maxBytes : 1;
    return Math.max(0, (share - NEARLY_FULL_SHARE) / (1 - NEARLY_FULL_SHARE));
  }

  /** Replaces the limit that the journal was opened with. The size of its files stays the same. */
  resize(maxBytes: number): void {
    this.#maxBytes = maxBytes;
  }

  /** Takes the directory's format, once that is durable. */
  setFormat(version: number): void {
    if (version >= REUSED_JOURNAL_FORMAT) this.#spares.useGenerations();
  }

  /** Removes the files that wait for reuse if they are old, or if the disk needs their space. */
  trim(isDiskShort: boolean): void {
    this.#forgetCopies();
    this.#keepsFiles = !isDiskShort;
    this.#spares.trim(({ staleMs }) => staleMs !== undefined && !this.#mayKeep(staleMs, 0));
  }

  /** The age of the oldest file with a batch that is not in its segment yet, or 0. */
  lagMs(): number {
    for (const { replicas, sinceMs } of this.#files) {
      if (replicas.size > 0) return this.#ports.clock.monotonicMs() - sinceMs;
    }
    return 0;
  }

  /** Returns a value for `ReplicaHead.journalId` that no earlier entry of the replica has. */
  newId(): number {
    return this.#ports.random.bytes(ID_BYTES).reduce((id, byte) => id * 256 + byte, 0);
  }

  /** The replica's durable batches, in offset order. Their bytes change once they are released. */
  batchesOf(replica: string): readonly BatchToStore[] {
    return this.#replicas.get(replica)?.views() ?? [];
  }

  /** The same without an object for each. Undefined if the replica has none. */
  heldBy(replica: string): Omit<HeldBatches<FileUse>, "add" | "removeBelow"> | undefined {
    return this.#replicas.get(replica);
  }

  /** The base offset of the replica's first batch that is not released. */
  startOf(replica: string): Offset | undefined {
    return this.#replicas.get(replica)?.start;
  }

  replicas(): readonly string[] {
    return [...this.#replicas.keys()];
  }

  /** As `PartitionLog.read`; undefined if `from` lies before the replica's journaled batches. */
  read(replica: string, from: Offset, limits: ReadLimits): Batch[] | undefined {
    const held = this.#replicas.get(replica);
    if (held === undefined || from < held.start) return undefined;
    const earlier = this.#copies.get(held);
    const bytes = held.read(from, limits.maxBytes, limits.upTo, earlier);
    if (bytes !== earlier) {
      if (this.#copiedBytes > COPIES_BYTES) this.#forgetCopies();
      this.#copies.set(held, bytes);
      this.#copiedBytes += bytes.length;
    }
    return limits.takesRuns === true ? runsOf(bytes) : splitBatches(bytes);
  }

  /**
   * Resolves when the batches survive a power loss. If it rejects, they may or may not be found
   * after a restart, and the log must get a new journal id before it appends again.
   */
  append(replica: string, journalId: number, batches: readonly BatchToStore[]): Promise<void> {
    this.#gathering ??= this.#startRound();
    for (const { batch, timeIndex } of batches) {
      this.#gathering.entries.push({ replica, journalId, batch, timeIndex });
      this.#memoryBytes += batch.bytes.length + ENTRY_BYTES;
    }
    const { entries, written } = this.#gathering;
    if (entries.length >= ROUND_ENTRIES_COUNT) this.#gathering = undefined;
    return written;
  }

  /** Forgets the replica's batches below `end`, which are fsynced in its segments or void. */
  release(replica: string, end: Offset = Number.POSITIVE_INFINITY): void {
    if (end === Number.POSITIVE_INFINITY) this.#mayHaveLostTail.delete(replica);
    const held = this.#replicas.get(replica);
    if (held === undefined) return;
    this.#memoryBytes -= held.memoryBytes;
    for (const file of held.removeBelow(end)) {
      file.replicas.delete(replica);
      this.#removeIfUnused(file);
    }
    this.#memoryBytes += held.memoryBytes;
    if (held.count === 0) this.#replicas.delete(replica);
  }

  /** Forgets the replica's batches unless they have this journal id. */
  releaseOthers(replica: string, journalId: number | undefined): void {
    const held = this.#replicas.get(replica);
    if (held !== undefined && held.journalId !== journalId) this.release(replica);
  }

  /**
   * Yields the replicas that should write their batches to their segments: those in the oldest
   * files, for as long as the journal is nearly full or those files are too old.
   */
  *overdue(): Generator<string, void, undefined> {
    const isOld = ({ oldestMs }: FileUse): boolean => this.#isOld(oldestMs);
    if (this.#current !== undefined && this.#unendedRoundsCount === 0 && isOld(this.#current.use)) {
      this.#endFile();
    }
    for (const use of [...this.#files]) {
      if (!isOld(use) && !this.#isNearlyFull()) continue;
      for (const replica of [...use.replicas]) if (use.replicas.has(replica)) yield replica;
    }
  }

  /** Closes the files and removes the unused ones. Never rejects. */
  async close(): Promise<void> {
    await this.#lastRound;
    this.#keepsFiles = false;
    this.#endFile();
    await this.#spares.close();
  }

  async #markLosses(reader: JournalReader, { states, marks }: StoredReplicas): Promise<void> {
    for (const replica of reader.mayHaveLostTail) {
      const end = Math.max(this.#endOf(replica), states.get(replica).head?.cleanEnd ?? 0);
      marks.expect(replica, end + 1);
    }
    for (const [replica, end] of reader.unaccountedEnds) marks.expect(replica, end);
    await marks.write();
  }

  async #rewrite({ path, intact, damagedBytes, unaccounted }: FoundFile): Promise<void> {
    const { files, logger } = this.#ports;
    if (damagedBytes > 0) {
      logger.error("a journal file has lost frames that were durable", { path, damagedBytes });
    }
    if (unaccounted !== undefined) {
      await files.replace(path + KEPT_SUFFIX, unaccounted);
      logger.warn("a journal file has batches that the replica states do not account for", {
        copy: path + KEPT_SUFFIX,
        action: "Delete the copy once every partition has its in-sync replicas again.",
      });
    }
    await files.replace(path, intact);
  }

  #forgetCopies(): void {
    this.#copies.clear();
    this.#copiedBytes = 0;
  }

  #endOf(replica: string): Offset {
    return this.#replicas.get(replica)?.end ?? 0;
  }

  #load(): number {
    return Math.max(this.#sizeBytes, this.#memoryBytes);
  }

  #isNearlyFull(): boolean {
    return this.#load() > NEARLY_FULL_SHARE * this.#maxBytes;
  }

  #isOld(writtenMs: number): boolean {
    return this.#ports.clock.monotonicMs() - writtenMs >= FILE_AGE_MS;
  }

  /** Whether a file with frames from `staleMs` may wait for reuse, with `addedCount` more spares. */
  #mayKeep(staleMs: number, addedCount: number): boolean {
    const bytes = this.#sizeBytes + (this.#spares.count + addedCount) * this.#fileBytes;
    return this.#keepsFiles && !this.#isOld(staleMs) && bytes <= this.#maxBytes;
  }

  #startRound(): Round {
    const entries: Round["entries"] = [];
    this.#unendedRoundsCount++;
    const written = this.#lastRound
      // One turn of the event loop lets the other partitions of a request join, and also those
      // that waited for the previous round.
      .then(() => this.#ports.timers.yield())
      .then(() => {
        if (this.#gathering?.entries === entries) this.#gathering = undefined;
        return this.#options.pending.watch(this.#write(entries));
      });
    const ended = (): void => {
      this.#unendedRoundsCount--;
    };
    this.#lastRound = written.then(ended, ended);
    return { entries, written };
  }

  async #write(entries: Round["entries"]): Promise<void> {
    const { clock, codecs } = this.#ports;
    try {
      const { use, file, generation } = this.#current ?? (await this.#beginFile());
      const space = this.#spaceIn(use, frameBytes(entries));
      const frame = encodeFrame(entries, codecs.crc32c, generation, space);
      const startedMs = clock.monotonicMs();
      await file.append(frame);
      observeWrite(this.#ports, startedMs, true);
      use.bytes += FRAME_HEADER_BYTES;
      for (const entry of entries) {
        use.bytes += entryBytes(entry);
        this.#hold(entry, use, use.bytes - entry.batch.bytes.length);
      }
      this.#sizeBytes += frame.length;
      if (2 * use.bytes >= this.#fileBytes && this.#spares.count === 0) this.#spares.add();
      if (use.bytes < this.#fileBytes) return;
      use.oldestMs = use.sinceMs;
      use.isReusable = generation !== 0;
      this.#endFile();
    } catch (error) {
      // A frame after a torn one would make recovery take the torn one for lost data.
      this.#endFile();
      throw error;
    } finally {
      for (const { batch } of entries) this.#memoryBytes -= batch.bytes.length + ENTRY_BYTES;
    }
    if (this.#isNearlyFull()) this.onNearlyFull();
  }

  /** The part of the file's image for its next frame. */
  #spaceIn(use: FileUse, sizeBytes: number): Uint8Array {
    const end = use.bytes + sizeBytes;
    if (end > use.image.length) {
      const fullBytes = Math.ceil(Math.max(end, this.#fileBytes) * IMAGE_FACTOR);
      const isSmall = end <= SMALL_IMAGE_BYTES && fullBytes > SMALL_IMAGE_BYTES;
      const grown = new Uint8Array(isSmall ? SMALL_IMAGE_BYTES : fullBytes);
      grown.set(use.image.subarray(0, use.bytes));
      use.image = grown;
    }
    return use.image.subarray(use.bytes, end);
  }

  #hold(entry: JournalEntry & BatchToStore, file: FileUse, position: number): void {
    const { replica, journalId } = entry;
    let held = this.#replicas.get(replica);
    if (held === undefined) {
      held = new HeldBatches(journalId);
      this.#replicas.set(replica, held);
    }
    this.#memoryBytes -= held.memoryBytes;
    if (held.add(entry, file, position)) file.replicas.add(replica);
    this.#memoryBytes += held.memoryBytes;
  }

  async #beginFile(): Promise<OpenFile> {
    const next = this.#spares.take();
    const file = await next.file;
    const use = this.#addFile(next.path, 0);
    use.image = this.#spares.takeImage();
    use.oldestMs = next.staleMs ?? use.sinceMs;
    this.#current = { use, file, generation: next.generation };
    return this.#current;
  }

  #addFile(path: string, bytes: number): FileUse {
    const sinceMs = this.#ports.clock.monotonicMs();
    const use: FileUse = {
      path,
      sinceMs,
      oldestMs: sinceMs,
      replicas: new Set(),
      image: EMPTY_BYTES,
      isReusable: false,
      bytes,
    };
    this.#files.add(use);
    this.#sizeBytes += bytes;
    return use;
  }

  #endFile(): void {
    const current = this.#current;
    if (current === undefined) return;
    this.#current = undefined;
    this.#spares.inBackground(current.file.close());
    this.#removeIfUnused(current.use);
  }

  /** A file that comes back after a power loss is harmless: its batches are in the segments. */
  #removeIfUnused(use: FileUse): void {
    if (use.replicas.size > 0 || use === this.#current?.use) return;
    this.#files.delete(use);
    this.#sizeBytes -= use.bytes;
    this.#ports.poison?.(use.image.subarray(0, use.bytes));
    if (use.isReusable && this.#mayKeep(use.oldestMs, 1)) this.#spares.add(use);
    else this.#spares.inBackground(this.#ports.files.remove(use.path));
  }
}
