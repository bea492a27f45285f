/**
 * `<log.dir>/journal`: the write-ahead journal that the replicas of one directory share. Each round
 * makes the small batches of all replicas durable with one synced write. A batch then stays in
 * memory until its log has written it to a segment and released it. A file is removed once all of
 * its batches are released.
 *
 * The journal holds only batches. To void a replica's entries, its log changes the journal id in its
 * head, so truncation and deletion need no order with the journal's writes.
 */
import { toOttlaError } from "../../../core/model/errors.ts";
import type { Offset } from "../../../core/model/ids.ts";
import type { Batch } from "../../../core/record/batch.ts";
import type { JournalFile } from "../../../ports/files.ts";
import type { Ports } from "../../../ports/ports.ts";
import type { DurableMarks } from "../directory/durable-marks.ts";
import type { ReplicaStates } from "../directory/replica-states.ts";
import { cost } from "../log/read/tail-cache.ts";
import { observeWrite } from "../log/write/write-times.ts";
import type { PendingOperations } from "../pending-operations.ts";
import { segmentName } from "../segments/keys.ts";
import { encodeFrame, type JournalEntry } from "./frames.ts";
import { PackedBatches } from "./packed-batches.ts";
import { type FoundFile, JournalReader } from "./replay.ts";

/** The journal's limit is divided into this many files. */
const FILES_COUNT = 16;
const FILE_BYTES_MAX = 4 * 1024 * 1024;
/** A file is emptied at this age, so that it does not keep deleted records for long. */
const FILE_AGE_MS = 30 * 60_000;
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

/** A durable batch that is not in its segment yet. */
export interface JournaledBatch {
  readonly batch: Batch;
  /** The batch's time index entry, if it gets one. Not stored: loading the log derives it again. */
  timeIndex: number | undefined;
}

interface StoredReplicas {
  readonly states: ReplicaStates;
  readonly marks: DurableMarks;
}

interface FileUse {
  readonly path: string;
  readonly sinceMs: number;
  /** By replica: how many of its batches in this file are not released. */
  readonly counts: Map<string, number>;
  bytes: number;
}

interface Round {
  readonly entries: (JournalEntry & JournaledBatch)[];
  readonly written: Promise<void>;
}

const NO_BATCHES: readonly JournaledBatch[] = [];

export class Journal {
  readonly #ports: Ports;
  readonly #options: JournalOptions;
  readonly #fileBytes: number;
  readonly #replicas = new Map<string, PackedBatches<FileUse>>();
  /** See `JournalReader.doubted`. A replica stays here until its log has been verified. */
  readonly #doubted: Set<string>;
  /** Oldest first. */
  readonly #files = new Set<FileUse>();
  readonly #background = new Set<Promise<void>>();
  #current: { readonly use: FileUse; readonly file: JournalFile } | undefined;
  /** The next file, which is allocated ahead so that no round waits for that. */
  #spare: { readonly path: string; readonly file: Promise<JournalFile> } | undefined;
  #nextNumber = 0;
  /** The round that still takes batches. */
  #gathering: Round | undefined;
  /** Resolves when the latest round has ended, even if it failed. */
  #lastRound: Promise<void> = Promise.resolve();
  #unendedRoundsCount = 0;
  #maxBytes: number;
  #sizeBytes = 0;
  #memoryBytes = 0;

