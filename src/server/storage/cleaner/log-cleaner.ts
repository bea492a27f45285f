/**
 * The log cleaner of one broker (`log.cleaner.*`). It repeatedly picks the dirtiest compacted log
 * and runs `compaction-pass.ts` on it, a few logs at a time. A log that cannot be cleaned is
 * skipped until it is reopened or reconfigured, and the others continue.
 *
 * The state topics have a loop of their own, so that they never wait for a large user topic.
 *
 * Each broker cleans its own replicas, up to the offset that it knows to be committed. Replicas may
 * therefore hold different records, but they always agree on the latest value of each key.
 */

import { AssertionError } from "../../../core/base/assert.ts";
import type { TopicConfig } from "../../../core/config/topic-config.ts";
import { toOttlaError } from "../../../core/model/errors.ts";
import { hasDeleteHorizon } from "../../../core/record/batch.ts";
import type { Ports } from "../../../ports/ports.ts";
import type { LevelPartitionLog } from "../log/level-partition-log.ts";
import type { Segment } from "../segments/segment.ts";
import type { Cleanable } from "./cleanable.ts";
import { CompactionPass, NoSpaceToClean } from "./compaction-pass.ts";
import { CleanerPace, sleep } from "./pace.ts";

/** The current settings. All except `enabled` may change while the broker runs. */
export interface LogCleanerConfig {
  /** `log.cleaner.enable` */
  readonly enabled: boolean;
  /** `log.cleaner.threads`: the number of concurrent cleanings. */
  readonly cleaningsAtOnceCount: number;
  /** `log.cleaner.backoff.ms` */
  readonly backoffMs: number;
  /** `log.cleaner.dedupe.buffer.size`, shared by all cleanings. */
  readonly bufferBytes: number;
  /** `log.cleaner.io.buffer.load.factor` */
  readonly loadFactor: number;
  /** `log.cleaner.io.max.bytes.per.second`, read and written bytes together. */
  readonly bytesPerSecond: number;
}

export const DEFAULT_LOG_CLEANER_CONFIG: LogCleanerConfig = {
  enabled: true,
  cleaningsAtOnceCount: 1,
  backoffMs: 15_000,
  bufferBytes: 128 * 1024 * 1024,
  loadFactor: 0.9,
  bytesPerSecond: Number.MAX_VALUE,
};

export interface LogCleanerOptions {
  readonly config: () => LogCleanerConfig;
  readonly logs: () => Iterable<CleanerLog>;
}

export interface CleanerLog {
  readonly key: string;
  readonly topic: string;
  readonly partition: number;
  /** The log directory. */
  readonly directory: string;
  /** How many bytes a cleaning may write to that directory now. */
  readonly draftBytes: number;
  readonly log: LevelPartitionLog;
}

interface Candidate {
  readonly entry: CleanerLog;
  readonly cleanable: Cleanable;
  readonly delaySeconds: number;
}

/** The cleaning of either the state topics or all others. */
interface Loop {
  readonly isForState: boolean;
  readonly pace: CleanerPace;
  /** The running cleanings, by `slotOf`. */
  readonly running: Map<string, Promise<void>>;
  /** Log directories for which the out-of-space warning has been logged. */
  full: ReadonlySet<string>;
  lastRunMs: number;
  maxDirtyRatio: number;
  maxDelaySeconds: number;
}

interface Uncleanable {
  readonly entry: CleanerLog;
  readonly config: TopicConfig;
}

const HASH_KEY_BYTES = 16;
/** The longest backoff for state topics. */
const STATE_BACKOFF_MS = 1_000;
/** After a cleaning that made no progress, the log is skipped for this long. */
const PAUSE_MS = 1_000;
/** After running out of space, a log is retried once this multiple of the written bytes is free. */
const RETRY_SPACE_FACTOR = 1.5;
/** With a smaller buffer, cleanings would rewrite the same bytes too often. */
const BUFFER_BYTES_MIN = 64 * 1024;

export class LogCleaner {
  readonly #ports: Ports;
  readonly #options: LogCleanerOptions;
  readonly #loops: readonly Loop[];
  readonly #abort = new AbortController();
  readonly #uncleanable = new Map<string, Uncleanable>();
  /** Logs that are skipped until the given time. */
  readonly #notBeforeMs = new Map<string, number>();
  /** Logs whose cleaning ran out of space, and the free space that a retry needs. */
  readonly #neededBytes = new Map<string, number>();
  #turning: Promise<unknown> | undefined;
  #last = { seconds: 0, recopied: 0, utilization: 0 };

