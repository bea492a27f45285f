/**
 * One entry of `log.dirs`: its owner (`meta.json`), its lock, the stored replica states, the
 * durable marks, the journal and its free space.
 */

import { OttlaError, toOttlaError } from "../../../core/model/errors.ts";
import type { BrokerId, ClusterId, DirectoryId } from "../../../core/model/ids.ts";
import type { FileLock, Inodes } from "../../../ports/files.ts";
import type { Ports } from "../../../ports/ports.ts";
import { Semaphore } from "../../concurrency/semaphore.ts";
import { Journal } from "../journal/journal.ts";
import type { LogDirectory } from "../log/log-context.ts";
import type { PendingOperations } from "../pending-operations.ts";
import { Serial } from "../serial.ts";
import { storageError } from "../storage-error.ts";
import { DriveHealth } from "./drive-health.ts";
import { DurableMarks } from "./durable-marks.ts";
import { lacksInodes } from "./inode-limit.ts";
import { freeInodesToLock, freeInodesToStart } from "./inode-reclaim.ts";
import { type DirectoryMeta, readOrMakeMeta, writeMeta } from "./meta.ts";
import { ReplicaStates } from "./replica-states.ts";

/**
 * Appends stop below this much free space. The reserve must hold the in-flight writes and LevelDB's
 * overhead for them. Queues are bounded, but every byte is written twice, and every database that
 * hits a full disk must be reopened.
 */
export const FREE_SPACE_RESERVE_BYTES = 256 * 1024 * 1024;
/** Appends resume when the free space reaches this multiple of the reserve. */
const RESUME_FACTOR = 1.25;
/** Free space is measured periodically, and also after this many bytes were written. */
const MEASURE_AFTER_BYTES = 32 * 1024 * 1024;
/** A stopping process may still hold the lock for a moment. */
const LOCK_TIMEOUT_MS = 2_000;
const LOCK_RETRY_MS = 100;

/** Enough to keep the thread pool busy while some wait for a write of the states. */
const OVERFLOW_WRITES_COUNT = 32;
/** Each takes a file descriptor, to sync the parent directory. */
const CREATIONS_COUNT = 128;

export interface DataDirectoryOptions {
  readonly path: string;
  readonly brokerId: BrokerId;
  readonly pending: PendingOperations;
  readonly reserveBytes: number;
  readonly journalMaxBytes: number;
}

export class DataDirectory implements LogDirectory {
  readonly path: string;
  readonly marks: DurableMarks;
  readonly journal: Journal;
  readonly drive: DriveHealth;
  readonly overflowWrites = new Semaphore(OVERFLOW_WRITES_COUNT);
  isStoringJournal = false;
  /** Limits how many directories of new replicas are made at once. */
  readonly creations = new Semaphore(CREATIONS_COUNT);
  readonly #ports: Ports;
  readonly #options: DataDirectoryOptions;
  readonly #lock: FileLock;
  readonly #metaWrites = new Serial();
  #meta: DirectoryMeta;
  #states: ReplicaStates;
  #full = false;
  #freeBytes = 0;
  #inodes: Inodes | undefined;
  #unmeasuredBytes = 0;
  #measuring = false;
  #reopening: Promise<void> | undefined;

  private constructor(
    ports: Ports,
    options: DataDirectoryOptions,
    parts: {
      readonly lock: FileLock;
      readonly meta: DirectoryMeta;
      readonly states: ReplicaStates;
      readonly marks: DurableMarks;
      readonly journal: Journal;
    },
  ) {
    this.#ports = ports;
    this.#options = options;
    this.path = options.path;
    this.#lock = parts.lock;
    this.#meta = parts.meta;
    this.#states = parts.states;
    this.marks = parts.marks;
    this.journal = parts.journal;
    this.journal.setFormat(parts.meta.version);
    this.drive = new DriveHealth(ports, options.path);
  }

  /**
   * Locks the directory, creating it if necessary. Rejects with DIRECTORY_LOCKED,
   * DIRECTORY_FOREIGN, DIRECTORY_DAMAGED, NEWER_RELEASE_REQUIRED, DISK_FULL or KAFKA_STORAGE_ERROR.
   */
  static async open(ports: Ports, options: DataDirectoryOptions): Promise<DataDirectory> {
    const { path } = options;
    await ports.files.makeDirectory(path);
    await freeInodesToLock(ports.files, path);
    const lock = await takeLock(ports, path);
    let states: ReplicaStates | undefined;
    try {
      const meta = await readOrMakeMeta(ports, options);
      await freeInodesToStart(ports, path);
      await ports.files.makeDirectory(`${path}/logs`);
      // The broker relies on the marks and replicas that it finds, so their names must be durable.
      await Promise.all([path, `${path}/logs`].map((each) => ports.files.syncDirectory(each)));
      const { crc32c } = ports.codecs;
      const marks = await DurableMarks.open({ files: ports.files, crc32c, path: `${path}/marks` });
      if (marks.damaged) {
        ports.logger.error(
          "durable marks are damaged: logs that were not closed cleanly count as lost",
          {
            directory: path,
          },
        );
      }
      states = await openStates(ports, options);
      marks.restoreFrom(states);
      const { journalMaxBytes: maxBytes, pending } = options;
      const journalOptions = { path: `${path}/journal`, maxBytes, pending };
      const journal = await Journal.open(ports, journalOptions, { states, marks });
      await settleStates(ports, path, states);
      const directory = new DataDirectory(ports, options, { lock, meta, states, marks, journal });
      await directory.measure();
      return directory;
    } catch (error) {
      await states?.close().catch(() => undefined);
      await lock.release();
      throw storageErrorOrRefusal(error, path);
    }
  }

  get id(): DirectoryId {
    return this.#meta.directoryId;
  }

