/** All partition logs of one broker incarnation, across one or more log directories. */

import { assert } from "../../base/assert.ts";
import type { TopicConfig } from "../../config/topic-config.ts";
import { OttlaError, toOttlaError } from "../../model/errors.ts";
import {
  type BrokerEpoch,
  type BrokerId,
  type ClusterId,
  type DirectoryId,
  partitionKey,
  type TopicPartition,
} from "../../model/ids.ts";
import type { Timer } from "../../ports/clock.ts";
import type { SetGauge } from "../../ports/meter.ts";
import type { Ports } from "../../ports/ports.ts";
import {
  type CleanerLog,
  DEFAULT_LOG_CLEANER_CONFIG,
  LogCleaner,
  type LogCleanerConfig,
} from "../cleaner/log-cleaner.ts";
import { type DataDirectory, FREE_SPACE_RESERVE_BYTES } from "../directory/data-directory.ts";
import { DiskReserves } from "../directory/disk-reserves.ts";
import { openDirectories } from "../directory/open-directories.ts";
import { Quarantine } from "../directory/quarantine.ts";
import { chooseCopy, type ReplicaCopy, type SpareCopy } from "../directory/replica-copies.ts";
import { DELETED_SUFFIX, directoryName, parseDirectoryName } from "../directory/replica-names.ts";
import { defaultJournalBytes } from "../journal/default-size.ts";
import { assertNothingLeftBehind } from "../journal/moved-replica.ts";
import { continuation } from "../journal/replay.ts";
import type {
  DirectorySpace,
  LocalReplica,
  Logs,
  PartitionLog,
  RecoveryReport,
  ReplicaName,
} from "../log-api.ts";
import { PendingOperations } from "../pending-operations.ts";
import { StorePool } from "../segments/store-pool.ts";
import { Serial } from "../serial.ts";
import { CommitPacer } from "./commit-pacer.ts";
import { LevelPartitionLog } from "./level-partition-log.ts";
import type { LogContext, SharedResources } from "./log-context.ts";
import { type LoadMode, loadLog } from "./log-loading.ts";
import { ReadAhead } from "./read-ahead.ts";
import { assertUsable, type MoveHooks, ReplicaMove } from "./replica-move.ts";
import { TailBudget } from "./tail-cache.ts";

const TICK_MS = 1_000;
/** Idle logs and databases are checked once in this many ticks. */
const SLOW_TICKS_COUNT = 5;
const RECOVERIES_AT_ONCE_COUNT = 4;
const CLOSES_AT_ONCE_COUNT = 32;
/**
 * How many idle logs are marked clean at once. Each has its own fsync, and they share one for the
 * states.
 */
const SETTLING_AT_ONCE_COUNT = 32;
/** Few, so that the thread pool stays free for the writes that clients wait for. */
const LEAVING_JOURNAL_AT_ONCE_COUNT = 2;
/** How long a graceful shutdown drains the journals. The next start reads what is left. */
const DRAIN_MS = 1_000;
const DRAINING_AT_ONCE_COUNT = 8;
/** A replica counts as damaged after this many consecutive storage errors during verification. */
const FAILED_VERIFICATIONS_COUNT = 3;
const DIRECTORY_FAILURE_TIMEOUT_MS = 30_000;
/** Verifying a log writes a barrier, and up to 512 KiB of batches from the journal. */
const VERIFY_BYTES = 1024 * 1024;

export interface LevelLogsOptions {
  readonly brokerId: BrokerId;
  /** Absolute paths. One of them may also hold the metadata log: see `raft/directory.ts`. */
  readonly logDirs: readonly string[];
  /** Appends are refused with DISK_FULL below this much free space. Default 256 MiB. */
  readonly freeSpaceReserveBytes?: number;
  /** `log.journal.max.bytes`, for each directory. 0 turns the journal off. Default: `defaultJournalBytes`. */
  readonly journalMaxBytes?: number | undefined;
  /** `log.dir.failure.timeout.ms`: how long replicas wait for a failing drive. Default 30 s. */
  readonly directoryFailureTimeoutMs?: number;
  /** Called on each use, because the settings may change. Default: Kafka's defaults. */
  readonly cleanerConfig?: () => LogCleanerConfig;
}

/** One replica as this broker knows it, open or not. */
interface ReplicaSlot {
  readonly key: string;
  readonly name: ReplicaName;
  directory: DataDirectory;
  path: string;
  /** Other copies, found at the start. They stay until the controller knows of any loss. */
  spares: readonly SpareCopy[];
  /** Serializes opening, reopening and deleting. */
  readonly serial: Serial;
  log: LevelPartitionLog | undefined;
  /** Set while the log needs verification, regardless of its clean flag. */
  suspicion: "tail" | "whole" | undefined;
  failedVerificationsCount: number;
  /**
   * The known damage to the stored log. The log is kept until the replica can be rebuilt, and is
   * not read again before a restart.
   */
  damage: string | undefined;
  /** A deletion of the replica has been started. */
  deletionStarted: boolean;
  /** The callback of the latest `open`: whether another replica leads, and has the records. */
  isRebuildable: () => boolean;
}

