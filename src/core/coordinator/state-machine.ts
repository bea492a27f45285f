/** The contract between a coordinator's pure state and the runtime (`coordinator/`) that drives it. */

import type { ErrorCode } from "../model/errors.ts";
import type { Marker } from "../record/markers.ts";
import type { ProposalQueue, ProposingProducer } from "./proposal-queue.ts";

/** Identifies a call, so that its answer can be matched to it later. */
export type Token = number;

/** The error of a whole request, or of one item in it. */
export interface CoordinatorError {
  readonly code: ErrorCode;
  readonly message: string;
  readonly field?: string;
}

/** Timeouts use the monotonic clock. Timestamps in records use the wall clock. */
export interface Now {
  readonly monotonicMs: number;
  readonly wallMs: number;
}

export interface CallAnswer {
  readonly token: Token;
  readonly result: unknown;
}

/**
 * The state stored in one partition of an internal topic. A call changes the state in memory at once
 * and proposes the records that describe the change. Nothing is rolled back: a leader never removes
 * what it has appended, so memory may lead the log but never diverges from it.
 */
export interface StateMachine {
  readonly proposals: Pick<
    ProposalQueue<CallAnswer>,
    "take" | "takeAnswers" | "onCommitted" | "waitingBytes"
  >;
  /** When `tick` should run next. Infinity if there is no deadline. */
  readonly nextDeadlineMs: number;
  /**
   * Applies one committed record, in log order. `producer` is given if the record is part of a
   * transaction. Throws an OttlaError if the record is unreadable.
   */
  replay(key: Uint8Array, value: Uint8Array | null, producer?: ProposingProducer): void;
  /** Applies one committed marker. Only a state machine that proposes markers needs it. */
  replayMarker?(marker: Marker): void;
  /** Called once, after the last `replay` and before the first call. */
  loaded(now: Now): void;
  tick(now: Now): void;
}
