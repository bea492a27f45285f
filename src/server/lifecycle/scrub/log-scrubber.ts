/**
 * Reads this broker's segments in the background, so that damage is found while other
 * replicas still have the records. A damaged replica is repaired as after a failed read: it is
 * quarantined and copied from the leader.
 */
import { AssertionError } from "../../../core/base/assert.ts";
import { type OttlaError, toOttlaError } from "../../../core/model/errors.ts";
import type { BrokerId, Offset } from "../../../core/model/ids.ts";
import type { Ports } from "../../../ports/ports.ts";
import type { ReplicaHost } from "../../replication/replica-host.ts";
import type { ReplicaManager } from "../../replication/replica-manager.ts";
import type { LevelLogs } from "../../storage/manager/level-logs.ts";
import { repairObstacle } from "./repair-policy.ts";

export interface LogScrubberOptions {
  readonly self: BrokerId;
  readonly logs: Pick<LevelLogs, "logOf" | "oldestPendingMs">;
  readonly replicas: Pick<ReplicaManager, "get" | "hosts">;
  readonly hasController: () => boolean;
  /** Reads a broker setting. It is called on each use, because the settings may change. */
  readonly setting: (key: string) => number;
}

const RATE = "log.scrub.io.max.bytes.per.second";
const INTERVAL = "log.scrub.interval.ms";

const CHUNK_BYTES = 512 * 1024;
/** Opening a segment's database counts as this many bytes, so that small segments are paced too. */
const OPENING_BYTES = 1024 * 1024;
/** The first pass waits until a starting broker has opened its logs and caught up. */
const FIRST_PASS_MS = 30_000;
/** The longest sleep, after which the settings and the findings are looked at again. */
const STEP_MS = 1_000;
/** The scrubber waits while another storage operation has taken this long. */
const BUSY_DISK_MS = 100;
/** A repair that must wait is tried again after one to two times this. */
const RETRY_MS = 10_000;
/** Between passes, the logs that were offline or on a full disk are tried at this interval. */
const POSTPONED_MS = 60_000;

interface Range {
  readonly host: ReplicaHost;
  readonly baseOffset: Offset;
  readonly endOffset: Offset;
}

interface Finding {
  /** Where the read failed. */
  readonly offset: Offset;
  /** A second read has failed too. */
  isConfirmed: boolean;
  dueMs: number;
}

export class LogScrubber {
  readonly #ports: Ports;
  readonly #options: LogScrubberOptions;
  readonly #abort = new AbortController();
  readonly #findings = new Map<ReplicaHost, Finding>();
  #postponed: Range[] = [];
  #checkedMs = 0;
  #running: Promise<void> | undefined;
  #passesCount = 0;

  constructor(ports: Ports, options: LogScrubberOptions) {
    this.#ports = ports;
    this.#options = options;
    ports.meter.onCollect((set) => {
      const confirmed = [...this.#findings.values()].filter(({ isConfirmed }) => isConfirmed);
      set("ottla_storage_damaged_replicas", {}, confirmed.length);
    });
  }

  start(): void {
    this.#running ??= this.#run().catch((error: unknown) => {
      if (!this.#abort.signal.aborted) this.#ports.fatal("the log scrubber failed", error);
    });
  }

  /** Resolves once the scrubber no longer uses the logs. */
  async close(): Promise<void> {
    this.#abort.abort();
    await this.#running;
  }

  async #run(): Promise<void> {
    const { clock } = this.#ports;
    const { setting } = this.#options;
    for (let sinceMs = clock.monotonicMs(); ;) {
      await this.#step(STEP_MS);
      const waitMs = Math.min(
        setting(INTERVAL),
        this.#passesCount === 0 ? FIRST_PASS_MS : Infinity,
      );
      if (setting(RATE) === 0) continue;
      const nowMs = clock.monotonicMs();
      if (nowMs - sinceMs >= waitMs) {
        sinceMs = nowMs;
        await this.#pass();
      } else if (nowMs - this.#checkedMs >= POSTPONED_MS) await this.#checkAll(this.#postponed);
    }
  }

