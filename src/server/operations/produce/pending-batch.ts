/** A batch between its arrival at the partition's leader and its answer. */
import type { ErrorCode } from "../../../core/model/errors.ts";
import { NONE, type Offset } from "../../../core/model/ids.ts";
import type { AckWaiter } from "../../replication/ack-queue.ts";
import type { LeaderReplica } from "../../replication/leader-replica.ts";
import type { Reservation } from "./in-flight-limit.ts";
import type { PartitionProduce, ProduceResult } from "./produce-api.ts";

export class PendingBatch implements AckWaiter {
  readonly leader: LeaderReplica;
  readonly reservation: Reservation;
  readonly startedMs: number;
  readonly deadlineMs: number;
  readonly result: Promise<ProduceResult>;
  /** As it is to be appended. Recompression changes its bytes, and `acks` may turn from 1 into -1. */
  request: PartitionProduce;
  /** The client asked for acks=1, which this topic treats as acks=all. */
  wasAcksOne = false;
  /** These three are set when the batch is in the log. */
  baseOffset: Offset = NONE;
  endOffset: Offset = NONE;
  logAppendTimeMs: number = NONE;
  readonly #onSettled: (pending: PendingBatch, error: ErrorCode | undefined) => void;
  #resolve!: (result: ProduceResult | Promise<ProduceResult>) => void;

  constructor(
    leader: LeaderReplica,
    request: PartitionProduce,
    reservation: Reservation,
    startedMs: number,
    onSettled: (pending: PendingBatch, error: ErrorCode | undefined) => void,
  ) {
    this.leader = leader;
    this.request = request;
    this.reservation = reservation;
    this.startedMs = startedMs;
    this.deadlineMs = startedMs + Math.max(0, request.timeoutMs);
    this.#onSettled = onSettled;
    this.result = new Promise((resolve) => {
      this.#resolve = resolve;
    });
  }

  settle(error: ErrorCode | undefined): void {
    this.#onSettled(this, error);
  }

  /** Every batch ends here, whether it is acknowledged or refused. */
  answer(result: ProduceResult): void {
    this.reservation.release();
    this.#resolve(result);
  }

  /** Lets `review` delay and replace the answer that is to come. It does not delay the release. */
  reviewAnswer(review: (answer: Promise<ProduceResult>) => Promise<ProduceResult>): void {
    const resolveResult = this.#resolve;
    const answer = new Promise<ProduceResult>((resolve) => {
      this.#resolve = resolve;
    });
    resolveResult(review(answer));
  }
}
