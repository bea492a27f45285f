/** What a produced batch waits for, and the in-flight memory that it holds meanwhile. */
import { assert } from "../../../core/base/assert.ts";
import type { BatchWait, InFlightLimit } from "./in-flight-limit.ts";
import type { PartitionProduce } from "./produce-api.ts";

/** Holds the batch's bytes from its first wait until `release`. */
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
