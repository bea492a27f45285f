/** What one fetch may still acquire, across all of its partitions. */

export interface ClaimOptions {
  /** The member that gets the locks. */
  readonly owner: string;
  readonly maxRecords: number;
  readonly maxBytes: number;
  /** False lets the last batch be acquired whole, past `maxRecords`. */
  readonly isRecordLimitStrict: boolean;
  /** An acquired range of this size ends with its batch. Default: no limit. */
  readonly batchSize?: number | undefined;
  readonly deliveryCountLimit: number;
  /** Whether the member holds a record on its last delivery, in any partition. */
  readonly holdsLastDelivery: () => boolean;
}

/** Each attempt of a suspect record comes with this many times fewer records than the one before. */
const NARROWING = 8;

/**
 * A record that has used half of its deliveries is a suspect: it may be what kills its consumers.
 * Suspects are delivered apart from other records, in ever smaller numbers. The last delivery is of
 * one record, so that a poisonous record cannot use up the last delivery of its neighbours.
 */
export class Claim {
  readonly options: ClaimOptions;
  #recordsCount = 0;
  #bytesCount = 0;
  /** Set if the claim began with suspects: their delivery count, and how many it may take. */
  #suspects: { readonly deliveryCount: number; readonly limit: number } | undefined;
  #holdsLastDelivery: boolean | undefined;
  #isOutOfBytes = false;

  constructor(options: ClaimOptions) {
    this.options = options;
  }

  get isEmpty(): boolean {
    return this.#recordsCount === 0;
  }

  get bytesCount(): number {
    return this.#bytesCount;
  }

  get isFull(): boolean {
    const limit = Math.min(this.options.maxRecords, this.#suspects?.limit ?? Infinity);
    return this.#isOutOfBytes || this.#recordsCount >= limit;
  }

  /** How many more records it may take that have been delivered `deliveryCount` times. */
  allowance(deliveryCount: number): number {
    const { deliveryCountLimit, isRecordLimitStrict, maxRecords } = this.options;
    const left = maxRecords - this.#recordsCount;
    if (this.#suspects !== undefined) {
      if (deliveryCount !== this.#suspects.deliveryCount) return 0;
      return Math.min(left, this.#suspects.limit - this.#recordsCount);
    }
    if (!this.#isSuspect(deliveryCount)) return isRecordLimitStrict ? left : Infinity;
    if (!this.isEmpty) return 0;
    if (deliveryCount >= deliveryCountLimit - 1) {
      this.#holdsLastDelivery ??= this.options.holdsLastDelivery();
      if (this.#holdsLastDelivery) return 0;
    }
    return Math.min(left, this.#suspectsLimit(deliveryCount));
  }

  addRecords(count: number, deliveryCount: number): void {
    if (this.isEmpty && this.#isSuspect(deliveryCount)) {
      this.#suspects = { deliveryCount, limit: this.#suspectsLimit(deliveryCount) };
    }
    this.#recordsCount += count;
  }

  /** Whether a batch fits. The first always does (KIP-74). One that does not fills the claim. */
  admits(sizeBytes: number): boolean {
    this.#isOutOfBytes ||= !this.isEmpty && this.#bytesCount + sizeBytes > this.options.maxBytes;
    return !this.#isOutOfBytes;
  }

  addBytes(sizeBytes: number): void {
    this.#bytesCount += sizeBytes;
  }

  #isSuspect(deliveryCount: number): boolean {
    return deliveryCount >= Math.ceil(this.options.deliveryCountLimit / 2);
  }

  #suspectsLimit(deliveryCount: number): number {
    return NARROWING ** Math.max(0, this.options.deliveryCountLimit - 1 - deliveryCount);
  }
}
