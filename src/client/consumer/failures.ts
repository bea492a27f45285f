/** Reports failed messages to the application's `onError`, and pauses or skips them. */

import { onAbort } from "../../adapters/system/on-abort.ts";
import type { Offset } from "../../core/model/ids.ts";
import { isPromiseLike } from "../arguments.ts";
import type { ClusterClient } from "../cluster/cluster-client.ts";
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

/** The failures of one run or iteration. */
export class Failures {
  readonly #parts: FailureParts;
  readonly #onError: ErrorHandler;
  readonly #stop = new AbortController();
  readonly #removeListener: (() => void) | undefined;
  #fatal: Thrown | undefined;

  constructor(parts: FailureParts, onError: ErrorHandler, signal: AbortSignal | undefined) {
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
    const { paused: wasPaused, position, version } = state;
    let isReporting = true;
    let isSkipped = false;
    const skip = (): void => {
      if (isSkipped || !isAssigned(parts, state) || state.position !== offset) return;
      isSkipped = true;
      state.paused = wasPaused;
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
    this.watch(this.#onError(failure as MessageFailure));
  }
}