  /** Starts at a random segment, so that a broker that restarts often still reaches all of them. */
  async #pass(): Promise<void> {
    const { logs, replicas } = this.#options;
    const ranges = [...replicas.hosts()].flatMap((host) => {
      const { segments = [], storedEndOffset = 0 } = logs.logOf(host.name) ?? {};
      // Later batches wait for the next pass, so that a busy log cannot keep this one from ending.
      return segments
        .map(({ baseOffset, endOffset }) => ({
          host,
          baseOffset,
          endOffset: Math.min(endOffset, storedEndOffset),
        }))
        .filter(({ baseOffset, endOffset }) => baseOffset < endOffset);
    });
    const first = ranges.length === 0 ? 0 : this.#ports.random.below(ranges.length);
    await this.#checkAll([...ranges.slice(first), ...ranges.slice(0, first)]);
    this.#passesCount++;
    this.#ports.meter.count("ottla_storage_scrub_passes_total", {}, 1);
  }

  async #checkAll(ranges: readonly Range[]): Promise<void> {
    this.#postponed = [];
    for (const range of ranges) await this.#check(range);
    this.#checkedMs = this.#ports.clock.monotonicMs();
  }

  async #check({ host, baseOffset, endOffset }: Range): Promise<void> {
    let owedBytes = OPENING_BYTES;
    for (let offset = baseOffset; offset < endOffset && !this.#findings.has(host);) {
      await this.#throttle(owedBytes);
      const read = await this.#read(host, offset);
      if (read.type === "failed") {
        const dueMs = this.#ports.clock.monotonicMs() + STEP_MS;
        this.#findings.set(host, { offset, isConfirmed: false, dueMs });
      }
      if (read.type === "unavailable" && this.#isHosted(host))
        this.#postponed.push({ host, baseOffset: offset, endOffset });
      if (read.type !== "sound") return;
      offset = read.endOffset;
      owedBytes = read.sizeBytes;
    }
  }

  async #read(host: ReplicaHost, offset: Offset): Promise<ReadResult> {
    const log = this.#options.logs.logOf(host.name);
    // Opening a segment on a full disk would use the reserve.
    if (log === undefined || log !== host.log || log.diskFull) return { type: "unavailable" };
    try {
      const read = await log.checkStored(offset, CHUNK_BYTES);
      if (read === undefined) return { type: "removed" };
      this.#ports.meter.count("ottla_storage_scrub_bytes_total", {}, read.sizeBytes);
      return { type: "sound", ...read };
    } catch (thrown) {
      if (thrown instanceof AssertionError) throw thrown;
      const error = toOttlaError(thrown);
      const isPassing = error.code === "CLOSED" || error.code === "DISK_FULL";
      return isPassing ? { type: "unavailable" } : { type: "failed", error };
    }
  }

  async #throttle(bytes: number): Promise<void> {
    const { logs, setting } = this.#options;
    for (let owedBytes = bytes; owedBytes >= 1;) {
      const bytesPerMs = setting(RATE) / 1_000;
      const waitMs = Math.min(STEP_MS, Math.ceil(owedBytes / bytesPerMs));
      await this.#step(waitMs);
      owedBytes -= waitMs * bytesPerMs;
    }
    while (logs.oldestPendingMs() > BUSY_DISK_MS) await this.#step(STEP_MS);
  }

  /** Sleeps, and then deals with the findings that are due. */
  async #step(waitMs: number): Promise<void> {
    const { clock, random, timers } = this.#ports;
    await timers.sleep(waitMs, this.#abort.signal);
    for (const [host, finding] of this.#findings) {
      if (finding.dueMs > clock.monotonicMs()) continue;
      if (await this.#settle(host, finding)) this.#findings.delete(host);
      // Damaged replicas of one partition must not keep trying at the same moment.
      else finding.dueMs = clock.monotonicMs() + RETRY_MS + random.below(RETRY_MS);
    }
  }

  /** Reads the place again, and repairs it if possible. Returns whether the finding is settled. */
  async #settle(host: ReplicaHost, finding: Finding): Promise<boolean> {
    const { logger, meter } = this.#ports;
    const { hasController } = this.#options;
    const { topic, partition } = host.name;
    if (!this.#isHosted(host)) return true;
    const read = await this.#read(host, finding.offset);
    if (read.type !== "failed") return read.type !== "unavailable";
    const obstacle = hasController() ? this.#obstacle(host) : "there is no active controller";
    if (!finding.isConfirmed) {
      finding.isConfirmed = true;
      meter.count("ottla_storage_scrub_errors_total", {}, 1);
      logger.error("the scrubber found a damaged segment", {
        topic,
        partition,
        offset: finding.offset,
        reason: read.error.message,
        action:
          obstacle === undefined
            ? "None: the replica is copied again from the leader."
            : `The replica stays in use and is not repaired yet, because ${obstacle}.`,
      });
    }
    return obstacle === undefined && (await this.#repair(host, read.error));
  }

  /**
   * The replica leaves the ISR first, and then checks that enough others have stayed in it. If
   * several damaged replicas leave at once, each therefore keeps its log and joins again.
   */
  async #repair(host: ReplicaHost, error: OttlaError): Promise<boolean> {
    let isStarted = false;
    const condemn = async (): Promise<void> => {
      if (this.#obstacle(host) !== undefined) return;
      this.#options.logs.logOf(host.name)?.failAsDamaged(error);
      isStarted = true;
    };
    // It rejects if the replica has gone offline or was removed.
    await host.pause(condemn, this.#abort.signal).catch(() => undefined);
    return isStarted;
  }

  #isHosted(host: ReplicaHost): boolean {
    return this.#options.replicas.get(host.name.topicId, host.name.partition) === host;
  }

  #obstacle({ assignment: { config, state } }: ReplicaHost): string | undefined {
    return repairObstacle(state, this.#options.self, config.minInsyncReplicas);
  }
}

type ReadResult =
  | { readonly type: "sound"; readonly endOffset: Offset; readonly sizeBytes: number }
  | { readonly type: "failed"; readonly error: OttlaError }
  /** No segment holds the offset any more. */
  | { readonly type: "removed" }
  | { readonly type: "unavailable" };
