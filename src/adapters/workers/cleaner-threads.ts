/** Runs the log cleaner's per-record work on one low-priority thread for each cleaning. */
import { join } from "node:path";
import { Worker } from "node:worker_threads";
import { OttlaError } from "../../core/model/errors.ts";
import type { Offset } from "../../core/model/ids.ts";
import type {
  CleanedBatches,
  CleaningRules,
  MappedBatches,
  OpenBatch,
} from "../../core/record/batch-cleaner.ts";
import type { OffsetMapOptions } from "../../core/record/offset-map.ts";
import type { BackgroundCleaner, BatchCleaners } from "../../ports/batch-cleaners.ts";
import { PACKAGE_ROOT } from "../system/package-root.ts";
import type { CleanerAnswer, CleanerCall } from "./cleaner-thread.ts";

/** Always the built code, because the package has no sources. */
const THREAD_FILE = join(PACKAGE_ROOT, "dist", "adapters", "workers", "cleaner-thread.js");
const WORD_BYTES = 8;

export const cleanerThreads: BatchCleaners = {
  open: (options, signal, isUrgent) => new CleanerThread(options, signal, isUrgent),
};

interface Waiting {
  readonly resolve: (result: MappedBatches | CleanedBatches) => void;
  readonly reject: (error: OttlaError) => void;
}

class CleanerThread implements BackgroundCleaner {
  readonly #worker: Worker;
  readonly #isUrgent: () => boolean;
  /**
   * The buffer is reused, because fresh memory costs as much as the copy into it. It is shared
   * rather than transferred: the first detached buffer makes V8 discard all compiled code that
   * touches bytes. That is the whole record path, and a busy broker needs ten seconds to recompile
   * it.
   */
  #buffer = new SharedArrayBuffer(0);
  #waiting: Waiting | undefined;
  #closed: OttlaError | undefined;

  constructor(options: OffsetMapOptions, signal: AbortSignal, isUrgent: () => boolean) {
    this.#isUrgent = isUrgent;
    this.#worker = new Worker(THREAD_FILE, { name: "log-cleaner", workerData: options });
    this.#worker.on("message", (answer: CleanerAnswer) => this.#onAnswer(answer));
    this.#worker.on("error", (error: unknown) => this.#onEnded(error));
    this.#worker.on("exit", (code) => this.#onEnded(`exit code ${code}`));
    const end = (): void => {
      this.#close(new OttlaError("CLOSED", "the cleaning has ended"));
      void this.#worker.terminate();
    };
    if (signal.aborted) end();
    else signal.addEventListener("abort", end, { once: true });
  }

  map(batches: readonly OpenBatch[], from: Offset): Promise<MappedBatches> {
    return this.#call({ from }, batches) as Promise<MappedBatches>;
  }

  clean(batches: readonly OpenBatch[], rules: CleaningRules): Promise<CleanedBatches> {
    return this.#call({ rules }, batches) as Promise<CleanedBatches>;
  }

  #call(
    call: CleanerCall["call"],
    batches: readonly OpenBatch[],
  ): Promise<MappedBatches | CleanedBatches> {
    if (this.#closed !== undefined) return Promise.reject(this.#closed);
    return new Promise((resolve, reject) => {
      this.#waiting = { resolve, reject };
      const isUrgent = this.#isUrgent();
      const message: CleanerCall = { call, isUrgent, batches: this.#copied(batches) };
      this.#worker.postMessage(message);
    });
  }

  /** Posting a view would copy the whole buffer behind it, so the records go into shared memory. */
  #copied(batches: readonly OpenBatch[]): readonly OpenBatch[] {
    const size = batches.reduce((sum, { section }) => sum + section.length + WORD_BYTES, 0);
    if (this.#buffer.byteLength < size) this.#buffer = new SharedArrayBuffer(2 * size);
    const bytes = new Uint8Array(this.#buffer);
    let end = 0;
    return batches.map(({ header, section }) => {
      // V8 copies into shared memory byte by byte, seven times slower, unless source and target
      // have the same word alignment.
      const from = end + ((section.byteOffset - end) & (WORD_BYTES - 1));
      end = from + section.length;
      bytes.set(section, from);
      return { header, section: bytes.subarray(from, end) };
    });
  }

  #onAnswer(result: CleanerAnswer): void {
    const waiting = this.#waiting;
    this.#waiting = undefined;
    if ("refusal" in result) waiting?.reject(new OttlaError("CORRUPT_MESSAGE", result.refusal));
    else waiting?.resolve(result);
  }

  #onEnded(cause: unknown): void {
    const message = `the log cleaner's thread ended: ${String(cause)}`;
    this.#close(new OttlaError("UNKNOWN_SERVER_ERROR", message, { cause }));
  }

  #close(error: OttlaError): void {
    this.#closed ??= error;
    this.#waiting?.reject(this.#closed);
    this.#waiting = undefined;
  }
}
