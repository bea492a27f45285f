/**
 * Measures this broker's storage for its heartbeats. An idle broker has no operations to time, so it
 * makes a test write when the controller needs to compare disks.
 */

import { utf8 } from "../../core/base/bytes.ts";
import type { DiskReport } from "../../core/metadata/session-messages.ts";
import { SLOW } from "../../core/model/slow-brokers.ts";
import type { Ports } from "../../ports/ports.ts";

export interface DiskWatchOptions {
  /** `report` is called at least this often, unless the event loop is late. */
  readonly intervalMs: number;
  readonly directories: () => readonly string[];
  /** The age of the oldest operation in progress, by the name of each part of the storage. */
  readonly pendingMs: () => Readonly<Record<string, number>>;
}

export class DiskWatch {
  readonly #ports: Ports;
  readonly #options: DiskWatchOptions;
  #probe: { readonly sinceMs: number; readonly done: Promise<void> } | undefined;
  #probed = { atMs: Number.NEGATIVE_INFINITY, succeeded: false, tookMs: 0 };
  #window = { number: 0, slowestMs: 0, slowestBeforeMs: 0 };
  #reportedMs: number | undefined;
  #delays: { readonly atMs: number; readonly lateMs: number }[] = [];
  #warnedMs = Number.NEGATIVE_INFINITY;
  #closed = false;

  constructor(ports: Ports, options: DiskWatchOptions) {
    this.#ports = ports;
    this.#options = options;
  }

  report(): DiskReport {
    const nowMs = this.#ports.clock.monotonicMs();
    let [slowest, ageMs] = ["", 0];
    for (const [part, ms] of Object.entries(this.#options.pendingMs())) {
      if (ms > ageMs) [slowest, ageMs] = [part, ms];
    }
    const pendingMs = Math.ceil(this.#withoutCpuWaits(ageMs, nowMs));
    const stuck = pendingMs > SLOW.stuckMs ? slowest : "";
    if (stuck !== "" && nowMs - this.#warnedMs >= SLOW.lastingMs) {
      this.#warnedMs = nowMs;
      this.#ports.logger.warn("a storage operation is slow", { storage: stuck, pendingMs });
    }
    const probingMs = nowMs - (this.#probe?.sinceMs ?? nowMs);
    const slowestMs = this.#remember(Math.max(ageMs, probingMs));
    const isProven = this.#probed.succeeded && nowMs - this.#probed.atMs <= SLOW.disk.proofMs;
    return { pendingMs, stuck, slowestMs: isProven ? slowestMs : undefined };
  }

  /** The time for one sync, from a test write that is running or has just ended. */
  get syncMs(): number | undefined {
    const nowMs = this.#ports.clock.monotonicMs();
    if (this.#probe === undefined && nowMs - this.#probed.atMs > SLOW.disk.proofMs)
      return undefined;
    const probingMs = nowMs - (this.#probe?.sinceMs ?? nowMs);
    // A test write syncs the file and then its directory.
    return Math.round(Math.max(this.#probed.tookMs, probingMs) / 2);
  }

  /** Starts a test write to each directory, unless one is running or has just ended. */
  probe(): void {
    const { clock, files } = this.#ports;
    const sinceMs = clock.monotonicMs();
    if (this.#closed || this.#probe !== undefined) return;
    if (sinceMs - this.#probed.atMs < SLOW.tickMs) return;
    const writes = this.#options
      .directories()
      .map((directory) => files.replace(`${directory}/latency-probe`, utf8("ok\n")));
    const done = Promise.allSettled(writes).then((results) => {
      const atMs = clock.monotonicMs();
      this.#remember(atMs - sinceMs);
      this.#probed = {
        atMs,
        tookMs: atMs - sinceMs,
        succeeded: results.some(({ status }) => status === "fulfilled"),
      };
      this.#probe = undefined;
    });
    this.#probe = { sinceMs, done };
  }

  async close(): Promise<void> {
    this.#closed = true;
    await this.#probe?.done;
  }

  /** The part of an operation's age that is due to the disk. A busy broker is not a slow disk. */
  #withoutCpuWaits(ageMs: number, nowMs: number): number {
    const lateMs = nowMs - (this.#reportedMs ?? nowMs) - this.#options.intervalMs;
    this.#reportedMs = nowMs;
    if (lateMs > SLOW.disk.lateMs) this.#delays.push({ atMs: nowMs, lateMs });
    if (ageMs > SLOW.disk.excusedMs) this.#delays = [];
    this.#delays = this.#delays.filter(({ atMs }) => atMs > nowMs - ageMs);
    const waitedMs = this.#delays.reduce((sum, delay) => sum + delay.lateMs, 0);
    return Math.max(0, ageMs - SLOW.disk.lateTimes * waitedMs);
  }

  /** Returns the slowest recent operation, this one included. */
  #remember(latencyMs: number): number {
    const number = Math.floor(this.#ports.clock.monotonicMs() / SLOW.lastingMs);
    const last = this.#window;
    if (number !== last.number) {
      const slowestBeforeMs = number === last.number + 1 ? last.slowestMs : 0;
      this.#window = { number, slowestMs: 0, slowestBeforeMs };
    }
    const window = this.#window;
    window.slowestMs = Math.max(window.slowestMs, Math.ceil(latencyMs));
    return Math.max(window.slowestMs, window.slowestBeforeMs);
  }
}