interface LoadReport {
  readonly truncated: RecoveryReport["truncated"][number] | undefined;
  readonly damaged: RecoveryReport["damaged"][number] | undefined;
}

export class LevelLogs implements Logs {
  readonly cleanShutdownEpoch: BrokerEpoch;
  readonly reserves: DiskReserves;
  readonly #ports: Ports;
  readonly #directories: readonly DataDirectory[];
  /** The entries of `log.dirs` that could not be opened. */
  #deadPaths: readonly string[] = [];
  readonly #failureTimeoutMs: number;
  readonly #pool: StorePool;
  readonly #pending: PendingOperations;
  readonly #shared: SharedResources;
  readonly #slots = new Map<string, ReplicaSlot>();
  /** How many of `#slots` each directory holds. */
  readonly #slotsCounts = new Map<DataDirectory, number>();
  /** No limit is configured, so each journal's limit follows its directory's replicas. */
  readonly #resizesJournals: boolean;
  readonly #cleaner: LogCleaner;
  readonly #quarantine: Quarantine;
  readonly #lost = new Map<string, TopicPartition>();
  #tickTimer: Timer | undefined;
  #ticking: Promise<void> = Promise.resolve();
  /** Defined while logs move their batches out of a journal. */
  #relieving: Promise<void> | undefined;
  #ticksCount = 0;
  #isTicking = false;
  #closed = false;