  private constructor(ports: Ports, options: JournalOptions, doubted: Set<string>) {
    this.#ports = ports;
    this.#doubted = doubted;
    this.#options = options;
    this.#maxBytes = options.maxBytes;
    this.#fileBytes = Math.min(FILE_BYTES_MAX, Math.ceil(options.maxBytes / FILES_COUNT));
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
    const journal = new Journal(ports, options, reader.doubted);
    const suspect: FoundFile[] = [];
    for await (const file of reader.read(options.path)) {
      const { path, number, intact, entries } = file;
      journal.#nextNumber = number + 1;
      const use = journal.#addFile(path, intact.length);
      for (const entry of entries) journal.#hold({ ...entry, timeIndex: undefined }, use);
      if (file.damagedBytes > 0 || file.unaccounted !== undefined) suspect.push(file);
      // After a crash or a failed sync, a frame may be readable although it is not on disk.
      else if (entries.length > 0) await ports.files.replace(path, intact);
      else journal.#removeIfUnused(use);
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
    return this.#doubted.has(replica) ? foundEnd + 1 : this.#endOf(replica);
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

  /** Replaces the limit that the journal was opened with. The size of its files stays the same. */
  resize(maxBytes: number): void {
    this.#maxBytes = maxBytes;
  }

  /** The age of the oldest file with a batch that is not in its segment yet, or 0. */
  lagMs(): number {
    for (const { counts, sinceMs } of this.#files) {
      if (counts.size > 0) return this.#ports.clock.monotonicMs() - sinceMs;
    }
    return 0;
  }

  /** Returns a value for `ReplicaHead.journalId` that no earlier entry of the replica has. */
  newId(): number {
    return this.#ports.random.bytes(ID_BYTES).reduce((id, byte) => id * 256 + byte, 0);
  }

  /** The replica's durable batches that are not released, in offset order. */
  batchesOf(replica: string): readonly JournaledBatch[] {
    return this.#replicas.get(replica)?.entries ?? NO_BATCHES;
  }

  /** The base offset of the replica's first batch that is not released. */
  startOf(replica: string): Offset | undefined {
    return this.#replicas.get(replica)?.entries[0]?.baseOffset;
  }

  memoryBytesOf(replica: string): number {
    return this.#replicas.get(replica)?.memoryBytes ?? 0;
  }

  replicas(): readonly string[] {
    return [...this.#replicas.keys()];
  }

  /** As `PartitionLog.read`; undefined if `from` lies before the replica's journaled batches. */
  read(replica: string, from: Offset, maxBytes: number, upTo: Offset): Batch[] | undefined {
    const held = this.#replicas.get(replica)?.entries;
    if (held?.[0] === undefined || from < held[0].baseOffset) return undefined;
    const out: Batch[] = [];
    let bytes = 0;
    for (const entry of held) {
      if (entry.lastOffset < from) continue;
      if (entry.lastOffset >= upTo || (out.length > 0 && bytes + entry.sizeBytes > maxBytes)) break;
      out.push(entry.batch);
      bytes += entry.sizeBytes;
    }
    return out;
  }

  /**
   * Resolves when the batches survive a power loss. If it rejects, they may or may not be found
   * after a restart, and the log must get a new journal id before it appends again.
   */
  append(replica: string, journalId: number, batches: readonly JournaledBatch[]): Promise<void> {
    this.#gathering ??= this.#startRound();
    for (const { batch, timeIndex } of batches) {
      this.#gathering.entries.push({ replica, journalId, batch, timeIndex });
      this.#memoryBytes += cost(batch);
    }
    return this.#gathering.written;
  }

  /** Forgets the replica's batches below `end`, which are fsynced in its segments or void. */
  release(replica: string, end: Offset = Number.POSITIVE_INFINITY): void {
    if (end === Number.POSITIVE_INFINITY) this.#doubted.delete(replica);
    const held = this.#replicas.get(replica);
    if (held === undefined) return;
    this.#memoryBytes -= held.memoryBytes;
    for (const { file } of held.removeBelow(end)) {
      const count = (file.counts.get(replica) as number) - 1;
      if (count > 0) file.counts.set(replica, count);
      else {
        file.counts.delete(replica);
        this.#removeIfUnused(file);
      }
    }
    this.#memoryBytes += held.memoryBytes;
    if (held.entries.length === 0) this.#replicas.delete(replica);
  }

  /** Forgets the replica's batches unless they have this journal id. */
  releaseOthers(replica: string, journalId: number | undefined): void {
    const held = this.#replicas.get(replica);
    if (held !== undefined && held.journalId !== journalId) this.release(replica);
  }

  /**
   * Yields the replicas that should write their batches to their segments: those in the oldest
   * files, for as long as the journal is more than half full or those files are too old.
   */
  *overdue(): Generator<string, void, undefined> {
    const isOld = ({ sinceMs }: FileUse): boolean =>
      this.#ports.clock.monotonicMs() - sinceMs >= FILE_AGE_MS;
    if (this.#current !== undefined && this.#unendedRoundsCount === 0 && isOld(this.#current.use)) {
      this.#endFile();
    }
    for (const use of [...this.#files]) {
      if (!isOld(use) && 2 * this.#load() <= this.#maxBytes) return;
      for (const replica of [...use.counts.keys()]) if (use.counts.has(replica)) yield replica;
    }
  }

  /** Closes the files and removes the unused ones. Never rejects. */
  async close(): Promise<void> {
    await this.#lastRound;
    this.#endFile();
    const spare = this.#spare;
    this.#spare = undefined;
    if (spare !== undefined) {
      const closed = spare.file.then((file) => file.close());
      this.#inBackground(closed.then(() => this.#ports.files.remove(spare.path)));
    }
    while (this.#background.size > 0) await Promise.all(this.#background);
  }

  async #markLosses(reader: JournalReader, { states, marks }: StoredReplicas): Promise<void> {
    for (const replica of reader.doubted) {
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

  #endOf(replica: string): Offset {
    return (this.#replicas.get(replica)?.entries.at(-1)?.lastOffset ?? -1) + 1;
  }

  #load(): number {
    return Math.max(this.#sizeBytes, this.#memoryBytes);
  }

  #startRound(): Round {
    const entries: Round["entries"] = [];
    this.#unendedRoundsCount++;
    const written = this.#lastRound
      // One turn of the event loop lets the other partitions of a request join, and also those
      // that waited for the previous round.
      .then(() => this.#ports.timers.yield())
      .then(() => {
        this.#gathering = undefined;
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
      const frame = encodeFrame(entries, codecs.crc32c);
      const { use, file } = this.#current ?? (await this.#beginFile());
      const startedMs = clock.monotonicMs();
      await file.append(frame);
      observeWrite(this.#ports, startedMs, true);
      use.bytes += frame.length;
      this.#sizeBytes += frame.length;
      for (const entry of entries) this.#hold(entry, use);
      if (2 * use.bytes >= this.#fileBytes) this.#spare ??= this.#allocate();
      if (use.bytes >= this.#fileBytes) this.#endFile();
    } catch (error) {
      // A frame after a torn one would make recovery take the torn one for lost data.
      this.#endFile();
      throw error;
    } finally {
      for (const { batch } of entries) this.#memoryBytes -= cost(batch);
    }
  }

  #hold(entry: JournalEntry & JournaledBatch, file: FileUse): void {
    const { replica, journalId, batch, timeIndex } = entry;
    let held = this.#replicas.get(replica);
    if (held === undefined) {
      held = new PackedBatches(journalId);
      this.#replicas.set(replica, held);
    }
    this.#memoryBytes -= held.memoryBytes;
    held.add(batch, timeIndex, file);
    this.#memoryBytes += held.memoryBytes;
    file.counts.set(replica, (file.counts.get(replica) ?? 0) + 1);
  }

  #allocate(): { readonly path: string; readonly file: Promise<JournalFile> } {
    const { files } = this.#ports;
    const path = `${this.#options.path}/${segmentName(this.#nextNumber++)}`;
    const file = files
      .makeDirectory(this.#options.path)
      .then(() => files.createJournalFile(path, this.#fileBytes));
    file.catch(() => {
      if (this.#spare?.file === file) this.#spare = undefined;
    });
    return { path, file };
  }

  async #beginFile(): Promise<{ readonly use: FileUse; readonly file: JournalFile }> {
    const next = this.#spare ?? this.#allocate();
    this.#spare = undefined;
    const file = await next.file;
    this.#current = { use: this.#addFile(next.path, 0), file };
    return this.#current;
  }

  #addFile(path: string, bytes: number): FileUse {
    const use = { path, sinceMs: this.#ports.clock.monotonicMs(), counts: new Map(), bytes };
    this.#files.add(use);
    this.#sizeBytes += bytes;
    return use;
  }

  #endFile(): void {
    const current = this.#current;
    if (current === undefined) return;
    this.#current = undefined;
    this.#inBackground(current.file.close());
    this.#removeIfUnused(current.use);
  }

  /** A file that comes back after a power loss is harmless: its batches are in the segments. */
  #removeIfUnused(use: FileUse): void {
    if (use.counts.size > 0 || use === this.#current?.use) return;
    this.#files.delete(use);
    this.#sizeBytes -= use.bytes;
    this.#inBackground(this.#ports.files.remove(use.path));
  }

  #inBackground(work: Promise<void>): void {
    const handled = work
      .catch((error: unknown) => {
        this.#ports.logger.warn("a journal file could not be closed or removed", {
          directory: this.#options.path,
          reason: toOttlaError(error).message,
        });
      })
      .finally(() => this.#background.delete(handled));
    this.#background.add(handled);
  }
}