  constructor(ports: Ports, options: LogCleanerOptions) {
    this.#ports = ports;
    this.#options = options;
    this.#loops = [false, true].map((isForState) => ({
      isForState,
      running: new Map(),
      full: new Set(),
      lastRunMs: ports.clock.monotonicMs(),
      maxDirtyRatio: 0,
      maxDelaySeconds: 0,
      pace: new CleanerPace({
        clock: ports.clock,
        timers: ports.timers,
        bytesPerSecond: () => this.#options.config().bytesPerSecond,
      }),
    }));
    const most = (of: (loop: Loop) => number): number => Math.max(...this.#loops.map(of));
    ports.meter.onCollect((set) => {
      const dirtyRatio = most(({ maxDirtyRatio }) => maxDirtyRatio);
      set("kafka_log_logcleanermanager_max_dirty_percent", {}, dirtyRatio * 100);
      const idleMs = most(({ lastRunMs }) => ports.clock.monotonicMs() - lastRunMs);
      set("kafka_log_logcleanermanager_time_since_last_run_ms", {}, idleMs);
      for (const [logDirectory, { count, bytes }] of this.#uncleanableByDirectory()) {
        const labels = { logDirectory };
        set("kafka_log_logcleanermanager_uncleanable_partitions_count", labels, count);
        set("kafka_log_logcleanermanager_uncleanable_bytes", labels, bytes);
      }
      set("kafka_log_logcleaner_cleaner_recopy_percent", {}, this.#last.recopied * 100);
      set("kafka_log_logcleaner_max_clean_time_secs", {}, this.#last.seconds);
      set("kafka_log_logcleaner_max_buffer_utilization_percent", {}, this.#last.utilization * 100);
      const delaySeconds = most(({ maxDelaySeconds }) => maxDelaySeconds);
      set("kafka_log_logcleaner_max_compaction_delay_secs", {}, delaySeconds);
    });
  }

  /** Starts the cleaner when the first compacted log appears. Other brokers never run it. */
  begin(): void {
    if (this.#turning !== undefined || this.#abort.signal.aborted) return;
    if (!this.#options.config().enabled) return;
    const turns = this.#loops.map((loop) => this.#turn(loop));
    this.#turning = Promise.all(turns).catch((error: unknown) => {
      this.#ports.fatal("the log cleaner failed", error);
    });
  }

  /** A compacted log has grown. */
  onDirtied(bytes: number): void {
    for (const { pace } of this.#loops) pace.appended(bytes);
  }

  /** The logs, which are closed next, abort the running cleanings themselves. */
  async close(): Promise<void> {
    this.#abort.abort();
    for (const { log } of this.#options.logs()) log.compaction.abort();
    await this.#turning;
    for (const { running } of this.#loops) await Promise.all(running.values());
  }

  async #turn(loop: Loop): Promise<void> {
    const { isForState, pace, running } = loop;
    const { signal } = this.#abort;
    // Keep one backoff sleep at a time. A sleep continues when a finished cleaning ends the wait,
    // so they would pile up.
    let idle: Promise<void> | undefined;
    let hasRested = true;
    while (!signal.aborted) {
      const { cleaningsAtOnceCount, backoffMs } = this.#options.config();
      if (isForState ? cleaningsAtOnceCount > 0 : running.size < cleaningsAtOnceCount) {
        const candidate = await this.#pick(loop);
        if (signal.aborted) return;
        if (candidate !== undefined) {
          if (hasRested) pace.begin();
          hasRested = false;
          this.#start(loop, candidate);
          continue;
        }
      }
      hasRested = running.size === 0;
      const restMs = isForState ? Math.min(backoffMs, STATE_BACKOFF_MS) : backoffMs;
      idle ??= sleep(this.#ports.timers, Math.max(1, restMs), signal).then(() => {
        idle = undefined;
      });
      await Promise.race([idle, ...running.values()]);
    }
  }

  #start({ pace, running }: Loop, candidate: Candidate): void {
    const slot = slotOf(candidate.entry);
    const cleaning = this.#clean(candidate, pace)
      .catch((error: unknown) => this.#ports.fatal("a log could not be cleaned", error))
      .then(() => {
        running.delete(slot);
      });
    running.set(slot, cleaning);
  }

  /**
   * Picks the dirtiest of the logs that exceed the maximum compaction lag or the minimum dirty
   * ratio.
   */
  async #pick(loop: Loop): Promise<Candidate | undefined> {
    const nowMs = this.#ports.clock.wallMs();
    loop.lastRunMs = this.#ports.clock.monotonicMs();
    let best: Candidate | undefined;
    let maxDirtyRatio = 0;
    let maxDelaySeconds = 0;
    const full = new Set<string>();
    const entries = [...this.#options.logs()];
    this.#forgetDeleted(entries);
    for (const entry of entries) {
      const { log } = entry;
      if ((log.config.isStateTopic ?? false) !== loop.isForState) continue;
      if (log.isCompacted && !this.#hasSpace(entry)) {
        if (!loop.full.has(entry.directory) && !full.has(entry.directory)) this.#warnFull(entry);
        full.add(entry.directory);
      }
      if (loop.running.has(slotOf(entry)) || !this.#mayClean(entry)) continue;
      const cleanable = log.compaction.cleanable(nowMs);
      if (cleanable === undefined || cleanable.dirtyRatio === 0) continue;
      const { minCleanableDirtyRatio, maxCompactionLagMs } = log.config;
      maxDirtyRatio = Math.max(maxDirtyRatio, cleanable.dirtyRatio);
      let delaySeconds = 0;
      if (maxCompactionLagMs < Number.MAX_SAFE_INTEGER) {
        try {
          const earliestMs = await this.#earliestMs(entry, cleanable.dirty);
          delaySeconds = Math.max(0, nowMs - earliestMs - maxCompactionLagMs) / 1_000;
        } catch (error) {
          this.#onError(entry, error);
          continue;
        }
        maxDelaySeconds = Math.max(maxDelaySeconds, delaySeconds);
      }
      if (delaySeconds === 0 && cleanable.dirtyRatio <= minCleanableDirtyRatio) continue;
      if (this.#abort.signal.aborted) continue;
      if (best === undefined || cleanable.dirtyRatio > best.cleanable.dirtyRatio) {
        best = { entry, cleanable, delaySeconds };
      }
    }
    loop.maxDirtyRatio = maxDirtyRatio;
    loop.maxDelaySeconds = maxDelaySeconds;
    loop.full = full;
    return best;
  }

  #forgetDeleted(entries: readonly CleanerLog[]): void {
    for (const notes of [this.#uncleanable, this.#notBeforeMs, this.#neededBytes]) {
      if (notes.size === 0) continue;
      const keys = new Set(entries.map(({ key }) => key));
      for (const key of notes.keys()) if (!keys.has(key)) notes.delete(key);
    }
  }

  /**
   * Warns once for the whole directory. Its logs keep growing and will fill the remaining space.
   */
  #warnFull({ directory, topic, partition }: CleanerLog): void {
    const fields = { directory, topic, partition };
    this.#ports.logger.warn("log compaction is paused: not enough disk space", fields);
  }

  #hasSpace({ key, draftBytes }: CleanerLog): boolean {
    return draftBytes > (this.#neededBytes.get(key) ?? 0);
  }

  #mayClean(entry: CleanerLog): boolean {
    const { key, log } = entry;
    if (!this.#hasSpace(entry)) return false;
    // A pass removes tombstones by the clock, unless they wait only for the replicas.
    const needsClock = !log.config.isStateTopic || log.config.deleteRetentionMs > 0;
    if (this.#ports.clock.isUnconfirmed && needsClock) return false;
    const nowMs = this.#ports.clock.monotonicMs();
    if (nowMs < (this.#notBeforeMs.get(key) ?? nowMs)) return false;
    this.#notBeforeMs.delete(key);
    const bad = this.#uncleanable.get(key);
    if (bad === undefined) return true;
    if (bad.entry.log === log && bad.config === log.config) return false;
    this.#uncleanable.delete(key);
    return true;
  }

  /** Timestamp of the oldest dirty segment's first record, as Kafka estimates it (KIP-354). */
  async #earliestMs({ log }: CleanerLog, dirty: readonly Segment[]): Promise<number> {
    let earliestMs = Number.MAX_SAFE_INTEGER;
    for (const segment of dirty) {
      if (segment.firstTimestamp === undefined) {
        const header = await log.firstHeader(segment);
        const timestamp =
          header === undefined || hasDeleteHorizon(header)
            ? header?.maxTimestamp
            : header.baseTimestamp;
        segment.firstTimestamp = timestamp ?? -1;
      }
      if (segment.firstTimestamp > 0) earliestMs = Math.min(earliestMs, segment.firstTimestamp);
    }
    return earliestMs;
  }

  /** Rejects only if there is a bug. */
  async #clean({ entry, cleanable }: Candidate, pace: CleanerPace): Promise<void> {
    const { clock, logger, random } = this.#ports;
    const { log, topic, partition } = entry;
    const { bufferBytes, loadFactor, cleaningsAtOnceCount } = this.#options.config();
    const beganMs = clock.monotonicMs();
    try {
      const report = await log.compaction.clean((compactable, signal) =>
        new CompactionPass(compactable, cleanable, {
          pace,
          signal,
          hashKey: random.bytes(HASH_KEY_BYTES),
          bufferBytes: Math.max(BUFFER_BYTES_MIN, bufferBytes / Math.max(1, cleaningsAtOnceCount)),
          loadFactor: Math.min(Math.max(loadFactor, 0.1), 0.95),
        }).run(),
      );
      if (!report.completed) {
        this.#pause(entry);
        return;
      }
      this.#neededBytes.delete(entry.key);
      const { from, to, bytesRead, bytesWritten, recordsWithoutKeyCount } = report;
      const seconds = (clock.monotonicMs() - beganMs) / 1_000;
      const recopied = bytesRead === 0 ? 0 : bytesWritten / bytesRead;
      this.#last = { seconds, recopied, utilization: report.bufferUtilization };
      const figures = { from, to, bytesRead, bytesWritten, seconds };
      logger.info("log cleaned", { topic, partition, ...figures });
      if (recordsWithoutKeyCount > 0) {
        const records = recordsWithoutKeyCount;
        logger.warn("records without key were removed by compaction", {
          topic,
          partition,
          records,
        });
      }
    } catch (error) {
      this.#onError(entry, error);
    }
  }

  #onError(entry: CleanerLog, thrown: unknown): void {
    if (thrown instanceof AssertionError) throw thrown;
    const { key, log, topic, partition } = entry;
    const { code, message } = toOttlaError(thrown);
    // The log is offline or closed, or retention deleted the segment that was being read.
    if (log.failure !== undefined || code === "CLOSED" || code === "OFFSET_OUT_OF_RANGE") {
      this.#pause(entry);
      return;
    }
    const fields = { topic, partition, code, message };
    // The cleaned size of a log is known only after cleaning it.
    if (thrown instanceof NoSpaceToClean) {
      this.#neededBytes.set(key, RETRY_SPACE_FACTOR * thrown.draftBytes);
    }
    if (code === "CORRUPT_MESSAGE" || code === "LIMIT_EXCEEDED" || code === "INVALID_CONFIG") {
      this.#uncleanable.set(key, { entry, config: log.config });
      this.#ports.logger.error("a log cannot be compacted and is skipped", fields);
      return;
    }
    this.#pause(entry);
    this.#ports.logger.warn("log compaction was aborted", fields);
  }

  /** Skips the log for a while, so that the cause of the interruption can pass. */
  #pause({ key }: CleanerLog): void {
    this.#notBeforeMs.set(key, this.#ports.clock.monotonicMs() + PAUSE_MS);
  }

  #uncleanableByDirectory(): Map<string, { count: number; bytes: number }> {
    const sums = new Map<string, { count: number; bytes: number }>();
    for (const { directory } of this.#options.logs()) sums.set(directory, { count: 0, bytes: 0 });
    for (const { key, directory, log } of this.#options.logs()) {
      if (this.#uncleanable.get(key)?.entry.log !== log) continue;
      const sum = sums.get(directory) as { count: number; bytes: number };
      sum.count++;
      sum.bytes += log.sizeBytes;
    }
    return sums;
  }
}

/** One log of each state topic is cleaned at a time, so a large `__scheduled` delays no other topic. */
function slotOf({ key, log, topic }: CleanerLog): string {
  return log.config.isStateTopic ? topic : key;
}
