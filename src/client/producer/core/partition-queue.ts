/**
 * The batches of one partition in the order of their records:
 *
 *   in-flight and retry (by order)  <  sealed  <  open
 *
 * What keeps the order under retry: while a batch waits to be sent again, nothing that comes
 * after it is sent; and it is sent only when everything still in flight comes before it.
 */
import type { OttlaError } from "../../../core/model/errors.ts";
import type { BrokerId, LeaderEpoch, PartitionIndex } from "../../../core/model/ids.ts";
import { NONE } from "../../../core/model/ids.ts";
import { AcceptedSizes } from "./accepted-sizes.ts";
import type { ProducerIdentity } from "./producer-identity.ts";

/** The part of a batch that the queue uses. */
export interface QueuedBatch {
  readonly place: { readonly order: number };
  readonly handedOverAttempt: number;
  state: string;
}

/** Why a partition's batches need a new producer identity and new sequences. */
export type ResetReason = "out-of-order" | "unknown-producer";

export class PartitionQueue<Batch extends QueuedBatch> {
  readonly topic: string;
  readonly partition: PartitionIndex;
  leader: BrokerId = NONE;
  leaderEpoch: LeaderEpoch = NONE;
  /** Set when an error or a stalled request suggests that the leader has changed. */
  leaderSuspect = false;
  /** What the present leader has accepted since it last refused a batch. */
  readonly accepted = new AcceptedSizes();
  /** Order of the latest batch that is or may be in the log. */
  writtenOrder = -1;

  open: Batch | undefined;
  readonly sealed: Batch[] = [];
  /** Sorted by order. */
  readonly inFlight: Batch[] = [];
  /** Sorted by order. */
  readonly retry: Batch[] = [];

  identity: ProducerIdentity | undefined;
  /** The identity that a reset retired. This queue never uses it again. */
  retiredIdentity: ProducerIdentity | undefined;
  nextSequence = 0;
  reset: ResetReason | undefined;
  /**
   * Order of the last batch that failed while a copy may still reach the broker. That copy could
   * fill its gap in the sequence, and copies of later batches would then be accepted too. Cleared
   * once a later batch is acknowledged.
   */
  uncertainOrder = -1;

  /** Time of the first failure since the last success; undefined if there is none. */
  failingSinceMs: number | undefined;
  lastError: OttlaError | undefined;
  retryAtMs = 0;
  /** Initial buffer size for the next batch, based on recent batches. */
  capacityHintBytes = 1024;
  /** Halved whenever the broker finds a batch too large. */
  batchSizeBytes: number;
  /** Orders of batches that were settled ahead of an earlier, unsettled batch. */
  #ahead: readonly number[] = [];

  constructor(topic: string, partition: PartitionIndex, batchSizeBytes: number) {
    this.topic = topic;
    this.partition = partition;
    this.batchSizeBytes = batchSizeBytes;
  }

  get isEmpty(): boolean {
    return (
      this.open === undefined &&
      this.sealed.length === 0 &&
      this.inFlight.length === 0 &&
      this.retry.length === 0
    );
  }

  /** No batch is awaited or queued, so a new batch need not linger. */
  get isIdle(): boolean {
    return this.sealed.length === 0 && this.#awaitedCount === 0 && this.retry.length === 0;
  }

  /** The batches in flight whose sends have not resolved. Batches are handed over in order. */
  get #awaitedCount(): number {
    const last = this.inFlight.findLastIndex(({ handedOverAttempt }) => handedOverAttempt > 0);
    return this.inFlight.length - 1 - last;
  }

  /**
   * Counts the batches from the oldest unsettled one on, including later ones that are already
   * settled. A broker remembers a producer's last five batches. If more were written after the
   * oldest one, the broker could not recognise its retry.
   */
  get windowCount(): number {
    return this.#awaitedCount + this.#ahead.length;
  }

  /** The batch that may be sent next, whatever the state of its leader. */
  nextToSend(): Batch | undefined {
    const again = this.retry[0];
    if (again === undefined) return this.sealed[0];
    const last = this.inFlight.at(-1);
    return last === undefined || last.place.order < again.place.order ? again : undefined;
  }

  /** Whether every earlier batch is settled. */
  isHead(batch: Batch): boolean {
    const { order } = batch.place;
    const first = this.inFlight[0];
    const again = this.retry[0];
    return (
      (first === undefined || first === batch || first.place.order > order) &&
      (again === undefined || again === batch || again.place.order > order)
    );
  }

  /** Takes the batch out of whichever list holds it. */
  remove(batch: Batch): void {
    if (this.open === batch) this.open = undefined;
    for (const list of [this.inFlight, this.retry, this.sealed]) {
      const index = list.indexOf(batch);
      if (index >= 0) list.splice(index, 1);
    }
  }

  /** Removes a settled batch. */
  finish(batch: Batch): void {
    this.remove(batch);
    const { order } = batch.place;
    const oldest = Math.min(
      this.inFlight[0]?.place.order ?? Number.POSITIVE_INFINITY,
      this.retry[0]?.place.order ?? Number.POSITIVE_INFINITY,
    );
    if (this.#ahead.length > 0) this.#ahead = this.#ahead.filter((other) => other > oldest);
    if (order > oldest) this.#ahead = [...this.#ahead, order];
  }

  /** Inserts the batch into the retry list by its order. */
  addToRetry(batch: Batch): void {
    batch.state = "retry";
    let index = this.retry.length;
    while (index > 0 && (this.retry[index - 1] as Batch).place.order > batch.place.order) {
      index--;
    }
    this.retry.splice(index, 0, batch);
  }
}
