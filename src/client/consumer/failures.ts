/** Reports failed messages to the application's `onError`, and pauses or skips them. */

import { onAbort } from "../../adapters/system/on-abort.ts";
import type { Offset } from "../../core/model/ids.ts";
import { isPromiseLike } from "../arguments.ts";
import type { ClusterClient } from "../cluster/cluster-client.ts";
import { waitingOf } from "../observability/consumer-health.ts";
import { DeserializationError } from "./core/messages.ts";
import type { PartitionState } from "./core/partition-state.ts";
import type { Deliveries } from "./core/unacknowledged.ts";
import type { ConsumerDriver } from "./driver.ts";
import type { Thrown } from "./group/driver.ts";
import type { ErrorHandler, MessageFailure } from "./types.ts";

export interface FailureParts {
  readonly cluster: ClusterClient;
  readonly driver: ConsumerDriver;
  readonly deliveries: Deliveries;
}

/** Delivered records of one partition, from `offset` up to but not including `end`. */
export interface Records {
  readonly state: PartitionState;
  readonly offset: Offset;
  readonly end: Offset;
}

/** False if the partition has moved to another member, which starts at the committed offset. */
export function isAssigned({ driver }: FailureParts, state: PartitionState): boolean {
  return driver.core.state(state.topic, state.partition) === state;
}

/** Makes `offset` the next record to deliver and the offset to commit. */
export function moveTo(parts: FailureParts, state: PartitionState, offset: Offset): void {
  parts.deliveries.forget(state);
  parts.driver.core.seek(state, offset);
  parts.driver.touch();
}

/**
 * `skip` for records whose partition was revoked since they failed. If it has come back before them,
 * or not at all, their pause ends and they are delivered again.
 */
export function skipReassigned(parts: FailureParts, { end, offset, state: old }: Records): void {
  const { driver } = parts;
  driver.pauses?.dropError(old, offset);
  const state = driver.core.state(old.topic, old.partition);
  if (state?.thrown.delete(offset) !== true) return;
  state.paused = state.isPauseRequested || state.thrown.size > 0;
  if (state.position === offset) moveTo(parts, state, end);
  driver.touch();
}

/** A stalled partition gives up its fetched batches, which would fill the buffer that others need. */
export function setStalled(
  { driver }: FailureParts,
  state: PartitionState,
  stalled: boolean,
): void {
  if (state.stalled === stalled) return;
  state.stalled = stalled;
  if (stalled) driver.core.rewind(state);
  driver.touch();
}

/** An outage fails every partition and key, so their process warnings are limited. */
const WARNING_INTERVAL_MS = 60_000;

/** The failures of one run or iteration. */
export class Failures {
  readonly #parts: FailureParts;
  readonly #onError: ErrorHandler | undefined;
  readonly #stop = new AbortController();
  readonly #removeListener: (() => void) | undefined;
  #fatal: Thrown | undefined;
  #warnedMs = Number.NEGATIVE_INFINITY;

  constructor(
    parts: FailureParts,
    onError: ErrorHandler | undefined,
    signal: AbortSignal | undefined,
  ) {
    this.#parts = parts;
    this.#onError = onError;
    if (signal?.aborted === true) this.#stop.abort(signal.reason);
    this.#removeListener = signal && onAbort(signal, () => this.#stop.abort(signal.reason));
  }

  /** Aborts with the application's signal, or at the first error that ends the run or iteration. */
  get signal(): AbortSignal {
    return this.#stop.signal;
  }

  get fatal(): Thrown | undefined {
    return this.#fatal;
  }

  get hasOnError(): boolean {
    return this.#onError !== undefined;
  }

  fail(error: unknown): void {
    this.#fatal ??= { error };
    this.#stop.abort();
  }

  /**
   * Ends the run or iteration if a callback's promise rejects. The promise is not awaited, because
   * `onError` may sleep before it resumes a partition, and other partitions continue meanwhile.
   */
  watch(result: unknown): void {
    if (isPromiseLike(result)) result.then(undefined, (error) => this.fail(error));
  }

  close(): void {
    this.#removeListener?.();
  }

  /** Pauses the partition at the records and calls `onError`. Throws what `onError` throws. */
  report({ end, offset, state }: Records, error: unknown): void {
    const parts = this.#parts;
    const { position, version } = state;
    let isReporting = true;
    let isSkipped = false;
    const skip = (): void => {
      if (!isAssigned(parts, state)) skipReassigned(parts, { state, offset, end });
      if (isSkipped || !isAssigned(parts, state) || state.position !== offset) return;
      isSkipped = true;
      state.paused = state.isPauseRequested;
      state.thrown.delete(offset);
      // A skip during the call keeps the fetched batches, so many bad records cost no refetches.
      if (isReporting && position === end && state.version === version) state.position = end;
      else moveTo(parts, state, end);
    };
    if (isAssigned(parts, state)) {
      parts.deliveries.forget(state);
      if (position === end) state.position = offset;
      else moveTo(parts, state, offset);
      state.paused = true;
    }
    try {
      this.callOnError(state, offset, error, skip);
    } finally {
      isReporting = false;
      const isUnmoved = !isSkipped && state.version === version;
      if (isUnmoved && isAssigned(parts, state)) moveTo(parts, state, offset);
      // A revocation may be waiting for the delivery.
      parts.driver.touch();
    }
  }

  /** Throws what `onError` throws. */
  callOnError(state: PartitionState, offset: Offset, error: unknown, skip: () => void): void {
    const { partition, topic } = state;
    const { observer } = this.#parts.cluster;
    if (state.paused) state.thrown.set(offset, error);
    observer.emit("error", { operation: "process", error, topic, partition, offset });
    const raw = error instanceof DeserializationError ? { raw: error.raw } : {};
    const failure = { topic, partition, offset, error, ...raw };
    // Not enumerable, so that a failure can be logged and compared as data.
    Object.defineProperty(failure, "skip", { value: skip });
    this.watch(this.#onError?.(failure as MessageFailure));
    this.#warn(state);
  }

  /** Reports a failed attempt that no `onError` will follow, because the retries have no limit. */
  onRetry({ offset, state }: Records, attempts: number, error: unknown): void {
    const { partition, topic } = state;
    state.retrying.set(offset, { attempts, error });
    // Doubling keeps an outage from flooding the log.
    if (Number.isInteger(Math.log2(attempts))) {
      this.#parts.cluster.observer.emit("error", {
        operation: "process",
        error,
        topic,
        partition,
        offset,
      });
    }
    this.#warn(state);
  }

  #warn(state: PartitionState): void {
    const { cluster } = this.#parts;
    const nowMs = cluster.nowMs();
    const sentence = nowMs - this.#warnedMs < WARNING_INTERVAL_MS ? undefined : waitingOf(state);
    if (sentence === undefined) return;
    this.#warnedMs = nowMs;
    cluster.observer.warnUnlessHeard("error", sentence);
  }
}
