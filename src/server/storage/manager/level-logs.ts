/** All partition logs of one broker incarnation, across one or more log directories. */

import { assert } from "../../../core/base/assert.ts";
import type { TopicConfig } from "../../../core/config/topic-config.ts";
import { OttlaError, toOttlaError } from "../../../core/model/errors.ts";
import {
  type BrokerEpoch,
  type BrokerId,
  type ClusterId,
  type DirectoryId,
  type ProducerId,
  partitionKey,
  type TopicPartition,
} from "../../../core/model/ids.ts";
import {
  defaultProducerStatesCount,
  ProducerBudget,
} from "../../../core/replica/producer-budget.ts";
import type { SetGauge } from "../../../ports/meter.ts";
import type { Ports } from "../../../ports/ports.ts";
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
import { DELETED_SUFFIX, newReplicaPath } from "../directory/replica-names.ts";
import { inParallel } from "../in-parallel.ts";
import { defaultJournalBytes } from "../journal/default-size.ts";
import type { LevelPartitionLog } from "../log/level-partition-log.ts";
import type { SharedResources } from "../log/log-context.ts";
import { BufferPool } from "../log/read/buffer-pool.ts";
import { CheckedBatches } from "../log/read/checked-batches.ts";
import { ReadAhead } from "../log/read/read-ahead.ts";
import { ReadPace } from "../log/read/read-pace.ts";
import { SegmentIndexes } from "../log/read/segment-indexes.ts";
import { TailBudget } from "../log/read/tail-cache.ts";
import { TimeIndexes } from "../log/read/time-index.ts";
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
import { LogMaintenance } from "./log-maintenance.ts";
import type { LogManagerParts } from "./manager-parts.ts";
import { listReplicas } from "./replica-listing.ts";
import { ReplicaLoader } from "./replica-loader.ts";
import { assertUsable, type MoveHooks, ReplicaMove } from "./replica-move.ts";
import { ReplicaRemover } from "./replica-remover.ts";
import { type NamedPartition, type ReplicaSlot, ReplicaSlots } from "./replica-slots.ts";

const CLOSES_AT_ONCE_COUNT = 32;
const PRODUCER_ACTIVE_MS = 300_000;
const DIRECTORY_FAILURE_TIMEOUT_MS = 30_000;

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
  /** `max.producer.states`. Default: `defaultProducerStatesCount`. */
  readonly producerStatesMaxCount?: number | undefined;
  /** `producer.id.active.ms`. Default 5 minutes. */
  readonly producerActiveMs?: number;
  /** Called on each use, because the settings may change. Default: Kafka's defaults. */
  readonly cleanerConfig?: () => LogCleanerConfig;
}

