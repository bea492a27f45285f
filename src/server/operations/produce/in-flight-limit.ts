/**
 * Limits the memory of the batches that a broker has taken and not yet answered. Batches that their
 * listener limits by reading no more do not count. Those with acks=0 have a reserve beyond the limit,
 * because no client retries them.
 */

import { assert } from "../../../core/base/assert.ts";
import { OttlaError } from "../../../core/model/errors.ts";
import { LIMITS } from "../../../core/model/limits.ts";
import { OVERLOAD } from "../../../core/model/overload.ts";
import { Pool, type Pools } from "../../../core/model/pool.ts";
import type { PartitionProduce } from "./produce-api.ts";
import type { WaitingBatches } from "./waiting-batches.ts";
import { senderOf } from "./writer.ts";

/** In their order. A batch skips the waits that it does not need, and most need only the last. */
export type BatchWait =
  /** For this broker to open the partition as its leader. */
  | "opening"
  /** For the coordinator to permit a transaction's first batch in the partition. */
  | "permit"
  /** For its sender's earlier batches to the partition. */
  | "order"
  /** For decompression and the checks of its records. */
  | "validation"
  /** For space in the commit window, or for a turn of the event loop. */
  | "window"
  /** For space in the partition's append queue. The batch then asks the window again. */
  | "disk"
  /** In the log, for the replicas that its `acks` asks for. */
  | "acknowledgement";

export class InFlightLimit {
  /** The batches that hold a reservation, by what they wait for. */
  readonly batchesCounts: Record<BatchWait, number> = {
    opening: 0,
    permit: 0,
    order: 0,
    validation: 0,
    window: 0,
    disk: 0,
    acknowledgement: 0,
  };
  readonly #waiting: WaitingBatches;
  readonly #all: Pool;
  readonly #acksZero: Pool;

  constructor(waiting: WaitingBatches, pools: Pools) {
    const { acksZeroBytes } = OVERLOAD.waiting;
    this.#waiting = waiting;
    this.#all = new Pool({ name: "produce_in_flight", max: LIMITS.produceInFlightBytes }, pools);
    this.#acksZero = new Pool({ name: "produce_acks_zero", max: acksZeroBytes }, pools);
  }

  get bytes(): number {
    return this.#all.held;
  }

  /** Only a `Reservation` calls this. */
  count(acks: PartitionProduce["acks"], addedBytes: number): void {
    this.#all.add(addedBytes);
    if (acks === 0) this.#acksZero.add(addedBytes);
  }

  fits(request: PartitionProduce, bytes = request.batch.length): boolean {
    if (request.acks === 0 && this.#acksZero.fits(bytes)) return true;
    return this.#all.fits(bytes) || this.#all.fits(bytes - this.#waiting.limitedBytes());
  }

  /**
   * A closed connection's batches leave their listener's limit, and must then fit this one. Only a
   * client that waited for an acknowledgement knows that its batch may not have been written.
   */
  isExcess(request: PartitionProduce, reservedBytes: number): boolean {
    if (senderOf(request.writer)?.closed !== true || request.acks === 0) return false;
    return !this.fits(request, request.batch.length - reservedBytes);
  }

  refusal(): OttlaError {
    return new OttlaError(
      "THROTTLING_QUOTA_EXCEEDED",
      `${this.#all.held} bytes wait for acknowledgement in this broker; the limit is ${this.#all.limit}`,
    );
  }
}

/** What one batch waits for. It holds the batch's bytes from the first wait until `release`. */
export class Reservation {
  readonly #limit: InFlightLimit;
  readonly #acks: PartitionProduce["acks"];
  readonly #receivedBytes: number;
  #state: "received" | BatchWait | "released" = "received";
  #bytes = 0;

  constructor(limit: InFlightLimit, { acks, batch }: PartitionProduce) {
    this.#limit = limit;
    this.#acks = acks;
    this.#receivedBytes = batch.length;
  }

  get bytes(): number {
    return this.#bytes;
  }

  waitFor(wait: BatchWait): void {
    assert(this.#state !== "released", "a batch that was answered cannot wait");
    if (this.#state === "received") this.resize(this.#receivedBytes);
    else this.#limit.batchesCounts[this.#state]--;
    this.#limit.batchesCounts[wait]++;
    this.#state = wait;
  }

  resize(bytes: number): void {
    this.#limit.count(this.#acks, bytes - this.#bytes);
    this.#bytes = bytes;
  }

  release(): void {
    if (this.#state !== "received" && this.#state !== "released") {
      this.#limit.batchesCounts[this.#state]--;
      this.resize(0);
    }
    this.#state = "released";
  }
}
