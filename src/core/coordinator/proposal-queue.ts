/**
 * Queues the records that a state machine proposes, and holds each answer until the proposal that it
 * depends on is committed. A client therefore never learns what the next coordinator might not know.
 *
 * A proposal is atomic: the runtime writes all of its records into one batch, and a batch is
 * replicated whole or not at all.
 */

import { assert } from "../base/assert.ts";
import type { ProducerEpoch, ProducerId } from "../model/ids.ts";
import { LIMITS } from "../model/limits.ts";
import { BATCH_HEADER_BYTES } from "../record/batch.ts";
import type { Marker } from "../record/markers.ts";

/** A null value is a tombstone. */
export interface ProposedRecord {
  readonly key: Uint8Array;
  readonly value: Uint8Array | null;
}

export interface ProposingProducer {
  readonly producerId: ProducerId;
  readonly producerEpoch: ProducerEpoch;
}

/** Records that are committed together or not at all. */
export interface Proposal extends ReadonlyArray<ProposedRecord> {
  /** Set if the records are part of this producer's transaction. */
  readonly producer?: ProposingProducer;
  /** Set if the proposal is a marker. It then has no records. */
  readonly marker?: Marker;
}

export interface TakenProposals {
  /** In the order in which they must be appended. */
  readonly proposals: readonly Proposal[];
  /** The sequence number of the last one, for `onCommitted`. */
  readonly sequence: number;
}

export interface ProposalQueueOptions<Answer> {
  /** How long an answer may wait for its proposal to be committed. */
  readonly commitTimeoutMs: number;
  /** Returns the error to send instead of an answer that has waited too long. */
  readonly timedOut: (answer: Answer) => Answer;
}

interface Uncommitted<Answer> {
  readonly sequence: number;
  readonly proposedAtMs: number;
  readonly onCommitted: (() => void) | undefined;
  readonly answers: Answer[];
}

/** The most that a batch adds to a key and a value: lengths, attributes and deltas. */
const RECORD_OVERHEAD_BYTES = 32;
/** The key and value of a control record. */
const MARKER_BYTES = 10;
/** The largest sum of `recordBytes` that fits one batch. */
export const PROPOSAL_MAX_BYTES: number = LIMITS.batchBytes - BATCH_HEADER_BYTES;

/** An upper bound for the record's size in a batch. */
export function recordBytes({ key, value }: ProposedRecord): number {
  return RECORD_OVERHEAD_BYTES + key.length + (value?.length ?? 0);
}

export function proposalBytes(proposal: Proposal): number {
  let bytes = 0;
  for (const record of proposal) bytes += recordBytes(record);
  return bytes;
}

export class ProposalQueue<Answer> {
  /** The monotonic time at which new proposals start to wait. The state machine advances it. */
  nowMs = 0;
  readonly #options: ProposalQueueOptions<Answer>;
  readonly #uncommitted: Uncommitted<Answer>[] = [];
  #waiting: Proposal[] = [];
  #waitingBytes = 0;
  #answers: Answer[] = [];
  #sequence = 0;
  #committed = 0;

  constructor(options: ProposalQueueOptions<Answer>) {
    this.#options = options;
  }

  /** The sequence number of the latest proposal. 0 if there has been none. */
  get lastSequence(): number {
    return this.#sequence;
  }

  /** The sequence number of the latest committed proposal. 0 if there has been none. */
  get committedSequence(): number {
    return this.#committed;
  }

  /** The size of the keys and values that the runtime has not taken yet. */
  get waitingBytes(): number {
    return this.#waitingBytes;
  }

  /** When the oldest uncommitted proposal times out. */
  get nextDeadlineMs(): number {
    const oldest = this.#uncommitted[0];
    if (oldest === undefined) return Number.POSITIVE_INFINITY;
    return oldest.proposedAtMs + this.#options.commitTimeoutMs;
  }

  /**
   * Returns the proposal's sequence number. A change cannot be rolled back, so the state machine must
   * make sure beforehand that it fits `PROPOSAL_MAX_BYTES`.
   */
  propose(proposal: Proposal, onCommitted?: () => void): number {
    assert(proposal.length > 0, "a proposal has no records");
    assert(proposalBytes(proposal) <= PROPOSAL_MAX_BYTES, "a proposal does not fit one batch");
    for (const { key, value } of proposal) this.#waitingBytes += key.length + (value?.length ?? 0);
    return this.#enqueue(proposal, onCommitted);
  }

  /** A marker waits its turn, so that it cannot overtake the records of its transaction. */
  proposeMarker(marker: Marker, onCommitted?: () => void): number {
    this.#waitingBytes += MARKER_BYTES;
    return this.#enqueue(Object.assign([], { marker }), onCommitted);
  }

  /** Releases the answer once that proposal is committed. Sequence 0 releases it at once. */
  answerAfter(afterSequence: number, answer: Answer): void {
    if (afterSequence <= this.#committed) this.#answers.push(answer);
    else this.#uncommittedAt(afterSequence).answers.push(answer);
  }

  /** Removes and returns the proposals made since the last call. */
  take(): TakenProposals | undefined {
    if (this.#waiting.length === 0) return undefined;
    const proposals = this.#waiting;
    this.#waiting = [];
    this.#waitingBytes = 0;
    return { proposals, sequence: this.#sequence };
  }

  /** Removes and returns the answers that may be sent. */
  takeAnswers(): readonly Answer[] {
    if (this.#answers.length === 0) return [];
    const answers = this.#answers;
    this.#answers = [];
    return answers;
  }

  /** Marks all proposals up to and including this one as committed. */
  onCommitted(sequence: number): void {
    assert(sequence <= this.#sequence, `proposal ${sequence} was never made`);
    let count = 0;
    for (const proposal of this.#uncommitted) {
      if (proposal.sequence > sequence) break;
      count++;
      this.#committed = proposal.sequence;
      proposal.onCommitted?.();
      this.#answers.push(...proposal.answers);
    }
    this.#uncommitted.splice(0, count);
  }

  /**
   * Fails the answers that have waited too long. Their records may still be committed, so the outcome
   * is unknown to the client, as it is after a broken connection.
   */
  expireAnswers(): void {
    const { commitTimeoutMs, timedOut } = this.#options;
    for (const { proposedAtMs, answers } of this.#uncommitted) {
      if (proposedAtMs + commitTimeoutMs > this.nowMs) return;
      for (const answer of answers.splice(0)) this.#answers.push(timedOut(answer));
    }
  }

  #enqueue(proposal: Proposal, onCommitted: (() => void) | undefined): number {
    this.#waiting.push(proposal);
    const sequence = ++this.#sequence;
    this.#uncommitted.push({ sequence, proposedAtMs: this.nowMs, onCommitted, answers: [] });
    return sequence;
  }

  /** Uncommitted proposals have consecutive sequence numbers. */
  #uncommittedAt(sequence: number): Uncommitted<Answer> {
    const proposal = this.#uncommitted[sequence - this.#committed - 1];
    assert(proposal?.sequence === sequence, `proposal ${sequence} is not pending`);
    return proposal;
  }
}
