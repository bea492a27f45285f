/**
 * Runs the log cleaner's per-record work on one low-priority thread for each cleaning. Starting a
 * thread and compiling its code costs as much as cleaning tens of megabytes, so the thread of a small
 * cleaning stays for the next one.
 */
import { join } from "node:path";
import { Worker } from "node:worker_threads";
import { OttlaError } from "../../core/model/errors.ts";
import type { CleanedBatches, MappedBatches, OpenBatch } from "../../core/record/batch-cleaner.ts";
import { OFFSET_MAP_ENTRY_BYTES, type OffsetMapOptions } from "../../core/record/offset-map.ts";
import type { BackgroundCleaner, BatchCleaners } from "../../ports/batch-cleaners.ts";
import { PACKAGE_ROOT } from "../system/package-root.ts";
import type { CleanerAnswer, CleanerCall, CleanerStart } from "./cleaner-thread.ts";

/** Always the built code, because the package has no sources. */
const THREAD_FILE = join(PACKAGE_ROOT, "dist", "adapters", "workers", "cleaner-thread.js");
const WORD_BYTES = 8;
/** A thread with a larger map or buffer ends with its cleaning, which frees that memory at once. */
const KEPT_BYTES_MAX = 16 * 1024 * 1024;
/** Longer than the default `log.cleaner.backoff.ms`. */
const SPARE_MS = 20_000;

let spare: { readonly thread: CleanerThread; readonly timer: NodeJS.Timeout } | undefined;

export const cleanerThreads: BatchCleaners = {
  open(options, signal, isUrgent): BackgroundCleaner {
    const thread = takeSpare() ?? new CleanerThread();
    thread.begin(options);
    const mapBytes = (options.entriesCountMax / options.loadFactor) * OFFSET_MAP_ENTRY_BYTES;
    const end = (): void => {
      const isSmall = Math.min(mapBytes, options.bytes) + thread.bufferBytes <= KEPT_BYTES_MAX;
      if (isSmall && thread.isReady && spare === undefined) {
        thread.rest();
        spare = { thread, timer: setTimeout(() => takeSpare()?.end(), SPARE_MS).unref() };
      } else thread.end();
    };
    if (signal.aborted) end();
    else signal.addEventListener("abort", end, { once: true });
    // After the abort, the thread may belong to another cleaning.
    const ask = (call: CleanerCall["call"], batches: readonly OpenBatch[]) =>
      signal.aborted
        ? Promise.reject(ended())
        : thread.call({ call, batches, isUrgent: isUrgent() });
    return {
      map: (batches, from) => ask({ from }, batches) as Promise<MappedBatches>,
      clean: (batches, rules) => ask({ rules }, batches) as Promise<CleanedBatches>,
    };
  },
};

function takeSpare(): CleanerThread | undefined {
  const { thread, timer } = spare ?? {};
  clearTimeout(timer);
  spare = undefined;
  return thread?.isReady ? thread : undefined;
}

function ended(): OttlaError {
  return new OttlaError("CLOSED", "the cleaning has ended");
}

interface Waiting {
  readonly resolve: (result: MappedBatches | CleanedBatches) => void;
  readonly reject: (error: OttlaError) => void;
}

class CleanerThread {
  readonly #worker = new Worker(THREAD_FILE, { name: "log-cleaner" });
  /**
   * The buffer is reused, because fresh memory costs as much as the copy into it. It is shared
   * rather than transferred: the first detached buffer makes V8 discard all compiled code that
   * touches bytes. That is the whole record path, and a busy broker needs ten seconds to recompile
   * it.
   */
  #buffer = new SharedArrayBuffer(0);
  #waiting: Waiting | undefined;
  #closed: OttlaError | undefined;

  constructor() {
    this.#worker.on("message", (answer: CleanerAnswer) => this.#onAnswer(answer));
    this.#worker.on("error", (error: unknown) => this.#onEnded(error));
    this.#worker.on("exit", (code) => this.#onEnded(`exit code ${code}`));
  }

  /** It runs, and owes no answer that another cleaning could take for its own. */
  get isReady(): boolean {
    return this.#closed === undefined && this.#waiting === undefined;
  }

  get bufferBytes(): number {
    return this.#buffer.byteLength;
  }

  /** Starts a cleaning with an empty map. */
  begin(options: OffsetMapOptions): void {
    this.#worker.ref();
    this.#worker.postMessage({ options } satisfies CleanerStart);
  }

  /** Lets the process exit while the thread waits for a cleaning. */
  rest(): void {
    this.#worker.unref();
  }

  end(): void {
    this.#close(ended());
    void this.#worker.terminate();
  }

  call(message: CleanerCall): Promise<MappedBatches | CleanedBatches> {
    if (this.#closed !== undefined) return Promise.reject(this.#closed);
    return new Promise((resolve, reject) => {
      this.#waiting = { resolve, reject };
      this.#worker.postMessage({ ...message, batches: this.#copied(message.batches) });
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
