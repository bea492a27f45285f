/** Whether a log is online, offline after a storage error, or closed. */
import { OttlaError, toOttlaError } from "../../../core/model/errors.ts";
import { isRefusal, storageError } from "../storage-error.ts";
import type { LogContext } from "./log-context.ts";

export class LogHealth {
  readonly #context: LogContext;
  readonly #onOffline: (error: OttlaError) => void;
  /** Directory removals and checkpoint writes. Only closing and truncation wait for them. */
  readonly #background = new Set<Promise<void>>();
  #failure: OttlaError | undefined;
  #closed = false;
  #needsFullVerification = false;

  /** `onOffline` is called once, with the storage error that took the log offline. */
  constructor(context: LogContext, onOffline: (error: OttlaError) => void) {
    this.#context = context;
    this.#onOffline = onOffline;
  }

  get failure(): OttlaError | undefined {
    return this.#failure;
  }

  get isUsable(): boolean {
    return this.#failure === undefined && !this.#closed;
  }

  /** A read failed, so every batch must be verified before the log is used again. */
  get needsFullVerification(): boolean {
    return this.#needsFullVerification;
  }

  assertUsable(): void {
    if (this.#failure !== undefined) throw this.offlineError();
    if (this.#closed) throw new OttlaError("CLOSED", `${this.#context.key}: the log is closed`);
  }

  offlineError(): OttlaError {
    return new OttlaError("KAFKA_STORAGE_ERROR", `${this.#context.key} is offline`, {
      cause: this.#failure,
    });
  }

  markClosed(): void {
    this.#closed = true;
  }

  /** Takes the log offline. Errors after the first one, or after closing, are ignored. */
  fail(thrown: unknown): void {
    if (!this.isUsable) return;
    const { ports, key } = this.#context;
    const error = storageError(thrown, key);
    this.#failure = error;
    ports.logger.error("replica went offline after a storage error", {
      replica: key,
      code: error.code,
      reason: error.message,
    });
    this.#onOffline(error);
  }

  /** Takes the log offline after a failed read and returns the error for the reader. */
  readFailed(error: unknown): unknown {
    // The damage may be anywhere, even far below the last checkpoint.
    this.#needsFullVerification = true;
    this.fail(error);
    // LevelDB's errors concern only this broker. The reader gets a retriable code, so that it can
    // try another replica.
    return toOttlaError(error).code === "CORRUPT_MESSAGE" ? error : this.offlineError();
  }

  /** Awaits `work`. A disk error takes the log offline; a refusal is only rethrown. */
  async guarded<Result>(work: Promise<Result>): Promise<Result> {
    try {
      return await work;
    } catch (error) {
      if (isRefusal(error)) throw error;
      this.fail(error);
      throw error;
    }
  }

  /** Tracks work that no caller awaits. If it fails, the log goes offline. */
  inBackground(work: Promise<void>): void {
    const handled = work
      .catch((error: unknown) => this.fail(error))
      .finally(() => this.#background.delete(handled));
    this.#background.add(handled);
  }

  backgroundSettled(): Promise<unknown> {
    return Promise.all(this.#background);
  }
}