export class LevelLogs implements Logs {
  /** The batches that all logs have taken since the start. */
  appendedCount = 0;
  readonly cleanShutdownEpoch: BrokerEpoch;
  readonly reserves: DiskReserves;
  readonly #ports: Ports;
  readonly #directories: readonly DataDirectory[];
  /** The entries of `log.dirs` that could not be opened. */
  #deadPaths: readonly string[] = [];
  readonly #failureTimeoutMs: number;
  readonly #pool: StorePool;
  readonly #pending: PendingOperations;
  readonly #slots: ReplicaSlots;
  readonly #remover: ReplicaRemover;
  readonly #loader: ReplicaLoader;
  readonly #maintenance: LogMaintenance;
  readonly #parts: LogManagerParts;
  /** See `PartitionLog.jobHold`. */
  jobHoldMs: SharedResources["jobHoldMs"] = () => 0;
  readonly #cleaner: LogCleaner;
  readonly #quarantine: Quarantine;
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
    const shared: SharedResources = {
      tailBudget: new TailBudget(),
      producerBudget: new ProducerBudget({
        maxCount:
          options.producerStatesMaxCount ?? defaultProducerStatesCount(ports.heapLimitBytes),
        activeMs: options.producerActiveMs ?? PRODUCER_ACTIVE_MS,
      }),
      readAhead: new ReadAhead(undefined, new ReadPace(ports), new BufferPool(ports.poison)),
      indexes: new SegmentIndexes(),
      timeIndexes: new TimeIndexes(),
      checked: new CheckedBatches(),
      jobHoldMs: (replica, endOffset, moment) => this.jobHoldMs(replica, endOffset, moment),
      onCompacted: () => this.#cleaner.begin(),
      onAppended: (bytes, isCompacted) => {
        this.appendedCount++;
        if (isCompacted) this.#cleaner.onDirtied(bytes);
      },
    };
    const resizesJournals = options.journalMaxBytes === undefined;
    this.#slots = new ReplicaSlots(ports, directories, { resizesJournals });
    this.#parts = {
      ports,
      reserves,
      directories,
      pending,
      shared,
      pool: this.#pool,
      quarantine: this.#quarantine,
      slots: this.#slots,
      cleaner: this.#cleaner,
    };
    this.#remover = new ReplicaRemover(this.#parts);
    this.#loader = new ReplicaLoader(this.#parts, this.#remover);
    this.#maintenance = new LogMaintenance(this.#parts);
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
      await listReplicas(logs.#parts);
      for (const { path } of directories) reserves.keep(path);
      ports.meter.onCollect((set) => logs.#collect(set));
      logs.#maintenance.start();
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
    return this.#slots.onlineDirectories().flatMap(({ full, path }) => (full ? [path] : []));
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
      ({ key, spares }) => !this.#slots.lost.has(key) && spares.some(({ differs }) => differs),
    );
    return [...this.#slots.lost.values(), ...doubtful.map(({ name }) => name)];
  }

  get replicas(): readonly LocalReplica[] {
    return [...this.#slots.values()].map(({ name, directory }) => ({
      ...name,
      directoryId: directory.id,
    }));
  }

  recover(): Promise<RecoveryReport> {
    return this.#loader.recover();
  }

  async adoptCluster(clusterId: ClusterId): Promise<void> {
    for (const directory of this.#directories) await directory.adoptCluster(clusterId);
  }

  async raiseFormat(version: number): Promise<void> {
    for (const directory of this.#slots.onlineDirectories()) await directory.raiseFormat(version);
  }

  isLost({ topicId, partition }: TopicPartition): boolean {
    return this.#slots.lost.has(partitionKey(topicId, partition));
  }

  async open(
    replica: ReplicaName,
    config: TopicConfig,
    isRebuildable = () => false,
    inheritedProducersBelow?: ProducerId,
  ): Promise<PartitionLog> {
    this.#assertOpen();
    const slot = await this.#slots.getOrCreate(replica);
    slot.isRebuildable = isRebuildable;
    slot.inheritedProducersBelow = inheritedProducersBelow;
    return slot.serial.run(async () => {
      this.#assertOpen();
      const existing = slot.log;
      if (existing !== undefined && existing.failure === undefined) {
        existing.configure(config);
        return existing;
      }
      await this.#remover.discardSpares(slot);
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
      return this.#loader.open(slot, config, isRebuildable);
    });
  }

  delete(replica: TopicPartition): Promise<void> {
    return this.#remover.delete(replica);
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

  /** If this broker gets the replica before it restarts, it creates the replica in `path`. */
  prefer(replica: NamedPartition, path: string): void {
    this.#slots.prefer(replica, this.#directoryAt(path));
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
    const to = { directory, path: newReplicaPath(this.#ports.stores, path, replica) };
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
      await this.#remover.discard(key, { ...to, differs: false });
      try {
        await move.complete(open, () => {
          slot.log = undefined;
        });
        this.#slots.rehome(slot, to);
      } catch (error) {
        // A log that is partly closed must be verified before it is used again.
        slot.log?.fail(error);
        throw error;
      } finally {
        slot.spares = [{ ...(slot.path === to.path ? from : to), differs: false }];
        await this.#remover.discardSpares(slot);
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
    for (const { path: directory } of this.#slots.onlineDirectories()) {
      const freeBytes = await files.freeBytes(directory);
      const reserveBytes = this.reserves.of(directory).heldBytes;
      const totalBytes = await files.totalBytes(directory);
      const inodes = await files.inodes?.(directory);
      out.push({ directory, freeBytes, reserveBytes, totalBytes, inodes });
    }
    return out;
  }

  async close(options: { readonly cleanShutdownEpoch: BrokerEpoch | undefined }): Promise<void> {
    if (this.#closed) return;
    this.#closed = true;
    this.#maintenance.stop();
    await this.#maintenance.ticking;
    await this.#maintenance.relieving;
    await this.#maintenance.sweeper.running;
    await this.reserves.settled();
    await this.#cleaner.close();
    await this.#maintenance.drainJournals();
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
    const { count, limits } = this.#parts.shared.producerBudget;
    set("ottla_producer_states", {}, count);
    set("ottla_producer_states_max", {}, limits.maxCount);
    for (const { path: directory, journal } of this.#directories) {
      set("ottla_storage_journal_size_bytes", { directory }, journal.sizeBytes);
      set("ottla_storage_journal_memory_bytes", { directory }, journal.memoryBytes);
      set("ottla_storage_journal_lag_seconds", { directory }, journal.lagMs() / 1_000);
    }
  }

  #assertOpen(): void {
    if (this.#closed) throw new OttlaError("CLOSED", "the logs are closed");
  }

  /**
   * Replaces a replica on a dead drive with an empty one in another directory. Returns false while
   * the drive may still recover, or may hold the only copy.
   */
  async #leaveDeadDrive(slot: ReplicaSlot, isRebuildable: () => boolean): Promise<boolean> {
    const { directory: dead, key, name } = slot;
    const directory = this.#slots.leastLoadedDirectory();
    const isDead = dead.drive.hasFailedFor(this.#failureTimeoutMs);
    if (!isDead || directory.drive.failure !== undefined || !isRebuildable()) return false;
    const end = Math.max(dead.marks.get(key).end, slot.log?.durableEndOffset ?? 0);
    await slot.log?.abandon();
    const path = newReplicaPath(this.#ports.stores, directory.path, name);
    await this.#remover.discard(key, { directory, path, differs: false });
    // The mark comes first, so that the empty log counts as lost until it has caught up.
    directory.marks.set(key, { end, epoch: -1 });
    await directory.marks.write();
    await this.#ports.files.makeDirectory(path);
    this.#slots.rehome(slot, { directory, path });
    this.#ports.logger.warn("a replica of an offline log directory is rebuilt in another", {
      replica: key,
      from: dead.path,
      to: directory.path,
    });
    return true;
  }

  #directoryAt(path: string): DataDirectory {
    const directory = this.#directories.find((each) => each.path === path);
    assert(directory !== undefined, `${path} is an open entry of log.dirs`);
    return directory;
  }

  *#cleanerLogs(): Generator<CleanerLog, void, undefined> {
    for (const { key, name, directory, log } of this.#slots.values()) {
      if (log === undefined) continue;
      const { topic, partition } = name;
      const { draftBytes, path } = directory;
      yield { key, topic, partition, directory: path, draftBytes, log };
    }
  }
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