  private constructor(
    reserves: DiskReserves,
    directories: readonly DataDirectory[],
    pending: PendingOperations,
    cleanShutdownEpoch: BrokerEpoch,
    options: LevelLogsOptions,
  ) {
    const { ports } = reserves;
    this.reserves = reserves;
    this.#resizesJournals = options.journalMaxBytes === undefined;
    this.#failureTimeoutMs = options.directoryFailureTimeoutMs ?? DIRECTORY_FAILURE_TIMEOUT_MS;
    this.#ports = ports;
    this.#directories = directories;
    this.#pending = pending;
    this.cleanShutdownEpoch = cleanShutdownEpoch;
    this.#pool = new StorePool(ports, pending);
    this.#quarantine = new Quarantine(ports);
    this.#cleaner = new LogCleaner(ports, {
      config: options.cleanerConfig ?? (() => DEFAULT_LOG_CLEANER_CONFIG),
      logs: () => this.#cleanerLogs(),
    });
    this.#shared = {
      tailBudget: new TailBudget(),
      readAhead: new ReadAhead(),
      pacer: new CommitPacer(ports.clock),
      onCompacted: () => this.#cleaner.begin(),
      onDirtied: (bytes) => this.#cleaner.onDirtied(bytes),
    };
  }

  /**
   * Locks the directories for this process. Rejects with DIRECTORY_LOCKED, DIRECTORY_FOREIGN,
   * DIRECTORY_DAMAGED, INCONSISTENT_CLUSTER_ID, DISK_FULL or KAFKA_STORAGE_ERROR, and then releases
   * all of them.
   */
  static async open(plain: Ports, options: LevelLogsOptions): Promise<LevelLogs> {
    assert(options.logDirs.length > 0, "log.dirs names at least one directory");
    const reserves = new DiskReserves(plain);
    const { ports } = reserves;
    for (const path of options.logDirs) {
      // Opening the directory reports a dead drive.
      await reserves
        .of(path)
        .measure()
        .catch(() => undefined);
    }
    const pending = new PendingOperations(ports.clock);
    const { directories, dead } = await openDirectories(ports, options.logDirs, {
      brokerId: options.brokerId,
      pending,
      reserveBytes: options.freeSpaceReserveBytes ?? FREE_SPACE_RESERVE_BYTES,
      journalMaxBytes: options.journalMaxBytes ?? defaultJournalBytes(0),
    });
    try {
      await agreeOnIdentity(directories);
      const epochs: BrokerEpoch[] = [];
      for (const directory of directories) epochs.push(await directory.states.takeCleanShutdown());
      const [first] = epochs;
      const epoch = first !== undefined && epochs.every((one) => one === first) ? first : -1;
      const logs = new LevelLogs(reserves, directories, pending, epoch, options);
      logs.#deadPaths = dead;
      await logs.#listReplicas();
      for (const { path } of directories) reserves.keep(path);
      ports.meter.onCollect((set) => logs.#collect(set));
      logs.#tickTimer = ports.timers.every(TICK_MS, () => logs.#tick());
      return logs;
    } catch (error) {
      for (const directory of directories) await directory.close().catch(() => undefined);
      throw error;
    }
  }

  get directories(): readonly DirectoryId[] {
    return this.#directories.map(({ id }) => id);
  }

  get offlineDirectories(): readonly string[] {
    const failing = this.#directories.filter(({ drive }) => drive.failure !== undefined);
    return [...this.#deadPaths, ...failing.map(({ path }) => path)];
  }

  get fullDirectories(): readonly string[] {
    return this.#onlineDirectories().flatMap(({ full, path }) => (full ? [path] : []));
  }

  /** The entries of `log.dirs` that were opened. */
  get paths(): readonly string[] {
    return this.#directories.map(({ path }) => path);
  }

  get clusterId(): ClusterId | undefined {
    return this.#directories[0]?.clusterId;
  }

  get lostReplicas(): readonly TopicPartition[] {
    const doubtful = [...this.#slots.values()].filter(
      ({ key, spares }) => !this.#lost.has(key) && spares.some(({ differs }) => differs),
    );
    return [...this.#lost.values(), ...doubtful.map(({ name }) => name)];
  }

  get replicas(): readonly LocalReplica[] {
    return [...this.#slots.values()].map(({ name, directory }) => ({
      ...name,
      directoryId: directory.id,
    }));
  }

  async recover(): Promise<RecoveryReport> {
    const unclean = [...this.#slots.values()].filter((slot) => !this.#isClean(slot));
    const reports: LoadReport[] = [];
    await inParallel(unclean, RECOVERIES_AT_ONCE_COUNT, async (slot) => {
      try {
        reports.push(await slot.serial.run(() => this.#verify(slot)));
      } catch (error) {
        // The log is not known to be lost. It stays offline until `open` succeeds in verifying it.
        slot.suspicion = "tail";
        this.#ports.logger.error("a log could not be verified", {
          replica: slot.key,
          reason: toOttlaError(error).message,
        });
      }
    });
    await this.#pool.closeAll();
    const report: RecoveryReport = {
      verified: reports.length,
      truncated: reports.flatMap(({ truncated }) => truncated ?? []),
      damaged: reports.flatMap(({ damaged }) => damaged ?? []),
    };
    this.#ports.logger.info("logs recovered", {
      verified: report.verified,
      truncated: report.truncated.length,
      damaged: report.damaged.length,
      lost: this.#lost.size,
    });
    return report;
  }

  async adoptCluster(clusterId: ClusterId): Promise<void> {
    for (const directory of this.#directories) await directory.adoptCluster(clusterId);
  }

  async raiseFormat(version: number): Promise<void> {
    for (const directory of this.#onlineDirectories()) await directory.raiseFormat(version);
  }

  isLost({ topicId, partition }: TopicPartition): boolean {
    return this.#lost.has(partitionKey(topicId, partition));
  }

  async open(
    replica: ReplicaName,
    config: TopicConfig,
    isRebuildable = () => false,
  ): Promise<PartitionLog> {
    this.#assertOpen();
    const slot = await this.#slotOf(replica);
    slot.isRebuildable = isRebuildable;
    return slot.serial.run(async () => {
      this.#assertOpen();
      const existing = slot.log;
      if (existing !== undefined && existing.failure === undefined) {
        existing.configure(config);
        return existing;
      }
      await this.#discardSpares(slot);
      const { failure } = slot.directory.drive;
      if (failure !== undefined && !(await this.#leaveDeadDrive(slot, isRebuildable)))
        throw failure;
      if (slot.deletionStarted) {
        // The replica is needed again. Remove what its deletion left, or that uses space until the
        // next start.
        const { files } = this.#ports;
        await files.remove(slot.path + DELETED_SUFFIX).catch(() => undefined);
        await files.makeDirectory(slot.path);
      }
      return this.#openSlot(slot, config, isRebuildable);
    });
  }

  async delete(replica: TopicPartition): Promise<void> {
    const key = partitionKey(replica.topicId, replica.partition);
    const slot = this.#slots.get(key);
    if (slot === undefined) return;
    await slot.serial.run(async () => {
      if (this.#slots.get(key) !== slot) return;
      await slot.log?.abandon();
      slot.log = undefined;
      await this.#discardSpares(slot);
      const { directory, path } = slot;
      await directory.reopenFailedStates();
      await this.#closeSegments(path);
      // Delete the mark first. At the next start, a mark without a log would look like a lost log.
      directory.marks.delete(key);
      await directory.marks.write();
      const { files } = this.#ports;
      await this.#quarantine.removeOf(key);
      await files.remove(path + DELETED_SUFFIX);
      // An earlier attempt may have renamed the directory and then failed.
      if (slot.deletionStarted) await files.makeDirectory(path);
      slot.deletionStarted = true;
      await directory.states.forget(key, () => files.rename(path, path + DELETED_SUFFIX));
      directory.journal.release(key);
      // The replica stays listed until its space is freed, so that a failed removal is retried.
      await files.remove(path + DELETED_SUFFIX);
      this.#removeSlot(slot);
      this.#lost.delete(key);
    });
  }

  /** The entry of `log.dirs` that `path` names. Throws LOG_DIR_NOT_FOUND or KAFKA_STORAGE_ERROR. */
  usablePath(path: string): string {
    const bare = (text: string): string => text.replace(/\/+$/, "");
    const known = [...this.paths, ...this.#deadPaths];
    const found = known.find((each) => bare(each) === bare(path));
    if (found === undefined) {
      const message = `the directory is ${path}; expected one of ${known.join(", ")}`;
      throw new OttlaError("LOG_DIR_NOT_FOUND", message, { field: "path" });
    }
    if (!this.offlineDirectories.includes(found)) return found;
    throw new OttlaError("KAFKA_STORAGE_ERROR", `the log directory ${found} is offline`);
  }

  /** Throws DISK_FULL unless the directory at `path` can take `bytes` more. */
  assertRoom(path: string, bytes: number): void {
    assertUsable(this.#directoryAt(path), bytes);
  }

  /**
   * Moves an open replica to the entry `path` of `log.dirs`. If it rejects, the replica stays where
   * it is. Either way the log may have been closed, and `open` returns a new one.
   */
  async move(replica: ReplicaName, path: string, hooks: MoveHooks): Promise<void> {
    const key = partitionKey(replica.topicId, replica.partition);
    const slot = this.#slots.get(key);
    const directory = this.#directoryAt(path);
    if (slot === undefined || slot.directory === directory) return;
    const from = { directory: slot.directory, path: slot.path };
    const to = { directory, path: `${path}/logs/${directoryName(replica)}` };
    const log = (): LevelPartitionLog => {
      this.#assertOpen();
      const isOnline = slot.path === from.path && slot.log?.failure === undefined;
      if (isOnline && slot.log !== undefined && !slot.deletionStarted) return slot.log;
      throw new OttlaError("REPLICA_NOT_AVAILABLE", `${key} is offline or was deleted`);
    };
    assertUsable(directory, log().sizeBytes);
    const move = new ReplicaMove({ files: this.#ports.files, pool: this.#pool, key, from, to });
    const change = async (): Promise<void> => {
      const open = log();
      await this.#discard(key, { ...to, differs: false });
      try {
        await move.complete(open, () => {
          slot.log = undefined;
        });
        this.#rehome(slot, to);
      } catch (error) {
        // A log that is partly closed must be verified before it is used again.
        slot.log?.fail(error);
        throw error;
      } finally {
        slot.spares = [{ ...(slot.path === to.path ? from : to), differs: false }];
        await this.#discardSpares(slot);
      }
    };
    try {
      await move.catchUp(log, hooks);
      await hooks.whileUnused(() => slot.serial.run(change));
    } finally {
      // The next start removes a draft that is left.
      await move.removeDraft().catch(() => undefined);
    }
  }

  /** Undefined unless the replica's log is open and online. */
  logOf(replica: TopicPartition): LevelPartitionLog | undefined {
    const log = this.#slots.get(partitionKey(replica.topicId, replica.partition))?.log;
    return log?.failure === undefined ? log : undefined;
  }

  directoryOf(replica: TopicPartition): DirectoryId | undefined {
    return this.#slots.get(partitionKey(replica.topicId, replica.partition))?.directory.id;
  }

  pathOf(replica: TopicPartition): string | undefined {
    return this.#slots.get(partitionKey(replica.topicId, replica.partition))?.directory.path;
  }

  oldestPendingMs(): number {
    return this.#pending.oldestMs();
  }

  openDatabasesCount(): number {
    return this.#pool.openCount + this.#directories.length;
  }

  async spaces(): Promise<readonly DirectorySpace[]> {
    const { files } = this.#ports;
    const out: DirectorySpace[] = [];
    for (const { path: directory } of this.#onlineDirectories()) {
      const freeBytes = await files.freeBytes(directory);
      const reserveBytes = this.reserves.of(directory).heldBytes;
      const totalBytes = await files.totalBytes(directory);
      out.push({ directory, freeBytes, reserveBytes, totalBytes });
    }
    return out;
  }

  async close(options: { readonly cleanShutdownEpoch: BrokerEpoch | undefined }): Promise<void> {
    if (this.#closed) return;
    this.#closed = true;
    this.#tickTimer?.cancel();
    await this.#ticking;
    await this.#relieving;
    await this.reserves.settled();
    await this.#cleaner.close();
    await this.#drainJournals();
    let clean = true;
    await inParallel([...this.#slots.values()], CLOSES_AT_ONCE_COUNT, async (slot) => {
      try {
        await slot.serial.run(async () => slot.log?.close());
      } catch (error) {
        clean = false;
        this.#ports.logger.warn("a log could not be closed cleanly", {
          replica: slot.key,
          reason: toOttlaError(error).message,
        });
      }
      // The loss of an offline log is known only once it has been verified.
      const { damage, log, suspicion } = slot;
      if (log?.failure !== undefined || (suspicion ?? damage) !== undefined) clean = false;
    });
    await this.#quarantine.settled();
    await this.#pool.closeAll();
    const { cleanShutdownEpoch: epoch } = options;
    for (const directory of this.#directories) {
      try {
        await directory.states.flushHighWatermarks();
        await directory.marks.write();
        if (clean && epoch !== undefined) await directory.states.putCleanShutdown(epoch);
      } catch (error) {
        this.#ports.logger.warn("a log directory could not be closed cleanly", {
          directory: directory.path,
          reason: toOttlaError(error).message,
        });
      }
      await directory.close().catch(() => undefined);
    }
  }

  #collect(set: SetGauge): void {
    for (const { path: directory, journal } of this.#directories) {
      set("ottla_storage_journal_size_bytes", { directory }, journal.sizeBytes);
      set("ottla_storage_journal_memory_bytes", { directory }, journal.memoryBytes);
      set("ottla_storage_journal_lag_seconds", { directory }, journal.lagMs() / 1_000);
    }
  }

  #assertOpen(): void {
    if (this.#closed) throw new OttlaError("CLOSED", "the logs are closed");
  }

  async #listReplicas(): Promise<void> {
    for (const directory of this.#directories) {
      const root = `${directory.path}/logs`;
      for (const name of await this.#ports.files.list(root)) {
        if (name.endsWith(DELETED_SUFFIX)) await this.#ports.files.remove(`${root}/${name}`);
        const replica = parseDirectoryName(name);
        if (replica !== undefined)
          await this.#found(replica, { directory, path: `${root}/${name}` });
        else this.#quarantine.add(directory, name);
      }
    }
    for (const directory of this.#directories) {
      const { states } = directory;
      for (const key of states.replicas()) {
        // The broker crashed between removing the log and removing its state.
        const { directory: home, spares = [] } = this.#slots.get(key) ?? {};
        if (home !== directory && !spares.some((spare) => spare.directory === directory)) {
          if (home !== undefined) assertNothingLeftBehind(key, directory, home);
          await states.forget(key, () => Promise.resolve());
          directory.journal.release(key);
        }
      }
      for (const key of directory.marks.replicas()) {
        if (this.#slots.has(key)) continue;
        // The replica has a durable mark but no directory, so it must be reported as lost.
        const at = key.lastIndexOf("-");
        const topicId = key.slice(0, at);
        this.#lost.set(key, { topicId, partition: Number(key.slice(at + 1)) });
      }
    }
  }

  async #found(replica: ReplicaName, copy: ReplicaCopy): Promise<void> {
    const key = partitionKey(replica.topicId, replica.partition);
    const known = this.#slots.get(key);
    if (known === undefined) {
      this.#addSlot(replica, copy.directory, copy.path);
      return;
    }
    const first = { directory: known.directory, path: known.path };
    const { chosen, spare } = await chooseCopy(this.#ports.files, key, [first, copy]);
    this.#removeSlot(known);
    this.#addSlot(replica, chosen.directory, chosen.path).spares = [...known.spares, spare];
    this.#ports.logger.warn("a replica is in two log directories; the more recent copy is used", {
      used: chosen.path,
      unused: spare.path,
    });
  }

  /** A spare that cannot be removed is found again at the next start. */
  async #discardSpares(slot: ReplicaSlot): Promise<void> {
    const { spares } = slot;
    slot.spares = [];
    for (const spare of spares) {
      await this.#discard(slot.key, spare).catch((error: unknown) => {
        const fields = { directory: spare.path, reason: toOttlaError(error).message };
        this.#ports.logger.warn("an unused copy of a replica could not be removed", fields);
      });
    }
  }

  /** Removes all that a directory has of a replica that lives elsewhere, or quarantines it. */
  async #discard(key: string, { differs, directory, path }: SpareCopy): Promise<void> {
    const { files } = this.#ports;
    await directory.reopenFailedStates();
    await this.#closeSegments(path);
    const to = differs ? this.#quarantine.pathFor(path) : path + DELETED_SUFFIX;
    await files.remove(to);
    const exists = (await files.list(`${directory.path}/logs`)).includes(baseName(path));
    await directory.states.forget(key, async () => (exists ? files.rename(path, to) : undefined));
    directory.journal.release(key);
    directory.marks.delete(key);
    await directory.marks.write();
    if (differs) this.#quarantine.add(directory, baseName(to));
    else await files.remove(to);
  }

  /**
   * Replaces a replica on a dead drive with an empty one in another directory. Returns false while
   * the drive may still recover, or may hold the only copy.
   */
  async #leaveDeadDrive(slot: ReplicaSlot, isRebuildable: () => boolean): Promise<boolean> {
    const { directory: dead, key, name } = slot;
    const directory = this.#leastLoadedDirectory();
    const isDead = dead.drive.hasFailedFor(this.#failureTimeoutMs);
    if (!isDead || directory.drive.failure !== undefined || !isRebuildable()) return false;
    const end = Math.max(dead.marks.get(key).end, slot.log?.durableEndOffset ?? 0);
    await slot.log?.abandon();
    const path = `${directory.path}/logs/${directoryName(name)}`;
    await this.#discard(key, { directory, path, differs: false });
    // The mark comes first, so that the empty log counts as lost until it has caught up.
    directory.marks.set(key, { end, epoch: -1 });
    await directory.marks.write();
    await this.#ports.files.makeDirectory(path);
    this.#rehome(slot, { directory, path });
    this.#ports.logger.warn("a replica of an offline log directory is rebuilt in another", {
      replica: key,
      from: dead.path,
      to: directory.path,
    });
    return true;
  }

  #rehome(slot: ReplicaSlot, { directory, path }: ReplicaCopy): void {
    this.#countSlots(slot.directory, -1);
    this.#countSlots(directory, 1);
    slot.directory = directory;
    slot.path = path;
    slot.log = undefined;
    slot.suspicion = undefined;
    slot.damage = undefined;
    slot.failedVerificationsCount = 0;
  }

  #directoryAt(path: string): DataDirectory {
    const directory = this.#directories.find((each) => each.path === path);
    assert(directory !== undefined, `${path} is an open entry of log.dirs`);
    return directory;
  }

  #onlineDirectories(): readonly DataDirectory[] {
    return this.#directories.filter(({ drive }) => drive.failure === undefined);
  }

  *#cleanerLogs(): Generator<CleanerLog, void, undefined> {
    for (const { key, name, directory, log } of this.#slots.values()) {
      if (log === undefined) continue;
      const { topic, partition } = name;
      const { draftBytes, path } = directory;
      yield { key, topic, partition, directory: path, draftBytes, log };
    }
  }

  #addSlot(replica: ReplicaName, directory: DataDirectory, path: string): ReplicaSlot {
    const key = partitionKey(replica.topicId, replica.partition);
    const topic = directory.states.get(key).head?.topic ?? replica.topic;
    const slot: ReplicaSlot = {
      key,
      name: { ...replica, topic },
      directory,
      path,
      spares: [],
      serial: new Serial(),
      log: undefined,
      suspicion: undefined,
      failedVerificationsCount: 0,
      damage: undefined,
      deletionStarted: false,
      isRebuildable: () => false,
    };
    this.#slots.set(key, slot);
    this.#countSlots(directory, 1);
    return slot;
  }

  #removeSlot(slot: ReplicaSlot): void {
    if (this.#slots.get(slot.key) !== slot) return;
    this.#slots.delete(slot.key);
    this.#countSlots(slot.directory, -1);
  }

  #countSlots(directory: DataDirectory, change: 1 | -1): void {
    const count = this.#slotsCountOf(directory) + change;
    this.#slotsCounts.set(directory, count);
    if (this.#resizesJournals) directory.journal.resize(defaultJournalBytes(count));
  }

  #slotsCountOf(directory: DataDirectory): number {
    return this.#slotsCounts.get(directory) ?? 0;
  }

  async #slotOf(replica: ReplicaName): Promise<ReplicaSlot> {
    const key = partitionKey(replica.topicId, replica.partition);
    const known = this.#slots.get(key);
    if (known !== undefined) return known;
    // A directory that has a mark for the replica keeps it, so that the loss is still reported.
    const directory =
      this.#onlineDirectories().find(({ marks }) => marks.get(key).end > 0) ??
      this.#leastLoadedDirectory();
    const path = `${directory.path}/logs/${directoryName(replica)}`;
    // Add the slot before any await, so that concurrent opens of one replica share it.
    const slot = this.#addSlot(replica, directory, path);
    try {
      await slot.serial.run(() =>
        directory.creations.run(() => this.#ports.files.makeDirectory(path)),
      );
    } catch (error) {
      this.#removeSlot(slot);
      throw error;
    }
    return slot;
  }

  #leastLoadedDirectory(): DataDirectory {
    const healthy = this.#onlineDirectories().filter(
      ({ full, states }) => !full && states.failure === undefined,
    );
    const choice = healthy.length > 0 ? healthy : this.#directories;
    return choice.reduce((best, one) =>
      this.#slotsCountOf(one) < this.#slotsCountOf(best) ? one : best,
    );
  }

  #isClean({ key, directory }: ReplicaSlot): boolean {
    const { head, damaged } = directory.states.get(key);
    const cleanEnd = head?.cleanEnd ?? undefined;
    if (damaged || head?.cut || cleanEnd === undefined) return false;
    const { end, hasGap } = continuation(directory.journal.batchesOf(key), cleanEnd);
    return !hasGap && end >= directory.marks.get(key).end;
  }

  #context({ key, name, directory, path }: ReplicaSlot): LogContext {
    return {
      ports: this.#ports,
      pool: this.#pool,
      pending: this.#pending,
      directory,
      reserve: this.reserves.of(directory.path),
      replica: name,
      key,
      path,
    };
  }

  async #openSlot(
    slot: ReplicaSlot,
    config: TopicConfig,
    isRebuildable: () => boolean,
  ): Promise<PartitionLog> {
    const failed = slot.log;
    if (failed !== undefined) {
      slot.suspicion =
        failed.needsFullVerification || slot.suspicion === "whole" ? "whole" : "tail";
      await failed.abandon();
      slot.log = undefined;
      // Data that this process reported as durable counts, even if the mark on disk lags by a
      // second.
      const { marks } = slot.directory;
      const end = failed.durableEndOffset;
      // The lost data has been refetched, and the disk may still have it even though it is failing
      // now.
      if (end >= marks.get(slot.key).end && !marks.damaged) this.#lost.delete(slot.key);
      if (end > marks.get(slot.key).end) {
        marks.set(slot.key, { end, epoch: failed.epochs.epochAt(end - 1) });
      }
      if (failed.knownDamage !== undefined) {
        slot.suspicion = undefined;
        this.#noteDamage(slot, failed.knownDamage);
      }
    }
    await slot.directory.reopenFailedStates();
    if (slot.suspicion !== undefined) await this.#verify(slot, slot.suspicion, isRebuildable);
    if (slot.damage !== undefined) {
      await this.#quarantineReplica(slot, slot.damage, isRebuildable);
      return this.#openSlot(slot, config, isRebuildable);
    }
    const result = await loadLog(this.#context(slot), "trust");
    if (result.type === "damaged") {
      this.#noteDamage(slot, result.reason);
      return this.#openSlot(slot, config, isRebuildable);
    }
    this.#noteLost(slot, result.lost);
    const log = new LevelPartitionLog(this.#context(slot), result.log, config, this.#shared);
    slot.log = log;
    if (log.isCompacted) this.#cleaner.begin();
    return log;
  }

  /** The latest check decides, because lost data may have been refetched. */
  #noteLost({ key, name }: ReplicaSlot, lost: boolean): void {
    if (lost) this.#lost.set(key, name);
    else this.#lost.delete(key);
  }

  #noteDamage(slot: ReplicaSlot, reason: string): void {
    slot.damage = reason;
    this.#lost.set(slot.key, slot.name);
    this.#ports.logger.error("a log has lost records that were durable", {
      replica: slot.key,
      reason,
    });
  }

  async #verify(
    slot: ReplicaSlot,
    mode: LoadMode = "tail",
    isRebuildable = () => false,
  ): Promise<LoadReport> {
    const outcome = await this.#tryLoad(slot, mode, isRebuildable);
    const { meter } = this.#ports;
    slot.suspicion = undefined;
    if (outcome.type === "damaged") {
      const { reason } = outcome;
      this.#noteDamage(slot, reason);
      meter.count("ottla_storage_recoveries_total", { result: "damaged" }, 1);
      return { truncated: undefined, damaged: { replica: slot.name, reason } };
    }
    this.#noteLost(slot, outcome.lost);
    const { truncated } = outcome;
    const found = outcome.lost ? "lost" : truncated === undefined ? "sound" : "truncated";
    meter.count("ottla_storage_recoveries_total", { result: found }, 1);
    return {
      truncated: truncated === undefined ? undefined : { replica: slot.name, ...truncated },
      damaged: undefined,
    };
  }

  /**
   * A disk error may be transient. Without another leader this may be the only copy, so it is kept.
   */
  async #tryLoad(
    slot: ReplicaSlot,
    mode: LoadMode,
    isRebuildable: () => boolean,
  ): ReturnType<typeof loadLog> {
    const { full, path, states } = slot.directory;
    try {
      if (full) await this.reserves.of(path).makeRoom(VERIFY_BYTES);
      const result = await loadLog(this.#context(slot), mode);
      slot.failedVerificationsCount = 0;
      return result;
    } catch (error) {
      // A failure of the states says nothing about this log, and would count against every log in
      // the directory.
      if (states.failure !== undefined) throw error;
      const { code, message } = toOttlaError(error);
      if (code === "KAFKA_STORAGE_ERROR") slot.failedVerificationsCount++;
      const often = slot.failedVerificationsCount >= FAILED_VERIFICATIONS_COUNT;
      if (!often || !isRebuildable()) throw error;
      // The log is not known to be damaged, so it is read again if the quarantine fails too.
      await this.#quarantineReplica(slot, message, isRebuildable);
      slot.failedVerificationsCount = 0;
      return loadLog(this.#context(slot), "trust");
    }
  }

  /** Closes the replica's segments, including those that a failed load left open. */
  async #closeSegments(path: string): Promise<void> {
    const names = await this.#ports.files.list(path);
    for (const name of names) await this.#pool.close(`${path}/${name}`);
  }

  /**
   * Quarantines the replica's directory and replaces it with an empty one. Rejects if the directory
   * might hold the only copy.
   */
  async #quarantineReplica(
    slot: ReplicaSlot,
    reason: string,
    isRebuildable: () => boolean,
  ): Promise<void> {
    const { files, logger } = this.#ports;
    const { directory, path, key } = slot;
    if (!isRebuildable()) {
      const message = `${key} is damaged, and kept until another replica leads: ${reason}`;
      throw new OttlaError("KAFKA_STORAGE_ERROR", message);
    }
    await this.#closeSegments(path);
    // Clear the clean flag first. The head outlives the log if the state write below fails, and
    // recovery skips clean logs.
    const { head } = directory.states.get(key);
    if (head !== undefined && head.cleanEnd !== null) {
      await directory.states.commit([
        { type: "head", replica: key, head: { ...head, cleanEnd: null } },
      ]);
    }
    // An earlier attempt may have renamed the directory and then failed.
    await files.makeDirectory(path);
    const quarantined = this.#quarantine.pathFor(path);
    // The mark stays, so that every start reports the replica as lost until it has caught up.
    directory.marks.forgetEpoch(key);
    await directory.marks.write();
    await directory.states.forget(key, () => files.rename(path, quarantined));
    directory.journal.release(key);
    await files.makeDirectory(path);
    this.#quarantine.add(directory, quarantined.slice(quarantined.lastIndexOf("/") + 1));
    slot.damage = undefined;
    logger.error("replica quarantined: it must be rebuilt from its peers", {
      replica: key,
      reason,
      directory: quarantined,
    });
  }

  #tick(): void {
    if (this.#isTicking || this.#closed) return;
    this.#isTicking = true;
    this.#ticking = this.#work().finally(() => {
      this.#isTicking = false;
    });
  }

  async #work(): Promise<void> {
    const slow = this.#ticksCount++ % SLOW_TICKS_COUNT === 0;
    this.#shared.tailBudget.trimIdle();
    this.#shared.readAhead.trimIdle();
    for (const directory of this.#directories) {
      try {
        const { drive, states } = directory;
        const isDue = slow || (drive.failure ?? states.failure) !== undefined;
        if (isDue && this.#directories.length > 1) await this.#pending.watch(drive.probe());
        if (drive.failure !== undefined) throw drive.failure;
        if (directory.states.failure !== undefined) throw directory.states.failure;
        await this.#pending.watch(directory.measure());
        const marked = this.#pending.watch(directory.marks.write());
        // If this fails for lack of space, the next tick retries. Each failed write of the states
        // would force a reopening.
        await (directory.full ? marked.catch(() => undefined) : marked);
        if (!directory.full) await directory.states.flushHighWatermarks();
      } catch (error) {
        this.#failDirectory(directory, error);
      }
    }
    this.#relieving ??= this.#relieveJournals().finally(() => {
      this.#relieving = undefined;
    });
    if (!slow) return;
    this.reserves.grow();
    await inParallel([...this.#slots.values()], SETTLING_AT_ONCE_COUNT, async ({ log }) => {
      // A failure has already taken the log offline.
      await log?.settleIfIdle().catch(() => undefined);
    });
    await this.#pool.closeIdle();
    this.#quarantine.tidy({
      isReplaced: (key, { marks }) =>
        (this.#slots.get(key)?.log?.durableEndOffset ?? 0) >= marks.get(key).end,
      isRebuildable: (key) => this.#slots.get(key)?.isRebuildable() === true,
    });
  }

  /** Keeps space free in the journals. It may take longer than a tick, so no tick waits for it. */
  async #relieveJournals(): Promise<void> {
    for (const directory of this.#directories) {
      const overdue = directory.journal.overdue();
      const worker = async (): Promise<void> => {
        for (const key of overdue) {
          if (this.#closed || directory.full) return;
          await this.#leaveJournal(key);
        }
      };
      await Promise.all(Array.from({ length: LEAVING_JOURNAL_AT_ONCE_COUNT }, worker));
    }
  }

  async #drainJournals(): Promise<void> {
    const { clock } = this.#ports;
    const deadlineMs = clock.monotonicMs() + DRAIN_MS;
    const keys = this.#directories.flatMap(({ full, journal }) => (full ? [] : journal.replicas()));
    await inParallel(keys, DRAINING_AT_ONCE_COUNT, async (key) => {
      if (clock.monotonicMs() < deadlineMs) await this.#leaveJournal(key);
    });
  }

  /** The batches of a log that is offline or not open stay in the journal until it is loaded. */
  async #leaveJournal(key: string): Promise<void> {
    // A failure has already taken the log offline.
    await this.#slots
      .get(key)
      ?.log?.leaveJournal()
      .catch(() => undefined);
  }

  /** Takes all logs of a directory offline, because its states or marks cannot be written. */
  #failDirectory(directory: DataDirectory, error: unknown): void {
    for (const slot of this.#slots.values()) {
      if (slot.directory === directory) slot.log?.fail(error);
    }
  }
}

function baseName(path: string): string {
  return path.slice(path.lastIndexOf("/") + 1);
}

async function agreeOnIdentity(directories: readonly DataDirectory[]): Promise<void> {
  const ids = new Set(directories.map(({ id }) => id));
  if (ids.size < directories.length) {
    throw new OttlaError(
      "DIRECTORY_DAMAGED",
      "two entries of log.dirs have the same directory id",
      {
        field: "log.dirs",
      },
    );
  }
  const known = directories.find(({ clusterId }) => clusterId !== undefined)?.clusterId;
  if (known === undefined) return;
  // A directory that was added to `log.dirs` later joins the cluster of the others.
  for (const directory of directories) await directory.adoptCluster(known);
}

async function inParallel<Item>(
  items: readonly Item[],
  atOnce: number,
  work: (item: Item) => Promise<void>,
): Promise<void> {
  let next = 0;
  const worker = async (): Promise<void> => {
    for (let item = items[next++]; item !== undefined; item = items[next++]) await work(item);
  };
  await Promise.all(Array.from({ length: Math.min(atOnce, items.length) }, worker));
}
