/**
 * Keeps WebAssembly zstd off a broker's event loop. Small inputs take less time than a round trip to
 * a thread and run in place; all others go to one worker thread, which exits when it is idle.
 */
import { join } from "node:path";
import { Worker } from "node:worker_threads";
import { OttlaError } from "../../core/model/errors.ts";
import { PACKAGE_ROOT } from "../system/package-root.ts";
import type { ZstdAnswer, ZstdCall } from "./zstd-thread.ts";
import { wasmZstd, type ZstdEngine } from "./zstd-wasm.ts";

/** Always the built code: Node 20 cannot run the sources. */
const THREAD_FILE = join(PACKAGE_ROOT, "dist", "adapters", "codecs", "zstd-thread.js");
/** Each of these takes well under a millisecond. */
const INLINE_DECOMPRESS_BYTES = 128 * 1024;
const INLINE_COMPRESS_BYTES = 16 * 1024;
const INLINE_LEVEL = 3;
/** WebAssembly memory never shrinks, so only the thread's exit frees it. */
const IDLE_MS = 30_000;

export class ThreadedZstd implements ZstdEngine {
  /** The thread takes one call at a time. */
  #lastCall: Promise<unknown> = Promise.resolve();
  #worker: Worker | undefined;
  #idle: NodeJS.Timeout | undefined;
  #answer: ((answer: ZstdAnswer | undefined) => void) | undefined;

  compress: ZstdEngine["compress"] = async (bytes, level) => {
    const isSmall = bytes.length <= INLINE_COMPRESS_BYTES && level <= INLINE_LEVEL;
    const result = isSmall ? undefined : await this.#call([bytes], { level });
    return result ?? wasmZstd.compress(bytes, level);
  };

  decompress: ZstdEngine["decompress"] = async (frames, maxBytes) => {
    const isSmall = frames.length === 1 && (frames[0]?.sizeBytes ?? 0) <= INLINE_DECOMPRESS_BYTES;
    const parts = frames.map(({ bytes }) => bytes);
    const result = isSmall ? undefined : await this.#call(parts, { maxBytes });
    return result ?? wasmZstd.decompress(frames, maxBytes);
  };

  /**
   * Returns undefined if the thread died. The input may be valid, so the caller then does the work.
   */
  #call(
    parts: readonly Uint8Array[],
    options: { readonly level: number } | { readonly maxBytes: number },
  ): Promise<Uint8Array | undefined> {
    const result = this.#lastCall.then(async () => {
      clearTimeout(this.#idle);
      const worker = this.#worker ?? this.#start();
      worker.ref();
      const answer = await new Promise<ZstdAnswer | undefined>((resolve) => {
        this.#answer = resolve;
        worker.postMessage({ bytes: ownCopy(parts), ...options } satisfies ZstdCall);
      });
      worker.unref();
      this.#idle = setTimeout(() => this.#stop(worker), IDLE_MS).unref();
      if (answer === undefined || "bytes" in answer) return answer?.bytes;
      if (answer.isTooLarge) throw new OttlaError("LIMIT_EXCEEDED", answer.failure);
      throw new Error(answer.failure);
    });
    this.#lastCall = result.then(
      () => undefined,
      () => undefined,
    );
    return result;
  }

  #start(): Worker {
    const worker = new Worker(THREAD_FILE, { name: "zstd" });
    worker.on("message", (answer: ZstdAnswer) => this.#answer?.(answer));
    worker.on("error", () => this.#stop(worker));
    worker.on("exit", () => this.#stop(worker));
    this.#worker = worker;
    return worker;
  }

  #stop(worker: Worker): void {
    if (this.#worker !== worker) return;
    this.#worker = undefined;
    this.#answer?.(undefined);
    void worker.terminate();
  }
}

/** Posting a view would copy the whole buffer behind it. */
function ownCopy(parts: readonly Uint8Array[]): Uint8Array {
  const bytes = new Uint8Array(parts.reduce((sum, { length }) => sum + length, 0));
  let at = 0;
  for (const part of parts) {
    bytes.set(part, at);
    at += part.length;
  }
  return bytes;
}
