/** Loads the logs of replicas, and verifies those that were not closed cleanly or have failed. */

import type { TopicConfig } from "../../../core/config/topic-config.ts";
import { toOttlaError } from "../../../core/model/errors.ts";
import type { Ports } from "../../../ports/ports.ts";
import type { LogCleaner } from "../cleaner/log-cleaner.ts";
import type { DiskReserves } from "../directory/disk-reserves.ts";
import { addLosses } from "../directory/unreported-losses.ts";
import { inParallel } from "../in-parallel.ts";
import { continuation } from "../journal/replay.ts";
import { LevelPartitionLog } from "../log/level-partition-log.ts";
import type { LogContext, SharedResources } from "../log/log-context.ts";
import { type LoadMode, loadLog } from "../log/log-loading.ts";
import type { PartitionLog, RecoveryReport } from "../log-api.ts";
import type { PendingOperations } from "../pending-operations.ts";
import type { StorePool } from "../segments/store-pool.ts";
import type { LogManagerParts } from "./manager-parts.ts";
import type { ReplicaRemover } from "./replica-remover.ts";
import type { ReplicaSlot, ReplicaSlots } from "./replica-slots.ts";

const RECOVERIES_AT_ONCE_COUNT = 4;
/** A replica counts as damaged after this many consecutive storage errors during verification. */
const FAILED_VERIFICATIONS_COUNT = 3;
/** Verifying a log writes a barrier, and up to 1 MiB of batches from the journal. */
const VERIFY_BYTES = 1536 * 1024;

interface LoadReport {
  readonly truncated: RecoveryReport["truncated"][number] | undefined;
  readonly damaged: RecoveryReport["damaged"][number] | undefined;
}

export class ReplicaLoader {
  readonly #ports: Ports;
  readonly #reserves: DiskReserves;
  readonly #pool: StorePool;
  readonly #pending: PendingOperations;
  readonly #slots: ReplicaSlots;
  readonly #shared: SharedResources;
  readonly #cleaner: LogCleaner;
  readonly #remover: ReplicaRemover;

  constructor(parts: LogManagerParts, remover: ReplicaRemover) {
    this.#ports = parts.ports;
    this.#reserves = parts.reserves;
    this.#pool = parts.pool;
    this.#pending = parts.pending;
    this.#slots = parts.slots;
    this.#shared = parts.shared;
    this.#cleaner = parts.cleaner;
    this.#remover = remover;
  }

  async recover(): Promise<RecoveryReport> {
    const unclean = [...this.#slots.values()].filter((slot) => !this.#isClean(slot));
    const reports: LoadReport[] = [];
    // Without a mark and a state, nothing says how long a log was.
    const incomplete = unclean.filter(
      ({ directory: { marks, states }, key }) => marks.areUnknown && !states.get(key).head,
    );
    await inParallel(unclean, RECOVERIES_AT_ONCE_COUNT, async (slot) => {
      try {
        const report = await slot.serial.run(() => this.#verify(slot));
        reports.push(report);
        if (report.truncated || this.#slots.lost.has(slot.key)) incomplete.push(slot);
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
    if (incomplete.length > 0) await this.#recordLosses(incomplete);
    const report: RecoveryReport = {
      verified: reports.length,
      truncated: reports.flatMap(({ truncated }) => truncated ?? []),
      damaged: reports.flatMap(({ damaged }) => damaged ?? []),
    };
    this.#ports.logger.info("logs recovered", {
      verified: report.verified,
      truncated: report.truncated.length,
      damaged: report.damaged.length,
      lost: this.#slots.lost.size,
    });
    return report;
  }

  async open(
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
      if (end >= marks.get(slot.key).end && !marks.damaged) this.#slots.lost.delete(slot.key);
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
      await this.#remover.quarantine(slot, slot.damage, isRebuildable);
      return this.open(slot, config, isRebuildable);
    }
    const result = await loadLog(this.#context(slot), "trust");
    if (result.type === "damaged") {
      this.#noteDamage(slot, result.reason);
      return this.open(slot, config, isRebuildable);
    }
    this.#noteLost(slot, result.lost);
    const log = new LevelPartitionLog(this.#context(slot), result.log, config, this.#shared);
    // The cleaner may pick the log before its caller has it.
    log.jobHold = (end, against) =>
      this.#shared.jobHoldMs(slot.name, end, { against, isDiskFull: log.isDiskFull });
    slot.log = log;
    if (log.isCompacted) this.#cleaner.begin();
    return log;
  }

  async #recordLosses(slots: readonly ReplicaSlot[]): Promise<void> {
    const { files, logger } = this.#ports;
    for (const [directory, own] of Map.groupBy(slots, (slot) => slot.directory.path)) {
      await addLosses(
        files,
        directory,
        own.map(({ key }) => key),
      ).catch((error: unknown) => {
        const reason = toOttlaError(error).message;
        logger.warn("the list of incomplete logs could not be saved", { directory, reason });
      });
    }
  }

  #isClean({ key, directory }: ReplicaSlot): boolean {
    const { head, damaged } = directory.states.get(key);
    const cleanEnd = head?.cleanEnd ?? undefined;
    if (damaged || head?.cut || cleanEnd === undefined) return false;
    const { end, hasGap } = continuation(directory.journal.batchesOf(key), cleanEnd);
    return !hasGap && end >= directory.marks.get(key).end;
  }

  #context({ key, name, directory, path, inheritedProducersBelow }: ReplicaSlot): LogContext {
    return {
      ports: this.#ports,
      pool: this.#pool,
      producerBudget: this.#shared.producerBudget,
      pending: this.#pending,
      directory,
      reserve: this.#reserves.of(directory.path),
      replica: name,
      key,
      path,
      inheritedProducersBelow,
    };
  }

  /** The latest check decides, because lost data may have been refetched. */
  #noteLost({ key, name }: ReplicaSlot, lost: boolean): void {
    if (lost) this.#slots.lost.set(key, name);
    else this.#slots.lost.delete(key);
  }

  #noteDamage(slot: ReplicaSlot, reason: string): void {
    slot.damage = reason;
    this.#slots.lost.set(slot.key, slot.name);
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
      if (full) await this.#reserves.of(path).makeRoom(VERIFY_BYTES);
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
      await this.#remover.quarantine(slot, message, isRebuildable);
      slot.failedVerificationsCount = 0;
      return loadLog(this.#context(slot), "trust");
    }
  }
}
