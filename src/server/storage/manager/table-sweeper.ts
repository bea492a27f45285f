/**
 * Merges the tables of segments that were loaded with many files. An opening merges only a few, and
 * a segment may never be opened again. Each segment is visited once, one at a time.
 */
import { toOttlaError } from "../../../core/model/errors.ts";
import type { Segment } from "../segments/segment.ts";
import type { LogManagerParts } from "./manager-parts.ts";

/** A segment with fewer files is not worth closing. */
const FILES_COUNT_MIN = 40;
const PAUSE_MS_MIN = 5;
/** The wait after a pass in which a merge failed. */
const RETRY_MS = 60_000;

export class TableSweeper {
  readonly #parts: LogManagerParts;
  readonly #swept = new WeakSet<Segment>();
  readonly #abort = new AbortController();
  /** Defined during a pass. */
  running: Promise<void> | undefined;

  constructor(parts: LogManagerParts) {
    this.#parts = parts;
  }

  /** Starts a pass over the segments that have not been visited, unless one is in progress. */
  wake(): void {
    const { ports } = this.#parts;
    if (ports.stores.mergeTables === undefined || this.#abort.signal.aborted) return;
    this.running ??= this.#pass()
      .catch((error: unknown) => {
        if (!this.#abort.signal.aborted) ports.fatal("merging tables failed", error);
      })
      .finally(() => {
        this.running = undefined;
      });
  }

  stop(): void {
    this.#abort.abort();
  }

  async #pass(): Promise<void> {
    const { ports, slots } = this.#parts;
    const errors: string[] = [];
    for (const { log } of slots.values()) {
      for (const segment of log?.segments ?? []) {
        if (!segment.onDisk || this.#swept.has(segment)) continue;
        // An offline log may be about to be quarantined.
        const isGone = (): boolean => segment.isGone || log?.failure !== undefined;
        await this.#sweep(segment.path, isGone).then(
          () => this.#swept.add(segment),
          (error: unknown) => errors.push(toOttlaError(error).message),
        );
        if (this.#abort.signal.aborted) return;
      }
    }
    if (errors.length === 0) return;
    const report = { segmentsCount: errors.length, error: errors[0], retryMs: RETRY_MS };
    ports.logger.warn("the small tables of some segments could not be merged", report);
    await ports.timers.sleep(RETRY_MS, this.#abort.signal);
  }

  async #sweep(path: string, isGone: () => boolean): Promise<void> {
    const { pool, ports } = this.#parts;
    if (isGone()) return;
    if ((await this.#paced(() => ports.files.list(path))).length < FILES_COUNT_MIN) return;
    let freedCount = 0;
    for (;;) {
      const merged = await this.#paced(() => pool.mergeTables(path, isGone));
      if (merged === undefined) return;
      ports.meter.count("ottla_storage_merged_tables_total", {}, merged.freedCount);
      freedCount += merged.freedCount;
      if (merged.unreadable.length > 0) {
        const report = { tablesCount: merged.unreadable.length, error: merged.unreadable[0] };
        ports.logger.warn("unreadable tables were left out of a merge", report);
      }
      if (merged.freedCount === 0) break;
    }
    if (freedCount > 0) ports.logger.info("merged a segment's small tables", { path, freedCount });
  }

  /** Pauses for as long as `work` took, so a slow or busy disk slows the sweep. */
  async #paced<Result>(work: () => Promise<Result>): Promise<Result> {
    const { clock, timers } = this.#parts.ports;
    const startedMs = clock.monotonicMs();
    const result = await work();
    await timers.sleep(Math.max(PAUSE_MS_MIN, clock.monotonicMs() - startedMs), this.#abort.signal);
    return result;
  }
}