  get clusterId(): ClusterId | undefined {
    return this.#meta.clusterId ?? undefined;
  }

  get formatVersion(): number {
    return this.#meta.version;
  }

  get states(): ReplicaStates {
    return this.#states;
  }

  get full(): boolean {
    return this.#full;
  }

  get lacksInodes(): boolean {
    return lacksInodes(this.#inodes, this.#full ? RESUME_FACTOR : 1);
  }

  /**
   * The space that the log cleaner may use. A cleaned segment exists next to the ones it replaces
   * until it is complete, and it must not fill the disk. On a full disk it may use half of the
   * reserve: appends have stopped, and only the cleaner can free space in compact-only logs.
   */
  get draftBytes(): number {
    if (lacksInodes(this.#inodes, 0.5)) return 0;
    return this.#freeBytes - this.#options.reserveBytes * (this.#full ? 0.5 : RESUME_FACTOR);
  }

  /** Whether the directory is full or nearly full. */
  get isShort(): boolean {
    return (
      this.#full || this.#freeBytes < 2 * this.#options.reserveBytes || lacksInodes(this.#inodes, 2)
    );
  }

  async adoptCluster(clusterId: ClusterId): Promise<void> {
    const known = this.clusterId;
    if (known === clusterId) return;
    if (known !== undefined) {
      throw new OttlaError(
        "INCONSISTENT_CLUSTER_ID",
        `${this.path} belongs to cluster ${known}, not to ${clusterId}`,
      );
    }
    await this.#changeMeta({ clusterId });
  }

  async raiseFormat(version: number): Promise<void> {
    if (version > this.#meta.version) await this.#changeMeta({ version });
  }

  noteWritten(bytes: number): void {
    this.#unmeasuredBytes += bytes;
    if (this.#unmeasuredBytes < MEASURE_AFTER_BYTES || this.#measuring) return;
    this.measure().catch((error: unknown) => this.#unmeasurable(error));
  }

  /** Compares the free space and inodes with their limits. */
  async measure(): Promise<void> {
    this.#unmeasuredBytes = 0;
    this.#measuring = true;
    try {
      const { files } = this.#ports;
      const [freeBytes, inodes] = await Promise.all([
        files.freeBytes(this.path),
        files.inodes?.(this.path),
      ]);
      this.#inodes = inodes;
      const { reserveBytes } = this.#options;
      const full =
        this.lacksInodes || freeBytes < (this.#full ? reserveBytes * RESUME_FACTOR : reserveBytes);
      if (full !== this.#full) {
        const free = inodes && { freeInodes: inodes.freeCount };
        const report = { directory: this.path, freeBytes, reserveBytes, ...free };
        if (full) this.#ports.logger.warn("disk is full: appends are refused", report);
        else this.#ports.logger.info("disk has free space again", report);
      }
      this.#full = full;
      this.#freeBytes = freeBytes;
    } finally {
      this.#measuring = false;
    }
  }

  /**
   * Reopens the replica states from disk if they have failed. Concurrent callers share one attempt.
   */
  async reopenFailedStates(): Promise<void> {
    if (this.#states.failure === undefined) return;
    this.#reopening ??= this.#reopenStates().finally(() => {
      this.#reopening = undefined;
    });
    await this.#reopening;
  }

  async close(): Promise<void> {
    try {
      await this.journal.close();
      await this.#states.close();
    } finally {
      await this.#lock.release();
    }
  }

  #changeMeta(change: Partial<DirectoryMeta>): Promise<void> {
    return this.#metaWrites.run(async () => {
      const meta = { ...this.#meta, ...change };
      await writeMeta(this.#ports, this.path, meta);
      this.#meta = meta;
      this.journal.setFormat(meta.version);
    });
  }

  async #reopenStates(): Promise<void> {
    await this.#states.close().catch(() => undefined);
    this.#states = await openStates(this.#ports, this.#options);
    await settleStates(this.#ports, this.path, this.#states);
  }

  #unmeasurable(error: unknown): void {
    const { message } = toOttlaError(error);
    this.#ports.logger.warn("free space is unknown", { directory: this.path, reason: message });
  }
}

async function takeLock(ports: Ports, path: string): Promise<FileLock> {
  const { clock, files, timers } = ports;
  const deadlineMs = clock.monotonicMs() + LOCK_TIMEOUT_MS;
  for (;;) {
    try {
      return await files.lock(path);
    } catch (error) {
      const locked = toOttlaError(error).code === "DIRECTORY_LOCKED";
      if (!locked || clock.monotonicMs() >= deadlineMs) throw error;
      await timers.sleep(LOCK_RETRY_MS);
    }
  }
}

/** The directory is this broker's, but its replica states cannot be read. */
export class DamagedStatesError extends OttlaError {}

async function openStates(ports: Ports, options: DataDirectoryOptions): Promise<ReplicaStates> {
  const path = `${options.path}/broker`;
  try {
    return await ReplicaStates.open({
      stores: ports.stores,
      crc32c: ports.codecs.crc32c,
      pending: options.pending,
      path,
      createIfMissing: true,
    });
  } catch (error) {
    const { code, message } = toOttlaError(error);
    if (code !== "DIRECTORY_DAMAGED") throw error;
    const advice = `check the drive, then move ${path} away to have the broker rebuild it from the logs`;
    throw new DamagedStatesError(code, `${message}; ${advice}`, { cause: error });
  }
}

async function settleStates(ports: Ports, path: string, states: ReplicaStates): Promise<void> {
  if (states.isWhole) return;
  ports.logger.error("the replica states have lost writes: every log is verified", {
    directory: path,
  });
  await states.distrust();
}

function storageErrorOrRefusal(error: unknown, path: string): OttlaError {
  return error instanceof OttlaError ? error : storageError(error, path);
}
