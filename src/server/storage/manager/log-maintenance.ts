/**
 * The periodic work on all logs: probes the drives, writes marks and high watermarks, keeps space
 * free in the journals, closes idle databases, and merges small tables.
 */

import type { Timer } from "../../../ports/clock.ts";
import type { Ports } from "../../../ports/ports.ts";
import type { DataDirectory } from "../directory/data-directory.ts";
import type { DiskReserves } from "../directory/disk-reserves.ts";
import type { Quarantine } from "../directory/quarantine.ts";
import { inParallel } from "../in-parallel.ts";
import type { SharedResources } from "../log/log-context.ts";
import type { PendingOperations } from "../pending-operations.ts";
import type { StorePool } from "../segments/store-pool.ts";
import type { LogManagerParts } from "./manager-parts.ts";
import { ProducerTrimmer } from "./producer-trimmer.ts";
import type { ReplicaSlots } from "./replica-slots.ts";
import { TableSweeper } from "./table-sweeper.ts";

const TICK_MS = 1_000;
/** Idle logs and databases are checked once in this many ticks. */
const SLOW_TICKS_COUNT = 5;
/** A tick stores this many high watermarks, or more if the rest would wait for over five seconds. */
const WATERMARKS_COUNT = 256;
/** How many logs leave the journal, or are marked clean, at once. They share the fsync of their states. */
const LOGS_AT_ONCE_COUNT = 32;
/**
 * So few leave threads of the pool to the writes that clients wait for. More join as the journal fills,
 * because the clients would otherwise wait for space.
 */
const RELIEVING_LEAST_COUNT = 6;
/** How long a graceful shutdown drains the journals. The next start reads what is left. */
const DRAIN_MS = 1_000;

export class LogMaintenance {
  readonly #ports: Ports;
  readonly #reserves: DiskReserves;
  readonly #directories: readonly DataDirectory[];
  readonly #pool: StorePool;
  readonly #pending: PendingOperations;
  readonly #quarantine: Quarantine;
  readonly #slots: ReplicaSlots;
  readonly #shared: SharedResources;
  readonly #producers: ProducerTrimmer;
  readonly sweeper: TableSweeper;
  #tickTimer: Timer | undefined;
  #ticksCount = 0;
  #isTicking = false;
  #closed = false;
  /** The latest tick. */
  ticking: Promise<void> = Promise.resolve();
  /** Defined while logs move their batches out of a journal. */
  relieving: Promise<void> | undefined;

  constructor(parts: LogManagerParts) {
    this.#ports = parts.ports;
    this.#reserves = parts.reserves;
    this.#directories = parts.directories;
    this.#pool = parts.pool;
    this.#pending = parts.pending;
    this.#quarantine = parts.quarantine;
    this.#slots = parts.slots;
    this.#shared = parts.shared;
    this.sweeper = new TableSweeper(parts);
    this.#producers = new ProducerTrimmer(parts.ports, parts.shared.producerBudget);
  }

  start(): void {
    this.#tickTimer = this.#ports.timers.every(TICK_MS, () => this.#tick());
    for (const { journal } of this.#directories) journal.onNearlyFull = () => this.#relieve();
  }

  /** Starts no more work. `ticking`, `relieving` and the sweeper may still be in progress. */
  stop(): void {
    this.#closed = true;
    this.#tickTimer?.cancel();
    this.sweeper.stop();
  }

  async drainJournals(): Promise<void> {
    const { clock } = this.#ports;
    const deadlineMs = clock.monotonicMs() + DRAIN_MS;
    const keys = this.#directories.flatMap(({ full, journal }) => (full ? [] : journal.replicas()));
    await inParallel(keys, LOGS_AT_ONCE_COUNT, async (key) => {
      if (clock.monotonicMs() >= deadlineMs) return;
      const left = this.#slots.get(key)?.log?.leaveJournal();
      // A failure has already taken the log offline.
      await left?.catch(() => undefined);
    });
  }

  #tick(): void {
    this.#producers.tick();
    if (this.#isTicking || this.#closed) return;
    this.#isTicking = true;
    this.ticking = this.#work().finally(() => {
      this.#isTicking = false;
    });
  }

  async #work(): Promise<void> {
    const slow = this.#ticksCount++ % SLOW_TICKS_COUNT === 0;
    const watermarksCount = Math.max(WATERMARKS_COUNT, this.#slots.size / SLOW_TICKS_COUNT);
    this.#shared.tailBudget.trimIdle();
    this.#shared.readAhead.trimIdle();
    this.#shared.checked.tick();
    for (const directory of this.#directories) {
      directory.journal.trim(directory.isShort);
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
        if (!directory.full) await directory.states.flushHighWatermarks(watermarksCount);
      } catch (error) {
        this.#failDirectory(directory, error);
      }
    }
    this.#relieve();
    if (!slow) return;
    this.#reserves.grow();
    this.sweeper.wake();
    await inParallel([...this.#slots.values()], LOGS_AT_ONCE_COUNT, async ({ log }) => {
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

  #relieve(): void {
    if (this.#closed) return;
    this.relieving ??= this.#relieveJournals().finally(() => {
      this.relieving = undefined;
    });
  }

  /** Keeps space free in the journals. It may take longer than a tick, so no tick waits for it. */
  async #relieveJournals(): Promise<void> {
    for (const directory of this.#directories) await this.#relieveJournal(directory);
  }

  async #relieveJournal(directory: DataDirectory): Promise<void> {
    const { journal } = directory;
    const running = new Set<Promise<void>>();
    let onEnded = (): void => undefined;
    for (const key of journal.overdue()) {
      if (this.#closed || directory.full) break;
      // The batches of a log that is offline or not open stay in the journal until it is loaded.
      const relieved = this.#slots.get(key)?.log?.relieveJournal();
      if (relieved === undefined) continue;
      running.add(relieved);
      void relieved.finally(() => running.delete(relieved) && onEnded());
      while (
        running.size >= Math.max(RELIEVING_LEAST_COUNT, journal.pressure * LOGS_AT_ONCE_COUNT)
      ) {
        await new Promise<void>((resolve) => (onEnded = resolve));
      }
    }
    await Promise.all(running);
  }

  /** Takes all logs of a directory offline, because its states or marks cannot be written. */
  #failDirectory(directory: DataDirectory, error: unknown): void {
    for (const slot of this.#slots.values()) {
      if (slot.directory === directory) slot.log?.fail(error);
    }
  }
}
