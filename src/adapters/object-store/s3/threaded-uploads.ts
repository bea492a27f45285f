/**
 * Hands streams to a thread that hashes, signs, encrypts and sends them. S3 needs an object's length and
 * MD5 before its first byte, so the thread collects it. On the event loop's heap, that much memory would
 * cause full garbage collections.
 */
import { join } from "node:path";
import { Worker } from "node:worker_threads";
import { OttlaError } from "../../../core/model/errors.ts";
import type { ObjectStream, Pace } from "../../../ports/object-store.ts";
import { Semaphore } from "../../../server/concurrency/semaphore.ts";
import { PACKAGE_ROOT } from "../../system/package-root.ts";
import { groupsOf, unavailable } from "../store-calls.ts";
import type { UploadAnswer, UploadCall, UploadThreadData } from "./upload-messages.ts";

/** Always the built code, because the package has no sources. */
const THREAD_FILE = join(PACKAGE_ROOT, "dist/adapters/object-store/s3/upload-thread.js");
const SHARED_BYTES = 2 ** 20;
/** An idle thread ends, which frees its memory. */
const IDLE_MS = 60_000;

type Target = Omit<UploadThreadData, "shared">;

interface Upload {
  readonly worker: Worker;
  readonly key: string;
  readonly pace: Pace;
  waiting?: { readonly resolve: () => void; readonly reject: (error: unknown) => void };
  failure?: unknown;
}

export class ThreadedUploads {
  readonly #target: Target;
  /** Shared, not transferred: the first detached buffer makes V8 discard all code that touches bytes. */
  readonly #shared = Buffer.from(new SharedArrayBuffer(SHARED_BYTES));
  readonly #sharedTurns = new Semaphore(1);
  readonly #uploads = new Map<number, Upload>();
  #worker: Worker | undefined;
  #idleTimer: NodeJS.Timeout | undefined;
  #nextId = 0;

  constructor(target: Target) {
    this.#target = target;
  }

  async put(key: string, { pieces, pace }: ObjectStream): Promise<void> {
    this.#worker ??= this.#start(key);
    const upload: Upload = { worker: this.#worker, key, pace };
    const id = this.#nextId++;
    this.#uploads.set(id, upload);
    clearTimeout(this.#idleTimer);
    upload.worker.ref();
    try {
      for await (const piece of pieces) {
        for (const group of groupsOf(piece, SHARED_BYTES)) {
          await this.#sharedTurns.run(() =>
            ask(upload, { id, type: "append", bytes: this.#share(group) }),
          );
        }
      }
      await ask(upload, { id, type: "send", key });
    } finally {
      tell(upload, { id, type: "end" });
      this.#uploads.delete(id);
      if (this.#uploads.size === 0) this.#onIdle();
    }
  }

  #share(parts: readonly Uint8Array[]): number {
    let end = 0;
    for (const part of parts) {
      // `fill` is a memcpy. `set` copies unaligned bytes into shared memory one by one.
      this.#shared.fill(part, end, end + part.length);
      end += part.length;
    }
    return end;
  }

  #start(key: string): Worker {
    const { location, options } = this.#target;
    const workerData: UploadThreadData = {
      location,
      options: { ...options, environment: { ...options.environment } },
      shared: this.#shared,
    };
    try {
      const worker = new Worker(THREAD_FILE, { name: "uploads", workerData });
      return worker
        .on("message", (answer: UploadAnswer) => this.#onAnswer(answer))
        .on("error", (error: unknown) => this.#onEnded(worker, error))
        .on("exit", (code) => this.#onEnded(worker, `exit code ${code}`));
    } catch (cause) {
      throw this.#threadError(key, cause);
    }
  }

  #onAnswer(answer: UploadAnswer): void {
    const { id } = answer;
    const upload = this.#uploads.get(id);
    if (upload === undefined) return;
    if (answer.type === "done") upload.waiting?.resolve();
    else if (answer.type === "failed") fail(upload, new OttlaError(answer.code, answer.message));
    else {
      upload.pace(answer.bytes).then(
        (bytes) => tell(upload, { id, type: "allow", bytes }),
        (error: unknown) => fail(upload, error),
      );
    }
  }

  #onIdle(): void {
    this.#worker?.unref();
    this.#idleTimer = setTimeout(() => {
      void this.#worker?.terminate();
      this.#worker = undefined;
    }, IDLE_MS).unref();
  }

  /** The next upload starts a new thread. */
  #onEnded(worker: Worker, cause: unknown): void {
    if (this.#worker === worker) this.#worker = undefined;
    for (const upload of this.#uploads.values()) {
      if (upload.worker === worker) fail(upload, this.#threadError(upload.key, cause));
    }
  }

  #threadError(key: string, cause: unknown): OttlaError {
    const why = `the upload thread failed (${String(cause)})`;
    return unavailable(this.#target.location.url, `write ${key}`, why, cause);
  }
}

function tell({ worker }: Upload, call: UploadCall): void {
  worker.postMessage(call);
}

function ask(upload: Upload, call: UploadCall): Promise<void> {
  if (upload.failure !== undefined) return Promise.reject(upload.failure);
  return new Promise((resolve, reject) => {
    upload.waiting = { resolve, reject };
    tell(upload, call);
  });
}

function fail(upload: Upload, error: unknown): void {
  upload.failure ??= error;
  upload.waiting?.reject(error);
}
