/**
 * Measures this broker's storage for its heartbeats. An idle broker has no operations to time, so it
 * makes a test write when the controller needs to compare disks.
 */
import { utf8 } from "../base/bytes.ts";
import type { DiskReport } from "../metadata/session-messages.ts";
import { STUCK_MS } from "../model/slow-disk.ts";
import type { Ports } from "../ports/ports.ts";

export interface DiskWatchOptions {
  readonly directories: () => readonly string[];
  /** The age of the oldest operation in progress, by the name of each part of the storage. */
  readonly pendingMs: () => Readonly<Record<string, number>>;
}

const PROBE_PAUSE_MS = 500;
/** For this long, a successful test write proves that the disk works. */
const PROOF_MS = 1_500;
/** A slow operation is remembered for one to two windows, because a busy disk has quick moments. */
const WINDOW_MS = 10_000;

export class DiskWatch {
  readonly #ports: Ports;
  readonly #options: DiskWatchOptions;
  #probe: { readonly sinceMs: number; readonly done: Promise<void> } | undefined;
  #probed = { atMs: Number.NEGATIVE_INFINITY, succeeded: false };
  #window = { number: 0, slowestMs: 0, slowestBeforeMs: 0 };
  #warnedMs = Number.NEGATIVE_INFINITY;
  #closed = false;

  constructor(ports: Ports, options: DiskWatchOptions) {
    this.#ports = ports;
    this.#options = options;
  }

  report(): DiskReport {
    const nowMs = this.#ports.clock.monotonicMs();
    let [slowest, pendingMs] = ["", 0];
    for (const [part, ms] of Object.entries(this.#options.pendingMs())) {
      if (ms > pendingMs) [slowest, pendingMs] = [part, Math.ceil(ms)];
    }
    const stuck = pendingMs > STUCK_MS ? slowest : "";
    if (stuck !== "" && nowMs - this.#warnedMs >= WINDOW_MS) {
      this.#warnedMs = nowMs;
      this.#ports.logger.warn("a storage operation is slow", { storage: stuck, pendingMs });
    }
    const probingMs = nowMs - (this.#probe?.sinceMs ?? nowMs);
    const slowestMs = this.#remember(Math.max(pendingMs, probingMs));
    const isProven = this.#probed.succeeded && nowMs - this.#probed.atMs <= PROOF_MS;
    return { pendingMs, stuck, slowestMs: isProven ? slowestMs : undefined };
  }

  /** Starts a test write to each directory, unless one is running or has just ended. */
  probe(): void {
    const { clock, files } = this.#ports;
    const sinceMs = clock.monotonicMs();
    if (this.#closed || this.#probe !== undefined) return;
    if (sinceMs - this.#probed.atMs < PROBE_PAUSE_MS) return;
    const writes = this.#options
      .directories()
      .map((directory) => files.replace(`${directory}/latency-probe`, utf8("ok\n")));
    const done = Promise.allSettled(writes).then((results) => {
      const atMs = clock.monotonicMs();
      this.#remember(atMs - sinceMs);
      this.#probed = { atMs, succeeded: results.some(({ status }) => status === "fulfilled") };
      this.#probe = undefined;
    });
    this.#probe = { sinceMs, done };
  }

  async close(): Promise<void> {
    this.#closed = true;
    await this.#probe?.done;
  }

  /** Returns the slowest recent operation, this one included. */
  #remember(latencyMs: number): number {
    const number = Math.floor(this.#ports.clock.monotonicMs() / WINDOW_MS);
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
